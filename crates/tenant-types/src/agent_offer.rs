//! Which agents maintenance windows may install. Pure, and not for API users.
//!
//! ```text
//! all hosts offer a build ─▶ three days ─▶ one cluster tries it ─▶ one more at once for each that has passed
//!                                                 └─ a failure ─▶ held until the operator approves it
//! ```
//!
//! The record is a ConfigMap of the system cluster. Times are in Unix seconds.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::ConfigMap;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wheelhouse_base::release::Release;
use wheelhouse_base::{Timestamp, rfc3339};
use wheelhouse_kinds::fleet::cluster::settings::{ClusterSettings, Record, Typed, table};
use wheelhouse_kinds::fleet::{Annotation, Host, annotations};

use crate::agent_protocol::{AgentNode, Order};
use crate::{AgentBuild, AgentState};

/// The ConfigMap in the system namespace.
pub const NAME: &str = "agent-offer";
const DATA_KEY: &str = "offer";

/// Tenants who upgrade by hand try a build for this long first.
const SETTLING_SECONDS: i64 = 3 * 86_400;

/// A first wave has ended by then, so a longer upgrade no longer holds up other clusters.
const TRIAL_SECONDS: i64 = 1800;
/// Longer than any window. An entry that old belongs to a cluster that was deleted.
const ABANDONED_SECONDS: i64 = 2 * 86_400;
const MAX_AT_ONCE: usize = 50;

/// An order names the later ones, and must fit a setting.
const MAX_HISTORY: usize = 16;
const MAX_FAILURES: usize = 64;

/// The part of a host's heartbeat that is read here.
#[derive(Clone, Serialize, Deserialize)]
struct Heartbeat {
    incarnation: String,
    agents: Vec<AgentBuild>,
}

const HEARTBEAT: Annotation<Heartbeat> = annotations::MACHINE.of();

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Offer {
    /// What all hosts offer.
    pub builds: Vec<AgentBuild>,
    pub since: i64,
    /// The operator has ended the three days.
    pub is_approved: bool,
    /// The clusters in which these builds have passed.
    pub passed: usize,
    /// When each running upgrade began, by the cluster's ID.
    trying: BTreeMap<String, i64>,
    failures: Vec<Failure>,
    /// Clusters whose failure the operator has seen. A tenant can fake one, and must not hold up the others again.
    excused: BTreeSet<String>,
    /// In the order of their first offer.
    history: Vec<AgentBuild>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Failure {
    /// The cluster's ID.
    pub cluster: String,
    pub message: String,
    digests: Vec<String>,
}

/// The builds that all hosts offer. `None` while a host has not reported them.
pub fn common<'a>(hosts: impl IntoIterator<Item = &'a Host>) -> Option<Vec<AgentBuild>> {
    let reported = hosts.into_iter().filter_map(|host| {
        let incarnation = &host.status.as_ref()?.incarnation;
        Some(HEARTBEAT.get(&host.metadata).filter(|heartbeat| heartbeat.incarnation == *incarnation).map(|heartbeat| heartbeat.agents))
    });
    let offers: Vec<Vec<AgentBuild>> = reported.collect::<Option<_>>()?;
    offers.into_iter().reduce(|common, other| common.into_iter().filter(|build| other.contains(build)).collect())
}

impl Offer {
    pub fn read(stored: Option<&ConfigMap>) -> Self {
        stored.and_then(|map| serde_json::from_str(map.data.as_ref()?.get(DATA_KEY)?).ok()).unwrap_or_default()
    }

