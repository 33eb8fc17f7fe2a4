//! Detects whether a file is plain text, compressed, or in a known but unsupported format.

use std::io::{self, BufRead, BufReader, Chain, Cursor, Read};

use super::utf16::Utf16;
use crate::HistoryError;

/// How many bytes are read first to detect the format.
const BEGINNING_BYTES: usize = 8 << 10;

/// How many bytes of a log are searched for its first operation: Jepsen prints its whole
/// configuration first.
const PREAMBLE_BYTES: usize = 4 << 20;

/// A source with the bytes that were read for format detection put back.
pub(super) type Begun<R> = Chain<Cursor<Vec<u8>>, R>;

/// The text of a file, decompressed if necessary.
pub(super) enum Text<R> {
    Plain(Begun<R>),
    Utf16(Box<BufReader<Utf16<Begun<R>>>>),
    #[cfg(feature = "compressed")]
    Gzip(Box<BufReader<flate2::bufread::MultiGzDecoder<Begun<R>>>>),
    #[cfg(feature = "compressed")]
    Zstd(Box<BufReader<zstd::Decoder<'static, Begun<R>>>>),
}

impl<R: BufRead> Text<R> {
    /// Detects the compression of a file, and decompresses it.
    ///
    /// # Errors
    /// The source cannot be read, or it is in a known but unsupported format.
    pub(super) fn open(mut source: R) -> Result<Self, HistoryError> {
        let mut beginning = Vec::new();
        source.by_ref().take(8).read_to_end(&mut beginning)?;
        let container = beginning.clone();
        let begun = Cursor::new(beginning).chain(source);
        match &container[..] {
            [0x1f, 0x8b, ..] => gzip(begun),
            [0x28, 0xb5, 0x2f, 0xfd, ..] => zstd(begun),
            bytes => match (foreign(bytes), Utf16::<R>::is_little_endian(bytes)) {
                (Some((format, advice)), _) => Err(HistoryError::Foreign { format, advice }),
                (None, Some(is_little_endian)) => {
                    Ok(Self::Utf16(Box::new(BufReader::new(Utf16::new(begun, is_little_endian)))))
                }
                (None, None) => Ok(Self::Plain(begun)),
            },
        }
    }
}

#[cfg(feature = "compressed")]
#[expect(
    clippy::unnecessary_wraps,
    reason = "without the feature there is no decoder, and this is an error"
)]
fn gzip<R: BufRead>(begun: Begun<R>) -> Result<Text<R>, HistoryError> {
    Ok(Text::Gzip(Box::new(BufReader::new(flate2::bufread::MultiGzDecoder::new(begun)))))
}

#[cfg(feature = "compressed")]
fn zstd<R: BufRead>(begun: Begun<R>) -> Result<Text<R>, HistoryError> {
    Ok(Text::Zstd(Box::new(BufReader::new(zstd::Decoder::with_buffer(begun)?))))
}

#[cfg(not(feature = "compressed"))]
fn gzip<R>(_: Begun<R>) -> Result<Text<R>, HistoryError> {
    Err(HistoryError::Foreign {
        format: "a gzip file",
        advice: "decompress it with gunzip, or build glomers-check with the feature `compressed`",
    })
}

#[cfg(not(feature = "compressed"))]
fn zstd<R>(_: Begun<R>) -> Result<Text<R>, HistoryError> {
    Err(HistoryError::Foreign {
        format: "a zstd file",
        advice: "decompress it with unzstd, or build glomers-check with the feature `compressed`",
    })
}

/// Recognizes an unsupported format by its first bytes. Returns its name and advice.
fn foreign(bytes: &[u8]) -> Option<(&'static str, &'static str)> {
    Some(match bytes {
        [b'J', b'E', b'P', b'S', b'E', b'N', ..] => (
            "Jepsen's binary format (test.jepsen)",
            "Jepsen writes the same operations to history.edn in the same directory; check that \
             file or the directory",
        ),
        [0xfd, b'7', b'z', b'X', b'Z', ..] => ("an xz file", "decompress it with unxz"),
        [b'B', b'Z', b'h', ..] => ("a bzip2 file", "decompress it with bunzip2"),
        [b'P', b'K', 3, 4, ..] => ("a zip archive", "unpack it, and check the history file"),
        _ => return None,
    })
}

/// Reads the beginning of a text until `detect` recognizes it, then puts it back without its byte
/// order mark.
///
/// # Errors
/// The source cannot be read.
pub(super) fn beginning<R: BufRead, T>(
    mut text: R,
    detect: impl Fn(&[u8]) -> Option<T>,
) -> io::Result<(Option<T>, Begun<R>)> {
    const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";
    let mut bytes = Vec::new();
    let mut detected = None;
    for limit in [BEGINNING_BYTES, PREAMBLE_BYTES] {
        let missing = limit.saturating_sub(bytes.len()) as u64;
        let count = text.by_ref().take(missing).read_to_end(&mut bytes)?;
        if bytes.starts_with(BYTE_ORDER_MARK) {
            bytes.drain(..BYTE_ORDER_MARK.len());
        }
        detected = detect(&bytes);
        if detected.is_some() || count == 0 {
            break;
        }
    }
    Ok((detected, Cursor::new(bytes).chain(text)))
}

impl<R: BufRead> Read for Text<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self {
            Self::Plain(source) => source.read(buffer),
            Self::Utf16(source) => source.read(buffer),
            #[cfg(feature = "compressed")]
            Self::Gzip(source) => source.read(buffer),
            #[cfg(feature = "compressed")]
            Self::Zstd(source) => source.read(buffer),
        }
    }
}

impl<R: BufRead> BufRead for Text<R> {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        match self {
            Self::Plain(source) => source.fill_buf(),
            Self::Utf16(source) => source.fill_buf(),
            #[cfg(feature = "compressed")]
            Self::Gzip(source) => source.fill_buf(),
            #[cfg(feature = "compressed")]
            Self::Zstd(source) => source.fill_buf(),
        }
    }

    fn consume(&mut self, count: usize) {
        match self {
            Self::Plain(source) => source.consume(count),
            Self::Utf16(source) => source.consume(count),
            #[cfg(feature = "compressed")]
            Self::Gzip(source) => source.consume(count),
            #[cfg(feature = "compressed")]
            Self::Zstd(source) => source.consume(count),
        }
    }
}
