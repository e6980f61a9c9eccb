//! What a group may ask for.

use std::collections::BTreeSet;

use wheelhouse_meta::field::{FieldError, Path};
use wheelhouse_meta::validation as names;

use super::{MAX_LOCAL_SIZE, MAX_SIZE, NODE_LABEL, NodeGroup, NodeGroupSpec, Provider, ProviderKind, is_driver_word};
use crate::core::node::validate::taints;
use crate::kind::Verdict;
use crate::validation;

const PROVIDERS: &[&str] = &["ec2", "local", "ec2.NAME", "driver.NAME"];
/// Beyond ten the provider would be asked a minute long before it is known that there is no room.
const MAX_INSTANCE_TYPES: usize = 10;
/// A region has at most six zones; two subnets in each.
const MAX_SUBNETS: usize = 12;
const MAX_LABELS: usize = 32;
const MAX_TAINTS: usize = 16;
/// Labels and taints go into user data, which EC2 limits to 16 KiB. The rest is for the join command.
const MAX_LABEL_AND_TAINT_BYTES: usize = 15_000;
/// EC2's range for a general-purpose root volume starts at 1 GiB; below 8 no system fits.
const DISK_GIB: std::ops::RangeInclusive<i64> = 8..=16_384;
/// A minute is less than any virtual machine needs; a day of waiting is certainly a failure.
const JOIN_DEADLINE_SECONDS: std::ops::RangeInclusive<i64> = 60..=86_400;
/// A week.
const MAX_DRAIN_TIMEOUT_SECONDS: i64 = 604_800;
/// Label values have 63 bytes, and the group's name is one; the rest is room for what providers put around it.
pub const MAX_GROUP_NAME: usize = 40;

pub(super) fn group(group: &NodeGroup) -> Verdict {
    let mut verdict = Verdict::default();
    name(group, &mut verdict);
    let spec = &group.spec;
    let path = Path::new("spec");
    validation::require(&spec.cluster_ref, &path.child("clusterRef"), &mut verdict.errors);
    let provider = ProviderKind::of(&spec.provider);
    if provider.is_none() {
        verdict.errors.push(FieldError::not_supported(&path.child("provider"), &spec.provider, PROVIDERS));
    }
    sizes(spec, spec.provider(), &path, &mut verdict);
    match provider {
        Some(ProviderKind::Ec2) => ec2(spec, &path, &mut verdict),
        Some(ProviderKind::Driver) => driver(spec, &path, &mut verdict),
        Some(ProviderKind::Local) => local(spec, &path, &mut verdict),
        None => {}
    }
    nodes(spec, &path, &mut verdict);
    verdict
}

fn name(group: &NodeGroup, verdict: &mut Verdict) {
    let path = Path::new("metadata");
    let path = path.child("name");
    let own = group.group_name();
    if group.name() != NodeGroup::object_name(&group.spec.cluster_ref, own) {
        verdict.errors.push(FieldError::invalid(&path, group.name(), "must be <spec.clusterRef>.<group>"));
    }
    validation::texts(names::dns1123_label(own), own, &path, &mut verdict.errors);
    if own.len() > MAX_GROUP_NAME {
        verdict.errors.push(FieldError::too_long(&path, MAX_GROUP_NAME));
    }
}

fn sizes(spec: &NodeGroupSpec, provider: Option<Provider>, path: &Path<'_>, verdict: &mut Verdict) {
    let mut invalid = |field: &str, value: i64, why: String| verdict.errors.push(FieldError::invalid(&path.child(field), value, why));
    let (min, desired, max) = (spec.min, spec.wanted(), spec.ceiling());
    let most = if provider == Some(Provider::Local) { MAX_LOCAL_SIZE } else { MAX_SIZE };
    if min < 0 {
        invalid("min", min, "must be greater than or equal to 0".into());
    }
    if !(0..=most).contains(&max) {
        invalid("max", max, format!("must be between 0 and {most}"));
    }
    if min > max {
        invalid("min", min, "must not be greater than max".into());
    } else if !(min..=max).contains(&desired) {
        invalid("desired", desired, format!("must be between min ({min}) and max ({max})"));
    }
    if !(1..=most).contains(&spec.max_unavailable) {
        invalid("maxUnavailable", spec.max_unavailable, format!("must be between 1 and {most}"));
    }
    if !JOIN_DEADLINE_SECONDS.contains(&spec.join_deadline_seconds) {
        let (from, to) = (JOIN_DEADLINE_SECONDS.start(), JOIN_DEADLINE_SECONDS.end());
        invalid("joinDeadlineSeconds", spec.join_deadline_seconds, format!("must be between {from} and {to}"));
    }
    if !(0..=MAX_DRAIN_TIMEOUT_SECONDS).contains(&spec.drain_timeout_seconds) {
        invalid("drainTimeoutSeconds", spec.drain_timeout_seconds, format!("must be between 0 and {MAX_DRAIN_TIMEOUT_SECONDS}"));
    }
}

