//! The invariants, and what the user knows. Nothing here calls the planner, the gate or a restore
//! rule: it sees the markers on the disks, the user's requests, and what the user was shown.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use wheelhouse_base::Clock;

use super::super::cloud::DAY;
use super::control_plane::{START, Time};
use super::disk::{Folder, Marker};

/// Of a deleted volume, and of a retained machine.
const RETENTION: i64 = 7 * DAY;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Invariant {
    /// A machine with files leaves its group only if the user gave up each of them, and only once
    /// for each place that the request removed.
    MachineGoesOnlyIfNamed,
    /// Files are erased only seven days after their claim was deleted or their machine retained.
    FilesWaitSevenDays,
    /// The group lists every machine with files, so that a warning can name it.
    FilesAreShown,
    /// A machine is not stopped or deleted while its ready node runs a pod.
    MachineIsDrainedFirst,
    /// A database is evicted only if the user gave up its volume.
    DatabaseIsNotEvicted,
    /// A cancelled roll leaves no cordon, also while a budget allows no eviction.
    CancelledRollEnds,
    /// In the end the group has its size in open nodes, and more only for their files.
    GroupReachesItsSize,
    /// A clone never reads the original's files, nor the original the clone's.
    ClustersShareNoFiles,
    /// A report says "still exists" only of files that do, and "gone" only of those that do not.
    PreviewIsTrue,
    /// An undo of erased files fails, unless it warns that their node has stopped reporting.
    SuccessMeansData,
    /// A database starts on its own files, unless the user deleted its claim and did not undo that.
    DatabaseStartsOnItsFiles,
    /// In the end, files on a machine of the group can be restored, and their database runs.
    FilesComeBack,
}

/// What the user knows of one marker in the original cluster.
pub struct Files {
    pub machine: String,
    pub volume: String,
    /// When their claim was deleted, unless their database has run since.
    deleted_at: Option<i64>,
    /// The user has deleted the only record of them, before the group could read it.
    is_untraceable: bool,
}

pub struct Oracle {
    time: Arc<Time>,
    story: Vec<String>,
    /// Volumes in the order in which the story names them.
    volumes: Vec<String>,
    pub violated: BTreeSet<Invariant>,
    markers: Marker,
    /// Those that have not been erased.
    pub files: BTreeMap<Marker, Files>,
    /// The marker that was last written into a volume of each name.
    pub written: BTreeMap<String, Marker>,
    /// The files that each database must start on.
    pub expected: BTreeMap<&'static str, Marker>,
    /// For files that began as a copy, what it was a copy of.
    originals: BTreeMap<Marker, Marker>,
    /// Machines and volumes.
    given_up: BTreeSet<(String, String)>,
    /// How many more machines with files the user's requests leave no place for.
    allowance: usize,
    retained_at: BTreeMap<String, i64>,
}

impl Oracle {
    pub fn new(time: Arc<Time>) -> Self {
        let (story, volumes, violated, files, written, expected, originals, given_up, retained_at) = Default::default();
        Self { time, story, volumes, violated, markers: 0, files, written, expected, originals, given_up, allowance: 0, retained_at }
    }

    /// Adds a line to the story. It numbers the volumes, whose names contain random uids.
    pub fn tell(&mut self, line: &str) {
        let mut parts = line.split("pvc-");
        let mut told = format!("{:>9} s  {}", self.time.now().as_secs() - START, parts.next().unwrap());
        for (uid, rest) in parts.map(|part| part.split_at(36)) {
            if self.volumes.iter().all(|known| known != uid) {
                self.volumes.push(uid.to_owned());
            }
            told += &format!("pvc-{}{rest}", self.volumes.iter().position(|known| known == uid).unwrap());
        }
        self.story.push(told);
    }

    pub fn story(&self) -> String {
        self.story.join("\n")
    }

    /// Notes a violation, and lets the simulation continue.
    pub fn check(&mut self, invariant: Invariant, holds: bool, what: impl FnOnce() -> String) {
        if !holds {
            self.violated.insert(invariant);
            self.tell(&format!("VIOLATED {invariant:?}: {}", what()));
        }
    }

    /// The user asks for a size that has no place for `excess` machines with these volumes.
    pub fn give_up(&mut self, excess: usize, volumes: impl Iterator<Item = (String, String)>) {
        self.allowance = excess;
        self.given_up.extend(volumes);
    }

    /// The user raises the size, which saves one machine for each new place.
    pub fn take_back(&mut self, places: usize) {
        self.allowance = self.allowance.saturating_sub(places);
    }

    pub fn claim_deleted(&mut self, database: &str, marker: Option<Marker>) {
        self.expected.remove(database);
        if let Some(files) = marker.and_then(|marker| self.files.get_mut(&marker)) {
            files.deleted_at.get_or_insert(self.time.now().as_secs());
        }
    }

    /// The user deletes the Node of a machine that the group does not list with volumes. Only that
    /// Node tied its deleted and its labelled volumes to it.
    pub fn unlisted_node_deleted(&mut self, machine: &str) {
        for files in self.files.values_mut().filter(|files| files.machine == machine) {
            files.is_untraceable |= files.deleted_at.is_some() || !files.volume.starts_with("pvc-");
        }
    }

