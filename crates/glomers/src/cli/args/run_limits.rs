//! `--message-limit` and `--cpu-limit`, which make every run under virtual time end.

use std::time::Duration;

use clap::Args;

use super::values;

/// The limits of a run under virtual time.
#[derive(Debug, Clone, Copy, Args)]
pub(crate) struct RunLimitArguments {
    /// Maximum messages between nodes per virtual second. A run that exceeds it is invalid. Each
    /// client request allows 1,000 more. The default is 5,000 plus 400 per link, and also
    /// limits repeated messages, even in real time.
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) message_limit: Option<u64>,

    /// Maximum CPU time of a node without progress, such as a reply. A node that exceeds it is
    /// killed. The default is 10, and a node that is starting gets six times the limit.
    #[arg(long, value_name = "TIME", value_parser = values::positive_seconds)]
    pub(crate) cpu_limit: Option<Duration>,
}
