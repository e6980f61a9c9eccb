//! A log's objects: their names, and the body that segments and merged objects share.

use std::fmt;

use bytes::{Buf, BufMut, Bytes};
use wheelhouse_archive::{numbers, push_sized, read_all, read_sized};
use wheelhouse_base::Timestamp;

use crate::block::{Block, Times, push_string, read_string, read_time};

pub(crate) const FORMAT: u8 = 1;

/// A place in the chain. A segment without events shares its sequence with its successor, so the number tells them apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Place {
    pub sequence: u64,
    pub number: u64,
}

/// A segment's name. It depends only on the predecessor, so two leaders compete for the same name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Name {
    pub place: Place,
    /// The predecessor's times, by which a search skips it without a download.
    pub previous: Times,
}

/// The name of the segments from `from` up to, but without, `to`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Merged {
    pub from: Place,
    pub to: Place,
    pub times: Times,
    /// When the last of them was written, by the bucket's clock. Retention counts from here.
    pub stored: Timestamp,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Object {
    Segment(Name),
    Merged(Merged),
}

/// How far one spool's records are stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Stream {
    /// 0 for a member that has not sent anything yet.
    pub id: u64,
    pub replica: String,
    pub stored: u64,
    /// The time of its latest event. Without one, a time before its first, or 0.
    pub latest: Timestamp,
    /// It was retired, or its loss is recorded.
    pub ended: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Progress {
    pub streams: Vec<Stream>,
    /// The sequencer that last appended events of its own, and the number of that append.
    pub own: (u64, u64),
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Segment {
    /// The sequence in the name, or a higher one after the bucket lost objects.
    pub first: u64,
    /// Empty in a merged object.
    pub progress: Progress,
    pub blocks: Vec<Block>,
}

impl Name {
    pub(crate) const FIRST: Self = Self { place: Place { sequence: 1, number: 0 }, previous: Times { earliest: EPOCH, latest: EPOCH } };
}

const EPOCH: Timestamp = Timestamp::from_micros(0);

impl Object {
    /// `None` for an object that this build does not know, which is then left alone.
    pub(crate) fn parse(name: &str) -> Option<Self> {
        let time = |micros: u64| Timestamp::from_micros(micros.cast_signed());
        let times = |earliest, latest| Times { earliest: time(earliest), latest: time(latest) };
        let place = |sequence, number| Place { sequence, number };
        let (kind, rest) = name.split_once('/')?;
        let object = match (kind, &numbers(rest)?[..]) {
            ("new", &[sequence @ 1..=u64::MAX, number, earliest, latest]) => {
                Self::Segment(Name { place: place(sequence, number), previous: times(earliest, latest) })
            }
            ("merged", &[from @ 1..=u64::MAX, from_number, to, to_number, earliest, latest, stored]) if from <= to => Self::Merged(Merged {
                from: place(from, from_number),
                to: place(to, to_number),
                times: times(earliest, latest),
                stored: time(stored),
            }),
            _ => return None,
        };
        (object.to_string() == name).then_some(object)
    }

    pub(crate) fn place(&self) -> Place {
        match self {
            Self::Segment(name) => name.place,
            Self::Merged(merged) => merged.from,
        }
    }
}

impl fmt::Display for Object {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let place = |place: Place| format!("{:020}-{:020}", place.sequence, place.number);
        let time = |time: Timestamp| format!("{:020}", time.as_micros().cast_unsigned());
        let times = |times: Times| format!("{}-{}", time(times.earliest), time(times.latest));
        match self {
            Self::Segment(name) => write!(f, "new/{}-{}", place(name.place), times(name.previous)),
            Self::Merged(merged) => write!(f, "merged/{}-{}-{}-{}", place(merged.from), place(merged.to), times(merged.times), time(merged.stored)),
        }
    }
}

impl Segment {
    /// The sequence after its last event.
    pub(crate) fn end(&self) -> u64 {
        self.first + self.blocks.iter().map(|block| u64::from(block.count)).sum::<u64>()
    }

    pub(crate) fn times(&self) -> Times {
        self.blocks.iter().fold(Times::NONE, |times, block| times.union(block.times))
    }

    pub(crate) fn successor(&self, own: Name) -> Name {
        Name { place: Place { sequence: self.end(), number: own.place.number + 1 }, previous: self.times() }
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut out = vec![FORMAT];
        for number in [self.first, self.progress.own.0, self.progress.own.1] {
            out.put_u64(number);
        }
        push_sized(&mut out, |out| {
            for stream in &self.progress.streams {
                out.put_u64(stream.id);
                out.put_u64(stream.stored);
                out.put_i64(stream.latest.as_micros());
                out.put_u8(stream.ended.into());
                push_string(out, &stream.replica);
            }
        });
        self.blocks.iter().for_each(|block| block.encode(&mut out));
        out
    }

    pub(crate) fn decode(mut body: Bytes) -> Option<Self> {
        body.try_get_u8().ok().filter(|format| *format == FORMAT)?;
        let first = body.try_get_u64().ok()?;
        let own = (body.try_get_u64().ok()?, body.try_get_u64().ok()?);
        let streams = read_all(read_sized(&mut body)?, |body| {
            let (id, stored) = (body.try_get_u64().ok()?, body.try_get_u64().ok()?);
            Some(Stream { id, stored, latest: read_time(body)?, ended: body.try_get_u8().ok()? != 0, replica: read_string(body)? })
        })?;
        Some(Self { first, progress: Progress { streams, own }, blocks: read_all(body, Block::decode)? })
    }
}
