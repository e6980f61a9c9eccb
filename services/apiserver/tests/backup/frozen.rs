//! No client sees or writes a cluster while its records are replaced, and afterwards the server serves only the new ones.

use futures::FutureExt;
use wheelhouse_apiserver::Limits;
use wheelhouse_client::Identity;
use wheelhouse_mvcc::{Outcome, Snapshot};
use wheelhouse_objects::frozen::KEY;
use wheelhouse_store::MemoryStore;

use super::common::Options;
use super::common::pod::Pod;
use super::held::{install_webhook, verdict};
use super::*;

const DEFAULT_MAPS: &str = "/api/v1/namespaces/default/configmaps";

fn commit(store: &dyn Store, command: Command) -> Outcome {
    store.commit(command).now_or_never().expect("a memory store does not wait").expect("a commit")
}

fn write(store: &dyn Store, txn: Txn) {
    assert!(matches!(commit(store, Command::Txn { txn, fence: None }), Outcome::Txn(outcome) if outcome.succeeded));
}

fn freeze(store: &dyn Store) {
    write(store, Txn::default().put(KEY, "restore"));
}

fn thaw(store: &dyn Store) {
    write(store, Txn::default().delete(KEY));
}

/// Replaces all records as a restore does: under the marker, many in each transaction, and without their leases.
fn load(store: &dyn Store, state: &Snapshot, rebase: bool) {
    freeze(store);
    let old = store.snapshot();
    for (id, _) in old.leases() {
        commit(store, Command::LeaseRevoke { id });
    }
    let everything = KeyRange::prefix("/registry/");
    for record in old.records(&everything).filter(|record| state.get(&record.key).is_none()) {
        write(store, Txn::default().delete(record.key.clone()));
    }
    for batch in state.records(&everything).collect::<Vec<_>>().chunks(100) {
        write(store, batch.iter().fold(Txn::default(), |txn, record| txn.put(record.key.clone(), record.value.clone())));
    }
    let revision = store.snapshot().revision();
    commit(store, if rebase { Command::Rebase { revision: revision + (1 << 40) } } else { Command::Compact { revision } });
    thaw(store);
}

#[tokio::test]
async fn frozen_cluster_answers_only_liveness_and_imports() {
    let api = Harness::start().await;
    freeze(&*api.store);
    for path in [DEFAULT_MAPS, "/apis", "/readyz", "/wheelhouse/backup", "/wheelhouse/imports"] {
        let refused = api.get(path).await;
        assert_eq!((refused.code, refused.headers["retry-after"].as_bytes()), (503, &b"1"[..]), "{path}");
    }
    write(&*api.store, Txn::default().delete("/registry/rbac.authorization.k8s.io/clusterrolebindings/system:public-info-viewer"));
    assert_eq!(api.anonymous("/livez").await.status(), 200);
    assert_ne!(api.get("/wheelhouse/import/unknown").await.code, 503);
}

#[tokio::test]
async fn store_that_is_still_empty_tells_clients_to_retry() {
    let loaded = Harness::start().await;
    let api = Harness::replica(
        Arc::new(MemoryStore::default()),
        Limits::default(),
        Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED),
        Arc::new(SystemClock),
    );
    api.server.refuse_clients_while_empty();
    for path in ["/api/v1/pods", "/api/v1/pods?resourceVersion=0", "/api/v1/nodes/a", "/version"] {
        let refused = api.anonymous(path).await;
        assert_eq!((refused.status().as_u16(), refused.headers()["retry-after"].as_bytes()), (503, &b"1"[..]), "{path}");
    }
    load(&*api.store, &loaded.store.snapshot(), true);
    assert_eq!(api.anonymous("/version").await.status(), 200);
}

#[tokio::test]
async fn write_that_began_before_the_marker_does_not_commit() {
    let api = Harness::start().await;
    let store = Arc::clone(&api.store);
    let pod = Pod::start(&api, move |_, review| {
        freeze(&*store);
        verdict(&review, true)
    })
    .await;
    install_webhook(&api, &pod).await;

    api.post(DEFAULT_MAPS, &named("late")).await.expect_error(503, "being restored");
    thaw(&*api.store);
    api.get(&format!("{DEFAULT_MAPS}/late")).await.expect(404);
}

#[tokio::test]
async fn read_that_began_before_the_marker_does_not_see_it() {
    let api = Harness::start().await;
    let path = format!("{DEFAULT_MAPS}?resourceVersion={}", api.store.snapshot().revision() + 1);
    let mut waiting = std::pin::pin!(api.get(&path));
    assert!(futures::poll!(&mut waiting).is_pending());
    freeze(&*api.store);
    waiting.await.expect_error(503, "being restored");
}

