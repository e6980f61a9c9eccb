//! The seeds of a randomised test.

use std::ops::Range;

/// The range in `WHEELHOUSE_SEEDS`, such as `100..200`, or else `default`.
pub fn seeds(default: Range<u64>) -> Range<u64> {
    let Ok(text) = std::env::var("WHEELHOUSE_SEEDS") else { return default };
    parse(&text).unwrap_or_else(|| panic!("WHEELHOUSE_SEEDS must be a range of at least one seed, such as 0..100, not {text:?}"))
}

/// Refuses an empty range, with which a test would pass without running.
fn parse(text: &str) -> Option<Range<u64>> {
    let (from, to) = text.split_once("..")?;
    Some(from.parse().ok()?..to.parse().ok()?).filter(|range| !range.is_empty())
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_ranges_with_a_seed_are_accepted() {
        assert_eq!(super::parse("217..218"), Some(217..218));
        for text in ["", "7", "7..7", "9..3", "1..=2", "a..b"] {
            assert_eq!(super::parse(text), None, "{text}");
        }
    }
}
