//! Timestamps with the range and the syntax that Go gives them.
//!
//! [`jiff::Timestamp`] ends a day before `9999-12-31T23:59:59Z`, a common way to write "never", and drops the offset that `string()` must print.

use std::fmt;

use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp, civil};
use wheelhouse_meta::time::{ApiTime, Layout};

use crate::error::EvalError;
use crate::value::Value;

/// The first second of year 1 and the last of year 9999.
const MIN_SECONDS: i64 = -62_135_596_800;
const MAX_SECONDS: i64 = 253_402_300_799;

pub const NANOS_PER_SECOND: i128 = 1_000_000_000;
const EPOCH: civil::DateTime = civil::datetime(1970, 1, 1, 0, 0, 0, 0);

/// The Gregorian calendar, weekdays included, repeats after 400 years.
const CYCLE_SECONDS: i64 = 146_097 * 86_400;

/// An instant and the UTC offset that it was written with.
#[derive(Clone, Copy, Debug, Default)]
pub struct DateTime {
    seconds: i64,
    nanos: i32,
    /// Seconds east of UTC.
    offset: i32,
}

impl Value<'_> {
    /// Parses an RFC 3339 timestamp.
    pub fn timestamp(text: &str) -> Option<Self> {
        DateTime::parse(text).map(DateTime::into_value)
    }

    pub(crate) fn date_time(&self) -> Option<DateTime> {
        match self {
            Value::DateTime(at) => Some(*at),
            Value::Timestamp(at) => Some(DateTime::from_nanos(at.as_nanosecond(), 0)),
            _ => None,
        }
    }
}

impl DateTime {
    fn from_nanos(nanos: i128, offset: i32) -> Self {
        let seconds = i64::try_from(nanos.div_euclid(NANOS_PER_SECOND)).unwrap_or(i64::MAX);
        Self { seconds, nanos: nanos.rem_euclid(NANOS_PER_SECOND) as i32, offset }
    }

    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (time, offset) = ApiTime::parse_with_offset(text, Layout::Seconds).ok()?;
        Some(Self { seconds: time.seconds, nanos: time.nanos as i32, offset: offset as i32 })
    }

    fn into_value<'a>(self) -> Value<'a> {
        Timestamp::new(self.seconds, self.nanos).ok().filter(|_| self.offset == 0).map_or(Value::DateTime(self), Value::Timestamp)
    }

    /// Adds nanoseconds and checks the range.
    pub(crate) fn plus<'a>(self, nanos: i128) -> Result<Value<'a>, EvalError> {
        let sum = Self::from_nanos(self.unix_nanos() + nanos, self.offset);
        if (MIN_SECONDS..=MAX_SECONDS).contains(&sum.seconds) { Ok(sum.into_value()) } else { Err(EvalError::other("timestamp overflow")) }
    }

    pub(crate) fn unix_seconds(self) -> i64 {
        self.seconds
    }

    pub(crate) fn unix_nanos(self) -> i128 {
        i128::from(self.seconds) * NANOS_PER_SECOND + i128::from(self.nanos)
    }

    /// Whether this is Go's zero time.
    pub(crate) fn is_zero(self) -> bool {
        self.seconds == MIN_SECONDS && self.nanos == 0
    }

    pub(crate) fn offset_in(self, zone: &TimeZone) -> i32 {
        zone.to_offset(Timestamp::from_second(self.seconds).unwrap_or(Timestamp::MAX)).seconds()
    }

    /// The year at a UTC offset, which can be 10000, and a date that has all the other calendar fields.
    pub(crate) fn local(self, offset: i32) -> (i64, civil::DateTime) {
        let seconds = self.seconds + i64::from(offset);
        let local = EPOCH.saturating_add(SignedDuration::new(seconds.rem_euclid(CYCLE_SECONDS), self.nanos));
        (i64::from(local.year()) + 400 * seconds.div_euclid(CYCLE_SECONDS), local)
    }
}

impl fmt::Display for DateTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (year, local) = self.local(self.offset);
        write!(f, "{year:04}-{:02}-{:02}T{}", local.month(), local.day(), local.time())?;
        let minutes = self.offset.abs() / 60;
        let sign = if self.offset < 0 { '-' } else { '+' };
        if minutes == 0 { f.write_str("Z") } else { write!(f, "{sign}{:02}:{:02}", minutes / 60, minutes % 60) }
    }
}
