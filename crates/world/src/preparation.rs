//! The preparations for starting a program, under either clock, and the reasons why it may fail to
//! start.

#[cfg_attr(not(unix), path = "preparation/no_explanation.rs")]
mod explanation;
pub(crate) mod shim;

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

pub(crate) use explanation::explain;
use explanation::is_out_of_files;
use glomers_node::NodeId;
use glomers_protocol::text::excerpt;
pub(crate) use shim::interpreter_behind_shim;

use crate::node_files::{AssertionFile, LogTarget, prepare_log};
use crate::options::Limits;
use crate::program::{ProcessSpec, SpawnError};

/// The variable from which a node's library takes its seed.
pub(crate) const SEED_VARIABLE: &str = "GLOMERS_NODE_SEED";
/// The variable that names the node's own directory.
pub(crate) const DATA_VARIABLE: &str = "GLOMERS_DATA_DIR";

/// A program that is ready to start: its directory and files exist.
pub(crate) struct Prepared {
    /// An absolute path.
    pub(crate) program: PathBuf,
    pub(crate) log: LogTarget,
    pub(crate) assertions: AssertionFile,
}

pub(crate) fn prepare(
    node: &NodeId,
    spec: &ProcessSpec,
    limits: Limits,
) -> Result<Prepared, SpawnError> {
    let node = || node.clone();
    let program = std::path::absolute(&spec.program)
        .map_err(|source| SpawnError::System { node: node(), source })?;
    if let Some(what) = foreign_format(&program) {
        return Err(SpawnError::WrongFormat { node: node(), program, what });
    }
    if let Some(interpreter) = windows_interpreter(&program) {
        return Err(SpawnError::NoInterpreter {
            node: node(),
            program,
            interpreter: Some(interpreter),
        });
    }
    let log = prepare_log(&spec.log_file, limits.log_bytes).map_err(|source| {
        if is_out_of_files(&source) {
            return explain(&node(), &program, &spec.directory, source);
        }
        SpawnError::LogFile { node: node(), log_file: spec.log_file.clone(), source }
    })?;
    let directory = &spec.directory;
    fs::create_dir_all(directory).map_err(|source| SpawnError::Directory {
        node: node(),
        directory: directory.clone(),
        source,
    })?;
    Ok(Prepared { program, log, assertions: AssertionFile::new(directory) })
}

/// Describes the file's format if this machine cannot run it. The C library would pass a file that
/// the kernel refuses to a shell, whose message about a binary file is unhelpful.
fn foreign_format(program: &Path) -> Option<String> {
    let start = first_bytes(program)?;
    match start.as_slice() {
        [] => Some("an empty file".into()),
        [0x7f, b'E', b'L', b'F', class, order, ..] => {
            let native: u16 = match std::env::consts::ARCH {
                "x86" => 3,
                "arm" => 40,
                "x86_64" => 62,
                "aarch64" => 183,
                "riscv64" => 243,
                _ => return None,
            };
            let machine = [*start.get(18)?, *start.get(19)?];
            let machine =
                if *order == 2 { u16::from_be_bytes(machine) } else { u16::from_le_bytes(machine) };
            // 64-bit machines can usually run 32-bit programs, so leave that decision to the
            // kernel.
            let is_small_sibling = *class == 1 && matches!((native, machine), (62, 3) | (183, 40));
            let name = match machine {
                3 => "x86 (32 bits)".to_owned(),
                40 => "ARM (32 bits)".to_owned(),
                62 => "x86_64".to_owned(),
                183 => "aarch64".to_owned(),
                243 => "RISC-V".to_owned(),
                other => format!("machine number {other}"),
            };
            let is_native = machine == native && !cfg!(target_vendor = "apple");
            (!is_native && !is_small_sibling).then(|| format!("a Linux program for {name}"))
        }
        [0xcf, 0xfa, 0xed, 0xfe, ..] | [0xca, 0xfe, 0xba, 0xbe, ..]
            if cfg!(target_os = "linux") =>
        {
            Some("a program for macOS, or a Java class".into())
        }
        [b'M', b'Z', ..] if cfg!(target_os = "linux") => Some("a program for Windows".into()),
        _ => None,
    }
}

/// The interpreter name of a script with Windows line ends. It ends in a carriage return, so `env`
/// would not find it.
fn windows_interpreter(program: &Path) -> Option<String> {
    let start = first_bytes(program)?;
    let line = start.strip_prefix(b"#!")?.split(|byte| *byte == b'\n').next()?;
    let mut words = line.split(|byte| *byte == b' ').filter(|word| !word.is_empty());
    let (env, name) = (words.next()?, words.next()?);
    let is_missing = env.ends_with(b"/env") && name.ends_with(b"\r") && words.next().is_none();
    is_missing.then(|| excerpt(name, 200))
}

fn first_bytes(program: &Path) -> Option<Vec<u8>> {
    let mut start = Vec::new();
    File::open(program).ok()?.take(512).read_to_end(&mut start).ok()?;
    Some(start)
}
