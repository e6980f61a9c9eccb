//! What a maintenance window does to one cluster. Pure, and not for API users.
//!
//! The fleet carries these plans out, and the tenant API shows the same ones beforehand. Each function
//! for a task returns what it does, or else why it does nothing.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};
use wheelhouse_base::{Timestamp, fnv, rfc3339};
use wheelhouse_kinds::fleet::cluster::settings::table::{AUTO_UPGRADE, MACHINE_MAX_AGE, MAINTENANCE_PAUSED_UNTIL, MAINTENANCE_WINDOW};
use wheelhouse_kinds::fleet::cluster::settings::{AutoUpgrade, Occurrence};
use wheelhouse_kinds::fleet::cluster::upgrade::{self, Direction, Upgrade};
use wheelhouse_kinds::fleet::level::ServiceLevel;
use wheelhouse_kinds::fleet::{Annotation, Cluster, NodeGroup, Notification, annotations};
use wheelhouse_kinds::time::timestamp;
use wheelhouse_schema::Minor;

use crate::agent_offer::{Offer, WindowOrder};
use crate::agent_protocol::AgentNode;
use crate::consent::{self, Inventory};
use crate::{AgentState, MaintenanceRun, MaintenanceTask, TaskName, releases};

pub const RUN: Annotation<Run> = annotations::MAINTENANCE.of();
pub const LAUNCHED: Annotation<BTreeMap<i64, i64>> = annotations::LAUNCHED.of();
pub const REPLACE_OLD: Annotation<ReplaceOld> = annotations::REPLACE_OLD.of();

/// The type of the notification that announces an upgrade.
pub const UPGRADE_DUE: &str = "UpgradeDue";

/// Why no agent is installed while [`agent_offer::common`](crate::agent_offer::common) is unknown.
pub const OFFER_UNKNOWN: &str = "a host is starting, and has not reported its agents yet";

/// How long before an upgrade it is announced.
const NOTICE_SECONDS: i64 = 14 * 86_400;

/// An announcement this soon after the tenant's choice is that choice's echo, and needs no notice.
const ECHO_SECONDS: i64 = 3600;

/// As for an upgrade by hand.
const TRIAL_SECONDS: u32 = 60;

/// Nodes that a message names.
const MAX_NAMED: usize = 5;

/// What one occurrence of a window has done so far. Times are in Unix seconds.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Run {
    pub opens: i64,
    pub starts: i64,
    pub closes: i64,
    pub tasks: Vec<MaintenanceTask>,
    /// The ID of the last order that a task gave.
    pub order: String,
    /// How many nodes or machines that order was for.
    pub count: usize,
    /// The `since` of the offer that no node needs, so that the nodes are read once.
    pub needless_offer: Option<i64>,
}

/// A window's order to a node group. A drain that began before `until` finishes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ReplaceOld {
    pub launched_before: i64,
    pub until: i64,
}

impl Run {
    /// Clusters start at different times in the first half, so that one window of many does not load the hosts at once.
    pub fn of(cluster: &Cluster, Occurrence { opens, closes }: Occurrence) -> Self {
        let half = (closes.since(opens).as_secs() / 2).max(1);
        let delay = Duration::from_secs(fnv::hash64(cluster.cluster_id().as_str().bytes()) % half);
        Self { opens: opens.as_secs(), starts: opens.plus(delay).as_secs(), closes: closes.as_secs(), ..Self::default() }
    }

    pub fn task(&self, name: TaskName) -> Option<&MaintenanceTask> {
        self.tasks.iter().find(|task| task.name == name)
    }

    pub fn set(&mut self, task: MaintenanceTask) {
        self.tasks.retain(|known| known.name != task.name);
        self.tasks.push(task);
        self.tasks.sort_by_key(|task| task.name);
    }

    pub fn shown(self) -> MaintenanceRun {
        let [opens_at, starts_at, closes_at] = [self.opens, self.starts, self.closes].map(|second| rfc3339(Timestamp::from_secs(second)));
        MaintenanceRun { opens_at, starts_at, closes_at, tasks: self.tasks }
    }
}

