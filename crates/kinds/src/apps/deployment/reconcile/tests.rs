use std::collections::BTreeMap;

use super::*;
use crate::reconciler::testing::{World, context};
use serde_json::Value;

/// Plays plans against a world as the API server and the ReplicaSet controller would, so that whole rollouts run in a test.
struct Play {
    deployment: Value,
    sets: BTreeMap<String, Value>,
    pods: Vec<Value>,
    events: Vec<String>,
}

impl Play {
    fn new(replicas: i32, strategy: Value) -> Self {
        let deployment = json!({
            "apiVersion": "apps/v1", "kind": "Deployment",
            "metadata": {"name": "web", "namespace": "a", "uid": "d", "generation": 1},
            "spec": {
                "replicas": replicas, "selector": {"matchLabels": {"app": "web"}}, "strategy": strategy,
                "revisionHistoryLimit": 10, "progressDeadlineSeconds": 600,
                "template": {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"name": "c", "image": "one"}]}},
            },
        });
        Self { deployment, sets: BTreeMap::new(), pods: Vec::new(), events: Vec::new() }
    }

    fn image(&mut self, image: &str) {
        self.deployment["spec"]["template"]["spec"]["containers"][0]["image"] = json!(image);
        self.deployment["metadata"]["generation"] = json!(self.deployment["metadata"]["generation"].as_i64().unwrap() + 1);
    }

    /// One call of the reconciler, its operations carried out. Says whether anything changed.
    fn step(&mut self) -> bool {
        let mut world = World::new();
        world.put(self.deployment.clone());
        for object in self.sets.values().chain(&self.pods) {
            world.put(object.clone());
        }
        let plan = DeploymentController.reconcile(&Key::new("a", "web"), world.view(), &context(), &mut ());
        self.events.extend(plan.events.iter().map(|event| event.message.clone()));
        let moved = !plan.operations.is_empty();
        for operation in plan.operations {
            match operation {
                Operation::Create { mut object, .. } => {
                    let name = object["metadata"]["name"].as_str().unwrap().to_owned();
                    object["metadata"]["uid"] = json!(format!("u-{name}"));
                    object["metadata"]["creationTimestamp"] = json!(format!("2026-01-01T00:0{}:00Z", self.sets.len()));
                    self.sets.insert(name, object);
                }
                Operation::Patch { resource, key, mut patch, .. } => {
                    for precondition in ["uid", "resourceVersion"] {
                        patch["metadata"].as_object_mut().unwrap().remove(precondition);
                    }
                    assert_ne!(resource, DEPLOYMENTS, "the controller's role has no patch of Deployments");
                    wheelhouse_meta::patch::merge_value(self.sets.get_mut(&*key.name).unwrap(), patch);
                }
                Operation::Update { object, subresource, .. } => {
                    assert_eq!(subresource, "status", "any other write of an annotation raises the generation");
                    self.deployment["metadata"]["annotations"] = object["metadata"]["annotations"].clone();
                    self.deployment["status"] = object["status"].clone();
                }
                Operation::Delete { key, .. } => {
                    self.sets.remove(&*key.name);
                }
                Operation::Post { .. } => panic!("a Deployment posts nothing"),
            }
        }
        moved
    }

    /// What the ReplicaSet controller and kubelets would do at once.
    fn pods_become_ready(&mut self) {
        for set in self.sets.values_mut() {
            let size = set["spec"]["replicas"].clone();
            set["status"] = json!({"replicas": size, "readyReplicas": size, "availableReplicas": size, "observedGeneration": 0});
        }
    }

    fn sizes(&self) -> Vec<i64> {
        let mut sets: Vec<&Value> = self.sets.values().collect();
        sets.sort_by_key(|set| set["metadata"]["creationTimestamp"].as_str().unwrap().to_owned());
        sets.iter().map(|set| set["spec"]["replicas"].as_i64().unwrap()).collect()
    }

    fn settle(&mut self) {
        for _ in 0..50 {
            let moved = self.step();
            self.pods_become_ready();
            if !moved && !self.step() {
                return;
            }
        }
        panic!("it never settles: {:?}", self.sizes());
    }

    fn condition(&self, kind: &str) -> (String, String) {
        let conditions = self.deployment["status"]["conditions"].as_array().unwrap();
        let found = conditions.iter().find(|condition| condition["type"] == kind).unwrap();
        (found["status"].as_str().unwrap().to_owned(), found["reason"].as_str().unwrap().to_owned())
    }
}

