//! What the decoders of all protocols produce.

use std::hash::{BuildHasher, Hash};

use glomers_world::Secrets;
use rustc_hash::FxBuildHasher;

use crate::name;
use crate::statement::StatementDigest;

/// The limit for the statements of a connection, for its queued commands, and for all scripts.
pub(super) const MAX_REMEMBERED: usize = 10_000;
/// A name lists this many keys or statements, and this many commands for a key or a script.
const MAX_ITEMS: usize = 4;
const MAX_VERBS: usize = 6;

/// A statement, a command or a script that a client executes.
#[derive(Clone)]
pub(super) struct Command {
    /// `LPUSH` or `UPDATE accounts`.
    pub(super) verb: String,
    /// The name of a key of Redis, or empty.
    pub(super) key: String,
    /// Whether it is known to change no data.
    pub(super) is_read: bool,
    /// Whether it executes a prepared statement or a script.
    pub(super) is_indirect: bool,
    /// A hash of its text and its values.
    pub(super) fingerprint: u64,
    pub(super) statement: Option<StatementDigest>,
}

/// The commands of one write.
pub(super) struct Output<'a> {
    pub(super) secrets: &'a Secrets,
    pub(super) executed: Vec<Command>,
}

impl Command {
    pub(super) fn new(verb: impl Into<String>) -> Self {
        let verb = verb.into();
        Self {
            fingerprint: hash(&verb),
            verb,
            key: String::new(),
            is_read: false,
            is_indirect: false,
            statement: None,
        }
    }

    pub(super) fn of_statement(text: &[u8], secrets: &Secrets) -> Self {
        let statement = Some(StatementDigest::of(text));
        Self { statement, ..Self::new(name::of_statement(text, secrets)) }.with_values(text)
    }

    /// The execution of a prepared statement, whose text may be unknown.
    pub(super) fn of_execution(statement: Option<&Self>, values: &[u8]) -> Self {
        let statement = statement.cloned().unwrap_or_else(|| Self::new(name::EXECUTE));
        Self { is_indirect: true, ..statement }.with_values(values)
    }

    pub(super) fn with_values(self, values: impl Hash) -> Self {
        Self { fingerprint: hash((self.fingerprint, values)), ..self }
    }
}

/// The name of commands that are sent together: `HSET+EXPIRE job:*, LPUSH queue`. It has reads only
/// if there are no writes, and does not depend on the size of a batch.
pub(super) fn list(commands: &[Command]) -> String {
    let has_writes = commands.iter().any(|command| !command.is_read);
    let mut items: Vec<(Vec<&str>, &str)> = Vec::new();
    for Command { verb, key, .. } in commands.iter().filter(|it| !(has_writes && it.is_read)) {
        let same = |(verbs, other): &(Vec<&str>, &str)| {
            other == key && (!key.is_empty() || verbs[0] == verb)
        };
        match items.iter().position(same) {
            Some(index) => items[index].0.push(verb),
            None if items.len() < MAX_ITEMS => items.push((vec![verb], key)),
            // One more item has the remaining commands, without their keys.
            None if items.len() == MAX_ITEMS => items.push((vec![verb], "")),
            None => items[MAX_ITEMS].0.push(verb),
        }
    }
    let describe = |(verbs, key)| format!("{} {key}", join_verbs(verbs)).trim_end().to_owned();
    Vec::from_iter(items.into_iter().map(describe)).join(", ")
}

/// `HSET+EXPIRE`, with each command once.
pub(super) fn join_verbs<'a>(verbs: impl IntoIterator<Item = &'a str>) -> String {
    let mut distinct = Vec::new();
    for verb in verbs {
        if distinct.len() <= MAX_VERBS && !distinct.contains(&verb) {
            distinct.push(if distinct.len() < MAX_VERBS { verb } else { "…" });
        }
    }
    distinct.join("+")
}

/// The fingerprint of commands that are sent together.
pub(super) fn fingerprint(commands: &[Command]) -> u64 {
    commands.iter().fold(0, |all, command| hash((all, command.fingerprint)))
}

/// These hashes are never stored.
pub(super) fn hash(value: impl Hash) -> u64 {
    FxBuildHasher.hash_one(value)
}
