//! The connection to one driver's node service.

use std::time::Duration;

use tonic::transport::Channel;
use tonic::{Code, Status};

use super::announce::DriverInfo;
use super::api::node_client::NodeClient;
use super::api::node_service_capability::Type;
pub(super) use super::api::node_service_capability::rpc::Type as Capability;
use super::api::{NodeGetCapabilitiesRequest, NodeGetInfoRequest, VolumeCapability};
use super::volume::Volume;
use crate::plugins::Plugin;
use crate::socket::{channel, within};

/// The kubelet's limit for a call. Staging may format or check a large disk.
pub(super) const CALL_TIMEOUT: Duration = Duration::from_secs(120);
/// For the calls at registration, which may ask a cloud's metadata service.
const INFO_TIMEOUT: Duration = Duration::from_secs(30);

pub(super) struct Driver {
    pub(super) info: DriverInfo,
    capabilities: Vec<Capability>,
    client: NodeClient<Channel>,
}

#[derive(Debug, thiserror::Error)]
#[error("rpc error: code = {:?} desc = {}", .0.code(), .0.message())]
pub(super) struct CallError(Box<Status>);

impl Driver {
    pub(super) async fn connect(plugin: &Plugin) -> Result<Self, String> {
        if !plugin.versions.iter().any(|version| version.trim_start_matches('v').split('.').next() == Some("1")) {
            return Err(format!("driver {} supports the CSI versions {:?}; this node needs 1.x", plugin.name, plugin.versions));
        }
        let mut client = NodeClient::new(channel(&plugin.endpoint));
        let failed = |call: &str, status| format!("{call} failed at {}: {}", plugin.endpoint.display(), CallError::from(status));
        let info = node_info(&mut client).await.map_err(|status| failed("NodeGetInfo", status))?;
        if info.node_id.is_empty() {
            return Err(format!("driver {} reports an empty node ID", plugin.name));
        }
        let listed = client.node_get_capabilities(within(NodeGetCapabilitiesRequest {}, INFO_TIMEOUT)).await;
        let listed = listed.map_err(|status| failed("NodeGetCapabilities", status))?.into_inner().capabilities;
        let capabilities = listed.into_iter().filter_map(|capability| capability.r#type).map(|Type::Rpc(rpc)| rpc.r#type()).collect();
        Ok(Self { info, capabilities, client })
    }

    /// The same driver with the volume limit that it reports now. Its node ID and topology change only when it registers again.
    pub(super) async fn with_current_limit(&self) -> Result<Self, CallError> {
        let mut client = self.client();
        let info = DriverInfo { max_volumes: node_info(&mut client).await?.max_volumes, ..self.info.clone() };
        Ok(Self { info, capabilities: self.capabilities.clone(), client })
    }

    pub(super) fn client(&self) -> NodeClient<Channel> {
        self.client.clone()
    }

    pub(super) fn has(&self, capability: Capability) -> bool {
        self.capabilities.contains(&capability)
    }

    /// How a pod with this `fsGroup` uses the volume, in the terms that the driver understands.
    pub(super) fn usage_of(&self, volume: &Volume, group: Option<u32>) -> VolumeCapability {
        volume.capability(self.has(Capability::SingleNodeMultiWriter), group.filter(|_| self.has(Capability::VolumeMountGroup)))
    }
}

async fn node_info(client: &mut NodeClient<Channel>) -> Result<DriverInfo, Status> {
    let info = client.node_get_info(within(NodeGetInfoRequest {}, INFO_TIMEOUT)).await?.into_inner();
    Ok(DriverInfo {
        node_id: info.node_id,
        max_volumes: (info.max_volumes_per_node > 0).then(|| i32::try_from(info.max_volumes_per_node).unwrap_or(i32::MAX)),
        topology: info.accessible_topology.into_iter().flat_map(|topology| topology.segments).collect(),
    })
}

impl CallError {
    pub(super) fn code(&self) -> Code {
        self.0.code()
    }

    /// Whether the driver refused. After a timeout or a broken connection the operation may have happened, or may still be running.
    pub(super) fn is_final(&self) -> bool {
        // Only a status that tonic made from a transport error has a source.
        let is_from_driver = std::error::Error::source(&*self.0).is_none();
        is_from_driver
            && !matches!(self.code(), Code::Cancelled | Code::DeadlineExceeded | Code::Unavailable | Code::ResourceExhausted | Code::Aborted)
    }
}

impl From<Status> for CallError {
    fn from(status: Status) -> Self {
        Self(Box::new(status))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timeouts_and_broken_connections_are_uncertain() {
        assert!(CallError::from(Status::internal("mount failed")).is_final());
        assert!(!CallError::from(Status::deadline_exceeded("")).is_final());
        assert!(!CallError::from(Status::aborted("operation pending")).is_final());
        assert!(!CallError::from(Status::from_error(Box::new(std::io::Error::other("connection reset")))).is_final());
    }

    #[tokio::test]
    async fn a_driver_older_than_csi_1_is_refused() {
        let plugin = Plugin { name: "old".into(), endpoint: "".into(), versions: vec!["0.3.0".into(), "10.0".into()] };
        assert!(Driver::connect(&plugin).await.err().unwrap().contains("needs 1.x"));
    }
}
