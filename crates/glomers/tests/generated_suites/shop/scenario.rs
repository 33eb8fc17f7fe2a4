//! What a seed generates: operations with and without bugs, a suite and a sweep. The program takes
//! the names of these variants as its arguments.

use std::collections::BTreeSet;
use std::ops::Range;

use super::design::Design;
use crate::generated_suites::choices::Choices;
use crate::generated_suites::format::Format;
use crate::generated_suites::project::POINTS;

/// Each round of this many seeds has every bug and every look-alike.
pub(super) const ROUND: usize = Design::BUGS.len();

const OPERATION_NAMES: [&str; 3] = ["orders", "refunds", "coupons"];

/// A difference that neither causes nor fixes a bug.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Variation {
    /// The cluster file has the key `case`.
    CaseKey,
    /// The application runs in the test's own process.
    Library,
    /// A worker increments a counter in the background.
    Heartbeat,
    /// Each request also updates a user's timestamp, and ignores an error of that write.
    LastSeen,
    /// Each case first increments a counter in the store itself, with a driver that retries.
    Fixture,
    /// Each case's teardown flushes the store.
    Flush,
    /// Each write updates its record's timestamp.
    UpdatedAt,
    /// Timestamps are printed in milliseconds, and not as dates.
    UnixTime,
    /// The `state` command reads the store's file, and does not connect to the store.
    StateFromFile,
    RequestTimeout,
    /// The assertions are on other lines, and each operation begins with one more read.
    Edited,
}

impl Variation {
    /// Each of these is in a third of the seeds.
    const RANDOM: [Self; 9] = [
        Self::CaseKey,
        Self::Library,
        Self::Heartbeat,
        Self::LastSeen,
        Self::Fixture,
        Self::Flush,
        Self::UpdatedAt,
        Self::UnixTime,
        Self::StateFromFile,
    ];
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Faults {
    /// The first planned runs of the strategy `points`, which lose each write and its reply.
    ResetsOfWrites,
    /// All planned runs of that strategy, with lost requests and replies.
    Resets,
    /// All planned runs of that strategy, also with kills.
    Kills,
    /// A plain sweep, with resets.
    AllStrategies,
}

/// A route with its own tables and test case.
#[derive(Debug, Clone, Copy)]
pub(super) struct Operation {
    pub(super) name: &'static str,
    pub(super) design: Design,
    /// Whether its case has assertions, which see each bug.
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
    pub(super) operations: Vec<Operation>,
    format: Format,
    variations: BTreeSet<Variation>,
    faults: Faults,
    /// Only a third of the seeds have one, since it triples their cost.
    pub(super) acceptance: Option<Acceptance>,
}

impl Scenario {
    pub(super) fn generate(seed: u64) -> Self {
        let choices = Choices(seed);
        let (round, index) = (seed as usize / ROUND, seed as usize % ROUND);
        let mut designs = vec![Design::BUGS[index], Design::LOOK_ALIKES[(round + index) % ROUND]];
        if choices.one_in(4, "two bugs") {
            designs.push(choices.pick("second bug", &Design::BUGS));
        }
        let operations = choose_operations(choices, designs);
        let variations = Variation::RANDOM.into_iter();
        let mut scenario = Self {
            format: choices.pick("format", &[Format::Tap, Format::Go, Format::Pytest]),
            variations: variations.filter(|variation| choices.one_in(3, variation)).collect(),
            faults: match choices.number("faults") % 8 {
                // `make test-all` runs the first round, which must be cheap.
                _ if round == 0 => Faults::ResetsOfWrites,
                0 => Faults::AllStrategies,
                1 => Faults::Kills,
                2 => Faults::Resets,
                _ => Faults::ResetsOfWrites,
            },
            acceptance: (seed % 3 == 1).then(|| Acceptance {
                is_by_name: choices.one_in(2, "by name"),
                new_bug: choose_new_bug(choices, &operations, seed.is_multiple_of(2)),
            }),
            operations,
        };
        scenario.keep_variations_harmless();
        scenario
    }

    /// One operation without assertions, in the test's own process.
    pub(super) fn smallest(design: Design) -> Self {
        Self {
            operations: vec![Operation { name: OPERATION_NAMES[0], design, is_asserted: false }],
            format: Format::Tap,
            variations: BTreeSet::from([Variation::Library]),
            faults: Faults::ResetsOfWrites,
            acceptance: None,
        }
    }

    fn keep_variations_harmless(&mut self) {
        if self.faults == Faults::Kills && self.ever_has(Design::Compensation) {
            self.faults = Faults::Resets;
        }
        // A power failure closes no connection, so a missing timeout would be a real bug.
        if self.faults == Faults::Kills {
            self.variations.insert(Variation::RequestTimeout);
        }
        // A library's traffic shows neither where an operation ends, nor which write is a fixture.
        if self.ever_has(Design::NoTransaction) {
            self.variations.remove(&Variation::Library);
        } else if self.is_library() {
            self.variations.remove(&Variation::Fixture);
        }
    }

