//! Python's cache of bytecode, which is always complete.
//!
//! A program that compiles a module runs differently from one that loads its bytecode, and a
//! host with its own files would compile again in every run. So missing bytecode is compiled
//! outside the run, once for this process, and kept in memory. PEP 3147, 488 and 552 have the names
//! and the header of these files.

mod compiler;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::sync::{Arc, Mutex, OnceLock};

use self::compiler::{Compiler, Input};
use super::lock;

pub(crate) const FOLDER: &str = "__pycache__";

/// The output of the compiler, if it has succeeded.
type Compiled = Arc<OnceLock<Option<Vec<u8>>>>;

/// The modification time of a source in seconds, and its length.
pub(crate) type Stamp = [u32; 2];

/// A machine's running compilers, by their interpreters. Each starts when it is first needed.
#[derive(Debug, Default)]
pub(crate) struct Compilers(BTreeMap<PathBuf, Compiler>);

/// The parts of a path such as `app/__pycache__/models.cpython-311.opt-1.pyc`.
pub(crate) struct Module<'a> {
    folder: &'a Path,
    name: &'a str,
    tag: &'a str,
    optimization: &'a str,
}

impl<'a> Module<'a> {
    pub(crate) fn of(path: &'a Path) -> Option<Self> {
        let (name, rest) = path.file_name()?.to_str()?.strip_suffix(".pyc")?.split_once('.')?;
        let (tag, optimization) = rest.split_once(".opt-").unwrap_or((rest, "0"));
        Some(Self { folder: path.parent()?, name, tag, optimization })
    }

    /// Whether the interpreter itself writes it. A tool such as pytest extends the tag.
    pub(crate) fn is_plain(&self) -> bool {
        self.tag.matches('-').count() == 1
    }

    /// Where its source may be. With `PYTHONPYCACHEPREFIX`, that path follows an unknown prefix.
    pub(crate) fn sources(&self) -> Vec<PathBuf> {
        let name = format!("{}.py", self.name);
        if self.folder.ends_with(FOLDER) {
            return vec![self.folder.with_file_name(name)];
        }
        let without = |skipped| PathBuf::from_iter(self.folder.iter().skip(skipped));
        let prefixes = 2..self.folder.iter().count();
        prefixes.map(|skipped| Path::new("/").join(without(skipped)).join(&name)).collect()
    }

    /// The content of its file. `None` if the source has an error, which the program then reports.
    pub(crate) fn compile(
        &self,
        compilers: &mut Compilers,
        interpreter: &Path,
        source: &Path,
        text: &[u8],
        stamp: Stamp,
        spawn: impl FnOnce(&mut Command) -> io::Result<Child>,
    ) -> Option<Vec<u8>> {
        static KNOWN: Mutex<BTreeMap<u64, Compiled>> = Mutex::new(BTreeMap::new());
        let input = Input { source, tag: self.tag, optimization: self.optimization, text };
        let mut hasher = DefaultHasher::new();
        input.hash(&mut hasher);
        let compiled = Arc::clone(lock(&KNOWN).entry(hasher.finish()).or_default());
        let output = compiled.get_or_init(|| {
            let start = || spawn(&mut Compiler::command(interpreter)).ok().map(Compiler);
            let mut compiler = compilers.0.remove(interpreter).or_else(start)?;
            let output = compiler.compile(&input)?;
            compilers.0.insert(interpreter.to_owned(), compiler);
            Some(output)
        });
        let (magic, code) = output.as_ref()?.split_at_checked(4)?;
        Some([magic, &[0; 4], stamp.map(u32::to_le_bytes).as_flattened(), code].concat())
    }
}

/// Whether a file of bytecode exists, and is for a source with this stamp or is checked by a hash.
pub(crate) fn is_current(real: &Path, stamp: Stamp) -> bool {
    let mut header = [[0; 4]; 4];
    real.is_file()
        && File::open(real).and_then(|mut it| it.read_exact(header.as_flattened_mut())).is_ok()
        && (header[1] != [0; 4] || header[2..] == stamp.map(u32::to_le_bytes))
}

/// The content of a file of bytecode, with another stamp. `None` if it is checked by a hash.
pub(crate) fn restamped(real: &Path, stamp: Stamp) -> Option<Vec<u8>> {
    let mut content = fs::read(real).ok().filter(|content| content.get(4..8) == Some(&[0; 4]))?;
    content.get_mut(8..16)?.copy_from_slice(stamp.map(u32::to_le_bytes).as_flattened());
    Some(content)
}
