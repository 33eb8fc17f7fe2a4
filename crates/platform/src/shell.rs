//! Formats commands for printing. Each works when it is pasted into the shell that started this
//! program.

use std::borrow::Cow;
use std::env;
use std::path::{Component, Path, PathBuf};

use crate::system;

/// The name by which this program was called, for stored command lines. It may be a program other
/// than `glomers`, with its own workloads.
pub fn program() -> String {
    env::args_os()
        .next()
        .map_or_else(|| "glomers".to_owned(), |name| name.to_string_lossy().into_owned())
}

/// How this program is called from the user's shell, quoted.
pub fn own_name() -> String {
    let name = program();
    if name.contains('/') {
        let path = Path::new(&name);
        return if is_elsewhere() { quoted_path(&absolute(path)) } else { quoted(&name) };
    }
    // uv and npm put installed programs on the PATH of their child processes, but not on the
    // shell's.
    if let (Some(_), Ok(program)) = (env::var_os("UV"), env::current_exe()) {
        return quoted_path(&program);
    }
    if env::var_os("npm_execpath").is_some() {
        format!("npx {}", quoted(&name))
    } else {
        quoted(&name)
    }
}

/// Like [`own_name`], for a command that follows a `cd`.
pub fn own_name_anywhere() -> String {
    let name = program();
    if name.contains('/') { quoted_path(&absolute(Path::new(&name))) } else { own_name() }
}

/// A command line of this program, with `words` after its name.
pub fn own(words: &str) -> String {
    format!("{} {words}", own_name())
}

/// Replaces `glomers` in the commands of a text by the name that calls this program.
pub fn with_own_name(text: &str) -> Cow<'_, str> {
    const NAME: &str = "glomers ";
    let name = own_name();
    if name == NAME.trim_end() || !text.contains(NAME) {
        return Cow::Borrowed(text);
    }
    let mut named = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(index) = rest.find(NAME) {
        let (before, found) = rest.split_at(index);
        named.push_str(before);
        // A command is in backticks or has a line to itself.
        let is_command = before.ends_with('`')
            || named.rsplit('\n').next().is_some_and(|line| line.trim().is_empty());
        named.push_str(if is_command { &name } else { "glomers" });
        rest = &found[NAME.len() - 1..];
    }
    named.push_str(rest);
    Cow::Owned(named)
}

/// Whether the user's shell may be in a different directory from this process, as with `make -C
/// gossip test`.
fn is_elsewhere() -> bool {
    match env::var("MAKELEVEL").as_deref() {
        Err(_) | Ok("0") => false,
        // The Makefile of a starter project passes on the directory that make was started from.
        Ok("1") => env::var_os("GLOMERS_SHELL_DIR")
            .is_none_or(|shell| absolute(Path::new(&shell)) != absolute(Path::new("."))),
        Ok(_) => true,
    }
}

fn absolute(path: &Path) -> PathBuf {
    system::canonical(path)
        .or_else(|_| std::path::absolute(path))
        .unwrap_or_else(|_| path.to_owned())
}

/// Words as one command line, quoted so that a shell splits it into the same words.
pub fn command_line<'a>(words: impl IntoIterator<Item = &'a String>) -> String {
    words.into_iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" ")
}

/// The command that reproduces a run, from its original arguments. Their paths are relative to the
/// directory that the run was started in, so the command changes to it if the shell is elsewhere.
pub fn again(words: &[String], run: &Path) -> String {
    let line = match words.split_first() {
        Some((first, rest)) if *first == program() => {
            format!("{} {}", own_name(), command_line(rest))
        }
        _ => command_line(words),
    };
    let here = env::current_dir().and_then(|directory| system::canonical(&directory)).ok();
    let began_in = directory_of(words, run).or_else(|| here.clone());
    match began_in {
        Some(directory) if is_elsewhere() || here.as_ref() != Some(&directory) => {
            format!("cd {} && {line}", quoted_path(&directory))
        }
        _ => line,
    }
}

/// The directory in which a run was started. It is derived from the store's path, if that was
/// relative.
fn directory_of(words: &[String], run: &Path) -> Option<PathBuf> {
    let options = words.split(|word| word == "--").next()?;
    let store = options.iter().enumerate().rev().find_map(|(index, word)| {
        match word.strip_prefix("--store") {
            Some("") => options.get(index + 1).map(String::as_str),
            Some(value) => value.strip_prefix('='),
            None => None,
        }
    });
    let store = Path::new(store.unwrap_or("store"));
    let mut depth = 0;
    for component in store.components() {
        match component {
            Component::Normal(_) => depth += 1,
            Component::CurDir => {}
            _ => return None,
        }
    }
    // store/WORKLOAD/TIME
    system::canonical(run).ok()?.ancestors().nth(2 + depth).map(Path::to_owned)
}

