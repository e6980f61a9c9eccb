//! Receipts: authors in a diff, events that are rebuilt, and the revision that undoes a write.

use super::*;

/// `name: user verb, user verb` for each change since `from`.
async fn authors(client: &Client, from: Revision, kind: &str) -> Vec<String> {
    let diff = client.get(&format!("/wheelhouse/backup/diff?from={from}&namespace=default&kind={kind}"), 200).await;
    let words = |author: &Value| {
        let words = ["user", "impersonatedUser", "issuedBy", "verb", "subresource"].map(|field| author[field].as_str());
        words.into_iter().flatten().collect::<Vec<_>>().join(" ")
    };
    let line = |change: &Value| {
        let authors: Vec<String> = change["authors"].as_array().into_iter().flatten().map(words).collect();
        format!("{}: {}", change["name"].as_str().unwrap(), authors.join(", "))
    };
    diff["changes"].as_array().unwrap().iter().map(line).collect()
}

#[tokio::test]
async fn diff_names_who_created_changed_and_deleted_each_object() {
    let cluster = Cluster::with_rule(json!({"level": "None"})).await;
    let (jane, joe) = (cluster.admin("jane"), cluster.user("joe", &["system:masters", "wheelhouse:issued-by:key:k1"]));
    for name in ["a", "b"] {
        jane.call("POST", MAPS, config_map(name, "1"), 201).await;
    }
    let from = cluster.revision();
    let as_ann = jane.with("impersonate-user", "ann").with("impersonate-group", "system:masters");
    as_ann.call("PATCH", &format!("{MAPS}/a"), config_map("a", "2"), 200).await;
    joe.delete(MAPS).await;
    jane.call("POST", MAPS, config_map("c", "1"), 201).await;
    let expected = ["a: jane ann patch, joe key:k1 deletecollection", "b: joe key:k1 deletecollection", "c: jane create"];
    assert_eq!(authors(&jane, from, "configmaps").await, expected);

    for value in 0..10 {
        jane.call("PUT", &format!("{MAPS}/c"), config_map("c", &format!("value {value}")), 200).await;
    }
    assert_eq!(authors(&jane, from, "configmaps/c").await, [format!("c: {}", ["jane update"; 10].join(", "))]);
}

#[tokio::test]
async fn diff_lists_its_changes_when_the_authors_cannot_be_read() {
    let cluster = Cluster::start().await;
    let (jane, from) = (cluster.admin("jane"), cluster.revision());
    for name in ["a", "b", "c"] {
        jane.call("POST", MAPS, config_map(name, "1"), 201).await;
    }
    cluster.store.only_state.get_or_init(|| cluster.store.snapshot());
    cluster.store.commit(Command::Compact { revision: cluster.revision() }).await.unwrap();
    assert_eq!(authors(&jane, from, "configmaps").await, ["a: ", "b: ", "c: "]);
}

#[tokio::test]
async fn binding_eviction_and_scale_have_authors() {
    let cluster = Cluster::start().await;
    let (jane, core) = (cluster.admin("jane"), "/api/v1/namespaces/default");
    let spec = json!({"containers": [{"name": "main", "image": "shop:1"}]});
    jane.call("POST", &format!("{core}/serviceaccounts"), json!({"metadata": {"name": "default"}}), 201).await;
    jane.call("POST", &format!("{core}/pods"), json!({"metadata": {"name": "p"}, "spec": spec}), 201).await;
    let controller = json!({"metadata": {"name": "r"}, "spec": {"template": {"metadata": {"labels": {"app": "r"}}, "spec": spec}}});
    jane.call("POST", &format!("{core}/replicationcontrollers"), controller, 201).await;
    let from = cluster.revision();
    jane.call("POST", &format!("{core}/pods/p/binding"), json!({"metadata": {"name": "p"}, "target": {"name": "node"}}), 201).await;
    jane.call("POST", &format!("{core}/pods/p/eviction"), json!({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "p"}}), 201)
        .await;
    jane.call("PATCH", &format!("{core}/replicationcontrollers/r/scale"), json!({"spec": {"replicas": 3}}), 200).await;
    assert_eq!(authors(&jane, from, "pods,replicationcontrollers").await, ["p: jane create binding, jane create eviction", "r: jane patch scale"]);
}

