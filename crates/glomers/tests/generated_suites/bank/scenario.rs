//! What a seed generates: a bug, a suite and a sweep. The program takes the names of these
//! variants as its arguments.

use std::collections::BTreeSet;

use crate::generated_suites::choices::Choices;
use crate::generated_suites::format::Format;
use crate::generated_suites::project::POINTS;

/// What the API does wrong after a request to the store has failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Bug {
    /// A retry has a new idempotency key.
    Doubled,
    /// A retry is dropped as a duplicate, even if the first attempt never arrived.
    Lost,
    /// A transfer has its debit, but no credit.
    HalfDone,
    /// The API reports success.
    SwallowedError,
    /// The next request waits forever.
    Hang,
    /// All later requests fail.
    NoRecovery,
}

/// Consecutive seeds take these in turn.
pub(super) const BUGS: [Option<Bug>; 8] = [
    None,
    Some(Bug::Doubled),
    Some(Bug::Lost),
    Some(Bug::HalfDone),
    None,
    Some(Bug::SwallowedError),
    Some(Bug::Hang),
    Some(Bug::NoRecovery),
];

impl Bug {
    /// Text that is in a run's logs only if a test case has seen this bug.
    pub(super) fn symptom(self) -> &'static str {
        match self {
            Self::Doubled | Self::Lost | Self::HalfDone | Self::SwallowedError => "wrong amount",
            Self::Hang => "waiting for the lock",
            Self::NoRecovery => "the pool is closed",
        }
    }
}

/// A difference that neither causes nor fixes a bug.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Variation {
    /// The cluster file has the key `case`.
    CaseKey,
    /// The test calls the API's functions.
    Library,
    /// The API runs in the test's process, and serves on a loopback port.
    Loopback,
    ApiRetries,
    TestRetries,
    /// The test stops waiting for a reply. Otherwise only the suite's timeout ends a hang.
    RequestTimeout,
    /// A case logs its start and its retries, as with `t.Logf`.
    LogLines,
    /// Unrelated errors appear on stderr.
    Noise,
    /// A write's assertion is in a fixture's teardown.
    Teardown,
    /// Balances are briefly stale, and the test polls them.
    Polling,
    /// Accounts are random words, which also appear in the failure messages.
    RandomData,
    /// All failed requests have the same message.
    OneMessage,
    /// Failed requests and wrong answers all have one message, as with `assertTrue`.
    BareAssertions,
    /// All cases and executions use one account, and read its balance first.
    FixedKeys,
    /// The suite exits at its first failed request.
    Crash,
    /// The body of a request follows the server's `100 Continue`.
    ExpectContinue,
    /// Each attempt of a request has a new multipart boundary.
    Multipart,
    /// Each attempt of a request has the current time in its body.
    TimeInBody,
    /// Names have spaces and parentheses, where the format allows them.
    Punctuation,
    /// The name of one case is a prefix of all others.
    PrefixNames,
    /// The API sends one more request before each write.
    ExtraRequest,
}

impl Variation {
    /// Each of these is in half of the seeds.
    const COMMON: [Self; 13] = [
        Self::CaseKey,
        Self::Library,
        Self::ApiRetries,
        Self::TestRetries,
        Self::RequestTimeout,
        Self::LogLines,
        Self::Noise,
        Self::Teardown,
        Self::Polling,
        Self::RandomData,
        Self::OneMessage,
        Self::Punctuation,
        Self::PrefixNames,
    ];

