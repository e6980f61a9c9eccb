//! Applies steps to objects, and plays the hosts, the clusters' leaders, their agents and their node groups.
//!
//! A cluster is decided only when it changes or its timer is due, as in the driver.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde_json::{Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::cluster::settings;
use wheelhouse_kinds::fleet::cluster::unattended::Author;
use wheelhouse_kinds::fleet::host::capabilities;
use wheelhouse_kinds::fleet::{API_VERSION, Cluster, SYSTEM_NAMESPACE, annotations};
use wheelhouse_kinds::time::api_time;
use wheelhouse_kinds::view::{Key, Record, View};
use wheelhouse_meta::patch::merge_value;
use wheelhouse_tenant_types::agent_offer::{self, Offer, WindowOrder};
use wheelhouse_tenant_types::agent_protocol::{AgentNode, PROGRESS_KEY, Progress, Report, Request};
use wheelhouse_tenant_types::consent::INVENTORY;
use wheelhouse_tenant_types::maintenance_plan::{self, LAUNCHED, REPLACE_OLD, RUN, UPGRADE_DUE};
use wheelhouse_tenant_types::{MaintenanceTask, TaskName};

use super::super::window::{self, Seen};
use super::super::{Write, changed_offer, stored_offer};
use crate::names::{CLUSTERS, CONFIG_MAPS, HOSTS, NODE_GROUPS, NOTIFICATIONS};
use crate::notifications::object_name;
use crate::testing::put;

pub const HOUR: i64 = 3600;
pub const DAY: i64 = 86_400;

const NAMESPACE: &str = "tenant-t";
const HOST_NAMES: [&str; 3] = ["host-a", "host-b", "host-c"];

/// How long an agent's trial or a machine's replacement takes.
const STEP_SECONDS: i64 = 60;

/// The machine with this ordinal holds a volume.
pub const HOLDER: i64 = 1;

pub fn at(time: &str) -> i64 {
    time.parse::<jiff::Timestamp>().unwrap().as_second()
}

pub fn key(name: &str) -> Key {
    Key::new(NAMESPACE, name)
}

/// Something that a window began.
#[derive(Debug)]
pub struct Began {
    pub cluster: String,
    pub at: i64,
    pub message: String,
}

pub struct Tenant {
    object: Value,
    group: Value,
    pub nodes: Vec<AgentNode>,
    progress: Progress,
    /// By ordinal.
    pub launched: BTreeMap<i64, i64>,
    /// When its upgrade was announced.
    pub announced: Option<i64>,
    timer: Option<i64>,
    /// When its leader or its group's controller has finished the present step.
    busy_until: Option<i64>,
}

#[derive(Default)]
pub struct Site {
    pub now: i64,
    pub view: View,
    pub tenants: BTreeMap<String, Tenant>,
    /// No leader decides: the service is down, or runs a build without windows.
    pub is_off: bool,
    pub bad_versions: BTreeSet<String>,
    /// The clusters whose check blocks an upgrade.
    pub blocked: BTreeSet<String>,
    pub acts: Vec<Began>,
    /// The starts of trials and replacements.
    pub disturbances: Vec<Began>,
    pub trials: usize,
    pub replacements: usize,
}

impl Site {
    pub fn new(now: i64) -> Self {
        let mut site = Self { now, ..Self::default() };
        site.release("0.5.0");
        site
    }

    /// `None` is a build that does not report its agents.
    pub fn set_host(&mut self, name: &str, version: Option<&str>) {
        let agents = version.map(|version| json!([{"architecture": "x", "version": version, "sha256": format!("sha of {version}")}]));
        let mut host = json!({"apiVersion": API_VERSION, "kind": "Host", "metadata": {"name": name}, "status": {"incarnation": "i"}});
        annotations::MACHINE.set(&mut host, &json!({"incarnation": "i", "agents": agents}));
        annotations::CAPABILITIES.set(&mut host, capabilities::of_this_build("i").as_str());
        put(&mut self.view, HOSTS, &host);
    }

    pub fn release(&mut self, version: &str) {
        HOST_NAMES.into_iter().for_each(|name| self.set_host(name, Some(version)));
        self.follow_hosts();
    }

    /// The service returns to a release without windows.
    pub fn roll_back_to_old_build(&mut self) {
        HOST_NAMES.into_iter().for_each(|name| self.set_host(name, None));
        self.is_off = true;
    }

    /// A new leader decides every cluster.
    pub fn start(&mut self) {
        self.is_off = false;
        self.tenants.values_mut().for_each(|tenant| tenant.timer = Some(self.now));
    }

    pub fn approve(&mut self) {
        let mut offer = Offer::read(stored_offer(&self.view).as_deref());
        offer.approve();
        self.store_offer(&offer);
    }

