//! Rules that differ between minors.
//!
//! A line of `minors.jsonl` is a case with a gate, and with what to expect where that gate is `on` and `off`. It runs in every minor. The
//! expected values follow the source of each minor; they are not recorded.

use serde::Deserialize;
use serde_json::{Value, json};
use wheelhouse_meta::patch::merge_value;
use wheelhouse_schema::{Gate, Minor};

use super::{Case, mismatch, object, read, send};
use crate::core::pod::template;
use crate::kind::Prepared;
use crate::{Kind, Registry, RequestContext};

#[derive(Default, Deserialize)]
#[serde(default)]
struct Gated {
    gate: String,
    /// The case is skipped in the minors that have this gate.
    unless: Option<String>,
    /// The first minor that knows the case's fields. An older one prunes them before the kind sees them.
    known_from: Option<Minor>,
    /// The last minor without the gate accepts the request, and reports that the next would not.
    refused_next: bool,
    /// What stands in the way of a rollback from the first minor with the gate.
    in_use: Vec<String>,
}

fn gate(name: &str) -> Gate {
    Gate::from_name(name).unwrap_or_else(|| panic!("{name} is not a gate"))
}

fn kind_of(name: &str, minor: Minor) -> &'static dyn Kind {
    &**Registry::builtin(minor).kinds().find(|kind| kind.info().kind == name).unwrap()
}

fn created(kind: &str, patch: Value, minor: Minor) -> Value {
    let mut new = object(kind);
    merge_value(&mut new, patch);
    let kind = kind_of(kind, minor);
    kind.default(&mut new);
    assert_eq!(kind.prepare_create(&mut new, &RequestContext::default()).errors.aggregate(), "");
    new
}

fn updated(kind: &str, old: &Value, patch: Value, subresource: &str, minor: Minor) -> Value {
    let mut new = old.clone();
    merge_value(&mut new, patch);
    let kind = kind_of(kind, minor);
    kind.default(&mut new);
    assert_eq!(kind.prepare_update(&mut new, old, &RequestContext { subresource, ..RequestContext::default() }).errors.aggregate(), "");
    new
}

/// The last minor without the gate, and the first with it.
fn around(gate: Gate) -> (Minor, Minor) {
    let first = Minor::all().find(|minor| minor.has(gate)).unwrap();
    (first.previous().unwrap_or_else(|| panic!("{gate} is always on")), first)
}

fn failures(line: &Value) -> Vec<String> {
    let gated = Gated::deserialize(line).unwrap();
    let (tested, unless) = (gate(&gated.gate), gated.unless.as_deref().map(gate));
    let (before, first) = around(tested);
    let mut failures = Vec::new();
    for minor in Minor::all().filter(|minor| Some(*minor) >= gated.known_from && unless.is_none_or(|gate| !minor.has(gate))) {
        let mut case = line.clone();
        let expected = line[if minor.has(tested) { "on" } else { "off" }].as_object().unwrap();
        case.as_object_mut().unwrap().extend(expected.clone());
        let case = Case::deserialize(&case).unwrap();
        let result = send(Registry::builtin(minor), &case);
        failures.extend(mismatch(&case, &result).map(|got| format!("{minor}: {got}")));
        let (object, Prepared { verdict, refused_next }) = result;
        if refused_next != Vec::from_iter((gated.refused_next && minor == before).then_some(tested)) {
            failures.push(format!("{minor}: {}: the next minor refuses by {refused_next:?}", case.name));
        }
        if minor == first && verdict.errors.is_empty() {
            let used = kind_of(&case.kind, minor).gates_in_use(&object, before);
            let names_the_gate = used.is_empty() || used.iter().any(|(gate, _)| *gate == tested);
            if !names_the_gate || used.iter().map(|(_, path)| path).ne(&gated.in_use) {
                failures.push(format!("{minor}: {}: uses {used:?}", case.name));
            }
        }
    }
    failures
}

#[test]
fn each_gate_decides_as_in_kubernetes() {
    let failures: Vec<String> = read("minors.jsonl").lines().flat_map(|line| failures(&serde_json::from_str(line).unwrap())).collect();
    assert!(failures.is_empty(), "unexpected results:\n{}", failures.join("\n"));
}

