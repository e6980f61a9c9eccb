//! The autoscaling fields of node group requests. They are stored as annotations, and they affect `desired`. Pure.

use std::collections::{BTreeMap, BTreeSet};

use wheelhouse_kinds::fleet::NodeGroup;
use wheelhouse_kinds::fleet::annotations::{DISCARD_INSTANCES, REMOVE_INSTANCES};
use wheelhouse_tenant_types::NodeGroupPatch as Settings;
use wheelhouse_tenant_types::consent::{self, Inventory, Request};
use wheelhouse_tenant_types::group_volumes::{self, RETAINED_PREFIX};
use wheelhouse_tenant_types::scaling::{self, DELAY_ANNOTATION, DELAY_SECONDS, ENABLED_ANNOTATION};

use crate::problem::Problem;

type Annotations = BTreeMap<String, String>;

/// What a PATCH changes besides the spec fields that it names.
#[derive(Debug, PartialEq, Eq)]
pub struct Update {
    /// All of the group's annotations.
    pub annotations: Annotations,
    /// Set if `desired` follows from other fields.
    pub desired: Option<i64>,
}

/// The annotations of a new group. A range without a size turns autoscaling on.
pub fn create(request: &Settings) -> Result<Annotations, Problem> {
    if request.remove_instances.is_some() {
        return Err(Problem::invalid("removeInstances", "applies only to an existing group"));
    }
    let is_range = request.min.is_some() && request.max.is_some() && request.desired.is_none();
    if request.autoscaling == Some(true) && request.max.is_none() {
        return Err(Problem::invalid("max", "is required for autoscaling"));
    }
    annotate(Annotations::new(), request.autoscaling.unwrap_or(is_range), request)
}

/// Setting a size turns autoscaling off, so that the size stays.
pub fn update(group: &NodeGroup, request: &Settings) -> Result<Update, Problem> {
    let was_enabled = scaling::is_enabled(group);
    let enabled = request.autoscaling.unwrap_or(was_enabled && request.desired.is_none());
    let mut annotations = annotate(group.metadata.annotations.clone().unwrap_or_default(), enabled, request)?;
    let mut desired = group.spec.wanted();
    if let Some(ids) = request.remove_instances.as_ref().filter(|ids| ids.iter().any(|id| id.starts_with(RETAINED_PREFIX))) {
        annotations.insert(DISCARD_INSTANCES.key.to_owned(), discards_with(group, ids)?);
    } else if let Some(ids) = &request.remove_instances {
        if request.desired.is_some() {
            return Err(Problem::invalid("desired", "cannot be combined with `removeInstances`, which lowers it"));
        }
        desired -= count_staying(group, ids)?;
        annotations.insert(REMOVE_INSTANCES.key.to_owned(), scaling::removals_with(group, ids));
    } else if was_enabled || enabled {
        // The caller does not control the current size, so it must not make a new range invalid.
        desired = desired.min(request.max.unwrap_or(group.spec.ceiling())).max(request.min.unwrap_or(group.spec.min));
    }
    Ok(Update { annotations, desired: (request.desired.is_none() && desired != group.spec.wanted()).then_some(desired) })
}

/// What a PATCH adds to the record of consent. `removeInstances` gives up nothing, because
/// cluster-autoscaler sends it. Nor does the present size, unless the client shows volumes:
/// Terraform and scripts repeat it without a user.
pub fn requests<'a>(group: &NodeGroup, request: &'a Settings, shows_volumes: bool) -> Result<Vec<Request<'a>>, Problem> {
    let of_range = update(group, request)?.desired.filter(|_| request.remove_instances.is_none());
    let size = request.desired.or(of_range).filter(|size| shows_volumes || *size != group.spec.wanted());
    let retentions = retentions(group);
    let discards = request.remove_instances.iter().flatten().filter_map(|id| id.strip_prefix(RETAINED_PREFIX));
    Ok(discards.filter(|id| !retentions.contains_key(*id)).map(Request::Discard).chain(size.map(Request::Size)).collect())
}

/// Why an annotation's value is invalid, if it is an autoscaling setting.
pub fn check_annotation(key: &str, value: &str) -> Result<(), String> {
    match key {
        ENABLED_ANNOTATION if !["true", "false"].contains(&value) => Err("must be \"true\" or \"false\"".to_owned()),
        DELAY_ANNOTATION if scaling::parse_delay(value).is_none() => {
            Err(format!("must be between {} and {}", DELAY_SECONDS.start(), DELAY_SECONDS.end()))
        }
        _ => Ok(()),
    }
}

