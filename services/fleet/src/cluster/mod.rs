//! The `cluster` reconciler: from a Cluster to its keys, its replicas and its status.
//!
//! ```text
//! Cluster ─▶ keys (effect, Secret) ─┐
//!    └─▶ placement ─▶ spec.members ─┴─▶ ControlPlaneReplicas ─▶ hosts run them ─▶ their status ─▶ proof (effect) ─▶ Ready
//! deleted: ControlPlaneReplicas go first (hosts destroy data and keys), then the wrapped keys unless there is an archive, then the Cluster
//! ```
//!
//! It also lets each member's host read the cluster's wrapped keys, and no other's: one Role and one RoleBinding for each bundle.
//!
//! Memory after a leader change: empty. Proofs that failed are tried again at once; what was proven is in the status and stays.
//! The first reconcile rebuilds the ledger of placements from the objects.

mod addresses;
pub mod archiving;
pub mod custody;
mod difference;
mod founding;
mod health;
pub mod hold;
mod issuer;
pub(crate) mod last_copies;
mod ledger;
mod limits;
mod removal;
mod replicas;
mod restores;
mod settings;
mod status;
mod system_size;
mod triggers;
mod turns;
mod upgrades;
mod volume_copies;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::api::rbac::v1::{Role, RoleBinding};
use serde_json::{Value, json};
use wheelhouse_base::{ClusterId, HostName, ReplicaId, Timestamp};
use wheelhouse_kinds::fleet::annotations::CLUSTER;
use wheelhouse_kinds::fleet::cluster::FINALIZER;
use wheelhouse_kinds::fleet::conditions::{self, READY};
use wheelhouse_kinds::fleet::{Cluster, ControlPlaneReplica, Host, SYSTEM_NAMESPACE, Tenant, tenant_of_namespace};
use wheelhouse_kinds::plan::{Effect, EffectKind, Operation, PatchStrategy, Plan};
use wheelhouse_kinds::reconciler::{Context, Reconciler, Trigger};
use wheelhouse_kinds::view::{Key, ObjectChange, View};

use self::custody::Custody;
pub use self::ledger::MOVES_PER_HOST;
use self::ledger::{Claim, Ledger};
pub(crate) use self::replicas::remove_finalizer;
pub use self::restores::{NO_ARCHIVE, OWN_BUCKET, restore_patch};
pub use self::turns::WAITING_FOR_TURN;
pub use self::upgrades::{PREPARE_TIMEOUT, upgrade_patch};
use crate::facts;
use crate::host::Patience;
use crate::names::{
    CLUSTER_LABEL, CLUSTERS, CONFIG_MAPS, HOSTS, REPLICAS, ROLE_BINDINGS, ROLES, SECRETS, SERVICE_SETTINGS, TENANTS, bundle_name, host_user,
};
use crate::placement::{HostFacts, Placement, Wanted, place};

/// How long after a failed effect the next attempt is made.
const RETRY: Duration = Duration::from_secs(1);

/// How long a host may try to restart a faulted replica before the replica is replaced.
pub const REPLACE_FAULTED_AFTER: Duration = Duration::from_secs(5 * 60);

/// How long a held cluster waits for a silent host. The end of the hold changes the Cluster, and so ends the wait.
const WHILE_HELD: Duration = Duration::from_secs(365 * 86_400);

/// What all clusters share.
#[derive(Clone, Debug)]
pub struct Settings {
    pub base_domain: String,
    /// `https://host:port`, as tenants reach the endpoint.
    pub endpoint: String,
    pub patience: Patience,
    /// Whether this host backs clusters up.
    pub has_archive: bool,
}

pub struct ClusterReconciler {
    pub settings: Settings,
}

/// What is remembered of each cluster.
pub type Memories = BTreeMap<Key, Memory>;

/// Attempts at effects, so that each has an id of its own.
#[derive(Debug, Default)]
pub struct Memory {
    attempts: u64,
    retry_at: Option<Timestamp>,
    upgrade: upgrades::Waiting,
    /// What all clusters share. Only the queue's key has it.
    ledger: Option<Box<Ledger>>,
}

/// One cluster and what belongs to it.
struct Subject<'a> {
    cluster: Arc<Cluster>,
    id: ClusterId,
    replicas: Vec<Arc<ControlPlaneReplica>>,
    view: &'a View,
    settings: &'a Settings,
    now: Timestamp,
}

impl Reconciler for ClusterReconciler {
    type Memory = Memories;

