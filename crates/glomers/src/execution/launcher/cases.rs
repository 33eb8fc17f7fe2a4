//! The cases of a test, with their messages and their times.
//!
//! - `printed`: TAP and Go's output;
//! - `junit`: files in JUnit XML.

mod junit;
mod printed;

use glomers_protocol::text::shorten;
use glomers_workbench::run::servers::ServerCommand;

pub(super) use self::junit::Results;
pub(super) use self::printed::Printed;

/// Separates a case's class from its name.
const SEPARATOR: &str = "::";
const MESSAGE_LINES: usize = 12;
const MESSAGE_CHARS: usize = 240;

/// The command that runs only this case. `None` if a shell might interpret its name.
pub(super) fn select(
    command: &ServerCommand,
    case: &str,
    has_class: bool,
) -> Option<ServerCommand> {
    let (class, name) = case.split_once(SEPARATOR).filter(|_| has_class).unwrap_or(("", case));
    let is_plain = case.chars().all(|it| it.is_alphanumeric() || "_-./:".contains(it));
    let mut command = command.clone();
    for argument in &mut command.arguments {
        let replaced = argument.replace("{class}", class).replace("{case}", name);
        if replaced != *argument && argument.contains(char::is_whitespace) && !is_plain {
            return None;
        }
        *argument = replaced;
    }
    Some(command)
}

/// The first lines of a failure as one, without colors and without its stack.
fn message<'a>(lines: impl IntoIterator<Item = &'a str>) -> String {
    let lines = lines.into_iter().map(|line| anstream::adapter::strip_str(line).to_string());
    let lines = lines.filter(|line| !line.trim().is_empty()).take(MESSAGE_LINES);
    let lines: Vec<String> =
        lines.take_while(|line| !line.trim_start().starts_with("at ")).collect();
    match Vec::from_iter(lines.iter().flat_map(|line| line.split_whitespace())).join(" ") {
        text if text.is_empty() => "(no message)".to_owned(),
        text => shorten(&text, MESSAGE_CHARS).into_owned(),
    }
}

#[cfg(test)]
mod tests;
