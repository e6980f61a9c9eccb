//! Turns what hosts report into edits, and applies them. The table changes in no other way, so a journal of its edits reproduces it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wheelhouse_base::routes::{HostRoutes, KnownHost};
use wheelhouse_base::{ClusterId, HostName};

use super::{Report, Table};
use crate::changes::{self, Nodes, RoutesChange};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Edit {
    Report(HostName, RoutesChange),
    /// A new host, or new addresses.
    Known(KnownHost),
    /// A host leaves with its report.
    Forgotten(HostName),
}

/// What one line of a stream did to the table.
#[derive(Debug, Default)]
pub(crate) struct Outcome {
    pub edits: Vec<Edit>,
    /// Clusters that lost their last replica.
    pub gone: Vec<ClusterId>,
}

/// A table without its index, as `routes.json` has it.
#[derive(Serialize, Deserialize)]
pub(crate) struct Stored {
    reports: BTreeMap<HostName, Report>,
    hosts: BTreeMap<HostName, KnownHost>,
}

impl From<Stored> for Table {
    fn from(Stored { mut reports, hosts }: Stored) -> Self {
        let mut table = Self { hosts, ..Self::default() };
        for (host, report) in &mut reports {
            report.routes.replicas.sort_by(|a, b| changes::key(a).cmp(&changes::key(b)));
            report.routes.replicas.iter().for_each(|replica| table.index.add(&replica.cluster, host));
        }
        Self { reports, ..table }
    }
}

impl Table {
    pub(crate) fn stored(&self) -> Stored {
        Stored { reports: self.reports.clone(), hosts: self.hosts.clone() }
    }

    /// Takes a host's whole report.
    pub(crate) fn take_report(&mut self, routes: &HostRoutes, nodes: &Nodes) -> Outcome {
        let old = self.report_of(&routes.host.name);
        let change = RoutesChange::between((&old.routes, &old.nodes), (routes, nodes));
        self.hosts_may_differ = true;
        self.take(&routes.host.name, change)
    }

    /// Takes a change. `None` if the table lacks the report of that process, to which the change refers.
    pub(crate) fn take_change(&mut self, host: &HostName, incarnation: &str, change: RoutesChange) -> Option<Outcome> {
        self.reports.get(host).filter(|report| report.routes.incarnation == incarnation)?;
        self.hosts_may_differ |= change.host.is_some() || change.hosts.is_some();
        Some(self.take(host, change))
    }

    fn take(&mut self, host: &HostName, change: RoutesChange) -> Outcome {
        let report = self.report_of(host);
        report.fresh = true;
        report.late = false;
        let mut outcome = Outcome::default();
        if change != RoutesChange::default() {
            self.apply(Edit::Report(host.clone(), change), &mut outcome);
        }
        if std::mem::take(&mut self.hosts_may_differ) {
            self.host_edits(host).into_iter().for_each(|edit| self.apply(edit, &mut outcome));
        }
        outcome
    }

    /// Follows the list of `reporter`. A host that it lacks is forgotten, unless that host's own stream is up.
    fn host_edits(&self, reporter: &HostName) -> Vec<Edit> {
        let Some(Report { routes, .. }) = self.reports.get(reporter) else { return Vec::new() };
        let listed: BTreeMap<_, _> = routes.hosts.iter().chain([&routes.host]).map(|host| (&host.name, host)).collect();
        let new = listed.values().filter(|host| self.hosts.get(&host.name) != Some(**host)).map(|host| Edit::Known((*host).clone()));
        let stays = |name| routes.hosts.is_empty() || listed.contains_key(name) || self.reports.get(name).is_some_and(|report| report.fresh);
        new.chain(self.hosts.keys().filter(|name| !stays(*name)).cloned().map(Edit::Forgotten)).collect()
    }

    pub(crate) fn apply(&mut self, edit: Edit, outcome: &mut Outcome) {
        match &edit {
            Edit::Report(host, change) => {
                let report = self.reports.entry(host.clone()).or_insert_with(|| Report::empty(host));
                change.apply(&mut report.routes, &mut report.nodes);
                for cluster in change.clusters() {
                    if report.replicas_of(cluster).next().is_some() {
                        self.index.add(cluster, host);
                    } else if self.index.remove(cluster, host) {
                        outcome.gone.push(cluster.clone());
                    }
                }
            }
            Edit::Known(host) => drop(self.hosts.insert(host.name.clone(), host.clone())),
            Edit::Forgotten(host) => {
                self.hosts.remove(host);
                let replicas = self.reports.remove(host).into_iter().flat_map(|report| report.routes.replicas);
                outcome.gone.extend(replicas.map(|replica| replica.cluster).filter(|cluster| self.index.remove(cluster, host)));
            }
        }
        outcome.edits.push(edit);
    }

    fn report_of(&mut self, host: &HostName) -> &mut Report {
        self.reports.entry(host.clone()).or_insert_with(|| Report::empty(host))
    }
}

impl Report {
    fn empty(host: &HostName) -> Self {
        let host = KnownHost { name: host.clone(), clients: String::new(), peers: String::new() };
        let routes = HostRoutes { host, incarnation: String::new(), draining: false, replicas: Vec::new(), hosts: Vec::new() };
        Self { routes, nodes: Nodes::new(), fresh: false, late: false }
    }
}
