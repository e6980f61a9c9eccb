//! Keeps deleted node-disk volumes for a week, so that a restore can bring them back.
//!
//! ```text
//! pvc-<uid> <--> deleted.<stamp>.<cluster>.pvc-<uid> --> erasing.<stamp>.<cluster>.pvc-<uid>
//! ```
//!
//! Each step is one rename in the volumes' directory, so a volume never returns half erased.
//!
//! A stamp counts the milliseconds that agents have run on this node. The wall clock is never read,
//! so setting it erases nothing, and the time that a node is off does not count.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use wheelhouse_kinds::core::persistentvolume::node_disk::is_volume_name;
use wheelhouse_runtime::removal::{self, Loss, Removal};

/// As long as a cluster can be restored to any moment.
const RETENTION: Duration = Duration::from_secs(7 * 24 * 3600);
/// Holds the present stamp. Losing it only lengthens the wait.
const CLOCK_FILE: &str = "deleted.clock";
/// A restart of the agent lengthens the wait by at most this.
const SAVE_INTERVAL: Duration = Duration::from_secs(600);
/// Delay before a failed erasure is retried.
const RETRY: Duration = Duration::from_secs(600);

/// The deleted volumes of one node. All methods block.
pub struct Trash {
    root: PathBuf,
    /// A clone's claims have the original's uids, and a machine may move between the two.
    cluster: String,
    opened: Instant,
    /// The stamp at `opened`.
    base: Duration,
    /// Also serializes the renames.
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    saved: Duration,
    is_mirrored: bool,
    /// By stamp: the entries whose erasure has begun, and when it last failed.
    erasures: BTreeMap<Duration, Option<Duration>>,
}

/// Why a volume was erased.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    Expired,
    DiskPressure,
    /// An earlier attempt was interrupted or has failed.
    Resumed,
}

/// The result of one [`Trash::sweep`].
pub struct Erasure {
    pub volume: String,
    pub cause: Cause,
    pub result: io::Result<()>,
}

#[derive(Clone)]
struct Entry {
    stamp: Duration,
    cluster: String,
    volume: String,
    is_erasing: bool,
}

impl Trash {
    /// `root` holds the volumes, and need not exist. `cluster` is an id without dots or slashes.
    pub fn open(root: &Path, cluster: &str) -> Self {
        let saved = fs::read_to_string(root.join(CLOCK_FILE)).ok().and_then(|text| text.parse().ok()).map(Duration::from_millis);
        let newest = entries(root).unwrap_or_default().last().map(|entry| entry.stamp);
        let base = saved.max(newest).unwrap_or_default();
        Self { root: root.to_owned(), cluster: cluster.to_owned(), opened: Instant::now(), base, state: Mutex::default() }
    }

