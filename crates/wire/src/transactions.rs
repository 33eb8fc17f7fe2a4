//! Tells commits apart by what their transactions have written.

use std::collections::BTreeMap;

use crate::commit_name::{AFTER, SEPARATOR, is_commit};
use crate::name;

/// Later statements of a transaction are ignored.
const MAX_STATEMENTS: usize = 32;
const BEGINNINGS: [&str; 3] = ["BEGIN", "MULTI", "START TRANSACTION"];
/// The statements that write nothing, unless they call a function.
const READS: [&str; 3] = ["FETCH", "SELECT", "SHOW"];
/// The requests that only control a transaction or a session.
const CONTROLS: [&str; 12] = [
    "ABORT",
    "COMMIT",
    "DEALLOCATE",
    "END",
    "EXEC",
    "ISOLATION",
    "PING",
    "READ",
    "RELEASE",
    "ROLLBACK",
    "SAVEPOINT",
    "TRANSACTION",
];

/// The transaction in progress on each connection.
#[derive(Default)]
pub struct Transactions(BTreeMap<Option<u64>, Transaction>);

/// The distinct names of its requests, in order.
#[derive(Default)]
struct Transaction {
    writes: Vec<String>,
    reads: Vec<String>,
    /// One of [`BEGINNINGS`]. MySQL needs none if `autocommit` is off.
    beginning: Option<&'static str>,
}

impl Transactions {
    /// Reads the name of the next executed request, and whether its receiver has synced it. For a
    /// commit, returns the writes of its transaction, or its queries if it has no other statement.
    pub fn observe(
        &mut self,
        connection: Option<u64>,
        name: &str,
        is_synced: bool,
    ) -> Option<String> {
        let transaction = self.0.entry(connection).or_default();
        for statement in name.split(", ") {
            transaction.add(statement);
        }

        let is_autocommit = is_synced && transaction.beginning.is_none();
        if !(is_autocommit || is_commit(name) || is_rollback(name)) {
            return None;
        }
        let Transaction { writes, reads, .. } = self.0.remove(&connection)?;
        let statements = if writes.is_empty() { reads } else { writes };
        (is_commit(name) && !statements.is_empty()).then(|| statements.join(SEPARATOR))
    }

    /// Like [`observe`](Self::observe), but returns the name of the request with those writes.
    pub fn name(&mut self, connection: Option<u64>, name: &str, is_synced: bool) -> String {
        match self.observe(connection, name, is_synced) {
            Some(writes) => format!("{name}{AFTER}{writes}"),
            None => name.to_owned(),
        }
    }
}

impl Transaction {
    fn add(&mut self, statement: &str) {
        // One query may begin a transaction and go on, as in `BEGIN UPDATE accounts`.
        let beginning = BEGINNINGS.into_iter().find(|it| begins_with(statement, it));
        if beginning.is_some() {
            *self = Self { beginning, ..Self::default() };
        }
        let own = statement[beginning.map_or(0, str::len)..].trim_start();

        // `SET` writes only in Redis.
        let is_setting = begins_with(own, "SET") && self.beginning != Some("MULTI");
        let is_control = is_setting || CONTROLS.iter().any(|it| begins_with(own, it));
        if own.is_empty() || own.starts_with('#') || is_control {
            return;
        }
        let is_read = READS.iter().any(|it| begins_with(own, it));
        let names = if is_read { &mut self.reads } else { &mut self.writes };
        if names.len() < MAX_STATEMENTS && !names.iter().any(|name| name == statement) {
            names.push(statement.to_owned());
        }
    }
}

/// Whether it undoes a whole transaction, and not only the part since a savepoint.
fn is_rollback(name: &str) -> bool {
    begins_with(name, "ROLLBACK") && !name.split(' ').any(|word| word.eq_ignore_ascii_case("TO"))
}

fn begins_with(name: &str, keywords: &str) -> bool {
    name::begins_with(&name.to_ascii_uppercase(), keywords)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `|` separates the requests, and `!` marks those that are synced.
    #[test]
    fn a_commit_has_all_the_writes_since_its_transaction_began() {
        for (requests, expected) in [
            (
                "BEGIN|UPDATE a|INSERT INTO b|UPDATE a|SELECT pg_notify|COMMIT!",
                "UPDATE a; INSERT INTO b",
            ),
            (
                "begin|SAVEPOINT|UPDATE a|ROLLBACK TO SAVEPOINT|RELEASE SAVEPOINT|commit!",
                "UPDATE a",
            ),
            ("UPDATE a|START TRANSACTION READ|SET LOCAL role|UPDATE b|COMMIT!", "UPDATE b"),
            ("BEGIN, UPDATE a|DELETE FROM b|END!", "UPDATE a; DELETE FROM b"),
            ("BEGIN UPDATE a|COMMIT!", "BEGIN UPDATE a"),
            ("UPDATE a!|UPDATE b|COMMIT!", "UPDATE b"),
            ("BEGIN|UPDATE a!|UPDATE b|COMMIT!", "UPDATE a; UPDATE b"),
            ("UPDATE a|ROLLBACK|UPDATE b|COMMIT!", "UPDATE b"),
            ("BEGIN|SELECT transfer|COMMIT!", "SELECT transfer"),
            ("MULTI|SET color|EXEC!", "SET color"),
            ("BEGIN ISOLATION LEVEL|COMMIT", ""),
        ] {
            let (mut transactions, mut all) = (Transactions::default(), String::new());
            for request in requests.split('|') {
                transactions.observe(Some(2), "UPDATE other", false);
                let (name, is_synced) = (request.trim_end_matches('!'), request.ends_with('!'));
                all.extend(transactions.observe(Some(1), name, is_synced));
            }
            assert_eq!(all, expected, "{requests}");
        }
    }
}
