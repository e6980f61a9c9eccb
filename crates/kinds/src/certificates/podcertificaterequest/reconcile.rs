//! `podcertificaterequest-cleaner-controller`: deletes old requests, answered or not. A kubelet that still needs a certificate creates a new one.

use std::time::Duration;

use super::PodCertificateRequest;
use crate::plan::{Operation, Plan};
use crate::reconciler::{Context, Reconciler, Trigger};
use crate::time::timestamp;
use crate::view::{Key, ResourceName, View};

/// As in Kubernetes.
const LIFETIME: Duration = Duration::from_secs(15 * 60);

pub struct CleanerController;

impl Reconciler for CleanerController {
    type Memory = ();

    fn name(&self) -> &'static str {
        "podcertificaterequest-cleaner-controller"
    }

    fn service_account(&self) -> &'static str {
        "podcertificaterequestcleaner"
    }

    fn triggers(&self) -> Vec<Trigger> {
        vec![Trigger::itself(ResourceName::of::<PodCertificateRequest>())]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, (): &mut ()) -> Plan {
        let mut plan = Plan::default();
        let Some(request) = view.get::<PodCertificateRequest>(&key.namespace, &key.name) else { return plan };
        let metadata = &request.metadata;
        let Some(created) = metadata.creation_timestamp.as_ref().filter(|_| metadata.deletion_timestamp.is_none()) else { return plan };
        let due = timestamp(created).plus(LIFETIME);
        if due > cx.now {
            plan.requeue_at = Some(due);
        } else {
            plan.operations.push(Operation::delete::<PodCertificateRequest>(metadata));
        }
        plan
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wheelhouse_schema::Minor;

    use super::*;
    use crate::reconciler::testing::{NOW, World, context};

    fn plan(created: &str) -> Plan {
        let mut world = World::of(Minor::NEWEST);
        let metadata = json!({"name": "r", "namespace": "a", "uid": "u", "creationTimestamp": created});
        world.put(json!({"apiVersion": "certificates.k8s.io/v1", "kind": "PodCertificateRequest", "metadata": metadata, "spec": {}}));
        CleanerController.reconcile(&Key::new("a", "r"), world.view(), &context(), &mut ())
    }

    #[test]
    fn a_request_is_deleted_after_fifteen_minutes() {
        let young = plan("2025-12-31T23:55:01Z");
        assert!(young.operations.is_empty());
        assert_eq!(young.requeue_at, Some(NOW.plus(Duration::from_secs(1))));
        let old = plan("2025-12-31T23:55:00Z");
        assert!(matches!(&old.operations[..], [Operation::Delete { options, .. }] if options.uid.as_deref() == Some("u")));
    }
}
