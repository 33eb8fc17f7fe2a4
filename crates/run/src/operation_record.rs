//! How operations are recorded in the journal, in one total order with the messages.

use glomers_check::{Operation, Value};
use glomers_world::journal::{
    Entry, Extension, JournalReadError, JournalReader, Record, append_encoded,
};

/// Appends an operation to `out` in the journal's format, which is its postcard encoding.
pub fn encode(operation: &Operation, out: &mut Vec<u8>) {
    let Operation { index, time_ns, kind, process, f, value, error, extra } = operation;
    append_encoded(&(index, time_ns, kind, process, f), out);
    match value {
        Value::Vector(elements) => append_elements(elements, out),
        value => append_encoded(value, out),
    }
    append_encoded(&(error, extra), out);
}

/// Appends a vector. A read may hold thousands of small integers, which would take postcard most of
/// a simulation's time.
fn append_elements(elements: &[Value], out: &mut Vec<u8>) {
    const VECTOR: u8 = 8;
    const INTEGER: u8 = 2;
    append_encoded(&(VECTOR, elements.len()), out);
    for element in elements {
        let small = element.as_int().and_then(|integer| u16::try_from(integer).ok());
        match small {
            // A zigzag varint: twice the integer, seven bits per byte.
            Some(integer @ 0..64) => out.extend_from_slice(&[INTEGER, (integer << 1) as u8]),
            Some(integer @ 64..8192) => {
                out.extend_from_slice(&[
                    INTEGER,
                    (integer << 1) as u8 | 1 << 7,
                    (integer >> 6) as u8,
                ]);
            }
            _ => append_encoded(element, out),
        }
    }
}

/// Decodes the output of [`encode`]. `sequence` is the entry's number in the journal.
///
/// # Errors
/// When a different version wrote the entry.
pub fn decode(sequence: u64, bytes: &[u8]) -> Result<Operation, RecordError> {
    postcard::from_bytes(bytes).map_err(|source| RecordError::Operation { sequence, source })
}

/// The operation in a record, or why it can't be decoded. `None` for any other record.
pub fn read(record: &Record) -> Option<Result<Operation, RecordError>> {
    let Entry::UserRecord(bytes) = &record.entry else { return None };
    (!Extension::is_tagged(bytes)).then(|| decode(record.sequence, bytes))
}

/// Reads the operations of a journal one after the other.
pub fn operations<R: std::io::Read>(journal: JournalReader<R>) -> Operations<R> {
    Operations { journal }
}

/// The operations of a journal, in their order.
pub struct Operations<R> {
    journal: JournalReader<R>,
}

/// Why the operations of a journal can't be read.
#[derive(Debug, thiserror::Error)]
pub enum RecordError {
    /// The journal itself is damaged from here on, as after a crash.
    #[error(transparent)]
    Journal(#[from] JournalReadError),
    /// An entry is not an operation: a different version wrote it.
    #[error(
        "entry {sequence} of the journal is not an operation that this version can read: {source}"
    )]
    Operation {
        /// Its number in the journal.
        sequence: u64,
        /// Postcard's error.
        source: postcard::Error,
    },
}

impl<R: std::io::Read> Iterator for Operations<R> {
    type Item = Result<Operation, RecordError>;

    fn next(&mut self) -> Option<Self::Item> {
        self.journal.find_map(|record| match record {
            Ok(record) => read(&record),
            Err(error) => Some(Err(error.into())),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_is_what_postcard_writes() {
        let integers =
            [0, -1, 63, 64, 8191, 8192, i64::MAX.into(), i128::from(i64::MAX) + 1, i128::MIN];
        let elements =
            integers.map(Value::Int).into_iter().chain([Value::Nil, vec![1, 200].into()]).collect();
        let operation = Operation::invoke(300, "read", Value::Vector(elements))
            .at(7, 1_000_000)
            .with_error("no");
        let mut bytes = Vec::new();
        encode(&operation, &mut bytes);
        assert_eq!(bytes, postcard::to_stdvec(&operation).unwrap());
        assert_eq!(decode(0, &bytes).unwrap(), operation);
    }

    /// Operations are versioned by the journal's format number. Older readers fail on a new variant
    /// of any of their types, so that needs a new number.
    #[test]
    fn format_1_has_these_variants_and_no_others() {
        let mut bytes = Vec::new();
        encode(&Operation::invoke(0, "x", ()), &mut bytes);
        assert_eq!(bytes, [0, 0, 0, 0, 0, 1, b'x', 0, 0, 0]);
        // The variant is followed by zeros, which decode as zero numbers, empty strings and the
        // first variants of other types.
        let known = |index: usize| -> Vec<u8> {
            let with = |variant: u8| [&bytes[..index], &[variant], &[0; 32]].concat();
            (0..128)
                .filter(|variant| postcard::take_from_bytes::<Operation>(&with(*variant)).is_ok())
                .collect()
        };
        let [kind, process, value] = [known(2), known(3), known(7)];
        assert_eq!((kind.len(), process.len()), (4, 2));
        // The thirteenth variant, an exact number, can't be an empty string.
        assert_eq!(value, (0..12).collect::<Vec<u8>>());
    }
}
