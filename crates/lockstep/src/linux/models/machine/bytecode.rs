//! Python's cache of bytecode, which is always complete.
//!
//! A program that compiles a module runs differently from one that loads its bytecode, and a
//! host with its own files would compile again in every run. So missing bytecode is compiled
//! outside the run, once for this process, and kept in memory. PEP 3147, 488 and 552 have the names
//! and the header of these files.

use std::collections::BTreeMap;
use std::fs::File;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex, OnceLock};

use super::lock;

pub(crate) const FOLDER: &str = "__pycache__";

/// Prints the magic number and the code. It imports only built-in modules, to start quickly.
const COMPILER: &str = "\
import sys, marshal, _frozen_importlib_external as loader
_, path, tag, level = sys.argv
assert tag == sys.implementation.cache_tag
code = compile(sys.stdin.buffer.read(), path, 'exec', dont_inherit=True, optimize=int(level))
sys.stdout.buffer.write(loader.MAGIC_NUMBER + marshal.dumps(code))";

/// The output of the compiler, if it has succeeded.
type Compiled = Arc<OnceLock<Option<Vec<u8>>>>;

/// The modification time of a source in seconds, and its length.
pub(crate) type Stamp = [u32; 2];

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
        interpreter: &Path,
        source: &Path,
        text: &[u8],
        stamp: Stamp,
        spawn: impl FnOnce(&mut Command) -> io::Result<Child>,
    ) -> Option<Vec<u8>> {
        static KNOWN: Mutex<BTreeMap<u64, Compiled>> = Mutex::new(BTreeMap::new());
        let mut hasher = DefaultHasher::new();
        (self.tag, self.optimization, source, text).hash(&mut hasher);
        let compiled = Arc::clone(lock(&KNOWN).entry(hasher.finish()).or_default());
        let output = compiled.get_or_init(|| {
            let mut command = Command::new(interpreter);
            command.args(["-ISBc", COMPILER]).arg(source).args([self.tag, self.optimization]);
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
            let mut child = spawn(&mut command).ok()?;
            let written = child.stdin.take()?.write_all(text);
            let output = child.wait_with_output().ok()?;
            (written.is_ok() && output.status.success()).then_some(output.stdout)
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