    /// With three nodes of 0.5.0, and a group of three new machines.
    pub fn add_cluster(&mut self, name: &str, version: &str, fields: &Value) {
        let ready = json!({"type": "Ready", "status": "True", "reason": "", "message": "", "lastTransitionTime": "1970-01-01T00:00:00Z"});
        let metadata = json!({"name": name, "namespace": NAMESPACE, "uid": format!("uid of {name}")});
        let status = json!({"proven": "1/1", "conditions": [ready]});
        let object = json!({"apiVersion": API_VERSION, "kind": "Cluster", "metadata": metadata, "spec": {"version": version}, "status": status});
        let inventory = json!({"holders": [{"node": format!("n-{HOLDER}"), "volumes": ["pvc-1"]}]}).to_string();
        let metadata = json!({"name": format!("{name}.workers"), "namespace": NAMESPACE, "annotations": {INVENTORY.key: inventory}});
        let group = json!({"apiVersion": API_VERSION, "kind": "NodeGroup", "metadata": metadata, "spec": {"clusterRef": name}});
        let report = Report { architecture: "x".into(), version: "0.5.0".into(), ..Report::default() };
        let nodes = (1..=3).map(|n| AgentNode { name: format!("n-{n}"), is_ready: true, report: Some(report.clone()), request: None }).collect();
        let launched = (1..=3).map(|ordinal| (ordinal, self.now)).collect();
        let tenant = Tenant { object, group, nodes, progress: Progress::default(), launched, announced: None, timer: None, busy_until: None };
        self.tenants.insert(name.to_owned(), tenant);
        self.store_group(name);
        self.set(name, fields);
    }

    /// As the tenant API does.
    pub fn set(&mut self, name: &str, fields: &Value) {
        let mut patch = settings::merge_patch(fields);
        Author::new("acme:ada", "k", Timestamp::from_secs(self.now)).sign(fields, &mut patch);
        self.patch_cluster(name, patch);
    }

    pub fn patch_cluster(&mut self, name: &str, patch: Value) {
        let tenant = self.tenants.get_mut(name).unwrap();
        merge_value(&mut tenant.object, patch);
        tenant.timer = Some(self.now);
        put(&mut self.view, CLUSTERS, &tenant.object);
    }

    pub fn age_machines(&mut self, name: &str, seconds: i64) {
        self.tenants.get_mut(name).unwrap().launched.values_mut().for_each(|launched| *launched -= seconds);
        self.store_group(name);
    }

    pub fn cluster(&self, name: &str) -> Arc<Cluster> {
        self.view.get::<Cluster>(NAMESPACE, name).unwrap()
    }

    pub fn task(&self, cluster: &str, name: TaskName) -> MaintenanceTask {
        RUN.get(&self.cluster(cluster).metadata).unwrap().task(name).unwrap().clone()
    }

    /// The version of every node's agent.
    pub fn agents(&self) -> impl Iterator<Item = &str> {
        self.tenants.values().flat_map(|tenant| &tenant.nodes).map(|node| node.report.as_ref().unwrap().version.as_str())
    }

    pub fn run_until(&mut self, end: i64) {
        self.follow_hosts();
        loop {
            let timers = self.tenants.iter().flat_map(|(name, it)| [(it.busy_until, false, name), (it.timer.filter(|_| !self.is_off), true, name)]);
            let next = timers.filter_map(|(due, decides, name)| Some((due?, decides, name))).min().filter(|(due, ..)| *due <= end);
            let Some((due, decides, name)) = next.map(|(due, decides, name)| (due, decides, name.clone())) else { break };
            self.now = self.now.max(due);
            if decides { self.decide(&name) } else { self.work(&name) }
        }
        self.now = end;
    }

    fn follow_hosts(&mut self) {
        if let Some(offer) = changed_offer(&self.view, Timestamp::from_secs(self.now)).filter(|_| !self.is_off) {
            self.store_offer(&offer);
        }
    }

