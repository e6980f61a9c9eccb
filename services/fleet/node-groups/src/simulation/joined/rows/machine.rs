//! A machine: the agent's real code for volumes on a directory, and stand-ins for its kubelet and its copies.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use http::Method;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::sync::watch;
use wheelhouse_kinds::core::persistentvolume::copies::departure::LEAVING_ANNOTATION;
use wheelhouse_kinds::core::persistentvolume::copies::protocol::{self, RESTORE, Report};
use wheelhouse_kinds::core::persistentvolume::disk::Disk;
use wheelhouse_kinds::core::persistentvolume::node_disk::{Step, request_key};
use wheelhouse_kinds::core::pod::backup::claim_names;
use wheelhouse_kinds::fleet::node_group::NODE_LABEL;
use wheelhouse_meta::object::Object;
use wheelhouse_node::node_disk::NodeDisk;
use wheelhouse_node::volume_owners::Owners;

use super::super::disk::start_agent;
use super::group::NAME;
use super::oracle::{EMPTY, EMPTY_COPY, Oracle, Row};
use super::plane::Plane;
use super::restic::{BYTES, Transfer};

const ROWS_FILE: &str = "rows";

/// What a machine lacks for copies.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Defect {
    NoRestic,
    SmallDisk,
}

pub struct Machine {
    pub name: String,
    pub is_on: bool,
    defect: Option<Defect>,
    directory: TempDir,
    agent: NodeDisk,
    report: watch::Sender<Option<Disk>>,
    uptime_seconds: i64,
    /// The resource version of the Node that the agent has reconciled.
    reconciled: String,
    answered: BTreeMap<String, u64>,
    /// By the uids of their pods, the databases that run and the directories that they have mounted.
    mounts: BTreeMap<String, (String, PathBuf)>,
}

