//! Files of environment variables, and the references to them, as in the
//! [Compose specification](https://compose-spec.github.io/compose-spec/spec.html#env_file-format).

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read;
use std::path::Path;

use crate::document::Mistake;

const MAX_FILE_BYTES: u64 = 1 << 20;
/// Linux passes no longer variable to a program. Without a limit, references could double a value
/// on each line.
const MAX_VALUE_BYTES: usize = 128 << 10;
const MAX_NESTING: usize = 32;

/// Values by their names.
pub type Variables = BTreeMap<String, String>;

/// Adds the variables of a file. Its values may refer to those that are already there.
///
/// # Errors
/// A sentence that has the file's name, and never quotes a value.
pub fn read_env_file(path: &Path, variables: &mut Variables) -> Result<(), String> {
    let mut text = String::new();
    let read =
        File::open(path).and_then(|it| it.take(MAX_FILE_BYTES + 1).read_to_string(&mut text));
    match read {
        Err(error) => Err(format!("can't read {}: {error}", path.display())),
        Ok(bytes) if bytes as u64 > MAX_FILE_BYTES => {
            Err(format!("{} is larger than {} MiB", path.display(), MAX_FILE_BYTES >> 20))
        }
        Ok(_) => parse(&text, variables)
            .map_err(|it| format!("{}, line {}: {}", path.display(), it.line, it.problem)),
    }
}

fn parse(text: &str, variables: &mut Variables) -> Result<(), Mistake> {
    let text = &text.replace("\r\n", "\n").replace('\r', "\n");
    let mut rest = text.trim_start_matches('\u{feff}').trim_start();
    while !rest.is_empty() {
        let start = text.len() - rest.len();
        let mistake = |problem| Mistake::new(text, start..start, problem);
        rest = read_entry(rest, variables).map_err(mistake)?.trim_start();
    }
    Ok(())
}

/// Adds the entry at the start of a text, and returns what follows it.
fn read_entry<'a>(text: &'a str, variables: &mut Variables) -> Result<&'a str, String> {
    let after_line = |text: &'a str| text.split_once('\n').map_or("", |(_, rest)| rest);
    if text.starts_with('#') {
        return Ok(after_line(text));
    }

    let text = text.strip_prefix("export ").unwrap_or(text).trim_start();
    let (name, rest) = text.split_at(text.find(['=', ':', '\n']).unwrap_or(text.len()));
    let name = name.trim_end();
    if name.is_empty() || !name.chars().all(|it| is_in_name(it) || ".-".contains(it)) {
        return Err("expected NAME=value".to_owned());
    }
    let Some(written) = rest.strip_prefix(['=', ':']) else {
        variables.remove(name);
        return Ok(rest);
    };

    let lookup = |name: &str| variables.get(name).cloned();
    let trimmed = written.trim_start_matches([' ', '\t']);
    let (value, rest) = if let Some(inside) = trimmed.strip_prefix('\'') {
        unquote(inside, '\'')?
    } else if let Some(inside) = trimmed.strip_prefix('"') {
        let (value, rest) = unquote(inside, '"')?;
        (interpolate(&value, &lookup)?, rest)
    } else {
        let line = written.lines().next().unwrap_or_default();
        let end = [" #", "\t#"].into_iter().filter_map(|comment| line.find(comment)).min();
        (interpolate(line[..end.unwrap_or(line.len())].trim(), &lookup)?, written)
    };
    variables.insert(name.to_owned(), value);
    Ok(after_line(rest))
}

/// The value up to the closing quote, and what follows that.
fn unquote(text: &str, quote: char) -> Result<(String, &str), String> {
    let mut value = String::new();
    let mut characters = text.chars();
    while let Some(character) = characters.next() {
        if character == quote {
            return Ok((value, characters.as_str()));
        }
        if character != '\\' {
            value.push(character);
            continue;
        }
        match (quote, characters.next()) {
            (_, Some(next)) if next == quote => value.push(next),
            ('"', Some('n')) => value.push('\n'),
            ('"', Some('r')) => value.push('\r'),
            ('"', Some('t')) => value.push('\t'),
            ('"', Some('\\')) => value.push('\\'),
            ('"', Some('$')) => value.push_str("$$"),
            (_, next) => value.extend(['\\'].into_iter().chain(next)),
        }
    }
    Err(format!("the value has an unclosed {quote}"))
}

