//! The file with the stacks of a run's senders. Only a failed run has it, and only if some of its
//! programs have source lines.

use std::io;
use std::path::Path;

use glomers_platform::atomic_file;
use glomers_world::Stacks;

use super::{files, reading};

/// More than the limits on the stacks of a run allow.
const MAX_BYTES: u64 = 64 << 20;

pub fn write(directory: &Path, stacks: &Stacks) -> io::Result<()> {
    if stacks.is_empty() {
        return Ok(());
    }
    atomic_file::replace(&directory.join(files::STACKS), &mut |file| {
        io::Write::write_all(file, &serde_json::to_vec(stacks)?)
    })
}

/// The stacks of a run. Reports are complete without them, so a damaged file counts as none.
pub fn read(directory: &Path) -> Stacks {
    // A web page runs no services, and the parser would add to its download.
    if cfg!(target_family = "wasm") {
        return Stacks::default();
    }
    let text = reading::read_text(&directory.join(files::STACKS), MAX_BYTES);
    text.ok().and_then(|text| serde_json::from_str(&text).ok()).unwrap_or_default()
}
