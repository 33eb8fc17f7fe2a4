//! Replaces `signals` on platforms without signals, such as WebAssembly. There, the host ends the
//! program.

use std::io;
use std::sync::LazyLock;
use std::sync::atomic::AtomicUsize;

use glomers_run::cancel::Cancel;
use glomers_world::World;

pub fn watch() -> &'static AtomicUsize {
    static NEVER: AtomicUsize = AtomicUsize::new(0);
    &NEVER
}

pub fn cancel() -> &'static Cancel {
    static NEVER: LazyLock<Cancel> = LazyLock::new(Cancel::default);
    &NEVER
}

pub fn is_status_wanted() -> bool {
    false
}

pub fn ask_for_status() {}

pub struct Wake;

impl Wake {
    pub fn on_signal(_: &mut World) -> io::Result<Self> {
        Err(io::ErrorKind::Unsupported.into())
    }
}
