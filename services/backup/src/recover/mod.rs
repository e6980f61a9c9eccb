//! `init --recover`: the first host of a service that is rebuilt from its bucket. It only reads the bucket,
//! except that `--new-ca` changes its owner.
//!
//! The recovery key opens the system cluster's keys, and with them its last archived state. That state is changed so that every cluster is loaded
//! from its own archive on new replicas, and is left in the data directory for the system cluster's first leader.

mod check;
mod new_ca;
mod rehearsal;
mod system_state;

use std::collections::BTreeMap;
use std::fs::{File, OpenOptions};
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use anyhow::{Context, ensure};
use futures::future::BoxFuture;
use futures::{StreamExt, stream};
use wheelhouse_archive::{Archive, Bucket, RecoveryKey, Selection};
use wheelhouse_base::{Clock, ClusterId, HostName, Moment, SystemClock, rfc3339};
use wheelhouse_kinds::fleet::Cluster;
use wheelhouse_pki::{ClusterBundle, SealingKey};
use wheelhouse_runtime::removal::{self, Loss, Removal};

use super::escrow::Escrowed;

pub use check::check;
pub(super) use rehearsal::canonical;
pub use rehearsal::{MARKER as REHEARSAL_MARKER, NOTICE as REHEARSAL_NOTICE, Purpose};
pub use system_state::clusters;
pub(super) use system_state::decode_cluster;

/// In the data directory, until the system cluster has loaded it.
const SEED: &str = "recovered";

/// Clusters whose keys or catalogs are read at once.
const AT_ONCE: usize = 16;

/// An archive, and the key that opens it.
pub struct Recovery {
    location: String,
    bucket: Bucket,
    key: RecoveryKey,
}

/// The first host of the recovered service.
pub struct FirstHost<'a> {
    pub name: &'a HostName,
    pub data_dir: &'a Path,
    pub base_domain: &'a str,
    pub endpoint: &'a str,
}

/// What the first host is created with.
pub struct Prepared {
    /// With that host as its only member.
    pub system: Cluster,
    /// The system cluster's keys.
    pub bundle: ClusterBundle,
    pub operator_key: SealingKey,
    pub is_rehearsal: bool,
    /// Set if the CA is new.
    bucket: Option<Bucket>,
}

impl Prepared {
    /// Makes a new CA the bucket's owner, which the old hosts then refuse to write to. Call it once the host's files have that CA.
    pub async fn take_bucket(&self) -> anyhow::Result<()> {
        let Some(bucket) = &self.bucket else { return Ok(()) };
        let failed = "failed to give the bucket to the new CA; empty the data directory, and recover with --new-ca again";
        bucket.transfer_to(&self.bundle.authority()?.hash()).await.context(failed)?;
        eprintln!("{}", new_ca::NOTICE);
        Ok(())
    }
}

impl Recovery {
    pub fn open(location: &str, key_file: &Path) -> anyhow::Result<Self> {
        Ok(Self { location: location.to_owned(), bucket: open_existing(location)?, key: read_key(key_file)? })
    }

    /// Leaves the system cluster's state as of `at` in the data directory, and prints what returns.
    pub fn prepare<'a>(self, host: FirstHost<'a>, purpose: &'a Purpose, at: Moment) -> BoxFuture<'a, anyhow::Result<Prepared>> {
        Box::pin(prepare(self, host, purpose, at))
    }
}

