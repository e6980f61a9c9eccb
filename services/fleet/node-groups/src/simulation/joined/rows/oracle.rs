//! What the user was promised. It sees the rows on the disks and the commands' exit codes, and calls none of the product's rules.
//!
//! A volume's content is its newest row. Each row knows the one before it, so a number stands for a whole history.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use wheelhouse_base::Clock;

use super::super::control_plane::START;

pub type Row = usize;

/// A volume that no database has used.
pub const EMPTY: Row = 0;
/// A volume that was filled from the copy of such a one.
pub const EMPTY_COPY: Row = 1;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Invariant {
    /// A pod starts on the rows that its user was promised.
    PodReadsPromisedRows,
    /// After exit code 0, the pod runs on the restored rows, or cannot start without them.
    SuccessMeansRows,
    /// The newest row is on a disk or in a whole copy, unless it was on a dead machine, or the bucket has lost it.
    NoRowIsLost,
    /// A new volume has a copy within minutes.
    VolumeIsCopied,
    /// A restore of a running database's files leaves it running, whatever its exit code.
    RestoreChecksFirst,
    /// Files with the policy Retain go only with a machine that the user has removed.
    RetainedFilesStay,
    /// A deletion ends once its copies can succeed, and an expired cluster leaves no machine.
    NothingIsLeft,
    /// Once all faults are over, the database runs without any restore.
    DatabaseReturns,
}

/// The contents that a database may find.
#[derive(Clone, Debug, Default)]
pub struct Promise {
    pub rows: BTreeSet<Row>,
    /// It had no settled rows at the restored moment, so any content will do.
    pub is_open: bool,
    /// Rows are lost through no fault of the service, or a command has said that it needs a person.
    pub needs_person: bool,
}

/// A database's rows of one moment, and what was added to them since.
#[derive(Clone, Debug)]
pub struct Line {
    pub newest: Row,
    /// Rows that the user has restored onto another volume, so that the old one has them too, or that were only in a copy at that moment.
    pub forks: BTreeSet<Row>,
}

pub struct Oracle {
    clock: Arc<dyn Clock>,
    story: Vec<String>,
    pub violated: BTreeSet<Invariant>,
    /// The row before each row.
    parents: Vec<Row>,
    pub promises: BTreeMap<String, Promise>,
    pub lines: Vec<Line>,
    pub copied: BTreeSet<Row>,
    /// The copies that restores have offered.
    offered: BTreeSet<Row>,
    /// While a restore runs, both the old and the new rows may be in use.
    pub is_restoring: bool,
}

impl Oracle {
    pub fn new(clock: Arc<dyn Clock>) -> Self {
        let (story, violated, promises, lines, copied, offered) = Default::default();
        Self { clock, story, violated, parents: vec![EMPTY; 2], promises, lines, copied, offered, is_restoring: false }
    }

    pub fn tell(&mut self, line: &str) {
        self.story.push(format!("{:>9} s  {line}", self.clock.now().as_secs() - START));
    }

    pub fn story(&self) -> String {
        self.story.join("\n")
    }

    /// Notes a violation, and lets the simulation continue.
    pub fn check(&mut self, invariant: Invariant, holds: bool, what: impl FnOnce() -> String) {
        if !holds && self.violated.insert(invariant) {
            self.tell(&format!("VIOLATED {invariant:?}: {}", what()));
        }
    }

    pub fn promise(&mut self, database: &str) -> &mut Promise {
        self.promises.entry(database.to_owned()).or_default()
    }

    /// The newest row, if the database can have no other content.
    pub fn settled(&self, database: &str) -> Option<Row> {
        let promise = self.promises.get(database).filter(|promise| promise.rows.len() == 1 && !promise.is_open)?;
        promise.rows.first().copied().filter(|row| *row > EMPTY_COPY)
    }

    /// Starts to follow the database's rows. Returns the index of their line.
    pub fn follow(&mut self, database: &str, is_in_copy: bool) -> Option<usize> {
        let newest = self.settled(database)?;
        self.lines.push(Line { newest, forks: BTreeSet::from_iter(is_in_copy.then_some(newest)) });
        Some(self.lines.len() - 1)
    }

    pub fn started(&mut self, database: &str, machine: &str, found: Row) {
        self.tell(&format!("{database} starts on {machine}, and finds row {found}"));
        let promise = self.promise(database).clone();
        self.check(Invariant::PodReadsPromisedRows, promise.allows(found), || format!("{promise:?}"));
        if self.is_restoring {
            self.promise(database).rows.extend(promise.allows(found).then_some(found));
        } else {
            *self.promise(database) = Promise { rows: [found].into(), ..Promise::default() };
        }
    }

    /// Returns the row that follows `last`.
    pub fn write(&mut self, database: &str, last: Row) -> Row {
        let (row, is_restoring) = (self.parents.len(), self.is_restoring);
        self.parents.push(last);
        self.lines.iter_mut().filter(|line| line.newest == last).for_each(|line| line.newest = row);
        let rows = &mut self.promise(database).rows;
        if rows.contains(&last) {
            if rows.len() == 1 && !is_restoring {
                rows.clear();
            }
            rows.insert(row);
        }
        row
    }

    /// The copies of `row` and of the rows before it. A restore or a clone is about to offer them.
    pub fn offer_copies(&mut self, row: Row) -> BTreeSet<Row> {
        let copies: BTreeSet<Row> = self.history(row).chain([EMPTY_COPY]).filter(|row| self.copied.contains(row)).collect();
        for line in self.lines.iter_mut().filter(|line| copies.contains(&line.newest)) {
            line.forks.insert(line.newest);
        }
        copies
    }

    /// Whether `current` has grown from one of `copies` that an earlier restore has offered, so that a repeat must leave it alone.
    pub fn is_repeat(&self, current: Row, copies: &BTreeSet<Row>) -> bool {
        self.history(current).any(|row| copies.contains(&row) && self.offered.contains(&row))
    }

    pub fn note_offered(&mut self, copies: &BTreeSet<Row>) {
        self.offered.extend(copies);
    }

    /// The number of the next row.
    pub fn next_row(&self) -> Row {
        self.parents.len()
    }

    /// What a volume that has `row` now had before the row `since` was written.
    pub fn before(&self, row: Row, since: Row) -> Row {
        self.history(row).find(|row| *row < since).unwrap_or(EMPTY)
    }

    fn history(&self, row: Row) -> impl Iterator<Item = Row> {
        std::iter::successors(Some(row), |row| Some(self.parents[*row])).take_while(|row| *row != EMPTY)
    }
}

impl Promise {
    pub fn allows(&self, row: Row) -> bool {
        self.is_open || self.rows.contains(&row) || (row == EMPTY_COPY && self.rows.contains(&EMPTY))
    }
}

impl Drop for Oracle {
    /// An unexpected response also needs its story.
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("{}", self.story());
        }
    }
}
