//! `kube-apiserver-serving-clustertrustbundle-publisher-controller`: publishes the cluster's CA as the only bundle of its signer.
//!
//! The bundle is named after a hash of its content. After a rotation the new one is created before the old one is deleted, so a pod that selects
//! bundles by signer always finds one.

use serde_json::json;
use wheelhouse_pki::sha256_hex;

use super::ClusterTrustBundle;
use crate::plan::{Operation, Plan};
use crate::reconciler::{Context, Reconciler, Trigger};
use crate::view::{Key, ResourceName, View};

const SIGNER: &str = "kubernetes.io/kube-apiserver-serving";
const NAME_PREFIX: &str = "kubernetes.io:kube-apiserver-serving:";
/// Of the hash in the name, as in Kubernetes.
const HASH_DIGITS: usize = 24;

const BUNDLES: ResourceName = ResourceName::new("certificates.k8s.io", "clustertrustbundles");
const NAMESPACES: ResourceName = ResourceName::new("", "namespaces");

pub struct TrustBundlePublisher {
    /// PEM of the cluster's CA. Nothing is published if it is empty.
    pub ca: String,
}

/// Whether a bundle of this name belongs to the API server's signer. Validation ties the name to the signer.
pub(super) fn is_published(name: &str) -> bool {
    name.starts_with(NAME_PREFIX)
}

impl Reconciler for TrustBundlePublisher {
    type Memory = ();

    fn name(&self) -> &'static str {
        "kube-apiserver-serving-clustertrustbundle-publisher-controller"
    }

    fn service_account(&self) -> &'static str {
        "kube-apiserver-serving-clustertrustbundle-publisher"
    }

    fn triggers(&self) -> Vec<Trigger> {
        fn key_if(concerned: bool) -> Vec<Key> {
            if concerned { vec![Key::cluster(SIGNER)] } else { Vec::new() }
        }
        vec![
            Trigger { resource: BUNDLES, keys: |_, change| key_if(is_published(&change.reference.key.name)) },
            // Every cluster has this namespace, so it queues the key in a cluster without bundles.
            Trigger { resource: NAMESPACES, keys: |_, change| key_if(&*change.reference.key.name == "kube-system") },
        ]
    }

    fn reconcile(&self, _: &Key, view: &View, _: &Context<'_>, (): &mut ()) -> Plan {
        let mut plan = Plan::default();
        if self.ca.is_empty() {
            return plan;
        }
        let name = format!("{NAME_PREFIX}{}", &sha256_hex(self.ca.as_bytes())[..HASH_DIGITS]);
        match view.get::<ClusterTrustBundle>("", &name) {
            None => {
                let object = json!({
                    "apiVersion": "certificates.k8s.io/v1", "kind": "ClusterTrustBundle",
                    "metadata": {"name": name}, "spec": {"signerName": SIGNER, "trustBundle": self.ca},
                });
                plan.operations.push(Operation::Create { resource: BUNDLES, namespace: String::new(), object });
            }
            Some(bundle) if bundle.spec.trust_bundle != self.ca => {
                let mut object = json!(*bundle);
                object["spec"]["trustBundle"] = self.ca.as_str().into();
                plan.operations.push(Operation::Update { resource: BUNDLES, subresource: "", object });
            }
            Some(_) => {}
        }
        let others = view.records(&BUNDLES, None).filter(|record| is_published(&record.key.name) && *record.key.name != *name && !record.deleting());
        for bundle in others.filter_map(|record| record.typed::<ClusterTrustBundle>()) {
            plan.operations.push(Operation::delete::<ClusterTrustBundle>(&bundle.metadata));
        }
        plan
    }
}

#[cfg(test)]
mod tests {
    use wheelhouse_schema::Minor;

    use super::*;
    use crate::reconciler::testing::{World, context};

    /// The hash is that of `abc`.
    const CURRENT: &str = "kubernetes.io:kube-apiserver-serving:ba7816bf8f01cfea414140de";

    fn operations(ca: &str, bundles: &[(&str, &str)]) -> Vec<Operation> {
        let mut world = World::of(Minor::NEWEST);
        for (name, pem) in bundles {
            let metadata = json!({"name": name, "uid": name});
            world.put(
                json!({"apiVersion": "certificates.k8s.io/v1", "kind": "ClusterTrustBundle", "metadata": metadata, "spec": {"trustBundle": pem}}),
            );
        }
        TrustBundlePublisher { ca: ca.into() }.reconcile(&Key::cluster(SIGNER), world.view(), &context(), &mut ()).operations
    }

    #[test]
    fn a_new_ca_is_published_before_the_old_one_is_deleted() {
        let old = format!("{NAME_PREFIX}old");
        let planned = operations("abc", &[(&old, "old"), ("example.com:signer:mine", "mine")]);
        let [Operation::Create { object, .. }, Operation::Delete { key, .. }] = &planned[..] else { panic!("{planned:?}") };
        assert_eq!(object["metadata"]["name"], CURRENT);
        assert_eq!(object["spec"], json!({"signerName": SIGNER, "trustBundle": "abc"}));
        assert_eq!(&*key.name, old);
    }

    #[test]
    fn only_an_edited_bundle_is_written_again() {
        assert!(operations("abc", &[(CURRENT, "abc")]).is_empty());
        assert!(operations("", &[(CURRENT, "abc")]).is_empty());
        assert!(
            matches!(&operations("abc", &[(CURRENT, "edited")])[..], [Operation::Update { object, .. }] if object["spec"]["trustBundle"] == "abc")
        );
    }
}