impl Machine {
    pub fn new(name: &str, plane: &Plane, defect: Option<Defect>) -> Self {
        let directory = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).unwrap();
        let agent = start_agent(directory.path(), name, plane.bundle.cluster.as_str(), &plane.client, 0);
        let (report, reconciled, answered, mounts) = Default::default();
        let mut machine = Self { name: name.into(), is_on: true, defect, directory, agent, report, uptime_seconds: 0, reconciled, answered, mounts };
        machine.set_defect(defect);
        machine.run_for(0);
        machine
    }

    pub fn set_defect(&mut self, defect: Option<Defect>) {
        let available_bytes = if defect == Some(Defect::SmallDisk) { BYTES / 2 } else { 1 << 30 };
        let unable = (defect == Some(Defect::NoRestic)).then(|| "restic is not installed".to_owned());
        self.report.send_replace(Some(Disk { capacity_bytes: 1 << 40, available_bytes, unable }));
        self.defect = defect;
        self.reconciled.clear();
    }

    /// Lets time pass, and erases the deleted volumes that are due.
    pub fn run_for(&mut self, seconds: i64) {
        self.uptime_seconds += seconds;
        let agent = start_agent(self.directory.path(), &self.name, &self.agent.cluster, &self.agent.client, self.uptime_seconds);
        self.agent = NodeDisk { report: self.report.subscribe(), ..agent };
        self.reconciled.clear();
    }

    /// Its volumes, live or deleted, each with its newest row.
    pub fn volumes(&self) -> Vec<(String, Row)> {
        let folders = fs::read_dir(&self.agent.root).unwrap().map(Result::unwrap).filter(|entry| entry.file_type().unwrap().is_dir());
        folders.map(|entry| (entry.file_name().to_string_lossy().rsplit('.').next().unwrap().to_owned(), read(&entry.path()))).collect()
    }

    /// What the pod with this uid reads now.
    pub fn read_by(&self, uid: &str) -> Option<Row> {
        self.mounts.get(uid).map(|(_, path)| read(path))
    }

    /// `is_up` is false while its provider has stopped it.
    pub async fn run(&mut self, plane: &Plane, is_up: bool, oracle: &mut Oracle) {
        let is_up = is_up && self.is_on;
        self.report_status(plane, is_up).await;
        if !is_up {
            return self.mounts.clear();
        }
        self.run_pods(plane, oracle).await;
        let Some(mut node) = plane.get(&format!("core/nodes/{}", self.name)) else { return };
        let has_changed = std::mem::replace(&mut self.reconciled, node.resource_version().to_owned()) != self.reconciled;
        let node = serde_json::from_value(node["metadata"].take()).unwrap();
        if has_changed {
            self.agent.reconcile(&node, &[Step::Create, Step::Discard, Step::Delete]).await.unwrap();
        }
        for (volume, order) in protocol::orders(&node) {
            if self.answered.insert(volume.clone(), order) != Some(order) {
                self.copy(plane, &volume, oracle).await;
            }
        }
        for volume in protocol::restores(&node).into_keys() {
            let reply = self.restore(plane, volume, oracle).await.map_or_else(|error| format!("{RESTORE}: {error}"), |()| "created".into());
            plane.send(Method::PATCH, &self.path(), &json!({"metadata": {"annotations": {request_key(volume): reply}}})).await;
        }
    }

    fn path(&self) -> String {
        format!("/api/v1/nodes/{}", self.name)
    }

    /// Also does the node controller's part.
    async fn report_status(&self, plane: &Plane, is_up: bool) {
        let (ready, node) = (if is_up { "True" } else { "Unknown" }, plane.get(&format!("core/nodes/{}", self.name)));
        match node {
            None if is_up => {
                let labels = json!({NODE_LABEL: NAME, "kubernetes.io/hostname": self.name});
                plane.send(Method::POST, "/api/v1/nodes", &json!({"metadata": {"name": self.name, "labels": labels}})).await;
            }
            Some(node) if node["status"]["conditions"][0]["status"] != ready => {}
            _ => return,
        }
        let resources = json!({"cpu": "4", "memory": "8Gi", "pods": "110"});
        let status = json!({"conditions": [{"type": "Ready", "status": ready}], "capacity": resources, "allocatable": resources});
        plane.send(Method::PATCH, &format!("{}/status", self.path()), &json!({"status": status})).await;
        let taints = (!is_up).then(|| json!([{"key": "node.kubernetes.io/unreachable", "effect": "NoSchedule"}]));
        plane.send(Method::PATCH, &self.path(), &json!({"spec": {"taints": taints}})).await;
    }

    /// A database adds a row in each call, also in the one in which it ends.
    async fn run_pods(&mut self, plane: &Plane, oracle: &mut Oracle) {
        let pods: Vec<Value> = plane.list("core/pods").into_iter().filter(|pod| pod["spec"]["nodeName"] == *self.name).collect();
        self.mounts.retain(|uid, _| pods.iter().any(|pod| pod.uid() == uid));
        for pod in pods {
            let (database, path) = (pod.namespace(), format!("/api/v1/namespaces/{}/pods/{}", pod.namespace(), pod.name()));
            if !self.mounts.contains_key(pod.uid())
                && let Some(mounted) = self.mount(plane, &pod).filter(|_| !pod.is_being_deleted())
            {
                oracle.started(database, &self.name, read(&mounted));
                self.mounts.insert(pod.uid().to_owned(), (database.to_owned(), mounted));
                let status = json!({"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]});
                plane.send(Method::PATCH, &format!("{path}/status"), &json!({"status": status})).await;
            }
            if let Some((database, mounted)) = self.mounts.get(pod.uid()).filter(|(_, mounted)| mounted.is_dir()) {
                fs::write(mounted.join(ROWS_FILE), oracle.write(database, read(mounted)).to_string()).unwrap();
            }
            if pod.is_being_deleted() {
                self.mounts.remove(pod.uid());
                plane.send(Method::DELETE, &path, &json!({"gracePeriodSeconds": 0})).await;
            }
        }
    }

    fn mount(&self, plane: &Plane, pod: &Value) -> Option<PathBuf> {
        let claim = plane.get(&format!("core/persistentvolumeclaims/{}/{}", pod.namespace(), claim_names(pod).next()?))?;
        let volume = plane.get(&format!("core/persistentvolumes/{}", claim["spec"]["volumeName"].as_str()?))?;
        let path = PathBuf::from(volume["spec"]["local"]["path"].as_str()?);
        let is_usable = claim["status"]["phase"] == "Bound" && !claim.is_being_deleted() && volume.annotation(LEAVING_ANNOTATION).is_none();
        (is_usable && path.starts_with(&self.agent.root) && path.is_dir()).then_some(path)
    }

    async fn copy(&self, plane: &Plane, volume: &str, oracle: &mut Oracle) {
        let (transfer, path) = (Transfer { client: plane.client_of(&self.name), volume }, self.agent.root.join(volume));
        let Some(ticket) = transfer.begin().await else { return };
        let row = Some(read(&path)).filter(|row| *row != EMPTY).unwrap_or(EMPTY_COPY);
        let result = match self.defect {
            Some(Defect::NoRestic) => Err("restic is not installed".to_owned()),
            Some(Defect::SmallDisk) if !ticket.is_last => Err("the mirror does not fit".to_owned()),
            _ if !path.is_dir() => Err("the directory is missing".to_owned()),
            _ if ticket.is_last && self.mounts.values().any(|(_, mounted)| *mounted == path) => Err("a pod uses the volume".to_owned()),
            _ => transfer.upload(&ticket, row).await,
        };
        let outcome = result.as_ref().map_or_else(|error| format!("fails to copy ({error})"), |_| "copies".to_owned());
        oracle.tell(&format!("{} {outcome} row {row}{}", self.name, if ticket.is_last { ", for the last time" } else { "" }));
        oracle.copied.extend(result.is_ok().then_some(row));
        transfer.end(&Report { order: ticket.order, result }).await;
    }

    async fn restore(&self, plane: &Plane, volume: &str, oracle: &mut Oracle) -> Result<(), String> {
        let path = self.agent.root.join(volume);
        Owners { directory: self.agent.root.clone(), cluster: self.agent.cluster.clone() }.claim(volume).unwrap();
        if path.join(ROWS_FILE).exists() {
            return Ok(());
        }
        self.defect.map_or(Ok(()), |defect| Err(format!("{defect:?}")))?;
        let row = Transfer { client: plane.client_of(&self.name), volume }.download().await?;
        oracle.tell(&format!("{} fills a volume with row {row}", self.name));
        fs::create_dir_all(&path).and_then(|()| fs::write(path.join(ROWS_FILE), row.to_string())).unwrap();
        Ok(())
    }
}

fn read(volume: &Path) -> Row {
    fs::read_to_string(volume.join(ROWS_FILE)).map_or(EMPTY, |text| text.parse().unwrap())
}
