//! A file or a pipe that can be read several times.

use std::cell::RefCell;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::rc::Rc;

use tempfile::SpooledTempFile;

/// How many bytes of a pipe are kept in memory. A longer copy moves to a temporary file.
const MEMORY_BYTES: usize = 16 << 20;

/// The bytes of a history. Clones share one position, which [`Input::rewound`] resets.
#[derive(Clone)]
pub(super) struct Input(Rc<RefCell<Bytes>>);

enum Bytes {
    File(File),
    Pipe {
        source: Box<dyn Read>,
        /// What was read so far. If the copy fails, the pipe can still be read once.
        copy: io::Result<SpooledTempFile>,
    },
}

impl Input {
    pub(super) fn file(file: File) -> Self {
        match file.metadata().is_ok_and(|metadata| metadata.is_file()) {
            true => Self(Rc::new(RefCell::new(Bytes::File(file)))),
            false => Self::pipe(file),
        }
    }

    pub(super) fn pipe(source: impl Read + 'static) -> Self {
        let copy = Ok(SpooledTempFile::new(MEMORY_BYTES));
        Self(Rc::new(RefCell::new(Bytes::Pipe { source: Box::new(source), copy })))
    }

    /// The size in bytes; 0 if it is unknown.
    pub(super) fn size(&self) -> u64 {
        match &*self.0.borrow() {
            Bytes::File(file) => file.metadata().map_or(0, |metadata| metadata.len()),
            Bytes::Pipe { .. } => 0,
        }
    }

    /// The input from its beginning.
    pub(super) fn rewound(&self) -> io::Result<Self> {
        match &mut *self.0.borrow_mut() {
            Bytes::File(file) => file.seek(SeekFrom::Start(0))?,
            Bytes::Pipe { copy: Ok(copy), .. } => copy.seek(SeekFrom::Start(0))?,
            Bytes::Pipe { copy: Err(error), .. } => {
                let reason = format!("a second pass needs a temporary copy of the pipe: {error}");
                return Err(io::Error::new(error.kind(), reason));
            }
        };
        Ok(self.clone())
    }
}

impl Read for Input {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match &mut *self.0.borrow_mut() {
            Bytes::File(file) => file.read(buffer),
            Bytes::Pipe { source, copy } => {
                let Ok(file) = copy else { return source.read(buffer) };
                let mut count = file.read(buffer)?;
                if count == 0 {
                    count = source.read(buffer)?;
                    if let Err(error) = file.write_all(&buffer[..count]) {
                        *copy = Err(error);
                    }
                }
                Ok(count)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pipe_is_read_again_from_its_beginning_however_far_it_was_read() {
        let input = Input::pipe(&b"history"[..]);
        input.rewound().unwrap().read_exact(&mut [0; 3]).unwrap();
        for _ in 0..2 {
            assert_eq!(io::read_to_string(input.rewound().unwrap()).unwrap(), "history");
        }
    }
}
