//! The thread that packs and writes.

use std::io;
use std::path::PathBuf;
use std::sync::mpsc::{Receiver, Sender, SyncSender, channel, sync_channel};
use std::thread::{Builder, JoinHandle};

use super::{Frame, FrameFile, JournalError, Stopped};

/// How many frames may wait for the disk before the world waits too. Bounds the memory of a run on
/// a slow disk.
const WAITING_FRAMES: usize = 16;

/// The recorder thread, and the channel to it. The channel is bounded, so a slow disk slows the run
/// instead of filling memory.
pub(crate) struct Recorder {
    path: PathBuf,
    frames: SyncSender<Frame>,
    spare: Receiver<Vec<u8>>,
    thread: JoinHandle<io::Result<()>>,
}

impl Recorder {
    pub(crate) fn start(path: PathBuf) -> Result<Self, JournalError> {
        let failed = |source| JournalError { path: path.clone(), source };
        let file = FrameFile::create(&path).map_err(failed)?;
        let (frames, waiting) = sync_channel(WAITING_FRAMES);
        let (used, spare) = channel();
        let thread = Builder::new()
            .name("journal".into())
            .spawn(move || write_frames(file, &waiting, &used))
            .map_err(failed)?;
        Ok(Self { path, frames, spare, thread })
    }

    /// A buffer for the next frame.
    pub(crate) fn spare_buffer(&mut self) -> Vec<u8> {
        self.spare.try_recv().unwrap_or_default()
    }

    pub(crate) fn record(&mut self, frame: Frame) -> Result<(), Stopped> {
        self.frames.send(frame).map_err(|_| Stopped)
    }

    /// Waits until everything is written.
    pub(crate) fn finish(self) -> Result<(), JournalError> {
        drop(self.frames);
        let written =
            self.thread.join().unwrap_or_else(|_| Err(io::Error::other("the recorder panicked")));
        written.map_err(|source| JournalError { path: self.path, source })
    }
}

fn write_frames(
    mut file: FrameFile,
    waiting: &Receiver<Frame>,
    used: &Sender<Vec<u8>>,
) -> io::Result<()> {
    for frame in waiting {
        if let Some(buffer) = file.write(frame)? {
            // Fails only if the world is gone, and then the buffer is not needed.
            let _ = used.send(buffer);
        }
    }
    Ok(())
}
