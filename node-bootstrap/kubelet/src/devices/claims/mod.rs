//! Dynamic resource allocation (DRA) on the node: drivers prepare a ResourceClaim for its first pod and unprepare it after its last.
//!
//! A claim enters the checkpoint before its drivers are called, and leaves it after they have unprepared it. Whenever the agent or a driver dies,
//! the claim is therefore unprepared eventually. Both calls are idempotent.

mod drivers;
mod health;
mod usage;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use k8s_openapi::api::core::v1::{Container, Pod, PodStatus, ResourceStatus};
use k8s_openapi::api::resource::v1::ResourceClaim;
use serde::{Deserialize, Serialize};

use self::drivers::Drivers;
use self::usage::Reference;
use super::api::dra::v1;
use super::checkpoint::Checkpoint;
use crate::locks::KeyedLocks;
use crate::managers::Context;
use crate::spec::meta;

pub struct Claims {
    context: Context,
    drivers: Arc<Drivers>,
    /// By the claim's uid.
    records: Checkpoint<BTreeMap<String, Record>>,
    /// By the claim's uid, so that one pod does not unprepare what another is preparing.
    locks: KeyedLocks,
}

#[derive(Clone, Default, Serialize, Deserialize)]
struct Record {
    namespace: String,
    name: String,
    /// The uids of the pods that use the claim.
    pods: BTreeSet<String>,
    drivers: BTreeSet<String>,
    /// `None` unless all drivers have prepared the claim.
    devices: Option<Vec<Device>>,
    /// This process has prepared the claim. What an earlier one prepared may have been lost in a reboot.
    #[serde(skip)]
    fresh: bool,
}

/// A prepared device.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Device {
    pub driver: String,
    pub pool: String,
    pub name: String,
    pub share_id: Option<String>,
    /// The requests that it serves; empty for all.
    requests: Vec<String>,
    pub cdi_devices: Vec<String>,
}

impl Claims {
    pub fn start(context: &Context) -> Self {
        let records = Checkpoint::open(&context.config.root, "claims");
        Self { context: context.clone(), drivers: Drivers::start(context), records, locks: KeyedLocks::default() }
    }

    pub async fn prepare(&self, pod: &Pod) -> Result<(), String> {
        let uid = meta(&pod.metadata.uid);
        for reference in usage::of_pod(pod)? {
            // After a restart of the agent, a running pod needs neither the API server nor the driver.
            if self.prepared(uid, reference.name).is_none() || !super::is_running(&self.context, uid).await? {
                self.prepare_claim(pod, &reference).await?;
            }
        }
        Ok(())
    }

    async fn prepare_claim(&self, pod: &Pod, reference: &Reference<'_>) -> Result<(), String> {
        let namespace = meta(&pod.metadata.namespace);
        let api = self.context.client.api("resource.k8s.io", "v1", "resourceclaims", namespace);
        let object: ResourceClaim =
            api.get(reference.name).await.map_err(|error| format!("failed to get ResourceClaim {}: {error}", reference.name))?;
        let drivers = usage::drivers(pod, reference, &object)?;
        // Otherwise a pod whose driver was never installed could not be deleted.
        drivers.iter().try_for_each(|driver| self.drivers.require(driver))?;
        let claim = v1::Claim { namespace: namespace.to_owned(), name: reference.name.to_owned(), uid: meta(&object.metadata.uid).to_owned() };

        // Drivers may key what they prepare by the claim's name.
        let is_namesake = |(uid, record): &(&String, &Record)| **uid != claim.uid && record.namespace == claim.namespace && record.name == claim.name;
        if let Some((old, _)) = self.records.lock().iter().find(is_namesake) {
            return Err(format!("old ResourceClaim with same name {} and different UID {old} still exists; it is not unprepared yet", claim.name));
        }

        let _turn = self.locks.lock(&claim.uid).await;
        let fresh = self.change(&claim, |record| {
            record.pods.insert(meta(&pod.metadata.uid).to_owned());
            record.drivers.extend(drivers.iter().cloned());
            record.fresh
        });
        self.records.save()?;
        if fresh {
            return Ok(());
        }
        let mut devices = Vec::new();
        for driver in &drivers {
            devices.extend(self.drivers.prepare(driver, &claim).await?.into_iter().map(|device| Device::new(driver, device)));
        }
        self.change(&claim, |record| {
            record.devices = Some(devices);
            record.fresh = true;
        });
        self.records.save()
    }

