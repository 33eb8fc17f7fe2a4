//! Rejects phrases that paraphrase a technical term, and British spellings, in all text: messages,
//! comments, identifiers and pages.

use std::fs;
use std::path::PathBuf;

use regex::Regex;

use super::{entries, root};

/// Each rejected phrase as a regular expression, and what to write instead.
const REJECTED: &[(&str, &str)] = &[
    ("mend(s|ed|ing)?", "fix"),
    ("carr(y|ies|ied|ying) out", "run, or execute"),
    ("time-outs?", "timeout"),
    ("patience", "timeout, limit or deadline"),
    ("test(s|ed)? too little|says? little", "inconclusive"),
    ("in hand", "concurrently"),
    ("nobody|whoever|somebody|everybody", "the node, the client or the user that is meant"),
    (
        "(is|are|was) no (integer|number|list|map|string|object|workload|challenge|json)",
        "is not a …",
    ),
    ("stands? (\\d+ times|twice|at|before|after)", "appears, or is at"),
    ("(messages?|msgs) for each operation", "per operation"),
    ("(something|anything) else than|another \\w+ than", "something other than, or different from"),
    ("(draws?|drew|drawn) (from|by|with) (the|its|a|each) seed", "choose at random, or generate"),
    ("(seeds?|sweeps?|swarms?) (also )?(draws?|drew)", "chooses, or generates"),
    ("frames? of a node", "skeleton"),
    ("anew", "again"),
    ("for ever", "forever"),
    ("(behavi|col|neighb|hon|fav)our\\w*", "-or, as in American spelling"),
    (
        "(recogn|optim|serial|normal|initial|summar|random|synchron)is(e[sd]?|ing|ations?)",
        "-ize, as in American spelling",
    ),
    ("licences?|centres?|fulfil|analyse[d]?", "the American spelling"),
];

/// Released names and keys that contain a rejected word, and correct phrases that contain one.
const RELEASED: &[&str] = &[
    "tested_too_little",
    "\"time-out\"",
    "\"nobody\"",
    "kill nobody",
    "cut nobody",
    "`time-out`",
    "licences.txt",
    "there is no",
    "There is no",
];

const FOLDERS: [&str; 7] = ["bench", "crates", "docs", "nodes", "packaging", "playground", "tests"];

/// Folders and files that are generated, or that quote earlier versions.
const EXEMPT: [&str; 5] = ["target", "node_modules", "released", "released.rs", "tidy/wording.rs"];

const EXTENSIONS: [&str; 14] = [
    "rs", "md", "py", "js", "mjs", "ts", "go", "java", "toml", "html", "txt", "yml", "patch",
    "snap",
];

#[test]
fn no_text_has_a_rejected_phrase() {
    let is_ours =
        |path: &PathBuf| path.is_file() || FOLDERS.iter().any(|name| path.ends_with(name));
    let files: Vec<_> = entries(root()).into_iter().filter(is_ours).flat_map(text_files).collect();
    assert!(files.len() > 700, "only {} files were found", files.len());
    let phrases = Phrases::new();
    let mut report = Vec::new();
    for file in &files {
        let name = file.strip_prefix(root()).expect("a file is in the repository").display();
        let text = fs::read(file).expect("a file is readable");
        for (line, phrase, better) in phrases.find(&String::from_utf8_lossy(&text)) {
            report.push(format!("{name}:{line}: instead of {phrase:?}, write: {better}"));
        }
    }
    assert!(report.is_empty(), "{}", report.join("\n"));
}

#[test]
fn phrases_are_found_in_wrapped_text_and_in_identifiers() {
    let phrases = Phrases::new();
    let lines = |text| phrases.find(text).iter().map(|(line, ..)| *line).collect::<Vec<_>>();
    assert_eq!(lines("ok\n/// It is carried\n/// out.\nconst PATIENCE: u8 = 0;"), [2, 4]);
    assert_eq!(lines("m!(\"it is no \\\n    integer\");\nfn carry_out() {}"), [1, 3]);
    assert_eq!(lines("We recommend amending the timeout, which has no integer part."), [0; 0]);
}

fn text_files(path: PathBuf) -> Vec<PathBuf> {
    let is_text = EXTENSIONS.iter().any(|text| path.extension().is_some_and(|own| own == *text));
    if EXEMPT.iter().any(|exempt| path.ends_with(exempt)) {
        Vec::new()
    } else if path.is_dir() {
        entries(&path).into_iter().flat_map(text_files).collect()
    } else {
        Vec::from_iter(is_text.then_some(path))
    }
}

/// [`REJECTED`], compiled.
struct Phrases {
    any: Regex,
    each: Vec<Regex>,
}

impl Phrases {
    fn new() -> Self {
        // A space also matches an underscore, or a line break in a string or a comment.
        let compile = |phrase: &str| {
            let phrase = phrase.replace(' ', r"(?:[ _]|(?: \\)?\n *(?://[/!]?|[#*])? *)");
            Regex::new(&format!(r"(?i-u)(?:\b|_)(?:{phrase})(?:\b|_)"))
                .expect("a regular expression")
        };
        let phrases: Vec<&str> = REJECTED.iter().map(|(phrase, _)| *phrase).collect();
        Self { any: compile(&phrases.join("|")), each: phrases.into_iter().map(compile).collect() }
    }

    /// The line, the text and the replacement of each rejected phrase.
    fn find(&self, text: &str) -> Vec<(usize, String, &'static str)> {
        let text = RELEASED.iter().fold(text.to_owned(), |text, name| text.replace(name, ""));
        let found = self.any.find_iter(&text).map(|found| {
            let index = self.each.iter().position(|phrase| phrase.is_match(found.as_str()));
            let line = text[..found.start()].matches('\n').count() + 1;
            (line, found.as_str().to_owned(), REJECTED[index.expect("one phrase matched")].1)
        });
        found.collect()
    }
}