    /// A database of the original starts. Returns the marker that its volume has from now on.
    pub fn started(&mut self, database: &'static str, machine: &str, volume: &str, found: Option<Marker>) -> Marker {
        self.tell(&format!("{database} starts on {machine} in {volume}, and finds the marker {found:?}"));
        let expected = self.expected.get(database).copied();
        self.check(Invariant::DatabaseStartsOnItsFiles, expected.is_none() || found == expected, || format!("expected {expected:?}"));
        self.check(Invariant::ClustersShareNoFiles, found.is_none_or(|marker| self.files.contains_key(&marker)), || "it is the clone's".into());
        let marker = found.unwrap_or_else(|| self.new_marker());
        self.files.insert(marker, Files { machine: machine.to_owned(), volume: volume.to_owned(), deleted_at: None, is_untraceable: false });
        self.written.insert(volume.to_owned(), marker);
        self.expected.insert(database, marker);
        marker
    }

    /// The same on a volume that was filled from a copy of `original`. Until such a volume has a copy of its own, that one stands for it.
    pub fn started_on_copy(&mut self, database: &'static str, machine: &str, volume: &str, original: Marker) -> Marker {
        self.tell(&format!("{database} finds a copy of the marker {original}"));
        let expected = self.expected.remove(database);
        let is_right = expected.is_none_or(|expected| expected == original || self.originals.get(&expected) == Some(&original));
        self.check(Invariant::DatabaseStartsOnItsFiles, is_right, || format!("expected {expected:?}"));
        let marker = self.started(database, machine, volume, None);
        self.originals.insert(marker, original);
        marker
    }

    /// The same for the clone.
    pub fn started_in_clone(&mut self, database: &str, found: Option<Marker>) -> Marker {
        self.tell(&format!("the clone's {database} starts, and finds the marker {found:?}"));
        self.check(Invariant::ClustersShareNoFiles, found.is_none_or(|marker| !self.files.contains_key(&marker)), || "it is the original's".into());
        found.unwrap_or_else(|| self.new_marker())
    }

    fn new_marker(&mut self) -> Marker {
        self.markers += 1;
        self.tell(&format!("it writes the marker {}", self.markers));
        self.markers
    }

    pub fn evicted(&mut self, database: &str) {
        self.tell(&format!("the group evicts {database}"));
        let files = self.expected.get(database).and_then(|marker| self.files.get(marker));
        self.check(Invariant::DatabaseIsNotEvicted, files.is_none_or(|files| self.is_given_up(files)), || "its volume was not given up".into());
    }

    /// The driver stops or deletes a machine that was part of the group.
    pub fn machine_left(&mut self, machine: &str, is_retained: bool) {
        self.tell(&format!("the group {} {machine}", if is_retained { "retains" } else { "deletes" }));
        if is_retained {
            self.retained_at.insert(machine.to_owned(), self.time.now().as_secs());
        }
        let kept: Vec<_> = self.kept_on(machine).map(|(marker, files)| (*marker, self.is_given_up(files))).collect();
        if !kept.is_empty() {
            let is_named = self.allowance > 0 && kept.iter().all(|(_, is_given_up)| *is_given_up);
            self.check(Invariant::MachineGoesOnlyIfNamed, is_named, || format!("markers, and whether they were given up: {kept:?}"));
            self.allowance = self.allowance.saturating_sub(1);
        }
    }

    pub fn machine_returned(&mut self, machine: &str) {
        self.tell(&format!("the group brings {machine} back"));
        self.retained_at.remove(machine);
    }

    /// The driver deletes a machine. If it cannot stop one, the user was warned that nothing waits.
    pub fn machine_erased(&mut self, machine: &str, can_stop: bool) {
        let has_waited = self.retained_at.remove(machine).is_some_and(|since| since + RETENTION <= self.time.now().as_secs());
        let holds = has_waited || !can_stop || self.kept_on(machine).next().is_none();
        self.check(Invariant::FilesWaitSevenDays, holds, || format!("{machine} is deleted with files"));
        self.files.retain(|_, files| files.machine != machine);
    }

    /// Compares a disk with the files that were on it.
    pub fn inspect(&mut self, machine: &str, folders: &[Folder]) {
        let is_erased = |marker: &Marker| folders.iter().all(|folder| folder.marker != Some(*marker));
        let early: Vec<Marker> = self.kept_on(machine).map(|(marker, _)| *marker).filter(is_erased).collect();
        self.check(Invariant::FilesWaitSevenDays, early.is_empty(), || format!("{machine} has erased the markers {early:?}"));
        let erased: Vec<_> = self.files.extract_if(.., |marker, files| files.machine == machine && is_erased(marker)).collect();
        for (marker, _) in erased {
            self.tell(&format!("{machine} erases the marker {marker}"));
        }
    }

    /// `message` is what a preview or a restore says about the claim that had this marker.
    pub fn reported(&mut self, message: &str, marker: Marker) {
        let says_gone = message.replace("when it is gone", "").contains("is gone") || message.contains("is lost");
        let is_wrong = if self.files.contains_key(&marker) { says_gone } else { message.contains("still exists") };
        self.check(Invariant::PreviewIsTrue, !is_wrong, || format!("about the marker {marker}: {message}"));
    }

    /// The files on a machine, without untraceable ones and deleted ones whose retention has ended.
    pub fn kept_on<'a>(&'a self, machine: &'a str) -> impl Iterator<Item = (&'a Marker, &'a Files)> {
        let now = self.time.now().as_secs();
        let is_kept = move |files: &Files| !files.is_untraceable && files.deleted_at.is_none_or(|at| now < at + RETENTION);
        self.files.iter().filter(move |(_, files)| files.machine == machine && is_kept(files))
    }

    fn is_given_up(&self, files: &Files) -> bool {
        self.given_up.contains(&(files.machine.clone(), files.volume.clone()))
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