/// The tasks that the tenant has turned on, in their order. Agents come first, because the next minor may need newer ones.
pub fn chosen(cluster: &Cluster) -> Vec<TaskName> {
    let upgrades = cluster.setting(&AUTO_UPGRADE);
    let all = [
        (TaskName::Agents, upgrades.contains(&AutoUpgrade::Agents)),
        (TaskName::Version, upgrades.contains(&AutoUpgrade::Version)),
        (TaskName::Machines, cluster.setting(&MACHINE_MAX_AGE).is_some()),
    ];
    all.into_iter().filter_map(|(name, is_on)| is_on.then_some(name)).collect()
}

/// The end of a pause that lasts beyond `at`.
pub fn paused_until(cluster: &Cluster, at: Timestamp) -> Option<Timestamp> {
    cluster.setting(&MAINTENANCE_PAUSED_UNTIL).map(|until| Timestamp::from_secs(until.as_second())).filter(|until| at < *until)
}

/// Why the cluster takes no order at `at`.
pub fn obstacle(cluster: &Cluster, at: Timestamp) -> Option<String> {
    if let Some(until) = paused_until(cluster, at) {
        return Some(format!("maintenance is paused until {}", rfc3339(until)));
    }
    let states = [
        (cluster.is_deleting(), "being deleted"),
        (cluster.spec.suspended, "suspended"),
        (cluster.spec.held, "held"),
        (cluster.is_restoring(), "being restored"),
        (!cluster.is_ready(), "not ready"),
    ];
    states.into_iter().find(|(applies, _)| *applies).map(|(_, state)| format!("the cluster is {state}"))
}

/// The offer must have no obstacle.
pub fn agents(offer: &Offer, nodes: &[AgentNode], id: String, closes: Timestamp) -> Result<(WindowOrder, String), String> {
    let order = offer.order(id, TRIAL_SECONDS, closes);
    let is_left = |node: &&AgentNode| !order.upgrades(node) && node.state(&offer.builds).0 != AgentState::Current;
    let left = named(nodes.iter().filter(is_left).map(|node| node.name.as_str()));
    let left = left.map(|names| format!("; it leaves out {names}, as not ready, newer, or upgraded only by hand")).unwrap_or_default();
    match nodes.iter().filter(|node| order.upgrades(node)).count() {
        0 if nodes.is_empty() => Err("the cluster has no nodes".to_owned()),
        0 => Err(format!("no agent needs an upgrade{left}")),
        count => Ok((order, format!("upgrades the agents of {}{left}", counted(count, "node")))),
    }
}

/// An upgrade that the cluster's windows will make.
pub struct Announcement {
    pub from: Minor,
    /// When that minor is deprecated.
    pub due: Timestamp,
    /// When to tell the tenant.
    pub at: Timestamp,
    pub message: String,
}

/// `None` unless the cluster upgrades its version by itself, and has one below the default.
pub fn announcement(cluster: &Cluster) -> Option<Announcement> {
    let from = cluster.minor().filter(|minor| *minor < Minor::FOR_NEW_CLUSTERS && chosen(cluster).contains(&TaskName::Version))?;
    cluster.setting(&MAINTENANCE_WINDOW)?;
    let (day, name) = (releases::deprecated_on(from), cluster.name());
    let due = TimeZone::UTC.to_timestamp(day.at(0, 0, 0, 0)).ok()?.as_second();
    let message = format!(
        "Kubernetes {from} is deprecated from {day} on, so a maintenance window will upgrade cluster {name} to {}; \
         `wheelhouse cluster upgrade {name} --dry-run` checks it, and `wheelhouse cluster maintenance {name}` shows when",
        from.next()?
    );
    Some(Announcement { from, due: Timestamp::from_secs(due), at: Timestamp::from_secs(due - NOTICE_SECONDS), message })
}

