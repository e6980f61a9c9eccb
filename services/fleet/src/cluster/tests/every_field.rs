//! A Cluster with every field and every setting, through each operation that copies or rebuilds it.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1::ConfigMap;
use wheelhouse_base::Moment;
use wheelhouse_kinds::fleet::cluster::backup::{DeletedCluster, Origin};
use wheelhouse_kinds::fleet::cluster::settings::{self, ClusterSettings, table};
use wheelhouse_kinds::fleet::cluster::{self, ClusterKind};
use wheelhouse_kinds::kind::{RequestContext, TypedKind};
use wheelhouse_schema::Schema;

use super::restores::archived;
use super::*;
use crate::cluster::archiving::ReplicaReport;

/// What belongs to a Raft group, and not to the cluster.
const OF_GROUP: [&str; 5] = ["members", "lastReplicaID", "origin", "restore", "upgrade"];

fn with_every_field() -> World {
    let mut world = archived();
    let mut fields = json!({
        "replicas": 5, "version": "v1.36", "issuer": "https://issuer.test", "suspended": true, "held": true,
        "network": {"podCIDR": "10.8.0.0/16", "serviceCIDR": "10.9.0.0/16", "dns": "10.9.0.11"},
        "storageQuotaBytes": 1 << 30, "limits": {"streams": 50},
        "origin": Origin::clone_of(ClusterId::from_random(1), Moment::Latest),
        "restore": {"id": "a"}, "upgrade": {"id": "b", "from": "v1.35", "to": "v1.36"},
        "ofNewerBuild": {"days": ["Sat"]},
    });
    for setting in table::ALL {
        fields[setting.name] = setting.parse(setting.example).unwrap();
    }
    let mut patch = settings::merge_patch(&fields);
    patch["status"] =
        json!({"restore": {"id": "a", "phase": "Succeeded"}, "upgrade": {"id": "b", "from": "v1.35", "to": "v1.36", "phase": "Succeeded"}});
    world.ask(patch);

    let mut stored = Cluster::clone(&world.cluster());
    let verdict = ClusterKind::prepare_update(&mut stored, &world.cluster(), &RequestContext::default());
    assert!(verdict.errors.is_empty(), "{:?}", verdict.errors);
    let schema = cluster::schema();
    let Schema::Struct(spec) = &schema.field("spec").unwrap().schema else { panic!("the spec is a struct") };
    for field in &spec.fields {
        assert_ne!(stored.fields()[&*field.name], Cluster::default().fields()[&*field.name], "set {} in this test", field.name);
    }
    world.put(CLUSTERS, json!(stored));
    world
}

#[test]
fn every_field_survives_clone_undelete_lost_and_recovery_unless_it_is_listed() {
    let original = with_every_field().cluster().fields();
    assert_eq!(original["ofNewerBuild"], json!({"days": ["Sat"]}));
    let assert_changes = |operation: &str, result: &Cluster, expected: &[&str]| {
        let patch = crate::cluster::difference::merge_patch(&original, &result.fields());
        let changed: BTreeSet<&str> = patch.as_object().unwrap().keys().map(String::as_str).collect();
        let expected: BTreeSet<&str> = expected.iter().copied().chain(OF_GROUP).collect();
        assert_eq!(changed, expected, "{operation}");
    };
    let mut world = with_every_field();
    let id = world.cluster().cluster_id();

    let mut not_cloned = vec!["replicas", "suspended"];
    not_cloned.extend(table::ALL.iter().filter(|setting| !setting.is_cloned).map(|setting| setting.name));
    assert_changes("clone", &world.cluster().cloned_at(Moment::Latest), &not_cloned);

    let mut recovered = Cluster::clone(&world.cluster());
    recovered.order_recovery(&id, 100);
    assert_changes("recovery", &recovered, &[]);

    world.ask(json!({"spec": {"restore": {"id": "c", "lost": true}}}));
    assert_changes("--lost", &world.cluster(), &[]);

    // The first three were patched, and the others created.
    assert_eq!(world.replicas().len(), 6);
    for replica in world.replicas() {
        let escrowed = Cluster::new("Cluster", KEY.0, KEY.1, replica.spec.cluster_spec());
        let mut adopted = escrowed.with_settings(&ClusterSettings::annotated(&replica.metadata));
        adopted.order_recovery(&id, 100);
        assert_changes("recovery from the escrow alone", &adopted, &["replicas", "suspended"]);
    }

    let mut world = with_every_field();
    world.delete();
    world.all_report(ReplicaReport::Complete);
    assert!(world.is_offered());
    let offer = world.view.get::<ConfigMap>(KEY.0, &DeletedCluster::config_map_name(&id)).unwrap();
    let undeleted = DeletedCluster::read(&offer).unwrap().undeleted(KEY.0, KEY.1);
    world.replace_cluster(undeleted.with_settings(&ClusterSettings::annotated(&offer.metadata)));
    let mut not_undeleted = vec!["suspended"];
    not_undeleted.extend(table::ALL.iter().filter(|setting| !setting.is_undeleted).map(|setting| setting.name));
    assert_changes("undelete", &world.cluster(), &not_undeleted);
}

#[test]
fn reset_setting_leaves_the_replicas_and_their_other_annotations_stay() {
    let mut world = running();
    let mut claimed = json!(*world.replicas()[0]);
    claimed["metadata"]["annotations"] = json!({"other": "kept"});
    world.put(REPLICAS, claimed);
    for (value, expected) in [("gold", json!({"tier": "gold"})), ("", json!({}))] {
        world.ask(settings::merge_patch(&json!({"tier": value})));
        assert!(world.replicas().iter().all(|replica| json!(ClusterSettings::annotated(&replica.metadata)) == expected));
        assert_eq!(world.replicas()[0].annotation("other"), Some("kept"));
    }
}
