//! ResourceQuota: what a write uses of its namespace's quotas.
//!
//! ```text
//! (new object, old object, quotas) --charge--> the quotas with their new `status.used`, or a refusal
//! ```
//!
//! Upstream charges a quota before the write and corrects it later. Here what every quota of a namespace has used is one record, its
//! [`settle`]d ledger, compared and written in the object's own transaction: usage is exact and two writes cannot take the last place
//! together. A deletion gives back what it used in the same way and is never refused. The quotas' `status.used` is published after the
//! commit, so that no transaction writes two quotas, and recounted by the `resourcequota-controller`.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use wheelhouse_base::phrases::EXCEEDED_QUOTA;
use wheelhouse_schema::quantity::{Format, Quantity};

use super::pod::{containers, text};
use super::resources::{self, Resources, add};
use super::{Operation, Request, extended_resources};
use crate::lookups::{Answer, Lookups};

/// Resources of pods that containers must state when a quota limits them.
const STATED: [&str; 6] = ["cpu", "limits.cpu", "limits.memory", "memory", "requests.cpu", "requests.memory"];

/// Kinds that are counted under their plain plural beside `count/<plural>`.
const PLAIN_COUNTS: [&str; 7] = ["configmaps", "persistentvolumeclaims", "pods", "replicationcontrollers", "resourcequotas", "secrets", "services"];

/// Follows the name of a DeviceClass in a limit on its devices.
pub(super) const DEVICES_SUFFIX: &str = ".deviceclass.resource.k8s.io/devices";

const RESOURCE_CLAIMS: (&str, &str) = ("resource.k8s.io", "resourceclaims");

/// The most devices that a ResourceClaim can be allocated, and so the charge for `allocationMode: All`.
const MAX_DEVICES: i64 = 32;

/// The ledger of a namespace after the write: `{"<uid of a quota>": {"<resource>": "<quantity>"}}`. `ledger` is the one before, `quotas` all
/// quotas of the namespace; `lookups` must be of the same state. A quota that has no entry, or one for other resources than it limits now,
/// is counted afresh.
pub fn settle(request: &Request<'_>, new: Option<&Value>, quotas: &[Value], ledger: &Value, lookups: &dyn Lookups) -> Answer<Value> {
    let mut counted = Vec::with_capacity(quotas.len());
    for quota in quotas {
        let hard = resources::read(&quota["spec"]["hard"]);
        let entry = resources::read(&ledger[text(&quota["metadata"], "uid")]);
        // What a claim uses of extended resources depends on its class and pod, so it may differ from what the claim was charged.
        let may_have_changed = (request.group(), request.resource()) == RESOURCE_CLAIMS && extended_resources::are_limited(&hard);
        let is_current = entry.keys().eq(hard.keys()) && !may_have_changed && !is_undercounted(request, quota, &entry);
        let used = if is_current { entry } else { count(quota, request.attributes.namespace(), lookups) };
        let mut quota = quota.clone();
        quota["status"] = json!({"hard": hard, "used": used});
        counted.push(quota);
    }
    for changed in charge_by(request, new, &counted, |object| usage_in_cluster(request.group(), request.resource(), object, lookups))? {
        let same = |quota: &&mut Value| quota["metadata"]["uid"] == changed["metadata"]["uid"];
        if let Some(quota) = counted.iter_mut().find(same) {
            *quota = changed;
        }
    }
    Ok(counted.iter().map(|quota| (text(&quota["metadata"], "uid").to_owned(), quota["status"]["used"].clone())).collect())
}

/// Whether a ledger entry is less than the stored object alone uses, so that releasing the object would make it negative.
/// An older release may have charged the object less.
fn is_undercounted(request: &Request<'_>, quota: &Value, entry: &Resources) -> bool {
    let Some(old) = request.old.filter(|old| matches(request.group(), request.resource(), quota, old)) else { return false };
    usage(request.group(), request.resource(), old).iter().any(|(name, used)| entry.get(name).is_some_and(|total| total < used))
}

