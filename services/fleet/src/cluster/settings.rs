//! The conditions that say whether the service can do what a cluster's settings ask for.

use wheelhouse_kinds::fleet::Cluster;
use wheelhouse_kinds::fleet::cluster::settings::table::{
    AUTO_UPGRADE, EXPIRES_AT, MACHINE_MAX_AGE, MAINTENANCE_PAUSED_UNTIL, MAINTENANCE_WINDOW, RESERVED_MEMORY,
};
use wheelhouse_kinds::fleet::cluster::settings::{ClusterSettings, Setting, SettingType, Size};
use wheelhouse_kinds::fleet::cluster::unattended::PROTECTED_AND_EXPIRING;
use wheelhouse_kinds::fleet::conditions::Reading;
use wheelhouse_tenant_types::maintenance_plan;

/// Present only while it is false.
pub(super) const SETTINGS_APPLIED: &str = "SettingsApplied";
/// Present only while the cluster has a reservation.
pub(super) const MEMORY_RESERVED: &str = "MemoryReserved";

/// Releases before 0.5.0 stored any value for these, and then nothing happens when the tenant expects it.
const UNATTENDED: [Setting; 6] = [
    AUTO_UPGRADE.setting,
    EXPIRES_AT.setting,
    MACHINE_MAX_AGE.setting,
    MAINTENANCE_PAUSED_UNTIL.setting,
    MAINTENANCE_WINDOW.setting,
    RESERVED_MEMORY.setting,
];

pub(super) fn not_applied(cluster: &Cluster) -> Option<Reading<'static>> {
    let settings = Some(ClusterSettings::annotated(&cluster.metadata)).filter(|settings| !settings.is_empty())?;
    let unreadable = UNATTENDED.iter().find_map(|setting| Some((setting.name, setting.parse(&Setting::text(&settings.get(setting))).err()?)));
    let (reason, message) = if let Some((name, rule)) = unreadable {
        ("Unreadable", format!("{name} has no effect, because it {rule}"))
    } else if let Some(name) = settings.unknown().next() {
        ("Unknown", format!("{name} has no effect, because this release has no such setting; check its spelling"))
    } else if cluster.spec.deletion_protection && cluster.expires_at().is_some() {
        ("Protected", format!("the cluster does not expire: {PROTECTED_AND_EXPIRING}"))
    } else if settings.read(&MAINTENANCE_WINDOW).is_none() && !maintenance_plan::chosen(cluster).is_empty() {
        ("NoWindow", format!("autoUpgrade and machineMaxAge need a window; set maintenanceWindow={:?}", MAINTENANCE_WINDOW.setting.example))
    } else {
        return None;
    };
    Some(Reading { kind: SETTINGS_APPLIED, status: Some(false), reason, message })
}

pub(super) fn reservation(cluster: &Cluster, is_overbooked: bool) -> Option<Reading<'static>> {
    let size = Setting::text(&Size(Some(cluster.reserved_memory()).filter(|bytes| *bytes > 0)?).to_json());
    let (reason, message) = if is_overbooked {
        let remedy = "the operator must lower a reservation, or add hosts or memory";
        ("Overbooked", format!("{size} is reserved on a host whose reservations exceed half its memory; {remedy}"))
    } else {
        ("Reserved", format!("{size} is reserved for each replica"))
    };
    Some(Reading { kind: MEMORY_RESERVED, status: Some(!is_overbooked), reason, message })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_misspelt_setting_is_named() {
        let with = |name: &str| {
            let metadata = json!({"annotations": {format!("settings.fleet.wheelhouse.dev/{name}"): "2Gi"}});
            not_applied(&serde_json::from_value(json!({"metadata": metadata})).unwrap()).map(|reading| reading.message)
        };
        assert_eq!(with("reservedMemory"), None);
        assert!(with("reserveMemory").unwrap().starts_with("reserveMemory has no effect"));
    }
}
