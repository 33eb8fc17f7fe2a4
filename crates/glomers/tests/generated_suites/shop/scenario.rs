//! What a seed generates: operations with and without bugs, their variations, and the faults. The
//! programs take the names of these variants as their arguments.

use std::collections::BTreeSet;

use super::design::Design;
use super::store::Store;
use super::variation::Variation;
use crate::generated_suites::choices::Choices;
use crate::generated_suites::format::Format;
use crate::generated_suites::project::POINTS;

/// Each round of this many seeds has every bug and every look-alike.
pub(super) const ROUND: usize = Design::BUGS.len();

const OPERATION_NAMES: [&str; 3] = ["orders", "refunds", "coupons"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Faults {
    /// The plan of the strategy `points`, with lost requests and replies.
    Resets,
    /// That plan, also with kills.
    Kills,
    /// A plain sweep, with resets.
    AllStrategies,
}

/// A route with its own tables and test case.
#[derive(Debug, Clone, Copy)]
pub(super) struct Operation {
    pub(super) name: &'static str,
    pub(super) design: Design,
    /// Whether its case has assertions, which see its bug.
    pub(super) is_asserted: bool,
}

/// What happens after the first sweep.
#[derive(Debug, Clone, Copy)]
pub(super) struct Acceptance {
    /// Otherwise the rows are accepted by their numbers.
    pub(super) is_by_name: bool,
    /// Afterward, this operation replaces the one with the same name.
    pub(super) new_bug: Operation,
}

#[derive(Debug, Clone)]
pub(super) struct Scenario {
    pub(super) store: Store,
    pub(super) operations: Vec<Operation>,
    pub(super) format: Format,
    pub(super) variations: BTreeSet<Variation>,
    pub(super) faults: Faults,
    /// Only a few seeds have one, since it triples their cost.
    pub(super) acceptance: Option<Acceptance>,
}

impl Scenario {
    pub(super) fn generate(store: Store, seed: u64) -> Self {
        let choices = Choices(seed);
        let (round, index) = (seed as usize / ROUND, seed as usize % ROUND);

        // `make test-all` runs the first round, which must be cheap.
        let is_minimal = round == 0;
        let mut variations = BTreeSet::from_iter(Variation::GROUPS[index].iter().copied());
        if !is_minimal {
            let all = Variation::GROUPS.concat();
            variations.extend(all.into_iter().filter(|variation| choices.one_in(5, variation)));
        }
        variations.retain(|variation| store.supports_variation(*variation));
        let faults = match choices.number("faults") % 8 {
            0 if !is_minimal => Faults::AllStrategies,
            1 if !is_minimal => Faults::Kills,
            _ => Faults::Resets,
        };

        let mut designs = vec![Design::BUGS[index], Design::LOOK_ALIKES[(round + index) % ROUND]];
        if !is_minimal && choices.one_in(4, "two bugs") {
            designs.push(choices.pick("second bug", &Design::BUGS));
        } else if variations.contains(&Variation::SharedTable) {
            designs.push(Design::Transaction);
        }
        for design in designs.iter_mut().filter(|design| !store.supports_design(**design)) {
            *design = if design.is_bug() { Design::DriverRetry } else { Design::Transaction };
        }
        let operations = choose_operations(choices, designs);

        let acceptance = (store == Store::Builtin && seed % 4 == 2).then(|| Acceptance {
            is_by_name: choices.one_in(2, "by name"),
            new_bug: choose_new_bug(choices, &operations, &variations, seed % 8 == 2),
        });
        let format = choices.pick("format", &[Format::Tap, Format::Go, Format::Pytest]);
        let mut scenario = Self { store, operations, format, variations, faults, acceptance };
        scenario.keep_faults_harmless();
        scenario.keep_variations_harmless();
        scenario.remove_unsound_assertions();
        scenario
    }

    /// One operation without assertions, in the test's own process.
    pub(super) fn smallest(design: Design) -> Self {
        Self {
            store: Store::Builtin,
            operations: vec![Operation { name: OPERATION_NAMES[0], design, is_asserted: false }],
            format: Format::Tap,
            variations: BTreeSet::from([Variation::Library]),
            faults: Faults::Resets,
            acceptance: None,
        }
    }

    /// Leaves out the faults that a look-alike or a variation is not meant to survive.
    fn keep_faults_harmless(&mut self) {
        let is_durable = !self.has(Variation::NoSync) && !self.has(Variation::UnloggedTables);
        let is_harmful = match self.faults {
            Faults::Resets => false,
            Faults::Kills => !is_durable || self.ever_has(Design::Compensation),
            // Concurrent executions would share their accounts.
            Faults::AllStrategies => self.has(Variation::FixedKeys),
        };
        if is_harmful {
            self.faults = Faults::Resets;
        }
        // A power failure closes no connection, so a missing timeout would be a real bug.
        if self.faults == Faults::Kills {
            self.variations.insert(Variation::RequestTimeout);
        }
    }

    fn keep_variations_harmless(&mut self) {
        // A compensation would also delete what earlier executions have written.
        if self.ever_has(Design::Compensation) {
            self.variations.remove(&Variation::FixedKeys);
        }
        // Only a second execution that creates records shows which field has a sequence. The manual
        // lists this limitation.
        if self.has(Variation::FixedKeys) && !self.has(Variation::Flush) {
            self.variations.remove(&Variation::SequenceIds);
        }
        if self.has(Variation::Savepoints) {
            self.variations.insert(Variation::Heartbeat);
        }

        let needs_requests = self.operations.iter().any(|it| it.design.needs_request());
        if needs_requests || self.has(Variation::Loopback) {
            self.variations.remove(&Variation::Library);
        }
    }

    /// Leaves only the assertions that hold without faults, and that see their operation's bug.
    fn remove_unsound_assertions(&mut self) {
        let has_fixed_keys = self.has(Variation::FixedKeys);
        let crashes = self.has(Variation::Crash);
        let expires = self.has(Variation::ShortLives);
        let has_one_failure = self.has(Variation::BareAssertions) && self.format == Format::Tap;
        let is_embedded = self.has(Variation::Library) || self.has(Variation::Loopback);
        let times_out = self.format == Format::Go && !self.has(Variation::RequestTimeout);
        let new_bug = self.acceptance.as_mut().map(|acceptance| &mut acceptance.new_bug);
        for operation in self.operations.iter_mut().chain(new_bug) {
            operation.is_asserted &= match operation.design {
                design if has_fixed_keys && !design.is_idempotent() => false,
                // An experiment that waits for the recovery would find nothing.
                _ if expires => false,
                // The application ends with its test, and might have repaired the data later.
                design if is_embedded && times_out && !design.effects().contains(&"twice") => false,
                // Its assertion follows a failed request.
                Design::NoTransaction => !crashes,
                // Without a message or a line, it fails just as it does after a failed request.
                Design::SwallowedRead => !has_one_failure,
                // No route returns the time.
                Design::ExtendedTwice => false,
                _ => true,
            };
        }
    }

    pub(super) fn has(&self, variation: Variation) -> bool {
        self.variations.contains(&variation)
    }

    fn ever_has(&self, design: Design) -> bool {
        let new_bug = self.acceptance.as_ref().map(|acceptance| &acceptance.new_bug);
        self.operations.iter().chain(new_bug).any(|operation| operation.design == design)
    }

    pub(super) fn edited(&self) -> Self {
        let mut edited = self.clone();
        edited.variations.insert(Variation::Edited);
        edited
    }

    pub(super) fn with(&self, new: Operation) -> Self {
        let replace = |old: &Operation| if old.name == new.name { new } else { *old };
        Self { operations: self.operations.iter().map(replace).collect(), ..self.clone() }
    }

    pub(super) fn sweep_options(&self) -> &'static str {
        if self.faults == Faults::AllStrategies { "" } else { POINTS }
    }
}