/// A path relative to the working directory, if it is below it.
pub fn relative(path: &Path) -> PathBuf {
    let directory = env::current_dir().and_then(|directory| system::canonical(&directory)).ok();
    let relative =
        directory.and_then(|directory| path.strip_prefix(directory).ok().map(Path::to_owned));
    relative.unwrap_or_else(|| path.to_owned())
}

/// A path for the user's shell, quoted.
pub fn path(path: &Path) -> String {
    let path = if is_elsewhere() { absolute(path) } else { relative(path) };
    quoted_path(&path)
}

/// A path, quoted for a shell. A path that is not UTF-8 is spelled out for `printf`.
fn quoted_path(path: &Path) -> String {
    if let Some(text) = path.to_str() {
        return quoted(text);
    }
    let escape = |&byte: &u8| match byte {
        b'/' | b'.' | b'_' | b'0'..=b'9' | b'a'..=b'z' | b'A'..=b'Z' => {
            char::from(byte).to_string()
        }
        _ => format!("\\{byte:03o}"),
    };
    let bytes = path.as_os_str().as_encoded_bytes();
    format!("\"$(printf '{}')\"", bytes.iter().map(escape).collect::<String>())
}

/// A word, quoted for a shell.
pub fn quoted(word: &str) -> String {
    // `shlex` also quotes these, which would clutter each option such as `--nemesis=kill,pause`.
    let bare = word.replace([',', '='], "-");
    let quoter = shlex::Quoter::new().allow_nul(true);
    let quote = |word| quoter.quote(word).expect("a zero byte is allowed");
    if quote(&bare) == bare { word.to_owned() } else { quote(word).into_owned() }
}

/// The words of a command line, with the quotes and backslashes of a shell.
///
/// # Errors
/// A sentence, if the line is incomplete.
pub fn split(line: &str) -> Result<Vec<String>, String> {
    shlex::split(line).ok_or_else(|| "it has an unclosed quote, or ends in a backslash".to_owned())
}

/// The command line that reproduces a test: the original arguments, with the seed.
pub fn with_seed(command_line: &[String], seed: u64) -> Vec<String> {
    with_options(command_line, &["--seed", "--test-count"], ["--seed".to_owned(), seed.to_string()])
}

/// The command line of a sweep of one seed, which stores it if it fails.
pub fn with_seeds(command_line: &[String], seed: u64) -> Vec<String> {
    let left_out = ["--seed", "--seeds", "--shard", "--out", "--jobs", "--budget"];
    with_options(command_line, &left_out, ["--seeds".to_owned(), format!("{seed}..{}", seed + 1)])
}

/// A command line with the options in `left_out` removed and `added` appended.
pub fn with_options<const N: usize>(
    command_line: &[String],
    left_out: &[&str],
    added: [String; N],
) -> Vec<String> {
    let node_arguments =
        command_line.iter().position(|word| word == "--").unwrap_or(command_line.len());
    let mut words: Vec<String> = Vec::new();
    let mut skip_value = false;
    for word in &command_line[..node_arguments] {
        let is_with_value = left_out
            .iter()
            .any(|name| word.strip_prefix(name).is_some_and(|rest| rest.starts_with('=')));
        if std::mem::take(&mut skip_value) || is_with_value {
            continue;
        }
        skip_value = left_out.contains(&word.as_str());
        if !skip_value {
            words.push(word.clone());
        }
    }
    words.extend(added);
    words.extend_from_slice(&command_line[node_arguments..]);
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    fn again(line: &[&str]) -> String {
        let line: Vec<String> = line.iter().map(|word| (*word).to_owned()).collect();
        command_line(&with_seed(&line, 42))
    }

    #[test]
    fn the_command_runs_again_with_its_seed() {
        assert_eq!(again(&["glomers", "test", "-w", "echo"]), "glomers test -w echo --seed 42");
        assert_eq!(
            again(&["glomers", "test", "--seed", "7", "-w", "echo"]),
            "glomers test -w echo --seed 42"
        );
        assert_eq!(
            again(&["glomers", "test", "--seed=7", "--test-count", "3"]),
            "glomers test --seed 42"
        );
        assert_eq!(
            again(&["glomers", "test", "--", "--seed", "7"]),
            "glomers test --seed 42 -- --seed 7"
        );
        assert_eq!(
            again(&["glomers", "test", "--bin", "my node's"]),
            r#"glomers test --bin "my node's" --seed 42"#
        );
    }
}
