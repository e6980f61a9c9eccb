//! Which repositories a cluster needs, and in which order the others give way to its quota. Pure.

use std::collections::BTreeSet;
use std::time::Duration;

use wheelhouse_archive::RepositoryListing;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::core::persistentvolume::copies::departure::CONTINUES_ANNOTATION;
use wheelhouse_kinds::core::persistentvolume::copies::{CopyId, Mode, Volume};
use wheelhouse_kinds::core::persistentvolumeclaim::backup::volume_name;
use wheelhouse_maintenance::volume_copies::{self as volumes, CLAIMS_PREFIX};
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::{KeyRange, Snapshot};

use super::adoption::Sources;
use super::quota::MAX_FILES;
use super::takes_copies;

/// A repository's volume, and the second of its creation.
type Place = (String, i64);

/// What a cluster's state says about its repositories.
pub(super) struct Needs {
    pub volumes: Vec<Volume>,
    /// The copies of claims that wait, or whose volume has no copy of its own yet.
    pub sources: Sources,
    /// They never go.
    kept: BTreeSet<Place>,
    /// The repositories that claims were filled from.
    restored: BTreeSet<Place>,
    /// The volumes whose data a claim has taken over.
    continued: BTreeSet<String>,
}

/// How much a cluster keeps of what it does not need.
#[derive(Clone, Copy)]
pub(super) struct Limits {
    pub quota: u64,
    /// Since a repository's last write.
    pub retention: Duration,
}

/// Why a repository goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Cause {
    /// Its first copy has failed.
    Failed,
    Expired,
    /// The cluster is over its quota, and the claim has a newer copy.
    Superseded,
    /// The cluster is over twice its quota, and no claim has that volume any more.
    Unclaimed,
}

impl Needs {
    pub fn of(state: &Snapshot, is_scheduled: bool, now: Timestamp) -> Self {
        let volumes = volumes::all(state);
        let (mut sources, mut kept, mut restored, mut continued) = (Sources::default(), BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
        for Volume { mode, copies, .. } in &volumes {
            let is_kept = |id: &&CopyId| (is_scheduled && *mode != Mode::Off) || copies.is_open() || takes_copies(id.repository, now);
            kept.extend(copies.last.as_ref().map(|copy| &copy.id).filter(is_kept).map(place));
        }
        let copied: BTreeSet<&str> = volumes.iter().filter(|volume| volume.copies.last.is_some()).map(|volume| volume.name.as_str()).collect();
        for record in state.records(&KeyRange::prefix(CLAIMS_PREFIX)) {
            let claim = volumes::decode(record);
            if volume_name(&claim).is_none_or(|volume| !copied.contains(volume)) {
                sources.add(&claim);
            }
            restored.extend(CopyId::source_of(&claim).as_ref().map(place));
            continued.extend(claim.annotation(CONTINUES_ANNOTATION).into_iter().flat_map(|names| names.split(',')).map(str::to_owned));
        }
        kept.extend(sources.ids().map(place));
        Self { volumes, sources, kept, restored, continued }
    }

    /// Whether a repository has a copy that must stay, or may be getting an upload.
    pub fn keeps(&self, listing: &RepositoryListing) -> bool {
        // A replica creates a repository just before it records that on the volume.
        let is_uploading = |volume: &Volume| volume.copies.is_open() && volume.copies.repository.is_none_or(|created| listing.created >= created);
        self.kept.contains(&(listing.volume.clone(), listing.created)) || self.volume_of(listing).is_some_and(is_uploading)
    }

    pub fn keeps_copy(&self, id: &CopyId) -> bool {
        self.kept.contains(&place(id))
    }

    /// Whether a repository has a claim's newest copy. That may expire, but never gives way.
    pub fn is_last(&self, listing: &RepositoryListing) -> bool {
        self.volume_of(listing).and_then(|volume| volume.copies.last.as_ref()).is_some_and(|copy| copy.id.repository == listing.created)
    }

    /// The repositories to delete, in that order.
    pub fn surplus<'a>(&self, listed: &'a [RepositoryListing], limits: Limits, now: Timestamp) -> Vec<(Cause, &'a RepositoryListing)> {
        let cause = |listing: &'a RepositoryListing| Some((self.cause(listing, listed, limits.retention, now)?, listing));
        let mut surplus: Vec<_> = listed.iter().filter_map(cause).collect();
        surplus.sort_by_key(|(cause, listing)| (*cause, listing.has_copy(), listing.written));
        let mut bytes: u64 = listed.iter().map(|listing| listing.bytes).sum();
        let mut files: u64 = listed.iter().map(|listing| listing.files).sum();
        surplus.retain(|(cause, listing)| {
            let goes = match cause {
                Cause::Failed | Cause::Expired => true,
                Cause::Superseded => bytes > limits.quota || files > MAX_FILES / 2,
                Cause::Unclaimed => bytes > limits.quota.saturating_mul(2) || files > MAX_FILES / 4 * 3,
            };
            if goes {
                bytes -= listing.bytes;
                files -= listing.files;
            }
            goes
        });
        surplus
    }

    /// `None` for a repository that does not give way.
    fn cause(&self, listing: &RepositoryListing, listed: &[RepositoryListing], retention: Duration, now: Timestamp) -> Option<Cause> {
        let copies = self.volume_of(listing).map(|volume| &volume.copies);
        let has_failed = copies.is_some_and(|copies| copies.failures > 0 && copies.repository == Some(listing.created));
        let is_superseded = || {
            let is_newer = |other: &RepositoryListing| other.volume == listing.volume && other.created > listing.created && other.has_copy();
            listed.iter().any(is_newer)
                || self.continued.contains(&listing.volume)
                || self.restored.contains(&(listing.volume.clone(), listing.created))
        };
        match () {
            () if self.keeps(listing) => None,
            () if now.since(listing.written) > retention => Some(Cause::Expired),
            () if self.is_last(listing) => None,
            () if !listing.has_copy() => Some(if has_failed { Cause::Failed } else { Cause::Superseded }),
            // The newest copy of this claim is incomplete, so an older one may be its only whole one.
            () if copies.is_some_and(|copies| copies.last.is_none()) => None,
            () if is_superseded() => Some(Cause::Superseded),
            () => Some(Cause::Unclaimed),
        }
    }

    fn volume_of(&self, listing: &RepositoryListing) -> Option<&Volume> {
        self.volumes.iter().find(|volume| volume.name == listing.volume)
    }
}

fn place(id: &CopyId) -> Place {
    (id.volume.clone(), id.repository)
}
