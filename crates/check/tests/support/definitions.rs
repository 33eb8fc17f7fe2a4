//! Brute-force definitions of the isolation levels, for histories of a few transactions: every
//! possible commit order is tried. Serializability requires an order that can be executed serially,
//! snapshot isolation one that can be executed on snapshots (Cerone and Gotsman, PODC 2016), and
//! each weaker level one in which no read misses a write that its transaction sees (Biswas and
//! Enea, OOPSLA 2019).

use std::collections::BTreeMap;

use glomers_check::{Operation, OperationKind, Process, Value};

/// The constraints that an order must respect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Keeps {
    Nothing,
    /// The order of each process.
    Sessions,
    /// A transaction that ended comes before one that began later.
    RealTime,
}

/// Which others a transaction sees: it reads no version that one of them has overwritten.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sees {
    /// None: read committed.
    Nothing,
    /// Those that it has read from before: monotonic atomic view.
    Earlier,
    /// Those that it reads from, or that come before it in its session: read atomic.
    Direct,
    /// Those, and all that they see: causal consistency.
    Causes,
    /// Those whose writes it overwrites too, and all that they see: consistent view.
    Overwritten,
}

/// What a key holds: the elements of a list, or the one value of a register.
type State = Vec<Value>;

/// A transaction that committed, or may have.
struct Transaction {
    process: Process,
    begun: usize,
    /// `None` if the outcome is unknown: the transaction may be left out, and its reads are
    /// unknown.
    ended: Option<usize>,
    /// What it wrote to each key: all elements of a list, the last value of a register.
    writes: BTreeMap<Value, State>,
    /// What it read of others, in order.
    reads: Vec<(Value, State)>,
    /// Whether a read contradicts its own writes.
    is_contradictory: bool,
}

/// The transactions of a history.
pub(crate) struct Transactions {
    all: Vec<Transaction>,
    /// Every attempted write to each key.
    attempted: BTreeMap<Value, State>,
    is_list: bool,
}

impl Transactions {
    pub(crate) fn of(history: &[Operation]) -> Self {
        let steps = |value: &Value| -> Vec<[Value; 3]> {
            let parts = |step: &Value| step.as_sequence()?.to_vec().try_into().ok();
            value
                .as_sequence()
                .expect("steps")
                .iter()
                .map(|step| parts(step).expect("three parts"))
                .collect()
        };
        let is_list =
            history.iter().flat_map(|entry| steps(&entry.value)).any(|[function, _, value]| {
                function.as_keyword() == Some("append") || matches!(value, Value::Vector(_))
            });
        let (mut all, mut attempted) = (Vec::new(), BTreeMap::<Value, State>::new());
        for (begun, invoke) in history.iter().enumerate().filter(|(_, entry)| entry.is_invoke()) {
            for [_, key, value] in steps(&invoke.value) {
                attempted.entry(key).or_default().push(value);
            }
            let is_end = |end: &Operation| end.process == invoke.process && !end.is_invoke();
            let end = history[begun..].iter().position(is_end).map(|distance| begun + distance);
            let ended = end.filter(|&end| history[end].is_ok());
            if end.is_some_and(|end| history[end].kind == OperationKind::Fail) {
                continue;
            }
            let (writes, reads) = (BTreeMap::new(), Vec::new());
            let process = invoke.process;
            let mut transaction =
                Transaction { process, begun, ended, writes, reads, is_contradictory: false };
            for [function, key, value] in
                steps(ended.map_or(&invoke.value, |end| &history[end].value))
            {
                if function.as_keyword() != Some("r") {
                    let written = transaction.writes.entry(key).or_default();
                    written.truncate(if is_list { written.len() } else { 0 });
                    written.push(value);
                } else if ended.is_some() {
                    transaction.read(key, value);
                }
            }
            all.push(transaction);
        }
        Self { all, attempted, is_list }
    }

    /// Whether no transaction contradicts its own writes, which the levels below read atomic do not
    /// judge.
    pub(crate) fn are_consistent(&self) -> bool {
        !self.all.iter().any(|transaction| transaction.is_contradictory)
    }

