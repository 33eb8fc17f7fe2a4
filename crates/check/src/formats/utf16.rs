//! Text in UTF-16, as PowerShell writes the output of a program to a file.

use std::io::{self, BufRead, Read};

/// Reads a text in UTF-16 as UTF-8.
pub(super) struct Utf16<R> {
    source: R,
    is_little_endian: bool,
    /// A high surrogate whose low surrogate has not come yet.
    high: Option<u16>,
    /// Decoded bytes that have not been read yet.
    decoded: Vec<u8>,
    given: usize,
}

impl<R> Utf16<R> {
    /// Detects the byte order from the byte order mark, or from the zero byte next to the first
    /// character. `None` if the text is not UTF-16.
    pub(super) fn is_little_endian(beginning: &[u8]) -> Option<bool> {
        match beginning {
            [0xff, 0xfe, ..] => Some(true),
            [0xfe, 0xff, ..] => Some(false),
            [first, 0, ..] if first.is_ascii_graphic() => Some(true),
            [0, first, ..] if first.is_ascii_graphic() => Some(false),
            _ => None,
        }
    }

    pub(super) fn new(source: R, is_little_endian: bool) -> Self {
        Self { source, is_little_endian, high: None, decoded: Vec::new(), given: 0 }
    }
}

impl<R: BufRead> Read for Utf16<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.given == self.decoded.len() {
            (self.given, self.decoded) = (0, Vec::new());
            let mut bytes = Vec::new();
            self.source.by_ref().take(1 << 13).read_to_end(&mut bytes)?;
            let unit = |pair: &[u8]| match pair {
                [low, high] if self.is_little_endian => u16::from_le_bytes([*low, *high]),
                [high, low] => u16::from_be_bytes([*high, *low]),
                // The text ends within a character.
                _ => 0xfffd,
            };
            let mut units: Vec<u16> =
                self.high.take().into_iter().chain(bytes.chunks(2).map(unit)).collect();
            self.high = units.pop_if(|last| !bytes.is_empty() && (0xd800..0xdc00).contains(last));
            let characters = char::decode_utf16(units)
                .map(|character| character.unwrap_or(char::REPLACEMENT_CHARACTER));
            self.decoded = characters.collect::<String>().into_bytes();
            if self.decoded.is_empty() && !bytes.is_empty() {
                return self.read(buffer);
            }
        }
        let count = (&self.decoded[self.given..]).read(buffer)?;
        self.given += count;
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_in_utf_16_is_read_in_either_order_of_bytes() {
        let text = "\u{feff}{:value \"\u{1f600} ü\"}\n".repeat(2_000);
        for is_little_endian in [true, false] {
            let bytes =
                |unit: u16| if is_little_endian { unit.to_le_bytes() } else { unit.to_be_bytes() };
            let bytes: Vec<u8> = text.encode_utf16().flat_map(bytes).collect();
            assert_eq!(Utf16::<&[u8]>::is_little_endian(&bytes), Some(is_little_endian));
            let mut read = String::new();
            Utf16::new(&bytes[..], is_little_endian).read_to_string(&mut read).expect("it is text");
            assert_eq!(read, text);
        }
        assert_eq!(Utf16::<&[u8]>::is_little_endian(b"{:type"), None);
    }
}