#[test]
fn rewriting_a_workload_after_an_upgrade_or_a_rollback_changes_no_spec() {
    let kinds =
        ["Pod", "PodTemplate", "ReplicationController", "Deployment", "ReplicaSet", "DaemonSet", "StatefulSet", "Job", "CronJob", "CSIDriver"];
    let pod_level = ("Pod", json!({"spec": {"resources": {"requests": {"cpu": "1"}, "limits": {"memory": "1Gi"}}}}));
    for (kind, patch) in kinds.into_iter().map(|kind| (kind, json!({}))).chain([pod_level]) {
        for (from, to) in Minor::all().zip(Minor::all().skip(1)).flat_map(|(older, newer)| [(older, newer), (newer, older)]) {
            let old = created(kind, patch.clone(), from);
            let new = updated(kind, &old, json!({"metadata": {"labels": {"written": "again"}}}), "", to);
            assert!(!kind_of(kind, to).spec_changed(&new, &old), "{kind} from {from} to {to}");
            assert_eq!(new["metadata"]["generation"], old["metadata"]["generation"], "{kind} from {from} to {to}");
            assert_eq!(new["spec"]["template"], old["spec"]["template"], "{kind} from {from} to {to}");
        }
    }
}

#[test]
fn a_template_without_its_defaults_is_the_same_template() {
    let sent = object("Deployment")["spec"]["template"].take();
    for minor in Minor::all() {
        let mut stored = created("Deployment", json!({}), minor)["spec"]["template"].take();
        assert_ne!(stored, sent);
        assert!(template::same(&sent, &stored, minor));
        stored["spec"]["dnsPolicy"] = json!("Default");
        assert!(!template::same(&sent, &stored, minor));
    }
}

#[test]
fn a_field_that_the_minor_drops_does_not_tell_templates_apart() {
    let with = |source: Value| json!({"spec": {"containers": [{"name": "c"}], "volumes": [{"name": "v", "projected": {"sources": [source]}}]}});
    let (kept, dropped) = (with(json!({"clusterTrustBundle": {"name": "a", "path": "a"}})), with(json!({})));
    let (before, first) = around(Gate::ClusterTrustBundleProjection);
    assert!(template::same(&kept, &dropped, before));
    assert!(!template::same(&kept, &dropped, first));
}

#[test]
fn a_stored_object_that_the_next_minor_refuses_is_reported_and_stays_editable() {
    let sloppy = json!({"spec": {"template": {"spec": {"hostAliases": [{"ip": "010.0.0.1", "hostnames": ["a"]}]}}}});
    let unnamed_image = json!({"spec": {"template": {"spec": {"volumes": [{"name": "v", "image": {}}]}}}});
    for (gate, patch) in [(Gate::StrictIPCIDRValidation, sloppy), (Gate::ImageVolumeReferenceInTemplates, unnamed_image)] {
        let (before, first) = around(gate);
        let stored = created("Deployment", patch, before);
        let errors = |minor| kind_of("Deployment", minor).validate_stored(&stored, &RequestContext::default()).len();
        assert_eq!((errors(before), errors(first)), (0, 1), "{gate}");
        assert_eq!(updated("Deployment", &stored, json!({"spec": {"replicas": 3}}), "", first)["spec"]["replicas"], 3);
    }
}

#[test]
fn an_autoscaler_counts_generations_and_keeps_those_of_its_conditions() {
    const KIND: &str = "HorizontalPodAutoscaler";
    let target = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": "d"});
    let sent = json!({"metadata": {"generation": null}, "spec": {"scaleTargetRef": target, "maxReplicas": 2}});
    let conditions = json!({"status": {"conditions": [{"type": "AbleToScale", "status": "True", "observedGeneration": 1}]}});
    let (before, first) = around(Gate::HPAGeneration);
    for (minor, expected) in [(before, json!([null, null, null, null])), (first, json!([1, 1, 2, 1]))] {
        let new = created(KIND, sent.clone(), minor);
        let observed = updated(KIND, &new, conditions.clone(), "status", minor);
        let changed = updated(KIND, &observed, json!({"spec": {"maxReplicas": 3}, "status": null}), "", minor);
        let [new, observed, generation] = [&new, &observed, &changed].map(|object| &object["metadata"]["generation"]);
        assert_eq!(json!([new, observed, generation, changed["status"]["conditions"][0]["observedGeneration"]]), expected, "{minor}");
    }
}