fn choose_operations(choices: Choices, mut designs: Vec<Design>) -> Vec<Operation> {
    designs.sort_by_key(|design| choices.number(("order", design)));
    let operation =
        |(name, design)| Operation { name, design, is_asserted: choices.one_in(2, name) };
    OPERATION_NAMES.into_iter().zip(designs).map(operation).collect()
}

/// A bug in the correct operation, or a bug with a different effect in an accepted one.
fn choose_new_bug(
    choices: Choices,
    operations: &[Operation],
    variations: &BTreeSet<Variation>,
    is_in_accepted: bool,
) -> Operation {
    let old = operations.iter().find(|operation| operation.design.is_bug() == is_in_accepted);
    let old = *old.expect("each scenario has a bug and a look-alike");
    let mut bugs = Design::BUGS.to_vec();
    bugs.retain(|bug| !bug.effects().iter().any(|effect| old.design.effects().contains(effect)));
    if variations.contains(&Variation::Library) {
        bugs.retain(|bug| !bug.needs_request());
    }
    Operation { design: choices.pick("new bug", &bugs), ..old }
}

#[test]
fn the_first_round_keeps_each_variation_that_it_chooses() {
    for (seed, group) in (0..).zip(Variation::GROUPS) {
        let scenario = Scenario::generate(Store::Builtin, seed);
        for &variation in group.iter().filter(|it| Store::Builtin.supports_variation(**it)) {
            assert!(scenario.has(variation), "seed {seed} has lost {variation:?}");
        }
    }
}
