//! The invitation code that a service generates. Not for API users.

use aws_lc_rs::hmac;

/// 96 bits cannot be guessed, and are short enough to paste.
const CODE_BYTES: usize = 12;

/// Derives the code from the operator key. So every host and tenant API knows it without storing it, and a recovery keeps it.
pub fn generated_code(operator_key: &[u8; 32]) -> String {
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, operator_key), b"invitation code");
    hex::encode(&tag.as_ref()[..CODE_BYTES])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_gives_the_same_code_in_every_release() {
        assert_eq!(generated_code(&[7; 32]), "65cd1c9575fd49c8922e27c4");
        assert_ne!(generated_code(&[8; 32]), generated_code(&[7; 32]));
    }
}
