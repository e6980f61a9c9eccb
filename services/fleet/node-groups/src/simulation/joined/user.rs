//! What the user does, on purpose or by mistake.

use std::collections::BTreeMap;
use std::fs;

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Namespace;
use serde_json::{Value, json};
use wheelhouse_kinds::fleet::node_group::roll;
use wheelhouse_kinds::validation::text;
use wheelhouse_tenant_types::group_volumes::{self, HOLDS_VOLUMES};

use super::super::dice::Dice;
use super::control_plane::{Audited, CLASS, ControlPlane, settle};
use super::disk::{DISK_LABEL, Marker};
use super::oracle::Invariant;
use super::pods::{self, DATABASES, Pods};
use super::site::{BUDGET, Site};
use crate::world::BudgetSeen;

/// How a database gets its volume.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Storage {
    /// A node-disk volume, whose claim is deleted with the StatefulSet.
    Owned,
    /// A node-disk volume, whose claim outlives the StatefulSet.
    Retained,
    /// A hand-made `local` volume that selects its node by a label.
    Labelled,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Target {
    Namespace,
    StatefulSet,
    Claim,
}

/// A deletion that the user may regret.
#[derive(Clone)]
pub struct Mistake {
    pub database: &'static str,
    request: Audited,
    /// The files of the database's claim at that time.
    pub marker: Option<Marker>,
    pub took_claim: bool,
}

pub struct User {
    pub storage: BTreeMap<&'static str, Storage>,
    /// How long pods take to shut down.
    grace_seconds: usize,
    /// Mostly one, so that the steps of a seed meet each other.
    pub databases: &'static [&'static str],
    pub size: usize,
    pub mistakes: Vec<Mistake>,
    labelled_volumes: usize,
}

impl User {
    pub fn new(dice: &mut Dice) -> Self {
        let kinds = [Storage::Owned, Storage::Owned, Storage::Owned, Storage::Retained, Storage::Retained, Storage::Labelled];
        let storage = DATABASES.map(|database| (database, kinds[dice.draw(kinds.len())])).into();
        let databases = &DATABASES[..[1, 1, 2][dice.draw(3)]];
        Self { storage, grace_seconds: [5, 5, 60][dice.draw(3)], databases, size: 2, mistakes: Vec::new(), labelled_volumes: 0 }
    }
}

impl Site {
    /// Applies a database's manifest.
    pub async fn deploy(&mut self, database: &'static str) {
        let (view, storage) = (self.plane.view(), self.user.storage[database]);
        let namespace = view.get::<Namespace>("", database);
        if view.get::<StatefulSet>(database, database).is_some()
            || namespace.as_ref().is_some_and(|found| found.metadata.deletion_timestamp.is_some())
        {
            return;
        }
        self.oracle.tell(&format!("the user deploys {database} ({storage:?})"));
        if namespace.is_none() {
            self.plane.post("/api/v1/namespaces", &json!({"metadata": {"name": database}})).await;
            settle().await;
        }
        if storage == Storage::Labelled && pods::claim(&view, database).is_none() {
            self.create_labelled_volume(database).await;
        }
        let class = if storage == Storage::Labelled { "manual" } else { CLASS };
        let claim = json!({"storageClassName": class, "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}});
        let pod = json!({
            "containers": [{"name": "db", "image": "db:1"}], "automountServiceAccountToken": false,
            "terminationGracePeriodSeconds": self.user.grace_seconds,
        });
        let spec = json!({
            "selector": {"matchLabels": {"app": "db"}}, "template": {"metadata": {"labels": {"app": "db"}}, "spec": pod},
            "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim}],
            "persistentVolumeClaimRetentionPolicy": {"whenDeleted": if storage == Storage::Owned { "Delete" } else { "Retain" }},
        });
        self.plane.post(&format!("/apis/apps/v1/namespaces/{database}/statefulsets"), &json!({"metadata": {"name": database}, "spec": spec})).await;
        settle().await;
    }

    async fn create_labelled_volume(&mut self, database: &str) {
        let Some(node) = self.open().pop() else { return };
        self.user.labelled_volumes += 1;
        let name = format!("manual-{}", self.user.labelled_volumes);
        let path = self.disks[&node].root.join(&name);
        fs::create_dir(&path).unwrap();
        let term = json!({"matchExpressions": [{"key": DISK_LABEL, "operator": "In", "values": [format!("of-{node}")]}]});
        let spec = json!({
            "storageClassName": "manual", "accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"}, "local": {"path": path},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}, "claimRef": {"namespace": database, "name": format!("data-{database}-0")},
        });
        self.plane.post("/api/v1/persistentvolumes", &json!({"metadata": {"name": name}, "spec": spec})).await;
    }

