//! What the user does to databases, groups and clusters. A database has the name of its namespace.

use std::sync::Arc;

use http::Method;
use serde_json::{Value, json};
use wheelhouse_kinds::core::persistentvolume::node_disk::PROVISIONER;
use wheelhouse_kinds::fleet::annotations::ROLL;
use wheelhouse_kinds::fleet::node_group::roll;
use wheelhouse_meta::object::Object;
use wheelhouse_tenant_types::consent::{self, Request};

use super::super::super::cloud::DAY;
use super::super::super::dice::Dice;
use super::super::control_plane::{CLASS, settle};
use super::oracle::{EMPTY, Invariant};
use super::restores::Moment;
use super::site::Site;
use super::{PATIENCE, restic};

const DATABASES: [&str; 2] = ["shop", "blog"];
const CLASSES: &str = "/apis/storage.k8s.io/v1/storageclasses";

pub struct User {
    /// Mostly one, so that the steps of a seed meet each other.
    pub databases: &'static [&'static str],
    /// The pods have no controller.
    pub has_bare_pods: bool,
    /// Of the present cluster.
    pub moments: Vec<Moment>,
    /// The bucket has lost a file, so any copy may be incomplete.
    pub doubts_copies: bool,
}

impl User {
    pub fn new(dice: &mut Dice) -> Self {
        Self { databases: &DATABASES[..[1, 1, 2][dice.draw(3)]], has_bare_pods: dice.draw(5) == 0, moments: Vec::new(), doubts_copies: false }
    }
}

impl Site {
    pub async fn set_class(&mut self, exists: bool) {
        let class = json!({"metadata": {"name": CLASS}, "provisioner": PROVISIONER, "volumeBindingMode": "WaitForFirstConsumer"});
        if exists {
            return self.plane.send(Method::POST, CLASSES, &class).await;
        }
        self.oracle.tell("the user deletes the StorageClass");
        self.plane.send(Method::DELETE, &format!("{CLASSES}/{CLASS}"), &json!({})).await;
    }

    pub fn has_workload(&self, database: &str) -> bool {
        let workload = if self.user.has_bare_pods { self.pod(database) } else { self.plane.get(&format!("apps/statefulsets/{database}/db")) };
        workload.is_some() && self.plane.get(&format!("core/namespaces/{database}")).is_some_and(|namespace| !namespace.is_being_deleted())
    }

