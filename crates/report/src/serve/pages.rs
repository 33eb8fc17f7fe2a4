//! The pages of a directory and of a text file, and what all pages share.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path as FilePath;

use askama::Template;
use axum::extract::{Path, State};
use axum::http::header;
use axum::response::IntoResponse;
use glomers_store::Store;
use glomers_store::run_directory::reading;
use glomers_text::size;

use super::{Failure, Reply, StoreState, blocking, file_type, html};
use crate::page::address::{encoded, join};
use crate::page::style_sheet;
use crate::pictures::axis::grouped;

/// A page shows at most this many bytes from the end of a text file.
const MAX_TEXT: u64 = 256 << 10;

/// The maximum number of bytes that are read to count the lines before the part that is shown.
const MAX_COUNTED: u64 = 256 << 20;

/// The store itself as a directory.
pub(super) async fn top_directory(State(store): StoreState) -> Reply {
    blocking(move || directory_page(&store, "", store.root())).await
}

/// A text file with line numbers. A large file is cut to its end.
pub(super) async fn text(State(store): StoreState, Path(path): Path<String>) -> Reply {
    blocking(move || {
        let file = store.resolve(&path)?;
        if !file.is_file() {
            return Err(Failure::Missing);
        }
        html(&TextPage::read(&path, &file)?)
    })
    .await
}

/// The style of all pages.
pub(super) async fn style() -> Reply {
    let style = style_sheet()?;
    Ok(([(header::CONTENT_TYPE, "text/css; charset=utf-8")], style).into_response())
}

/// The icon in the browser's tab.
pub(super) async fn icon() -> impl IntoResponse {
    ([(header::CONTENT_TYPE, "image/svg+xml")], include_str!("../../assets/icon.svg"))
}

/// A page with one sentence.
pub(super) fn message(sentence: &str) -> Result<String, askama::Error> {
    Message { sentence }.render()
}

/// A directory's page; `path` is relative to the store.
pub(super) fn directory_page(store: &Store, path: &str, directory: &FilePath) -> Reply {
    let mut entries: Vec<Entry> = Vec::new();
    for entry in std::fs::read_dir(directory)? {
        let entry = entry?;
        // A name that is not UTF-8 can't be part of an address.
        let (Ok(name), Ok(metadata)) = (entry.file_name().into_string(), entry.metadata()) else {
            continue;
        };
        if store.resolve(&join(path, &name)).is_err() {
            continue;
        }
        let size = if metadata.is_file() { size(metadata.len()) } else { String::new() };
        let address = encoded(&join(path, &name));
        let (is_directory, is_text) = (metadata.is_dir(), file_type::is_text(&name));
        entries.push(Entry { name, address, is_directory, is_text, size });
    }
    entries.sort_by(|left, right| {
        right.is_directory.cmp(&left.is_directory).then_with(|| left.name.cmp(&right.name))
    });
    html(&Directory { crumbs: crumbs(path), entries })
}

#[derive(Template)]
#[template(path = "directory.html")]
struct Directory {
    crumbs: Vec<(String, String)>,
    entries: Vec<Entry>,
}

struct Entry {
    name: String,
    address: String,
    is_directory: bool,
    is_text: bool,
    size: String,
}

#[derive(Template)]
#[template(path = "text.html")]
struct TextPage {
    crumbs: Vec<(String, String)>,
    address: String,
    sentence: String,
    lines: Vec<(u64, String)>,
}

impl TextPage {
    fn read(path: &str, file: &FilePath) -> io::Result<TextPage> {
        let mut file = reading::open_regular(file)?;
        let length = file.metadata()?.len();
        let start = length.saturating_sub(MAX_TEXT);
        // Count lines only if that is quick: a sparse file can be larger than any disk.
        let before = if start <= MAX_COUNTED { count_lines(&mut file, start)? } else { 0 };
        file.seek(SeekFrom::Start(start))?;
        let mut bytes = Vec::new();
        file.take(MAX_TEXT).read_to_end(&mut bytes)?;
        let text = String::from_utf8_lossy(&bytes);
        let lines: Vec<(u64, String)> =
            (before + 1..).zip(text.lines().map(str::to_owned)).collect();
        let sentence = match (length, start) {
            (0, _) => "The file is empty.".to_owned(),
            (_, 0) => format!("{} in {} lines.", size(length), grouped(lines.len() as f64)),
            _ => format!(
                "The last {} of {}; download the file to read the rest.",
                size(MAX_TEXT),
                size(length)
            ),
        };
        Ok(TextPage { crumbs: crumbs(path), address: encoded(path), sentence, lines })
    }
}

/// How many lines end in the first `length` bytes.
fn count_lines(file: &mut File, length: u64) -> io::Result<u64> {
    let mut buffer = vec![0; 64 << 10];
    let mut source = file.take(length);
    let mut lines = 0;
    loop {
        match source.read(&mut buffer)? {
            0 => return Ok(lines),
            read => lines += buffer[..read].iter().filter(|byte| **byte == b'\n').count() as u64,
        }
    }
}

#[derive(Template)]
#[template(path = "message.html")]
struct Message<'a> {
    sentence: &'a str,
}

/// The breadcrumbs of a file: the name and address of each ancestor directory, and of the file
/// itself.
fn crumbs(path: &str) -> Vec<(String, String)> {
    let mut crumbs = vec![("store".to_owned(), String::new())];
    let mut address = String::new();
    for part in path.split('/').filter(|part| !part.is_empty()) {
        address = join(&address, part);
        crumbs.push((part.to_owned(), encoded(&address)));
    }
    crumbs
}
