//! The order in which deferred resizes get the room that becomes free. Pure.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use k8s_openapi::api::core::v1::Pod;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::core::pod::state::is_active;

use super::admit;
use crate::spec::{NodeFacts, meta};

/// By uid: each waiting pod with the resources that it asks for, and since when.
#[derive(Default)]
pub struct ResizeQueue(BTreeMap<String, (Arc<Pod>, Timestamp)>);

impl ResizeQueue {
    /// As `admit::resize`, but the room that pods ahead of this one can take is theirs. `allocated` holds the node's pods by uid.
    pub fn admit(&mut self, pod: &Pod, mut allocated: BTreeMap<String, Arc<Pod>>, node: &NodeFacts, now: Timestamp) -> Result<(), (String, String)> {
        let uid = meta(&pod.metadata.uid);
        let since = self.0.remove(uid).map_or(now, |(_, since)| since);
        let fits = |pod: &Pod, allocated: &BTreeMap<String, Arc<Pod>>| {
            let others = allocated.values().filter(|other| other.metadata.uid != pod.metadata.uid);
            admit::resize(pod, &others.cloned().collect::<Vec<_>>(), node)
        };
        let mut ahead: Vec<_> = self.0.iter().filter(|(_, (other, at))| rank(other, *at) < rank(pod, since)).collect();
        ahead.sort_by_key(|(_, (other, at))| rank(other, *at));
        for (other_uid, (other, _)) in ahead {
            if allocated.get(other_uid).is_some_and(|has| is_active(has)) && fits(other, &allocated).is_ok() {
                allocated.insert(other_uid.clone(), Arc::clone(other));
            }
        }
        fits(pod, &allocated).inspect_err(|_| drop(self.0.insert(uid.to_owned(), (Arc::new(pod.clone()), since))))
    }

    pub fn withdraw(&mut self, uid: &str) {
        self.0.remove(uid);
    }
}

/// Lower goes first.
fn rank(pod: &Pod, since: Timestamp) -> (Reverse<i32>, bool, Timestamp) {
    let spec = pod.spec.as_ref();
    (Reverse(spec.and_then(|spec| spec.priority).unwrap_or(0)), crate::spec::qos(pod) != "Guaranteed", since)
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    fn pod(uid: &str, cpu: &str) -> Pod {
        let mut resources = json!({"requests": {"cpu": cpu, "memory": "1Mi"}});
        if uid == "guaranteed" {
            resources["limits"] = resources["requests"].clone();
        }
        let spec = json!({"priority": i32::from(uid == "important"), "containers": [{"name": "c", "resources": resources}]});
        from_value(json!({"metadata": {"uid": uid}, "spec": spec})).unwrap()
    }

    #[test]
    fn room_goes_by_priority_then_class_then_age_whoever_asks_first() {
        let node = NodeFacts { allocatable_cpu_milli: 2000, allocatable_memory: 1 << 30, ..NodeFacts::default() };
        let mut waiting = vec!["old", "guaranteed", "important", "young"];
        let mut allocated: BTreeMap<_, _> = waiting.iter().map(|uid| ((*uid).to_owned(), Arc::new(pod(uid, "100m")))).collect();
        allocated.insert("large".into(), Arc::new(pod("large", "1200m")));
        let mut queue = ResizeQueue::default();
        for (second, uid) in (0..).zip(&waiting) {
            assert_eq!(queue.admit(&pod(uid, "1200m"), allocated.clone(), &node, Timestamp::from_secs(second)).unwrap_err().0, "Deferred");
        }
        waiting.reverse();
        let mut order = vec!["large"];
        while !waiting.is_empty() {
            allocated.remove(*order.last().unwrap());
            let admitted = |uid: &&str| queue.admit(&pod(uid, "1200m"), allocated.clone(), &node, Timestamp::from_secs(9)).is_ok();
            let at = waiting.iter().position(admitted).unwrap();
            order.push(waiting.remove(at));
        }
        assert_eq!(order, ["large", "important", "guaranteed", "old", "young"]);
    }
}