/// Whether a write can change what is used at all.
pub fn concerns(request: &Request<'_>, new: Option<&Value>) -> bool {
    match request.operation {
        Operation::Create | Operation::Delete => request.subresource().is_empty(),
        Operation::Update => {
            let used = |object: &Value| usage(request.group(), request.resource(), object);
            let scoped = |object: &Value| scope_inputs(request.group(), request.resource(), object);
            let is_unchanged = request.old.zip(new).is_some_and(|(old, new)| has_same_inputs(request, old, new));
            is_charged(request) && !is_unchanged && (request.old.map(used) != new.map(used) || request.old.map(scoped) != new.map(scoped))
        }
        Operation::Connect => false,
    }
}

/// Whether an update keeps all that [`usage`] and [`scope_inputs`] read, which is cheaper to find out than to compute them.
fn has_same_inputs(request: &Request<'_>, old: &Value, new: &Value) -> bool {
    match (request.group(), request.resource()) {
        ("", "pods") => {
            old["status"]["phase"] == new["status"]["phase"] && old["spec"] == new["spec"] && resources::reported(old).eq(resources::reported(new))
        }
        ("", "services" | "persistentvolumeclaims") => false,
        _ => true,
    }
}

/// What the objects of a namespace use of a quota, counted from nothing: an entry for everything that it limits.
pub fn count(quota: &Value, namespace: &str, lookups: &dyn Lookups) -> Resources {
    let hard = resources::read(&quota["spec"]["hard"]);
    let mut total: Resources = hard.keys().map(|name| (name.clone(), Quantity::zero(Format::DecimalSi))).collect();
    let mut counted = counted_resources(hard.keys().map(String::as_str));
    if extended_resources::are_limited(&hard) {
        counted.insert((RESOURCE_CLAIMS.0.to_owned(), RESOURCE_CLAIMS.1.to_owned()));
    }
    for (group, resource) in counted {
        for object in lookups.list(&group, &resource, namespace) {
            if matches(&group, &resource, quota, &object) {
                let used = usage_in_cluster(&group, &resource, &object, lookups).into_iter().filter(|(name, _)| hard.contains_key(name)).collect();
                add(&mut total, &used);
            }
        }
    }
    total
}

/// Group and plural of everything that the named limits speak of.
pub fn counted_resources<'a>(limits: impl Iterator<Item = &'a str>) -> BTreeSet<(String, String)> {
    let core = |plural: &str| (String::new(), plural.to_owned());
    limits
        .map(|name| match name.strip_prefix("count/") {
            Some(counted) => {
                let (plural, group) = counted.split_once('.').unwrap_or((counted, ""));
                (group.to_owned(), plural.to_owned())
            }
            None if PLAIN_COUNTS.contains(&name) => core(name),
            None if name.starts_with("services.") => core("services"),
            None if name == "requests.storage" || name.contains(".storageclass.storage.k8s.io/") => core("persistentvolumeclaims"),
            None if name.ends_with(DEVICES_SUFFIX) => ("resource.k8s.io".to_owned(), "resourceclaims".to_owned()),
            None => core("pods"),
        })
        .collect()
}

fn is_charged(request: &Request<'_>) -> bool {
    // A pod that has finished gives back what it used, which its status tells.
    let of_pod = request.group().is_empty() && request.resource() == "pods" && matches!(request.subresource(), "resize" | "status");
    let of_claim = request.group().is_empty() && request.resource() == "persistentvolumeclaims";
    request.subresource().is_empty() || of_pod || of_claim
}

/// The quotas of the namespace that change, or the refusal. `new` is `None` for deletes; `quotas` are all of the namespace.
pub fn charge(request: &Request<'_>, new: Option<&Value>, quotas: &[Value]) -> Answer<Vec<Value>> {
    charge_by(request, new, quotas, |object| usage(request.group(), request.resource(), object))
}