    /// Whether the transactions can be executed one after the other, so that every read sees the
    /// state.
    pub(crate) fn are_serializable(&self, keeps: Keeps) -> bool {
        self.any_order(keeps, &mut |order| {
            let states = self.states(order);
            order.iter().zip(&states).all(|(&this, state)| self.reads_from(this, state))
        })
    }

    /// Whether each transaction can be executed on a snapshot, a prefix of the earlier commits,
    /// such that no commit since that snapshot wrote a key that it writes.
    pub(crate) fn are_snapshot_isolated(&self, keeps: Keeps) -> bool {
        // Transactions may commit in a different order than they began, so only the snapshots must
        // respect `keeps`.
        self.any_order(Keeps::Nothing, &mut |order| {
            let states = self.states(order);
            order.iter().enumerate().all(|(commit, &this)| {
                (0..=commit).any(|snapshot| {
                    let writes = &self.all[this].writes;
                    let conflicts = |&other: &usize| {
                        self.all[other].writes.keys().any(|key| writes.contains_key(key))
                    };
                    !order[snapshot..commit].iter().any(conflicts)
                        && !order[snapshot..].iter().any(|&other| self.precedes(other, this, keeps))
                        && self.reads_from(this, &states[snapshot])
                })
            })
        })
    }

    /// Whether, in some commit order, every read returns a version that was committed earlier, and
    /// that no transaction visible to the reader has overwritten.
    pub(crate) fn are_seen(&self, sees: Sees, keeps: Keeps) -> bool {
        self.any_order(keeps, &mut |order| {
            let states = self.states(order);
            let sources = order
                .iter()
                .enumerate()
                .map(|(position, &this)| self.sources(this, &states[..=position]));
            let Some(sources) = sources.collect::<Option<Vec<_>>>() else { return false };
            let mut seen = vec![vec![false; order.len()]; order.len()];
            for this in 0..order.len() {
                for other in 0..this {
                    let overwrites = |key: &Value| {
                        let wrote =
                            |&position: &usize| self.all[order[position]].writes.contains_key(key);
                        (0..this).rev().find(wrote) == Some(other)
                    };
                    seen[this][other] = sources[this].contains(&Some(other))
                        || self.precedes(order[other], order[this], keeps)
                        || sees == Sees::Overwritten
                            && self.all[order[this]].writes.keys().any(overwrites);
                }
                if matches!(sees, Sees::Causes | Sees::Overwritten) {
                    // The transactions before it already see everything that they will ever see.
                    for other in
                        (0..this).rev().filter(|&other| seen[this][other]).collect::<Vec<_>>()
                    {
                        (0..other).for_each(|third| seen[this][third] |= seen[other][third]);
                    }
                }
            }
            (0..order.len()).all(|this| {
                let reads = self.all[order[this]].reads.iter().zip(&sources[this]).enumerate();
                reads.into_iter().all(|(position, ((key, _), source))| {
                    let mut later = source.map_or(0, |source| source + 1)..this;
                    !later.any(|other| {
                        let is_seen = match sees {
                            Sees::Nothing => false,
                            Sees::Earlier => sources[this][..position].contains(&Some(other)),
                            Sees::Direct | Sees::Causes | Sees::Overwritten => seen[this][other],
                        };
                        is_seen && self.all[order[other]].writes.contains_key(key)
                    })
                })
            })
        })
    }

    /// Read uncommitted: no two transactions overwrite each other. Reads may see what was not
    /// committed, or not yet, so that only the order of committed elements counts.
    pub(crate) fn are_written_in_order(&self) -> bool {
        self.any_order(Keeps::Nothing, &mut |order| {
            let last = self.states(order).pop().unwrap_or_default();
            self.all.iter().flat_map(|transaction| &transaction.reads).all(|(key, seen)| {
                let is_new = |(position, element): (usize, &Value)| {
                    self.attempted[key].contains(element) && !seen[..position].contains(element)
                };
                let among = |some: &State| -> State {
                    seen.iter().filter(|one| some.contains(one)).cloned().collect()
                };
                // Whatever its outcome, a transaction's own appends appear in its order.
                let mut written =
                    self.all.iter().filter_map(|transaction| transaction.writes.get(key));
                let committed = last.get(key).cloned().unwrap_or_default();
                seen.iter().enumerate().all(is_new)
                    && written.all(|written| written.starts_with(&among(written)))
                    && committed.starts_with(&among(&committed))
            })
        })
    }

