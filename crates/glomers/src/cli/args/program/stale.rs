//! Detects a program that is older than its source code.
//!
//! A newer file counts only if something ties it to the program:
//!
//! | program | its sources |
//! |---|---|
//! | built by Cargo | those in the dependency file beside it, `NAME.d` |
//! | Go | those whose paths are in the binary |
//! | Java | nearby `.java` files whose classes are on the class path or in the jar |
//! | any other binary | nearby files that its symbol table names, or else `NAME.c` and similar |
//!
//! Scripts have no separate source, unless they start Java.

use std::env;
use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use glomers_platform::system;
use memchr::{memmem, memrchr};

/// The extensions of C, C++ and Rust.
const COMPILED: [&str; 5] = ["c", "cc", "cpp", "cxx", "rs"];
/// How much of a file is read to find out what it is. Go's build ID is within this range.
const HEAD_BYTES: u64 = 32 << 10;
/// How much of a file is searched for the names of sources.
const MAX_BYTES: u64 = 64 << 20;
/// The maximum number of directory entries that one search for sources visits.
const MAX_ENTRIES: usize = 2000;

/// A build product, and a source file that was modified after it.
#[derive(Debug, PartialEq)]
pub(super) struct Stale {
    pub(super) product: PathBuf,
    pub(super) source: PathBuf,
}

/// Checks the program at an absolute path, which runs with these arguments.
pub(super) fn find(program: &Path, arguments: &[String]) -> Option<Stale> {
    let program = &*program.canonicalize().ok()?;
    if program.ends_with("java") {
        return java(arguments.iter().map(String::as_str), Path::new("."));
    }
    let (head, directory) = (read(program, HEAD_BYTES), program.parent()?);
    if head.starts_with(b"#!") {
        let script = String::from_utf8_lossy(&head).replace('"', "").replace("$(dirname $0)", ".");
        return java(script.split_whitespace(), directory);
    }
    if contains(&head, b"\x04\0\0\0Go\0\0") || contains(&head, b"\xff Go build ID:") {
        return first_newer(program, go_sources(program));
    }
    if let Some(sources) = cargo_sources(program) {
        return first_newer(program, sources);
    }
    // The neighbors of an installed program, such as an interpreter, are unrelated to it.
    let path = env::var_os("PATH").unwrap_or_default();
    if env::split_paths(&path).any(|installed| installed == directory) {
        return None;
    }
    let nearby = files_near(directory, &COMPILED);
    // Usually nothing is newer, and the binary need not be read.
    first_newer(program, nearby.clone())?;
    let binary = read(program, MAX_BYTES);
    let symbols: Vec<&[u8]> = COMPILED.iter().flat_map(|it| file_names(&binary, it)).collect();
    let is_named = |file: &PathBuf| {
        file.file_name().is_some_and(|it| symbols.contains(&it.as_encoded_bytes()))
    };
    let (named, mut others): (Vec<_>, Vec<_>) = nearby.into_iter().partition(is_named);
    others.retain(|file| file.with_extension("") == program);
    first_newer(program, if named.is_empty() { others } else { named })
}

/// The Rust files in Cargo's dependency file, which is a Makefile rule: `program: a.rs b\ c.rs`.
fn cargo_sources(program: &Path) -> Option<Vec<PathBuf>> {
    let rule = String::from_utf8(read(&program.with_extension("d"), MAX_BYTES)).ok()?;
    let sources = rule.lines().next()?.split_once(": ")?.1.replace("\\ ", "\0");
    let sources = sources.split(' ').filter(|path| path.starts_with('/'));
    let sources = sources.map(|path| PathBuf::from(path.replace('\0', " ")));
    let sources: Vec<PathBuf> = sources.filter(|path| has_extension(path, &["rs"])).collect();
    (!sources.is_empty()).then_some(sources)
}

