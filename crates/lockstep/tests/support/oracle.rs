//! Compares a program's output under supervision with its output on the real kernel.

/// How many differing lines are reported. Later ones usually follow from the first.
const MAX_REPORTED: usize = 6;

/// The first lines that differ, for a failure message. Empty if the outputs agree.
pub(crate) fn differences(on_kernel: &str, supervised: &str) -> String {
    let pairs = lines_and_end(on_kernel).zip(lines_and_end(supervised));
    (1..)
        .zip(pairs)
        .filter(|(_, (real, simulated))| real != simulated)
        .take(MAX_REPORTED)
        .map(|(number, (real, simulated))| {
            format!("  line {number}:\n    kernel:     {real}\n    supervised: {simulated}\n")
        })
        .collect()
}

fn lines_and_end(output: &str) -> impl Iterator<Item = &str> {
    output.lines().chain(["(the end)"])
}
