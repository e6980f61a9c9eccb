//! A new minor's defaults must not roll pods.

use wheelhouse_apiserver::InProcess;
use wheelhouse_client::Client;
use wheelhouse_controllers::effects::NoEffects;
use wheelhouse_controllers::{Controllers, catalog};

use super::*;

const APPS: &str = "/apis/apps/v1/namespaces/default";
const WORKLOADS: [&str; 3] = ["deployments", "statefulsets", "daemonsets"];

/// Runs the workloads' controllers until each has seen the current generation of its object.
async fn reconcile(h: &Harness, minor: Minor) {
    let names = ["deployment-controller", "statefulset-controller", "daemonset-controller"];
    let controllers = Controllers {
        store: Arc::clone(&h.store),
        registry: Arc::new(Registry::of(Profile::Tenant, minor)),
        client: Client::new(Arc::new(InProcess(Arc::clone(&h.server)))),
        clock: Arc::new(SystemClock),
        effects: Arc::new(NoEffects),
        reconcilers: catalog::all(minor, "").into_iter().filter(|known| names.contains(&known.name())).collect(),
        consumers: Vec::new(),
    };
    let running = tokio::spawn(controllers.prepare().1);
    for plural in WORKLOADS {
        loop {
            let revision = h.store.snapshot().revision();
            let object = h.get(&format!("{APPS}/{plural}/a")).await.expect(200);
            if object["status"]["observedGeneration"] == object["metadata"]["generation"] && revisions(h).await.len() >= WORKLOADS.len() {
                break;
            }
            assert!(h.store.wait_for(revision + 1, TIMEOUT).await.is_ok(), "timed out; {object}");
        }
    }
    running.abort();
}

async fn revisions(h: &Harness) -> Vec<Value> {
    let mut names = Vec::new();
    for plural in ["replicasets", "controllerrevisions"] {
        let list = h.get(&format!("{APPS}/{plural}")).await.expect(200);
        names.extend(list["items"].as_array().unwrap().iter().map(|item| item["metadata"]["uid"].clone()));
    }
    names
}

#[tokio::test]
async fn rewriting_all_workloads_after_a_switch_makes_no_new_revision() {
    let h = Harness::of(v(35)).await;
    for plural in WORKLOADS {
        let limits = json!({"limits": {"cpu": "1", "memory": "1Gi"}});
        let pod = json!({"resources": limits, "containers": [{"name": "c", "image": "i", "resources": limits}]});
        let mut spec = json!({"selector": {"matchLabels": {"of": plural}}, "template": {"metadata": {"labels": {"of": plural}}, "spec": pod}});
        if plural != "daemonsets" {
            spec["replicas"] = json!(0);
        }
        h.post(&format!("{APPS}/{plural}"), &json!({"metadata": {"name": "a"}, "spec": spec})).await.expect(201);
    }
    reconcile(&h, v(35)).await;
    let before = revisions(&h).await;

    for (step, number) in [36, 37, 36].into_iter().enumerate() {
        h.switch(v(number)).await;
        for plural in WORKLOADS {
            let path = format!("{APPS}/{plural}/a");
            let mut object = h.get(&path).await.expect(200);
            object["metadata"].as_object_mut().unwrap().remove("resourceVersion");
            assert_eq!(h.put(&path, &object).await.expect(200)["metadata"]["generation"], object["metadata"]["generation"], "{number} {plural}");
            // A change outside the template shows when the controller has looked.
            h.merge(&path, &json!({"spec": {"revisionHistoryLimit": 20 + step}})).await.expect(200);
        }
        reconcile(&h, v(number)).await;
        assert_eq!(revisions(&h).await, before, "{number}");
    }
}