    fn name(&self) -> &'static str {
        "fleet-cluster-controller"
    }

    fn field_manager(&self) -> Option<&'static str> {
        Some("fleet-cluster-controller")
    }

    fn triggers(&self) -> Vec<Trigger> {
        vec![
            Trigger { resource: CLUSTERS, keys: triggers::cluster_and_queue },
            Trigger { resource: REPLICAS, keys: cluster_of_replica },
            Trigger { resource: HOSTS, keys: triggers::clusters_if_host_matters },
            Trigger { resource: TENANTS, keys: triggers::clusters_if_tenant_matters },
            Trigger { resource: SECRETS, keys: cluster_of_bundle },
            Trigger { resource: CONFIG_MAPS, keys: clusters_if_settings_changed },
            Trigger { resource: crate::names::NODE_GROUPS, keys: addresses::cluster_if_changed },
            Trigger { resource: crate::names::NODE_GROUPS, keys: last_copies::deleted_cluster },
        ]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, memories: &mut Memories) -> Plan {
        let ledger = memories.remove(&turns::queue()).and_then(|memory| memory.ledger);
        let mut ledger = ledger.unwrap_or_else(|| Box::new(turns::rebuild(view, &self.settings, cx)));
        let plan = if *key == turns::queue() {
            turns::serve_queue(view, &self.settings, cx, &mut ledger)
        } else {
            self.reconcile_cluster(key, view, cx, memories, &mut ledger)
        };
        memories.insert(turns::queue(), Memory { ledger: Some(ledger), ..Memory::default() });
        plan
    }
}

impl ClusterReconciler {
    fn reconcile_cluster(&self, key: &Key, view: &View, cx: &Context<'_>, memories: &mut Memories, ledger: &mut Ledger) -> Plan {
        let Some(cluster) = view.get::<Cluster>(&key.namespace, &key.name) else {
            memories.remove(key);
            ledger.stop_waiting(key);
            ledger.record(key, Claim::default(), view, cx.now);
            return Plan::default();
        };
        let memory = memories.entry(key.clone()).or_default();
        let mut subject = Subject::of(cluster, view, &self.settings, cx.now);
        // A decision whose write has failed is made again, with the hosts as they are now.
        if cx.failure.is_some() || subject.cluster.is_deleting() {
            turns::record(&subject, ledger);
        }
        let is_deleting = subject.cluster.is_deleting() && !subject.cluster.is_system();
        let only = |operations| Plan { operations, ..Plan::default() };
        match custody::check(&subject) {
            // It never had replicas or keys of its own.
            Custody::Claimable(_) | Custody::Refused if is_deleting => return only(removal::let_go(&subject).into_iter().collect()),
            Custody::Claimable(claim) => return only(vec![*claim]),
            Custody::Refused => return only(status::refuse_origin(&subject).into_iter().collect()),
            Custody::Granted if is_deleting => return removal::take_down(&subject),
            Custody::Granted => {}
        }
        let refounding = restores::refound(&subject);
        if !refounding.is_empty() {
            return only(refounding);
        }

        if let Some(resize) = system_size::adjust(&subject) {
            return only(vec![resize]);
        }

        let superseded = subject.take_superseded();
        let mut plan = only(restores::retire(&subject, &superseded).into_iter().chain(custody::withdraw_offer(&subject)).collect());
        plan.operations.extend(archiving::acknowledge_request(&subject));
        let decision = turns::decide(&subject, ledger, false);
        let settled = subject.order_members(&decision.placement, &mut plan);
        let keyed = subject.ensure_keys(cx, memory, &mut plan);
        if settled && keyed {
            plan.operations.extend(crate::import::forget_keys(&subject.cluster));
            subject.grant_keys(&mut plan);
            replicas::bring_about(&subject, &mut plan);
        }
        // After every write that names the Cluster's resourceVersion.
        plan.operations.extend(upgrades::follow_record(&subject));
        // Alone, because a write of a replica's spec would make it conflict.
        if plan.operations.is_empty() {
            plan.operations = health::expire(&subject);
        }
        status::report(&subject, &decision, cx, memory, &mut plan);
        let replacements = subject.replicas.iter().filter_map(|replica| replicas::replace_at(&subject, replica)).filter(|at| *at > cx.now);
        let founding = founding::all_found_at(&subject).filter(|at| *at > cx.now);
        let has_former = !superseded.is_empty() || subject.replicas.len() > subject.cluster.spec.members.len();
        let former = has_former.then(|| cx.now.plus(removal::LOOK_AGAIN));
        if let Some(at) = replacements.chain(decision.placement.look_again).chain(founding).chain(former).min() {
            plan.requeue_no_later_than(at);
        }
        plan
    }
}

