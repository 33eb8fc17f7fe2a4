//! The commands of a Redis client. Each is an array of strings, or *inline*: a line of words.

use std::collections::BTreeMap;

use glomers_world::Secrets;
use sha1::{Digest, Sha1};

use super::command::{Command, MAX_REMEMBERED, Output, fingerprint, hash, join_verbs, list};
use crate::framing::FrameError;
use crate::name;

/// A name that has writes leaves these commands out. One that is missing only makes a name longer.
const READS: &str = "AUTH CLIENT EXISTS GET HELLO HEXISTS HGET HGETALL HKEYS HLEN HMGET HVALS INFO \
    KEYS LINDEX LLEN LPOS LRANGE MGET PING PTTL SCAN SCARD SELECT SISMEMBER SMEMBERS TIME TTL TYPE \
    UNWATCH WATCH XLEN XRANGE ZCARD ZCOUNT ZRANGE ZRANGEBYSCORE ZRANK ZREVRANGE ZSCORE";
/// So many digits of their SHA-1 tell scripts with the same commands apart.
const TAG_DIGITS: usize = 4;
/// The longest line with a count or a length.
const MAX_HEADER_BYTES: usize = 16;
const MAX_VERB_BYTES: usize = 32;

/// The commands that scripts call, by their SHA-1. All clients share the loaded scripts.
#[derive(Clone, Default)]
pub(super) struct Scripts(BTreeMap<String, String>);

#[derive(Clone, Default)]
pub(super) struct Session {
    /// The commands since `MULTI`.
    queued: Option<Vec<Command>>,
}

impl Session {
    /// A session, if this write of a client begins with an array of strings.
    pub(super) fn detect(data: &[u8]) -> Option<Self> {
        matches!(split_header(data, b'*'), Ok((1.., [] | [b'$', ..]))).then(Self::default)
    }

    /// Reads one command, and returns the bytes after it.
    pub(super) fn read<'a>(
        &mut self,
        data: &'a [u8],
        scripts: &mut Scripts,
        output: &mut Output<'_>,
    ) -> Result<&'a [u8], FrameError> {
        let ((count, mut rest), mut words) = (split_header(data, b'*')?, Vec::new());
        for _ in 0..count {
            let (length, after) = split_header(rest, b'$')?;
            let (word, after) = after.split_at_checked(length).ok_or(FrameError::Incomplete)?;
            rest = after.get("\r\n".len()..).ok_or(FrameError::Incomplete)?;
            words.push(word);
        }
        self.execute(&words, scripts, output).ok_or(FrameError::Unreadable)?;
        Ok(rest)
    }

    /// `None` if the words are not a command.
    fn execute(
        &mut self,
        words: &[&[u8]],
        scripts: &mut Scripts,
        output: &mut Output<'_>,
    ) -> Option<()> {
        let (verb, arguments) = (verb(words.first()?)?, &words[1..]);
        let command = match (verb.as_str(), arguments) {
            ("MULTI", _) => {
                self.queued = Some(Vec::new());
                return Some(());
            }
            ("SCRIPT", [action, text]) if action.eq_ignore_ascii_case(b"LOAD") => {
                scripts.load(text);
                return Some(());
            }
            ("EXEC" | "DISCARD", _) => match self.queued.take().filter(|_| verb == "EXEC") {
                Some(all) => Command {
                    fingerprint: fingerprint(&all),
                    ..Command::new(format!("MULTI {}", list(&all)))
                },
                None => Command::new(verb),
            },
            ("EVAL" | "EVAL_RO", [text, values @ ..]) => {
                let sha = scripts.load(text);
                scripts.command(&sha).with_values(values)
            }
            ("EVALSHA" | "EVALSHA_RO", [sha, values @ ..]) => {
                let sha = String::from_utf8_lossy(sha).to_ascii_lowercase();
                scripts.command(&sha).with_values(values)
            }
            _ => plain_command(verb, arguments, output.secrets),
        };
        let commands = self.queued.as_mut().unwrap_or(&mut output.executed);
        commands.extend((commands.len() < MAX_REMEMBERED).then_some(command));
        Some(())
    }
}

impl Scripts {
    /// Returns the script's SHA-1.
    fn load(&mut self, text: &[u8]) -> String {
        let sha = Vec::from_iter(Sha1::digest(text).iter().map(|it| format!("{it:02x}"))).concat();
        if self.0.len() < MAX_REMEMBERED {
            self.0.entry(sha.clone()).or_insert_with(|| calls(&String::from_utf8_lossy(text)));
        }
        sha
    }