/// Replaces `$NAME`, `${NAME}` and `${NAME:-default}` with its variants. `$$` is a dollar sign, and
/// an unknown variable is empty.
///
/// # Errors
/// If a reference is malformed, or a required variable is missing.
pub fn interpolate(text: &str, lookup: &dyn Fn(&str) -> Option<String>) -> Result<String, String> {
    let mut result = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once('$') {
        result += before;
        let (name, after_name) = split_name(after);
        rest = if let Some(inside) = after.strip_prefix('{') {
            let end = closing_brace(inside)?;
            result += &resolve(&inside[..end], lookup)?;
            &inside[end + 1..]
        } else if name.is_empty() {
            result.push('$');
            after.strip_prefix('$').unwrap_or(after)
        } else {
            result += &lookup(name).unwrap_or_default();
            after_name
        };
        if result.len() > MAX_VALUE_BYTES {
            return Err(format!("the value is longer than {} KiB", MAX_VALUE_BYTES >> 10));
        }
    }
    Ok(result + rest)
}

/// The value of what is between `${` and `}`.
fn resolve(reference: &str, lookup: &dyn Fn(&str) -> Option<String>) -> Result<String, String> {
    let (name, modifier) = split_name(reference);
    let (value, modifier) = match modifier.strip_prefix(':') {
        Some(modifier) => (lookup(name).filter(|value| !value.is_empty()), modifier),
        None => (lookup(name), modifier),
    };
    match (modifier.split_at_checked(1).filter(|_| !name.is_empty()), value) {
        (None, value) if !name.is_empty() && name == reference => Ok(value.unwrap_or_default()),
        (Some(("-" | "?", _)), Some(value)) => Ok(value),
        (Some(("-", other)), None) | (Some(("+", other)), Some(_)) => interpolate(other, lookup),
        (Some(("+", _)), None) => Ok(String::new()),
        (Some(("?", "")), None) => Err(format!("the variable {name} is required")),
        (Some(("?", advice)), None) => Err(format!("the variable {name} is required: {advice}")),
        _ => Err("expected a reference such as ${NAME} or ${NAME:-default}".to_owned()),
    }
}

fn closing_brace(text: &str) -> Result<usize, String> {
    let mut depth = 0;
    for (index, character) in text.char_indices() {
        match character {
            '}' if depth == 0 => return Ok(index),
            '}' => depth -= 1,
            '{' if depth == MAX_NESTING => return Err("references are nested too deeply".into()),
            '{' => depth += 1,
            _ => {}
        }
    }
    Err("`${` has no closing `}`".to_owned())
}

/// The name at the start of a text, which may be empty, and the rest.
fn split_name(text: &str) -> (&str, &str) {
    if text.starts_with(|first: char| first.is_ascii_digit()) {
        return ("", text);
    }
    text.split_at(text.find(|it| !is_in_name(it)).unwrap_or(text.len()))
}

fn is_in_name(character: char) -> bool {
    character.is_ascii_alphanumeric() || character == '_'
}

/// Splits a text at its first `${NAME}`.
pub fn split_reference(text: &str) -> Option<(&str, &str, &str)> {
    text.match_indices("${").find_map(|(start, opening)| {
        let (name, rest) = split_name(&text[start + opening.len()..]);
        Some((&text[..start], name, rest.strip_prefix('}').filter(|_| !name.is_empty())?))
    })
}