    /// Each of these is in a quarter of the seeds, since most of them disable common ones.
    const RARE: [Self; 7] = [
        Self::Loopback,
        Self::BareAssertions,
        Self::FixedKeys,
        Self::Crash,
        Self::ExpectContinue,
        Self::Multipart,
        Self::TimeInBody,
    ];
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Case {
    /// Asserts the balance if the deposit was acknowledged.
    Deposit,
    /// Ends with its only request.
    UncheckedDeposit,
    /// Asserts the total even if the transfer has failed.
    Transfer,
    /// Only reads.
    Balance,
    /// Gets an honest 503 for a second after a fault in another case.
    Health,
    /// Sends no request.
    Offline,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Faults {
    /// The strategy `points`, with lost requests and replies.
    Resets,
    /// The strategy `points`, also with kills.
    Kills,
    /// A plain sweep, with resets and kills.
    AllStrategies,
}

/// One case that writes and can see the bug, and some others, in a random order.
fn choose_cases(choices: Choices, bug: Option<Bug>) -> Vec<Case> {
    let writers: &[Case] = match bug {
        Some(Bug::Doubled | Bug::Lost | Bug::SwallowedError) => &[Case::Deposit],
        Some(Bug::HalfDone) => &[Case::Transfer],
        Some(Bug::Hang | Bug::NoRecovery) | None => {
            &[Case::Deposit, Case::UncheckedDeposit, Case::Transfer]
        }
    };
    let mut cases = vec![Case::Balance, Case::Health, Case::Offline];
    cases.retain(|case| choices.one_in(2, case));
    cases.push(choices.pick("writer", writers));
    cases.sort_by_key(|case| choices.number(("order", case)));
    cases
}

#[derive(Debug, Clone)]
pub(super) struct Scenario {
    pub(super) bug: Option<Bug>,
    format: Format,
    cases: Vec<Case>,
    variations: BTreeSet<Variation>,
    faults: Faults,
    /// Whether a failure becomes a regression test, which takes five more commands.
    pub(super) is_kept: bool,
}

impl Scenario {
    pub(super) fn generate(seed: u64) -> Self {
        let choices = Choices(seed);
        // Each round has every bug, and pairs it with the next format.
        let (round, index) = (seed as usize / BUGS.len(), seed as usize % BUGS.len());
        let bug = BUGS[index];
        let common = Variation::COMMON.into_iter().filter(|it| choices.one_in(2, it));
        let rare = Variation::RARE.into_iter().filter(|it| choices.one_in(4, it));
        let mut scenario = Self {
            bug,
            format: Format::ALL[(round + index) % Format::ALL.len()],
            cases: choose_cases(choices, bug),
            variations: common.chain(rare).collect(),
            faults: match choices.number("faults") % 10 {
                0 => Faults::AllStrategies,
                1 => Faults::Kills,
                _ => Faults::Resets,
            },
            // Only a wrong row is kept, and a doubled deposit reliably gets one.
            is_kept: bug == Some(Bug::Doubled) || bug.is_some() && choices.one_in(4, "keep"),
        };
        scenario.keep_variations_harmless();
        scenario.expose_bug();
        scenario
    }

    fn keep_variations_harmless(&mut self) {
        // A power failure closes no connection, so a missing timeout would be a real bug.
        if self.faults != Faults::Resets {
            self.variations.insert(Variation::RequestTimeout);
        }
        // Only a server's error is visible as a failed request.
        if self.cases.contains(&Case::Health) || self.has(Variation::Loopback) {
            self.variations.remove(&Variation::Library);
        }
        // A case on a fixed account needs a fresh balance, and no late or concurrent write.
        if self.faults != Faults::Resets {
            self.variations.remove(&Variation::FixedKeys);
        } else if self.has(Variation::FixedKeys) {
            self.variations.remove(&Variation::Polling);
        }
    }

    /// Makes sure that one lost request or reply of the write lets a test case see the bug.
    fn expose_bug(&mut self) {
        match self.bug {
            Some(Bug::Doubled | Bug::Lost) if !self.has(Variation::TestRetries) => {
                self.variations.insert(Variation::ApiRetries);
            }
            // The assertion follows a failed request.
            Some(Bug::HalfDone) => {
                self.variations.remove(&Variation::Crash);
            }
            // Code in the test's process recovers with the next execution.
            Some(Bug::NoRecovery) => {
                self.variations.remove(&Variation::Library);
                self.variations.remove(&Variation::Loopback);
            }
            // A library's default value for a failed read counts as an interruption, which is a
            // documented limitation.
            Some(Bug::SwallowedError) => {
                self.variations.remove(&Variation::Library);
            }
            // Code in the test's process hangs only if the same execution calls it again.
            Some(Bug::Hang) if self.is_in_test_process() => {
                self.variations.remove(&Variation::CaseKey);
                self.variations.remove(&Variation::Crash);
                self.cases.retain(|case| *case != Case::Balance);
                self.cases.push(Case::Balance);
            }
            _ => {}
        }
    }

    fn has(&self, variation: Variation) -> bool {
        self.variations.contains(&variation)
    }

    fn is_in_test_process(&self) -> bool {
        self.has(Variation::Library) || self.has(Variation::Loopback)
    }

    pub(super) fn fixed(&self) -> Self {
        Self { bug: None, ..self.clone() }
    }

    pub(super) fn with_extra_request(&self) -> Self {
        let mut changed = self.clone();
        changed.variations.insert(Variation::ExtraRequest);
        changed
    }

    pub(super) fn sweep_options(&self) -> &'static str {
        if self.faults == Faults::AllStrategies { "" } else { POINTS }
    }

    pub(super) fn cluster_file(&self) -> String {
        let api = if self.is_in_test_process() { String::new() } else { self.host_table("api") };
        format!("version = 4\n{}{api}{}", self.host_table("store"), self.test_table())
    }

    fn command(&self, role: &str) -> String {
        let mut words = vec![format!("./bank {role}")];
        words.extend(self.bug.map(|bug| format!("{bug:?}")));
        words.extend(self.variations.iter().map(|variation| format!("{variation:?}")));
        words.join(" ")
    }

    fn host_table(&self, role: &str) -> String {
        let run = self.command(role);
        let faults = if self.faults == Faults::Resets { "'reset'" } else { "'reset', 'kill'" };
        format!("[host.{role}]\nrun = '{run}'\nready.log = 'listening'\nfaults = [{faults}]\n")
    }

    fn test_table(&self) -> String {
        let mut run = format!("{} {:?}", self.command("suite"), self.format);
        for &case in &self.cases {
            run += &format!(" \"{case:?}={}\"", self.name(case));
        }
        self.format.test_table(&run, self.has(Variation::CaseKey))
    }

    fn name(&self, case: Case) -> String {
        let stem = match self.cases[0] {
            first if first != case && self.has(Variation::PrefixNames) => {
                format!("{first:?}Then{case:?}")
            }
            _ => format!("{case:?}"),
        };
        match (self.format, self.has(Variation::Punctuation)) {
            (Format::Go | Format::GoJson, _) => format!("Test{stem}"),
            (Format::Tap, true) => format!("Bank (v2) / {stem}"),
            (Format::Pytest, true) => format!("test{stem}[Ann Lee (new)]"),
            (Format::Junit | Format::Surefire, true) => format!("test{stem}(String, int)[1]"),
            (_, false) => format!("test{stem}"),
        }
    }
}
