//! The flags that name an archive.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use wheelhouse_archive::{CUT_AFTER, RecoveryPublicKey, Retention};
use wheelhouse_base::{ClusterId, Moment};
use wheelhouse_kinds::fleet::cluster::settings::ClusterSettings;
use wheelhouse_kinds::fleet::cluster::settings::table::UPLOAD_WAIT;

#[derive(Clone, Debug, Args)]
pub struct ExportArchive {
    #[command(flatten)]
    pub source: ArchiveSource,
    /// ID of the cluster, unless the archive has only one.
    #[arg(long)]
    pub cluster: Option<ClusterId>,
    /// A time in RFC 3339, a revision, or `latest`.
    #[arg(long, value_name = "MOMENT", default_value = "latest")]
    pub at: Moment,
    /// File to write. It must not exist.
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
}

#[derive(Clone, Debug, Args)]
pub struct VolumeCopies {
    #[command(flatten)]
    pub source: ArchiveSource,
    /// ID of the cluster, unless the archive has only one.
    #[arg(long)]
    pub cluster: Option<ClusterId>,
}

#[derive(Clone, Debug, Args)]
pub struct ArchiveSource {
    /// Location of the archive, as for `run --archive`.
    #[arg(value_name = "URL")]
    pub archive: String,
    /// Recovery key, from `wheelhouse-host recovery-key`.
    #[arg(long, value_name = "FILE")]
    pub key: PathBuf,
}

#[derive(Clone, Debug, Args)]
pub struct ArchiveFlags {
    /// Where to back up all clusters: `s3://BUCKET/PREFIX`, `gs://…`, `az://…` or a folder that all hosts share. Defaults to the service's archive.
    #[arg(long, env = "WHEELHOUSE_ARCHIVE", value_name = "URL")]
    pub archive: Option<String>,
    /// Public half of the recovery key, from `wheelhouse-host recovery-key`. Required with --archive. A newer key of the service overrides it.
    #[arg(long, env = "WHEELHOUSE_RECOVERY_PUBLIC_KEY", value_name = "KEY")]
    pub recovery_public_key: Option<String>,
    /// Days of which every moment can be restored.
    #[arg(long, env = "WHEELHOUSE_ARCHIVE_DAYS", value_name = "DAYS", default_value_t = Retention::default().days)]
    pub archive_days: u32,
    /// Days of which one state each can be restored.
    #[arg(long, env = "WHEELHOUSE_ARCHIVE_DAILY_DAYS", value_name = "DAYS", default_value_t = Retention::default().daily_days)]
    pub archive_daily_days: u32,
    /// S3-compatible endpoints at which tenants may keep a copy of their archive or receive events, besides Amazon S3.
    #[arg(long, env = "WHEELHOUSE_TENANT_BUCKET_ENDPOINTS", value_name = "URL,…", value_delimiter = ',')]
    pub tenant_bucket_endpoints: Vec<String>,
    #[command(flatten)]
    pub timers: Timers,
}

// A wait stays below that of heartbeats, which is six minutes. The setting `uploadWait` has the same range.
#[derive(Clone, Copy, Debug, Args)]
pub struct Timers {
    /// Seconds for which a cluster's changes are collected before an upload, from 1 to 300. Fewer cost more requests, and more can lose more.
    #[arg(long, env = "WHEELHOUSE_ARCHIVE_UPLOAD_SECONDS", value_name = "SECONDS")]
    #[arg(default_value_t = Timers::default().archive_upload_seconds, value_parser = clap::value_parser!(u64).range(1..=300))]
    pub archive_upload_seconds: u64,
    /// Seconds for which audit events are collected before an upload, from 1 to 300. Fewer cost more requests, and more can lose more.
    #[arg(long, env = "WHEELHOUSE_AUDIT_UPLOAD_SECONDS", value_name = "SECONDS")]
    #[arg(default_value_t = Timers::default().audit_upload_seconds, value_parser = clap::value_parser!(u64).range(1..=300))]
    pub audit_upload_seconds: u64,
    /// Seconds after which a write's missing audit event is recovered from its receipt. An event that arrives later is logged twice. An upload
    /// wait of over 5 seconds adds to it.
    #[arg(long, env = "WHEELHOUSE_AUDIT_REPAIR_SECONDS", value_name = "SECONDS")]
    #[arg(default_value_t = Timers::default().audit_repair_seconds, value_parser = clap::value_parser!(u64).range(1..=300))]
    pub audit_repair_seconds: u64,
}

impl Default for Timers {
    /// A healthy replica's audit event is in the bucket after about 6 s.
    fn default() -> Self {
        Self { archive_upload_seconds: CUT_AFTER.as_secs(), audit_upload_seconds: 5, audit_repair_seconds: 10 }
    }
}

impl Timers {
    pub fn archive_upload(self) -> Duration {
        Duration::from_secs(self.archive_upload_seconds)
    }

    pub fn audit_upload(self) -> Duration {
        Duration::from_secs(self.audit_upload_seconds)
    }

    pub fn audit_repair(self) -> Duration {
        Duration::from_secs(self.audit_repair_seconds) + self.audit_upload().saturating_sub(CUT_AFTER)
    }

    /// The timers of one cluster. The system cluster never waits longer than by default, because a recovery finds all clusters and keys through it.
    #[must_use]
    pub fn of_cluster(self, cluster: &ClusterId, settings: &ClusterSettings) -> Self {
        let longest = if cluster.is_system() { CUT_AFTER.as_secs() } else { u64::MAX };
        let own = settings.read(&UPLOAD_WAIT).map(|wait| wait.as_secs());
        let [archive_upload_seconds, audit_upload_seconds] =
            [self.archive_upload_seconds, self.audit_upload_seconds].map(|of_host| own.unwrap_or(of_host).min(longest));
        Self { archive_upload_seconds, audit_upload_seconds, ..self }
    }
}

impl ArchiveFlags {
    /// The location and the key, if there is an archive. An empty value counts as unset, as in an environment file.
    pub fn checked(&self) -> anyhow::Result<Option<(&str, RecoveryPublicKey)>> {
        match [&self.archive, &self.recovery_public_key].map(|flag| flag.as_deref().map(str::trim).filter(|value| !value.is_empty())) {
            [None, None] => Ok(None),
            [Some(location), Some(key)] => Ok(Some((location, key.parse().map_err(|error| anyhow::anyhow!("--recovery-public-key: {error}"))?))),
            [Some(_), None] => anyhow::bail!("--archive needs --recovery-public-key; create one with `wheelhouse-host recovery-key`"),
            [None, Some(_)] => anyhow::bail!("--recovery-public-key needs --archive"),
        }
    }
}