    fn store_offer(&mut self, offer: &Offer) {
        let body = format!(r#""name":"{}"}},"data":{}}}"#, agent_offer::NAME, offer.config_map(None)["data"]);
        let record = Record::parse(CONFIG_MAPS, Key::new(SYSTEM_NAMESPACE, agent_offer::NAME), "v1", "ConfigMap", 7, body.into()).unwrap();
        self.view.apply(record.reference(), Some(Arc::new(record)));
    }

    fn store_group(&mut self, name: &str) {
        let Tenant { group, launched, .. } = self.tenants.get_mut(name).unwrap();
        let instances: Vec<Value> =
            launched.keys().map(|n| json!({"id": format!("i-{n}"), "node": format!("n-{n}"), "ordinal": n, "state": "Ready"})).collect();
        group["status"] = json!({"instances": instances, "ready": 3, "desired": 3});
        LAUNCHED.set(group, &*launched);
        put(&mut self.view, NODE_GROUPS, group);
    }

    fn decide(&mut self, name: &str) {
        let (now, announce_at) = (Timestamp::from_secs(self.now), self.announce(name));
        let tenant = &self.tenants[name];
        let step = window::decide(&self.view, &key(name), now, None).unwrap_or_else(|_| {
            let progress = serde_json::from_value(json!({"data": {PROGRESS_KEY: json!(tenant.progress).to_string()}})).unwrap();
            window::decide(&self.view, &key(name), now, Some(&Ok(Seen { progress, nodes: tenant.nodes.clone() }))).unwrap()
        });
        assert!(step.again_at.is_none_or(|again| again > now), "{step:?} would spin");
        step.offer.inspect(|offer| self.store_offer(offer));
        self.acts.extend(step.act.map(|act| Began { cluster: name.to_owned(), at: self.now, message: act.message }));
        let tenant = self.tenants.get_mut(name).unwrap();
        tenant.timer = step.again_at.map(Timestamp::as_secs).into_iter().chain(announce_at).min();
        if step.write.is_some() || !step.groups.is_empty() {
            tenant.busy_until = tenant.busy_until.or(Some(self.now));
        }
        for (_, patch) in step.groups {
            merge_value(&mut self.tenants.get_mut(name).unwrap().group, patch);
            self.store_group(name);
        }
        if let Some(Write::Patch(patch)) = step.write {
            self.patch_cluster(name, patch);
        }
    }

    /// Sends the notification if it is due, or returns when it is.
    fn announce(&mut self, name: &str) -> Option<i64> {
        let cluster = self.cluster(name);
        let announcement = maintenance_plan::announcement(&cluster).filter(|_| self.tenants[name].announced.is_none())?;
        if self.now < announcement.at.as_secs() {
            return Some(announcement.at.as_secs());
        }
        self.tenants.get_mut(name).unwrap().announced = Some(self.now);
        let spec = json!({"firing": true, "uid": cluster.uid(), "message": announcement.message, "sentAt": api_time(Timestamp::from_secs(self.now))});
        let metadata = json!({"name": object_name(UPGRADE_DUE, name), "namespace": NAMESPACE});
        put(&mut self.view, NOTIFICATIONS, &json!({"apiVersion": API_VERSION, "kind": "Notification", "metadata": metadata, "spec": spec}));
        None
    }

    /// One step of whatever the cluster has an order for.
    fn work(&mut self, name: &str) {
        if let Some(order) = self.cluster(name).pending_upgrade() {
            let (phase, version) = if self.blocked.contains(name) { ("Failed", &order.from) } else { ("Succeeded", &order.to) };
            let status = json!({"id": order.id, "from": order.from, "to": order.to, "phase": phase});
            self.patch_cluster(name, json!({"spec": {"version": version}, "status": {"upgrade": status}}));
        }
        let began = self.upgrade_an_agent(name).or_else(|| self.replace_a_machine(name));
        self.tenants.get_mut(name).unwrap().busy_until = began.is_some().then_some(self.now + STEP_SECONDS);
        self.disturbances.extend(began.map(|message| Began { cluster: name.to_owned(), at: self.now, message }));
    }

    fn upgrade_an_agent(&mut self, name: &str) -> Option<String> {
        let of_window = WindowOrder::of(&self.cluster(name).settings())?;
        let (order, Tenant { nodes, progress, .. }) = (&of_window.order, self.tenants.get_mut(name).unwrap());
        let build = &order.builds[0];
        for node in nodes.iter_mut().filter(|node| node.upgrading_until().is_some()) {
            let (id, report) = (node.request.as_ref().unwrap().order.clone(), node.report.as_mut().unwrap());
            report.order = id;
            report.failure = self.bad_versions.contains(&build.version).then(|| "exited".to_owned());
            if report.failure.is_none() {
                assert!(report.version < build.version, "{name} goes from {} to {}", report.version, build.version);
                (report.version, report.sha256) = (build.version.clone(), build.sha256.clone());
            }
        }
        if self.now >= order.expires || (progress.order == order.id && progress.finished) {
            return None;
        }
        let failure = nodes.iter().find_map(|node| node.result_of(&order.id)?.failure.clone());
        let next = nodes.iter_mut().find(|node| failure.is_none() && of_window.upgrades(node));
        *progress = Progress { order: order.id.clone(), finished: next.is_none(), failure, ..Progress::default() };
        let node = next?;
        node.request = Some(Request { order: order.id.clone(), deadline: self.now + 2 * STEP_SECONDS, ..Request::default() });
        self.trials += 1;
        Some(format!("tries {} on {}", build.version, node.name))
    }

    fn replace_a_machine(&mut self, name: &str) -> Option<String> {
        let Tenant { group, launched, .. } = self.tenants.get_mut(name).unwrap();
        let order = REPLACE_OLD.get(group).filter(|order| self.now < order.until)?;
        let old = *launched.iter().find(|(ordinal, at)| **ordinal != HOLDER && **at < order.launched_before)?.0;
        launched.insert(launched.keys().max().unwrap() + 1, self.now);
        launched.remove(&old);
        self.replacements += 1;
        self.store_group(name);
        Some(format!("replaces machine {old}"))
    }
}
