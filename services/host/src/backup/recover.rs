//! `init --recover`: the first host of a service that is rebuilt from its bucket.

use std::path::Path;

use wheelhouse_backup::recover::{FirstHost, REHEARSAL_MARKER, REHEARSAL_NOTICE, Recovery};
use wheelhouse_base::Moment;

use crate::config::Init;
use crate::directory::Directory;
use crate::init;

/// Fills a new data directory from the archive at `location`.
pub async fn init(flags: &Init, location: &str, key_file: &Path) -> anyhow::Result<()> {
    let recovery = Recovery::open(location, key_file)?;
    let directory = Directory::new(&flags.identity.data_dir);
    directory.create()?;
    let host = init::host_file(&flags.identity, &flags.endpoint);
    let first = FirstHost { name: &host.name, data_dir: directory.root(), base_domain: &host.base_domain, endpoint: &host.endpoint };
    let prepared = recovery.prepare(first, &flags.purpose, flags.system_at.unwrap_or(Moment::Latest)).await?;
    if prepared.is_rehearsal {
        directory.write_text(REHEARSAL_MARKER, "")?;
        println!("{REHEARSAL_NOTICE}");
    }
    init::create(&directory, &host, &prepared.bundle, prepared.operator_key.clone(), &prepared.system)?;
    prepared.take_bucket().await
}
