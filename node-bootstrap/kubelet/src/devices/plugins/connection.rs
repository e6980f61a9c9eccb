//! The calls of one device plugin.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::time::Instant;
use tonic::transport::Channel;
use tonic::{Code, Status, Streaming};

use super::inventory::{Device, Offer};
use crate::devices::api::device_plugin::device_plugin_client::DevicePluginClient;
use crate::devices::api::device_plugin::{self as api, DevicePluginOptions, Empty, ListAndWatchResponse};
use crate::devices::edits::Edits;
use crate::socket::{self, within};

/// Some plugins register a moment before they listen.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const CONNECT_RETRY: Duration = Duration::from_millis(200);
/// `Allocate` may have to reset or program a device.
const ALLOCATE_TIMEOUT: Duration = Duration::from_secs(120);
/// The timeout that the API gives `PreStartContainer`.
const CALL_TIMEOUT: Duration = Duration::from_secs(30);

pub struct Connection {
    pub resource: String,
    pub endpoint: PathBuf,
    client: DevicePluginClient<Channel>,
    options: DevicePluginOptions,
}

impl Connection {
    pub async fn open(resource: &str, endpoint: &Path) -> Result<Self, String> {
        let mut client = DevicePluginClient::new(socket::channel(endpoint));
        let deadline = Instant::now() + CONNECT_TIMEOUT;
        let options = loop {
            match client.get_device_plugin_options(within(Empty {}, CONNECT_TIMEOUT)).await {
                Ok(options) => break options.into_inner(),
                Err(status) if status.code() == Code::Unavailable && Instant::now() < deadline => tokio::time::sleep(CONNECT_RETRY).await,
                Err(status) => return Err(format!("failed to get the options of the device plugin at {}: {}", endpoint.display(), status.message())),
            }
        };
        Ok(Self { resource: resource.to_owned(), endpoint: endpoint.to_owned(), client, options })
    }

    pub async fn watch(&self) -> Result<Streaming<ListAndWatchResponse>, Status> {
        Ok(self.client.clone().list_and_watch(Empty {}).await?.into_inner())
    }

    /// Empty if the plugin has no preference, or no choice.
    pub async fn preferred(&self, offer: &Offer) -> Result<Vec<String>, String> {
        if !self.options.get_preferred_allocation_available || offer.available.len() == offer.count {
            return Ok(Vec::new());
        }
        let container_requests = vec![api::ContainerPreferredAllocationRequest {
            available_device_ids: offer.available.clone(),
            must_include_device_ids: offer.required.clone(),
            allocation_size: i32::try_from(offer.count).unwrap_or(i32::MAX),
        }];
        let response =
            self.client.clone().get_preferred_allocation(within(api::PreferredAllocationRequest { container_requests }, CALL_TIMEOUT)).await;
        let response = response.map_err(|status| self.failed("GetPreferredAllocation", status.message()))?.into_inner();
        Ok(response.container_responses.into_iter().next().unwrap_or_default().device_ids)
    }

    pub async fn allocate(&self, ids: &[String]) -> Result<Edits, String> {
        let request = api::AllocateRequest { container_requests: vec![api::ContainerAllocateRequest { devices_ids: ids.to_vec() }] };
        let response = self.client.clone().allocate(within(request, ALLOCATE_TIMEOUT)).await;
        let response = response.map_err(|status| self.failed("Allocate", status.message()))?.into_inner();
        response.container_responses.into_iter().next().map(Edits::from).ok_or_else(|| self.failed("Allocate", "the response is empty"))
    }

    pub fn needs_pre_start(&self) -> bool {
        self.options.pre_start_required
    }

    pub async fn pre_start(&self, devices_ids: Vec<String>) -> Result<(), String> {
        if !self.needs_pre_start() {
            return Ok(());
        }
        let response = self.client.clone().pre_start_container(within(api::PreStartContainerRequest { devices_ids }, CALL_TIMEOUT)).await;
        response.map(drop).map_err(|status| self.failed("PreStartContainer", status.message()))
    }

    fn failed(&self, call: &str, cause: &str) -> String {
        format!("{call} of the device plugin of {} failed: {cause}", self.resource)
    }
}

pub fn devices(list: ListAndWatchResponse) -> BTreeMap<String, Device> {
    let devices = list.devices.into_iter().map(|device| {
        // sysfs reports -1 for a device without a NUMA node, and some plugins pass that on.
        let numa_nodes = device.topology.iter().flat_map(|topology| &topology.nodes).filter_map(|node| u32::try_from(node.id).ok()).collect();
        (device.id, Device { healthy: device.health == "Healthy", numa_nodes })
    });
    devices.collect()
}
