//! `export-archive`: one moment of a cluster as an etcd snapshot, from a bucket alone.

use std::io::Write;
use std::path::Path;

use anyhow::{Context, bail, ensure};
use futures::future::BoxFuture;
use wheelhouse_archive::{Archive, Bucket, Selection};
use wheelhouse_base::ClusterId;
use wheelhouse_etcd_file::{SnapshotFile, Translated};
use wheelhouse_kinds::registry::{Profile, Registry};
use wheelhouse_maintenance::etcd_snapshot::{Export, Exported};
use wheelhouse_mvcc::Snapshot;
use wheelhouse_objects::resource::Catalogue;
use wheelhouse_objects::version::minor_of;

use crate::escrow::Escrowed;
use crate::flags::{ArchiveSource, ExportArchive};
use crate::own_bucket::CopyKeys;
use crate::recover::{create_private, open_existing, read_key};

pub fn run(flags: &ExportArchive) -> BoxFuture<'_, anyhow::Result<()>> {
    Box::pin(export(flags))
}

async fn export(flags: &ExportArchive) -> anyhow::Result<()> {
    let (cluster, archive) = open_archive(&flags.source, flags.cluster.as_ref()).await?;
    let past = archive.recall(flags.at, &Selection::default()).await?;
    write_snapshot(&past.state, &flags.out)?;
    eprintln!("Wrote {}: cluster {cluster} as of {}. It contains the cluster's Secrets.", flags.out.display(), past.point);
    Ok(())
}

/// A cluster's archive, with the keys that the recovery key opens. Without `cluster`, the bucket must have only one.
pub(crate) async fn open_archive(source: &ArchiveSource, cluster: Option<&ClusterId>) -> anyhow::Result<(ClusterId, Archive)> {
    let (bucket, key) = (open_existing(&source.archive)?, read_key(&source.key)?);
    let cluster = match cluster {
        Some(cluster) => cluster.clone(),
        None => only_cluster(&bucket).await?,
    };
    let opened = bucket.open_escrow(&cluster, &key).await?;
    ensure!(!opened.secrets.is_empty(), "the archive has no cluster {cluster}");
    let mut keys = Vec::new();
    for secrets in &opened.secrets {
        keys.extend(match serde_json::from_slice::<CopyKeys>(secrets) {
            Ok(copy) => copy.archive_keys,
            Err(_) => serde_json::from_slice::<Escrowed>(secrets)?.bundle.archive_keys(),
        });
    }
    Ok((cluster.clone(), Archive::new(bucket, cluster, &keys)))
}

async fn only_cluster(bucket: &Bucket) -> anyhow::Result<ClusterId> {
    let clusters: Vec<ClusterId> = bucket.clusters().await?.into_iter().filter(|cluster| !cluster.is_system()).collect();
    match &clusters[..] {
        [] => bail!("the archive has no cluster"),
        [cluster] => Ok(cluster.clone()),
        _ => bail!("choose one with --cluster: {}", clusters.iter().map(ClusterId::as_str).collect::<Vec<_>>().join(", ")),
    }
}

fn write_snapshot(state: &Snapshot, out: &Path) -> anyhow::Result<()> {
    let mut export = Export::new(&Catalogue::new(Registry::of(Profile::Tenant, minor_of(state)?)), state);
    let translation = Box::new(move |record: &_| export.record(record).map(|Exported { key, value }| Translated { key, value }));
    let mut file = create_private(out)?;
    for step in SnapshotFile::new(state, translation) {
        file.write_all(&step?.bytes).with_context(|| format!("cannot write {}", out.display()))?;
    }
    file.sync_all().with_context(|| format!("cannot write {}", out.display()))
}
