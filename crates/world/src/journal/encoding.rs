//! Encodes records, and the user records inside them, with postcard.

use postcard::ser_flavors::Flavor;
use serde::Serialize;

/// Appends the postcard encoding of a value.
///
/// # Panics
/// If the value has a sequence of unknown length, which postcard can't encode.
#[inline]
pub fn append_encoded(value: &impl Serialize, out: &mut Vec<u8>) {
    postcard::serialize_with_flavor(value, Append(out))
        .expect("a record has no sequence of unknown length");
}

struct Append<'a>(&'a mut Vec<u8>);

impl Flavor for Append<'_> {
    type Output = ();

    /// Most pieces are integers of a few bytes. A fixed-length copy avoids a call to `memcpy`.
    #[inline]
    fn try_extend(&mut self, data: &[u8]) -> postcard::Result<()> {
        match *data {
            [first] => self.0.push(first),
            [first, second] => self.0.extend_from_slice(&[first, second]),
            [first, second, third] => self.0.extend_from_slice(&[first, second, third]),
            _ => self.0.extend_from_slice(data),
        }
        Ok(())
    }

    #[inline]
    fn try_push(&mut self, data: u8) -> postcard::Result<()> {
        self.0.push(data);
        Ok(())
    }

    fn finalize(self) -> postcard::Result<()> {
        Ok(())
    }
}
