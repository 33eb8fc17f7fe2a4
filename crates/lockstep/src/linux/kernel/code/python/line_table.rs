//! Decodes the three formats in which CPython has mapped bytecode to lines.
//!
//! Each function takes a table and the offset of an instruction in bytes. It returns the distance
//! of the instruction's line from the function's first line, or `None` if it has no line.

/// The change of the line that marks a range without a line in 3.10.
const NO_LINE: i8 = -128;
/// The kinds of entries since 3.11. The lower ones stay on the line.
const ONE_LINE: u8 = 10;
const NO_COLUMNS: u8 = 13;
const LONG: u8 = 14;
const NO_LOCATION: u8 = 15;

/// 3.9: pairs of the distance to the next start of a line, and the change of the line there.
pub(super) fn in_starts(table: &[u8], offset: u64) -> Option<i64> {
    let mut start = 0;
    let mut line = 0;
    for &[distance, change] in table.as_chunks().0 {
        start += u64::from(distance);
        if start > offset {
            break;
        }
        line += i64::from(change.cast_signed());
    }
    Some(line)
}

/// 3.10: pairs of the length of a range, and the change of the line at its start.
pub(super) fn in_ranges(table: &[u8], offset: u64) -> Option<i64> {
    let mut end = 0;
    let mut line = 0;
    for &[length, change] in table.as_chunks().0 {
        let has_line = change.cast_signed() != NO_LINE;
        end += u64::from(length);
        if has_line {
            line += i64::from(change.cast_signed());
        }
        if end > offset {
            return has_line.then_some(line);
        }
    }
    None
}

/// Since 3.11: entries whose first byte alone has the highest bit set. That byte has the entry's
/// kind, and its number of two-byte code units.
pub(super) fn in_locations(table: &[u8], offset: u64) -> Option<i64> {
    let mut end = 0;
    let mut line = 0;
    for entry in table.chunk_by(|_, next| next & 0x80 == 0) {
        let kind = entry[0] >> 3 & 15;
        end += 2 * (u64::from(entry[0] & 7) + 1);
        line += match kind {
            ONE_LINE..NO_COLUMNS => i64::from(kind - ONE_LINE),
            NO_COLUMNS | LONG => signed_varint(&entry[1..])?,
            _ => 0,
        };
        if end > offset {
            return (kind != NO_LOCATION).then_some(line);
        }
    }
    None
}

/// Each byte has six bits, lowest first, and whether more follow. The lowest bit is the sign.
fn signed_varint(bytes: &[u8]) -> Option<i64> {
    let last = bytes.iter().take(6).position(|byte| byte & 64 == 0)?;
    let value =
        bytes[..=last].iter().rev().fold(0, |value, byte| value << 6 | i64::from(byte & 63));
    Some(if value & 1 == 0 { value >> 1 } else { -(value >> 1) })
}