#[tokio::test]
async fn watches_and_exact_lists_never_show_the_frozen_period() {
    let api = Harness::start().await;
    let start = api.store.snapshot().revision();
    let watch = async |after: Revision| api.watch(&format!("{DEFAULT_MAPS}?watch=1&resourceVersion={after}")).await;
    let (mut prompt, slow) = (watch(start).await, watch(start).await);
    freeze(&*api.store);
    write(&*api.store, Txn::default().put("/registry/core/configmaps/default/loaded", r#""name":"loaded","namespace":"default"}}"#));
    assert_eq!(prompt.next().await.expect("an event")["object"]["code"], 410);
    thaw(&*api.store);

    for mut expired in [slow, watch(start).await] {
        assert_eq!(expired.next().await.expect("an event")["object"]["code"], 410);
        assert_eq!(expired.next().await, None);
    }
    api.get(&format!("{DEFAULT_MAPS}?resourceVersion={}&resourceVersionMatch=Exact", start + 2)).await.expect(410);
    let mut fresh = watch(api.store.snapshot().revision()).await;
    api.post(DEFAULT_MAPS, &named("after")).await.expect(201);
    assert_eq!(fresh.summary().await, ("ADDED".to_owned(), "after".to_owned()));
}

#[tokio::test]
async fn derived_state_follows_records_that_were_replaced() {
    let cluster = Cluster::start().await;
    let empty = cluster.store.snapshot();
    cluster.install_widgets().await;
    let role = json!({"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "cluster-admin"});
    let binding = json!({"metadata": {"name": "ada"}, "roleRef": role, "subjects": [{"kind": "User", "name": "ada"}]});
    cluster.create("/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", binding).await;
    cluster.create("/api/v1/namespaces/web/resourcequotas", json!({"metadata": {"name": "q"}, "spec": {"hard": {"secrets": "1"}}})).await;
    let secrets = "/api/v1/namespaces/web/secrets";
    cluster.create(secrets, named("only")).await;
    let pod = Pod::start(&cluster, |_, review| verdict(&review, false)).await;
    install_webhook(&cluster, &pod).await;
    let full = cluster.store.snapshot();

    // This server has no controllers that could write meanwhile, and cannot reach the webhook's pod.
    let api = Harness::start().await;
    let as_ada = || Options { user: Some(Identity::component("ada")), ..Options::default() };
    let event = json!({"metadata": {"name": "e"}, "involvedObject": {"namespace": "web"}});
    for (state, rebase, expected) in [(&full, false, [200, 200, 500, 403]), (&empty, true, [403, 404, 201, 201]), (&full, true, [200, 200, 500, 403])]
    {
        load(&*api.store, state, rebase);
        let codes = [
            api.call("GET", MAPS, as_ada()).await.code,
            api.get(WIDGETS).await.code,
            api.post(MAPS, &named("guarded")).await.code,
            api.post(secrets, &named("second")).await.code,
        ];
        assert_eq!(codes, expected);
        // The lease that the last event shared is gone.
        api.post("/api/v1/namespaces/web/events", &event).await.expect(201);
    }
}

#[tokio::test]
async fn objects_of_one_revision_are_converted_and_repaired_one_by_one() {
    let cluster = Cluster::start().await;
    cluster.install_widgets().await;
    let pod = Pod::start(&cluster, |_, review| {
        let mut objects = review["request"]["objects"].clone();
        objects.as_array_mut().into_iter().flatten().for_each(|object| object["apiVersion"] = review["request"]["desiredAPIVersion"].clone());
        let response = json!({"uid": review["request"]["uid"], "result": {"status": "Success"}, "convertedObjects": objects});
        json!({"apiVersion": "apiextensions.k8s.io/v1", "kind": "ConversionReview", "response": response})
    })
    .await;
    let path = format!("{DEFINITIONS}/widgets.example.com");
    let first = cluster.get(&path).await.body["spec"]["versions"][0].clone();
    let second = json!({"name": "v2", "served": true, "storage": false, "schema": first["schema"]});
    let conversion = json!({"strategy": "Webhook", "webhook": {"conversionReviewVersions": ["v1"], "clientConfig": pod.client_config("/")}});
    cluster.merge(&path, &json!({"spec": {"versions": [first, second], "conversion": conversion}})).await.expect(200);

    let mut txn = Txn::default();
    for (name, time) in [("a", "2026-01-01T00:00:00Z"), ("b", "invalid")] {
        let metadata = format!(r#""name":"{name}","namespace":"web""#);
        txn = txn.put(format!("/registry/example.com/widgets/web/{name}"), format!(r#"{metadata}}},"apiVersion":"example.com/v1"}}"#));
        txn = txn.put(format!("/registry/core/configmaps/web/{name}"), format!(r#"{metadata},"creationTimestamp":"{time}"}}}}"#));
    }
    write(&*cluster.store, txn);
    for name in ["a", "b"] {
        assert_eq!(cluster.get(&format!("/apis/example.com/v2/namespaces/web/widgets/{name}")).await.expect(200)["metadata"]["name"], name);
    }
    assert!(!cluster.get(MAPS).await.expect(200).to_string().contains("invalid"));
}

#[tokio::test]
async fn usage_samples_wait_for_the_thaw() {
    let api = Harness::start().await;
    let usage = &api.server.usage_history;
    usage.count_request("ada");
    usage.record(1000, None);
    freeze(&*api.store);
    usage.flush(&*api.store).await;
    assert_eq!(usage.report(&api.store.snapshot())["stored"], json!({}));
    thaw(&*api.store);
    usage.flush(&*api.store).await;
    assert_eq!(usage.report(&api.store.snapshot()), json!({"stored": {"1000": [1, null]}, "pending": {}}));
}