#[test]
fn slices_are_selected_by_pool_only_with_the_gate() {
    for minor in Minor::all() {
        let slice = created("ResourceSlice", json!({}), minor);
        let kind = kind_of("ResourceSlice", minor);
        assert_eq!(kind.selectable_names().contains(&"spec.pool.name"), minor.has(Gate::ResourceSlicePoolSelector));
        assert!(kind.selectable_fields(&slice).contains(&("spec.pool.name", "p".to_owned())));
    }
}

#[test]
fn the_writer_of_a_service_cidr_owns_its_status_without_wiping() {
    for minor in Minor::all() {
        let kind = kind_of("ServiceCIDR", minor);
        assert_eq!(kind.strategy().reset_fields_of(kind.info(), "").is_empty(), !minor.has(Gate::ServiceCIDRStatusFieldWiping));
    }
}

#[test]
fn a_reserved_name_is_announced_one_minor_before_it_is_refused() {
    const GATE: Gate = Gate::ManifestBasedAdmissionControlConfig;
    let create = |minor| {
        let mut new = object("ValidatingWebhookConfiguration");
        new["metadata"]["name"] = json!("a.static.k8s.io");
        kind_of("ValidatingWebhookConfiguration", minor).prepare_write(&mut new, None, &RequestContext::default())
    };
    let (before, first) = around(GATE);
    let Prepared { verdict: accepted, refused_next } = create(before);
    assert_eq!((accepted.errors.len(), accepted.warnings.len(), refused_next), (0, 1, vec![GATE]));
    assert!(create(first).verdict.errors.aggregate().starts_with(r#"metadata.name: Invalid value: "a.static.k8s.io": names ending with"#));
}

#[test]
fn only_the_fields_that_predate_strict_ips_are_lenient() {
    const GATE: Gate = Gate::StrictIPCIDRValidation;
    let (ip, cidr) = ("010.0.0.1", "10.0.0.5/24");
    let balanced = json!({"spec": {"type": "LoadBalancer"}});
    let ingress = json!({"status": {"loadBalancer": {"ingress": [{"ip": ip}]}}});
    let annotated =
        json!({"spec": {"type": "LoadBalancer"}, "metadata": {"annotations": {"service.beta.kubernetes.io/load-balancer-source-ranges": cidr}}});
    let except = json!({"spec": {"egress": [{"to": [{"ipBlock": {"cidr": "10.0.0.0/8", "except": [cidr]}}]}]}});
    let cases = [
        ("Pod", json!({"spec": {"dnsConfig": {"nameservers": [ip]}}}), None, true),
        ("Pod", json!({}), Some(json!({"status": {"podIP": ip}})), true),
        ("Pod", json!({}), Some(json!({"status": {"hostIP": ip, "hostIPs": [{"ip": ip}]}})), true),
        ("Service", json!({"spec": {"externalIPs": [ip]}}), None, true),
        ("Service", json!({"spec": {"type": "LoadBalancer", "loadBalancerSourceRanges": [cidr]}}), None, true),
        ("Service", annotated, None, true),
        ("Service", balanced, Some(ingress.clone()), true),
        ("Ingress", json!({}), Some(ingress), true),
        ("Endpoints", json!({"subsets": [{"notReadyAddresses": [{"ip": ip}]}]}), None, true),
        ("Node", json!({"spec": {"podCIDR": cidr}}), None, true),
        ("NetworkPolicy", except, None, true),
        ("ServiceCIDR", json!({"spec": {"cidrs": [cidr]}}), None, false),
        ("EndpointSlice", json!({"addressType": "IPv6", "endpoints": [{"addresses": ["::ffff:10.0.0.1"]}]}), None, false),
    ];
    let (before, first) = around(GATE);
    for (kind, create, status, lenient) in cases {
        let name = format!("{kind} {create} {status:?}");
        let case = Case { kind: kind.to_owned(), create: Some(create), update: status, subresource: "status".to_owned(), ..Case::default() };
        let [old, new] = [before, first].map(|minor| send(Registry::builtin(minor), &case).1);
        assert_eq!(old.verdict.errors.is_empty(), lenient, "{name}: {}", old.verdict.errors.aggregate());
        assert_eq!(old.refused_next, Vec::from_iter(lenient.then_some(GATE)), "{name}");
        assert!(!new.verdict.errors.is_empty(), "{name}");
    }
}
