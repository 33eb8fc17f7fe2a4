//! Decodes the few header fields of HTTP/2 that name a request or give a status, by RFC 7541.
//!
//! The decoders of other crates can't be cloned, and each watcher of a run continues from a copy of
//! the state after startup. This one also never keeps the value of another field, such as a token.

use std::collections::VecDeque;

use httlib_huffman::DecoderSpeed;

use super::session::FrameError;

const STATIC_ENTRIES: usize = 61;
/// A dynamic table of 128 KiB has at most this many entries. The default size is 4 KiB.
const MAX_ENTRIES: usize = 4_096;

/// The dynamic table of one direction, the newest entry first. Indices count from there, and an
/// encoder never refers to an entry that it has evicted, so the sizes of entries don't matter.
#[derive(Clone, Default)]
pub(super) struct Table(VecDeque<(Name, Vec<u8>)>);

/// The fields of a header block. An absent one is empty.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Fields {
    pub(super) method: Vec<u8>,
    pub(super) path: Vec<u8>,
    pub(super) status: Vec<u8>,
    pub(super) content_type: Vec<u8>,
    pub(super) grpc_status: Vec<u8>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Name {
    Method,
    Path,
    Status,
    ContentType,
    GrpcStatus,
    Other,
}

/// A string as it is encoded.
struct Literal<'a> {
    bytes: &'a [u8],
    is_huffman: bool,
}

impl Table {
    pub(super) fn decode(&mut self, mut block: &[u8]) -> Result<Fields, FrameError> {
        let mut fields = Fields::default();
        let block = &mut block;
        while let Some(&first) = block.first() {
            // The first bits select one of the representations in section 6.
            let (name, value) = match first {
                0x80.. => self.entry(take_integer(block, 7)?)?,
                0x40.. => {
                    let field = self.take_field(block, 6)?;
                    self.0.push_front(field.clone());
                    self.0.truncate(MAX_ENTRIES);
                    field
                }
                0x20.. => {
                    let _table_size = take_integer(block, 5)?;
                    continue;
                }
                _ => self.take_field(block, 4)?,
            };
            match name {
                Name::Method => fields.method = value,
                Name::Path => fields.path = value,
                Name::Status => fields.status = value,
                Name::ContentType => fields.content_type = value,
                Name::GrpcStatus => fields.grpc_status = value,
                Name::Other => {}
            }
        }
        Ok(fields)
    }

    /// A field with a literal value. The index of its name begins with this many bits.
    fn take_field(&self, block: &mut &[u8], bits: u32) -> Result<(Name, Vec<u8>), FrameError> {
        let name = match take_integer(block, bits)? {
            0 => Name::of(&take_literal(block)?.decode()?),
            index => self.entry(index)?.0,
        };
        let value = take_literal(block)?;
        Ok((name, if name == Name::Other { Vec::new() } else { value.decode()? }))
    }

    /// The first entries are those of the static table in appendix A.
    fn entry(&self, index: usize) -> Result<(Name, Vec<u8>), FrameError> {
        const STATUSES: [&str; 7] = ["200", "204", "206", "304", "400", "404", "500"];
        let (name, value) = match index {
            0 => return Err(FrameError::Unreadable),
            2 => (Name::Method, "GET"),
            3 => (Name::Method, "POST"),
            4 => (Name::Path, "/"),
            5 => (Name::Path, "/index.html"),
            8..=14 => (Name::Status, STATUSES[index - 8]),
            31 => (Name::ContentType, ""),
            1..=STATIC_ENTRIES => (Name::Other, ""),
            _ => {
                let entry = self.0.get(index - STATIC_ENTRIES - 1);
                return entry.cloned().ok_or(FrameError::Unreadable);
            }
        };
        Ok((name, value.into()))
    }
}

impl Name {
    fn of(text: &[u8]) -> Self {
        match text {
            b":method" => Self::Method,
            b":path" => Self::Path,
            b":status" => Self::Status,
            b"content-type" => Self::ContentType,
            b"grpc-status" => Self::GrpcStatus,
            _ => Self::Other,
        }
    }
}

impl Literal<'_> {
    fn decode(&self) -> Result<Vec<u8>, FrameError> {
        if !self.is_huffman {
            return Ok(self.bytes.to_vec());
        }
        let mut text = Vec::new();
        httlib_huffman::decode(self.bytes, &mut text, DecoderSpeed::OneBit)
            .map_err(|_| FrameError::Unreadable)?;
        Ok(text)
    }
}

fn take_literal<'a>(block: &mut &'a [u8]) -> Result<Literal<'a>, FrameError> {
    let is_huffman = matches!(block, [0x80..=0xff, ..]);
    let length = take_integer(block, 7)?;
    let bytes = block.split_off(..length).ok_or(FrameError::Unreadable)?;
    Ok(Literal { bytes, is_huffman })
}

/// An integer that begins in the last bits of a byte. If those are all set, more bytes follow.
fn take_integer(block: &mut &[u8], bits: u32) -> Result<usize, FrameError> {
    let mut take_byte = || block.split_off_first().copied().ok_or(FrameError::Unreadable);
    let mask = (1 << bits) - 1;
    let mut value = usize::from(take_byte()?) & mask;
    if value < mask {
        return Ok(value);
    }
    for shift in [0, 7, 14, 21] {
        let byte = take_byte()?;
        value += usize::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Ok(value);
        }
    }
    Err(FrameError::Unreadable)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decode(table: &mut Table, hex: &str) -> String {
        let digits = hex.replace(' ', "");
        let byte = |index| u8::from_str_radix(&digits[index..index + 2], 16).unwrap();
        let block = Vec::from_iter((0..digits.len()).step_by(2).map(byte));
        let Ok(fields) = table.decode(&block) else { return "unreadable".to_owned() };
        String::from_utf8([fields.method, fields.path, fields.status].concat()).unwrap()
    }

    /// Appendices C.4 and C.6. The responses use a small table, from which they evict entries.
    #[test]
    fn the_examples_of_the_standard_are_decoded() {
        let requests = [
            ("8286 8441 8cf1 e3c2 e5f2 3a6b a0ab 90f4 ff", "GET/"),
            ("8286 84be 5886 a8eb 1064 9cbf", "GET/"),
            ("8287 85bf 4088 25a8 49e9 5ba9 7d7f 8925 a849 e95b b8e8 b4bf", "GET/index.html"),
        ];
        let responses = [
            (
                "4882 6402 5885 aec3 771a 4b61 96d0 7abe 9410 54d4 44a8 2005 9504 0b81 66e0 82a6 \
                 2d1b ff6e 919d 29ad 1718 63c7 8f0b 97c8 e9ae 82ae 43d3",
                "302",
            ),
            ("4883 640e ffc1 c0bf", "307"),
            ("be", "307"),
        ];
        for blocks in [requests, responses] {
            let mut table = Table::default();
            for (block, expected) in blocks {
                assert_eq!(decode(&mut table, block), expected);
            }
        }
    }

    #[test]
    fn a_malformed_block_is_unreadable() {
        for block in ["80", "be", "04 05 2f", "ff ff ff ff ff ff 01", "04 84 ff ff ff ff"] {
            assert_eq!(decode(&mut Table::default(), block), "unreadable", "{block}");
        }
    }
}
