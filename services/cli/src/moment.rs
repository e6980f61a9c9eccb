//! Reads a TIME argument into a [`Moment`], and prints points of a cluster's past in local time.

use jiff::civil::{Date, DateTime, Time};
use jiff::tz::{AmbiguousOffset, Offset, TimeZone};
use jiff::{Timestamp, Zoned};
use serde_json::Value;
use wheelhouse_base::Moment;

use crate::output::text;

/// The help text of every command that takes a TIME.
pub const HELP: &str = "TIME is a local time (14:05, 14:05:30, \"yesterday 14:05\", \"2026-12-25 14:05\"), the same followed by UTC, a time in RFC \
                        3339, an age (10s, 1h30m, 2d), a revision, or `latest`. A time of day that is later than now means yesterday.";

/// In a refusal of the service, this precedes a list of periods.
const PERIODS: &str = "these moments can be restored: ";

const TIME_FORMATS: [&str; 2] = ["%H:%M", "%H:%M:%S%.f"];

/// Resolves local times and ages against the clock, so a slow confirmation does not move the moment.
pub fn parse(text: &str) -> Result<Moment, String> {
    resolve(text.trim(), Timestamp::now(), local_zone)
}

/// `{"revision", "time"}` of the tenant API, for people.
pub fn describe_point(point: &Value) -> String {
    format!("{} (revision {})", local_field(point, "time"), text(point, "revision"))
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
    let Some((refusal, periods)) = message.split_once(PERIODS) else { return message.to_owned() };
    let localize = |word: &str| match word.split_once('Z').and_then(|(time, rest)| Some((format!("{time}Z").parse().ok()?, rest))) {
        Some((time, rest)) => show(time) + rest,
        None => word.to_owned(),
    };
    let (periods, advice) = periods.split_once('\n').map_or((periods, String::new()), |(periods, advice)| (periods, format!("\n{advice}")));
    let message = format!("{refusal}{}\n  {}{advice}", PERIODS.trim_end(), periods.replace(", ", "\n  "));
    message.split(' ').map(localize).collect::<Vec<_>>().join(" ")
}

