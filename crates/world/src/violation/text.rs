//! The sentence and the hint for each protocol violation.

use std::fmt;

use glomers_protocol::text::{escape, grouped};

use super::{ProtocolViolation, ViolationKind};
use crate::services;

impl ProtocolViolation {
    /// A likely cause or a fix, if the offending line or name points to one.
    pub fn hint(&self) -> Option<&'static str> {
        Some(match &self.kind {
            ViolationKind::NotAMessage(reason) => hint_for_line(self.line.as_deref()?, reason),
            ViolationKind::MalformedMessage(_) => {
                "a message has the form `{\"src\": \"n1\", \"dest\": \"c2\", \"body\": {…}}`."
            }
            ViolationKind::UnknownDestination { dest } if dest.is_empty() => {
                "`dest` is empty; the `dest` of a reply is the `src` of the request."
            }
            ViolationKind::UnknownDestination { dest }
                if dest.starts_with('n') && is_like_host(dest) =>
            {
                "take node names from `node_ids` in the init message."
            }
            ViolationKind::MissingNewline => {
                "end every message with `\\n`, then flush stdout. `print!`, `fmt.Print` and \
                 `process.stdout.write` add no newline."
            }
            ViolationKind::CpuLimit { .. } => {
                "look for an endless loop or busy waiting. The limit is set by --cpu-limit."
            }
            ViolationKind::Spinning { .. } => "look for an endless loop in that thread.",
            _ => return None,
        })
    }

    /// Like [`Display`](fmt::Display), with `node` as the node's name, so that a web page can make
    /// it a link.
    pub fn write(
        &self,
        formatter: &mut fmt::Formatter<'_>,
        node: &dyn fmt::Display,
    ) -> fmt::Result {
        write!(formatter, "Node {node} {}", self.predicate())?;
        match (self.line_number, self.line.as_deref()) {
            (Some(number), Some("")) => write!(formatter, " (line {number}).")?,
            (Some(number), Some(line)) => {
                write!(formatter, ". Line {number} of its stdout: {line}")?;
            }
            _ => formatter.write_str(".")?,
        }
        match self.hint().filter(|_| !formatter.alternate()) {
            Some(hint) => write!(formatter, "\nhint: {hint}"),
            None => Ok(()),
        }
    }

    /// What the node did, without a final period.
    fn predicate(&self) -> String {
        match &self.kind {
            ViolationKind::NotUtf8 => "printed a line that is not valid UTF-8".to_owned(),
            ViolationKind::NotAMessage(_) if self.line.as_deref() == Some("") => {
                "printed an empty line to stdout, which is not a message".to_owned()
            }
            ViolationKind::NotAMessage(reason) | ViolationKind::MalformedMessage(reason) => {
                format!("printed a line that is not a message: {reason}")
            }
            ViolationKind::UnknownDestination { dest } if is_like_host(dest) => {
                format!("sent a message to \"{dest}\", but no node or client has that name")
            }
            ViolationKind::UnknownDestination { dest } => format!(
                "sent a message to \"{dest}\", but no node, client or built-in service has that \
                 name. {}",
                suggest_services(dest)
            ),
            ViolationKind::UnanswerableRequest { service, reason } => {
                format!("sent {service} a message that cannot be answered: {reason}")
            }
            ViolationKind::LineTooLong { limit_bytes } => {
                format!("printed a line longer than {} MiB, which was discarded", limit_bytes >> 20)
            }
            ViolationKind::InputOverflow { limit_bytes } => format!(
                "reads its stdin too slowly or not at all: {} MiB are queued for it, and further \
                 messages to it are dropped",
                limit_bytes >> 20
            ),
            ViolationKind::NetworkOverflow { dest, limit_bytes } => format!(
                "sends faster than messages arrive: {} MiB are in flight to {}, and further \
                 messages are dropped",
                limit_bytes >> 20,
                escape(dest)
            ),
            ViolationKind::OutputClosed => "closed its stdout but is still running".to_owned(),
            ViolationKind::InputClosed => {
                "closed its stdin but is still running, so messages to it are dropped".to_owned()
            }
            ViolationKind::MissingNewline => {
                "printed a complete message without a newline, so it was not delivered".to_owned()
            }
            ViolationKind::UnfinishedLine => {
                "closed its stdout in the middle of a line, which was discarded".to_owned()
            }
            ViolationKind::LogFull { limit_bytes } => format!(
                "wrote more than {} MiB to stderr; the rest of its log was discarded",
                limit_bytes >> 20
            ),
            ViolationKind::LogUnwritable { reason } => {
                format!("has an incomplete log, because the file could not be written: {reason}")
            }
            ViolationKind::Restless { reason } => format!(
                "was killed: {}. Virtual time advances only while all nodes are idle",
                escape(reason)
            ),
            ViolationKind::CpuLimit { limit } => format!(
                "was killed: it used more than {} s of CPU time without making progress",
                limit.as_secs_f64()
            ),
            ViolationKind::EndlessLoop => {
                "was killed: it is in an endless loop, and would keep the CPU busy forever"
                    .to_owned()
            }
            ViolationKind::Spinning { duration } => format!(
                "was killed: it kept the CPU busy for {:.1} s without printing anything, and left \
                 a request unanswered",
                duration.as_secs_f64()
            ),
            ViolationKind::EndlessExchange { message_count } => format!(
                "was the busiest sender in a message storm: the nodes sent {} messages within one \
                 second",
                grouped(*message_count)
            ),
        }
    }
}

/// The sentence, and a second line with the [hint](ProtocolViolation::hint) if there is one. The
/// alternate form, `{:#}`, omits the hint.
impl fmt::Display for ProtocolViolation {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write(formatter, &escape(self.node.as_str()))
    }
}

