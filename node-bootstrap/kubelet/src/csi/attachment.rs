//! The handshake with the attach/detach controller.
//!
//! The controller detaches only volumes that are not in the Node's `volumesInUse`, and takes them out of `volumesAttached` first. So a volume is
//! safe to mount once one version of the Node shows it in both.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::Node;
use k8s_openapi::api::storage::v1::VolumeAttachment;
use tokio::sync::watch;
use tonic::Code;
use wheelhouse_client::Client;

use super::records::Record;

/// How long one attempt waits. Long enough for a cloud to detach a disk from another machine and attach it here.
const WAIT: Duration = Duration::from_secs(60);

#[derive(Debug, thiserror::Error)]
pub(super) enum AttachError {
    /// The driver has no room for another volume on this node.
    #[error("failed to attach the volume: {0}")]
    Exhausted(String),
    #[error("{0}")]
    Pending(String),
}

/// Waits until the volume is attached, and returns the driver's publish context.
pub(super) async fn wait(
    client: &Client,
    mut node: watch::Receiver<Option<Arc<Node>>>,
    record: &Record,
) -> Result<HashMap<String, String>, AttachError> {
    let Some(name) = &record.attachment else { return Ok(HashMap::new()) };
    let volume = record.unique_name();
    let listed = node.wait_for(|node| node.as_ref().is_some_and(|node| is_listed(node, &volume)));
    let is_listed = tokio::time::timeout(WAIT, listed).await.is_ok_and(|node| node.is_ok());
    let attachment = match client.api("storage.k8s.io", "v1", "volumeattachments", "").find::<VolumeAttachment>(name).await {
        Ok(attachment) => attachment,
        // A node is forbidden to get a VolumeAttachment that does not exist.
        Err(error) if error.code() == 403 => None,
        Err(error) => return Err(AttachError::Pending(format!("failed to fetch VolumeAttachment {name}: {error}"))),
    };
    let Some(attachment) = attachment else {
        return Err(AttachError::Pending(format!("VolumeAttachment {name} does not exist yet; another node may still have the volume")));
    };
    let status = attachment.status.unwrap_or_default();
    let error = status.attach_error.unwrap_or_default();
    let cause = match error.message {
        _ if attachment.metadata.deletion_timestamp.is_some() => format!("VolumeAttachment {name} is being deleted"),
        _ if status.attached && is_listed => return Ok(status.attachment_metadata.into_iter().flatten().collect()),
        _ if status.attached => "the Node's status does not list the volume as attached and in use yet".to_owned(),
        message if error.error_code == Some(Code::ResourceExhausted.into()) => return Err(AttachError::Exhausted(message.unwrap_or_default())),
        Some(message) => format!("failed to attach the volume: {message}"),
        None => format!("VolumeAttachment {name} is not attached yet; check the external-attacher of driver {}", record.driver_name),
    };
    Err(AttachError::Pending(cause))
}

fn is_listed(node: &Node, volume: &str) -> bool {
    node.status.as_ref().is_some_and(|status| {
        status.volumes_in_use.iter().flatten().any(|name| name == volume)
            && status.volumes_attached.iter().flatten().any(|attached| attached.name == volume)
    })
}