fn ec2(spec: &NodeGroupSpec, path: &Path<'_>, verdict: &mut Verdict) {
    let types = path.child("instanceTypes");
    if spec.instance_types.is_empty() {
        verdict.errors.push(FieldError::required(&types, "name at least one, e.g. m7i.large"));
    }
    list(&spec.instance_types, &types, MAX_INSTANCE_TYPES, is_instance_type, "must be an EC2 instance type, e.g. m7i.large", verdict);
    list(&spec.subnets, &path.child("subnets"), MAX_SUBNETS, |id| is_id(id, "subnet-"), "must be the id of a subnet, subnet-…", verdict);
    if !spec.image.is_empty() && !is_id(&spec.image, "ami-") {
        verdict.errors.push(FieldError::invalid(&path.child("image"), &spec.image, "must be the id of an image, ami-…"));
    }
    disk(spec, path, verdict);
    if label_and_taint_bytes(spec) > MAX_LABEL_AND_TAINT_BYTES {
        let why = format!("labels and taints together must not exceed {MAX_LABEL_AND_TAINT_BYTES} bytes, because EC2 limits user data");
        verdict.errors.push(FieldError::forbidden(&path.child("labels"), why.as_str()));
    }
}

fn driver(spec: &NodeGroupSpec, path: &Path<'_>, verdict: &mut Verdict) {
    let rule = "must be one that `wheelhouse node-group providers` lists";
    let types = path.child("instanceTypes");
    if spec.instance_types.is_empty() {
        verdict.errors.push(FieldError::required(&types, "name at least one that `wheelhouse node-group providers` lists"));
    }
    list(&spec.instance_types, &types, MAX_INSTANCE_TYPES, is_driver_word, rule, verdict);
    if !spec.image.is_empty() && !is_driver_word(&spec.image) {
        verdict.errors.push(FieldError::invalid(&path.child("image"), &spec.image, rule));
    }
    for (field, _) in [("subnets", !spec.subnets.is_empty()), ("spot", spec.spot)].into_iter().filter(|(_, given)| *given) {
        verdict.errors.push(FieldError::forbidden(&path.child(field), "only groups on EC2 have it"));
    }
    disk(spec, path, verdict);
}

fn disk(spec: &NodeGroupSpec, path: &Path<'_>, verdict: &mut Verdict) {
    if !DISK_GIB.contains(&spec.disk_gib) {
        let why = format!("must be between {} and {}", DISK_GIB.start(), DISK_GIB.end());
        verdict.errors.push(FieldError::invalid(&path.child("diskGiB"), spec.disk_gib, why));
    }
}

/// Their size as `key=value,` and `key=value:effect,`.
fn label_and_taint_bytes(spec: &NodeGroupSpec) -> usize {
    let labels = spec.labels.iter().map(|(key, value)| key.len() + value.len() + 2);
    let taints = spec.taints.iter().map(|taint| taint.key.len() + taint.value.as_ref().map_or(0, String::len) + taint.effect.len() + 3);
    labels.chain(taints).sum()
}

fn list(items: &[String], path: &Path<'_>, most: usize, fits: impl Fn(&str) -> bool, why: &str, verdict: &mut Verdict) {
    validation::at_most(items.len(), most, path, &mut verdict.errors);
    let mut seen = BTreeSet::new();
    for (i, item) in items.iter().enumerate() {
        let at = path.index(i);
        if !fits(item) {
            verdict.errors.push(FieldError::invalid(&at, item, why));
        } else if !seen.insert(item) {
            verdict.errors.push(FieldError::duplicate(&at, item));
        }
    }
}

/// `<family>.<size>` of lower-case letters, digits and dashes.
fn is_instance_type(text: &str) -> bool {
    let part = |part: &str| !part.is_empty() && part.len() <= 32 && part.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-');
    text.split_once('.').is_some_and(|(family, size)| part(family) && part(size))
}