fn rolling(surge: &str, unavailable: &str) -> Value {
    json!({"type": "RollingUpdate", "rollingUpdate": {"maxSurge": surge, "maxUnavailable": unavailable}})
}

#[test]
fn a_new_deployment_gets_its_set_at_full_size() {
    let mut play = Play::new(3, rolling("25%", "25%"));
    play.step();
    assert_eq!(play.sizes(), [3]);
    assert!(play.events[0].starts_with("Scaled up replica set web-") && play.events[0].ends_with(" from 0 to 3"), "{:?}", play.events);
    play.settle();
    assert_eq!(play.condition("Available"), ("True".into(), "MinimumReplicasAvailable".into()));
    assert_eq!(play.condition("Progressing"), ("True".into(), "NewReplicaSetAvailable".into()));
    assert_eq!(play.deployment["metadata"]["annotations"][sets::REVISION], "1");
}

#[test]
fn a_rolling_update_stays_within_its_bounds_at_every_step() {
    for (surge, unavailable) in [("1", "0"), ("0", "1"), ("25%", "25%"), ("50%", "0"), ("100%", "100%")] {
        let strategy = rolling(surge, unavailable);
        let strategy: Value = serde_json::from_str(&strategy.to_string().replace("\"1\"", "1").replace("\"0\"", "0")).unwrap();
        let mut play = Play::new(10, strategy);
        play.settle();
        play.image("two");
        for step in 0.. {
            assert!(step < 60, "{surge}/{unavailable} never ends");
            let moved = play.step();
            let total: i64 = play.sizes().iter().sum();
            let resolved = |text: &str, up: bool| {
                let percent = text.strip_suffix('%').map(|p| p.parse::<f64>().unwrap() / 10.0);
                percent.map_or_else(|| text.parse().unwrap(), |p| if up { p.ceil() } else { p.floor() } as i64)
            };
            assert!(total <= 10 + resolved(surge, true), "{surge}/{unavailable}: {total} pods");
            let serving: i64 =
                play.sets.values().map(|s| s["status"]["availableReplicas"].as_i64().unwrap_or(0).min(s["spec"]["replicas"].as_i64().unwrap())).sum();
            assert!(serving >= 10 - resolved(unavailable, false), "{surge}/{unavailable}: {serving} serve");
            play.pods_become_ready();
            if !moved {
                break;
            }
        }
        assert_eq!(play.sizes(), [0, 10], "{surge}/{unavailable}");
    }
}

#[test]
fn going_back_takes_up_the_old_set_under_a_new_revision() {
    let mut play = Play::new(2, rolling("1", "1"));
    play.settle();
    play.image("two");
    play.settle();
    play.image("one");
    play.settle();
    assert_eq!(play.sizes(), [2, 0]);
    assert_eq!(play.deployment["metadata"]["annotations"][sets::REVISION], "3");
    let first = play.sets.values().find(|set| set["spec"]["replicas"] == 2).unwrap();
    assert_eq!(first["metadata"]["annotations"][sets::REVISION_HISTORY], "1");
}

#[test]
fn recreate_takes_everything_down_first() {
    let mut play = Play::new(3, json!({"type": "Recreate"}));
    play.settle();
    play.image("two");
    let mut lowest = i64::MAX;
    for _ in 0..10 {
        play.step();
        lowest = lowest.min(play.sizes().iter().sum());
        play.pods_become_ready();
    }
    assert_eq!((lowest, play.sizes()), (0, vec![0, 3]));
}

#[test]
fn old_sets_are_forgotten_beyond_the_limit() {
    let mut play = Play::new(1, rolling("1", "1"));
    play.deployment["spec"]["revisionHistoryLimit"] = json!(2);
    for image in ["a", "b", "c", "d", "e"] {
        play.image(image);
        play.settle();
    }
    assert_eq!(play.sets.len(), 3, "two old ones and the new");
}

#[test]
fn a_paused_deployment_rolls_nothing_out_but_scales() {
    let mut play = Play::new(2, rolling("1", "1"));
    play.settle();
    play.deployment["spec"]["paused"] = json!(true);
    play.image("two");
    play.settle();
    assert_eq!(play.sizes(), [2]);
    play.deployment["spec"]["replicas"] = json!(5);
    play.settle();
    assert_eq!(play.sizes(), [5]);
    assert_eq!(play.condition("Progressing"), ("Unknown".into(), "DeploymentPaused".into()));
}

