//! Finds the end of a string or a collection in JSON, with SIMD comparisons.
//!
//! As in simdjson, a block of bytes becomes a few masks with one bit for each byte. The lowest bit
//! stands for the first byte, so a left shift moves to the next one.

use wide::u8x16;

const LANES: usize = 16;
const BLOCK_BYTES: usize = u64::BITS as usize;

/// Setting this bit turns a square bracket into a brace.
const BRACE_BIT: u8 = b'[' ^ b'{';

/// Most strings end within one vector, which is cheaper to test in place than to pass to `memchr`.
#[inline]
pub fn find_quote_or_backslash(bytes: &[u8]) -> Option<usize> {
    if let Some(lanes) = bytes.first_chunk() {
        let lanes = u8x16::new(*lanes);
        let found = positions(lanes, b'"') | positions(lanes, b'\\');
        if found != 0 {
            return Some(found.trailing_zeros() as usize);
        }
    }
    find_in_long_string(bytes)
}

#[inline(never)]
fn find_in_long_string(bytes: &[u8]) -> Option<usize> {
    memchr::memchr2(b'"', b'\\', bytes)
}

/// The position of the first bracket or brace that closes a collection which `json` did not open.
pub fn find_closing_bracket(json: &[u8]) -> Option<usize> {
    let (mut strings, mut depth) = (Strings::default(), 0_usize);
    for (number, bytes) in json.chunks(BLOCK_BYTES).enumerate() {
        let block = Block::new(bytes);
        let outside = !strings.mask(&block);
        let (opening, closing) = (block.opening & outside, block.closing & outside);
        // Most brackets of managed fields are empty pairs, which do not change the depth.
        let empty = opening & (closing >> 1);
        let mut brackets = (opening | closing) & !(empty | (empty << 1));
        while brackets != 0 {
            let at = brackets.trailing_zeros();
            let is_opening = (opening >> at) & 1 == 1;
            match (depth + 2 * usize::from(is_opening)).checked_sub(1) {
                Some(next) => depth = next,
                None => return Some(number * BLOCK_BYTES + at as usize),
            }
            brackets &= brackets - 1;
        }
    }
    None
}

#[derive(Default)]
struct Block {
    quotes: u64,
    backslashes: u64,
    opening: u64,
    closing: u64,
}

impl Block {
    /// Takes at most [`BLOCK_BYTES`].
    #[inline]
    fn new(bytes: &[u8]) -> Self {
        let mut padded;
        let whole = match bytes.first_chunk() {
            Some(whole) => whole,
            None => {
                padded = [0; BLOCK_BYTES];
                padded[..bytes.len()].copy_from_slice(bytes);
                &padded
            }
        };
        let mut block = Self::default();
        for (number, lanes) in whole.as_chunks::<LANES>().0.iter().enumerate() {
            let (lanes, shift) = (u8x16::new(*lanes), number * LANES);
            let braces = lanes | u8x16::splat(BRACE_BIT);
            block.quotes |= positions(lanes, b'"') << shift;
            block.backslashes |= positions(lanes, b'\\') << shift;
            block.opening |= positions(braces, b'{') << shift;
            block.closing |= positions(braces, b'}') << shift;
        }
        block
    }
}

/// The state of the string, if any, that continues from the previous block.
#[derive(Default)]
struct Strings {
    is_open: bool,
    is_escaped: bool,
}

impl Strings {
    /// Marks the bytes of the next block that are inside strings.
    #[inline]
    fn mask(&mut self, block: &Block) -> u64 {
        let first = u64::from(self.is_escaped);
        let mut escapes = block.backslashes & !first;
        // The second of two backslashes is escaped, and escapes nothing.
        while let doubled @ 1.. = escapes & (escapes << 1) {
            escapes ^= 1 << doubled.trailing_zeros();
        }
        let quotes = block.quotes & !((escapes << 1) | first);
        // A byte is inside after an odd number of quotes.
        let inside = [1, 2, 4, 8, 16, 32].into_iter().fold(quotes ^ u64::from(self.is_open), |parity, shift| parity ^ (parity << shift));
        *self = Self { is_open: inside.leading_zeros() == 0, is_escaped: escapes.leading_zeros() == 0 };
        inside
    }
}

#[inline]
fn positions(lanes: u8x16, byte: u8) -> u64 {
    u64::from(lanes.cmp_eq(u8x16::splat(byte)).move_mask().cast_unsigned())
}

#[cfg(test)]
mod tests {
    use proptest::collection::{btree_map, vec};
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;
    use serde_json::Value;

    use super::*;

    const TEXT: &str = r#"[a;"\\{}\[\]é\n]{0,40}|\\{0,70}|a{0,70}"#;

    fn value() -> impl Strategy<Value = Value> {
        prop_oneof![Just(Value::Null), TEXT.prop_map(Value::from)].prop_recursive(4, 24, 4, |inner| {
            prop_oneof![vec(inner.clone(), 0..4).prop_map(Value::from), btree_map(TEXT, inner, 0..4).prop_map(Value::from_iter)]
        })
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn the_bracket_after_any_value_is_found_at_any_alignment(value in value(), after in TEXT) {
            for spaces in 0..BLOCK_BYTES {
                let open = format!("{}{value}", " ".repeat(spaces));
                let closed = format!("{open}]{after}");
                prop_assert_eq!(find_closing_bracket(open.as_bytes()), None);
                prop_assert_eq!(find_closing_bracket(closed.as_bytes()), Some(open.len()));
                prop_assert_eq!(find_quote_or_backslash(closed.as_bytes()), closed.find(['"', '\\']));
            }
        }
    }
}
