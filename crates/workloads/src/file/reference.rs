//! The reference for workload files in Markdown, generated from the parser's own tables.

use std::fmt::Write as _;

use glomers_check::registry;

use super::functions::{self, Argument, Function, Output};
use super::keys::{self, Key};

/// All keys, and the operations of each checker, in Markdown.
pub fn reference() -> String {
    let mut page = String::new();
    for (title, keys) in [
        ("Keys of the file", keys::FILE),
        ("Keys of an operation", keys::OPERATION),
        ("Keys of the set-up", keys::SET_UP),
    ] {
        let _ = write!(page, "## {title}\n\n| key | meaning |\n|---|---|\n");
        for Key { name, is_required, doc } in keys {
            let needed = if *is_required { ", required" } else { "" };
            let _ = writeln!(page, "| `{name}`{needed} | {doc} |");
        }
        page.push('\n');
    }
    page.push_str(
        "## Checkers and their operations\n\n| checker | what it checks | takes `$key` |\n\
         |---|---|---|\n",
    );
    let checkers = || functions::ALL.iter().flat_map(|data_type| data_type.checkers);
    for entry in
        registry::ALL.iter().filter(|entry| checkers().any(|checker| *checker == entry.name))
    {
        let takes_keys = if entry.is_linear() { "yes" } else { "" };
        let _ = writeln!(page, "| `{}` | {} | {takes_keys} |", entry.name, entry.doc);
    }
    page.push_str(
        "\n| checkers | operation | in the request | in the reply |\n|---|---|---|---|\n",
    );
    for data_type in functions::ALL {
        let names: Vec<String> =
            data_type.checkers.iter().map(|name| format!("`{name}`")).collect();
        let mut names = names.join(", ");
        for function in data_type.functions {
            let Function { name, takes, output, .. } = function;
            let _ = writeln!(
                page,
                "| {} | `{name}` | {} | {} |",
                std::mem::take(&mut names),
                describe_argument(*takes),
                describe_output(*output)
            );
        }
        if data_type.functions.is_empty() {
            let _ = writeln!(
                page,
                "| {names} | any | `$value`, a new integer (optional) | `$value` (optional) |"
            );
        }
    }
    page
}

fn describe_argument(argument: Argument) -> String {
    match argument {
        Argument::Nothing => String::new(),
        Argument::New => "`$value`: 0, 1, 2, …, each once".to_owned(),
        Argument::Few => format!("`$value`: from 0 to {}", functions::FEW - 1),
        Argument::Change => "`$from`, the expected value, and `$to`, the new value".to_owned(),
        Argument::Amount { lowest, count } => {
            format!("`$value`: from {lowest} to {}", lowest + count as i64 - 1)
        }
        Argument::Transaction(write) => {
            format!("`$value`: a list of `[\"r\", key, null]` and `[\"{write}\", key, value]`")
        }
        Argument::Transfer => format!(
            "`$from` and `$to`, accounts from 0 to {}, and `$amount`, from 1 to {}",
            functions::ACCOUNTS - 1,
            functions::MAX_TRANSFER
        ),
        Argument::NewKey => "`$value`: `[[\"w\", key, 1]]`, each key once".to_owned(),
        Argument::RecentKeys => "`$value`: `[[\"r\", key, null], [\"r\", key, null]]`".to_owned(),
    }
}

fn describe_output(output: Output) -> &'static str {
    match output {
        Output::Nothing => "",
        Output::Value => "`$value`",
        Output::ValueOrNothing => "`$value`; a reply without it means that there was no value",
        Output::Integer => "`$value`, an integer",
        Output::Elements => "`$value`, a list of all values",
        Output::Balances => "`$value`, an object with the balance of each account",
        Output::Transaction => {
            "`$value`, the same list with each `null` replaced by the value that was read"
        }
    }
}
