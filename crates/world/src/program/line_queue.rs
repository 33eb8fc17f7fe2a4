//! Lines that wait for room in a pipe.

use std::collections::VecDeque;
use std::io::{self, Write};

/// Lines for a pipe that takes them in pieces of any size, each with a value that identifies it.
///
/// A line is kept whole until the pipe has taken all of it. All positions count from the first line
/// that is kept, so no write can move them out of the buffer.
#[derive(Debug)]
pub(crate) struct LineQueue<T> {
    bytes: Vec<u8>,
    /// Where the first line begins in `bytes`.
    start: usize,
    /// How much of the first line the pipe has taken.
    taken: usize,
    lines: VecDeque<Line<T>>,
}

#[derive(Debug)]
struct Line<T> {
    value: T,
    length: usize,
}

impl<T> LineQueue<T> {
    pub(crate) fn new() -> Self {
        Self { bytes: Vec::new(), start: 0, taken: 0, lines: VecDeque::new() }
    }

    /// Appends the line that `write` appends to a buffer.
    pub(crate) fn push(&mut self, value: T, write: impl FnOnce(&mut Vec<u8>)) {
        let length_before = self.bytes.len();
        write(&mut self.bytes);
        self.lines.push_back(Line { value, length: self.bytes.len() - length_before });
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.lines.is_empty()
    }

    /// How many lines the pipe has not taken whole.
    pub(crate) fn len(&self) -> usize {
        self.lines.len()
    }

    /// The bytes that the pipe has not taken.
    pub(crate) fn unwritten(&self) -> &[u8] {
        &self.bytes[self.start + self.taken..]
    }

    /// How much of the first line the pipe has taken.
    pub(crate) fn taken_of_first(&self) -> usize {
        self.taken
    }

    /// Writes once, and calls `each` with every line that the pipe has now taken whole. A full pipe
    /// is not an error.
    pub(crate) fn write_to(
        &mut self,
        pipe: &mut impl Write,
        mut each: impl FnMut(T, &[u8]),
    ) -> io::Result<()> {
        match pipe.write(self.unwritten()) {
            Ok(count) => self.taken += count,
            Err(error)
                if matches!(
                    error.kind(),
                    io::ErrorKind::WouldBlock | io::ErrorKind::Interrupted
                ) => {}
            Err(error) => return Err(error),
        }
        while self.lines.front().is_some_and(|line| line.length <= self.taken) {
            let Some(Line { value, length }) = self.lines.pop_front() else { break };
            each(value, &self.bytes[self.start..][..length]);
            self.start += length;
            self.taken -= length;
        }
        self.drop_taken_lines();
        Ok(())
    }

    /// Empties the queue, and returns the values of the lines not yet written in full.
    pub(crate) fn take(&mut self) -> impl Iterator<Item = T> {
        std::mem::replace(self, Self::new()).lines.into_iter().map(|line| line.value)
    }

    fn drop_taken_lines(&mut self) {
        const KEPT_BYTES: usize = 1 << 20;
        if self.lines.is_empty() {
            self.bytes.clear();
            self.start = 0;
            if self.bytes.capacity() > KEPT_BYTES {
                self.bytes = Vec::new();
            }
        } else if self.start > self.bytes.len() / 2 {
            // Moving the rest costs no more than writing the first half did.
            self.bytes.drain(..self.start);
            self.start = 0;
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    /// A pipe of limited capacity, and the bytes read from it.
    struct Pipe {
        capacity: usize,
        held: VecDeque<u8>,
        read: Vec<u8>,
    }

    impl Pipe {
        fn read(&mut self, count: usize) {
            let count = count.min(self.held.len());
            self.read.extend(self.held.drain(..count));
        }
    }

    impl Write for Pipe {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            let count = bytes.len().min(self.capacity - self.held.len());
            if count == 0 && !bytes.is_empty() {
                return Err(io::ErrorKind::WouldBlock.into());
            }
            self.held.extend(&bytes[..count]);
            Ok(count)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            rng_seed: RngSeed::Fixed(1),
            ..ProptestConfig::with_cases(2000)
        })]
        #[test]
        fn what_goes_in_comes_out_whole_and_in_order_however_little_the_pipe_takes(
            capacity in 1_usize..200,
            steps in prop::collection::vec((prop::option::of(0_usize..300), 0_usize..300), 1..60),
        ) {
            let mut queue = LineQueue::new();
            let mut pipe = Pipe { capacity, held: VecDeque::new(), read: Vec::new() };
            let (mut all, mut lines, mut handed_over) = (Vec::new(), Vec::new(), Vec::new());
            for (pushed, read_count) in steps {
                if let Some(length) = pushed {
                    let number = lines.len();
                    let line = format!("{number}{}\n", "x".repeat(length)).into_bytes();
                    queue.push(number, |bytes| bytes.extend_from_slice(&line));
                    all.extend_from_slice(&line);
                    lines.push(line);
                }
                queue
                    .write_to(&mut pipe, |number, line| handed_over.push((number, line.to_vec())))
                    .expect("the pipe is open");
                let in_pipe = pipe.read.len() + pipe.held.len();
                // A line counts as handed over when its last byte is in the pipe, and no sooner.
                prop_assert_eq!(
                    handed_over.len(),
                    all[..in_pipe].iter().filter(|byte| **byte == b'\n').count()
                );
                prop_assert_eq!(queue.unwritten(), &all[in_pipe..]);
                let kept: usize = lines[handed_over.len()..].iter().map(Vec::len).sum();
                prop_assert!(
                    queue.bytes.len() <= 2 * kept,
                    "{} bytes for {kept}",
                    queue.bytes.len()
                );
                pipe.read(read_count);
            }
            prop_assert!(
                handed_over
                    .iter()
                    .enumerate()
                    .all(|(index, (number, line))| index == *number && *line == lines[index])
            );
            let left: Vec<usize> = queue.take().collect();
            prop_assert_eq!(left, (handed_over.len()..lines.len()).collect::<Vec<_>>());
            prop_assert!(queue.is_empty() && queue.unwritten().is_empty());
            pipe.read(usize::MAX);
            prop_assert!(all.starts_with(&pipe.read));
        }
    }
}
