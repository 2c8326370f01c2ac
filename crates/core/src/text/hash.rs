//! Hashes JSON values, and formats bytes as hexadecimal text.

/// Returns the SHA-256 of a JSON value with sorted keys, in hexadecimal.
pub fn sorted_hash(value: &serde_json::Value) -> String {
    use sha2::{Digest as _, Sha256};
    // `serde_json` sorts the keys of each object, unless a dependency enables the `preserve_order` feature. A test
    // checks for that.
    hex(&Sha256::digest(value.to_string().as_bytes()))
}

/// Formats bytes as lower-case hexadecimal digits.
pub fn hex(bytes: &[u8]) -> String {
    const DIGITS: &[u8; 16] = b"0123456789abcdef";
    let mut digits = vec![0; bytes.len() * 2];
    for at in 0..bytes.len() {
        digits[2 * at] = DIGITS[usize::from(bytes[at] >> 4)];
        digits[2 * at + 1] = DIGITS[usize::from(bytes[at] & 0xf)];
    }
    String::from_utf8(digits).unwrap_or_default()
}
