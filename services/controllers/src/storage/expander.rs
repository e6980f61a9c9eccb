//! Reports that a claim waits for expansion. A CSI driver's external resizer and the kubelet do the work.

use k8s_openapi::api::core::v1::{PersistentVolume, PersistentVolumeClaim};
use wheelhouse_kinds::plan::{EventNote, EventType, Plan};
use wheelhouse_kinds::reconciler::{Context, Reconciler, Trigger};
use wheelhouse_kinds::validation::text;
use wheelhouse_kinds::view::{Key, ObjectChange, Record, View};
use wheelhouse_meta::Quantity;

use super::CLAIMS;

/// Keyed by claim.
pub struct ExpandController;

impl Reconciler for ExpandController {
    type Memory = ();

    fn name(&self) -> &'static str {
        "persistentvolume-expander-controller"
    }

    fn service_account(&self) -> &'static str {
        "expand-controller"
    }

    fn component(&self) -> &'static str {
        "volume_expand"
    }

    fn triggers(&self) -> Vec<Trigger> {
        vec![Trigger { resource: CLAIMS, keys: grown_claim }]
    }

    fn reconcile(&self, key: &Key, view: &View, _: &Context<'_>, (): &mut ()) -> Plan {
        let mut plan = Plan::default();
        if let Some(claim) = view.get::<PersistentVolumeClaim>(&key.namespace, &key.name)
            && capacity(view, &claim).is_some_and(|capacity| Some(capacity) < request(&claim))
        {
            let message = "waiting for an external controller to expand this PVC";
            plan.events.push(EventNote::about::<PersistentVolumeClaim>(&claim.metadata, EventType::Normal, "ExternalExpanding", message));
        }
        plan
    }
}

fn grown_claim(_: &View, change: &ObjectChange) -> Vec<Key> {
    let size = |record: Option<&Record>| request(&*record?.typed::<PersistentVolumeClaim>()?);
    if size(change.new.as_deref()) > size(change.old.as_deref()) { vec![change.reference.key.clone()] } else { Vec::new() }
}

fn request(claim: &PersistentVolumeClaim) -> Option<Quantity> {
    Quantity::parse(&claim.spec.as_ref()?.resources.as_ref()?.requests.as_ref()?.get("storage")?.0).ok()
}

/// The size of the volume that the claim is bound to.
fn capacity(view: &View, claim: &PersistentVolumeClaim) -> Option<Quantity> {
    let volume = view.get::<PersistentVolume>("", text(&claim.spec.as_ref()?.volume_name))?;
    let spec = volume.spec.as_ref().filter(|spec| spec.claim_ref.as_ref().is_some_and(|reference| reference.uid == claim.metadata.uid))?;
    Quantity::parse(&spec.capacity.as_ref()?.get("storage")?.0).ok()
}
