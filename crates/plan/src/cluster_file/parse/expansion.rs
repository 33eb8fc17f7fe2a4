//! Adds the keys that built-in servers and runners supply to the tables that name them.
//!
//! The added keys get the position of `builtin` or `runner`, so a mistake has the user's line.

use std::ops::Range;

use toml::Spanned;
use toml::de::{DeTable, DeValue};

use crate::document::{Item, Mistake};

/// The key that names a built-in server, followed by those that only such a server has.
const OF_SERVER: [&str; 4] = ["builtin", "args", "init", "state-exclude"];
/// The same for a runner.
const OF_RUNNER: [&str; 3] = ["runner", "args", "tests"];
/// The tables whose entries are overridden one by one, and the list that is extended.
const MERGED: [&str; 3] = ["env", "files", "test-code"];

/// `document` is the parsed `text`. Of the keys above, it keeps only `builtin`, and gets the
/// expansion's `init` and `state-exclude`.
pub(super) fn add<'a>(
    document: &mut DeTable<'a>,
    text: &str,
    expansion: &'a str,
) -> Result<(), Mistake> {
    let unreadable = |error: toml::de::Error| {
        Mistake::new(text, 0..0, format!("its stored expansion is damaged: {}", error.message()))
    };
    let expansion = DeTable::parse(expansion).map_err(unreadable)?.into_inner();

    for (name, host) in table_mut(document.get_mut("host")).into_iter().flat_map(|it| it.iter_mut())
    {
        let supplied = table(expansion.get("host")).and_then(|hosts| table(hosts.get(name)));
        if let Some(host) = table_mut(Some(host)) {
            expand(host, &OF_SERVER, supplied, text)?;
        }
    }
    if let Some(test) = table_mut(document.get_mut("test")) {
        expand(test, &OF_RUNNER, table(expansion.get("test")), text)?;
        test.remove("runner");
    }
    Ok(())
}

fn expand<'a>(
    own: &mut DeTable<'a>,
    keys: &[&str],
    supplied: Option<&DeTable<'a>>,
    text: &str,
) -> Result<(), Mistake> {
    let (name, inputs) = (keys[0], &keys[1..]);
    let Some(span) = own.get(name).map(Spanned::span) else {
        let Some((key, _)) = inputs.iter().find_map(|input| own.get_key_value(*input)) else {
            // A runner may add keys to the project's own hosts.
            supplied.into_iter().for_each(|supplied| merge(own, supplied, &(0..0)));
            return Ok(());
        };
        return Err(Mistake::new(text, key.span(), format!("`{key}` needs the key `{name}`")));
    };
    let Some(supplied) = supplied else {
        return Err(Mistake::new(text, span, format!("only the `glomers` program knows `{name}`")));
    };

    for input in inputs {
        own.remove(*input);
    }
    merge(own, supplied, &span);
    Ok(())
}

/// Adds the entries that `own` lacks. The value `false` removes an entry.
fn merge<'a>(own: &mut DeTable<'a>, supplied: &DeTable<'a>, span: &Range<usize>) {
    for (key, value) in supplied {
        let is_merged = MERGED.contains(&key.get_ref().as_ref());
        match (own.get_mut(key).map(Spanned::get_mut), value.get_ref()) {
            (None, _) => {
                own.insert(Spanned::new(span.clone(), key.get_ref().clone()), moved(value, span));
            }
            (Some(DeValue::Boolean(false)), _) => drop(own.remove(key)),
            (Some(DeValue::Table(own)), DeValue::Table(supplied)) if is_merged => {
                merge(own, supplied, span);
            }
            (Some(DeValue::Array(own)), DeValue::Array(supplied)) if is_merged => {
                supplied.iter().for_each(|item| own.push(moved(item, span)));
            }
            (Some(_), _) => {}
        }
    }
}

/// A copy of a value in which everything has this position.
fn moved<'a>(value: &Item<'a>, span: &Range<usize>) -> Item<'a> {
    let copy = match value.get_ref() {
        DeValue::Array(items) => DeValue::Array(items.iter().map(|it| moved(it, span)).collect()),
        DeValue::Table(entries) => {
            let mut copy = DeTable::new();
            merge(&mut copy, entries, span);
            DeValue::Table(copy)
        }
        scalar => scalar.clone(),
    };
    Spanned::new(span.clone(), copy)
}

fn table<'a, 'b>(value: Option<&'b Item<'a>>) -> Option<&'b DeTable<'a>> {
    value?.get_ref().as_table()
}

fn table_mut<'a, 'b>(value: Option<&'b mut Item<'a>>) -> Option<&'b mut DeTable<'a>> {
    match value?.get_mut() {
        DeValue::Table(table) => Some(table),
        _ => None,
    }
}
