//! Seeded random numbers, in place of the machine's randomness.

use chacha20::ChaCha8Rng;
use chacha20::rand_core::{Rng as _, SeedableRng};

/// A stream of random numbers. The streams of one seed are independent, so using one doesn't shift
/// another.
#[derive(Debug)]
pub(crate) struct Rng(ChaCha8Rng);

impl Clone for Rng {
    fn clone(&self) -> Rng {
        Rng(ChaCha8Rng::deserialize_state(&self.0.serialize_state()))
    }
}

/// The purpose of a stream.
#[derive(Debug, Clone, Copy)]
#[repr(u64)]
pub(crate) enum Stream {
    /// Which thread gets the turn.
    Schedule,
    /// The program's own randomness: `getrandom`, the random devices, `AT_RANDOM`.
    Program,
    /// The process ids.
    Ids,
    /// Which unsynced data reached the disk before the power failed.
    Disk,
    /// The first ephemeral port.
    Ports = 16,
    /// The latencies of syncs.
    Syncs,
    /// Where in its loop a spinning thread is stopped.
    Spins,
    /// The order of directory entries.
    Listings,
    /// The sites of stalls.
    Stalls,
    /// The moments of the nudges that test the supervisor.
    Nudges,
    /// The steps of the time-stamp counter.
    Counter,
}

impl Rng {
    pub(crate) fn new(seed: u64, stream: Stream) -> Rng {
        let mut generator = ChaCha8Rng::seed_from_u64(seed);
        generator.set_stream(stream as u64);
        Rng(generator)
    }

    /// A number below `bound`, which is not 0.
    pub(crate) fn below(&mut self, bound: usize) -> usize {
        // The high half of the product is as uniform as 64 bits allow.
        ((u128::from(self.0.next_u64()) * bound as u128) >> 64) as usize
    }

    pub(crate) fn next(&mut self) -> u64 {
        self.0.next_u64()
    }

    pub(crate) fn fill(&mut self, bytes: &mut [u8]) {
        self.0.fill_bytes(bytes);
    }
}