    /// Moves a volume into the trash. Missing is fine.
    pub fn put(&self, volume: &str) -> io::Result<()> {
        let _renaming = self.state.lock();
        let path = self.root.join(volume);
        // What could never be erased stays, and the user sees why.
        drop(removal::permit(&self.root, &path, Loss::Requested)?);
        let after_newest = entries(&self.root)?.last().map_or(Duration::ZERO, |entry| entry.stamp + Duration::from_millis(1));
        let entry = Entry { stamp: self.now().max(after_newest), cluster: self.cluster.clone(), volume: volume.to_owned(), is_erasing: false };
        match fs::rename(path, entry.path(&self.root)) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            renamed => renamed.and_then(|()| fs::File::open(&self.root)?.sync_all()),
        }
    }

    /// Moves a volume back, if the trash has it.
    pub fn recover(&self, volume: &str) -> io::Result<()> {
        let state = self.state.lock();
        let newest = self.recoverable(&state)?.into_iter().rfind(|entry| entry.volume == volume);
        newest.map_or(Ok(()), |entry| fs::rename(entry.path(&self.root), self.root.join(volume)))
    }

    /// The volumes that can be recovered, newest first.
    pub fn list(&self) -> io::Result<Vec<String>> {
        Ok(self.recoverable(&self.state.lock())?.into_iter().rev().map(|entry| entry.volume).collect())
    }

    /// Erases a volume that is in the trash. Missing is fine.
    pub fn erase(&self, volume: &str) -> io::Result<()> {
        entries(&self.root)?.iter().filter(|entry| entry.volume == volume && entry.cluster == self.cluster).try_for_each(|entry| self.remove(entry))
    }

    /// Notes whether volumes have mirrors next to them, which their owner removes under disk pressure. Erasures and evictions wait for that.
    pub fn set_mirrored(&self, is_mirrored: bool) {
        self.state.lock().is_mirrored = is_mirrored;
    }

    pub fn has_mirrors_on(&self, path: &Path) -> bool {
        self.state.lock().is_mirrored && self.shares_disk_with(path)
    }

    /// Erases the oldest volume that is due, if any. Under disk pressure all are due.
    pub fn sweep(&self, is_disk_short: bool) -> Option<Erasure> {
        self.save_clock();
        let is_disk_short = is_disk_short && !self.state.lock().is_mirrored;
        let mut candidates = self.erasable();
        candidates.sort_by_key(|entry| !entry.is_erasing);
        let entry = candidates.into_iter().next()?;
        let is_expired = self.now().saturating_sub(entry.stamp) >= RETENTION;
        let causes = [(entry.is_erasing, Cause::Resumed), (is_expired, Cause::Expired), (is_disk_short, Cause::DiskPressure)];
        let cause = causes.into_iter().find_map(|(applies, cause)| applies.then_some(cause))?;
        Some(Erasure { result: self.remove(&entry), volume: entry.volume, cause })
    }

    /// Whether sweeping can still free space on the filesystem of `path`.
    pub fn can_free(&self, path: &Path) -> bool {
        let is_mirrored = self.state.lock().is_mirrored;
        self.shares_disk_with(path) && (is_mirrored || !self.erasable().is_empty())
    }

    pub fn shares_disk_with(&self, path: &Path) -> bool {
        matches!((self.root.metadata(), path.metadata()), (Ok(own), Ok(other)) if own.dev() == other.dev())
    }

    fn now(&self) -> Duration {
        self.base + self.opened.elapsed()
    }

    fn recoverable(&self, state: &State) -> io::Result<Vec<Entry>> {
        let mut entries = entries(&self.root)?;
        entries.retain(|entry| !entry.is_erasing && !state.erasures.contains_key(&entry.stamp));
        entries.retain(|entry| entry.cluster == self.cluster && !self.root.join(&entry.volume).exists());
        Ok(entries)
    }

    /// Without those that have just failed, which must delay neither the others nor evictions.
    fn erasable(&self) -> Vec<Entry> {
        let state = self.state.lock();
        let mut entries = entries(&self.root).unwrap_or_default();
        entries.retain(|entry| state.erasures.get(&entry.stamp).copied().flatten().is_none_or(|failed| self.now() >= failed + RETRY));
        entries
    }

    fn remove(&self, entry: &Entry) -> io::Result<()> {
        let path = {
            let mut state = self.state.lock();
            state.erasures.insert(entry.stamp, None);
            let (kept, erasing) = (entry.path(&self.root), Entry { is_erasing: true, ..entry.clone() }.path(&self.root));
            // A full disk may refuse even a rename.
            if fs::rename(&kept, &erasing).is_ok() { erasing } else { kept }
        };
        let removed = removal::permit(&self.root, &path, Loss::Requested).and_then(Removal::run);
        let mut state = self.state.lock();
        state.erasures.remove(&entry.stamp);
        state.erasures.extend(removed.is_err().then(|| (entry.stamp, Some(self.now()))));
        removed
    }

    /// A failed or torn write leaves a smaller number, which is safe.
    fn save_clock(&self) {
        let mut state = self.state.lock();
        let file = self.root.join(CLOCK_FILE);
        if entries(&self.root).is_ok_and(|entries| entries.is_empty()) {
            let _ = fs::remove_file(file);
        } else if self.now() >= state.saved + SAVE_INTERVAL {
            state.saved = self.now();
            let _ = fs::write(file, state.saved.as_millis().to_string());
        }
    }
}

impl Entry {
    fn parse(name: &str) -> Option<Self> {
        let parts: Vec<&str> = name.split('.').collect();
        let [state @ ("deleted" | "erasing"), stamp, cluster, volume] = parts[..] else { return None };
        let stamp = Duration::from_millis(stamp.parse().ok()?);
        let entry = Self { stamp, cluster: cluster.to_owned(), volume: volume.to_owned(), is_erasing: state == "erasing" };
        (is_volume_name(volume) && entry.path(Path::new("")) == Path::new(name)).then_some(entry)
    }

    fn path(&self, root: &Path) -> PathBuf {
        let state = if self.is_erasing { "erasing" } else { "deleted" };
        root.join(format!("{state}.{}.{}.{}", self.stamp.as_millis(), self.cluster, self.volume))
    }
}

/// Oldest first.
fn entries(root: &Path) -> io::Result<Vec<Entry>> {
    let mut entries = Vec::new();
    if root.try_exists()? {
        for found in fs::read_dir(root)? {
            entries.extend(found?.file_name().to_str().and_then(Entry::parse));
        }
    }
    entries.sort_by_key(|entry| entry.stamp);
    Ok(entries)
}