    /// The execution of a script, with a name such as `EVAL HSET+LPUSH #98d2`.
    fn command(&self, sha: &str) -> Command {
        let tag: String = sha.chars().filter(char::is_ascii_hexdigit).take(TAG_DIGITS).collect();
        let name = match self.0.get(sha).filter(|calls| !calls.is_empty()) {
            Some(calls) => format!("EVAL {calls} #{tag}"),
            None => format!("EVAL #{tag}"),
        };
        Command { is_indirect: true, fingerprint: hash(sha), ..Command::new(name) }
    }
}

/// The commands of a write with an inline script or a whole inline transaction. Other inline
/// commands look like those of any protocol of lines.
pub(super) fn read_inline(
    data: &[u8],
    scripts: &mut Scripts,
    secrets: &Secrets,
) -> Option<Vec<Command>> {
    let first = verb(data.split(u8::is_ascii_whitespace).next()?)?;
    if !matches!(first.as_str(), "EVAL" | "EVALSHA" | "MULTI" | "SCRIPT") {
        return None;
    }
    let (mut session, mut output) = (Session::default(), Output { secrets, executed: Vec::new() });
    for line in data.strip_suffix(b"\n")?.split(|byte| *byte == b'\n') {
        session.execute(&inline_words(line), scripts, &mut output)?;
    }
    session.queued.is_none().then_some(output.executed)
}

/// Whether a reply asks for the text of a script.
pub fn is_unknown_script(reply: &[u8]) -> bool {
    reply.starts_with(b"-NOSCRIPT")
}

fn inline_words(mut line: &[u8]) -> Vec<&[u8]> {
    let mut words = Vec::new();
    loop {
        let (end, rest) = match line.trim_ascii() {
            [] => return words,
            [quote @ (b'"' | b'\''), rest @ ..] => (*quote, rest),
            rest => (b' ', rest),
        };
        let mut parts = rest.splitn(2, |byte| *byte == end);
        words.extend(parts.next());
        line = parts.next().unwrap_or_default();
    }
}

/// A command whose name ends with its first argument, which is a key or a subcommand.
fn plain_command(verb: String, arguments: &[&[u8]], secrets: &Secrets) -> Command {
    let head = [verb.as_bytes(), arguments.first().copied().unwrap_or_default()].join(&b' ');
    let key = name::of_key(secrets.public_part(&head).get(verb.len() + 1..).unwrap_or_default());
    Command { key, is_read: is_read(&verb), ..Command::new(verb) }.with_values(arguments)
}

/// The writes that a script mentions as in `redis.call("HSET", …)`, or else its reads.
fn calls(script: &str) -> String {
    const QUOTES: [char; 2] = ['"', '\''];
    let called = |rest: &str| {
        let quoted = rest.trim_start().strip_prefix('(')?.trim_start().strip_prefix(QUOTES)?;
        verb(quoted.split_once(QUOTES)?.0.as_bytes())
    };
    let all = script.split("call").skip(1).filter_map(called);
    let (reads, writes): (Vec<_>, Vec<_>) = all.partition(|verb| is_read(verb));
    join_verbs(if writes.is_empty() { &reads } else { &writes }.iter().map(String::as_str))
}

/// The word in capitals, if it may be a command.
fn verb(word: &[u8]) -> Option<String> {
    let is_verb = (1..=MAX_VERB_BYTES).contains(&word.len())
        && word.iter().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(byte));
    is_verb.then(|| String::from_utf8_lossy(word).to_ascii_uppercase())
}

fn is_read(verb: &str) -> bool {
    READS.split(' ').any(|read| read == verb)
}

/// The number in a line such as `*3` or `$5`, and the bytes after that line.
fn split_header(data: &[u8], marker: u8) -> Result<(usize, &[u8]), FrameError> {
    let Some(end) = data.iter().take(MAX_HEADER_BYTES).position(|byte| *byte == b'\n') else {
        let is_short = data.len() < MAX_HEADER_BYTES;
        return Err(if is_short { FrameError::Incomplete } else { FrameError::Unreadable });
    };
    let digits = data[..end].strip_prefix(&[marker]).and_then(|line| line.strip_suffix(b"\r"));
    let number = digits.and_then(|digits| std::str::from_utf8(digits).ok()?.parse().ok());
    Ok((number.ok_or(FrameError::Unreadable)?, &data[end + 1..]))
}
