//! The health that DRA drivers report for their devices (KEP-4680). A report that is not repeated in time becomes `Unknown`.

use std::collections::BTreeMap;
use std::time::Duration;

use k8s_openapi::api::core::v1::ResourceHealth;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout_at};
use tonic::{Code, Status};

use super::Device;
use crate::devices::api::dra::health::dra_resource_health_client::DraResourceHealthClient;
use crate::devices::api::dra::health::{DeviceHealth, HealthStatus, NodeWatchResourcesRequest};
use crate::managers::Context;
use crate::plugins::Plugin;
use crate::pods::Command;
use crate::socket;

/// How long a report counts unless the driver says otherwise.
const DEFAULT_VALIDITY: Duration = Duration::from_secs(30);
const RETRY: Duration = Duration::from_secs(5);
/// The API's limit on a message.
const MAX_MESSAGE_BYTES: usize = 1024;

/// By driver.
#[derive(Default)]
pub struct Health(Mutex<BTreeMap<String, Reports>>);

/// By pool and device.
type Reports = BTreeMap<(String, String), Report>;

struct Report {
    health: HealthStatus,
    message: String,
    until: Instant,
}

impl Health {
    pub fn of(&self, device: &Device) -> ResourceHealth {
        let drivers = self.0.lock();
        let report = drivers.get(&device.driver).and_then(|reports| reports.get(&(device.pool.clone(), device.name.clone())));
        let health = match report.map(|report| report.health) {
            Some(HealthStatus::Healthy) => "Healthy",
            Some(HealthStatus::Unhealthy) => "Unhealthy",
            Some(HealthStatus::Unknown) | None => "Unknown",
        };
        ResourceHealth {
            resource_id: device.cdi_devices.first().cloned().unwrap_or_else(|| format!("{}/{}/{}", device.driver, device.pool, device.name)),
            health: Some(health.to_owned()),
            message: report.map(|report| report.message.clone()).filter(|message| !message.is_empty()),
        }
    }

    /// Follows the driver's reports. Returns if it has no such service.
    pub async fn watch(&self, context: &Context, plugin: &Plugin) {
        loop {
            let ended = self.follow(context, plugin).await;
            self.forget(context, &plugin.name).await;
            if ended.is_err_and(|status| status.code() == Code::Unimplemented) {
                return;
            }
            tokio::time::sleep(RETRY).await;
        }
    }

    pub async fn forget(&self, context: &Context, driver: &str) {
        let reports = self.0.lock().remove(driver);
        if reports.is_some_and(|reports| !reports.is_empty()) {
            refresh_pods(context).await;
        }
    }

    async fn follow(&self, context: &Context, plugin: &Plugin) -> Result<(), Status> {
        let mut client = DraResourceHealthClient::new(socket::channel(&plugin.endpoint));
        let mut stream = client.node_watch_resources(NodeWatchResourcesRequest {}).await?.into_inner();
        loop {
            let expiry = self.0.lock().get(&plugin.name).and_then(|reports| reports.values().map(|report| report.until).min());
            let devices = match timeout_at(expiry.unwrap_or_else(|| Instant::now() + DEFAULT_VALIDITY), stream.message()).await {
                Ok(Ok(Some(response))) => response.devices,
                Ok(ended) => return ended.map(drop),
                Err(_) => Vec::new(),
            };
            if self.update(&plugin.name, devices, Instant::now()) {
                refresh_pods(context).await;
            }
        }
    }

    /// Adds reports and drops expired ones. Returns whether a pod's status may have changed.
    fn update(&self, driver: &str, devices: Vec<DeviceHealth>, now: Instant) -> bool {
        let mut drivers = self.0.lock();
        let reports = drivers.entry(driver.to_owned()).or_default();
        let mut changed = false;
        for device in devices {
            let health = device.health();
            let DeviceHealth { device: Some(id), mut message, health_check_timeout_seconds: seconds, .. } = device else { continue };
            message.truncate(message.floor_char_boundary(MAX_MESSAGE_BYTES));
            let validity = if seconds > 0 { Duration::from_secs(u32::try_from(seconds).unwrap_or(u32::MAX).into()) } else { DEFAULT_VALIDITY };
            let key = (id.pool_name, id.device_name);
            changed |= reports.get(&key).is_none_or(|old| old.health != health || old.message != message);
            reports.insert(key, Report { health, message, until: now + validity });
        }
        let before = reports.len();
        reports.retain(|_, report| report.until > now);
        changed || reports.len() < before
    }
}

async fn refresh_pods(context: &Context) {
    for (uid, view) in context.shared.pods() {
        if view.pod.spec.as_ref().is_some_and(|spec| spec.resource_claims.is_some()) {
            // Fails only when the kubelet is stopping.
            let _ = context.commands.send(Command::Refresh { uid }).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::devices::api::dra::health::DeviceIdentifier;
    use crate::devices::api::dra::v1;

    #[test]
    fn a_report_counts_until_its_timeout_unless_it_is_repeated() {
        let (health, start) = (Health::default(), Instant::now());
        let device = Device::new("d", v1::Device { pool_name: "p".into(), device_name: "card".into(), ..Default::default() });
        let report = |seconds| DeviceHealth {
            device: Some(DeviceIdentifier { pool_name: "p".into(), device_name: "card".into() }),
            health: HealthStatus::Unhealthy.into(),
            health_check_timeout_seconds: seconds,
            message: "é".repeat(600),
            ..Default::default()
        };
        let update = |second, devices| (health.update("d", devices, start + Duration::from_secs(second)), health.of(&device).health.unwrap());
        assert_eq!(update(0, vec![report(0)]), (true, "Unhealthy".into()));
        assert_eq!((health.of(&device).resource_id, health.of(&device).message), ("d/p/card".into(), Some("é".repeat(512))));
        assert_eq!(update(29, vec![report(100)]), (false, "Unhealthy".into()));
        assert_eq!(update(128, vec![]), (false, "Unhealthy".into()));
        assert_eq!(update(129, vec![]), (true, "Unknown".into()));
        assert_eq!(update(130, vec![report(i64::MAX)]), (true, "Unhealthy".into()));
    }
}