/// A field that holds a time, in the local time zone.
pub fn local_field(item: &Value, field: &str) -> String {
    item[field].as_str().and_then(|time| time.parse().ok()).map_or_else(|| text(item, field), local)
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

fn resolve(text: &str, now: Timestamp, zone: impl FnOnce() -> Result<TimeZone, String>) -> Result<Moment, String> {
    if let Ok(moment) = text.parse() {
        return Ok(moment);
    }
    if text == "now" {
        return Ok(Moment::Latest);
    }
    let in_utc = text.strip_suffix(" UTC");
    let zone = || if in_utc.is_some() { Ok(TimeZone::UTC) } else { zone() };
    let text = in_utc.unwrap_or(text);
    let time = if let Some(age) = wheelhouse_tenant_client::duration(text.strip_suffix(" ago").unwrap_or(text)) {
        now.checked_sub(age).ok().filter(|time| *time >= Timestamp::UNIX_EPOCH).ok_or("the age is too large")?
    } else if let Some(time) = time_of_day(text) {
        last_occurrence(time, &now.to_zoned(zone()?))?
    } else if let Some(time) = text.strip_prefix("yesterday ").and_then(time_of_day) {
        let now = now.to_zoned(zone()?);
        instant(now.date().yesterday().map_err(|error| error.to_string())?.to_datetime(time), now.time_zone())?
    } else if let Some(time) = date_and_time(text) {
        instant(time, &zone()?)?
    } else {
        return Err(HELP.to_owned());
    };
    Ok(Moment::Time(wheelhouse_base::Timestamp::from_micros(time.as_microsecond())))
}

fn time_of_day(text: &str) -> Option<Time> {
    TIME_FORMATS.iter().find_map(|format| Time::strptime(format, text).ok())
}

fn date_and_time(text: &str) -> Option<DateTime> {
    let (date, time) = text.split_once([' ', 'T'])?;
    Some(date.parse::<Date>().ok()?.to_datetime(time_of_day(time)?))
}

/// Today's `time` if the clock has reached it, and otherwise yesterday's.
fn last_occurrence(time: Time, now: &Zoned) -> Result<Timestamp, String> {
    let zone = now.time_zone();
    let today = now.date().to_datetime(time);
    // Instants are compared, because the clock on the wall shows an earlier time again when daylight saving ends.
    let has_passed = zone.to_ambiguous_timestamp(today).earlier().is_ok_and(|first| first <= now.timestamp());
    instant(if has_passed { today } else { today.yesterday().map_err(|error| error.to_string())? }, zone)
}

fn instant(time: DateTime, zone: &TimeZone) -> Result<Timestamp, String> {
    let with = |offset: Offset| offset.to_timestamp(time).map_err(|error| error.to_string());
    let (problem, before, after) = match zone.to_ambiguous_timestamp(time).offset() {
        AmbiguousOffset::Unambiguous { offset } => return with(offset),
        AmbiguousOffset::Fold { before, after } => ("occurs twice", before, after),
        AmbiguousOffset::Gap { before, after } => ("does not exist", before, after),
    };
    let (first, second) = (with(before)?.display_with_offset(before), with(after)?.display_with_offset(after));
    Err(format!("{time} {problem} in your time zone because the clocks change; use {first} or {second}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// In Central European Time. In 2026 its clocks change on 29 March and 25 October.
    fn at(now: &str, text: &str) -> Result<String, String> {
        let zone = || Ok(TimeZone::posix("CET-1CEST,M3.5.0,M10.5.0/3").expect("a valid rule"));
        resolve(text, now.parse().expect("a time"), zone).map(|moment| moment.to_string())
    }

    #[test]
    fn every_form_resolves_to_utc_or_a_revision() {
        for (text, moment) in [
            ("14:05", "2026-12-26T13:05:00Z"),
            ("9:05:30", "2026-12-26T08:05:30Z"),
            ("15:00", "2026-12-26T14:00:00Z"),
            ("15:01", "2026-12-25T14:01:00Z"),
            ("2026-07-01 14:05", "2026-07-01T12:05:00Z"),
            ("2026-12-25T14:05:30.25", "2026-12-25T13:05:30.25Z"),
            ("2026-12-25T14:05:00-05:00", "2026-12-25T19:05:00Z"),
            ("1h30m", "2026-12-26T12:30:00Z"),
            ("2d", "2026-12-24T14:00:00Z"),
            ("2m ago", "2026-12-26T13:58:00Z"),
            ("yesterday 14:05", "2026-12-25T13:05:00Z"),
            ("13:05 UTC", "2026-12-26T13:05:00Z"),
            ("2026-12-24 14:05 UTC", "2026-12-24T14:05:00Z"),
            ("now", "latest"),
            ("1405", "1405"),
            ("latest", "latest"),
        ] {
            assert_eq!(at("2026-12-26T14:00:00Z", text).as_deref(), Ok(moment), "{text}");
        }
    }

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

    #[test]
    fn malformed_times_are_refused() {
        for text in ["", "0", "-5m", "1h30", "25:00", "14:60", "14:05pm", "2026-12-25", "2026-02-30 10:00", "yesterday", "9999999999d"] {
            assert!(at("2026-12-26T14:00:00Z", text).is_err(), "{text}");
        }
    }

    #[test]
    fn repeated_and_skipped_times_are_refused_with_both_readings() {
        for (now, text, readings) in [
            ("2026-12-26T14:00:00Z", "2026-10-25 02:30", "2026-10-25T02:30:00+02:00 or 2026-10-25T02:30:00+01:00"),
            ("2026-10-25T02:10:00+01:00", "02:30", "2026-10-25T02:30:00+02:00 or 2026-10-25T02:30:00+01:00"),
            ("2026-03-29T10:00:00Z", "02:30", "2026-03-29T02:30:00+01:00 or 2026-03-29T02:30:00+02:00"),
        ] {
            assert!(at(now, text).is_err_and(|error| error.ends_with(readings)), "{text} at {now}: {:?}", at(now, text));
        }
    }

    #[test]
    fn yesterday_keeps_its_own_offset() {
        assert_eq!(at("2026-10-25T10:00:00Z", "14:05").as_deref(), Ok("2026-10-24T12:05:00Z"));
    }
}