/// EC2's ids: a prefix and 8 or 17 hexadecimal digits. Emulators use other lengths.
fn is_id(text: &str, prefix: &str) -> bool {
    let digits = text.strip_prefix(prefix).unwrap_or_default();
    (1..=32).contains(&digits.len()) && digits.bytes().all(|b| b.is_ascii_digit() || matches!(b, b'a'..=b'f'))
}

fn local(spec: &NodeGroupSpec, path: &Path<'_>, verdict: &mut Verdict) {
    let given = [
        ("instanceTypes", !spec.instance_types.is_empty()),
        ("subnets", !spec.subnets.is_empty()),
        ("image", !spec.image.is_empty()),
        ("spot", spec.spot),
    ];
    for (field, _) in given.into_iter().filter(|(_, given)| *given) {
        verdict.errors.push(FieldError::forbidden(&path.child(field), "only groups of the provider ec2 have it"));
    }
}

fn nodes(spec: &NodeGroupSpec, path: &Path<'_>, verdict: &mut Verdict) {
    let labels = path.child("labels");
    validation::at_most(spec.labels.len(), MAX_LABELS, &labels, &mut verdict.errors);
    validation::labels(&Some(spec.labels.clone()), &labels, &mut verdict.errors);
    for key in spec.labels.keys() {
        if let Some(why) = not_for_nodes(key) {
            verdict.errors.push(FieldError::invalid(&labels.key(key), key, why));
        }
    }
    let path = path.child("taints");
    validation::at_most(spec.taints.len(), MAX_TAINTS, &path, &mut verdict.errors);
    taints(&spec.taints, &path, &mut verdict.errors);
}

/// Labels that a node may not give itself (NodeRestriction), or that the group gives.
fn not_for_nodes(key: &str) -> Option<&'static str> {
    if key == NODE_LABEL {
        return Some("is the group's own");
    }
    let domain = key.split_once('/').map_or("", |(domain, _)| domain);
    let within = |parent: &str| domain == parent || domain.strip_suffix(parent).is_some_and(|rest| rest.ends_with('.'));
    let allowed = ["kubelet.kubernetes.io", "node.kubernetes.io"].into_iter().any(within);
    let reserved = within("kubernetes.io") || within("k8s.io");
    (reserved && !allowed)
        .then_some("nodes may not give themselves labels of kubernetes.io and k8s.io, except below kubelet.kubernetes.io and node.kubernetes.io")
}