impl<'a> Subject<'a> {
    fn of(cluster: Arc<Cluster>, view: &'a View, settings: &'a Settings, now: Timestamp) -> Self {
        let id = cluster.cluster_id();
        let replicas = replicas::existing(view, &id, cluster.spec.last_replica_id);
        Self { cluster, id, replicas, view, settings, now }
    }

    fn key(&self) -> Key {
        Key::new(self.cluster.namespace(), self.cluster.name())
    }

    /// Removes the replicas of earlier groups, and returns them.
    fn take_superseded(&mut self) -> Vec<Arc<ControlPlaneReplica>> {
        let after = restores::after_replica_id(&self.cluster);
        self.replicas.extract_if(.., |replica| replica.spec.replica_id.0 <= after).collect()
    }

    /// The members that it would have if no other cluster were being placed.
    fn best_placement(&self) -> Placement {
        self.stable_placement().unwrap_or_else(|| self.place_on(&facts::hosts(self.view)))
    }

    /// The present members, if they are all that it needs. That is the usual case, and it reads only their hosts.
    fn stable_placement(&self) -> Option<Placement> {
        let members = &self.cluster.spec.members;
        let hosts: Vec<HostFacts> = members.iter().filter_map(|member| facts::of_host(self.view, &member.host)).collect();
        Some(self.place_on(&hosts)).filter(|placement| placement.missing.is_none() && placement.members == *members)
    }

    fn place_on(&self, hosts: &[HostFacts]) -> Placement {
        let spec = &self.cluster.spec;
        let given_up = |replica: &ControlPlaneReplica| replicas::replace_at(self, replica).is_some_and(|at| at <= self.now);
        let lost: Vec<ReplicaId> = self.replicas.iter().filter(|r| replicas::is_lost(r) || given_up(r)).map(|r| r.spec.replica_id).collect();
        let wanted = Wanted {
            lost: &lost,
            replicas: usize::try_from(spec.replicas).unwrap_or(0),
            members: &spec.members,
            last_replica_id: spec.last_replica_id,
            leader: replicas::leader(&self.replicas).map(|r| r.spec.replica_id),
            starts_small: self.cluster.is_system(),
            gone_after: if hold::is_held(&self.cluster) { WHILE_HELD } else { self.settings.patience.gone_after },
        };
        place(wanted, hosts, self.now)
    }

    /// Writes the finalizer and the members. True when both are as they should be, so that replicas may be made of them.
    fn order_members(&self, placement: &Placement, plan: &mut Plan) -> bool {
        let cluster = &self.cluster;
        let held = cluster.has_finalizer(FINALIZER);
        let placed = placement.members == cluster.spec.members;
        if held && placed {
            return true;
        }
        let mut finalizers = cluster.metadata.finalizers.clone().unwrap_or_default();
        if !held {
            finalizers.push(FINALIZER.to_owned());
        }
        let patch = json!({
            "metadata": {"resourceVersion": cluster.metadata.resource_version, "finalizers": finalizers},
            "spec": {"members": placement.members, "lastReplicaID": placement.last_replica_id},
        });
        plan.operations.push(self.patch_cluster("", patch));
        false
    }

    fn patch_cluster(&self, subresource: &'static str, patch: Value) -> Operation {
        let key = Key::new(self.cluster.namespace(), self.cluster.name());
        Operation::Patch { resource: CLUSTERS, key, subresource, strategy: PatchStrategy::Merge, patch }
    }

    /// True when the wrapped keys are stored.
    fn ensure_keys(&self, cx: &Context<'_>, memory: &mut Memory, plan: &mut Plan) -> bool {
        if self.view.get::<Secret>(SYSTEM_NAMESPACE, &bundle_name(&self.id)).is_some() {
            return true;
        }
        let effect = |attempt: u64| format!("{}#{attempt}", self.cluster.uid());
        match cx.effects.get(&(EffectKind::IssueClusterKeys, effect(memory.attempts))) {
            Some(Ok(wrapped)) => plan.operations.push(self.bundle_secret(wrapped)),
            Some(Err(error)) => {
                plan.events.push(status::warning(&self.cluster, "KeysNotIssued", error));
                memory.attempts += 1;
                plan.requeue_no_later_than(self.now.plus(RETRY));
            }
            None => {
                let input = json!({"clusterID": self.id, "imported": crate::import::SealedKeys::of(&self.cluster)});
                plan.effects.push(Effect { kind: EffectKind::IssueClusterKeys, id: effect(memory.attempts), input });
            }
        }
        false
    }

    /// The effect's answer is the wrapped bundle in base64, as a Secret's data is.
    fn bundle_secret(&self, wrapped: &Value) -> Operation {
        let object = custody::bundle_secret(&self.cluster, wrapped);
        Operation::Create { resource: SECRETS, namespace: SYSTEM_NAMESPACE.to_owned(), object }
    }

