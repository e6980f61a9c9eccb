//! `persistentvolumeclaim-protection-controller`: a deleted claim stays until no pod uses it.
//!
//! It also keeps the condition `Unused`, whose time tells since when no pod has named the claim (KEP-5541).

use k8s_openapi::api::core::v1::Pod;
use serde_json::json;
use wheelhouse_base::Timestamp;
use wheelhouse_schema::Gate;

use crate::core::pod::state;
use crate::framework::status::set_condition;
use crate::plan::{Operation, Plan};
use crate::protection;
use crate::reconciler::{Context, Reconciler, Trigger};
use crate::time::api_time;
use crate::validation::text;
use crate::view::{Key, Record, ResourceName, Term, View};

const CLAIMS: ResourceName = ResourceName::new("", "persistentvolumeclaims");
const PODS: ResourceName = ResourceName::new("", "pods");
const FINALIZER: &str = "kubernetes.io/pvc-protection";

/// Keyed by the claim.
pub struct PvcProtectionController;

impl Reconciler for PvcProtectionController {
    type Memory = ();

    fn name(&self) -> &'static str {
        "persistentvolumeclaim-protection-controller"
    }

    fn service_account(&self) -> &'static str {
        "pvc-protection-controller"
    }

    fn triggers(&self) -> Vec<Trigger> {
        // A pod that comes can only hold a claim back; one that goes or changes may set its claims free. `Unused` follows both.
        let pods = Trigger {
            resource: PODS,
            keys: |view, change| {
                let created = change.new.as_ref().filter(|_| view.minor().has(Gate::PersistentVolumeClaimUnusedSinceTime));
                let claims = change.old.iter().chain(created).flat_map(|pod| &pod.pod().claims);
                claims.map(|name| Key::new(change.reference.key.namespace.clone(), name.as_str())).collect()
            },
        };
        vec![Trigger::itself(CLAIMS), pods]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, _: &mut ()) -> Plan {
        let Some(claim) = view.record(&CLAIMS, key) else { return Plan::default() };
        let pods = || view.indexed(&PODS, Term::Claim { namespace: &key.namespace, name: &key.name }).filter_map(|pod| pod.typed::<Pod>());
        let mut plan = protection::plan(claim, FINALIZER, || pods().any(|pod| uses(&pod, claim)));
        if plan.operations.is_empty() && !claim.deleting() && view.minor().has(Gate::PersistentVolumeClaimUnusedSinceTime) {
            let is_used = pods().any(|pod| !matches!(state::phase(&pod), "Succeeded" | "Failed") && names(&pod, claim, true));
            plan.operations.extend(unused_condition(claim, is_used, cx.now));
        }
        plan
    }
}

/// The write that sets the condition, unless it is as it should be.
fn unused_condition(claim: &Record, is_used: bool, now: Timestamp) -> Option<Operation> {
    let (status, reason, message) = if is_used {
        ("False", "PodUsingPVC", "A pod is currently referencing this PVC")
    } else {
        ("True", "NoPodsUsingPVC", "No pods are currently referencing this PVC")
    };
    let mut object = claim.value();
    if object["status"]["conditions"].as_array().into_iter().flatten().any(|known| known["type"] == "Unused" && known["status"] == status) {
        return None;
    }
    let condition = json!({"type": "Unused", "status": status, "reason": reason, "message": message, "lastTransitionTime": api_time(now)});
    set_condition(&mut object, condition);
    Some(Operation::Update { resource: CLAIMS, subresource: "status", object })
}

/// A pod without a node uses nothing: no kubelet starts a pod whose claim is being deleted.
fn uses(pod: &Pod, claim: &Record) -> bool {
    let scheduled = pod.spec.as_ref().is_some_and(|spec| !text(&spec.node_name).is_empty());
    // A pod in foreground deletion waits for its own claims, so they must not wait for it once its kubelet is done.
    let is_shut_down = pod.metadata.deletion_timestamp.is_some() && pod.metadata.deletion_grace_period_seconds == Some(0);
    scheduled && names(pod, claim, !is_shut_down)
}

