//! Moments in a cluster's past, as restores, clones and exports name them.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::{Revision, Timestamp};

/// The state that a user asks for. As a string: `latest`, a time in RFC 3339, or a revision.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Moment {
    #[default]
    Latest,
    /// The last state that the cluster had at this time.
    Time(Timestamp),
    Revision(Revision),
}

crate::serde_as_text!(Moment);

/// A revision, and the time at which the cluster had reached it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, derive_more::Display)]
#[display("{} (revision {revision})", rfc3339(self.time))]
pub struct Point {
    pub revision: Revision,
    #[serde(serialize_with = "write_time", deserialize_with = "read_time")]
    pub time: Timestamp,
}

/// A period of which every moment can be restored. Both ends belong to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Span {
    pub from: Point,
    pub to: Point,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not a moment: expected \"latest\", a revision, or a time such as 2026-03-01T14:05:00Z")]
pub struct InvalidMoment(String);

/// `time` in UTC, with as many decimals as it needs.
pub fn rfc3339(time: Timestamp) -> String {
    jiff::Timestamp::from_microsecond(time.as_micros()).unwrap_or(jiff::Timestamp::MAX).to_string()
}

fn parse_time(text: &str) -> Option<Timestamp> {
    text.parse::<jiff::Timestamp>().ok().map(|time| Timestamp::from_micros(time.as_microsecond()))
}

fn write_time<S: Serializer>(time: &Timestamp, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&rfc3339(*time))
}

fn read_time<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Timestamp, D::Error> {
    parse_time(&String::deserialize(deserializer)?).ok_or_else(|| serde::de::Error::custom("expected a time in RFC 3339"))
}

impl FromStr for Moment {
    type Err = InvalidMoment;

    fn from_str(text: &str) -> Result<Self, InvalidMoment> {
        if text == "latest" {
            return Ok(Self::Latest);
        }
        let revision = text.parse().ok().filter(|revision| *revision > 0 && !text.starts_with('+'));
        revision.map(Self::Revision).or_else(|| parse_time(text).map(Self::Time)).ok_or_else(|| InvalidMoment(text.to_owned()))
    }
}

impl fmt::Display for Moment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Latest => f.write_str("latest"),
            Self::Time(time) => f.write_str(&rfc3339(*time)),
            Self::Revision(revision) => revision.fmt(f),
        }
    }
}

impl fmt::Display for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.from == self.to { self.from.fmt(f) } else { write!(f, "{} to {}", self.from, self.to) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn moments_round_trip_as_strings() {
        for text in ["latest", "42", "2026-03-01T14:05:00Z", "2026-03-01T14:05:00.25Z"] {
            assert_eq!(text.parse::<Moment>().expect("a moment").to_string(), text);
        }
        assert_eq!("1970-01-01T01:00:07+01:00".parse(), Ok(Moment::Time(Timestamp::from_secs(7))));
    }

    #[test]
    fn time_without_an_offset_and_revision_zero_are_refused() {
        for text in ["", "0", "-1", "+5", "14:05", "2026-03-01T14:05:00", "10m"] {
            assert_eq!(text.parse::<Moment>(), Err(InvalidMoment(text.to_owned())));
        }
    }
}