    /// The object to write. The write conflicts if `old` has changed.
    pub fn config_map(&self, old: Option<&ConfigMap>) -> Value {
        let metadata = json!({"name": NAME, "resourceVersion": old.and_then(|old| old.metadata.resource_version.as_ref())});
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {DATA_KEY: json!(self).to_string()}})
    }

    /// Starts again if the hosts offer other builds. Failures stay, so a build that returns is still held.
    #[must_use]
    pub fn following(mut self, builds: Vec<AgentBuild>, now: Timestamp) -> Self {
        // A clock that was ahead must not hold the builds back for as long.
        self.since = self.since.min(now.as_secs());
        if builds == self.builds {
            return self;
        }
        let mut history = self.history;
        for build in &builds {
            if history.iter().all(|known| known.sha256 != build.sha256) {
                history.push(build.clone());
            }
        }
        history.drain(..history.len().saturating_sub(MAX_HISTORY));
        Self { builds, since: now.as_secs(), failures: self.failures, history, ..Self::default() }
    }

    /// The failures that hold the present builds back.
    pub fn holds(&self) -> impl Iterator<Item = &Failure> {
        self.failures.iter().filter(|failure| self.builds.iter().any(|build| failure.digests.contains(&build.sha256)))
    }

    /// Why a window at `at` installs nothing. Tenants read it, so it names no other cluster.
    pub fn obstacle(&self, at: Timestamp) -> Option<String> {
        let settled = Timestamp::from_secs(self.since + SETTLING_SECONDS);
        if self.builds.is_empty() {
            Some("the hosts offer no common agent".to_owned())
        } else if self.holds().next().is_some() {
            Some("the offered agent has failed in a cluster, and is held until the operator has looked".to_owned())
        } else {
            (!self.is_approved && at < settled).then(|| format!("the offered agent is new, and windows install it from {} on", rfc3339(settled)))
        }
    }

    /// Lifts the holds, and ends the three days.
    pub fn approve(&mut self) {
        let held: Vec<Failure> = self.holds().cloned().collect();
        self.failures.retain(|failure| !held.contains(failure));
        self.excused.extend(held.into_iter().map(|failure| failure.cluster));
        self.is_approved = true;
    }

    /// Whether the cluster may start its upgrade now.
    pub fn has_turn(&self, cluster: &str, now: Timestamp) -> bool {
        let others = self.trying.iter().filter(|(id, since)| *id != cluster && (0..TRIAL_SECONDS).contains(&(now.as_secs() - **since)));
        others.count() <= self.passed.min(MAX_AT_ONCE - 1)
    }

    pub fn begin(&mut self, cluster: &str, now: Timestamp) {
        self.trying.retain(|_, since| now.as_secs().abs_diff(*since) < ABANDONED_SECONDS.unsigned_abs());
        self.trying.insert(cluster.to_owned(), now.as_secs());
    }

    /// Ends the cluster's turn. Doing so twice counts once.
    pub fn end(&mut self, cluster: &str, has_passed: bool) {
        self.passed += usize::from(self.trying.remove(cluster).is_some() && has_passed);
    }

    /// Holds `builds` back.
    pub fn fail(&mut self, cluster: &str, builds: &[AgentBuild], message: &str) {
        self.end(cluster, false);
        let digests = builds.iter().map(|build| build.sha256.clone()).collect();
        let failure = Failure { cluster: cluster.to_owned(), message: message.to_owned(), digests };
        if !self.excused.contains(cluster) && !self.failures.contains(&failure) {
            self.failures.push(failure);
            self.failures.drain(..self.failures.len().saturating_sub(MAX_FAILURES));
        }
    }

    /// An order of the present builds.
    pub fn order(&self, id: String, trial_seconds: u32, expires: Timestamp) -> WindowOrder {
        let later = self.builds.iter().flat_map(|build| {
            let after = self.history.iter().skip_while(|known| known.sha256 != build.sha256).skip(1);
            after.filter(|known| known.architecture == build.architecture)
        });
        let newer = later.flat_map(|build| [build.sha256.clone(), build.version.clone()]).filter(|name| !name.is_empty()).collect();
        WindowOrder { order: Order { id, builds: self.builds.clone(), trial_seconds, expires: expires.as_secs() }, newer }
    }
}

/// An [`Order`] of a maintenance window, which never downgrades an agent.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct WindowOrder {
    #[serde(flatten)]
    pub order: Order,
    /// The digests and versions of the builds that were offered after the ordered ones. An order by hand lacks the field.
    newer: BTreeSet<String>,
}

impl WindowOrder {
    pub const SETTING: Typed<Record<Self>> = Typed::new(table::AGENT_UPGRADE);

    pub fn of(settings: &ClusterSettings) -> Option<Self> {
        settings.read(&Self::SETTING).0
    }

    /// Whether the node's agent is newer than the ordered one, as after a rollback of the service.
    pub fn spares(&self, node: &AgentNode) -> bool {
        let Some((report, build)) = node.report.as_ref().and_then(|report| Some((report, report.build_in(&self.order.builds)?))) else {
            return false;
        };
        let is_later_release = Release::parse(&report.version).zip(Release::parse(&build.version)).is_some_and(|(has, ordered)| has > ordered);
        let is_later_version = report.version != build.version && self.newer.contains(&report.version);
        report.order != self.order.id && (is_later_release || is_later_version || self.newer.contains(&report.sha256))
    }