fn names(pod: &Pod, claim: &Record, counts_ephemeral: bool) -> bool {
    let volumes = pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten());
    let made_for_pod = claim.owners().iter().any(|owner| owner.controller == Some(true) && owner.uid == text(&pod.metadata.uid));
    volumes.into_iter().any(|volume| match (&volume.persistent_volume_claim, &volume.ephemeral) {
        (Some(named), _) => *named.claim_name == *claim.key.name,
        (None, Some(_)) => made_for_pod && counts_ephemeral && format!("{}-{}", text(&pod.metadata.name), volume.name) == *claim.key.name,
        (None, None) => false,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reconciler::testing::{World, context};

    fn claim(rest: &str) -> String {
        format!(r#"{{"apiVersion":"v1","kind":"PersistentVolumeClaim","metadata":{{"name":"c","namespace":"a","uid":"c"{rest}}}}}"#)
    }

    fn pod(node: &str) -> String {
        format!(
            r#"{{"apiVersion":"v1","kind":"Pod","metadata":{{"name":"p","namespace":"a","uid":"p"}},"spec":{{"nodeName":"{node}","containers":[],
            "volumes":[{{"name":"v","persistentVolumeClaim":{{"claimName":"c"}}}}]}}}}"#
        )
    }

    fn finalizers(world: &World) -> Option<serde_json::Value> {
        let plan = PvcProtectionController.reconcile(&Key::new("a", "c"), world.view(), &context(), &mut ());
        match &plan.operations[..] {
            [Operation::Update { object, .. }] => Some(object["metadata"]["finalizers"].clone()),
            [] => None,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_claim_in_use_stays() {
        let going = claim(r#","deletionTimestamp":"2026-01-01T00:00:00Z","finalizers":["x","kubernetes.io/pvc-protection"]"#);
        let free = Some(serde_json::json!(["x"]));
        assert_eq!(finalizers(&World::new().with(&going)), free);
        assert_eq!(finalizers(&World::new().with(&going).with(&pod("n"))), None);
        assert_eq!(finalizers(&World::new().with(&going).with(&pod(""))), free, "an unscheduled pod uses nothing");
        assert_eq!(finalizers(&World::new().with(&claim(""))), Some(serde_json::json!(["kubernetes.io/pvc-protection"])));
        assert_eq!(finalizers(&World::new().with(&claim(r#","finalizers":["kubernetes.io/pvc-protection"]"#))), None);
    }

    #[test]
    fn the_unused_condition_follows_pods_that_have_not_ended() {
        let protected = claim(r#","finalizers":["kubernetes.io/pvc-protection"]"#);
        let mut world = World::of(wheelhouse_schema::Minor::NEWEST).with(&protected);
        let mut ended: serde_json::Value = serde_json::from_str(&pod("n")).unwrap();
        ended["status"] = json!({"phase": "Succeeded"});
        for (pod, unused) in [(None, "True"), (Some(serde_json::from_str(&pod("")).unwrap()), "False"), (Some(ended), "True")] {
            pod.into_iter().for_each(|pod| world.put(pod));
            let operations = |world: &World| PvcProtectionController.reconcile(&Key::new("a", "c"), world.view(), &context(), &mut ()).operations;
            let Some(Operation::Update { subresource: "status", object, .. }) = operations(&world).pop() else { panic!("no write of {unused}") };
            assert_eq!(object["status"]["conditions"][0]["status"], unused);
            world.put(object);
            assert!(operations(&world).is_empty());
        }
    }

    #[test]
    fn ephemeral_claim_is_released_when_its_pod_has_shut_down() {
        let going = claim(
            r#","deletionTimestamp":"2026-01-01T00:00:00Z","finalizers":["x","kubernetes.io/pvc-protection"],
            "ownerReferences":[{"apiVersion":"v1","kind":"Pod","name":"p","uid":"p","controller":true}]"#,
        );
        let is_released = |grace: i64| {
            let mut world = World::new().with(&going.replace(r#""name":"c""#, r#""name":"p-v""#));
            world.put(serde_json::json!({
                "apiVersion": "v1", "kind": "Pod", "spec": {"nodeName": "n", "containers": [], "volumes": [{"name": "v", "ephemeral": {}}]},
                "metadata": {"name": "p", "namespace": "a", "uid": "p",
                    "deletionTimestamp": "2026-01-01T00:00:00Z", "deletionGracePeriodSeconds": grace},
            }));
            !PvcProtectionController.reconcile(&Key::new("a", "p-v"), world.view(), &context(), &mut ()).is_empty()
        };
        assert_eq!([30, 0].map(is_released), [false, true]);
    }
}
