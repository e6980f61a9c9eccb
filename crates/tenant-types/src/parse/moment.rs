//! Moments as users type them. The API takes only the absolute forms, which `Moment::from_str` reads: it does not know the user's time zone,
//! and a retried age would name another state. So the CLI and the console resolve the rest here first.

use jiff::civil::{Date, DateTime, Time};
use jiff::tz::{AmbiguousOffset, Offset, TimeZone};
use jiff::{Timestamp, Zoned};
use wheelhouse_base::Moment;
use wheelhouse_base::text::trim;
use wheelhouse_kinds::fleet::cluster::settings::duration;

/// The forms that [`moment`] reads. It is also the error for any other.
pub const MOMENT_HELP: &str = "TIME is a local time (14:05, 14:05:30, \"yesterday 14:05\", \"2026-12-25 14:05\"), the same followed by UTC, a time in RFC \
                        3339, an age (10s, 1h30m, 2d), a revision, or `latest`. A time of day that is later than now means yesterday.";

const TIME_FORMATS: [&str; 2] = ["%H:%M", "%H:%M:%S%.f"];

/// Resolves any form of [`MOMENT_HELP`] against `now`. `zone` is the user's time zone, and is called only for a local time.
pub fn moment(text: &str, now: Timestamp, zone: impl FnOnce() -> Result<TimeZone, String>) -> Result<Moment, String> {
    let text = trim(text);
    if let Ok(moment) = text.parse() {
        return Ok(moment);
    }
    if text == "now" {
        return Ok(Moment::Latest);
    }
    let in_utc = text.strip_suffix(" UTC");
    let zone = || if in_utc.is_some() { Ok(TimeZone::UTC) } else { zone() };
    let text = in_utc.unwrap_or(text);
    let time = if let Some(age) = duration(text.strip_suffix(" ago").unwrap_or(text)) {
        now.checked_sub(age).ok().filter(|time| *time >= Timestamp::UNIX_EPOCH).ok_or("the age is too large")?
    } else if let Some(time) = time_of_day(text) {
        last_occurrence(time, &now.to_zoned(zone()?))?
    } else if let Some(time) = text.strip_prefix("yesterday ").and_then(time_of_day) {
        let now = now.to_zoned(zone()?);
        instant(now.date().yesterday().map_err(|error| error.to_string())?.to_datetime(time), now.time_zone())?
    } else if let Some(time) = date_and_time(text) {
        instant(time, &zone()?)?
    } else {
        return Err(MOMENT_HELP.to_owned());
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
        moment(text, now.parse().expect("a time"), zone).map(|moment| moment.to_string())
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
