//! Each log's last sequence, kept outside the bucket in `spool/REPLICA/head-LOG`.
//!
//! A bucket that is put back to an earlier state looks whole, and a new leader would use its lost
//! sequences again. So a leader notes each sequence before it is delivered, and the next one asks
//! the members. A Raft write for each segment would keep clusters awake. The file is not synced: a
//! missing or earlier number only leaves the detection to the spools.

use std::fs::{self, DirEntry, File};
use std::io::{self, Write};
use std::path::PathBuf;

use futures::future::join_all;
use tokio::task::spawn_blocking;
use wheelhouse_audit_log::LogId;
use wheelhouse_backup::Id;
use wheelhouse_kinds::fleet::ControlPlaneReplica;
use wheelhouse_runtime::ignore_not_found;

use crate::{HostAudit, Leading};

const PREFIX: &str = "head-";

impl Leading {
    pub(super) fn note_head(&self, log: &LogId, sequence: u64) {
        let path = self.host.head_file(&self.replica.id, log);
        let write = || {
            path.parent().map_or(Ok(()), fs::create_dir_all)?;
            // With a fixed width the file is overwritten in place, also on a full disk.
            File::options().write(true).create(true).truncate(false).open(&path)?.write_all(format!("{sequence:020}").as_bytes())
        };
        if let Err(error) = write() {
            tracing::debug!(%log, %error, "failed to note an audit log's last sequence");
        }
    }

    /// The highest among the members that answer.
    pub(super) async fn members_head(&self, log: &LogId) -> u64 {
        let members = self.members();
        let calls: Vec<_> = members.values().map(|at| self.head_at(log, at)).collect();
        join_all(calls).await.into_iter().flatten().max().unwrap_or(0)
    }
}

impl HostAudit {
    pub(super) fn noted_head(&self, replica: &Id, log: &LogId) -> Option<u64> {
        fs::read_to_string(self.head_file(replica, log)).ok()?.parse().ok()
    }

    /// The logs of which a replica has noted a head.
    pub(super) async fn logs_with_heads(&self, replica: &Id) -> io::Result<Vec<LogId>> {
        let folder = self.heads_folder(replica);
        let log = |entry: DirEntry| entry.file_name().to_str()?.strip_prefix(PREFIX)?.parse().ok();
        ignore_not_found(spawn_blocking(move || fs::read_dir(folder).map(|entries| entries.flatten().filter_map(log).collect())).await?)
    }

    pub(super) async fn remove_head(&self, replica: &Id, log: &LogId) -> io::Result<()> {
        let path = self.head_file(replica, log);
        ignore_not_found(spawn_blocking(move || fs::remove_file(path)).await?)
    }

    fn head_file(&self, replica: &Id, log: &LogId) -> PathBuf {
        self.heads_folder(replica).join(format!("{PREFIX}{log}"))
    }

    fn heads_folder(&self, replica: &Id) -> PathBuf {
        self.spool_folder(&ControlPlaneReplica::object_name(&replica.cluster, replica.replica))
    }
}
