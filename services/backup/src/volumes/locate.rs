//! `volume-copies`: where a cluster's copies are and how stock restic opens them, from a bucket alone.

use std::io::Write;

use anyhow::Context;
use futures::future::BoxFuture;
use serde_json::json;

use super::{MANIFEST_PREFIX, Manifest, read_password};
use crate::export::open_archive;
use crate::flags::VolumeCopies;

/// Prints one JSON line for each copy, by claim and then oldest first.
pub fn run(flags: &VolumeCopies) -> BoxFuture<'_, anyhow::Result<()>> {
    Box::pin(async move {
        let (cluster, archive) = open_archive(&flags.source, flags.cluster.as_ref()).await?;
        let mut lines = Vec::new();
        for mut listing in archive.repositories().await? {
            let repository = archive.repository(&listing.volume, listing.created);
            listing.sealed.retain(|name| name.starts_with(MANIFEST_PREFIX));
            let password = read_password(&repository).await?;
            for name in &listing.sealed {
                let Some(manifest) = Manifest::read(&repository, name).await? else { continue };
                let line = json!({
                    "claim": format!("{}/{}", manifest.namespace, manifest.claim), "time": manifest.copy.time, "bytes": manifest.copy.bytes,
                    "repository": repository.folder(), "snapshot": manifest.snapshot(), "password": password,
                });
                lines.push(((manifest.namespace, manifest.claim, manifest.copy.id.number), line.to_string()));
            }
        }
        lines.sort();
        lines.iter().try_for_each(|(_, line)| writeln!(std::io::stdout(), "{line}")).context("cannot write to standard output")?;
        let copies = lines.len();
        eprintln!("Copies of cluster {cluster}: {copies}. Each repository is a folder in {}.", flags.source.archive);
        Ok(())
    })
}
