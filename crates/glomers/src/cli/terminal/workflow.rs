//! Commands for GitHub's runner, which looks for them in all output of a build: lines such as
//! `::error title=echo::The node died`.

use std::env;

/// Whether GitHub Actions runs this program.
pub(crate) fn is_here() -> bool {
    env::var_os("GITHUB_ACTIONS").is_some_and(|value| value == "true")
}

/// Formats a command. The title and the message may be any text.
pub(crate) fn command(name: &str, title: &str, message: &str) -> String {
    format!("::{name} title={}::{}", property(title), data(message))
}

/// Like [`command`], at a file of the repository and a line of it.
pub(crate) fn command_at(
    name: &str,
    (file, line): (&str, u32),
    title: &str,
    message: &str,
) -> String {
    let file = property(file);
    let title = property(title);
    format!("::{name} file={file},line={line},title={title}::{}", data(message))
}

/// Escapes the message of a command into one line.
fn data(text: &str) -> String {
    text.replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A")
}

/// Escapes a property of a command, which a comma or a colon would also end.
fn property(text: &str) -> String {
    data(text).replace(':', "%3A").replace(',', "%2C")
}

/// Escapes text so that the runner finds no command in it, whatever a node has printed. The runner
/// looks for `::` at the beginning of a line, and for `##[` anywhere.
pub(crate) fn defuse(text: &str) -> String {
    let line = |line: &str| {
        let (indent, rest) = line.split_at(line.len() - line.trim_start().len());
        let rest = rest.replace("##[", r"##\[");
        if rest.starts_with("::") { format!(r"{indent}\{rest}") } else { format!("{indent}{rest}") }
    };
    text.split('\n').map(line).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_text_becomes_a_command_or_ends_one() {
        assert_eq!(
            command("error", "a: b, c", "100 %\r\n::x::"),
            "::error title=a%3A b%2C c::100 %25%0D%0A::x::"
        );
        assert_eq!(
            command_at("error", ("a,b::\n.py", 7), "c", "d"),
            "::error file=a%2Cb%3A%3A%0A.py,line=7,title=c::d"
        );
        let output = "n1: fine\n  ::stop-commands::x\n a ##[error]b";
        assert_eq!(defuse(output), "n1: fine\n  \\::stop-commands::x\n a ##\\[error]b");
    }
}