fn annotate(mut annotations: Annotations, enabled: bool, request: &Settings) -> Result<Annotations, Problem> {
    if enabled {
        annotations.insert(ENABLED_ANNOTATION.to_owned(), "true".to_owned());
    } else {
        annotations.retain(|key, value| key != ENABLED_ANNOTATION || value != "true");
    }
    if let Some(seconds) = request.scale_down_delay_seconds.map(|seconds| seconds.to_string()) {
        check_annotation(DELAY_ANNOTATION, &seconds).map_err(|message| Problem::invalid("scaleDownDelaySeconds", message))?;
        annotations.insert(DELAY_ANNOTATION.to_owned(), seconds);
    }
    Ok(annotations)
}

/// The value of [`DISCARD_INSTANCES`] with the retained machines among `ids`. The others go into the record of consent.
fn discards_with(group: &NodeGroup, ids: &[String]) -> Result<String, Problem> {
    let (retentions, holders) = (retentions(group), Inventory::of(group).unwrap_or_default().holders);
    let machines = group.status.iter().flat_map(|status| &status.instances);
    let out_of_service = machines.filter(|machine| ["NotReady", "Starting", "Draining"].contains(&machine.state.as_str()));
    let discardable: Vec<_> = out_of_service.filter(|machine| consent::find(&holders, &machine.node).is_some()).collect();
    let earlier = DISCARD_INSTANCES.items(&group.metadata);
    let mut discards: BTreeSet<&str> = earlier.filter(|discard| retentions.values().any(|retention| retention == discard)).collect();
    for (index, id) in ids.iter().enumerate() {
        let id = id.strip_prefix(RETAINED_PREFIX).unwrap_or_default();
        if let Some(retention) = retentions.get(id) {
            discards.insert(retention);
        } else if discardable.iter().all(|machine| machine.id != id) {
            let rule = "is not a retained machine of this group, or one with volumes that is NotReady, Starting or Draining";
            return Err(Problem::invalid(&format!("removeInstances[{index}]"), rule));
        }
    }
    Ok(Vec::from_iter(discards).join(","))
}

/// The retention of each retained machine. A group that has been suspended since release 0.4.0 has no inventory, and only a condition names them.
fn retentions(group: &NodeGroup) -> BTreeMap<String, String> {
    let named = group.status.iter().flat_map(|status| group_volumes::retentions(&status.conditions));
    Inventory::of(group).map_or_else(|| named.map(|(id, retention)| (id.to_owned(), retention.to_owned())).collect(), |known| known.retentions)
}