fn charge_by(request: &Request<'_>, new: Option<&Value>, quotas: &[Value], usage: impl Fn(&Value) -> Resources) -> Answer<Vec<Value>> {
    let counted = matches!(request.operation, Operation::Create | Operation::Update | Operation::Delete);
    if !counted || !is_charged(request) {
        return Ok(Vec::new());
    }
    let old = request.old.filter(|_| request.operation != Operation::Create);
    let mut changed = Vec::new();
    for quota in quotas {
        let before = old.filter(|o| matches(request.group(), request.resource(), quota, o)).map(&usage).unwrap_or_default();
        let after = new.filter(|o| matches(request.group(), request.resource(), quota, o)).map(&usage).unwrap_or_default();
        changed.extend(charge_one(request, quota, new, before, after)?);
    }
    Ok(changed)
}

fn charge_one(request: &Request<'_>, quota: &Value, new: Option<&Value>, before: Resources, after: Resources) -> Answer<Option<Value>> {
    let name = text(&quota["metadata"], "name");
    let (hard, mut used) = (resources::read(&quota["status"]["hard"]), resources::read(&quota["status"]["used"]));
    let delta: BTreeMap<String, Quantity> = difference(&after, &before).into_iter().filter(|(key, _)| hard.contains_key(key)).collect();
    if let Some(object) = new.filter(|_| !after.is_empty()) {
        if let Some(why) = unstated(request, object, &hard) {
            return Err(request.forbidden(new, format!("failed quota: {name}: {why}")));
        }
        let unknown: Vec<&str> = delta.keys().filter(|key| !used.contains_key(*key)).map(String::as_str).collect();
        if !unknown.is_empty() {
            return Err(request.forbidden(new, format!("status unknown for quota: {name}, resources: {}", unknown.join(","))));
        }
    }
    let zero = Quantity::zero(Format::DecimalSi);
    let exceeded: Vec<&String> = delta
        .iter()
        .filter(|(key, more)| {
            let mut total = used.get(*key).unwrap_or(&zero).clone();
            total.add(more);
            more.sign() > 0 && total > hard[*key]
        })
        .map(|(key, _)| key)
        .collect();
    // A status update reports what has already happened, so it is charged but never refused.
    if !exceeded.is_empty() && request.subresource() != "status" {
        let print = |list: &Resources| exceeded.iter().map(|key| format!("{key}={}", list.get(*key).unwrap_or(&zero))).collect::<Vec<_>>().join(",");
        let why = format!("{EXCEEDED_QUOTA}: {name}, requested: {}, used: {}, limited: {}", print(&delta), print(&used), print(&hard));
        return Err(request.forbidden(new, why));
    }
    if delta.is_empty() {
        return Ok(None);
    }
    add(&mut used, &delta);
    let mut quota = quota.clone();
    quota["status"]["used"] = used.iter().map(|(key, value)| (key.clone(), json!(value.to_string()))).collect();
    Ok(Some(quota))
}

/// What is more (positive) or less (negative) now; what is the same is left out.
fn difference(after: &Resources, before: &Resources) -> Resources {
    let mut delta = after.clone();
    for (key, value) in before {
        match delta.get_mut(key) {
            Some(more) => more.sub(value),
            None => {
                let mut less = value.clone();
                less.neg();
                delta.insert(key.clone(), less);
            }
        }
    }
    delta.retain(|_, value| !value.is_zero());
    delta
}

/// What one object uses, under every name that a quota may limit.
pub fn usage(group: &str, resource: &str, object: &Value) -> Resources {
    let one = || Quantity::new(1, Format::DecimalSi);
    let mut used = Resources::new();
    let counted = if group.is_empty() { format!("count/{resource}") } else { format!("count/{resource}.{group}") };
    used.insert(counted, one());
    if (group, resource) == RESOURCE_CLAIMS {
        used.extend(device_usage(object));
    }
    if !group.is_empty() {
        return used;
    }
    let finished = resource == "pods" && matches!(text(&object["status"], "phase"), "Failed" | "Succeeded");
    if PLAIN_COUNTS.contains(&resource) && !finished {
        used.insert(resource.to_owned(), one());
    }
    match resource {
        "pods" if !finished => used.extend(pod_usage(object)),
        "services" => used.extend(service_usage(object)),
        "persistentvolumeclaims" => used.extend(claim_usage(object)),
        _ => {}
    }
    used
}

