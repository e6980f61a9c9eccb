//! Continuous backups: what each revision of a cluster changed, kept in an object store, and any past state read back from it.
//!
//! ```text
//! store ─▶ Timeline (when) ─▶ Archiver ─▶ segments and bases ─▶ Bucket ─▶ Archive::recall ─▶ a past state
//!
//! wheelhouse/1/service                                   which service writes here
//!              watch/canary                              tells hosts that the bucket was emptied
//!              conditional                               created twice, to test conditional writes
//!              probe-<random>/object                     exists while a host tests the bucket
//!              audit/<log>/…                             see `services/audit/log`
//!              volumes/<cluster>/…                       see `repositories.rs`
//!              keys/<cluster>/<time>-<fingerprints>      the cluster's keys, for the recovery key alone
//!              cluster/<cluster>/<run>/base/<point>      the index of a whole state; written after its parts
//!                                     /part/<point>/<n>  its records in key order
//!                                     /log/<point>-<point>   every revision from the first to the last
//!                                     /gap/<point>-<point>   the state at the times in between is unknown
//!                                     /idle/<point>      the run's last state lasted until then
//! ```
//!
//! A *run* is an unbroken stretch of revisions. A new one starts when the store no longer continues the old one: after a restore, or when its
//! history was compacted while the bucket was away.
//!
//! - **Effects, not commands.** A Raft entry needs the `apply` of its day, so segments hold the records that were put and deleted. The Raft log is
//!   shortened without regard to the archive.
//! - **The history is the buffer.** While the bucket works, the store keeps each change until it is uploaded, and writers that outrun the uploads
//!   wait. No write waits for a bucket that is out.
//! - **No lock.** Only applied revisions are uploaded, so two leaders' uploads can overlap but never contradict each other.
//! - **Names carry revisions and times.** One listing answers what can be restored, and every object is authenticated together with its name.
//! - **A digest of the state follows each revision.** It proves that a leader continues this very archive, and that a replay is right.

mod archive;
mod archiver;
mod base_upload;
mod bucket;
mod canary;
mod catalog;
mod changes;
mod clock_jump;
mod codec;
mod counted;
mod envelope;
mod error;
mod escrow;
mod mount;
mod names;
mod objects;
mod pending;
mod probe;
mod recall;
mod recovery_key;
mod repositories;
mod retention;
mod s3;
mod shared_folder;
mod shortened;
mod stall;
mod tenant_bucket;
mod tidy;
mod timeline;
mod uplink;

pub use archive::Archive;
pub use archiver::{Archiver, ArchiverParts, Escrow};
pub use bucket::{AUDIT_FOLDER, Bucket};
pub use canary::BucketWatch;
pub use catalog::Catalog;
pub use codec::{push_sized, read_all, read_sized};
pub use envelope::Envelope;
pub use error::ArchiveError;
pub use escrow::{KeyFiles, Opened};
pub use names::numbers;
pub use objects::{Listed, Objects, OpenError};
pub use pending::{CUT_AFTER, Urgency};
pub use probe::Feature;
pub use recall::{Recalled, Selection};
pub use recovery_key::{InvalidKey, RecoveryKey, RecoveryPublicKey};
pub use repositories::{MANIFEST_PREFIX, Repository, RepositoryListing, ResticFile};
pub use retention::Retention;
pub use shortened::shortened;
pub use tenant_bucket::{TenantBucket, TenantBucketError};
pub use timeline::{Committed, Timeline};
pub use uplink::Uplink;
