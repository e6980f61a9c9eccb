//! What one cluster must and may hold at each moment. Plain data.
//!
//! Writers only create objects, each with a new name. So a state is a set of names, and it is exact except for writes with an unknown outcome.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use wheelhouse_base::{Moment, Point};

/// docs/operator/backups.md states 100 ms across a change of leader. A starved host also notes a revision late.
const TIME_TOLERANCE: Duration = Duration::from_millis(500);

pub type Names = BTreeSet<String>;

#[derive(Clone, Copy, Debug)]
pub struct Write {
    /// The object is absent before this point.
    pub sent: Point,
    /// It is present from this point on. `None` while the outcome is unknown.
    pub confirmed: Option<Point>,
}

/// A stretch in which objects are only added.
#[derive(Debug)]
struct Epoch {
    from: Point,
    writes: BTreeMap<String, Write>,
    /// The points at which the whole state was read.
    reads: Vec<Point>,
}

#[derive(Debug, Default)]
pub struct History {
    epochs: Vec<Epoch>,
}

/// The least and the most that a state holds.
#[derive(Clone, Debug, Default)]
pub struct Bounds {
    must: Names,
    may: Names,
}

impl Bounds {
    pub fn check(&self, found: &Names) -> Result<(), String> {
        let (lost, foreign) = (&self.must - found, found - &self.may);
        if lost.is_empty() && foreign.is_empty() { Ok(()) } else { Err(format!("it lacks {lost:?}, and should not have {foreign:?}")) }
    }
}

impl History {
    /// Starts over from a state that a restore, a clone or a creation has made.
    pub fn begin(&mut self, at: Point, found: &Names) {
        let writes = found.iter().map(|name| (name.clone(), Write { sent: Point::default(), confirmed: Some(Point::default()) })).collect();
        self.epochs.push(Epoch { from: at, writes, reads: vec![at] });
    }

    pub fn extend(&mut self, writes: Vec<(String, Write)>) {
        self.epochs.last_mut().unwrap().writes.extend(writes);
    }

    /// Notes a read of the whole state. It decides the unknown writes that it has found.
    pub fn read(&mut self, at: Point, found: &Names) {
        let epoch = self.epochs.last_mut().unwrap();
        for (_, write) in epoch.writes.iter_mut().filter(|(name, _)| found.contains(*name)) {
            write.confirmed.get_or_insert(at);
        }
        epoch.reads.push(at);
    }

    pub fn reads(&self) -> impl Iterator<Item = Point> + '_ {
        self.epochs.iter().flat_map(|epoch| epoch.reads.iter().copied())
    }

    /// The points of all confirmed writes and of all reads.
    pub fn points(&self) -> Vec<Point> {
        let writes = self.epochs.iter().flat_map(|epoch| epoch.writes.values().filter_map(|write| write.confirmed));
        writes.filter(|point| *point != Point::default()).chain(self.reads()).collect()
    }

    /// `None` for a moment between two epochs.
    pub fn at(&self, moment: Moment) -> Option<Bounds> {
        let reached = |point: Point, tolerance: Duration| match moment {
            Moment::Latest => true,
            Moment::Revision(revision) => point.revision <= revision,
            Moment::Time(time) => point.time.plus(tolerance) <= time,
        };
        let epoch = self.epochs.iter().rfind(|epoch| reached(epoch.from, TIME_TOLERANCE))?;
        let end = epoch.reads.last()?;
        let is_within = match moment {
            Moment::Latest => true,
            Moment::Revision(revision) => revision <= end.revision,
            Moment::Time(time) => time <= end.time,
        };
        let names = |keep: &dyn Fn(&Write) -> bool| epoch.writes.iter().filter(|(_, write)| keep(write)).map(|(name, _)| name.clone()).collect();
        is_within.then(|| Bounds {
            must: names(&|write| write.confirmed.is_some_and(|confirmed| reached(confirmed, TIME_TOLERANCE))),
            may: names(&|write| reached(write.sent, Duration::ZERO)),
        })
    }
}

#[test]
fn state_is_exact_but_for_unknown_writes() {
    let point = |revision: u64| Point { revision, time: wheelhouse_base::Timestamp::from_secs(revision as i64) };
    let names = |text: &str| text.split_whitespace().map(str::to_owned).collect::<Names>();
    let mut history = History::default();
    history.begin(point(1), &names("old"));
    history.extend(vec![("a".into(), Write { sent: point(5), confirmed: Some(point(5)) }), ("b".into(), Write { sent: point(6), confirmed: None })]);
    history.read(point(9), &names("old a"));
    let fits = |revision, found| history.at(Moment::Revision(revision)).unwrap().check(&names(found)).is_ok();
    assert_eq!([fits(4, "old"), fits(5, "old a"), fits(7, "old a"), fits(7, "old a b")], [true; 4]);
    assert_eq!([fits(4, ""), fits(4, "old a"), fits(5, "old"), fits(5, "old a b")], [false; 4]);
    assert!(history.at(Moment::Revision(10)).is_none());
}
