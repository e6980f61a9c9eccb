//! Reads a TIME argument into a [`Moment`], and prints points of a cluster's past in local time.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use wheelhouse_base::phrases::RESTORABLE_PERIODS;
use wheelhouse_base::{Moment, Point};
use wheelhouse_tenant_types::parse::moment;

/// Resolves local times and ages against the clock, so a slow confirmation does not move the moment.
pub fn parse(text: &str) -> Result<Moment, String> {
    moment(text, Timestamp::now(), local_zone)
}

pub fn describe_point(point: Point) -> String {
    format!("{} (revision {})", describe(Moment::Time(point.time)), point.revision)
}

pub fn describe(moment: Moment) -> String {
    match moment {
        Moment::Latest => "its latest archived state".to_owned(),
        Moment::Revision(revision) => format!("revision {revision}"),
        Moment::Time(time) => Timestamp::from_microsecond(time.as_micros()).map_or_else(|_| moment.to_string(), local),
    }
}

/// Rewrites a refusal that lists periods: one period a line, and all times local, as the user typed them.
pub fn localize_refusal(message: &str) -> String {
    rewrite_refusal(message, local)
}

fn rewrite_refusal(message: &str, show: impl Fn(Timestamp) -> String) -> String {
    let Some((refusal, periods)) = message.split_once(RESTORABLE_PERIODS) else { return message.to_owned() };
    let localize = |word: &str| match word.split_once('Z').and_then(|(time, rest)| Some((format!("{time}Z").parse().ok()?, rest))) {
        Some((time, rest)) => show(time) + rest,
        None => word.to_owned(),
    };
    let (periods, advice) = periods.split_once('\n').map_or((periods, String::new()), |(periods, advice)| (periods, format!("\n{advice}")));
    let message = format!("{refusal}{}\n  {}{advice}", RESTORABLE_PERIODS.trim_end(), periods.replace(", ", "\n  "));
    message.split(' ').map(localize).collect::<Vec<_>>().join(" ")
}

/// A time of the tenant API in the local time zone.
pub fn local_time(time: &str) -> String {
    time.parse().map_or_else(|_| time.to_owned(), local)
}

/// RFC 3339 with the local offset. It keeps the decimals, so that it names the same state when it is passed back as a TIME.
fn local(time: Timestamp) -> String {
    time.display_with_offset(local_zone().unwrap_or(TimeZone::UTC).to_offset(time)).to_string()
}

/// A machine without a time zone is in UTC. A mistyped `TZ` is an error, because UTC would select the wrong hour.
fn local_zone() -> Result<TimeZone, String> {
    match (TimeZone::try_system(), std::env::var("TZ")) {
        (Ok(zone), _) => Ok(zone),
        (Err(_), Ok(name)) if name != "UTC" => Err(format!("time zone TZ={name:?} not found; add an offset, as in 2026-12-25T14:05:00+01:00")),
        (Err(_), _) => Ok(TimeZone::UTC),
    }
}

#[cfg(test)]
mod tests {
    use jiff::tz::Offset;

    use super::*;

    #[test]
    fn refusal_lists_one_local_period_a_line() {
        let refusal = "cannot restore 2026-12-01T00:00:00Z: it is not in the archive; these moments can be restored: 2026-12-02T00:00:00Z (revision 2) to \
                       2026-12-03T00:00:00Z (revision 5), 2026-12-04T00:00:00Z (revision 9)";
        let shown = rewrite_refusal(refusal, |time| time.display_with_offset(Offset::constant(1)).to_string());
        let expected = [
            "cannot restore 2026-12-01T01:00:00+01:00: it is not in the archive; these moments can be restored:",
            "  2026-12-02T01:00:00+01:00 (revision 2) to 2026-12-03T01:00:00+01:00 (revision 5)",
            "  2026-12-04T01:00:00+01:00 (revision 9)",
        ];
        assert_eq!(shown.lines().collect::<Vec<_>>(), expected);
    }
}