/// [`usage`], and what depends on other objects.
fn usage_in_cluster(group: &str, resource: &str, object: &Value, lookups: &dyn Lookups) -> Resources {
    let mut used = usage(group, resource, object);
    if (group, resource) == RESOURCE_CLAIMS {
        used.extend(extended_resources::usage(object, &used, lookups));
    }
    used
}

fn pod_usage(pod: &Value) -> Resources {
    let overhead = resources::read(&pod["spec"]["overhead"]);
    let with_overhead = |part: &str| {
        let mut total = resources::held_by_pod(pod, part);
        if part == "requests" {
            add(&mut total, &overhead);
        } else {
            // An unlimited resource stays unlimited.
            let limited: Resources = overhead.iter().filter(|(key, _)| total.contains_key(*key)).map(|(k, v)| (k.clone(), v.clone())).collect();
            add(&mut total, &limited);
        }
        total
    };
    names(&with_overhead("requests"), &with_overhead("limits"))
}

/// Requests and limits under the names of quotas.
fn names(requests: &Resources, limits: &Resources) -> Resources {
    let mut used = Resources::new();
    for (name, value) in requests {
        let standard = matches!(name.as_str(), "cpu" | "memory" | "ephemeral-storage") || name.starts_with("hugepages-");
        if standard {
            used.insert(name.clone(), value.clone());
        }
        used.insert(format!("requests.{name}"), value.clone());
    }
    for name in ["cpu", "memory", "ephemeral-storage"] {
        if let Some(value) = limits.get(name) {
            used.insert(format!("limits.{name}"), value.clone());
        }
    }
    used
}

fn service_usage(service: &Value) -> Resources {
    let spec = &service["spec"];
    let ports = spec["ports"].as_array().map_or(&[][..], Vec::as_slice);
    let number = |n: usize| Quantity::new(i64::try_from(n).unwrap_or(i64::MAX), Format::DecimalSi);
    let mut used = Resources::new();
    let node_ports = match text(spec, "type") {
        "NodePort" => ports.len(),
        "LoadBalancer" => {
            used.insert("services.loadbalancers".to_owned(), number(1));
            let given = ports.iter().filter(|p| p["nodePort"].as_i64().is_some_and(|port| port != 0)).count();
            if spec["allocateLoadBalancerNodePorts"] == false { given } else { ports.len() }
        }
        _ => 0,
    };
    used.insert("services.nodeports".to_owned(), number(node_ports));
    used
}

fn claim_usage(claim: &Value) -> Resources {
    let one = Quantity::new(1, Format::DecimalSi);
    let mut held = resources::read(&claim["spec"]["resources"]["requests"]);
    // A request can be lowered while the volume is still being expanded to the earlier size (KEP-1790).
    resources::raise(&mut held, &resources::read(&claim["status"]["allocatedResources"]));
    let storage = held.remove("storage");
    let class = text(&claim["spec"], "storageClassName");
    let mut used = Resources::new();
    let mut note = |key: String, value: Quantity| {
        used.insert(key, value);
    };
    if let Some(storage) = storage {
        if !class.is_empty() {
            note(format!("{class}.storageclass.storage.k8s.io/requests.storage"), storage.clone());
        }
        note("requests.storage".to_owned(), storage);
    }
    if !class.is_empty() {
        note(format!("{class}.storageclass.storage.k8s.io/persistentvolumeclaims"), one);
    }
    used
}

/// The most devices of each class that a ResourceClaim can get, whichever alternatives the scheduler picks.
fn device_usage(claim: &Value) -> Resources {
    let mut used = Resources::new();
    for request in claim["spec"]["devices"]["requests"].as_array().into_iter().flatten() {
        let mut largest = Resources::new();
        for choice in request["firstAvailable"].as_array().into_iter().flatten().chain(request.get("exactly")) {
            let count = if choice["allocationMode"] == "All" { MAX_DEVICES } else { choice["count"].as_i64().unwrap_or(1) };
            let name = format!("{}{DEVICES_SUFFIX}", text(choice, "deviceClassName"));
            resources::raise(&mut largest, &Resources::from([(name, Quantity::new(count, Format::DecimalSi))]));
        }
        add(&mut used, &largest);
    }
    used
}