#[tokio::test]
async fn revision_of_a_deletions_event_restores_that_object_alone() {
    let cluster = Cluster::start().await;
    let (jane, a, b) = (cluster.admin("jane"), format!("{MAPS}/a"), format!("{MAPS}/b"));
    for name in ["b", "a"] {
        jane.call("POST", MAPS, config_map(name, "1"), 201).await;
    }
    jane.delete(&a).await;
    let deletion = cluster.event();
    jane.call("PATCH", &b, config_map("b", "2"), 200).await;
    cluster.events();
    let restore = json!({"at": annotation(&deletion, "revision"), "namespace": "default", "kinds": ["configmaps/a"]});
    jane.call("POST", "/wheelhouse/backup/restore", restore, 200).await;
    let events = cluster.events();
    assert_eq!(field(&events, "verb"), ["create", "post"]);
    assert!(events.iter().all(|event| event["user"]["username"] == "jane" && !annotation(event, "revision").is_empty()), "{events:?}");
    assert_eq!(jane.get(&a, 200).await["data"]["key"], "1");
    assert_eq!(jane.get(&b, 200).await["data"]["key"], "2");
    jane.get("/wheelhouse/backup/export?at=latest&kind=configmaps/a", 400).await;
}

#[tokio::test]
async fn receipts_rebuild_the_events_that_the_policy_asked_for() {
    let cluster = Cluster::with_rule(json!({"level": "Metadata", "verbs": ["create", "deletecollection"]})).await;
    let (jane, from) = (cluster.admin("jane"), cluster.revision());
    for name in ["a", "b"] {
        jane.call("POST", MAPS, config_map(name, "1"), 201).await;
    }
    jane.call("PATCH", &format!("{MAPS}/a"), config_map("a", "2"), 200).await;
    jane.delete(MAPS).await;
    let event = cluster.event();
    assert_eq!([annotation(&event, "revision"), annotation(&event, "committed-revision")], [(from + 3).to_string(), (from + 5).to_string()]);

    let receipts = cluster.server.receipts(from, cluster.revision()).await.unwrap();
    assert_eq!((receipts.reached, receipts.unknown), (from + 5, false));
    let rebuilt: Vec<Value> = receipts.entries.iter().map(|write| json!(write.to_entry())).collect();
    assert_eq!(field(&rebuilt, "verb"), ["create", "create", "deletecollection", "deletecollection"]);
    let last = &rebuilt[3];
    assert_eq!([&last["auditID"], &last["sourceIPs"]], [&event["auditID"], &event["sourceIPs"]]);
    assert_eq!((&last["requestURI"], annotation(last, "replica")), (&json!(format!("{MAPS}/b")), "7"));

    cluster.store.commit(Command::Compact { revision: from + 5 }).await.unwrap();
    assert!(cluster.server.receipts(from, from + 5).await.unwrap().unknown);
}

#[tokio::test]
async fn whole_restore_is_an_author_only_of_what_it_changed() {
    let cluster = Cluster::start().await;
    let jane = cluster.admin("jane");
    jane.call("POST", MAPS, config_map("kept", "old"), 201).await;
    let target = Point { revision: cluster.revision(), time: SystemClock.now() };
    jane.call("POST", MAPS, config_map("orders", "old"), 201).await;
    let from = cluster.revision();
    jane.call("PATCH", &format!("{MAPS}/orders"), config_map("orders", "new"), 200).await;
    let rewind = wheelhouse_maintenance::backup::rewinds::Rewind::new("joe".into(), target, cluster.revision(), SystemClock.now());
    let load = wheelhouse_mvcc::Txn::default().delete("/registry/core/configmaps/default/orders");
    for txn in [load, rewind.record(&cluster.store.snapshot(), ReplicaId(REPLICA))] {
        cluster.store.commit(Command::Txn { txn, fence: None }).await.unwrap();
    }
    jane.delete(&format!("{MAPS}/kept")).await;

    let diff = jane.get(&format!("/wheelhouse/backup/diff?from={from}&namespace=default"), 200).await;
    let users = [0, 1].map(|index: usize| field(diff["changes"][index]["authors"].as_array().unwrap(), "user").join(" "));
    assert_eq!(users, ["jane", "jane joe"]);
}
