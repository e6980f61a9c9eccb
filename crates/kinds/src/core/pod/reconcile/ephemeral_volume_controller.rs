//! `ephemeral-volume-controller`: makes the claims of a pod's generic ephemeral volumes. They are the pod's own and go with it.

use k8s_openapi::api::core::v1::{PersistentVolumeClaim, PersistentVolumeClaimTemplate, Pod};
use serde_json::{Value, json};

use crate::owned::{controller_of, controller_reference};
use crate::plan::{EventNote, EventType, Operation, Plan};
use crate::reconciler::{Context, Reconciler, Trigger};
use crate::validation::{items, text};
use crate::view::{Key, ObjectChange, ResourceName, View};

const PODS: ResourceName = ResourceName::new("", "pods");
const CLAIMS: ResourceName = ResourceName::new("", "persistentvolumeclaims");

pub struct EphemeralVolumeController;

impl Reconciler for EphemeralVolumeController {
    type Memory = ();

    fn name(&self) -> &'static str {
        "ephemeral-volume-controller"
    }

    fn component(&self) -> &'static str {
        "ephemeral_volume"
    }

    fn triggers(&self) -> Vec<Trigger> {
        let with_volumes = Trigger {
            resource: PODS,
            keys: |_, change: &ObjectChange| {
                // Volumes never change, so that a pod's coming is enough.
                let pod =
                    change.new.as_ref().filter(|pod| change.old.is_none() && !pod.pod().claims.is_empty()).and_then(|record| record.typed::<Pod>());
                pod.filter(|pod| templates(pod).next().is_some()).map(|_| change.reference.key.clone()).into_iter().collect()
            },
        };
        // By name and not by owner: the pod of a StatefulSet waits for its predecessor's claim to go.
        let freed_names = Trigger {
            resource: CLAIMS,
            keys: |view, change: &ObjectChange| {
                let Key { namespace, name } = &change.reference.key;
                let pods = name.match_indices('-').filter(|_| change.new.is_none()).map(|(end, _)| Key::new(namespace.clone(), &name[..end]));
                pods.filter(|pod| view.record(&PODS, pod).is_some()).collect()
            },
        };
        vec![with_volumes, freed_names, Trigger::controller_of::<Pod>(CLAIMS)]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, _: &mut ()) -> Plan {
        let mut plan = Plan::default();
        let pod = view.get::<Pod>(&key.namespace, &key.name).filter(|pod| pod.metadata.deletion_timestamp.is_none());
        let Some(pod) = pod else { return plan };
        for (volume, template) in templates(&pod) {
            let name = format!("{}-{volume}", key.name);
            let problem = match view.get::<PersistentVolumeClaim>(&key.namespace, &name) {
                Some(claim) if controller_of(&claim.metadata).is_some_and(|owner| owner.uid == text(&pod.metadata.uid)) => None,
                // Another's claim of that name is left alone, and the pod waits.
                Some(_) => Some(format!("PVC {}/{name} was not created for pod {key} (pod is not owner)", key.namespace)),
                None => {
                    let object = claim(&pod, &name, template);
                    plan.operations.push(Operation::Create { resource: CLAIMS, namespace: key.namespace.to_string(), object });
                    cx.failure.filter(|_| plan.operations.len() == 1).map(|failure| format!("create PVC {name}: {}", failure.message))
                }
            };
            if let Some(problem) = problem {
                let message = format!("ephemeral volume {volume}: {problem}");
                plan.events.push(EventNote::about::<Pod>(&pod.metadata, EventType::Warning, "FailedBinding", message));
            }
        }
        plan
    }
}

/// Names and templates of the pod's ephemeral volumes.
fn templates(pod: &Pod) -> impl Iterator<Item = (&str, &PersistentVolumeClaimTemplate)> {
    let volumes = pod.spec.as_ref().map(|spec| items(&spec.volumes)).unwrap_or_default();
    volumes.iter().filter_map(|volume| Some((volume.name.as_str(), volume.ephemeral.as_ref()?.volume_claim_template.as_ref()?)))
}

fn claim(pod: &Pod, name: &str, template: &PersistentVolumeClaimTemplate) -> Value {
    let given = template.metadata.clone().unwrap_or_default();
    json!({
        "apiVersion": "v1", "kind": "PersistentVolumeClaim",
        "metadata": {
            "name": name, "namespace": text(&pod.metadata.namespace), "labels": given.labels, "annotations": given.annotations,
            "ownerReferences": [controller_reference("v1", "Pod", &pod.metadata)],
        },
        "spec": template.spec,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reconciler::Failure;
    use crate::reconciler::testing::{Cluster, World, context};

    #[test]
    fn each_ephemeral_volume_has_its_claim() {
        let mut cluster = Cluster::default();
        let template = json!({
            "metadata": {"labels": {"tier": "scratch"}},
            "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
        });
        cluster.create(json!({
            "apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p", "namespace": "a"},
            "spec": {"containers": [{"name": "c", "image": "i"}], "volumes": [{"name": "v", "ephemeral": {"volumeClaimTemplate": template}}, {"name": "e", "emptyDir": {}}]},
        }));
        cluster.settle(&EphemeralVolumeController, &Key::new("a", "p"), &mut ());
        assert_eq!(cluster.names(&CLAIMS, "a"), ["p-v"]);
        let claim = cluster.get(&CLAIMS, "a", "p-v");
        assert_eq!((&claim["metadata"]["labels"]["tier"], &claim["metadata"]["ownerReferences"][0]["kind"]), (&json!("scratch"), &json!("Pod")));
    }

    #[test]
    fn pod_reports_a_foreign_or_refused_claim_and_is_requeued_when_the_name_is_free() {
        let mut world = World::new();
        let spec = json!({"containers": [], "volumes": [{"name": "my-data", "ephemeral": {"volumeClaimTemplate": {"spec": {}}}}]});
        world.put(json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web-0", "namespace": "a", "uid": "new"}, "spec": spec}));
        let key = Key::new("a", "web-0");
        let failure = Failure { code: 403, reason: "Forbidden".into(), message: "exceeded quota".into(), resource: CLAIMS };
        let plan = EphemeralVolumeController.reconcile(&key, world.view(), &Context { failure: Some(&failure), ..context() }, &mut ());
        assert_eq!((plan.operations.len(), &*plan.events[0].message), (1, "ephemeral volume my-data: create PVC web-0-my-data: exceeded quota"));

        world.put(json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "web-0-my-data", "namespace": "a", "uid": "c"}}));
        let plan = EphemeralVolumeController.reconcile(&key, world.view(), &context(), &mut ());
        let expected = "ephemeral volume my-data: PVC a/web-0-my-data was not created for pod a/web-0 (pod is not owner)";
        assert_eq!((plan.operations.len(), &*plan.events[0].reason, &*plan.events[0].message), (0, "FailedBinding", expected));

        let mut view = world.view().clone();
        let deletion = view.apply(crate::view::ObjectRef { resource: CLAIMS, key: Key::new("a", "web-0-my-data") }, None);
        let triggers = EphemeralVolumeController.triggers().into_iter().filter(|trigger| trigger.resource == CLAIMS);
        assert_eq!(triggers.flat_map(|trigger| (trigger.keys)(&view, &deletion)).collect::<Vec<_>>(), [key]);
    }
}