/// What containers leave open although a quota limits it, in upstream's words.
fn unstated(request: &Request<'_>, pod: &Value, hard: &Resources) -> Option<String> {
    if !request.is("", "pods") || request.operation != Operation::Create {
        return None;
    }
    // Any pod-level request or limit exempts the containers, as in Kubernetes (KEP-2837).
    if ["requests", "limits"].into_iter().any(|part| !resources::read(&pod["spec"]["resources"][part]).is_empty()) {
        return None;
    }
    let mut open: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for container in ["containers", "initContainers"].into_iter().flat_map(|list| containers(pod, list)) {
        let stated = names(&resources::read(&container["resources"]["requests"]), &resources::read(&container["resources"]["limits"]));
        for name in STATED.into_iter().filter(|name| hard.contains_key(*name) && !stated.contains_key(*name)) {
            open.entry(name).or_default().push(text(container, "name"));
        }
    }
    let parts: Vec<String> = open
        .into_iter()
        .map(|(name, mut containers)| {
            containers.sort_unstable();
            format!("{name} for: {}", containers.join(","))
        })
        .collect();
    (!parts.is_empty()).then(|| format!("must specify {}", parts.join("; ")))
}

/// Whether the quota's scopes select the object. Scopes speak of pods and claims; a quota that has one selects nothing else.
fn matches(group: &str, resource: &str, quota: &Value, object: &Value) -> bool {
    let plain = quota["spec"]["scopes"].as_array().into_iter().flatten().map(|scope| json!({"scopeName": scope, "operator": "Exists"}));
    let selectors = quota["spec"]["scopeSelector"]["matchExpressions"].as_array().into_iter().flatten().cloned();
    plain.chain(selectors).all(|selector| match (group, resource) {
        ("", "pods") => scope_matches(&selector, object),
        ("", "persistentvolumeclaims") => selector["scopeName"] == "VolumeAttributesClass" && class_matches(&selector, &attributes_classes(object)),
        _ => false,
    })
}

/// Everything that scopes select by. An update that changes it can move the object from one quota to another.
fn scope_inputs(group: &str, resource: &str, object: &Value) -> Value {
    let spec = &object["spec"];
    match (group, resource) {
        ("", "pods") => json!([spec["activeDeadlineSeconds"], spec["priorityClassName"], is_best_effort(object), crosses_namespaces(spec)]),
        ("", "persistentvolumeclaims") => json!(attributes_classes(object)),
        _ => Value::Null,
    }
}

/// The requested, current and target VolumeAttributesClass of a claim; empty where unset.
fn attributes_classes(claim: &Value) -> [&str; 3] {
    [
        text(&claim["spec"], "volumeAttributesClassName"),
        text(&claim["status"], "currentVolumeAttributesClassName"),
        text(&claim["status"]["modifyVolumeStatus"], "targetVolumeAttributesClassName"),
    ]
}

/// Whether a scope selector matches any of the classes that an object names.
fn class_matches(selector: &Value, classes: &[&str]) -> bool {
    let mut named = classes.iter().copied().filter(|class| !class.is_empty()).peekable();
    let listed = |class: &str| selector["values"].as_array().is_some_and(|values| values.iter().any(|v| v == class));
    match text(selector, "operator") {
        "In" => named.any(listed),
        "NotIn" => named.peek().is_none() || !named.all(listed),
        "Exists" => named.peek().is_some(),
        "DoesNotExist" => named.peek().is_none(),
        _ => false,
    }
}

