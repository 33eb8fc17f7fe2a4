//! Makes Java compile its hot code.
//!
//! HotSpot compiles in background threads, which get no turn while another thread computes. That
//! thread would stay in the interpreter, and take ten times as long. With `-Xbatch`, it waits for
//! the compiler. `JAVA_TOOL_OPTIONS` could pass the option too, but Java then prints a message.

use std::path::Path;

/// The option to insert before the arguments of an executable, if that is Java's launcher.
pub(crate) fn option_for(executable: &Path) -> Option<&'static str> {
    let is_launcher = || executable.canonicalize().is_ok_and(|it| it.ends_with("bin/java"));
    (executable.ends_with("java") && is_launcher()).then_some("-Xbatch")
}