    /// The members' hosts, and those of replicas that are still to be taken down, may read this cluster's bundle.
    fn grant_keys(&self, plan: &mut Plan) {
        let name = bundle_name(&self.id);
        let mut users: Vec<String> = self.cluster.spec.members.iter().map(|m| host_user(&m.host)).collect();
        users.extend(self.replicas.iter().map(|r| host_user(&r.spec.host)));
        users.sort();
        users.dedup();
        let metadata = json!({"name": name, "namespace": SYSTEM_NAMESPACE, "labels": {CLUSTER_LABEL: self.id}});
        if self.view.get::<Role>(SYSTEM_NAMESPACE, &name).is_none() {
            // A clone reads its source's archive.
            let source = self.cluster.spec.origin.as_ref().and_then(|origin| origin.source.as_ref()).filter(|source| **source != self.id);
            let names: Vec<String> = [name.clone()].into_iter().chain(source.map(bundle_name)).collect();
            let rules = json!([{"apiGroups": [""], "resources": ["secrets"], "resourceNames": names, "verbs": ["get"]}]);
            let object = json!({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "Role", "metadata": metadata, "rules": rules});
            plan.operations.push(Operation::Create { resource: ROLES, namespace: SYSTEM_NAMESPACE.to_owned(), object });
        }
        let subjects: Vec<Value> = users.iter().map(|u| json!({"kind": "User", "apiGroup": "rbac.authorization.k8s.io", "name": u})).collect();
        match self.view.get::<RoleBinding>(SYSTEM_NAMESPACE, &name) {
            None => {
                let role = json!({"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": name});
                let object = json!({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "RoleBinding", "metadata": metadata, "subjects": subjects, "roleRef": role});
                plan.operations.push(Operation::Create { resource: ROLE_BINDINGS, namespace: SYSTEM_NAMESPACE.to_owned(), object });
            }
            Some(binding) if binding.subjects.iter().flatten().map(|s| s.name.as_str()).ne(users.iter().map(String::as_str)) => {
                let patch = json!({"metadata": {"resourceVersion": binding.metadata.resource_version}, "subjects": subjects});
                let key = Key::new(SYSTEM_NAMESPACE, name);
                plan.operations.push(Operation::Patch { resource: ROLE_BINDINGS, key, subresource: "", strategy: PatchStrategy::Merge, patch });
            }
            Some(_) => {}
        }
    }

    /// Whether a replica serves, as far as anybody can tell: a host that is not heard any more cannot take its word back.
    fn serves(&self, replica: &ControlPlaneReplica) -> bool {
        replica.is_ready() && self.is_heard(&replica.spec.host)
    }

    /// Whether a host exists and sends heartbeats.
    fn is_heard(&self, host: &HostName) -> bool {
        let host = self.view.get::<Host>("", host.as_str());
        let silent = |host: &Host| host.status.as_ref().and_then(|s| conditions::find(&s.conditions, READY)).is_some_and(|c| c.status == "Unknown");
        host.is_some_and(|host| !silent(&host))
    }

    /// Suspended itself, or its tenant is.
    fn is_suspended(&self) -> bool {
        self.cluster.spec.suspended || self.tenant().is_some_and(|t| t.spec.suspended)
    }

    fn tenant(&self) -> Option<Arc<Tenant>> {
        tenant_of_namespace(self.cluster.namespace()).and_then(|t| self.view.get::<Tenant>("", t))
    }
}

fn cluster_of_replica(_: &View, change: &ObjectChange) -> Vec<Key> {
    let record = change.new.as_ref().or(change.old.as_ref());
    let replica = record.and_then(|r| r.typed::<ControlPlaneReplica>());
    replica.map(|r| Key::new(r.spec.cluster_ref.namespace.as_str(), r.spec.cluster_ref.name.as_str())).into_iter().collect()
}

fn clusters_if_settings_changed(view: &View, change: &ObjectChange) -> Vec<Key> {
    if ![SERVICE_SETTINGS, wheelhouse_kinds::fleet::level::NAME].iter().any(|name| change.reference.key == Key::new(SYSTEM_NAMESPACE, *name)) {
        return Vec::new();
    }
    view.records(&CLUSTERS, None).map(|r| r.key.clone()).collect()
}

fn cluster_of_bundle(_: &View, change: &ObjectChange) -> Vec<Key> {
    let record = change.new.as_ref().or(change.old.as_ref());
    record.and_then(|record| CLUSTER.get(&record.meta)).into_iter().collect()
}

#[cfg(test)]
mod tests;
