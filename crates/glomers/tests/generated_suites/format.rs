//! The test runners that `common/formats.c` imitates.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Format {
    Tap,
    Go,
    GoJson,
    /// JUnit XML in the order of execution.
    Pytest,
    /// JUnit XML in another order.
    Junit,
    /// JUnit XML with one rerun of each failed case.
    Surefire,
}

impl Format {
    pub(super) const ALL: [Self; 6] =
        [Self::Tap, Self::Go, Self::Surefire, Self::Pytest, Self::Junit, Self::GoJson];

    /// The table `[test]` for a suite with this command.
    pub(super) fn test_table(self, run: &str, has_case_key: bool) -> String {
        let mut table = format!("[test]\nrun = '{run}'\n");
        if has_case_key {
            table += &format!("case = '{run} --only {{case}}'\n");
        }
        if matches!(self, Self::Pytest | Self::Junit | Self::Surefire) {
            table += "results = 'junit.xml'\n";
        }
        table
    }
}