    pub fn upgrades(&self, node: &AgentNode) -> bool {
        node.is_ready && matches!(node.state(&self.order.builds).0, AgentState::Outdated | AgentState::Unchecked) && !self.spares(node)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::agent_protocol::Report;

    const DAY: i64 = 86_400;

    fn builds(version: &str) -> Vec<AgentBuild> {
        vec![AgentBuild { architecture: "x".into(), sha256: format!("sha of {version}"), version: version.into(), glibc: String::new() }]
    }

    fn offer_of(versions: &[&str]) -> Offer {
        versions.iter().fold(Offer::default(), |offer, version| offer.following(builds(version), Timestamp::default()))
    }

    fn is_open(offer: &Offer, day: i64) -> bool {
        offer.obstacle(Timestamp::from_secs(day * DAY)).is_none()
    }

    #[test]
    fn one_host_without_the_build_withdraws_it_and_a_starting_host_makes_it_unknown() {
        let host = |agents: Value, reporter: &str| -> Host {
            let heartbeat = json!({"incarnation": reporter, "agents": agents}).to_string();
            serde_json::from_value(json!({"metadata": {"annotations": {HEARTBEAT.key: heartbeat}}, "status": {"incarnation": "now"}})).unwrap()
        };
        let with = |other: Host| common(&[host(json!(builds("1")), "now"), Host::default(), other]);
        assert_eq!(with(host(json!(builds("1")), "now")), Some(builds("1")));
        assert_eq!(with(host(json!(builds("2")), "now")), Some(Vec::new()));
        assert_eq!([with(host(json!(builds("1")), "before")), with(host(Value::Null, "now"))], [None, None]);
    }

    #[test]
    fn build_waits_three_days_and_a_failed_one_waits_for_the_operator_also_after_it_returns() {
        let mut offer = offer_of(&["1"]);
        assert_eq!([2, 3].map(|day| is_open(&offer, day)), [false, true]);
        offer.fail("c-1", &builds("1"), "node a: exited");
        let other = offer.following(builds("2"), Timestamp::default());
        assert!(is_open(&other, 3));
        let mut offer = other.following(builds("1"), Timestamp::default());
        assert!(!is_open(&offer, 30));
        offer.approve();
        offer.fail("c-1", &builds("1"), "node a: exited");
        assert!(is_open(&offer, 0), "the same cluster does not hold it again");
        offer.fail("c-2", &builds("1"), "node b: exited");
        assert!(!is_open(&offer, 30));
    }

    #[test]
    fn one_cluster_goes_first_and_each_that_passes_admits_one_more() {
        let (mut offer, now) = (offer_of(&["1"]), Timestamp::default());
        offer.begin("a", now);
        assert_eq!([offer.has_turn("a", now), offer.has_turn("b", now), offer.has_turn("b", Timestamp::from_secs(1800))], [true, false, true]);
        offer.end("a", true);
        offer.end("a", true);
        offer.begin("b", now);
        assert!(offer.has_turn("c", now));
        offer.begin("c", now);
        assert!(!offer.has_turn("d", now));
    }

    #[test]
    fn after_a_rollback_newer_agents_are_spared_by_release_version_or_digest() {
        let order = offer_of(&["0.4.0", "0.5.0 (commit a)", "0.5.0 (commit b)", "0.5.0 (commit a)"]).order("o".into(), 60, Timestamp::default());
        let upgrades = |(version, sha256): (&str, &str)| {
            let report = Report { architecture: "x".into(), version: version.into(), sha256: sha256.into(), ..Report::default() };
            order.upgrades(&AgentNode { is_ready: true, report: Some(report), ..AgentNode::default() })
        };
        assert_eq!([("0.4.0", ""), ("0.5.0 (commit 0)", "")].map(upgrades), [true; 2]);
        assert_eq!([("0.5.0 (commit a)", ""), ("0.5.0 (commit b)", ""), ("0.10.0", ""), ("", "sha of 0.5.0 (commit b)")].map(upgrades), [false; 4]);
    }

    #[test]
    fn every_build_reads_a_windows_order_and_one_by_hand_is_not_a_windows() {
        let order = offer_of(&["1"]).order("o".into(), 60, Timestamp::default());
        let stored: ClusterSettings = serde_json::from_value(WindowOrder::SETTING.set_to(&Record(Some(order.clone())))).unwrap();
        assert_eq!((Order::of(&stored), WindowOrder::of(&stored)), (Some(order.order.clone()), Some(order.clone())));
        let by_hand: ClusterSettings = serde_json::from_value(Order::SETTING.set_to(&Record(Some(order.order)))).unwrap();
        assert_eq!(WindowOrder::of(&by_hand), None);
    }
}
