//! Seeded random numbers that are stable across versions.

use chacha20::ChaCha8Rng;
use chacha20::rand_core::{Rng, SeedableRng};

/// A stream of random numbers, the same on every platform and in every version of this crate.
///
/// The stream is the keystream of ChaCha with 8 rounds (Bernstein 2008), read as little-endian
/// words. Give each consumer its own stream, so that using more numbers from one does not shift
/// another.
///
/// ```
/// use glomers_node::Random;
///
/// let mut latency = Random::derive(42, "latency");
/// let mut loss = Random::derive(42, "loss");
/// assert_ne!(latency.next_u64(), loss.next_u64());
/// assert!(latency.below(6) < 6);
/// ```
#[derive(Debug)]
pub struct Random {
    stream: ChaCha8Rng,
}

/// The copy continues from the same position of the stream.
impl Clone for Random {
    fn clone(&self) -> Self {
        Self { stream: ChaCha8Rng::deserialize_state(&self.stream.serialize_state()) }
    }
}

impl Random {
    /// Creates the stream with this name for a seed.
    ///
    /// The key is the seed, eight zero bytes, and the 128-bit FNV-1a hash of the name.
    pub fn derive(seed: u64, stream_name: &str) -> Self {
        Self::from_words(seed, 0, stream_name)
    }

    /// Derives a new named stream from this one. Consumes two words of this stream.
    #[must_use]
    pub fn fork(&mut self, stream_name: &str) -> Self {
        let (first, second) = (self.next_u64(), self.next_u64());
        Self::from_words(first, second, stream_name)
    }

    fn from_words(first: u64, second: u64, stream_name: &str) -> Self {
        let mut key = [0; 32];
        key[..8].copy_from_slice(&first.to_le_bytes());
        key[8..16].copy_from_slice(&second.to_le_bytes());
        key[16..].copy_from_slice(&fnv1a_128(stream_name.as_bytes()).to_le_bytes());
        Self { stream: ChaCha8Rng::from_seed(key) }
    }

    /// A uniformly distributed `u64`.
    pub fn next_u64(&mut self) -> u64 {
        self.stream.next_u64()
    }

    /// A uniformly distributed number in `0..bound`, without bias. See Lemire, "Fast Random Integer
    /// Generation in an Interval" (2019).
    ///
    /// # Panics
    /// If `bound` is 0.
    pub fn below(&mut self, bound: u64) -> u64 {
        assert!(bound > 0, "the bound must be greater than 0");
        let mut product = u128::from(self.next_u64()) * u128::from(bound);
        if (product as u64) < bound {
            // Reject the few lowest values, which would bias the result, and try again.
            let threshold = bound.wrapping_neg() % bound;
            while (product as u64) < threshold {
                product = u128::from(self.next_u64()) * u128::from(bound);
            }
        }
        (product >> 64) as u64
    }

    /// A uniformly distributed number in `0.0..1.0`. It is a multiple of 2^-53.
    pub fn f64(&mut self) -> f64 {
        const STEP: f64 = 1.0 / (1_u64 << 53) as f64;
        (self.next_u64() >> 11) as f64 * STEP
    }

    /// Returns true with the given probability: never at 0, always at 1.
    pub fn chance(&mut self, probability: f64) -> bool {
        self.f64() < probability
    }

    /// An exponentially distributed number with this mean. Uses the logarithm of `libm`, since the
    /// platform's may differ in the last bit.
    pub fn exponential(&mut self, mean: f64) -> f64 {
        -mean * libm::log(1.0 - self.f64())
    }

    /// Shuffles the items uniformly (Fisher and Yates, in Durstenfeld's form).
    pub fn shuffle<T>(&mut self, items: &mut [T]) {
        for last in (1..items.len()).rev() {
            items.swap(last, self.index(last + 1));
        }
    }

    /// A random item, or `None` if `items` is empty.
    pub fn choose<'a, T>(&mut self, items: &'a [T]) -> Option<&'a T> {
        if items.is_empty() { None } else { Some(&items[self.index(items.len())]) }
    }

    fn index(&mut self, length: usize) -> usize {
        self.below(length as u64) as usize
    }
}

/// The 128-bit FNV-1a hash (RFC 9923).
fn fnv1a_128(bytes: &[u8]) -> u128 {
    const OFFSET_BASIS: u128 = 0x6c62_272e_07bb_0142_62b8_2175_6295_c58d;
    const PRIME: u128 = 0x0000_0000_0100_0000_0000_0000_0000_013b;
    bytes.iter().fold(OFFSET_BASIS, |hash, byte| (hash ^ u128::from(*byte)).wrapping_mul(PRIME))
}

#[cfg(test)]
mod tests;
