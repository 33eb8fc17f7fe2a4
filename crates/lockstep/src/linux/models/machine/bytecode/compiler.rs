//! An interpreter outside the run that compiles one module after another.

use std::env;
use std::io::{Read, Write};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};

/// Answers each request with the magic number and the code. Both messages begin with their length.
/// Any error ends the program, and so does the end of its input.
///
/// `marshal` records whether a string is interned, and whether it has several references. Earlier
/// modules must change neither. So the strings that all modules share are interned beforehand, and
/// a copy of the code refers to each name. Equal sets become one object only if their strings are
/// already interned, so a module with a set is compiled again. The program imports only built-in
/// modules.
const PROGRAM: &str = r"
import sys, marshal, _frozen_importlib_external as loader
del sys.path[0]  # The working directory.
singletons = [sys.intern(text) for text in ('', *map(chr, range(256)))]
read, output = sys.stdin.buffer.read, sys.stdout.buffer
def has_set(value):
    return type(value) is frozenset or any(map(has_set, getattr(value, 'co_consts', ())))
while True:
    path, tag, level, text = read(int.from_bytes(read(8), 'little')).split(b'\0', 3)
    assert tag.decode() == sys.implementation.cache_tag
    path = sys.intern(path.decode(sys.getfilesystemencoding(), 'surrogateescape'))
    code = compile(text, path, 'exec', dont_inherit=True, optimize=int(level))
    copy = marshal.loads(marshal.dumps(code))
    if has_set(code):
        code = compile(text, path, 'exec', dont_inherit=True, optimize=int(level))
    reply = loader.MAGIC_NUMBER + marshal.dumps(code)
    output.write(len(reply).to_bytes(8, 'little') + reply)
    output.flush()";

/// Everything that the bytecode of a module depends on.
#[derive(Hash)]
pub(super) struct Input<'a> {
    pub(super) source: &'a Path,
    pub(super) tag: &'a str,
    pub(super) optimization: &'a str,
    pub(super) text: &'a [u8],
}

/// The process of a [`Compiler::command`]. Dropping it ends the process.
#[derive(Debug)]
pub(super) struct Compiler(pub(super) Child);

impl Compiler {
    pub(super) fn command(interpreter: &Path) -> Command {
        let variables = env::vars_os().filter(|it| !it.0.as_encoded_bytes().starts_with(b"PYTHON"));
        let mut command = Command::new(interpreter);
        // Before Python 3.11, hashes order the sets in bytecode. `-I` would ignore this seed.
        command.args(["-SBc", PROGRAM]).env_clear().envs(variables).env("PYTHONHASHSEED", "0");
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        // A run may continue after Ctrl-C.
        command.process_group(0);
        command
    }

    /// The magic number and the code. After `None`, this compiler is unusable.
    pub(super) fn compile(&mut self, input: &Input<'_>) -> Option<Vec<u8>> {
        let (stdin, stdout) = (self.0.stdin.as_mut()?, self.0.stdout.as_mut()?);
        let Input { source, tag, optimization, text } = input;
        let path = source.as_os_str().as_encoded_bytes();
        let request = [path, tag.as_bytes(), optimization.as_bytes(), text].join(&0);
        stdin.write_all(&[&(request.len() as u64).to_le_bytes(), &request[..]].concat()).ok()?;
        let mut header = [0; 8];
        stdout.read_exact(&mut header).ok()?;
        let (length, mut reply) = (u64::from_le_bytes(header), Vec::new());
        stdout.take(length).read_to_end(&mut reply).ok()?;
        (reply.len() as u64 == length).then_some(reply)
    }
}

impl Drop for Compiler {
    fn drop(&mut self) {
        (self.0.stdin, self.0.stdout) = (None, None);
        let _already_gone = self.0.wait();
    }
}