    /// Does nothing if the target is missing, or if it or its namespace is being deleted.
    pub async fn delete(&mut self, database: &'static str, target: Target) {
        let view = self.plane.view();
        let claim = pods::claim(&view, database);
        let has_namespace = view.get::<Namespace>("", database).is_some_and(|namespace| namespace.metadata.deletion_timestamp.is_none());
        let (exists, path) = match target {
            Target::Namespace => (true, format!("/api/v1/namespaces/{database}")),
            Target::StatefulSet => {
                (view.get::<StatefulSet>(database, database).is_some(), format!("/apis/apps/v1/namespaces/{database}/statefulsets/{database}"))
            }
            Target::Claim => (claim.is_some(), pods::claim_path(database)),
        };
        if !exists || !has_namespace {
            return;
        }
        let marker = claim.as_ref().and_then(|claim| self.oracle.written.get(text(&claim.spec.as_ref()?.volume_name))).copied();
        let took_claim =
            claim.is_some_and(|claim| target != Target::StatefulSet || claim.metadata.owner_references.iter().flatten().next().is_some());
        self.oracle.tell(&format!("mistake {}: the user deletes the {target:?} of {database}, with the marker {marker:?}", self.user.mistakes.len()));
        if took_claim {
            self.oracle.claim_deleted(database, marker);
        }
        let request = self.plane.delete_as_user(&path).await;
        self.user.mistakes.push(Mistake { database, request, marker, took_claim });
        // The claim would be Terminating for as long as its pod runs.
        if target == Target::Claim && pods::pod(&view, database).is_some() {
            self.plane.delete(&pods::pod_path(database), None).await;
        }
        settle().await;
    }

    /// Runs the undo that the audit log prints, or restores the whole namespace to just before the
    /// mistake. Returns whether the command exits with 0, which a preview never does here.
    pub async fn undo(&mut self, index: usize, is_whole: bool, is_preview: bool) -> bool {
        let Mistake { database, request, marker, took_claim } = self.user.mistakes[index].clone();
        let mut options = if is_whole { json!({"namespace": database}) } else { json!({"undo": {"auditID": request.id}}) };
        options["at"] = request.before.to_string().into();
        options["dryRun"] = is_preview.into();
        let command = format!("{}{}", if is_preview { "the preview of " } else { "" }, if is_whole { "a restore" } else { "the undo" });
        self.oracle.tell(&format!("the user runs {command} of mistake {index}"));
        let report: Value = serde_json::from_slice(&self.plane.post("/wheelhouse/backup/restore", &options).await).unwrap();
        settle().await;

        let lines = report["objects"].as_array().unwrap();
        for line in lines.iter().filter(|line| line["kind"] == "PersistentVolumeClaim" || line["kind"] == "StatefulSet") {
            let [action, kind, message] = ["action", "kind", "message"].map(|field| line[field].as_str().unwrap());
            self.oracle.tell(&format!("    {action} {kind}: {message}"));
            if let Some(marker) = marker {
                self.oracle.reported(message, marker);
            }
        }
        let has_succeeded = !is_preview && lines.iter().all(|line| line["action"] != "Failed");
        let Some(marker) = marker.filter(|_| !is_preview) else { return has_succeeded };
        let exists = self.oracle.files.contains_key(&marker);
        // A restore may bring back an empty claim for files that are gone, and says so.
        let promises_data = has_succeeded && if is_whole { exists } else { took_claim };
        let has_warned = lines.iter().any(|line| line["message"].as_str().unwrap().contains("is unknown until"));
        self.oracle.check(Invariant::SuccessMeansData, exists || !promises_data || has_warned, || format!("the marker {marker} is erased"));
        if promises_data || lines.iter().any(|line| line["kind"] == "StatefulSet" && line["action"] == "Create") {
            self.oracle.expected.insert(database, marker);
        }
        has_succeeded
    }

