//! What a pod needs: claims from its templates, and reservations if it got its node without the scheduler.

use std::time::Duration;

use k8s_openapi::api::core::v1::{Pod, PodResourceClaim};
use k8s_openapi::api::resource::v1::{ResourceClaim, ResourceClaimTemplate};
use serde_json::{Value, json};
use wheelhouse_kinds::core::pod::state;
use wheelhouse_kinds::owned;
use wheelhouse_kinds::plan::{EventNote, EventType, Operation, PatchStrategy, Plan};
use wheelhouse_kinds::reconciler::Context;
use wheelhouse_kinds::validation::text;
use wheelhouse_kinds::view::{Key, View};

use super::references::{self, Resolved};
use super::{CLAIMS, PODS};

/// On a generated claim: the entry of `spec.resourceClaims` that it is for.
const POD_CLAIM_NAME: &str = "resource.kubernetes.io/pod-claim-name";

/// When a bound pod checks again a claim that it cannot reserve. Triggers cover the usual case, a claim that gets allocated.
const RECHECK: Duration = Duration::from_secs(60);

pub(super) fn reconcile(key: &Key, view: &View, cx: &Context<'_>) -> Plan {
    let mut plan = Plan::default();
    let Some(pod) = view.get::<Pod>(&key.namespace, &key.name) else { return plan };
    if pod.metadata.deletion_timestamp.is_some() || references::is_done(&pod) {
        return plan;
    }
    let mut statuses = Vec::new();
    for entry in references::of(&pod) {
        let resolved = references::resolve(&pod, entry);
        let claim = resolved.name().and_then(|name| view.get::<ResourceClaim>(&key.namespace, name));
        match (resolved, claim) {
            (Resolved::Named(_), Some(claim)) => reserve(&pod, &claim, view, cx, &mut plan),
            (Resolved::Generated(_), Some(claim)) if references::is_owned_by(&claim, &pod) => reserve(&pod, &claim, view, cx, &mut plan),
            (Resolved::Generated(_) | Resolved::Pending, _) => {
                let name = find_generated(&pod, entry, view).or_else(|| generate(&pod, entry, view, &mut plan));
                statuses.extend(name.map(|name| json!({"name": entry.name, "resourceClaimName": name})));
            }
            (Resolved::Named(_) | Resolved::NotNeeded, _) => {}
        }
    }
    let creates = plan.operations.iter().any(|operation| matches!(operation, Operation::Create { .. }));
    if let Some(failure) = cx.failure.filter(|failure| creates && failure.resource == CLAIMS) {
        plan.events.push(creation_failed(&pod, failure.message.clone()));
    }
    if !statuses.is_empty() {
        let patch = json!({"metadata": {"uid": pod.metadata.uid}, "status": {"resourceClaimStatuses": statuses}});
        plan.operations.push(Operation::Patch { resource: PODS, key: key.clone(), subresource: "status", strategy: PatchStrategy::Strategic, patch });
    }
    plan
}

/// Reserves an allocated claim for a bound pod. The kubelet does not start the pod before that.
fn reserve(pod: &Pod, claim: &ResourceClaim, view: &View, cx: &Context<'_>, plan: &mut Plan) {
    if state::node(pod).is_empty() || references::is_reserved_for(claim, pod) {
        return;
    }
    if references::allocation(claim).is_none() || !references::can_be_reserved(claim) {
        return plan.requeue_no_later_than(cx.now.plus(RECHECK));
    }
    // Two entries may name the same claim.
    let name = text(&claim.metadata.name);
    let is_planned =
        plan.operations.iter().any(|operation| matches!(operation, Operation::Update { object, .. } if object["metadata"]["name"] == name));
    if is_planned || !plan.has_room(view.budget) {
        return;
    }
    let mut status = claim.status.clone().unwrap_or_default();
    status.reserved_for.get_or_insert_default().push(references::consumer(pod));
    plan.operations.push(Operation::status(claim, &status));
}

/// A claim that an earlier plan created before it failed to update the pod.
fn find_generated(pod: &Pod, entry: &PodResourceClaim, view: &View) -> Option<String> {
    let is_for_entry = |claim: &ResourceClaim| {
        claim.metadata.namespace == pod.metadata.namespace
            && references::is_owned_by(claim, pod)
            && claim.metadata.annotations.as_ref().and_then(|annotations| annotations.get(POD_CLAIM_NAME)) == Some(&entry.name)
    };
    view.owned_by::<ResourceClaim>(text(&pod.metadata.uid)).find(|claim| is_for_entry(claim))?.metadata.name.clone()
}

/// Plans the claim of an entry and returns its name, or warns that the template is missing.
fn generate(pod: &Pod, entry: &PodResourceClaim, view: &View, plan: &mut Plan) -> Option<String> {
    let (namespace, template_name) = (text(&pod.metadata.namespace), text(&entry.resource_claim_template_name));
    let Some(template) = view.get::<ResourceClaimTemplate>(namespace, template_name) else {
        plan.events.push(creation_failed(pod, format!("PodResourceClaim {}: resource claim template {template_name:?} not found", entry.name)));
        return None;
    };
    if !plan.has_room(view.budget) {
        return None;
    }
    let base = format!("{}-{}-", text(&pod.metadata.name), entry.name);
    let mut names = (0u32..).map(|attempt| owned::generated_name(&base, &[text(&pod.metadata.uid), &entry.name, &attempt.to_string()]));
    let name = names.find(|name| view.record(&CLAIMS, &Key::new(namespace, name.as_str())).is_none())?;
    let object = from_template(&template, pod, entry, &name);
    plan.operations.push(Operation::Create { resource: CLAIMS, namespace: namespace.to_owned(), object });
    Some(name)
}

fn from_template(template: &ResourceClaimTemplate, pod: &Pod, entry: &PodResourceClaim, name: &str) -> Value {
    let given = template.spec.metadata.clone().unwrap_or_default();
    let mut annotations = given.annotations.unwrap_or_default();
    annotations.insert(POD_CLAIM_NAME.to_owned(), entry.name.clone());
    json!({
        "apiVersion": "resource.k8s.io/v1",
        "kind": "ResourceClaim",
        "metadata": {
            "name": name,
            "namespace": pod.metadata.namespace,
            "labels": given.labels,
            "annotations": annotations,
            "ownerReferences": [references::owner_reference(pod)],
        },
        "spec": template.spec.spec,
    })
}

fn creation_failed(pod: &Pod, message: String) -> EventNote {
    EventNote::about::<Pod>(&pod.metadata, EventType::Warning, "FailedResourceClaimCreation", message)
}