/// How many of the machines `ids` are not leaving already. A repeated request therefore lowers `desired` only once.
fn count_staying(group: &NodeGroup, ids: &[String]) -> Result<i64, Problem> {
    let instances = group.status.as_ref().map(|status| status.instances.as_slice()).unwrap_or_default();
    if let Some(index) = ids.iter().position(|id| instances.iter().all(|instance| instance.id != *id)) {
        return Err(Problem::invalid(&format!("removeInstances[{index}]"), "is not a machine of this group"));
    }
    let removals = scaling::removals(group);
    let named = instances.iter().filter(|instance| ids.contains(&instance.id) && !removals.contains(instance.id.as_str()));
    Ok(named.map(|instance| i64::from(!["Draining", "Terminating"].contains(&instance.state.as_str()))).sum())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn request(body: Value) -> Settings {
        serde_json::from_value(body).unwrap()
    }

    fn group(annotations: &Value) -> NodeGroup {
        let instances = ["i-1", "i-2", "i-3"].map(|id| json!({"id": id, "state": "Ready"}));
        let spec = json!({"min": 1, "desired": 3, "max": 5});
        serde_json::from_value(json!({"metadata": {"annotations": annotations}, "spec": spec, "status": {"instances": instances}})).unwrap()
    }

    #[test]
    fn only_a_range_without_a_size_autoscales_by_default() {
        let is_on = |body| create(&request(body)).unwrap().contains_key(ENABLED_ANNOTATION);
        assert!(is_on(json!({"min": 0, "max": 5})));
        assert!(is_on(json!({"desired": 0, "max": 5, "autoscaling": true})));
        assert!(!is_on(json!({"min": 0, "desired": 2, "max": 5})));
        assert!(!is_on(json!({"max": 5})));
        assert!(!is_on(json!({"min": 0, "max": 5, "autoscaling": false})));
    }

    #[test]
    fn setting_a_size_turns_autoscaling_off() {
        let update = update(&group(&json!({ENABLED_ANNOTATION: "true"})), &request(json!({"desired": 2}))).unwrap();
        assert_eq!(update, Update { annotations: Annotations::new(), desired: None });
    }

    #[test]
    fn a_new_range_moves_the_size_only_of_an_autoscaled_group() {
        let desired = |annotations, body| update(&group(&annotations), &request(body)).unwrap().desired;
        assert_eq!(desired(json!({ENABLED_ANNOTATION: "true"}), json!({"max": 2})), Some(2));
        assert_eq!(desired(json!({ENABLED_ANNOTATION: "true"}), json!({"min": 4})), Some(4));
        assert_eq!(desired(json!({}), json!({"max": 2})), None);
    }

    #[test]
    fn removing_a_machine_twice_lowers_the_size_once() {
        let body = request(json!({"removeInstances": ["i-1", "i-2", "i-2"]}));
        let update = update(&group(&json!({REMOVE_INSTANCES.key: "i-1"})), &body).unwrap();
        assert_eq!((update.desired, update.annotations[REMOVE_INSTANCES.key].as_str()), (Some(2), "i-1,i-2"));
    }

    #[test]
    fn only_the_prefixed_id_of_a_retained_machine_discards_it() {
        let retention = group_volumes::retention("i-7", 60);
        let message = group_volumes::retained_message(std::slice::from_ref(&retention), "demo", "pool");
        let condition =
            json!({"type": "MachinesRetained", "status": "True", "reason": "R", "message": message, "lastTransitionTime": "2026-01-01T00:00:00Z"});
        let mut group = group(&json!({DISCARD_INSTANCES.key: group_volumes::retention("i-6", 0)}));
        group.status.as_mut().unwrap().conditions.push(serde_json::from_value(condition).unwrap());
        let remove = |id: &str| update(&group, &request(json!({"removeInstances": [id]})));
        assert_eq!(remove("retained/i-7").unwrap(), Update { annotations: [(DISCARD_INSTANCES.key.to_owned(), retention)].into(), desired: None });
        assert!(remove("i-7").is_err() && remove("retained/i-1").is_err());
    }

    #[test]
    fn only_a_holder_that_is_not_ready_or_a_retained_machine_can_be_discarded() {
        let inventory = json!({"holders": [{"node": "n-1"}, {"node": "n-2"}], "retentions": {"i-7": "i-7 until then"}}).to_string();
        let states = [(1, "Ready"), (2, "NotReady"), (3, "NotReady")];
        let instances = states.map(|(number, state)| json!({"id": format!("i-{number}"), "node": format!("n-{number}"), "state": state}));
        let metadata = json!({"annotations": {consent::INVENTORY.key: inventory}});
        let group: NodeGroup = serde_json::from_value(json!({"metadata": metadata, "status": {"instances": instances}})).unwrap();
        let both = request(json!({"removeInstances": ["retained/i-2", "retained/i-7"]}));
        assert_eq!(requests(&group, &both, false).unwrap(), [Request::Discard("i-2")]);
        assert_eq!(update(&group, &both).unwrap().annotations[DISCARD_INSTANCES.key], "i-7 until then");
        let discard = |id: &str| update(&group, &request(json!({"removeInstances": [format!("retained/{id}")]})));
        assert!(discard("i-1").is_err() && discard("i-3").is_err());
    }

    #[test]
    fn a_size_is_a_request_unless_an_autoscaler_or_a_repetition_sets_it() {
        let group = group(&json!({ENABLED_ANNOTATION: "true"}));
        for (body, shows_volumes, size) in [
            (json!({"desired": 2}), false, Some(2)),
            (json!({"max": 2}), false, Some(2)),
            (json!({"desired": 3}), true, Some(3)),
            (json!({"desired": 3}), false, None),
            (json!({"max": 4}), true, None),
            (json!({"removeInstances": ["i-1"]}), false, None),
        ] {
            assert_eq!(requests(&group, &request(body.clone()), shows_volumes).unwrap(), Vec::from_iter(size.map(Request::Size)), "{body}");
        }
    }

    #[test]
    fn invalid_settings_name_their_field() {
        let refusal = |body| update(&group(&json!({})), &request(body)).unwrap_err().detail;
        assert!(refusal(json!({"removeInstances": ["i-1", "i-9"]})).contains("removeInstances[1]"));
        assert!(refusal(json!({"scaleDownDelaySeconds": 0})).contains("scaleDownDelaySeconds"));
        assert!(create(&request(json!({"autoscaling": true}))).unwrap_err().detail.contains("max"));
    }
}
