//! The suspects that a sweep has abandoned, and the commands that judge them.

use glomers_check::Value;
use glomers_protocol::text::{count, escape};
use glomers_search::sweep::backlog::UnfinishedSeed;

const MAX_LISTED: usize = 3;

/// The suspects of one seed.
pub(super) struct Suspects<'a> {
    pub(super) of: &'a UnfinishedSeed,
    /// The command line that judges them, if this version can run the seed.
    pub(super) command: Option<String>,
}

impl Suspects<'_> {
    /// A paragraph. Text from programs is escaped.
    pub(super) fn describe(&self) -> String {
        let UnfinishedSeed { seed, suspects, .. } = self.of;
        let total = count(suspects.len() as u64, "suspect");
        let mut lines =
            vec![format!("The sweep ended before it had judged {total} of seed {seed}:")];
        lines.extend(suspects.iter().take(MAX_LISTED).map(|it| format!("  {}", escape(it))));
        if suspects.len() > MAX_LISTED {
            lines.push(format!("  and {} more", suspects.len() - MAX_LISTED));
        }
        if let Some(command) = &self.command {
            lines.push(format!("To judge seed {seed}:\n  {}", escape(command)));
        }
        lines.join("\n") + "\n\n"
    }

    pub(super) fn to_value(&self) -> Value {
        Value::record([
            ("seed", self.of.seed.into()),
            ("suspects", Value::Vector(self.of.suspects.iter().map(Value::string).collect())),
            ("command", self.command.as_ref().map_or(Value::Nil, Value::string)),
        ])
    }
}