/// `notice` is the cluster's notification of the type [`UPGRADE_DUE`]. A preview passes the window's start as `at`.
pub fn version(
    cluster: &Cluster,
    notice: Option<&Notification>,
    level: ServiceLevel,
    id: &str,
    [now, at]: [Timestamp; 2],
) -> Result<Upgrade, String> {
    let announced = announcement(cluster).ok_or_else(|| format!("{} is not below the default version", cluster.spec.version))?;
    if at < announced.due {
        return Err(format!("{} is supported until {}", announced.from, releases::deprecated_on(announced.from)));
    }
    let notice = notice.map(|notice| &notice.spec).filter(|spec| spec.firing && spec.message == announced.message && spec.uid == cluster.uid());
    let sent = notice.and_then(|spec| spec.sent_at.as_ref()).map(timestamp);
    if sent.is_none() && at == now {
        return Err("the upgrade is being announced".to_owned());
    }
    // A new release can lower a minor below the default long after its deprecation.
    let told = sent.unwrap_or(now.max(announced.at)).as_secs();
    let is_echo = cluster.author_of(&AUTO_UPGRADE.setting).is_some_and(|author| told - author.at < ECHO_SECONDS);
    let earliest = Timestamp::from_secs(if is_echo { told } else { told + NOTICE_SECONDS - ECHO_SECONDS });
    if at < earliest {
        return Err(format!("the upgrade is announced 14 days ahead, and starts after {}", rfc3339(earliest)));
    }
    if cluster.pending_upgrade().is_some() {
        return Err("another change of version is running".to_owned());
    }
    upgrade::decide(cluster, Direction::Upgrade(None), false, id, level, at).map_err(|refusal| refusal.to_string())
}

pub fn describe_upgrade(order: &Upgrade) -> String {
    format!("upgrades the cluster from {} to {}, unless its check blocks that", order.from, order.to)
}

/// The machines of a cluster's groups that are too old.
#[derive(Debug, Default)]
pub struct OldMachines {
    /// The groups that have one to replace.
    pub groups: Vec<String>,
    pub replaceable: usize,
    /// The nodes that stay for their volumes.
    kept: Vec<String>,
    /// The groups whose controller does not report ages.
    unknown: Vec<String>,
}

/// Machines launched before this second are too old for the window that opens at `opens`.
pub fn launched_before(cluster: &Cluster, opens: i64) -> Option<i64> {
    Some(opens.saturating_sub_unsigned(cluster.setting(&MACHINE_MAX_AGE)?.as_secs()))
}

impl OldMachines {
    pub fn find<'a>(groups: impl IntoIterator<Item = &'a NodeGroup>, launched_before: i64) -> Self {
        let mut old = Self::default();
        for group in groups.into_iter().filter(|group| !group.is_deleting()) {
            let machines = || group.status.iter().flat_map(|status| &status.instances).filter(|machine| machine.state != "Terminating");
            let Some(launched) = LAUNCHED.get(&group.metadata) else {
                old.unknown.extend(machines().next().map(|_| group.group_name().to_owned()));
                continue;
            };
            let holders = Inventory::of(group).unwrap_or_default().holders;
            let aged = machines().filter(|machine| launched.get(&machine.ordinal).is_some_and(|at| *at < launched_before));
            let (kept, replaceable): (Vec<_>, Vec<_>) = aged.partition(|machine| consent::find(&holders, &machine.node).is_some());
            old.kept.extend(kept.into_iter().map(|machine| machine.node.clone()));
            old.groups.extend((!replaceable.is_empty()).then(|| group.name().to_owned()));
            old.replaceable += replaceable.len();
        }
        old
    }

    pub fn plan(&self) -> Result<String, String> {
        match self.replaceable {
            0 if self.remarks().is_empty() => Err("no machine is too old".to_owned()),
            0 => Err(format!("no machine can be replaced{}", self.remarks())),
            count => Ok(format!("replaces {}{}", counted(count, "old machine"), self.remarks())),
        }
    }

    /// What stays although it may be too old, to append to a message.
    pub fn remarks(&self) -> String {
        let kept = named(self.kept.iter().map(String::as_str)).map(|names| format!("; too old, but kept for their volumes: {names}"));
        let unknown = named(self.unknown.iter().map(String::as_str)).map(|names| format!("; the providers of these groups report no ages: {names}"));
        kept.into_iter().chain(unknown).collect()
    }
}

/// `1 node` or `2 nodes`.
pub fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// `None` for no names.
fn named<'a>(mut names: impl Iterator<Item = &'a str>) -> Option<String> {
    let first = names.by_ref().take(MAX_NAMED).collect::<Vec<_>>().join(", ");
    match names.count() {
        0 => Some(first).filter(|first| !first.is_empty()),
        more => Some(format!("{first} and {more} more")),
    }
}
