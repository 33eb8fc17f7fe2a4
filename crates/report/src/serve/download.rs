//! Files, and whole runs as archives. Both are streamed, so neither is held in memory.

use std::io::{self, Read, Write};
use std::path::{Path as FilePath, PathBuf};

use axum::body::{Body, Bytes};
use axum::extract::{Path, Query, State};
use axum::http::header;
use axum::response::IntoResponse;
use futures::stream;
use glomers_store::Store;
use glomers_store::run_directory::{files, reading};
use tokio::io::AsyncReadExt;
use tokio::sync::{Semaphore, mpsc};
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use super::{Failure, Reply, Sharing, StoreState, blocking, file_type, pages};

/// How much of a file is sent at once, in bytes.
const CHUNK: usize = 64 << 10;

/// How many chunks of an archive may wait for a slow reader.
const CHUNKS_AHEAD: usize = 16;

/// Limits how many archives are packed concurrently, since each keeps a core busy.
static PACKING: Semaphore = Semaphore::const_new(2);

/// The policy for drawings and timelines in a browser: a sandbox in which only their own style
/// applies.
const DRAWING_POLICY: &str =
    "default-src 'none'; style-src 'unsafe-inline'; sandbox; frame-ancestors 'none'";

/// A file of the store as it is, or the page of a directory.
pub(super) async fn file(State(store): StoreState, Path(path): Path<String>) -> Reply {
    let resolved = store.resolve(&path)?;
    if resolved.is_dir() {
        return blocking(move || pages::directory_page(&store, &path, &resolved)).await;
    }
    let name = resolved.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let source =
        blocking(move || Ok(tokio::fs::File::from_std(reading::open_regular(&resolved)?))).await?;
    let length = source.metadata().await?.len();
    // No more is sent than was announced, even if the file is still growing.
    let chunks = stream::try_unfold((source, length), |(mut source, left)| async move {
        let mut chunk = vec![0; CHUNK.min(usize::try_from(left).unwrap_or(CHUNK))];
        let read = if chunk.is_empty() { 0 } else { source.read(&mut chunk).await? };
        chunk.truncate(read);
        Ok::<_, io::Error>((read > 0).then(|| (Bytes::from(chunk), (source, left - read as u64))))
    });
    let body = Body::from_stream(chunks);
    let headers = [
        (header::CONTENT_TYPE, file_type::content_type(&name)),
        (header::CONTENT_SECURITY_POLICY, DRAWING_POLICY),
    ];
    Ok((headers, [(header::CONTENT_LENGTH, length)], body).into_response())
}

/// A directory of the store, packed into one file.
pub(super) async fn archive(
    State(store): StoreState,
    Path(path): Path<String>,
    Query(sharing): Query<Sharing>,
) -> Reply {
    let path = path.strip_suffix(".zip").unwrap_or(&path).to_owned();
    let directory = store.resolve(&path)?;
    if !directory.is_dir() {
        return Err(Failure::Missing);
    }
    let Ok(permit) = PACKING.try_acquire() else { return Err(Failure::Busy) };
    let (sender, mut receiver) = mpsc::channel(CHUNKS_AHEAD);
    let top = path.replace('/', "-");
    let is_safe = |next: char| next.is_ascii_alphanumeric() || "-_.".contains(next);
    let name = top.replace(|next| !is_safe(next), "_");
    tokio::task::spawn_blocking(move || {
        let out = Chunks { sender: sender.clone(), buffer: Vec::new() };
        if let Err(error) = pack(&store, &directory, &top, sharing, out) {
            // The reader notices that the transfer is cut off. If the reader has gone, sending
            // fails, which does not matter.
            let _ = sender.blocking_send(Err(error));
        }
        drop(permit);
    });
    let chunks = stream::poll_fn(move |context| receiver.poll_recv(context));
    let headers = [
        (header::CONTENT_TYPE, "application/zip".to_owned()),
        (header::CONTENT_DISPOSITION, format!("attachment; filename=\"{name}.zip\"")),
    ];
    Ok((headers, Body::from_stream(chunks)).into_response())
}

/// Writes an archive of what a store shows of a directory. Links are left out: they may lead
/// anywhere.
fn pack(
    store: &Store,
    directory: &FilePath,
    top: &str,
    sharing: Sharing,
    out: Chunks,
) -> io::Result<()> {
    let mut archive = ZipWriter::new_stream(out);
    let options = SimpleFileOptions::default().large_file(true);
    let mut directories: Vec<(PathBuf, String)> = vec![(directory.to_owned(), top.to_owned())];
    while let Some((directory, name)) = directories.pop() {
        let mut entries: Vec<std::fs::DirEntry> =
            std::fs::read_dir(directory)?.collect::<io::Result<_>>()?;
        entries.retain(|entry| store.shows(&entry.path()));
        entries.sort_by_key(std::fs::DirEntry::file_name);
        for entry in entries {
            let name = format!("{name}/{}", entry.file_name().to_string_lossy());
            let kind = entry.file_type()?;
            if kind.is_dir() {
                directories.push((entry.path(), name));
            } else if kind.is_file() && (sharing.payloads || entry.file_name() != files::PAYLOADS) {
                archive.start_file(name, options)?;
                let file = reading::open_regular(&entry.path())?;
                // The log of a running test may grow while it is read.
                let length = file.metadata()?.len();
                io::copy(&mut file.take(length), &mut archive)?;
            }
        }
    }
    archive.finish()?.into_inner().flush()
}

/// Collects what is written and sends it chunk by chunk, waiting for a slow reader.
struct Chunks {
    sender: mpsc::Sender<io::Result<Bytes>>,
    buffer: Vec<u8>,
}

impl Write for Chunks {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.buffer.extend_from_slice(bytes);
        if self.buffer.len() >= CHUNK {
            self.send()?;
        }
        Ok(bytes.len())
    }

    /// Sends the rest.
    fn flush(&mut self) -> io::Result<()> {
        if self.buffer.is_empty() { Ok(()) } else { self.send() }
    }
}

impl Chunks {
    fn send(&mut self) -> io::Result<()> {
        let chunk = Bytes::from(std::mem::take(&mut self.buffer));
        self.sender.blocking_send(Ok(chunk)).map_err(|_| io::Error::from(io::ErrorKind::BrokenPipe))
    }
}