/// Replaces each `${NAME}` of these variables, and leaves everything else as it is.
pub fn substitute(text: &str, variables: &Variables) -> String {
    let mut result = String::new();
    let mut rest = text;
    while let Some((before, name, after)) = split_reference(rest) {
        result += before;
        result += &variables.get(name).cloned().unwrap_or_else(|| format!("${{{name}}}"));
        rest = after;
    }
    result + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    fn value_of(text: &str) -> Result<Option<String>, Mistake> {
        let mut variables = Variables::from([("OTHER".to_owned(), "other".to_owned())]);
        parse(text, &mut variables).map(|()| variables.remove("VAR"))
    }

    #[test]
    fn the_examples_of_the_specification_have_their_values() {
        for (line, expected) in [
            ("VAR=VAL", "VAL"),
            (r#"VAR="VAL""#, "VAL"),
            ("VAR='VAL'", "VAL"),
            ("VAR=VAL # comment", "VAL"),
            ("VAR=VAL# not a comment", "VAL# not a comment"),
            (r#"VAR="VAL # not a comment""#, "VAL # not a comment"),
            (r#"VAR="VAL" # comment"#, "VAL"),
            ("VAR='$OTHER'", "$OTHER"),
            ("VAR='${OTHER}'", "${OTHER}"),
            (r"VAR='Let\'s go!'", "Let's go!"),
            (r#"VAR="{\"hello\": \"json\"}""#, r#"{"hello": "json"}"#),
            (r#"VAR="some\tvalue""#, "some\tvalue"),
            (r"VAR='some\tvalue'", r"some\tvalue"),
            (r"VAR=some\tvalue", r"some\tvalue"),
            ("VAR=", ""),
        ] {
            assert_eq!(value_of(line), Ok(Some(expected.to_owned())), "{line}");
        }
        assert_eq!(value_of("VAR=1\nVAR"), Ok(None));
    }

    #[test]
    fn common_variations_are_read() {
        for (text, expected) in [
            ("\u{feff}# title\n\nexport VAR = a b \n", "a b"),
            ("VAR: a", "a"),
            ("FIRST=1\r\nVAR=a\r\n", "a"),
            ("FIRST=1\rVAR=a\rNEXT=1", "a"),
            ("VAR= # none\nNEXT=1", ""),
            ("VAR=\"a\nb\"\nNEXT=1", "a\nb"),
            (r#"VAR="$OTHER \$OTHER""#, "other $OTHER"),
        ] {
            assert_eq!(value_of(text), Ok(Some(expected.to_owned())), "{text}");
        }
    }

    #[test]
    fn a_mistake_has_its_line_and_no_value() {
        let doubling = format!("VAR=ab\n{}", "VAR=$VAR$VAR\n".repeat(60));
        for (text, line) in [("A=1\n\nplum tree", 3), ("A=1\nB='plum", 2), (&doubling, 18)] {
            let mistake = value_of(text).unwrap_err();
            assert!(mistake.line == line && !mistake.problem.contains("plum"), "{mistake}");
        }
    }

    #[test]
    fn references_follow_the_specification() {
        let variables =
            Variables::from([("FOO".into(), "foo".into()), ("EMPTY".into(), "".into())]);
        let value = |text| interpolate(text, &|name| variables.get(name).cloned());
        for (text, expected) in [
            ("$FOO.${FOO}$UNSET", "foo.foo"),
            ("${EMPTY:-default} ${UNSET:-default}", "default default"),
            ("${EMPTY-default} ${UNSET-default}", " default"),
            ("${EMPTY?err}${FOO:?err}", "foo"),
            ("${UNSET:-${FOO}} ${UNSET:-${EMPTY:-default}}", "foo default"),
            ("$$FOO costs 5$ or $1", "$FOO costs 5$ or $1"),
        ] {
            assert_eq!(value(text).as_deref(), Ok(expected));
        }
        for text in ["${EMPTY:?err}", "${UNSET?$FOO}", "${FOO/foo/bar}", "${FOO", "${}"] {
            assert!(value(text).is_err(), "{text}");
        }
        assert_eq!(substitute("${FOO} $FOO $$ ${UNSET}", &variables), "foo $FOO $$ ${UNSET}");
    }
}