#[test]
fn scaling_in_the_midst_of_a_rollout_keeps_the_proportion() {
    let mut play = Play::new(10, json!({"type": "RollingUpdate", "rollingUpdate": {"maxSurge": 3, "maxUnavailable": 2}}));
    play.settle();
    play.image("broken");
    // The new set by maxSurge, the old one down by maxUnavailable, the new one into the room that gives.
    for _ in 0..3 {
        play.step();
    }
    let before = play.sizes();
    assert_eq!(before.iter().sum::<i64>(), 13, "{before:?}");
    play.deployment["spec"]["replicas"] = json!(15);
    play.step();
    assert_eq!(play.sizes().iter().sum::<i64>(), 18, "{:?}", play.sizes());
    assert!(play.sizes()[0] > before[0] && play.sizes()[1] > before[1], "{before:?} -> {:?}", play.sizes());
}

#[test]
fn recreate_creates_and_names_the_new_set_after_the_old_pods_are_gone() {
    let mut play = Play::new(3, json!({"type": "Recreate"}));
    play.settle();
    play.image("two");
    play.step();
    assert!(!play.step(), "it waits without writing");
    assert_eq!(play.sizes(), [0]);
    assert_eq!(play.condition("Progressing").1, "NewReplicaSetAvailable");
    play.pods_become_ready();
    play.step();
    assert_eq!(play.sizes(), [0, 3]);
    let (name, _) = play.sets.iter().find(|(_, set)| set["spec"]["replicas"] == 3).unwrap();
    assert_eq!(play.deployment["status"]["conditions"][1]["message"], format!("Created new replica set {name:?}"));
}

#[test]
fn recreate_does_not_wait_for_a_pod_that_the_deployment_no_longer_selects() {
    let mut play = Play::new(1, json!({"type": "Recreate"}));
    play.settle();
    let set = &play.sets.values().next().unwrap()["metadata"];
    let owner = json!({"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": set["name"], "uid": set["uid"], "controller": true});
    let metadata = json!({"name": "p", "namespace": "a", "uid": "p", "labels": {"app": "web"}, "ownerReferences": [owner]});
    play.pods.push(json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata}));
    play.image("two");
    play.settle();
    assert_eq!(play.sizes(), [0]);
    play.pods[0]["metadata"]["labels"]["app"] = json!("other");
    play.settle();
    assert_eq!(play.sizes(), [0, 1]);
}

#[test]
fn an_adopted_set_of_another_size_is_found_and_has_not_progressed() {
    let mut play = Play::new(4, rolling("0%", "25%"));
    play.settle();
    play.deployment["status"] = json!({});
    play.deployment["spec"]["replicas"] = json!(3);
    play.step();
    assert_eq!((play.sizes(), play.condition("Progressing").1.as_str()), (vec![3], "FoundNewReplicaSet"));
}

#[test]
fn unavailable_and_spare_old_pods_go_in_two_writes() {
    let mut play = Play::new(3, rolling("0%", "70%"));
    play.settle();
    let (name, set) = play.sets.iter_mut().next().unwrap();
    set["status"]["availableReplicas"] = json!(2);
    let expected = [(3, 2), (2, 1)].map(|(from, to)| format!("Scaled down replica set {name} from {from} to {to}"));
    play.image("two");
    while play.step() {}
    play.events.retain(|event| event.starts_with("Scaled down"));
    assert_eq!(play.events, expected);
}

#[test]
fn progress_replaces_a_message_that_names_an_earlier_set() {
    let mut play = Play::new(2, rolling("25%", "25%"));
    play.step();
    play.step();
    play.deployment["status"]["conditions"][1]["reason"] = json!("ReplicaSetUpdated");
    play.deployment["status"]["conditions"][1]["message"] = json!("ReplicaSet \"earlier\" is progressing.");
    play.sets.values_mut().next().unwrap()["status"] = json!({"replicas": 1});
    play.step();
    let name = play.sets.keys().next().unwrap();
    assert_eq!(play.deployment["status"]["conditions"][1]["message"], format!("ReplicaSet {name:?} is progressing."));
}

#[test]
fn losing_a_pod_or_scaling_does_not_reopen_a_finished_rollout() {
    let mut play = Play::new(2, rolling("25%", "25%"));
    play.settle();
    play.sets.values_mut().next().unwrap()["status"] = json!({"replicas": 1});
    play.step();
    assert_eq!(play.condition("Progressing").1, "NewReplicaSetAvailable");
    play.deployment["spec"]["replicas"] = json!(3);
    play.deployment["metadata"]["generation"] = json!(2);
    play.step();
    assert_eq!(play.condition("Progressing").1, "NewReplicaSetAvailable");
}

