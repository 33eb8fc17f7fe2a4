//! Reduces a stack trace to the frames of the user's own code.

use super::is_indented;

/// Parts of the frames of runtimes and installed libraries.
const LIBRARIES: [&str; 13] = [
    "at java.",
    "at jdk.",
    "at System.",
    "(node:",
    "at node:",
    "/node_modules/",
    "/pkg/mod/",
    "/vendor/",
    "/lib/python",
    "/lib/ruby/",
    "/gems/",
    "/rustc/",
    "/.cargo/",
];
/// A frame that is longer loses its directories, so that its line number fits on the screen.
const FRAME_CHARS: usize = 68;

/// The lines of a trace without the frames of libraries, unless it has no other frames.
pub(super) fn own_frames(trace: &[&str]) -> Vec<String> {
    // Each line, and for a line of a frame whether it belongs to a library.
    let mut lines: Vec<(String, Option<bool>)> = Vec::new();
    let mut rest = trace.iter().copied().peekable();
    while let Some(line) = rest.next() {
        let words = line.trim();
        let is_call = words.ends_with(')') || words.starts_with("created by ");
        let is_go_file =
            |next: &&str| is_indented(next) && next.contains(".go:") && !is_frame(next);
        if let Some(file) = rest.next_if(|next| is_call && is_go_file(next)) {
            let (frame, is_runtime) = go_frame(words, file.trim());
            lines.push((shortened(&frame), Some(is_runtime || is_library(file))));
        } else if is_frame(line) {
            lines.push((shortened(line), Some(is_library(line))));
            // Python quotes the source, and underlines a part of it.
            let is_source = |next: &&str| {
                words.starts_with("File ") && next.starts_with("    ") && !is_frame(next)
            };
            while let Some(source) = rest.next_if(is_source) {
                if !source.trim_matches([' ', '^', '~']).is_empty() {
                    lines.push((source.to_owned(), Some(is_library(line))));
                }
            }
        } else if !(words.is_empty()
            || (words.starts_with("goroutine ") && words.ends_with("]:"))
            || words.starts_with("[signal "))
        {
            lines.push((line.to_owned(), None));
        }
    }
    if lines.iter().any(|(_, is_library)| *is_library == Some(false)) {
        lines.retain(|(_, is_library)| *is_library != Some(true));
    }
    lines.into_iter().map(|(line, _)| line).collect()
}

pub(super) fn is_library(frame: &str) -> bool {
    LIBRARIES.iter().any(|part| frame.contains(part))
}

fn is_frame(line: &str) -> bool {
    is_indented(line) && ["at ", "from ", "File \""].iter().any(|it| line.trim().starts_with(it))
}

/// Go's two lines of a frame as one, without addresses, and whether it is the runtime's.
fn go_frame(call: &str, file: &str) -> (String, bool) {
    let function =
        call.strip_suffix(')').and_then(|it| it.rsplit_once('(')).map_or(call, |it| it.0);
    let file = file.split(" +0x").next().unwrap_or(file);
    let package = function.split('.').next().unwrap_or(function);
    let is_in = |package: &str| package != "main" && file.contains(&format!("/src/{package}/"));
    let is_runtime = call.starts_with("created by ") || is_in(package) || is_in("runtime");
    (format!("    at {file} in {function}"), is_runtime)
}

fn shortened(frame: &str) -> String {
    let start = [" /", "(/", "\"/"].iter().filter_map(|before| frame.find(before)).min();
    let Some(start) = start.filter(|_| frame.len() > FRAME_CHARS) else { return frame.to_owned() };
    let (before, path) = frame.split_at(start + 1);
    let end = path.find([':', '"']).unwrap_or(path.len());
    format!("{before}…{}", &path[path[..end].rfind('/').unwrap_or(0)..])
}