    fn has(&self, variation: Variation) -> bool {
        self.variations.contains(&variation)
    }

    fn ever_has(&self, design: Design) -> bool {
        let new_bug = self.acceptance.as_ref().map(|acceptance| &acceptance.new_bug);
        self.operations.iter().chain(new_bug).any(|operation| operation.design == design)
    }

    pub(super) fn is_library(&self) -> bool {
        self.has(Variation::Library)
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

    pub(super) fn fixed(mut self) -> Self {
        for bug in self.operations.iter_mut().filter(|operation| operation.design.is_bug()) {
            bug.design = Design::Transaction;
        }
        self
    }

    /// The batches of a sweep, unless it has the whole plan. One loses the replies of writes, and
    /// one their requests. A heartbeat's writes may belong to no case, which takes two more.
    pub(super) fn sweep_seeds(&self) -> Option<Range<u64>> {
        let batches = if self.has(Variation::Heartbeat) { 4 } else { 2 };
        (self.faults == Faults::ResetsOfWrites).then_some(0..batches)
    }

    /// How many single faults a sweep gets, unless it has the whole plan.
    pub(super) fn fault_limit(&self) -> Option<u64> {
        use Variation::{Fixture, Flush, Heartbeat, LastSeen};
        let extras = [Heartbeat, LastSeen, Fixture, Flush].map(|extra| u64::from(self.has(extra)));
        let per_case = extras.iter().sum::<u64>();
        let writes = self.operations.iter().map(|operation| operation.design.commits() + per_case);
        (self.faults == Faults::ResetsOfWrites).then(|| 2 * writes.sum::<u64>())
    }

    pub(super) fn sweep_options(&self) -> &'static str {
        if self.faults == Faults::AllStrategies { "" } else { POINTS }
    }

    pub(super) fn cluster_file(&self) -> String {
        let (run, state) = (self.command("store"), self.command("state"));
        self.cluster_file_with_store(&format!("run = '{run}'\nstate = '{state}'"))
    }

    /// `commands` has the store's keys `run` and `state`.
    pub(super) fn cluster_file_with_store(&self, commands: &str) -> String {
        const READY: &str = "ready.log = 'listening'";
        let mut tables = vec![format!("[host.store]\n{commands}\n{READY}\n")];
        if !self.is_library() {
            tables.push(format!("[host.api]\nrun = '{}'\n{READY}\n", self.command("api")));
        }
        let has_jobs = self.operations.iter().any(|operation| operation.design.has_job());
        if has_jobs || self.has(Variation::Heartbeat) {
            let run = self.command("worker");
            tables.push(format!("[host.worker]\nrun = '{run}'\nneeds = ['store']\n"));
        }
        let faults = if self.faults == Faults::Kills { "'reset', 'kill'" } else { "'reset'" };
        let mut text = "version = 4\n".to_owned();
        for table in tables {
            text += &format!("{table}faults = [{faults}]\n");
        }
        text + &self.test_table()
    }

    fn test_table(&self) -> String {
        let mut run = format!("{} {:?}", self.command("suite"), self.format);
        for operation in self.operations.iter().filter(|operation| operation.is_asserted) {
            run += &format!(" assert-{}", operation.name);
        }
        self.format.test_table(&run, self.has(Variation::CaseKey)) + "faults = ['reset']\n"
    }

    fn command(&self, role: &str) -> String {
        let mut words = vec![format!("./shop {role}")];
        words.extend(self.variations.iter().map(|variation| format!("{variation:?}")));
        for Operation { name, design, .. } in &self.operations {
            words.push(format!("{design:?}={name}"));
        }
        words.join(" ")
    }
}

fn choose_operations(choices: Choices, mut designs: Vec<Design>) -> Vec<Operation> {
    designs.sort_by_key(|design| choices.number(("order", design)));
    let operation =
        |(name, design)| Operation { name, design, is_asserted: choices.one_in(2, name) };
    OPERATION_NAMES.into_iter().zip(designs).map(operation).collect()
}

/// A bug in the correct operation, or a bug with a different effect in an accepted one.
fn choose_new_bug(choices: Choices, operations: &[Operation], is_in_accepted: bool) -> Operation {
    let old = operations.iter().find(|operation| operation.design.is_bug() == is_in_accepted);
    let old = *old.expect("each scenario has a bug and a look-alike");
    let mut bugs = Design::BUGS.to_vec();
    bugs.retain(|bug| !bug.effects().iter().any(|effect| old.design.effects().contains(effect)));
    Operation { design: choices.pick("new bug", &bugs), ..old }
}
