//! Refuses a new value of a setting that could have no effect.

use std::time::Duration;

use wheelhouse_base::Timestamp;
use wheelhouse_meta::field::{FieldError, Path};

use super::table::{FILL_VOLUMES, MAINTENANCE_PAUSED_UNTIL, RESERVED_MEMORY, UPLOAD_WAIT};
use super::{ClusterSettings, Setting};
use crate::fleet::Cluster;
use crate::fleet::cluster::backup::OriginKind;
use crate::kind::Verdict;

/// A recovery finds all clusters through the system cluster, so its changes never wait longer than by default.
const SYSTEM_UPLOAD_WAIT: Duration = Duration::from_secs(5);

pub(in crate::fleet::cluster) fn validate(new: &Cluster, old: Option<&Cluster>, now: Timestamp, verdict: &mut Verdict) {
    let stored = old.map(|old| ClusterSettings::annotated(&old.metadata)).unwrap_or_default();
    let settings = ClusterSettings::annotated(&new.metadata);
    // An undeleted cluster has the values of its former life, which time may have overtaken.
    let origin = new.spec.origin.as_ref().map(|origin| origin.kind);
    if old.is_none() && origin == Some(OriginKind::Recovery) {
        return;
    }
    for name in settings.0.iter().filter(|(name, value)| stored.0.get(*name) != Some(*value)).map(|(name, _)| name.as_str()) {
        let is = |setting: Setting| setting.name == name;
        let problem = if is(FILL_VOLUMES.setting) && (old.is_some() || origin != Some(OriginKind::Clone)) && !settings.read(&FILL_VOLUMES) {
            "counts only when a clone is created, as in `wheelhouse cluster create NAME --from SOURCE --set fillVolumes=false`"
        } else if is(MAINTENANCE_PAUSED_UNTIL.setting)
            && settings.read(&MAINTENANCE_PAUSED_UNTIL).is_some_and(|until| until.as_second() <= now.as_secs())
        {
            "must be in the future, and a date is its start in UTC; to end a pause, reset the setting"
        } else if is(UPLOAD_WAIT.setting) && new.is_system() && settings.read(&UPLOAD_WAIT) > Some(SYSTEM_UPLOAD_WAIT) {
            "must be at most 5s for the system cluster"
        } else if is(RESERVED_MEMORY.setting) && new.is_system() {
            "the system cluster never gives way, and needs no reservation"
        } else {
            continue;
        };
        verdict.errors.push(FieldError::invalid(&Path::new("spec").child(name), Setting::text(&settings.0[name]).as_str(), problem));
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::fleet::SYSTEM_NAMESPACE;

    fn cluster(namespace: &str, spec: Value, settings: Value) -> Cluster {
        Cluster::new("Cluster", namespace, "system", serde_json::from_value(spec).unwrap()).with_settings(&serde_json::from_value(settings).unwrap())
    }

    fn is_refused(new: &Cluster, old: Option<&Cluster>) -> bool {
        let mut verdict = Verdict::default();
        validate(new, old, Timestamp::from_secs(86_400), &mut verdict);
        !verdict.errors.is_empty()
    }

    #[test]
    fn a_value_without_effect_is_refused_and_a_stored_one_blocks_no_other_change() {
        for (namespace, settings, refused) in [
            ("tenant-a", json!({"maintenancePausedUntil": "1970-01-01T12:00:00Z"}), true),
            ("tenant-a", json!({"maintenancePausedUntil": "1970-01-03T00:00:00Z"}), false),
            ("tenant-a", json!({"fillVolumes": false}), true),
            ("tenant-a", json!({"uploadWait": "1m", "reservedMemory": "1Gi"}), false),
            (SYSTEM_NAMESPACE, json!({"uploadWait": "1m"}), true),
            (SYSTEM_NAMESPACE, json!({"uploadWait": "1s"}), false),
            (SYSTEM_NAMESPACE, json!({"reservedMemory": "1Gi"}), true),
        ] {
            let [old, new] = [json!({}), settings.clone()].map(|settings| cluster(namespace, json!({}), settings));
            assert_eq!([None, Some(&old), Some(&new)].map(|old| is_refused(&new, old)), [refused, refused, false], "{settings}");
        }
    }

    #[test]
    fn only_a_new_clone_chooses_whether_its_volumes_are_filled() {
        let origin = crate::fleet::cluster::backup::Origin::clone_of(wheelhouse_base::ClusterId::from_random(1), wheelhouse_base::Moment::Latest);
        let [old, new] = [json!({}), json!({"fillVolumes": false})].map(|settings| cluster("tenant-a", json!({"origin": origin}), settings));
        assert_eq!([None, Some(&old)].map(|old| is_refused(&new, old)), [false, true]);
    }
}
