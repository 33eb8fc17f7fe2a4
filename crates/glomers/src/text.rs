//! Human-readable text: lines that fit a terminal, and commands that can be pasted into a shell.

pub(crate) mod docker;
pub(crate) mod markdown;
#[cfg(target_os = "linux")]
pub(crate) mod pattern;
pub(crate) mod shell;
pub(crate) mod wrap;

/// A number of bytes with a decimal unit, as `--max-size` takes it.
pub(crate) fn size(bytes: u64) -> String {
    match bytes {
        0..1_000 => format!("{bytes} B"),
        1_000..1_000_000 => format!("{:.1} kB", bytes as f64 / 1e3),
        1_000_000..1_000_000_000 => format!("{:.1} MB", bytes as f64 / 1e6),
        _ => format!("{:.1} GB", bytes as f64 / 1e9),
    }
}
