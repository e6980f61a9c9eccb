//! Takes the addresses of this node's pods from the plugin's records.
//!
//! A pod's status gets its address after the pod has started, and may keep it after another pod has taken it.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::net::IpAddr;

use crate::policy::PodFacts;

/// The id of the pod that holds each address. Older builds did not record it, so their pods are missing.
#[derive(Default)]
pub struct Owners(pub BTreeMap<IpAddr, String>);

impl Owners {
    pub fn addresses_of(&self, pod: &str) -> Vec<IpAddr> {
        self.0.iter().filter(|(_, owner)| owner.as_str() == pod).map(|(address, _)| *address).collect()
    }

    /// Gives a pod of `node` its recorded addresses, and removes those that another pod holds.
    pub fn correct<'a>(&self, pod: &'a PodFacts, node: &str) -> Cow<'a, PodFacts> {
        if pod.node != node {
            return Cow::Borrowed(pod);
        }
        let mut addresses = self.addresses_of(&pod.id());
        addresses.extend(pod.addresses.iter().copied().filter(|address| !self.0.contains_key(address)));
        Cow::Owned(PodFacts { addresses, ..pod.clone() })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn addresses(mut metadata: Value, status: Value) -> Vec<String> {
        metadata["namespace"] = json!("shop");
        metadata["name"] = json!("web");
        let pod = json!({"metadata": metadata, "spec": {"nodeName": "a", "containers": []}, "status": status});
        let pod = PodFacts::of(&serde_json::from_value(pod).unwrap()).unwrap();
        let owners = Owners(BTreeMap::from([(IpAddr::from([10, 0, 0, 2]), "shop/web/new".to_owned())]));
        owners.correct(&pod, "a").addresses.iter().map(IpAddr::to_string).collect()
    }

    #[test]
    fn a_reused_address_belongs_to_its_recorded_owner_only() {
        assert_eq!(addresses(json!({"uid": "new"}), json!({})), ["10.0.0.2"]);
        assert_eq!(addresses(json!({"uid": "new"}), json!({"podIP": "10.0.0.2"})), ["10.0.0.2"]);
        assert!(addresses(json!({"uid": "dead"}), json!({"podIP": "10.0.0.2"})).is_empty());
    }

    #[test]
    fn a_pod_of_an_older_build_keeps_the_address_in_its_status() {
        assert_eq!(addresses(json!({"uid": "old"}), json!({"podIP": "10.0.0.3"})), ["10.0.0.3"]);
    }

    #[test]
    fn a_mirror_pod_gets_the_address_of_its_static_pod() {
        assert_eq!(addresses(json!({"uid": "mirror", "annotations": {"kubernetes.io/config.mirror": "new"}}), json!({})), ["10.0.0.2"]);
    }
}