fn scope_matches(selector: &Value, pod: &Value) -> bool {
    let spec = &pod["spec"];
    let terminating = spec["activeDeadlineSeconds"].as_i64().is_some_and(|seconds| seconds >= 0);
    match text(selector, "scopeName") {
        "Terminating" => terminating,
        "NotTerminating" => !terminating,
        "BestEffort" => is_best_effort(pod),
        "NotBestEffort" => !is_best_effort(pod),
        "CrossNamespacePodAffinity" => crosses_namespaces(spec),
        "PriorityClass" => class_matches(selector, &[text(spec, "priorityClassName")]),
        _ => false,
    }
}

fn is_best_effort(pod: &Value) -> bool {
    let states = |object: &Value| {
        ["requests", "limits"]
            .iter()
            .any(|part| resources::read(&object["resources"][part]).iter().any(|(name, q)| matches!(name.as_str(), "cpu" | "memory") && !q.is_zero()))
    };
    !states(&pod["spec"]) && !["containers", "initContainers"].into_iter().flat_map(|list| containers(pod, list)).any(states)
}

fn crosses_namespaces(spec: &Value) -> bool {
    let crosses = |term: &Value| term["namespaces"].as_array().is_some_and(|n| !n.is_empty()) || term["namespaceSelector"].is_object();
    ["podAffinity", "podAntiAffinity"].iter().any(|kind| {
        let affinity = &spec["affinity"][kind];
        let required = affinity["requiredDuringSchedulingIgnoredDuringExecution"].as_array().into_iter().flatten();
        let preferred = affinity["preferredDuringSchedulingIgnoredDuringExecution"].as_array().into_iter().flatten();
        required.chain(preferred.map(|p| &p["podAffinityTerm"])).any(crosses)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::admission::server::Alone;
    use crate::attributes::{Attributes, Target};
    use crate::user::User;
    use wheelhouse_base::Timestamp;

    fn play(resource: &str, operation: Operation, new: Option<&Value>, old: Option<&Value>, quota: &Value) -> Answer<Vec<Value>> {
        let user = User::default();
        let target = Target::Resource { group: "", version: "v1", resource, subresource: "", namespace: "ns", name: "" };
        let attributes = Attributes::new(&user, "create", target);
        let request = Request { attributes: &attributes, operation, old, dry_run: false, now: Timestamp::default(), seed: 0, server: &Alone };
        charge(&request, new, std::slice::from_ref(quota))
    }

    fn quota(hard: Value, used: Value) -> Value {
        json!({"metadata": {"name": "q", "resourceVersion": "5"}, "spec": {"hard": hard}, "status": {"hard": hard, "used": used}})
    }

    fn pod(cpu: &str) -> Value {
        json!({"metadata": {"name": "p"}, "spec": {"containers": [{"name": "c", "resources": {"requests": {"cpu": cpu}, "limits": {"cpu": cpu}}}]}})
    }

    #[test]
    fn usage_goes_up_and_down_with_objects() {
        let q = quota(json!({"pods": "2", "requests.cpu": "1", "services": "5"}), json!({"pods": "1", "requests.cpu": "200m", "services": "0"}));
        let charged = play("pods", Operation::Create, Some(&pod("300m")), None, &q).unwrap();
        assert_eq!(charged[0]["status"]["used"], json!({"pods": "2", "requests.cpu": "500m", "services": "0"}));
        assert_eq!(charged[0]["metadata"]["resourceVersion"], "5");
        let given_back = play("pods", Operation::Delete, None, Some(&pod("300m")), &charged[0]).unwrap();
        assert_eq!(given_back[0]["status"]["used"], q["status"]["used"]);
        // A pod that has finished gives its place back and is only counted.
        let mut done = pod("300m");
        done["status"] = json!({"phase": "Succeeded"});
        let released = play("pods", Operation::Update, Some(&done), Some(&pod("300m")), &charged[0]).unwrap();
        assert_eq!(released[0]["status"]["used"], q["status"]["used"]);
        assert!(play("configmaps", Operation::Create, Some(&json!({})), None, &q).unwrap().is_empty());
    }

    #[test]
    fn refusals_name_what_is_short() {
        let q = quota(json!({"pods": "1", "requests.cpu": "1"}), json!({"pods": "1", "requests.cpu": "900m"}));
        assert_eq!(
            play("pods", Operation::Create, Some(&pod("200m")), None, &q).unwrap_err().message,
            "pods \"p\" is forbidden: exceeded quota: q, requested: pods=1,requests.cpu=200m, used: pods=1,requests.cpu=900m, limited: pods=1,requests.cpu=1"
        );
        let memory = quota(json!({"limits.memory": "1Gi", "memory": "1Gi"}), json!({"limits.memory": "0", "memory": "0"}));
        assert_eq!(
            play("pods", Operation::Create, Some(&pod("1")), None, &memory).unwrap_err().message,
            "pods \"p\" is forbidden: failed quota: q: must specify limits.memory for: c; memory for: c"
        );
        let fresh = quota(json!({"pods": "1"}), json!({}));
        assert_eq!(
            play("pods", Operation::Create, Some(&pod("1")), None, &fresh).unwrap_err().message,
            "pods \"p\" is forbidden: status unknown for quota: q, resources: pods"
        );
        // An over-used quota lets things shrink and go.
        let over = quota(json!({"pods": "1", "requests.cpu": "1"}), json!({"pods": "3", "requests.cpu": "3"}));
        assert!(play("pods", Operation::Delete, None, Some(&pod("1")), &over).is_ok());
        assert!(play("pods", Operation::Update, Some(&pod("500m")), Some(&pod("1")), &over).is_ok());
    }

    #[test]
    fn scopes_select_pods() {
        let mut q = quota(json!({"pods": "10"}), json!({"pods": "0"}));
        let charged = |q: &Value, pod: &Value| !play("pods", Operation::Create, Some(pod), None, q).unwrap().is_empty();
        q["spec"]["scopes"] = json!(["BestEffort"]);
        assert!(!charged(&q, &pod("1")) && charged(&q, &json!({"spec": {"containers": [{"name": "c"}]}})));
        q["spec"]["scopes"] = json!(["NotTerminating"]);
        let mut short = pod("1");
        short["spec"]["activeDeadlineSeconds"] = json!(5);
        assert!(charged(&q, &pod("1")) && !charged(&q, &short));
        q["spec"] = json!({"scopeSelector": {"matchExpressions": [{"scopeName": "PriorityClass", "operator": "In", "values": ["high"]}]}});
        let mut high = pod("1");
        high["spec"]["priorityClassName"] = json!("high");
        assert!(charged(&q, &high) && !charged(&q, &pod("1")));
    }

    #[test]
    fn a_ledger_begins_with_a_count_and_goes_on_with_what_changes() {
        let quota = json!({"metadata": {"name": "q", "uid": "u"}, "spec": {"hard": {"pods": "2", "requests.cpu": "1", "count/configmaps": "3"}}});
        let mut there = pod("300m");
        there["metadata"]["namespace"] = json!("ns");
        let config = json!({"metadata": {"name": "c", "namespace": "ns"}});
        let world = crate::MemoryLookups::default().with("", "pods", there.clone()).with("", "configmaps", config);
        let settle = |operation: Operation, new: Option<&Value>, old: Option<&Value>, ledger: &Value| {
            let user = User::default();
            let target = Target::Resource { group: "", version: "v1", resource: "pods", subresource: "", namespace: "ns", name: "" };
            let attributes = Attributes::new(&user, "create", target);
            let request = Request { attributes: &attributes, operation, old, dry_run: false, now: Timestamp::default(), seed: 0, server: &Alone };
            assert!(concerns(&request, new));
            super::settle(&request, new, std::slice::from_ref(&quota), ledger, &world)
        };
        let first = settle(Operation::Create, Some(&pod("200m")), None, &json!({})).unwrap();
        assert_eq!(first, json!({"u": {"count/configmaps": "1", "pods": "2", "requests.cpu": "500m"}}));
        let refused = settle(Operation::Create, Some(&pod("100m")), None, &first).unwrap_err();
        assert!(refused.message.contains("exceeded quota: q, requested: pods=1, used: pods=2, limited: pods=2"), "{}", refused.message);
        let less = settle(Operation::Delete, None, Some(&pod("200m")), &first).unwrap();
        assert_eq!(less["u"]["pods"], "1");
        // An entry of a quota that has gone, or of other limits, counts for nothing.
        let other = json!({"gone": {"pods": "9"}, "u": {"pods": "9"}});
        assert_eq!(settle(Operation::Create, Some(&pod("200m")), None, &other).unwrap(), first);
    }

    #[test]
    fn services_and_claims_are_counted_by_what_they_take() {
        let service = json!({"spec": {"type": "LoadBalancer", "ports": [{"port": 1}, {"port": 2}]}});
        let used = usage("", "services", &service);
        assert_eq!(["services", "services.nodeports", "services.loadbalancers", "count/services"].map(|k| used[k].to_string()), ["1", "2", "1", "1"]);
        let claim = json!({"spec": {"storageClassName": "fast", "resources": {"requests": {"storage": "1Gi"}}}});
        let used = usage("", "persistentvolumeclaims", &claim);
        assert_eq!(used["fast.storageclass.storage.k8s.io/requests.storage"].to_string(), "1Gi");
        assert_eq!(used["requests.storage"].to_string(), "1Gi");
        assert_eq!(usage("apps", "deployments", &json!({})).keys().collect::<Vec<_>>(), ["count/deployments.apps"]);
    }

    #[test]
    fn pod_level_resources_are_charged_and_exempt_the_containers() {
        let q = quota(json!({"limits.cpu": "1"}), json!({"limits.cpu": "0"}));
        let create = |limits: Value| {
            let pod = json!({"metadata": {"name": "p"}, "spec": {"resources": {"limits": limits}, "containers": [{"name": "c"}]}});
            play("pods", Operation::Create, Some(&pod), None, &q)
        };
        assert_eq!(create(json!({"cpu": "500m"})).unwrap()[0]["status"]["used"]["limits.cpu"], "500m");
        assert!(create(json!({"cpu": "2"})).unwrap_err().message.contains("exceeded quota: q, requested: limits.cpu=2"));
        assert!(create(json!({})).unwrap_err().message.contains("must specify limits.cpu for: c"));
    }

    #[test]
    fn a_resource_claim_is_charged_its_largest_alternative_of_each_class() {
        let devices = |class: &str, count: i64| json!({"deviceClassName": class, "allocationMode": "ExactCount", "count": count});
        let claim = json!({"spec": {"devices": {"requests": [
            {"exactly": devices("gpu", 3)},
            {"firstAvailable": [devices("gpu", 2), devices("gpu", 4), devices("tpu", 1)]},
            {"exactly": {"deviceClassName": "nic", "allocationMode": "All"}},
        ]}}});
        let used = usage("resource.k8s.io", "resourceclaims", &claim);
        assert_eq!(["gpu", "tpu", "nic"].map(|class| used[&format!("{class}{DEVICES_SUFFIX}")].to_string()), ["7", "1", "32"]);
    }

    #[test]
    fn the_larger_of_spec_and_status_is_charged() {
        for (spec, allocated, actual, expected) in [("1", "1", "3", ["3", "3"]), ("3", "1", "1", ["3", "3"]), ("1", "3", "2", ["3", "2"])] {
            let mut resized = pod(spec);
            let actual = json!({"requests": {"cpu": actual}, "limits": {"cpu": actual}});
            resized["status"] = json!({"containerStatuses": [{"name": "c", "allocatedResources": {"cpu": allocated}, "resources": actual}]});
            let used = usage("", "pods", &resized);
            assert_eq!(["requests.cpu", "limits.cpu"].map(|name| used[name].to_string()), expected);
        }
        let claim = json!({"spec": {"resources": {"requests": {"storage": "2Gi"}}}, "status": {"allocatedResources": {"storage": "5Gi"}}});
        assert_eq!(usage("", "persistentvolumeclaims", &claim)["requests.storage"].to_string(), "5Gi");
    }
}
