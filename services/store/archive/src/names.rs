//! The names of a cluster's objects, relative to its folder. Numbers have 20 digits, so that names sort.

use std::fmt;

use wheelhouse_base::{Point, Revision, Timestamp};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct RunId {
    /// The revision at which the cluster's Raft group was last rebuilt, or 0. A run of a later group supersedes all earlier ones.
    pub founded: Revision,
    pub random: u64,
}

/// A whole state. Two leaders' bases of one point have the same content, so they may overwrite each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Base {
    pub run: RunId,
    pub at: Point,
}

impl Base {
    /// For ordered sets.
    pub(crate) fn key(&self) -> (RunId, Revision, Timestamp) {
        (self.run, self.at.revision, self.at.time)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Segment {
    pub run: RunId,
    pub first: Point,
    pub last: Point,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Name {
    Index(Base),
    Part(Base, usize),
    Segment(Segment),
    /// The state is unknown at the times between the two points, because nothing recorded when the revisions in between were committed.
    Gap(Segment),
    /// The run's last state lasted until this time.
    Idle(Base),
}

/// The numbers of a name such as `7-12`.
pub fn numbers(text: &str) -> Option<Vec<u64>> {
    text.split('-').map(|number| number.parse().ok()).collect()
}

/// Whether a path in the bucket is that of a [`Name::Part`].
pub(crate) fn is_part(path: &str) -> bool {
    path.rsplit('/').nth(2) == Some("part")
}

impl Name {
    /// `None` for an object that this build does not know, which is then left alone.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let point = |revision, micros| {
            Some(Point { revision: i64::try_from(revision).ok().and(Some(revision))?, time: Timestamp::from_micros(i64::try_from(micros).ok()?) })
        };
        let [run, kind, points, rest @ ..] = &text.split('/').collect::<Vec<_>>()[..] else { return None };
        let [founded, random] = numbers(run)?[..] else { return None };
        let run = RunId { founded, random };
        let name = match (*kind, &numbers(points)?[..], rest) {
            ("base", &[revision, time], []) => Self::Index(Base { run, at: point(revision, time)? }),
            ("part", &[revision, time], [number]) => Self::Part(Base { run, at: point(revision, time)? }, number.parse().ok()?),
            ("log", &[first, from, last, to], []) if first <= last => {
                Self::Segment(Segment { run, first: point(first, from)?, last: point(last, to)? })
            }
            ("gap", &[first, from, last, to], []) if first < last => Self::Gap(Segment { run, first: point(first, from)?, last: point(last, to)? }),
            ("idle", &[revision, time], []) => Self::Idle(Base { run, at: point(revision, time)? }),
            _ => return None,
        };
        (name.to_string() == text).then_some(name)
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let point = |at: &Point| format!("{:020}-{:020}", at.revision, at.time.as_micros());
        let run = match self {
            Self::Index(base) | Self::Part(base, _) | Self::Idle(base) => base.run,
            Self::Segment(segment) | Self::Gap(segment) => segment.run,
        };
        write!(f, "{:020}-{:020}/", run.founded, run.random)?;
        match self {
            Self::Index(base) => write!(f, "base/{}", point(&base.at)),
            Self::Part(base, number) => write!(f, "part/{}/{number:06}", point(&base.at)),
            Self::Segment(segment) => write!(f, "log/{}-{}", point(&segment.first), point(&segment.last)),
            Self::Gap(gap) => write!(f, "gap/{}-{}", point(&gap.first), point(&gap.last)),
            Self::Idle(idle) => write!(f, "idle/{}", point(&idle.at)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_round_trip_and_foreign_ones_are_ignored() {
        let (run, at) = (RunId { founded: 0, random: u64::MAX }, Point { revision: 7, time: Timestamp::from_secs(1) });
        let index = Name::Index(Base { run, at });
        assert_eq!(index.to_string(), "00000000000000000000-18446744073709551615/base/00000000000000000007-00000000000001000000");
        let segment = Segment { run, first: at, last: Point { revision: 8, ..at } };
        for name in [index, Name::Part(Base { run, at }, 3), Name::Segment(segment), Name::Gap(segment), Name::Idle(Base { run, at })] {
            assert_eq!(Name::parse(&name.to_string()), Some(name));
            assert_eq!(Name::parse(&format!("{name}.copy")), None);
        }
        assert_eq!(Name::parse("0-1/base/7-1"), None);
    }
}
