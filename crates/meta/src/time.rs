//! Times as API objects carry them: UTC, RFC 3339, whole seconds (`Time`) or six digits (`MicroTime`).

use serde_json::Value;
use wheelhouse_base::Timestamp;
pub use wheelhouse_schema::{ApiTime, Layout};

/// The first second of the year 0 and the last of the year 9999. RFC 3339 has four digits for the year.
const MIN_SECONDS: i64 = -62_167_219_200;
const MAX_SECONDS: i64 = 253_402_300_799;

/// `2024-01-01T00:00:00Z`; fractions are cut off, as `metav1.Time` does.
pub fn rfc3339(at: Timestamp) -> String {
    printable(at).format(Layout::Seconds)
}

/// `2024-01-01T00:00:00.000000Z`
pub fn rfc3339_micro(at: Timestamp) -> String {
    printable(at).format(Layout::Micros)
}

/// Times beyond the year 9999 have no RFC 3339 text; the last one that has stands for them.
fn printable(at: Timestamp) -> ApiTime {
    ApiTime { seconds: at.as_secs().clamp(MIN_SECONDS, MAX_SECONDS), nanos: at.as_micros().rem_euclid(1_000_000) as u32 * 1000 }
}

/// Reads either form, with any offset and any number of digits. `None` for anything else.
pub fn parse(text: &str) -> Option<Timestamp> {
    let at = ApiTime::parse(text, Layout::Seconds).ok()?;
    Some(Timestamp::from_micros(at.seconds * 1_000_000 + i64::from(at.nanos / 1000)))
}

/// Reads a time out of an object's field; null and absent are `None`.
pub fn from_json(value: Option<&Value>) -> Option<Timestamp> {
    value.and_then(Value::as_str).and_then(parse)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn times_print_and_parse() {
        let at = Timestamp::from_micros(1_709_164_800_123_456);
        assert_eq!(rfc3339(at), "2024-02-29T00:00:00Z");
        assert_eq!(rfc3339_micro(at), "2024-02-29T00:00:00.123456Z");
        assert_eq!(parse("2024-02-29T01:00:00.123456+01:00"), Some(at));
        assert_eq!(rfc3339(Timestamp::from_micros(-1)), "1969-12-31T23:59:59Z");
        for bad in ["", "yesterday", "2024-01-01", "2024-01-01 00:00:00Z", "2024-01-01T00:00:00"] {
            assert_eq!(parse(bad), None, "{bad}");
        }
    }

    #[test]
    fn iso_8601_forms_that_go_refuses_are_refused() {
        for bad in ["2024-01-01T00:00Z", "2024-01-01T000000Z", "2024-01-01T00:00:00z", "2024-01-01T00:00:00+01", "2024-01-01T00:00:00Z[UTC]"] {
            assert_eq!(parse(bad), None, "{bad}");
        }
    }

    #[test]
    fn last_second_of_9999_parses_and_later_times_print_as_it() {
        assert_eq!(parse("9999-12-31T23:59:59Z"), Some(Timestamp::from_secs(MAX_SECONDS)));
        assert_eq!(rfc3339(Timestamp::from_micros(i64::MAX)), "9999-12-31T23:59:59Z");
        assert_eq!(rfc3339(Timestamp::from_micros(i64::MIN)), "0000-01-01T00:00:00Z");
    }

    proptest! {
        #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn micro_times_round_trip(micros in -62_000_000_000_000_000i64..250_000_000_000_000_000) {
            let at = Timestamp::from_micros(micros);
            prop_assert_eq!(parse(&rfc3339_micro(at)), Some(at));
        }
    }
}