pub(super) fn status(new: &NodeGroup, old: &NodeGroup) -> Verdict {
    let mut verdict = Verdict::default();
    let ordinal = |group: &NodeGroup| group.status.as_ref().map_or(0, |status| status.last_ordinal);
    if ordinal(new) < ordinal(old) {
        let path = Path::new("status");
        verdict.errors.push(FieldError::invalid(&path.child("lastOrdinal"), ordinal(new), "must not fall: ordinals are never reused"));
    }
    verdict
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::super::{NodeGroupKind, NodeGroupStatus};
    use super::*;
    use crate::kind::{RequestContext, TypedKind};

    fn made(name: &str, spec: Value) -> NodeGroup {
        let mut group: NodeGroup = serde_json::from_value(json!({"metadata": {"name": name, "namespace": "tenant-t"}, "spec": spec})).unwrap();
        NodeGroupKind::default(&mut group);
        group
    }

    fn fields(name: &str, change: Value) -> Vec<String> {
        let mut spec = json!({"clusterRef": "demo", "instanceTypes": ["m7g.large"]});
        for (field, value) in change.as_object().unwrap() {
            spec[field] = value.clone();
        }
        group(&made(name, spec)).errors.iter().map(|error| error.field.clone()).collect()
    }

    #[test]
    fn every_field_out_of_range_is_named() {
        assert!(fields("demo.workers", json!({})).is_empty());
        let cases = [
            (json!({"clusterRef": "other"}), vec!["metadata.name"]),
            (json!({"clusterRef": ""}), vec!["metadata.name", "spec.clusterRef"]),
            (json!({"provider": "gce"}), vec!["spec.provider"]),
            (json!({"provider": "ec2.acme"}), vec![]),
            (json!({"provider": "driver"}), vec!["spec.provider"]),
            (json!({"provider": "driver.a.b"}), vec!["spec.provider"]),
            (json!({"provider": "local.a"}), vec!["spec.provider"]),
            (json!({"provider": "driver.lab", "instanceTypes": ["small"], "image": "debian-12"}), vec![]),
            (json!({"provider": "driver.lab", "instanceTypes": ["a b"], "image": "../a"}), vec!["spec.instanceTypes[0]", "spec.image"]),
            (json!({"provider": "driver.lab", "subnets": ["subnet-1"], "spot": true}), vec!["spec.subnets", "spec.spot"]),
            (json!({"instanceTypes": []}), vec!["spec.instanceTypes"]),
            (json!({"instanceTypes": ["large", "m7g.large", "m7g.large"]}), vec!["spec.instanceTypes[0]", "spec.instanceTypes[2]"]),
            (json!({"subnets": ["vpc-1"]}), vec!["spec.subnets[0]"]),
            (json!({"image": "debian"}), vec!["spec.image"]),
            (json!({"diskGiB": 7}), vec!["spec.diskGiB"]),
            (json!({"min": -1}), vec!["spec.min"]),
            (json!({"min": 3, "max": 2, "desired": 2}), vec!["spec.min"]),
            (json!({"desired": 3, "max": 2}), vec!["spec.desired"]),
            (json!({"max": 101}), vec!["spec.max"]),
            (json!({"maxUnavailable": -1}), vec!["spec.maxUnavailable"]),
            (json!({"joinDeadlineSeconds": 59}), vec!["spec.joinDeadlineSeconds"]),
            (json!({"drainTimeoutSeconds": -1}), vec!["spec.drainTimeoutSeconds"]),
            (json!({"labels": {"a b": "c"}}), vec!["spec.labels"]),
            (json!({"labels": {"kubernetes.io/role": "x"}}), vec!["spec.labels[kubernetes.io/role]"]),
            (json!({"labels": {"wheelhouse.dev/node-group": "x"}}), vec!["spec.labels[wheelhouse.dev/node-group]"]),
            (json!({"labels": {"node.kubernetes.io/pool": "x"}}), vec![]),
            (json!({"taints": [{"key": "k", "effect": "Never"}]}), vec!["spec.taints[0].effect"]),
            (json!({"provider": "local"}), vec!["spec.instanceTypes"]),
            (json!({"provider": "local", "instanceTypes": [], "max": 11}), vec!["spec.max"]),
        ];
        for (change, expected) in cases {
            assert_eq!(fields("demo.workers", change.clone()), expected, "{change}");
        }
        assert_eq!(fields("demo.Workers", json!({})), ["metadata.name"]);
        assert_eq!(fields(&format!("demo.{}", "a".repeat(41)), json!({})), ["metadata.name"]);
    }

    #[test]
    fn labels_and_taints_must_fit_into_ec2_user_data() {
        let key = |i: usize| format!("{0}.{0}.{0}.{0}/{i:063}", "a".repeat(62));
        let labels: serde_json::Map<String, Value> = (0..MAX_LABELS).map(|i| (key(i), json!("v".repeat(63)))).collect();
        let taints: Vec<Value> = (0..MAX_TAINTS).map(|i| json!({"key": key(i), "effect": "NoSchedule"})).collect();
        assert!(fields("demo.workers", json!({"labels": labels})).is_empty());
        assert_eq!(fields("demo.workers", json!({"labels": labels, "taints": taints})), ["spec.labels"]);
        assert!(fields("demo.workers", json!({"labels": labels, "taints": taints, "provider": "local", "instanceTypes": []})).is_empty());
    }

    #[test]
    fn cluster_and_provider_never_change_and_ordinals_never_fall() {
        let old = made("demo.workers", json!({"clusterRef": "demo", "instanceTypes": ["m7g.large"]}));
        let mut new = old.clone();
        new.spec.provider = "local".into();
        new.spec.instance_types.clear();
        let verdict = NodeGroupKind::prepare_update(&mut new, &old, &RequestContext::default());
        assert_eq!(verdict.errors.iter().map(|e| e.field.as_str()).collect::<Vec<_>>(), ["spec.provider"]);
        let with = |last_ordinal| NodeGroup { status: Some(NodeGroupStatus { last_ordinal, ..NodeGroupStatus::default() }), ..old.clone() };
        let cx = RequestContext { subresource: "status", ..RequestContext::default() };
        assert_eq!(NodeGroupKind::prepare_update(&mut with(3), &with(4), &cx).errors.len(), 1);
        assert!(NodeGroupKind::prepare_update(&mut with(4), &with(4), &cx).errors.is_empty());
    }
}
