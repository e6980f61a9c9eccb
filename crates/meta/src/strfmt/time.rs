//! Dates, times and durations.

use super::{has_shape, is_decimal};
use crate::duration::GoDuration;

const SECOND: i64 = 1_000_000_000;

/// The abbreviations of each unit, the prefix of its long names, and its nanoseconds.
const UNITS: [(&[&str], &str, i64); 8] = [
    (&["ns"], "nano", 1),
    (&["us", "\u{b5}s"], "micro", 1_000),
    (&["ms"], "milli", 1_000_000),
    (&["s"], "sec", SECOND),
    (&["m"], "min", 60 * SECOND),
    (&["h", "hr"], "hour", 3_600 * SECOND),
    (&["d"], "day", 86_400 * SECOND),
    (&["w", "wk"], "week", 604_800 * SECOND),
];

/// Parses a value of the format `duration`: a Go duration, or any string that contains counts with units, such as `7d` or `3 weeks`.
///
/// In the second form, as in Kubernetes, everything else is ignored (signs and decimal points too) and the sum wraps on overflow.
pub fn parse_duration(text: &str) -> Option<GoDuration> {
    if let Ok(duration) = GoDuration::parse(text) {
        return Some(duration);
    }
    let mut total: Option<i64> = None;
    let mut rest = text;
    while let Some(start) = rest.find(|c: char| c.is_ascii_digit()) {
        let (count, after) = split_while(&rest[start..], |c| c.is_ascii_digit());
        let (unit, after) = split_while(after.trim_ascii_start(), |c| c.is_ascii_alphabetic() || c == '\u{b5}');
        rest = after;
        if unit.is_empty() {
            continue;
        }
        let count: i64 = count.parse().ok()?;
        let unit = unit.to_ascii_lowercase();
        if let Some((_, _, nanos)) = UNITS.into_iter().find(|(short, long, _)| short.contains(&unit.as_str()) || unit.starts_with(long)) {
            total = Some(total.unwrap_or(0).wrapping_add(count.wrapping_mul(nanos)));
        }
    }
    total.map(GoDuration)
}

fn split_while(text: &str, wanted: impl Fn(char) -> bool) -> (&str, &str) {
    text.split_at(text.find(|c| !wanted(c)).unwrap_or(text.len()))
}

pub fn is_date(text: &str) -> bool {
    has_shape(text, "9999-99-99") && text.parse::<jiff::civil::Date>().is_ok()
}

/// RFC 3339, except that any character may start the fraction, the offset has no range, and anything after a second `T` is ignored.
pub fn is_date_time(text: &str) -> bool {
    let mut parts = text.split(['T', 't']);
    parts.next().is_some_and(is_date) && parts.next().and_then(without_zone).is_some_and(is_time)
}

fn without_zone(time: &str) -> Option<&str> {
    time.strip_suffix(['Z', 'z']).or_else(|| time.rsplit_once(['+', '-']).filter(|(_, offset)| has_shape(offset, "99:99")).map(|(time, _)| time))
}

fn is_time(time: &str) -> bool {
    let Some((clock, fraction)) = time.split_at_checked(8) else { return false };
    let in_range = clock.split(':').zip(["23", "59", "59"]).all(|(number, max)| number <= max);
    has_shape(clock, "99:99:99") && in_range && (fraction.is_empty() || fraction.strip_prefix(|c| c != '\n').is_some_and(is_decimal))
}
