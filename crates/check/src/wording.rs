//! Shared phrases of findings: values, clients, transactions, counts and lists.

use std::fmt;

use crate::{Finding, Piece, Process, RemarkKind, Text, Value, text};

/// Displays a value as JSON, shortened to fit in a sentence.
pub(crate) struct Json<'a>(pub(crate) &'a Value);

impl Json<'_> {
    const MAX_CHARS: usize = 120;

    fn write(value: &Value, out: &mut String) {
        // A character has at most four bytes.
        let is_full = |out: &String| out.len() > 4 * Self::MAX_CHARS;
        if let Some(items) = value.as_elements() {
            out.push('[');
            for (index, item) in items.iter().enumerate() {
                if is_full(out) {
                    return;
                }
                out.push_str(if index == 0 { "" } else { ", " });
                Self::write(item, out);
            }
            out.push(']');
        } else if let Some(entries) = value.as_map() {
            out.push('{');
            for (index, (key, item)) in entries.iter().enumerate() {
                if is_full(out) {
                    return;
                }
                out.push_str(if index == 0 { "" } else { ", " });
                Self::write(key, out);
                out.push_str(": ");
                Self::write(item, out);
            }
            out.push('}');
        } else {
            out.push_str(&value.to_json());
        }
    }
}

impl fmt::Display for Json<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut json = String::new();
        Self::write(self.0, &mut json);
        match json.char_indices().nth(Self::MAX_CHARS) {
            Some((end, _)) => write!(formatter, "{}…", &json[..end]),
            None => formatter.write_str(&json),
        }
    }
}

/// `client 4`, which becomes `n1` if its node is known.
pub(crate) fn client(process: Process) -> Text {
    client_piece(process, "")
}

/// `client 4's node`, which becomes `n1` if the node is known.
pub(crate) fn node_of(process: Process) -> Text {
    client_piece(process, "'s node")
}

fn client_piece(process: Process, suffix: &str) -> Text {
    match process {
        Process::Client(client) => {
            Piece::Client { client, text: format!("client {client}{suffix}") }.into()
        }
        Process::Nemesis => "the nemesis".into(),
    }
}

/// `transaction 26`.
pub(crate) fn transaction(index: u64) -> Text {
    text!("transaction {}", Piece::index(index))
}

/// `transaction 3`, or `transactions 3, 5 and 8`.
pub(crate) fn transactions(indices: &[u64]) -> Text {
    let numbers = indices.iter().map(|index| Piece::index(*index).into());
    text!("transaction{} {}", if indices.len() == 1 { "" } else { "s" }, listed(numbers))
}

/// `1 value`, `2 values`.
pub(crate) fn counted(count: impl TryInto<u8> + fmt::Display + Copy, noun: &str) -> String {
    let ending = if count.try_into().is_ok_and(|count| count == 1) { "" } else { "s" };
    format!("{count} {noun}{ending}")
}

/// `3, 5 and 8`. A long list ends with the number of omitted items.
pub(crate) fn listed(items: impl ExactSizeIterator<Item = Text>) -> Text {
    const MAX_ITEMS: usize = 8;
    let omitted = items.len().saturating_sub(MAX_ITEMS);
    let mut items: Vec<Text> = items.take(MAX_ITEMS).collect();
    if omitted > 0 {
        items.push(format!("{omitted} more").into());
    }
    let last = items.pop().unwrap_or_default();
    if items.is_empty() { last } else { text!("{} and {}", Text::join(items, ", "), last) }
}

/// Adds a finding for the first case, and a remark that counts the others. `more` completes that
/// remark, in the singular and in the plural.
pub(crate) fn report_first<Case>(
    findings: &mut Vec<Finding>,
    cases: &[Case],
    more: [&str; 2],
    finding: impl Fn(&Case) -> Finding,
) {
    findings.extend(cases.first().map(finding));
    findings.extend(more_remark(cases.len().saturating_sub(1), more));
}

/// `61 more values are missing.` `None` if the count is zero.
pub(crate) fn more_remark(count: usize, [singular, plural]: [&str; 2]) -> Option<Finding> {
    let phrase = if count == 1 { singular } else { plural };
    (count > 0)
        .then(|| Finding::new(format!("{count} more {phrase}."), []).containing(RemarkKind::More))
}

/// The remark that a node sent `null` for an empty list, as Go does for a nil slice.
pub(crate) fn null_list_remark(operation: Text, index: u64) -> Finding {
    let text = text!("{} returned null for a list, which counts as [].", operation);
    Finding::remark(text.capitalized(), [index])
}

/// Prefixes an anomaly's explanation: `G1b (intermediate read): `.
pub(crate) fn anomaly_label(name: &str) -> String {
    let (family, order) = match (name.strip_suffix("-realtime"), name.strip_suffix("-process")) {
        (Some(family), _) => (family, ", in real-time order"),
        (_, Some(family)) => (family, ", in session order"),
        _ => (name, ""),
    };
    let plain = match family.trim_end_matches("-item") {
        "G0" => "write cycle",
        "G1a" => "aborted read",
        "G1b" => "intermediate read",
        "G1c" => "circular information flow",
        "G-single" if order.is_empty() => "read skew",
        "G-single" => "stale read",
        "G-nonadjacent" => "long fork",
        "G2" => "anti-dependency cycle",
        "internal" => "inconsistent transaction",
        "no-read-atomic-order" => "fractured read",
        // The other names are plain words already.
        _ => return format!("{name}: "),
    };
    format!("{name} ({plain}{order}): ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::edn;

    #[test]
    fn values_are_short_json() {
        let json = |text: &str| Json(&edn::read(text).unwrap()).to_string();
        assert_eq!(json("[[:r 9 nil] {:a #{1}}]"), r#"[["r", 9, null], {"a": [1]}]"#);
        for item in ["1 ", "\"😀\" ", "{1 2} "] {
            let long = json(&format!("[{}]", item.repeat(1000)));
            assert_eq!(long.chars().count(), Json::MAX_CHARS + 1);
            assert!(long.ends_with('…'));
        }
    }

    #[test]
    fn counts_agree_with_their_nouns() {
        let more = |count| more_remark(count, ["value is lost", "values are lost"]);
        assert_eq!(more(0), None);
        assert_eq!(more(1).unwrap().sentence, "1 more value is lost.");
        assert_eq!(more(2).unwrap().sentence, "2 more values are lost.");
        assert_eq!([0, 1, 257].map(|count| counted(count, "add")), ["0 adds", "1 add", "257 adds"]);
        assert_eq!(transactions(&[3]).to_string(), "transaction 3");
        assert_eq!(transactions(&[3, 5, 8]).to_string(), "transactions 3, 5 and 8");
    }
}
