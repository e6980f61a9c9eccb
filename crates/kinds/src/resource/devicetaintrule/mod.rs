//! DeviceTaintRule (KEP-5055): an administrator's taint on the devices that a selector names, as if their driver had published it.
//!
//! The scheduler and the device taint eviction controller read the rules; the controller also writes their status.

mod types;

pub use types::{DeviceTaintRule, DeviceTaintRuleSpec, DeviceTaintRuleStatus, DeviceTaintSelector};

use super::{GROUP, names, taints};
use crate::prelude::*;
use crate::{conditions, status_metadata};

/// The API's limit on `status.conditions`.
pub const MAX_CONDITIONS: usize = 8;

pub struct DeviceTaintRuleKind;

impl TypedKind for DeviceTaintRuleKind {
    type Object = DeviceTaintRule;

    const INFO: KindInfo = KindInfo {
        generation: true,
        subresources: &[subresource::STATUS],
        ..KindInfo::cluster(GROUP, "v1", "DeviceTaintRule", "devicetaintrules", "devicetaintrule")
    };
    const GATE: Option<Gate> = Some(Gate::DRADeviceTaintRules);
    const STRATEGY: Strategy =
        Strategy { reset_fields: &[("status", METADATA_AND_SPEC)], backup: Some(Backup::intent(Rank::Cluster)), ..Strategy::DEFAULT };

    fn prepare_create(rule: &mut DeviceTaintRule, cx: &RequestContext<'_>) -> Verdict {
        rule.status = Some(DeviceTaintRuleStatus::default());
        if rule.spec.taint.time_added.is_none() {
            rule.spec.taint.time_added = validation::time(cx.now);
        }
        validate_spec(&rule.spec).into()
    }

    fn prepare_update(new: &mut DeviceTaintRule, old: &DeviceTaintRule, cx: &RequestContext<'_>) -> Verdict {
        match restore_other_part!(new, old, cx) {
            Part::Spec => {
                // Tolerations count from this time, so a rule that turns into NoExecute must not keep the time of its creation.
                let (taint, before) = (&mut new.spec.taint, &old.spec.taint);
                if taint.time_added.is_none() || (taint.effect != before.effect && taint.time_added == before.time_added) {
                    taint.time_added = validation::time(cx.now);
                }
                validate_spec(&new.spec).into()
            }
            Part::Status => {
                status_metadata::restore(&mut new.metadata, &old.metadata);
                validate_status(new).into()
            }
        }
    }

    const COLUMNS: &'static [Column] = &[
        table::NAME,
        table::text("Key", "The taint's key."),
        table::text("Value", "The taint's value."),
        table::text("Effect", "The effect on claims that do not tolerate the taint."),
        table::text("TimeAdded", "Time since the taint was added or its effect changed."),
        table::AGE,
    ];

    fn cells(rule: &DeviceTaintRule, now: Timestamp) -> Vec<Value> {
        let taint = &rule.spec.taint;
        let added = taint.time_added.as_ref().map(|added| table::since(Some(added), now)).unwrap_or_default();
        let (key, value, effect) = (taint.key.as_str(), text(&taint.value), taint.effect.as_str());
        vec![key.into(), value.into(), effect.into(), added.into()]
    }
}

fn validate_spec(spec: &DeviceTaintRuleSpec) -> ErrorList {
    let mut errors = ErrorList::new();
    let path = Path::new("spec");
    if let Some(selector) = &spec.device_selector {
        let path = path.child("deviceSelector");
        selector.driver.iter().for_each(|driver| names::driver(driver, &path.child("driver"), &mut errors));
        selector.pool.iter().for_each(|pool| names::pool(pool, &path.child("pool"), &mut errors));
        selector.device.iter().for_each(|device| names::label(device, &path.child("device"), &mut errors));
    }
    taints::taint(&spec.taint, &path.child("taint"), &mut errors);
    errors
}

fn validate_status(rule: &DeviceTaintRule) -> ErrorList {
    let mut errors = ErrorList::new();
    let status = Path::new("status");
    let path = status.child("conditions");
    conditions::validate(rule.conditions(), &path, &mut errors);
    validation::at_most(rule.conditions().len(), MAX_CONDITIONS, &path, &mut errors);
    errors
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn rule(spec: Value) -> DeviceTaintRule {
        serde_json::from_value(json!({"metadata": {"name": "r"}, "spec": spec})).unwrap()
    }

    fn at(seconds: i64) -> RequestContext<'static> {
        RequestContext { now: Timestamp::from_secs(seconds), ..RequestContext::default() }
    }

    #[test]
    fn an_empty_selector_selects_all_and_a_missing_one_none() {
        let selects = |selector: Value| rule(json!({"deviceSelector": selector})).selects("example.com", "p", "d");
        let selectors = [json!(null), json!({}), json!({"driver": "example.com", "device": "d"}), json!({"pool": "other", "device": "d"})];
        assert_eq!(selectors.map(selects), [false, true, true, false]);
    }

    #[test]
    fn only_a_new_effect_renews_the_time() {
        let mut old = rule(json!({"taint": {"key": "k", "effect": "None"}}));
        assert!(DeviceTaintRuleKind::prepare_create(&mut old, &at(100)).errors.is_empty());
        for (key, effect, added) in [("other", "None", 100), ("k", "NoExecute", 200)] {
            let mut new = old.clone();
            (new.spec.taint.key, new.spec.taint.effect) = (key.to_owned(), effect.to_owned());
            assert!(DeviceTaintRuleKind::prepare_update(&mut new, &old, &at(200)).errors.is_empty());
            assert_eq!(new.spec.taint.time_added, validation::time(Timestamp::from_secs(added)));
        }
    }

    #[test]
    fn bad_names_and_effects_are_refused() {
        let mut bad = rule(json!({"deviceSelector": {"pool": "", "device": "A"}, "taint": {"key": "k", "effect": "PreferNoSchedule"}}));
        let errors = DeviceTaintRuleKind::prepare_create(&mut bad, &at(0)).errors;
        let fields: Vec<&str> = errors.iter().map(|error| error.field.as_str()).collect();
        assert_eq!(fields, ["spec.deviceSelector.pool", "spec.deviceSelector.device", "spec.taint.effect"]);
    }
}