/// The files that a Go binary lists for stack traces, except the standard library and downloaded
/// modules. With `-trimpath`, they start with the module's name instead of its directory.
fn go_sources(program: &Path) -> Vec<PathBuf> {
    let binary = read(program, MAX_BYTES);
    let files = file_names(&binary, "go").into_iter();
    let files: Vec<PathBuf> = files.map(|bytes| system::path_from_bytes(bytes.to_vec())).collect();
    let runtime = files.iter().find(|file| file.is_absolute() && file.ends_with("runtime/proc.go"));
    let standard_library = runtime.and_then(|file| file.ancestors().nth(2));
    let module = program.ancestors().skip(1).take(3).find_map(|directory| {
        let manifest = String::from_utf8(read(&directory.join("go.mod"), HEAD_BYTES)).ok()?;
        let name = manifest.lines().find_map(|line| line.strip_prefix("module "))?;
        Some((name.trim().to_owned(), directory))
    });
    let locate = |file: &PathBuf| {
        if file.is_relative() {
            let (name, directory) = module.as_ref()?;
            return Some(directory.join(file.strip_prefix(name).ok()?));
        }
        let is_foreign = standard_library.is_some_and(|library| file.starts_with(library))
            || file.ancestors().any(|directory| directory.ends_with("pkg/mod"));
        (!is_foreign).then(|| file.clone())
    };
    files.iter().filter_map(locate).collect()
}

/// Checks the jar or the class path of a Java command line, whose paths are relative to `base`.
fn java<'a>(mut words: impl Iterator<Item = &'a str>, base: &Path) -> Option<Stale> {
    words.find(|word| matches!(*word, "-jar" | "-cp" | "-classpath" | "--class-path"))?;
    words.next()?.split(':').find_map(|entry| {
        let entry = system::canonical(&base.join(entry)).ok()?;
        let class = |source: &Path| {
            PathBuf::from(source.file_name().unwrap_or_default()).with_extension("class")
        };
        if entry.is_dir() {
            let mut sources = files_near(&entry, &["java"]).into_iter();
            return sources
                .find_map(|source| first_newer(&entry.join(class(&source)), vec![source]));
        }
        // A zip file lists its contents at the end, uncompressed.
        let mut sources = files_near(entry.parent()?, &["java"]);
        sources.retain(|source| modified(source) > modified(&entry));
        let jar = read(&entry, if sources.is_empty() { 0 } else { MAX_BYTES });
        let listing = &jar[jar.len().saturating_sub(1 << 20)..];
        let is_packed =
            |source: &PathBuf| contains(listing, class(source).as_os_str().as_encoded_bytes());
        first_newer(&entry, sources.into_iter().take(20).filter(is_packed).collect())
    })
}

/// The files with these extensions in `directory`, in its parent, and below a `src` up to two
/// levels higher. Of several files with one name, only the nearest counts.
fn files_near(directory: &Path, extensions: &[&str]) -> Vec<PathBuf> {
    let mut pending = Vec::new();
    for (level, ancestor) in directory.ancestors().take(3).enumerate() {
        pending.extend((level < 2).then(|| (ancestor.to_owned(), false)));
        pending.push((ancestor.join("src"), true));
    }
    pending.reverse();
    let (mut files, mut budget) = (Vec::<PathBuf>::new(), MAX_ENTRIES);
    while let Some((directory, is_recursive)) = pending.pop() {
        for entry in fs::read_dir(directory).into_iter().flatten().flatten().take(budget) {
            budget -= 1;
            let path = entry.path();
            if is_recursive && entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                pending.push((path, true));
            } else if has_extension(&path, extensions)
                && files.iter().all(|nearer| nearer.file_name() != path.file_name())
            {
                files.push(path);
            }
        }
    }
    files
}

fn first_newer(product: &Path, sources: Vec<PathBuf>) -> Option<Stale> {
    let built = modified(product)?;
    let source = sources.into_iter().find(|source| modified(source) > Some(built))?;
    Some(Stale { product: product.to_owned(), source })
}

fn modified(path: &Path) -> Option<SystemTime> {
    fs::metadata(path).and_then(|metadata| metadata.modified()).ok()
}

fn has_extension(path: &Path, extensions: &[&str]) -> bool {
    path.extension().and_then(OsStr::to_str).is_some_and(|it| extensions.contains(&it))
}

/// Up to `limit_bytes` of a regular file. Empty if it can't be read.
fn read(path: &Path, limit_bytes: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    if path.is_file() {
        let _ = File::open(path).and_then(|file| file.take(limit_bytes).read_to_end(&mut bytes));
    }
    bytes
}

/// The NUL-terminated strings of a binary that may be paths with this extension.
fn file_names<'a>(binary: &'a [u8], extension: &str) -> Vec<&'a [u8]> {
    let ending = format!(".{extension}\0");
    let names = memmem::find_iter(binary, &ending).map(|dot| {
        let start = memrchr(0, &binary[..dot]).map_or(0, |nul| nul + 1);
        &binary[start..dot + ending.len() - 1]
    });
    names.filter(|name| (3..=4096).contains(&name.len())).collect()
}

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    memmem::find(bytes, part).is_some()
}
