//! The `node-group-access` reconciler: what the controllers of node groups may do in a tenant's cluster, and only while the cluster has node groups.
//!
//! ```text
//! Cluster with NodeGroups ─▶ certificate `wheelhouse:node-groups` of that cluster (effect) ─▶ Secret <cluster id> in `wheelhouse-node-groups`
//! ```
//!
//! The operator's key, which opens every cluster's keys, stays with the fleet at the system cluster's leader. A controller of node groups is an ordinary client:
//! what it gets is a credential for one cluster and one day, whose rights there are a role of the cluster's bootstrap objects.
//!
//! Memory after a leader change: empty. Credentials that were written stay; attempts are counted anew.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::annotations::{CLUSTER, EXPIRES};
use wheelhouse_kinds::fleet::{Cluster, NodeGroup};
use wheelhouse_kinds::plan::{DeleteOptions, Effect, EffectKind, Operation, PatchStrategy, Plan};
use wheelhouse_kinds::reconciler::{Context, Reconciler, Trigger};
use wheelhouse_kinds::view::{Key, ObjectChange, Record, View};

use crate::cluster::{Settings, last_copies};
use crate::names::{CLUSTER_LABEL, CLUSTERS, NODE_GROUP_ACCESS_NAMESPACE, NODE_GROUPS, SECRETS};

/// How long a credential lives: long enough for a day without the fleet, short enough to be worth little when it is stolen.
pub const LIFE: Duration = Duration::from_secs(24 * 3600);
/// It is renewed when this much of its life is left.
const RENEW: Duration = Duration::from_secs(12 * 3600);
/// How long after a failed effect the next attempt is made.
const RETRY: Duration = Duration::from_secs(5);

pub struct NodeGroupAccessReconciler {
    pub settings: Settings,
}

/// Attempts for each cluster, so that each effect has an id of its own.
pub type Memory = BTreeMap<Key, u64>;

impl Reconciler for NodeGroupAccessReconciler {
    type Memory = Memory;

    fn name(&self) -> &'static str {
        "fleet-node-group-controller"
    }

    fn field_manager(&self) -> Option<&'static str> {
        Some("fleet-node-group-controller")
    }

    fn triggers(&self) -> Vec<Trigger> {
        vec![
            Trigger::itself(CLUSTERS),
            Trigger { resource: CLUSTERS, keys: secret_of_removed },
            Trigger { resource: NODE_GROUPS, keys: cluster_of_group },
            Trigger { resource: SECRETS, keys: cluster_of_secret },
        ]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, memory: &mut Memory) -> Plan {
        let mut plan = Plan::default();
        if *key.namespace == *NODE_GROUP_ACCESS_NAMESPACE {
            let needs_it = |owner: Key| self.with_groups(view, &owner, cx.now).is_some_and(|cluster| *cluster.cluster_id().as_str() == *key.name);
            let is_unused = |secret: &&Arc<Record>| CLUSTER.get(&secret.meta).is_some_and(|owner| !needs_it(owner));
            plan.operations.extend(view.record(&SECRETS, key).filter(is_unused).map(|secret| delete(secret)));
            return plan;
        }
        let id = view.get::<Cluster>(&key.namespace, &key.name).map(|cluster| cluster.cluster_id().to_string());
        let present = id.as_deref().and_then(|id| view.record(&SECRETS, &Key::new(NODE_GROUP_ACCESS_NAMESPACE, id)));
        let present = present.filter(|secret| CLUSTER.get(&secret.meta).as_ref() == Some(key));
        let wanted = self.with_groups(view, key, cx.now);
        plan.operations.extend(present.filter(|_| wanted.is_none()).map(|secret| delete(secret)));
        let (Some(cluster), Some(id)) = (wanted.filter(|cluster| cluster.is_ready() || cluster.is_deleting()), id) else {
            memory.remove(key);
            return plan;
        };
        let expires = present.and_then(|secret| EXPIRES.get(&secret.meta)).unwrap_or_default();
        let renew_at = Timestamp::from_micros(expires.as_micros() - i64::try_from(RENEW.as_micros()).unwrap_or(0));
        // A leader whose clock was ahead has issued a certificate that is not valid yet.
        let issued = Timestamp::from_secs(expires.as_secs() - LIFE.as_secs().cast_signed());
        let is_fresh = cx.now < renew_at && wheelhouse_pki::Validity::lasting(issued, LIFE).holds_at(cx.now);
        if present.is_some_and(|secret| !names_other_endpoint(secret, &self.settings.endpoint)) && is_fresh {
            plan.requeue_at = Some(renew_at);
            return plan;
        }
        let attempts = memory.entry(key.clone()).or_default();
        let effect = format!("{id}/{attempts}");
        match cx.effects.get(&(EffectKind::IssueNodeGroupAccess, effect.clone())) {
            None => {
                let server_name = format!("{id}.{}", self.settings.base_domain);
                let input = json!({"clusterID": cluster.cluster_id(), "serverName": server_name, "endpoint": self.settings.endpoint});
                plan.effects.push(Effect { kind: EffectKind::IssueNodeGroupAccess, id: effect, input });
            }
            Some(Ok(answer)) => {
                *attempts += 1;
                plan.operations.push(keep(key, &id, answer, present.is_some()));
                plan.requeue_at = Some(cx.now.plus(RETRY));
            }
            Some(Err(_)) => {
                *attempts += 1;
                plan.requeue_at = Some(cx.now.plus(RETRY));
            }
        }
        plan
    }
}

