//! Reads functions and source lines from a binary's DWARF sections.

use std::convert::Infallible;
use std::fmt;
use std::sync::{Mutex, PoisonError};

use addr2line::Context;
use gimli::{Dwarf, EndianArcSlice, LittleEndian, Reader};

use super::names::demangle;
use crate::linux::kernel::elf::Executable;

pub(super) struct Lines(Mutex<Context<EndianArcSlice<LittleEndian>>>);

/// A function, and a position in it. It displays as `main.add (node.go:58)`.
pub(super) struct Line {
    pub(super) function: String,
    /// The path of the file, and the number of the line.
    pub(super) source: Option<(String, u32)>,
}

impl Lines {
    pub(super) fn of(executable: &Executable) -> Option<Lines> {
        let Ok(sections) = Dwarf::load(|id| {
            // The locations of variables are large, and not needed.
            let name = Some(id.name()).filter(|name| !name.starts_with(".debug_loc"));
            let content = name.and_then(|name| executable.content(executable.section_named(name)?));
            Ok::<_, Infallible>(EndianArcSlice::new(
                content.unwrap_or_default().into(),
                LittleEndian,
            ))
        });
        Context::from_dwarf(sections).ok().map(|context| Lines(Mutex::new(context)))
    }

    /// The line of an instruction, and those at which its function was inlined, innermost first.
    pub(super) fn at(&self, address: u64) -> Vec<Line> {
        let context = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let Ok(mut frames) = context.find_frames(address).skip_all_loads() else {
            return Vec::new();
        };
        let line = |frame: addr2line::Frame<'_, EndianArcSlice<LittleEndian>>| {
            Some(Line {
                function: demangle(&frame.function?.name.to_string_lossy().ok()?),
                source: frame.location.and_then(|it| Some((it.file?.into(), it.line.unwrap_or(0)))),
            })
        };
        std::iter::from_fn(|| frames.next().ok()?).filter_map(line).collect()
    }
}

impl fmt::Display for Line {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.function)?;
        let Some((path, line)) = &self.source else { return Ok(()) };
        // The directory would make a run depend on where the program was built.
        let file = path.rsplit('/').next().unwrap_or_default();
        match line {
            0 => write!(formatter, " ({file})"),
            _ => write!(formatter, " ({file}:{line})"),
        }
    }
}
