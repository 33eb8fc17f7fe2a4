//! The name of a commit, such as `COMMIT after UPDATE a; INSERT INTO b`, and what reports call it.

use glomers_protocol::text::list;

/// It separates a commit from its writes.
pub const AFTER: &str = " after ";
/// No name of a request has this, so it separates the writes of a transaction.
pub const SEPARATOR: &str = "; ";

const COMMITS: [&str; 3] = ["COMMIT", "END", "EXEC"];
/// The name of such a statement ends with its table.
const TABLE_WRITES: [&str; 5] =
    ["DELETE FROM ", "INSERT INTO ", "MERGE INTO ", "REPLACE INTO ", "UPDATE "];
/// A report lists this many tables of a transaction.
const MAX_TABLES: usize = 4;

/// Whether a request with this name ends a transaction, and so does not say what it writes.
pub fn is_commit(name: &str) -> bool {
    let first_word = name.split(' ').next().unwrap_or_default();
    COMMITS.iter().any(|commit| first_word.eq_ignore_ascii_case(commit))
}

/// What a report calls a request: `COMMIT of a and b` for a commit, and otherwise its name.
pub fn label(name: &str) -> String {
    match name.split_once(AFTER) {
        Some((commit, writes)) if is_commit(commit) => format!("{commit} of {}", tables(writes)),
        _ => name.to_owned(),
    }
}

/// A list of the tables that the writes of a transaction name. Any other write stands for itself.
pub fn tables(writes: &str) -> String {
    let mut tables = Vec::new();
    for write in writes.split(SEPARATOR) {
        let table = table_of(write).unwrap_or(write);
        if !tables.contains(&table) {
            tables.push(table);
        }
    }
    list(tables, MAX_TABLES)
}

fn table_of(write: &str) -> Option<&str> {
    // One query may begin a transaction and go on.
    let statement = write.to_ascii_uppercase();
    let statement = statement.trim_start_matches("BEGIN ");
    let has_table = TABLE_WRITES.iter().any(|keywords| statement.starts_with(keywords));
    // The digest of the statement may follow.
    write.rsplit(' ').find(|word| !word.starts_with('#')).filter(|_| has_table)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_names_a_transaction_by_its_tables() {
        for (name, expected) in [
            ("commit after INSERT INTO a; update b; DELETE FROM a", "commit of a and b"),
            ("COMMIT after BEGIN UPDATE a; UPDATE ONLY b #60e9", "COMMIT of a and b"),
            ("EXEC after SET color; LPUSH jobs", "EXEC of SET color and LPUSH jobs"),
            ("COMMIT after SELECT transfer", "COMMIT of SELECT transfer"),
            ("run after lunch", "run after lunch"),
        ] {
            assert_eq!(label(name), expected);
        }
    }
}
