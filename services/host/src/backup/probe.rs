//! `probe-archive`: tries an archive's location once, for `wheelhouse up`.

use std::path::Path;
use std::time::Duration;

use wheelhouse_archive::{ArchiveError, Bucket};
use wheelhouse_base::{Clock, SystemClock};

use crate::directory::Directory;

/// A bucket that is away must not keep a service from starting.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Prints `ok`, `foreign` if the location belongs to another service than the one in `data_dir`, or why it cannot be used now.
/// Fails only for a location or settings that can never work.
pub async fn run(location: &str, data_dir: Option<&Path>) -> anyhow::Result<()> {
    let bucket = data_dir.map_or_else(|| Bucket::open(location), |data_dir| Bucket::open_on_host(location, data_dir, true))?;
    let service = match data_dir.map(Directory::new) {
        Some(directory) => Some(directory.authority(&directory.keys()?)?.hash()),
        None => None,
    };
    let attempt = async {
        if bucket.owner().await?.is_some_and(|owner| Some(owner) != service) {
            return Err(ArchiveError::ForeignBucket);
        }
        bucket.confirms(SystemClock.now()).await
    };
    match tokio::time::timeout(TIMEOUT, attempt).await {
        Ok(Ok(_)) => println!("ok"),
        Ok(Err(ArchiveError::ForeignBucket)) => println!("foreign"),
        Ok(Err(error)) => println!("{}", error.detailed()),
        Err(_) => println!("the backup bucket does not answer"),
    }
    Ok(())
}