impl NodeGroupAccessReconciler {
    /// The cluster, if it needs a credential.
    fn with_groups(&self, view: &View, key: &Key, now: Timestamp) -> Option<Arc<Cluster>> {
        let serves = |cluster: &Arc<Cluster>| !cluster.is_deleting() || last_copies::are_awaited(cluster, view, &self.settings, now);
        let cluster = view.get::<Cluster>(&key.namespace, &key.name).filter(serves)?;
        view.list::<NodeGroup>(Some(&key.namespace)).any(|group| *group.spec.cluster_ref == *key.name).then_some(cluster)
    }
}

fn delete(secret: &Record) -> Operation {
    let options = DeleteOptions { uid: secret.meta.uid.clone(), ..DeleteOptions::default() };
    Operation::Delete { resource: SECRETS, key: secret.key.clone(), options }
}

/// The effect's answer as a Secret: `{"kubeconfig": base64, "expires": seconds}`.
fn keep(cluster: &Key, id: &str, answer: &Value, present: bool) -> Operation {
    let expires = Timestamp::from_secs(answer["expires"].as_i64().unwrap_or(0));
    let data = json!({"kubeconfig": answer["kubeconfig"]});
    if present {
        let patch = EXPIRES.set_in(json!({"data": data}), &expires);
        let key = Key::new(NODE_GROUP_ACCESS_NAMESPACE, id);
        return Operation::Patch { resource: SECRETS, key, subresource: "", strategy: PatchStrategy::Merge, patch };
    }
    let mut object = json!({
        "apiVersion": "v1", "kind": "Secret", "type": "fleet.wheelhouse.dev/node-group-access",
        "metadata": {"name": id, "namespace": NODE_GROUP_ACCESS_NAMESPACE, "labels": {CLUSTER_LABEL: id}},
        "data": data,
    });
    CLUSTER.set(&mut object, cluster);
    EXPIRES.set(&mut object, &expires);
    Operation::Create { resource: SECRETS, namespace: NODE_GROUP_ACCESS_NAMESPACE.to_owned(), object }
}

/// Whether the Secret's kubeconfig was issued before the service moved to `endpoint`.
fn names_other_endpoint(record: &Record, endpoint: &str) -> bool {
    let secret = record.typed::<k8s_openapi::api::core::v1::Secret>();
    let kubeconfig = secret.as_ref().and_then(|secret| std::str::from_utf8(&secret.data.as_ref()?.get("kubeconfig")?.0).ok());
    let server = kubeconfig.and_then(|text| text.lines().find_map(|line| line.trim().strip_prefix("server: ")));
    server.is_some_and(|server| server.trim_matches('"') != endpoint)
}

fn cluster_of_group(_: &View, change: &ObjectChange) -> Vec<Key> {
    let sides = [&change.old, &change.new].into_iter().flatten();
    let groups = sides.filter_map(|record| record.typed::<NodeGroup>());
    groups.map(|group| Key::new(group.namespace(), group.spec.cluster_ref.as_str())).collect()
}

/// A Secret is a key of its own, because a cluster that is gone no longer tells its id.
fn secret_of_removed(_: &View, change: &ObjectChange) -> Vec<Key> {
    let removed = change.old.as_ref().filter(|old| change.new.as_ref().is_none_or(|new| new.uid() != old.uid()));
    let id = removed.and_then(|old| old.typed::<Cluster>()).map(|cluster| cluster.cluster_id());
    id.map(|id| Key::new(NODE_GROUP_ACCESS_NAMESPACE, id.as_str())).into_iter().collect()
}