async fn prepare(Recovery { location, bucket, key }: Recovery, host: FirstHost<'_>, purpose: &Purpose, at: Moment) -> anyhow::Result<Prepared> {
    let system = open_system(&bucket, &location, &key).await?;
    let service = system.service.as_ref().context("the system cluster's keys lack the operator key")?;
    ensure!(host.base_domain == service.base_domain, "kubeconfigs and nodes use the old base domain; pass --base-domain {}", service.base_domain);

    let is_rehearsal = rehearsal::decide(purpose, service, &canonical(&location), host.endpoint)?;

    let archive = Archive::new(bucket.clone(), ClusterId::system(), &system.bundle.archive_keys());
    let past = archive.recall(at, &Selection::default()).await.context("failed to read the system cluster")?;
    let mut escrows = BTreeMap::new();
    for (cluster, opened) in open_all(&bucket, &key).await? {
        match opened {
            Ok(escrowed) => escrows.extend(escrowed.map(|escrowed| (cluster, escrowed))),
            // The system cluster has its own copy of the keys, unless the cluster is seconds old.
            Err(error) => eprintln!("warning: cluster {cluster}: {error:#}"),
        }
    }
    let (mut operator_key, mut bundle) = (operator_key(&service.operator_keys)?, system.bundle.clone());
    let mut recovered = system_state::recover(&past.state, &escrows, &operator_key, host.name, is_rehearsal, SystemClock.now())?;
    if purpose.new_ca {
        (recovered.state, operator_key) = new_ca::replace_keys(&recovered.state, &mut bundle, &operator_key, SystemClock.now())?;
    }

    remove_seed(host.data_dir);
    let seed = Archive::new(Bucket::open(&seed_folder(host.data_dir))?, ClusterId::system(), &system.bundle.archive_keys());
    seed.save(&recovered.state, past.point.time).await.context("failed to write the system cluster's state")?;

    println!("Accounts and the list of clusters return as of {}.", past.point);
    let lines = Vec::from_iter(recovered.clusters.iter().map(|cluster| async {
        let archived = match &cluster.bundle {
            Some(bundle) => last_change(&bucket, bundle).await?,
            None => "its keys are lost".to_owned(),
        };
        anyhow::Ok(format!("  {} ({}){}: {archived}", cluster.name, cluster.id, if cluster.is_adopted { ", adopted" } else { "" }))
    }));
    for line in stream::iter(lines).buffered(AT_ONCE).collect::<Vec<_>>().await {
        println!("{}", line?);
    }
    println!("Later changes are lost. While the archive kept up, those were at most the last 10 s of writes, or a longer upload wait plus 5 s.");
    if !is_rehearsal && host.endpoint != service.endpoint {
        eprintln!("warning: the service was at {}; kubeconfigs and nodes that use that address must be changed", service.endpoint);
    }
    let bucket = purpose.new_ca.then(|| bucket.clone());
    Ok(Prepared { system: recovered.system, bundle, operator_key: operator_key.without_fallback(), is_rehearsal, bucket })
}

/// `recovery-key`: writes a new key, and prints its public half.
pub fn create_key(out: &Path) -> anyhow::Result<()> {
    let key = RecoveryKey::generate();
    let mut file = create_private(out)?;
    file.write_all(key.to_file().as_bytes()).and_then(|()| file.sync_all()).with_context(|| format!("cannot write {}", out.display()))?;
    eprintln!("Wrote {}. Keep it away from the hosts and the bucket, and give the hosts this as --recovery-public-key:", out.display());
    println!("{}", key.public());
    Ok(())
}

pub(super) fn create_private(path: &Path) -> anyhow::Result<File> {
    let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path);
    file.with_context(|| format!("cannot create {} as a new file", path.display()))
}

pub(super) fn seed_folder(data_dir: &Path) -> String {
    data_dir.join(SEED).display().to_string()
}

pub(super) fn remove_seed(data_dir: &Path) {
    if let Err(error) = removal::permit(data_dir, &data_dir.join(SEED), Loss::OwnFiles).and_then(Removal::run) {
        tracing::warn!(%error, folder = seed_folder(data_dir), "failed to remove the recovered state");
    }
}

/// A mistyped folder is not created.
pub(super) fn open_existing(location: &str) -> anyhow::Result<Bucket> {
    ensure!(location.contains("://") || Path::new(location).is_dir(), "{location} is not a folder");
    Ok(Bucket::open(location)?)
}

pub(super) fn read_key(file: &Path) -> anyhow::Result<RecoveryKey> {
    let saved = std::fs::read(file).with_context(|| format!("cannot read {}", file.display()))?;
    let text = wheelhouse_base::text::decode_lossy(&saved);
    text.parse().with_context(|| format!("{} is not a recovery key", file.display()))
}

async fn open_system(bucket: &Bucket, location: &str, key: &RecoveryKey) -> anyhow::Result<Escrowed> {
    Escrowed::open(bucket, &ClusterId::system(), key).await?.with_context(|| format!("{location} holds no archive of a service"))
}

async fn open_all(bucket: &Bucket, key: &RecoveryKey) -> anyhow::Result<Vec<(ClusterId, anyhow::Result<Option<Escrowed>>)>> {
    let opened = stream::iter(bucket.clusters().await?).map(|cluster| async {
        let escrowed = Escrowed::open(bucket, &cluster, key).await;
        (cluster, escrowed)
    });
    Ok(opened.buffered(AT_ONCE).collect().await)
}

fn operator_key(keys: &[[u8; 32]]) -> anyhow::Result<SealingKey> {
    let keys = keys.iter().map(|key| SealingKey::from_bytes(key)).collect::<Result<Vec<_>, _>>()?;
    keys.into_iter().reduce(|key, other| key.with_fallback(&other)).context("the system cluster's keys lack the operator key")
}

async fn last_change(bucket: &Bucket, bundle: &ClusterBundle) -> anyhow::Result<String> {
    let end = Archive::new(bucket.clone(), bundle.cluster.clone(), &bundle.archive_keys()).catalog().await?.end();
    Ok(end.map_or("nothing is archived".to_owned(), |end| {
        format!("last archived change at {}, {} s ago", rfc3339(end.time), SystemClock.now().since(end.time).as_secs())
    }))
}