#[test]
fn a_paused_deployment_updates_its_set_and_trims_its_history() {
    let mut play = Play::new(2, rolling("25%", "25%"));
    play.settle();
    play.image("two");
    play.settle();
    wheelhouse_meta::patch::merge_value(&mut play.deployment["spec"], json!({"paused": true, "minReadySeconds": 5, "revisionHistoryLimit": 0}));
    play.settle();
    assert_eq!(play.sizes(), [2]);
    assert_eq!(play.sets.values().next().unwrap()["spec"]["minReadySeconds"], 5);
}

#[test]
fn a_deployment_that_is_being_deleted_still_updates_its_set() {
    let mut play = Play::new(2, rolling("25%", "25%"));
    play.settle();
    let edit = json!({"metadata": {"deletionTimestamp": "2026-01-01T00:00:00Z", "annotations": {"note": "a"}}, "spec": {"replicas": 3}});
    wheelhouse_meta::patch::merge_value(&mut play.deployment, edit);
    play.settle();
    assert_eq!(play.sizes(), [2]);
    assert_eq!(play.sets.values().next().unwrap()["metadata"]["annotations"]["note"], "a");
}

#[test]
fn a_set_that_is_being_deleted_does_not_count_as_history() {
    let mut play = Play::new(2, rolling("25%", "25%"));
    for image in ["one", "two", "three"] {
        play.image(image);
        play.settle();
    }
    let second = play.sets.values_mut().find(|set| set["metadata"]["annotations"][sets::REVISION] == "2").unwrap();
    second["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
    play.deployment["spec"]["revisionHistoryLimit"] = json!(1);
    play.settle();
    assert_eq!(play.sizes(), [0, 0, 2]);
}

#[test]
fn a_deployment_that_is_being_deleted_reports_no_progress() {
    let mut play = Play::new(2, rolling("25%", "25%"));
    play.step();
    play.deployment["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
    play.settle();
    assert_eq!(play.deployment["status"]["availableReplicas"], 2);
    assert_eq!(play.condition("Progressing").1, "NewReplicaSetCreated");
}

#[test]
fn a_pause_keeps_a_timeout_and_takes_over_no_failure() {
    let mut play = Play::new(1, json!({"type": "Recreate"}));
    play.settle();
    play.deployment["status"]["conditions"] = json!([{"type": "Progressing", "status": "False", "reason": "ProgressDeadlineExceeded"}]);
    for set in play.sets.values_mut() {
        set["status"]["conditions"] = json!([{"type": "ReplicaFailure", "status": "True", "reason": "FailedCreate"}]);
    }
    let mut reasons_after = |spec: Value| -> Vec<Value> {
        wheelhouse_meta::patch::merge_value(&mut play.deployment["spec"], spec);
        play.step();
        play.deployment["status"]["conditions"].as_array().unwrap().iter().map(|condition| condition["reason"].clone()).collect()
    };
    assert_eq!(reasons_after(json!({"paused": true})), ["ProgressDeadlineExceeded", "MinimumReplicasAvailable"]);
    assert_eq!(reasons_after(json!({"paused": false, "progressDeadlineSeconds": i32::MAX})), ["MinimumReplicasAvailable", "FailedCreate"]);
}

#[test]
fn an_empty_rollout_completes_without_the_status_of_its_set() {
    let mut play = Play::new(0, json!({"type": "Recreate"}));
    for _ in 0..5 {
        play.step();
        for set in play.sets.values_mut() {
            set["metadata"]["generation"] = json!(1);
        }
    }
    let conditions = play.deployment["status"]["conditions"].as_array().unwrap();
    assert!(conditions.iter().any(|condition| condition["reason"] == "NewReplicaSetAvailable"), "{conditions:?}");
}

#[test]
fn largest_deployment_gets_a_set_of_its_size_and_surges_beside_it() {
    let mut play = Play::new(i32::MAX, json!({"type": "RollingUpdate", "rollingUpdate": {"maxSurge": "25%", "maxUnavailable": "25%"}}));
    play.step();
    play.image("two");
    play.step();
    let mut sizes: Vec<i64> = play.sets.values().map(|set| set["spec"]["replicas"].as_i64().unwrap()).collect();
    sizes.sort_unstable();
    assert_eq!(sizes, [536_870_912, 2_147_483_647]);
    assert!(play.sets.values().all(|set| set["metadata"]["annotations"][sets::MAX_REPLICAS] == "2147483647"));
}
