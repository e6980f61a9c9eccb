//! The indexes against scans, in random clusters.

use std::collections::BTreeSet;

use k8s_openapi::api::apps::v1::ReplicaSet;
use serde_json::{Value, json};

use super::*;
use crate::framework::follower::Follower;
use crate::owned::selector;
use crate::reconciler::testing::World;
use crate::view::{ObjectRef, PODS};

const SETS: ResourceName = ResourceName::new("apps", "replicasets");

struct Dice(u64);

impl Dice {
    fn pick<T: Copy>(&mut self, from: &[T]) -> T {
        self.0 += 1;
        from[hash(self.0) as usize % from.len()]
    }

    fn labels(&mut self) -> Value {
        ["a", "b", "c"].into_iter().filter_map(|key| Some((key, self.pick(&[None, Some("1"), Some("2")])?))).collect()
    }

    fn object(&mut self, key: &Key, is_pod: bool) -> Value {
        let mut metadata = json!({"namespace": &*key.namespace, "name": &*key.name, "uid": format!("{key}-{is_pod}"), "labels": self.labels()});
        if let Some(uid) = self.pick(&[None, Some("o1"), Some("o2")]) {
            metadata["ownerReferences"] =
                json!([{"apiVersion": "v1", "kind": "X", "name": "x", "uid": uid, "controller": self.pick(&[true, false])}]);
        }
        if is_pod {
            return json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "status": {"phase": self.pick(&["Running", "Failed"])}});
        }
        let mut wanted = json!({"matchLabels": self.labels()});
        let expressions: [(&str, &[&str]); 4] = [("In", &["1"]), ("In", &["2", "1"]), ("NotIn", &["1"]), ("Exists", &[])];
        if self.pick(&[true, false]) {
            let (operator, values) = self.pick(&expressions);
            wanted["matchExpressions"] = json!([{"key": self.pick(&["a", "c"]), "operator": operator, "values": values}]);
        }
        json!({"apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": metadata, "spec": {"selector": wanted}})
    }
}

fn keys<'a>(records: impl IntoIterator<Item = &'a Arc<Record>>) -> Vec<ObjectRef> {
    records.into_iter().map(|record| record.reference()).collect()
}

#[test]
fn indexes_agree_with_scans() {
    let (mut dice, mut world, mut matched) = (Dice(0), World::new(), 0);
    let (mut follower, mut followed) = (Follower::default(), BTreeSet::new());
    for _ in 0..300 {
        for _ in 0..3 {
            let (key, is_pod) = (Key::new(dice.pick(&["x", "y"]), dice.pick(&["k", "l", "m", "n", "o"])), dice.pick(&[true, false]));
            if dice.pick(&[true, true, true, false]) {
                world.put(dice.object(&key, is_pod));
            } else {
                world.remove(&ObjectRef { resource: if is_pod { PODS } else { SETS }, key });
            }
        }
        let view = world.view();
        let selects = |set: &Record, pod: &Record| {
            let wanted = selector(set.typed::<ReplicaSet>().unwrap().spec.as_ref().map(|spec| &spec.selector));
            set.key.namespace == pod.key.namespace && matches(&wanted, pod.meta.labels.as_ref())
        };
        for set in view.records(&SETS, None) {
            let pods = || view.records(&PODS, None).filter(|pod| selects(set, pod));
            assert_eq!(keys(view.selected(&PODS, &set.key.namespace, set.selector())), keys(pods()));
            let orphans = pods().filter(|pod| controller_of(&pod.meta).is_none());
            assert_eq!(keys(view.orphans(&PODS, &set.key.namespace, set.selector())), keys(orphans));
            matched += pods().count();
        }
        for pod in view.records(&PODS, None) {
            assert_eq!(keys(view.selecting(&SETS, pod)), keys(view.records(&SETS, None).filter(|set| selects(set, pod))));
        }
        assert_eq!(keys(view.indexed(&PODS, Term::Ending)), keys(view.records(&PODS, None).filter(|pod| pod.value()["status"]["phase"] == "Failed")));
        let all = view.records(&PODS, None).chain(view.records(&SETS, None));
        assert_eq!(keys(view.dependents("o1")), keys(all.filter(|record| record.owners().iter().any(|owner| owner.uid == "o1"))));

        let difference = follower.advance(view.records(&PODS, None));
        assert!(difference.removed.len() <= 3 && difference.added.len() <= 3 || followed.is_empty());
        assert!(difference.removed.iter().all(|pod| followed.remove(&pod.revision)));
        assert!(difference.added.iter().all(|pod| followed.insert(pod.revision)));
        assert_eq!(followed, view.records(&PODS, None).map(|pod| pod.revision).collect());
    }
    assert!(matched > 500, "{matched}");
}