    fn precedes(&self, one: usize, other: usize, keeps: Keeps) -> bool {
        let (one, other) = (&self.all[one], &self.all[other]);
        match keeps {
            Keeps::Nothing => false,
            Keeps::Sessions => one.process == other.process && one.begun < other.begun,
            Keeps::RealTime => one.ended.is_some_and(|ended| ended < other.begun),
        }
    }

    /// The state before each of these transactions, and the last one.
    fn states(&self, order: &[usize]) -> Vec<BTreeMap<Value, State>> {
        let mut states = vec![BTreeMap::new()];
        for &this in order {
            let mut state: BTreeMap<Value, State> = states[states.len() - 1].clone();
            for (key, written) in &self.all[this].writes {
                let value = state.entry(key.clone()).or_default();
                value.truncate(if self.is_list { value.len() } else { 0 });
                value.extend(written.iter().cloned());
            }
            states.push(state);
        }
        states
    }

    fn initial(&self) -> State {
        if self.is_list { Vec::new() } else { vec![Value::Nil] }
    }

    fn reads_from(&self, this: usize, state: &BTreeMap<Value, State>) -> bool {
        let Transaction { reads, is_contradictory, .. } = &self.all[this];
        !is_contradictory
            && reads.iter().all(|(key, seen)| state.get(key).unwrap_or(&self.initial()) == seen)
    }

    /// For each read, the position of the transaction that wrote what it saw; `None` for the
    /// initial state. Returns `None` if a read matches none of these states.
    fn sources(
        &self,
        this: usize,
        states: &[BTreeMap<Value, State>],
    ) -> Option<Vec<Option<usize>>> {
        let source = |(key, seen): &(Value, State)| match states
            .iter()
            .position(|state| state.get(key) == Some(seen))
        {
            _ if *seen == self.initial() => Some(None),
            position => Some(Some(position? - 1)),
        };
        self.all[this].reads.iter().map(source).collect()
    }

    /// Whether some order of all committed transactions, and of some that may have committed,
    /// respects `keeps` and satisfies `suits`.
    fn any_order(&self, keeps: Keeps, suits: &mut dyn FnMut(&[usize]) -> bool) -> bool {
        let unknown: Vec<usize> =
            (0..self.all.len()).filter(|&one| self.all[one].ended.is_none()).collect();
        (0..1_usize << unknown.len()).any(|left_out| {
            let is_left_out = |one: &usize| {
                unknown
                    .iter()
                    .position(|unknown| unknown == one)
                    .is_some_and(|bit| left_out & (1 << bit) != 0)
            };
            let mut left: Vec<usize> =
                (0..self.all.len()).filter(|one| !is_left_out(one)).collect();
            self.extend(&mut Vec::new(), &mut left, keeps, suits)
        })
    }

    fn extend(
        &self,
        order: &mut Vec<usize>,
        left: &mut Vec<usize>,
        keeps: Keeps,
        suits: &mut dyn FnMut(&[usize]) -> bool,
    ) -> bool {
        if left.is_empty() {
            return suits(order);
        }
        for position in 0..left.len() {
            let next = left[position];
            if left.iter().any(|&other| self.precedes(other, next, keeps)) {
                continue;
            }
            left.remove(position);
            order.push(next);
            let found = self.extend(order, left, keeps, suits);
            order.pop();
            left.insert(position, next);
            if found {
                return true;
            }
        }
        false
    }
}

impl Transaction {
    /// Records the result of a read, without the transaction's own writes.
    fn read(&mut self, key: Value, value: Value) {
        let own = self.writes.get(&key);
        match (value, own) {
            (Value::Vector(mut seen), own) => {
                let own = own.map_or(&[][..], Vec::as_slice);
                let before = seen.strip_suffix(own);
                self.is_contradictory |= before.is_none();
                // Its own appends follow those of other transactions.
                let others =
                    before.filter(|before| !before.iter().any(|element| own.contains(element)));
                seen.truncate(others.unwrap_or(&seen).len());
                self.reads.push((key, seen));
            }
            (value, Some(own)) if own[0] == value => {}
            (value, own) => {
                self.is_contradictory |= own.is_some();
                self.reads.push((key, vec![value]));
            }
        }
    }
}