    /// The container's devices, by the name of their claim.
    pub fn devices(&self, pod: &Pod, container: &Container) -> Result<BTreeMap<String, Vec<Device>>, String> {
        let used = usage::of_container(pod, container)?;
        let mut claims = BTreeMap::new();
        for name in used.iter().map(|(name, _)| *name) {
            let mut devices = self.prepared(meta(&pod.metadata.uid), name).ok_or_else(|| format!("ResourceClaim {name} is not prepared"))?;
            devices.retain(|device| used.iter().any(|(claim, request)| *claim == name && request.is_none_or(|request| device.serves(request))));
            claims.insert(name.to_owned(), devices);
        }
        Ok(claims)
    }

    /// Adds the health of each container's claimed devices to its `allocatedResourcesStatus`.
    pub fn report_pod(&self, pod: &Pod, status: &mut PodStatus) {
        for shown in status.init_container_statuses.iter_mut().chain(&mut status.container_statuses).flatten() {
            for (name, claim, request) in usage::by_status_name(pod, &shown.name) {
                let devices = self.prepared(meta(&pod.metadata.uid), claim).into_iter().flatten();
                let used = devices.filter(|device| request.is_none_or(|request| device.serves(request)));
                let by_id: BTreeMap<_, _> =
                    used.map(|device| self.drivers.health.of(&device)).map(|health| (health.resource_id.clone(), health)).collect();
                if !by_id.is_empty() {
                    let resources = Some(by_id.into_values().collect());
                    shown.allocated_resources_status.get_or_insert_default().push(ResourceStatus { name, resources });
                }
            }
        }
    }

    /// Tries all claims of the pod, and returns the first failure.
    pub async fn release(&self, pod_uid: &str) -> Result<(), String> {
        let claim =
            |(uid, record): (&String, &Record)| v1::Claim { namespace: record.namespace.clone(), name: record.name.clone(), uid: uid.clone() };
        let claims: Vec<v1::Claim> = self.records.lock().iter().filter(|(_, record)| record.pods.contains(pod_uid)).map(claim).collect();
        let mut result = Ok(());
        for claim in claims {
            result = result.and(self.release_claim(pod_uid, &claim).await);
        }
        result
    }

    async fn release_claim(&self, pod_uid: &str, claim: &v1::Claim) -> Result<(), String> {
        let _turn = self.locks.lock(&claim.uid).await;
        let last_use = self.change(claim, |record| {
            if record.pods.iter().any(|other| other != pod_uid) {
                record.pods.remove(pod_uid);
                return None;
            }
            // A call that fails may still have had its effect, so the next pod must prepare the claim again.
            record.devices = None;
            record.fresh = false;
            Some(record.drivers.clone())
        });
        if let Some(drivers) = last_use {
            for driver in &drivers {
                self.drivers.unprepare(driver, claim).await?;
            }
            self.records.lock().remove(&claim.uid);
        }
        self.records.save_or_log();
        Ok(())
    }

    pub fn holders(&self) -> Vec<String> {
        self.records.lock().values().flat_map(|record| record.pods.iter().cloned()).collect()
    }

    fn prepared(&self, pod_uid: &str, name: &str) -> Option<Vec<Device>> {
        self.records.lock().values().filter(|record| record.name == name && record.pods.contains(pod_uid)).find_map(|record| record.devices.clone())
    }

    fn change<T>(&self, claim: &v1::Claim, change: impl FnOnce(&mut Record) -> T) -> T {
        let new = || Record { namespace: claim.namespace.clone(), name: claim.name.clone(), ..Record::default() };
        change(self.records.lock().entry(claim.uid.clone()).or_insert_with(new))
    }
}

impl Device {
    fn new(driver: &str, device: v1::Device) -> Self {
        let v1::Device { request_names, pool_name, device_name, cdi_device_ids, share_id } = device;
        Self { driver: driver.to_owned(), pool: pool_name, name: device_name, share_id, requests: request_names, cdi_devices: cdi_device_ids }
    }

    /// A driver may name a subrequest, `<request>/<subrequest>`, where the container names the request.
    fn serves(&self, request: &str) -> bool {
        self.requests.is_empty() || self.requests.iter().any(|own| own == request || own.split_once('/').is_some_and(|(main, _)| main == request))
    }
}
