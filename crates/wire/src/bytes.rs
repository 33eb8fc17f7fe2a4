//! What bytes show without any decoding.

/// Whether a write begins with a record of TLS.
pub fn is_encrypted(data: &[u8]) -> bool {
    matches!(data, [20..=23, 3, 0..=4, ..])
}

/// The data without the last byte of each small 32-bit length, which may look like a letter.
pub fn without_lengths(data: &[u8]) -> Vec<u8> {
    let mut text = data.to_vec();
    for (index, bytes) in data.windows(4).enumerate() {
        // A length below 16 and the letter after it look like a larger length.
        let is_text = bytes[2] > 0 && data[..index].ends_with(&[0]);
        if matches!(bytes, [0, 0, 0..16, _]) && !is_text {
            text[index + 3] = 0;
        }
    }
    text
}