    /// Sets the size, or deletes the group with `None`. The user gives up volumes only on the
    /// machines that the warning names, and only if those exceed a lower size.
    pub fn resize(&mut self, size: Option<usize>) {
        self.oracle.tell(&size.map_or("the user deletes the group".to_owned(), |size| format!("the user sets the size to {size}")));
        let (shown, wanted) = (self.shown_holders(), size.unwrap_or(0));
        if (size.is_none() || wanted < self.user.size) && shown.len() > wanted {
            let disks = self.disks.iter().filter(|(name, _)| shown.contains(name));
            let volumes = disks.flat_map(|(name, disk)| disk.folders().into_iter().map(|folder| (name.clone(), folder.volume)));
            self.oracle.give_up(shown.len() - wanted, volumes);
        } else if wanted > self.user.size {
            self.oracle.take_back(wanted - self.user.size);
        }
        self.user.size = wanted;
        match size {
            Some(size) => self.records.resize(&self.key, size as i64),
            None => self.records.delete(&self.key),
        }
    }

    /// The machines that a warning would name.
    pub fn shown_holders(&self) -> Vec<String> {
        group_volumes::entries(&self.status().conditions, HOLDS_VOLUMES).map(|entry| entry.split(' ').next().unwrap().to_owned()).collect()
    }

    pub fn roll(&mut self, starts: bool) {
        self.oracle.tell(if starts { "the user starts a roll" } else { "the user cancels any roll" });
        self.records.edit(&self.key, |group| {
            let value = if starts { roll::request(group) } else { String::new() };
            group.metadata.annotations.get_or_insert_default().insert(wheelhouse_kinds::fleet::annotations::ROLL.key.to_owned(), value);
        });
    }

    pub fn set_budget(&mut self, allows: bool) {
        self.oracle.tell(if allows { "the budget allows evictions" } else { "the budget allows no eviction" });
        let budget = BudgetSeen { namespace: BUDGET.into(), name: BUDGET.into(), allowed: if allows { 1000 } else { 0 }, ..BudgetSeen::default() };
        self.seen.change(|state| state.budgets = vec![budget]);
    }

    pub async fn delete_node(&mut self, name: &str) {
        if self.seen.change(|state| state.nodes.remove(name)).is_some() {
            self.oracle.tell(&format!("the user deletes the Node {name}"));
            if self.shown_holders().iter().all(|holder| holder != name) {
                self.oracle.unlisted_node_deleted(name);
            }
            self.plane.delete(&format!("/api/v1/nodes/{name}"), None).await;
            settle().await;
        }
    }

    /// Moves a machine to the clone, which the first move creates, or back to the original.
    pub async fn move_machine(&mut self, name: &str) {
        if self.clone.is_none() {
            self.oracle.tell("the user clones the cluster");
            self.clone = Some((self.plane.cloned().await, Pods::default()));
            settle().await;
        }
        let disk = self.disks.get_mut(name).unwrap();
        let plane: &ControlPlane = if disk.is_in(&self.plane) { &self.clone.as_ref().unwrap().0 } else { &self.plane };
        self.oracle.tell(&format!("{name} joins {}", plane.id));
        disk.join(plane);
    }

    pub async fn delete_in_clone(&mut self, database: &str) {
        let Some((clone, _)) = &self.clone else { return };
        if clone.view().get::<Namespace>("", database).is_some_and(|namespace| namespace.metadata.deletion_timestamp.is_none()) {
            self.oracle.tell(&format!("the user deletes the clone's namespace {database}"));
            clone.delete(&format!("/api/v1/namespaces/{database}"), None).await;
            settle().await;
        }
    }
}