/// A hint for a line that is not JSON, based on what the line looks like.
fn hint_for_line(line: &str, reason: &str) -> &'static str {
    // How Python, JavaScript, Ruby and Go print native objects.
    let is_object = |text: &str| {
        let inside = text.strip_prefix('{').map(str::trim_start);
        let has_bare_key =
            inside.is_some_and(|inside| !inside.is_empty() && !inside.starts_with(['"', '}']));
        has_bare_key
            || (inside.is_some() && (text.contains("\"=>") || text.contains("\" => ")))
            || ["[object ", "map[", "&{"].iter().any(|start| text.starts_with(start))
    };
    if line.is_empty() {
        "print exactly one newline after each message, and log to stderr."
    } else if is_object(line) {
        "this looks like a native object; serialize it as JSON first (`json.dumps`, \
         `JSON.stringify`, `json.Marshal`)."
    } else if reason.contains("EOF while parsing an object") {
        "print each message on a single line, without indentation."
    } else if line.starts_with("{\"") && reason.contains("trailing characters") {
        "print a newline after each message. With threads, print both under one lock."
    } else {
        "stdout is only for messages, one per line; log to stderr."
    }
}

/// Whether a name has the form of a node's or a client's, such as `n7` or `c12`.
fn is_like_host(name: &str) -> bool {
    let number = name.trim_start_matches(|letter: char| letter.is_ascii_alphabetic());
    name.is_empty()
        || (number.len() < name.len() && !number.is_empty() && number.parse::<u64>().is_ok())
}

/// Suggests the service that an unknown name resembles, if any, and lists all services.
fn suggest_services(name: &str) -> String {
    let letters = |name: &str| -> String {
        name.chars()
            .filter(char::is_ascii_alphanumeric)
            .map(|letter| letter.to_ascii_lowercase())
            .collect()
    };
    let names: Vec<&str> = services::ALL.iter().map(|service| service.name).collect();
    let meant = names.iter().find(|service| letters(service) == letters(name));
    let meant = meant.map_or_else(String::new, |service| format!("Did you mean {service}? "));
    format!("{meant}The built-in services are {}", names.join(", "))
}

#[cfg(test)]
mod tests {
    use glomers_node::NodeId;
    use glomers_protocol::Envelope;

    use super::*;

    fn printed(line: &str) -> ProtocolViolation {
        let kind = Envelope::parse(line).expect_err("not a message").into();
        ProtocolViolation::of_line(NodeId::from("n1"), 3, line.as_bytes(), kind)
    }

    fn sent_to(dest: &str) -> ProtocolViolation {
        ProtocolViolation::new(NodeId::from("n1"), ViolationKind::unknown_destination(dest))
    }

    #[test]
    fn the_text_has_the_node_the_rule_the_line_and_the_hint() {
        let violation = printed("starting up");
        let (text, plain) = (violation.to_string(), format!("{violation:#}"));
        for part in ["Node n1 ", "not JSON at column 1", "Line 3", "starting up"] {
            assert!(plain.contains(part), "{plain:?} does not contain {part:?}");
        }
        assert_eq!(text, format!("{plain}\nhint: {}", violation.hint().expect("it has one")));
    }

    #[test]
    fn an_empty_line_is_not_quoted() {
        let text = format!("{:#}", printed(""));
        assert!(text.ends_with("an empty line to stdout, which is not a message (line 3)."));
    }

    #[test]
    fn the_hint_depends_on_the_line() {
        let hint = |line: &str| printed(line).hint().expect("it has one");
        for object in [
            "{'src': 'n0', 'dest': 'c0', 'body': {}}",
            "{ src: 'n0', dest: 'c0', body: [Object] }",
            r#"{"src"=>"n0", "dest"=>"c0"}"#,
            r#"{:src=>"n0", :dest=>"c0"}"#,
            "map[body:map[type:echo_ok] dest:c0 src:n0]",
            "[object Object]",
        ] {
            assert!(hint(object).contains("JSON.stringify"), "{object}: {}", hint(object));
        }
        assert!(hint("{").contains("single line"));
        assert!(hint(&r#"{"src":"n0","dest":"c0","body":{}}"#.repeat(2)).contains("a newline"));
        for logged in ["got {\"src\": 1}", "starting", "[info] ready", "", "{} is the state"] {
            assert!(hint(logged).contains("log to stderr"), "{logged}: {}", hint(logged));
        }
    }

    #[test]
    fn an_unknown_destination_has_a_hint_only_if_its_name_points_to_a_cause() {
        assert!(sent_to("n12").hint().is_some_and(|hint| hint.contains("node_ids")));
        assert!(sent_to("").hint().is_some_and(|hint| hint.contains("empty")));
        for dest in ["c77", "leader", "lin_kv"] {
            assert_eq!(sent_to(dest).hint(), None, "{dest}");
        }
        assert!(sent_to("lin_kv").to_string().contains("Did you mean lin-kv?"));
    }

    #[test]
    fn text_from_a_node_is_escaped_and_shortened() {
        let hostile = "\u{1b}]0;title\u{7}\u{9b}31m\u{202e}\u{200b}\u{feff}".repeat(1 << 16);
        let not_utf8 =
            ProtocolViolation::of_line("n1".into(), 1, hostile.as_bytes(), ViolationKind::NotUtf8);
        for violation in [sent_to(&hostile), not_utf8, printed(&hostile)] {
            let text = format!("{violation:#}");
            assert_eq!(escape(&text), text);
            assert!(text.len() < 6_000, "{} bytes", text.len());
        }
    }
}
