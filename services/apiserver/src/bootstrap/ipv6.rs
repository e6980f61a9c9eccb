//! Makes a cluster's Services dual-stack. The allocator takes the cluster's families from the ServiceCIDR `kubernetes`.

use std::sync::Arc;

use serde_json::{Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_base::cidr::IpNet;
use wheelhouse_client::{Api, ClientError};
use wheelhouse_kinds::core::service::ranges::DEFAULT_RANGE;
use wheelhouse_kinds::framework::service_network::ServiceNetwork;
use wheelhouse_meta::object::fill_system_fields;
use wheelhouse_meta::time::rfc3339;

use super::{Bootstrap, BootstrapError, NODE_NETWORK};
use crate::server::ApiServer;

/// Appends the range to the objects that [`run`](super::run) has created, first where nodes read it. An IPv6 range that is there already stays.
pub async fn add_ipv6_services(server: &Arc<ApiServer>, range: IpNet) -> Result<(), BootstrapError> {
    let Bootstrap { client, .. } = Bootstrap::new(server);
    let for_nodes = |map: &mut Value| {
        let listed = map["data"]["serviceCIDRs"].as_str().filter(|listed| !listed.contains(':'))?;
        map["data"]["serviceCIDRs"] = format!("{listed},{range}").into();
        Some(())
    };
    let maps = client.api("", "v1", "configmaps", "kube-system");
    edit(&maps, NODE_NETWORK, for_nodes).await.map_err(|source| BootstrapError { what: format!("configmaps {NODE_NETWORK}"), source })?;
    let for_allocator = |object: &mut Value| {
        object["spec"]["cidrs"].as_array_mut().filter(|cidrs| cidrs.len() == 1)?.push(range.to_string().into());
        Some(())
    };
    let ranges = client.api("networking.k8s.io", "v1", "servicecidrs", "");
    edit(&ranges, DEFAULT_RANGE, for_allocator).await.map_err(|source| BootstrapError { what: format!("servicecidrs {DEFAULT_RANGE}"), source })
}

/// The ServiceCIDR `kubernetes` as the bootstrap would leave it, for an import.
pub fn dual_stack_range(ipv4: &ServiceNetwork, ipv6: IpNet, now: Timestamp) -> Value {
    let mut object = json!({
        "apiVersion": "networking.k8s.io/v1", "kind": "ServiceCIDR", "metadata": {"name": DEFAULT_RANGE},
        "spec": {"cidrs": [format!("{}/{}", ipv4.base, ipv4.prefix), ipv6.to_string()]}, "status": ready_status(now),
    });
    fill_system_fields(&mut object, &uuid::Uuid::new_v4().to_string(), now);
    object
}

/// The status of the ServiceCIDR `kubernetes`.
pub(super) fn ready_status(now: Timestamp) -> Value {
    json!({"conditions": [{
        "type": "Ready", "status": "True", "reason": "", "message": "Kubernetes default Service CIDR is ready", "lastTransitionTime": rfc3339(now),
    }]})
}

/// Writes the object if it exists and `change` returns `Some`.
async fn edit(api: &Api<'_>, name: &str, change: impl FnOnce(&mut Value) -> Option<()>) -> Result<(), ClientError> {
    let Some(mut object) = api.find::<Value>(name).await? else { return Ok(()) };
    if change(&mut object).is_some() {
        api.update::<Value>(name, "", &object).await?;
    }
    Ok(())
}
