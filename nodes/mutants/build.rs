//! Copies the sources of each node once for each patch beside them, as a module of this crate with
//! that patch applied.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::{env, fs};

const NODES: [&str; 4] = ["broadcast", "kafka", "lin-kv", "txn-list-append"];
/// The mutants that every test run tries. `GLOMERS_MUTANTS=all` tries all, and
/// `GLOMERS_MUTANTS=kafka/` all of kafka.
const FEW: [&str; 4] = [
    "broadcast/forgotten-load",
    "kafka/shared-offsets",
    "lin-kv/half-is-a-majority",
    "txn-list-append/own-appends-unseen",
];

fn main() {
    println!("cargo::rerun-if-env-changed=GLOMERS_MUTANTS");
    let wanted = env::var("GLOMERS_MUTANTS").ok();
    let is_wanted = |name: &str| match wanted.as_deref() {
        None => FEW.contains(&name),
        Some("all") => true,
        Some(part) => name.contains(part),
    };
    let nodes =
        Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("this crate is beside the nodes");
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets it"));
    let (mut modules, mut list) = (String::new(), String::new());
    // Unpacked from an archive, this crate has no nodes beside it.
    for node in NODES.into_iter().filter(|node| nodes.join(node).join("mutants").is_dir()) {
        let source = nodes.join(node).join("src");
        println!("cargo::rerun-if-changed={}", source.display());
        let patches = nodes.join(node).join("mutants");
        println!("cargo::rerun-if-changed={}", patches.display());
        let mut mutants = Vec::new();
        for path in files(&patches) {
            let patch = Patch::read(&path);
            // Even a patch that is not tried must apply.
            patch.apply(
                &fs::read_to_string(nodes.join(node).join(&patch.file))
                    .expect("the patched file is there"),
            );
            let name =
                path.file_stem().and_then(|name| name.to_str()).expect("a plain name").to_owned();
            mutants.push((name, patch));
        }
        mutants.retain(|(name, ..)| is_wanted(&format!("{node}/{name}")));
        for (name, patch) in mutants {
            let module = format!("{node}_{name}").replace('-', "_");
            copy(
                &source,
                &out.join(&module),
                &module,
                (&nodes.join(node).join(&patch.file), &patch),
            );
            let lib = out.join(&module).join("lib.rs");
            writeln!(
                modules,
                "#[allow(warnings, clippy::all)]\n#[path = {lib:?}]\npub mod {module};"
            )
            .expect("a string accepts any write");
            let kind = node.replace('-', "_");
            writeln!(list, "subject!({kind} {module}, {node:?}, {name:?}, {:?}),", patch.bug)
                .expect("a string accepts any write");
        }
    }
    let text = format!(
        "{modules}\n/// The nodes, each with its bug.\npub const MUTANTS: &[Subject] = &[\n\
         {list}];\n"
    );
    fs::write(out.join("mutants.rs"), text).expect("the output directory is writable");
}

/// Copies a directory of sources, so that they compile as a module instead of a crate.
fn copy(from: &Path, to: &Path, module: &str, (file, patch): (&Path, &Patch)) {
    fs::create_dir_all(to).expect("the output directory is writable");
    for path in files(from) {
        let target = to.join(path.file_name().expect("a file has a name"));
        if path.is_dir() {
            copy(&path, &target, module, (file, patch));
            continue;
        }
        let mut text = fs::read_to_string(&path).expect("a source is text");
        if path == file {
            text = patch.apply(&text);
        }
        // Their examples are for the originals.
        let is_doc =
            |line: &&str| ["///", "//!"].iter().any(|mark| line.trim_start().starts_with(mark));
        let code: String = text.split_inclusive('\n').filter(|line| !is_doc(line)).collect();
        fs::write(target, code.replace("crate::", &format!("crate::{module}::")))
            .expect("the directory is writable");
    }
}

fn files(directory: &Path) -> Vec<PathBuf> {
    let entries =
        fs::read_dir(directory).unwrap_or_else(|error| panic!("{}: {error}", directory.display()));
    let mut files: Vec<PathBuf> =
        entries.map(|entry| entry.expect("it can be read").path()).collect();
    files.sort();
    files
}

/// A patch to one file of a node, as `git apply` takes it. Line numbers mean nothing: each piece is
/// found by its text.
struct Patch {
    path: PathBuf,
    /// The bug in a sentence: the first line.
    bug: String,
    /// The file, from the directory of the node.
    file: String,
    /// The old text and its replacement.
    pieces: Vec<(String, String)>,
}

impl Patch {
    fn read(path: &Path) -> Self {
        let text = fs::read_to_string(path).expect("a patch is text");
        let (head, diff) =
            text.split_once("\n--- a/").unwrap_or_else(|| panic!("{} has no diff", path.display()));
        let (file, diff) = diff.split_once('\n').expect("a diff has several lines");
        let mut pieces: Vec<(String, String)> = Vec::new();
        for line in diff.split_inclusive('\n').skip(1) {
            let (mark, rest) = line.split_at(1);
            match (mark, pieces.last_mut()) {
                ("@", _) => pieces.push(Default::default()),
                (" ", Some((old, new))) => {
                    old.push_str(rest);
                    new.push_str(rest);
                }
                ("-", Some((old, _))) => old.push_str(rest),
                ("+", Some((_, new))) => new.push_str(rest),
                _ => panic!("{}: {line:?} is not a line of a diff", path.display()),
            }
        }
        let bug = head.lines().next().unwrap_or_default().to_owned();
        Self { path: path.to_owned(), bug, file: file.to_owned(), pieces }
    }

    fn apply(&self, text: &str) -> String {
        self.pieces.iter().fold(text.to_owned(), |text, (old, new)| {
            let count = text.matches(old.as_str()).count();
            assert!(
                count == 1,
                "{} no longer fits: {} has these lines {count} times. Change the patch with the \
                 code:\n{old}",
                self.path.display(),
                self.file
            );
            text.replace(old.as_str(), new)
        })
    }
}
