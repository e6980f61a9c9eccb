//! Durations as people write them.

use std::time::Duration;

/// `90s`, `5m`, `8h`, `30d`, or several in a row: `1h30m`. `None` for anything else, and for nothing at all.
pub fn duration(text: &str) -> Option<Duration> {
    let (mut total, mut digits) = (0u64, String::new());
    for letter in text.chars() {
        if letter.is_ascii_digit() {
            digits.push(letter);
            continue;
        }
        let unit = match letter {
            's' => 1,
            'm' => 60,
            'h' => 3_600,
            'd' => 86_400,
            _ => return None,
        };
        total = digits.parse::<u64>().ok()?.checked_mul(unit).and_then(|seconds| total.checked_add(seconds))?;
        digits.clear();
    }
    (digits.is_empty() && total > 0).then(|| Duration::from_secs(total))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn units_add_up_and_nothing_else_counts() {
        let seconds = |text: &str| duration(text).map(|given| given.as_secs());
        assert_eq!(["90s", "5m", "1h30m", "30d"].map(seconds), [Some(90), Some(300), Some(5_400), Some(2_592_000)]);
        assert_eq!(["", "5", "m", "5x", "1h30", "-5m", "0s", "99999999999999999999d"].map(seconds), [None; 8]);
    }
}