    /// Applies a database's manifest.
    pub async fn deploy(&mut self, database: &str) {
        let is_ending = [self.plane.get(&format!("core/namespaces/{database}")), self.claim(database)].iter().flatten().any(Object::is_being_deleted);
        if self.has_workload(database) || is_ending {
            return;
        }
        self.oracle.tell(&format!("the user deploys {database}{}", if self.user.has_bare_pods { " as a bare pod" } else { "" }));
        if self.claim(database).is_none() {
            let promise = self.oracle.promise(database);
            (promise.rows, promise.needs_person) = ([EMPTY].into(), false);
        }
        self.plane.send(Method::POST, "/api/v1/namespaces", &json!({"metadata": {"name": database}})).await;
        settle().await;
        let claim = json!({"storageClassName": CLASS, "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}});
        let mut pod = json!({"containers": [{"name": "db", "image": "db:1"}], "automountServiceAccountToken": false});
        let create = async |prefix: &str, plural: &str, name: &str, spec: Value| {
            self.plane
                .send(Method::POST, &format!("/{prefix}/v1/namespaces/{database}/{plural}"), &json!({"metadata": {"name": name}, "spec": spec}))
                .await;
        };
        if self.user.has_bare_pods {
            pod["volumes"] = json!([{"name": "data", "persistentVolumeClaim": {"claimName": "data-db-0"}}]);
            create("api", "persistentvolumeclaims", "data-db-0", claim).await;
            create("api", "pods", "db-0", pod).await;
        } else {
            let spec = json!({
                "selector": {"matchLabels": {"app": "db"}}, "template": {"metadata": {"labels": {"app": "db"}}, "spec": pod},
                "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim}],
            });
            create("apis/apps", "statefulsets", "db", spec).await;
        }
        settle().await;
    }

    /// Deletes the database's namespace, or its claim and its pod.
    pub async fn delete(&mut self, database: &'static str, whole_namespace: bool) {
        if !self.has_workload(database) || self.claim(database).is_none_or(|claim| claim.is_being_deleted()) {
            return;
        }
        let mut moment = self.moment();
        self.oracle.tell(&format!("the user deletes the {} of {database}", if whole_namespace { "namespace" } else { "claim" }));
        let namespace = format!("/api/v1/namespaces/{database}");
        let path = if whole_namespace { namespace.clone() } else { format!("{namespace}/persistentvolumeclaims/data-db-0") };
        moment.deletion = Some((database, self.plane.delete_as_user(&path).await));
        self.user.moments.push(moment);
        if !whole_namespace {
            self.oracle.promise(database).rows.extend((!self.user.has_bare_pods).then_some(EMPTY));
            self.plane.send(Method::DELETE, &format!("{namespace}/pods/db-0"), &json!({})).await;
        }
        settle().await;
    }

    /// Gives the database's volume the policy Retain, and frees the retained volumes that have lost their claims.
    pub async fn retain(&mut self, database: &str) {
        let own = self.claim(database).map(|claim| claim["spec"]["volumeName"].clone()).unwrap_or_default();
        let is_shrinking = self.group.instances().iter().filter(|instance| instance.is_active()).count() as i64 > self.group.object().spec.wanted();
        for volume in self.plane.list("core/persistentvolumes") {
            let spec = if own == volume.name() && volume["status"]["phase"] == "Bound" && !is_shrinking {
                self.oracle.tell(&format!("the user gives the volume of {database} the policy Retain"));
                self.retained.insert(volume.name().to_owned());
                json!({"persistentVolumeReclaimPolicy": "Retain"})
            } else if volume["status"]["phase"] == "Released" && self.retained.contains(volume.name()) {
                self.oracle.tell("the user frees a retained volume for another class");
                self.user.moments.clear();
                json!({"claimRef": null, "storageClassName": "spare"})
            } else {
                continue;
            };
            self.plane.send(Method::PATCH, &format!("/api/v1/persistentvolumes/{}", volume.name()), &json!({"spec": spec})).await;
        }
    }

    pub async fn resize(&mut self, size: usize) {
        self.oracle.tell(&format!("the user sets the size to {size}"));
        if size as i64 <= self.group.object().spec.wanted() {
            self.retained.clear();
        }
        self.group.record(Request::Size(size as i64)).await;
    }

    pub fn roll(&mut self, starts: bool) {
        self.oracle.tell(if starts { "the user starts a roll" } else { "the user cancels any roll" });
        self.group.records.edit(&self.group.key, |group| {
            let value = if starts { roll::request(group) } else { String::new() };
            group.metadata.annotations.get_or_insert_default().insert(ROLL.key.to_owned(), value);
        });
    }

    /// The machine that has a database's newest row loses its power. Its last writes are then at the user's risk.
    pub fn kill(&mut self, database: &str) {
        let Some(name) = self.oracle.settled(database).and_then(|row| self.machine_with(row)).map(|machine| machine.name.clone()) else { return };
        self.oracle.tell(&format!("{name} loses its power"));
        self.group.machines.get_mut(&name).unwrap().is_on = false;
    }

    /// A data file of the database's newest copy, or one that all copies share.
    pub fn lose_file(&mut self, is_shared: bool) {
        let row = self.oracle.copied.last().copied().filter(|_| !is_shared);
        self.oracle.tell(&format!("the bucket loses the data file of the row {row:?}, or else the shared one"));
        restic::lose(&self.host.bucket, row);
        self.user.doubts_copies = true;
        for database in self.user.databases {
            // The node may have been told to erase the files already.
            self.oracle.promise(database).needs_person |= self.claim(database).is_none_or(|claim| claim["status"]["phase"] != "Bound");
        }
    }

    /// Ends every fault that a person can mend.
    pub async fn mend(&mut self) {
        self.oracle.tell("all machines have power, restic and room, and the cluster has its class and its default quota");
        for machine in self.group.machines.values_mut() {
            machine.is_on = true;
            machine.set_defect(None);
        }
        self.plane.set_quota(None);
        self.set_class(true).await;
    }

    /// Notes the databases whose newest rows are on a machine that can take no last copy.
    fn risk_dead_machines(&mut self) {
        let is_dead = |name: &String| !self.group.machines[name].is_on || self.group.instances().iter().any(|it| it.id == *name && it.stopped);
        let dead: Vec<_> = self.group.machines.iter().filter(|(name, _)| is_dead(name)).flat_map(|(_, machine)| machine.volumes()).collect();
        for promise in self.oracle.promises.values_mut() {
            promise.needs_person |= dead.iter().any(|(_, row)| promise.rows.contains(row));
        }
    }

    /// Deletes the cluster, or lets it expire, and undeletes it.
    pub async fn delete_and_undelete(&mut self, expires: bool) {
        self.oracle.tell(if expires { "the cluster expires" } else { "the user deletes the cluster" });
        self.retained.clear();
        self.group.record(if expires { Request::Expiry } else { Request::Deletion }).await;
        self.follow_provider();
        self.risk_dead_machines();
        self.group.delete_cluster();
        let has_stopped = |site: &Self| !consent::may_need_last_copy(&site.group.object());
        if !self.run_until(8, has_stopped).await {
            self.mend().await;
            // The last copy is repeated after up to ten minutes.
            self.wait(600).await;
        }
        if !self.run_until(PATIENCE, has_stopped).await {
            // As the group advises for volumes that have appeared since.
            self.group.record(Request::Deletion).await;
        }
        let has_ended = self.run_until(PATIENCE, has_stopped).await;
        self.oracle.check(Invariant::NothingIsLeft, has_ended, || "the deletion does not end".into());
        self.plane.stop().await;
        self.group.reconcile().await;
        let left = self.group.instances();
        self.oracle.check(Invariant::NothingIsLeft, !expires || left.is_empty(), || format!("{} machines are left", left.len()));
        if self.dice.draw(3) == 0 {
            self.wait(6 * DAY).await;
        }
        self.oracle.tell("the user undeletes the cluster, and creates a group");
        let (plane, size) = (self.host.undelete(Arc::clone(&self.plane.bundle)).await, self.dice.draw(3));
        self.move_to(plane, size);
    }

    /// Continues in a clone. Its source may be purged afterwards.
    pub async fn clone_cluster(&mut self, size: usize) {
        let is_ending = |database: &&str| {
            [self.plane.get(&format!("core/namespaces/{database}")), self.claim(database)].iter().flatten().any(Object::is_being_deleted)
        };
        if self.user.databases.iter().any(is_ending) {
            return;
        }
        self.oracle.tell(&format!("the user clones the cluster, and creates a group of {size}"));
        for database in self.user.databases {
            // The user can see whether the claim has a copy.
            let claim = self.claim(database).unwrap_or_default();
            let volume = claim["spec"]["volumeName"].as_str().and_then(|name| self.plane.get(&format!("core/persistentvolumes/{name}")));
            let has_copy = wheelhouse_kinds::core::persistentvolume::copies::last_of(&claim, volume.as_ref()).is_some();
            let mut promise = self.oracle.promise(database).clone();
            if !has_copy {
                promise.rows = [EMPTY].into();
            } else if volume.is_some() {
                promise.rows = promise.rows.iter().flat_map(|row| self.oracle.offer_copies(*row)).collect();
            }
            promise.needs_person |= self.user.doubts_copies;
            *self.oracle.promise(database) = promise;
        }
        self.plane.stop().await;
        let plane = self.host.create(Some(Arc::clone(&self.plane.bundle))).await;
        if self.dice.draw(2) == 0 {
            self.host.purge(&self.plane.bundle.cluster);
        }
        self.user.moments.clear();
        self.move_to(plane, size);
    }
}
