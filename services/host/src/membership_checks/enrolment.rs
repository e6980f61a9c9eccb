//! Ties a data directory to one Host object, so that a deleted Host does not come back by itself.
//!
//! The first heartbeat creates the object and saves its uid. A host that later misses the object is retired: it sends no heartbeats and adopts
//! no replicas. Its replicas keep running until they are replaced, so deleting Hosts by mistake costs no quorum.

use serde::{Deserialize, Serialize};
use wheelhouse_client::{Client, ClientError};
use wheelhouse_kinds::fleet::host::{HostAddresses, HostSpec};
use wheelhouse_kinds::fleet::{GROUP, Host, VERSION};

use crate::directory::{Directory, DirectoryError};

const FILE: &str = "enrolment.json";

#[derive(Default, Serialize, Deserialize)]
struct Enrolment {
    /// Empty until the first heartbeat after a `join`.
    uid: String,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum EnrolmentError {
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    #[error("this host was deleted from the service; stop it, or run `wheelhouse-host join` again")]
    Retired,
}

/// Returns this host's object, and creates it if the host has never had one.
pub(crate) async fn own_object(system: &Client, directory: &Directory, name: &str, spec: &HostSpec) -> Result<Host, EnrolmentError> {
    let hosts = system.api(GROUP, VERSION, "hosts", "");
    let Enrolment { uid } = directory.read_json_or_default(FILE)?;
    let host: Host = match hosts.find::<Host>(name).await? {
        Some(host) if is_own(&host, &uid, &spec.addresses) => host,
        None if uid.is_empty() => hosts.create(&Host::new("Host", "", name, spec.clone())).await?,
        _ => return Err(EnrolmentError::Retired),
    };
    // A full disk must not stop the heartbeat that reports it.
    if host.uid() != uid
        && let Err(error) = directory.write_json(FILE, &Enrolment { uid: host.uid().to_owned() })
    {
        tracing::warn!(%error, "failed to save this host's enrolment; retrying");
    }
    Ok(host)
}

/// Lets the next heartbeat create a new Host.
pub(crate) fn renew(directory: &Directory) -> Result<(), DirectoryError> {
    directory.write_json(FILE, &Enrolment::default())
}

/// Another uid at the same address is this machine too: its data directory may be a copy from before it joined again.
fn is_own(host: &Host, uid: &str, addresses: &HostAddresses) -> bool {
    uid.is_empty() || host.uid() == uid || host.spec.addresses.peers == addresses.peers
}