fn cluster_of_secret(_: &View, change: &ObjectChange) -> Vec<Key> {
    let record = change.new.as_ref().or(change.old.as_ref()).filter(|record| &*record.key.namespace == NODE_GROUP_ACCESS_NAMESPACE);
    record.and_then(|record| Some([CLUSTER.get(&record.meta)?, record.key.clone()])).into_iter().flatten().collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use wheelhouse_kinds::fleet::Object;
    use wheelhouse_kinds::fleet::cluster::{ClusterSpec, ClusterStatus};
    use wheelhouse_kinds::fleet::conditions::{READY, Reading, reason, set};
    use wheelhouse_kinds::fleet::node_group::NodeGroupSpec;
    use wheelhouse_kinds::view::ResourceName;

    type Effects = BTreeMap<(EffectKind, String), Result<Value, String>>;

    fn put(view: &mut View, resource: ResourceName, api_version: &'static str, kind: &'static str, mut value: Value) {
        let namespace = value["metadata"]["namespace"].as_str().unwrap().to_owned();
        let name = value["metadata"]["name"].as_str().unwrap().to_owned();
        let metadata = value["metadata"].take();
        value.as_object_mut().unwrap().retain(|field, _| !["metadata", "apiVersion", "kind"].contains(&field.as_str()));
        let rest = value.to_string();
        let body = format!("{},{}", &metadata.to_string()[1..], &rest[1..]);
        let record = Record::parse(resource, Key::new(namespace, name), api_version, kind, 1, body.into()).unwrap();
        view.apply(record.reference(), Some(Arc::new(record)));
    }

    fn fleet(view: &mut View, resource: ResourceName, kind: &'static str, object: impl serde::Serialize) {
        put(view, resource, wheelhouse_kinds::fleet::API_VERSION, kind, serde_json::to_value(object).unwrap());
    }

    fn ready_cluster() -> Cluster {
        let mut cluster: Cluster = Object::new("Cluster", "tenant-t", "demo", ClusterSpec::default());
        cluster.metadata.uid = Some("u".into());
        let mut status = ClusterStatus::default();
        let reading = Reading { kind: READY, status: Some(true), reason: reason::PROVEN, message: String::new() };
        set(&mut status.conditions, reading, 1, Timestamp::from_secs(1));
        cluster.status = Some(status);
        cluster
    }

    #[test]
    fn a_cluster_with_groups_has_a_credential_that_is_renewed_and_goes_with_the_last_group() {
        let settings =
            Settings { base_domain: "x.internal".into(), endpoint: "https://e:6443".into(), patience: Default::default(), has_archive: false };
        let reconciler = NodeGroupAccessReconciler { settings };
        let (mut view, mut memory, mut effects, key) = (View::default(), Memory::default(), Effects::new(), Key::new("tenant-t", "demo"));
        let cluster = ready_cluster();
        fleet(&mut view, CLUSTERS, "Cluster", &cluster);
        let run = |view: &View, memory: &mut Memory, effects: &Effects, now| {
            reconciler.reconcile(&key, view, &Context { now: Timestamp::from_secs(now), failure: None, effects }, memory)
        };
        assert_eq!(run(&view, &mut memory, &effects, 100), Plan::default(), "no group, no access");

        let spec = NodeGroupSpec { cluster_ref: "demo".into(), ..NodeGroupSpec::default() };
        fleet(&mut view, NODE_GROUPS, "NodeGroup", Object::<_, Value>::new("NodeGroup", "tenant-t", "demo.workers", spec));
        let asked = run(&view, &mut memory, &effects, 100);
        assert_eq!((asked.effects.len(), asked.operations.len()), (1, 0));
        let life = i64::try_from(LIFE.as_secs()).unwrap();
        effects.insert((EffectKind::IssueNodeGroupAccess, asked.effects[0].id.clone()), Ok(json!({"kubeconfig": "a2M=", "expires": 100 + life})));
        let kept = run(&view, &mut memory, &effects, 100);
        let [Operation::Create { object, .. }] = &kept.operations[..] else { panic!("{kept:?}") };
        put(&mut view, SECRETS, "v1", "Secret", object.clone());

        let rest = run(&view, &mut memory, &effects, 200);
        assert_eq!((rest.operations.len(), rest.effects.len()), (0, 0));
        assert_eq!(rest.requeue_at, Some(Timestamp::from_secs(100 + life / 2)));
        assert_eq!(run(&view, &mut memory, &effects, 100 - 7200).effects.len(), 1, "the clock was two hours ahead");
        let renewed = run(&view, &mut memory, &effects, 101 + life / 2);
        assert_eq!(renewed.effects.len(), 1, "with an id of its own");
        assert_ne!(renewed.effects[0].id, asked.effects[0].id);

        for (server, issued) in [("https://e:6443", 0), ("https://old:6443", 1)] {
            let mut secret = object.clone();
            secret["data"]["kubeconfig"] = json!(k8s_openapi::ByteString(format!("    server: {server:?}\n").into_bytes()));
            put(&mut view, SECRETS, "v1", "Secret", secret);
            assert_eq!(run(&view, &mut memory, &effects, 200).effects.len(), issued, "a kubeconfig for {server}");
        }

        let group = Key::new("tenant-t", "demo.workers");
        let record = view.records(&NODE_GROUPS, Some("tenant-t")).next().unwrap().reference();
        assert_eq!(record.key, group);
        view.apply(record, None);
        let gone = run(&view, &mut memory, &effects, 300);
        assert!(matches!(&gone.operations[..], [Operation::Delete { key, .. }] if &*key.namespace == NODE_GROUP_ACCESS_NAMESPACE), "{gone:?}");

        let removal = crate::testing::remove(&mut view, CLUSTERS, key.clone());
        let [secret] = &secret_of_removed(&view, &removal)[..] else { panic!("the removal names one Secret") };
        let orphaned = crate::testing::plan_at(&reconciler, secret, &view, Timestamp::from_secs(400), &mut memory);
        assert_eq!(orphaned.operations, gone.operations, "a credential also goes after its cluster");
    }
}
