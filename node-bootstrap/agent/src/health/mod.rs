//! Tries what a pod needs, and says on the Node what fails.
//!
//! ```text
//! every 5 s, from a namespace that is attached like a pod    a name, a Service, a pod ──▶ NotReady, NetworkUnavailable
//!                                                            another node ──────────────▶ NetworkDegraded
//!                                                            each other node in turn ───▶ PeersUnreachable
//! at the start, when a pod's fails or stalls, every 15 min   a sandbox ─────────────────▶ NetworkUnavailable; NotReady only if no pod runs
//! ```
//!
//! Only a fault of this machine makes the node NotReady, which in the end evicts its pods. A failure therefore counts only once it has lasted, and
//! while the control plane serves what the check depends on. Another CNI plugin's network is that plugin's to check.

mod neighbours;
mod peers;
mod pods;
mod streak;

use std::fs::File;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::Instant;
use wheelhouse_client::Client;
use wheelhouse_cni::daemon::Report;
use wheelhouse_kubelet::Kubelet;
use wheelhouse_kubelet::node::pod_check::{Outcome, PodCheck};
use wheelhouse_net::MissingFeature;
use wheelhouse_tenant_types::mesh::MESH_FAULT;
use wheelhouse_tunnel::API_PORT;

use self::neighbours::Neighbours;
use self::pods::{Pods, Verdict};
use crate::conditions::{DEGRADED, Finding, PEERS, UNAVAILABLE};
use crate::layout::{Layout, NodeFile};
use crate::pod_probe::PodProbe;
use crate::{changes, ports};

const PERIOD: Duration = Duration::from_secs(5);
/// Until there is a verdict, the node may be waiting for it to become Ready.
const STARTING_PERIOD: Duration = Duration::from_millis(500);
/// For writing the condition before the agent exits.
const LAST_WORDS: Duration = Duration::from_secs(5);
/// In a large cluster, more would not fit into a condition.
const MAX_CONFLICTS: usize = 3;
const CHECK_FAILED: &str = "PodCheckFailed";

/// What the checks need of the running node.
pub struct Health<'a> {
    pub layout: &'a Layout,
    pub file: &'a NodeFile,
    pub client: &'a Client,
    pub probe: PodProbe<'a>,
    /// `None` with the stock kubelet, whose readiness the agent cannot change.
    pub kubelet: Option<&'a Kubelet>,
    pub report: watch::Receiver<Report>,
    pub missing: Vec<MissingFeature>,
    /// Whether the agent has got the port of the in-cluster API address.
    pub serves_api: watch::Receiver<bool>,
}

impl Health<'_> {
    /// Never returns.
    pub async fn run(self) {
        let (degraded, unavailable) = (watch::Sender::new(None), watch::Sender::new(None));
        let (unreachable, namespace) = (watch::Sender::new(None), watch::Sender::new(None));
        tokio::join!(
            DEGRADED.keep(self.client, &self.file.node_name, degraded.subscribe()),
            UNAVAILABLE.keep(self.client, &self.file.node_name, unavailable.subscribe()),
            PEERS.keep(self.client, &self.file.node_name, unreachable.subscribe()),
            peers::check(&self.file.node_name, &self.report, &namespace, |findings| publish(&unreachable, findings)),
            self.check(&degraded, &unavailable, &namespace),
        );
    }

    async fn check(
        &self,
        degraded: &watch::Sender<Option<Vec<Finding>>>,
        unavailable: &watch::Sender<Option<Vec<Finding>>>,
        namespace: &watch::Sender<Option<Arc<File>>>,
    ) {
        let (mut pods, mut neighbours) = (Pods::new(self), Neighbours::new(self.client));
        let (mut reports, started) = (self.report.clone(), Instant::now());
        let has_network = self.layout.attaches_pods(self.file);
        if has_network {
            self.probe.clean().await;
        }
        loop {
            let report = reports.borrow_and_update().clone();
            let verdict = if has_network { pods.check(&report).await } else { Some(Verdict::Work) };
            let verdict = match (verdict, &report.refusal) {
                (Some(Verdict::Work), Some(refusal)) => Some(Verdict::CannotStart(refusal.clone())),
                (verdict, _) => verdict,
            };
            namespace.send_replace(pods.working_namespace());
            let mut findings = self.static_findings(&report, started);
            if let Some(verdict) = verdict {
                self.announce(verdict, unavailable);
            }
            findings.extend(neighbours.check(pods.working_namespace(), &report.neighbours).await);
            findings.extend(pods.omission().map(|error| Finding {
                reason: "CheckSkipped",
                message: format!("connections between this node's pods are not checked: {error:#}"),
            }));
            publish(degraded, findings);
            let changed = async { reports.wait_for(|new| *new != report).await.is_ok() || std::future::pending().await };
            let period = if unavailable.borrow().is_some() { PERIOD } else { STARTING_PERIOD };
            if !pods.is_waiting() {
                let _ = tokio::time::timeout(period, changed).await;
            }
        }
    }

    fn announce(&self, verdict: Verdict, unavailable: &watch::Sender<Option<Vec<Finding>>>) {
        let (outcome, message) = match verdict {
            Verdict::Work => (Outcome::Passed, None),
            Verdict::CannotStart(message) => (Outcome::Passed, Some(message)),
            Verdict::Fail(message) => (Outcome::Failed(message.clone()), Some(message)),
        };
        publish(unavailable, message.map(|message| Finding { reason: CHECK_FAILED, message }).into_iter().collect());
        if let Some(kubelet) = self.kubelet {
            kubelet.pod_check.set(outcome);
        }
    }

    /// What needs no packet to be known.
    fn static_findings(&self, report: &Report, started: Instant) -> Vec<Finding> {
        // First, because the condition has the reason of its first finding, by which `wheelhouse cluster paths` selects it.
        let mesh = report.mesh_faults.iter().map(|fault| Finding { reason: MESH_FAULT, message: fault.clone() });
        let mut findings: Vec<Finding> = mesh.chain(self.missing.iter().map(Finding::from)).collect();
        let mut add = |reason, message| findings.push(Finding { reason, message });
        for conflict in report.conflicts.iter().take(MAX_CONFLICTS) {
            add("RouteConflict", format!("{conflict}, which keeps those addresses"));
        }
        for missing in changes::missing_addresses(self.file) {
            add("AddressMissing", format!("{missing}; join again with one that it has"));
        }
        if !*self.serves_api.borrow()
            && started.elapsed() > PERIOD
            && let Some(holder) = ports::holder(API_PORT)
        {
            add("PortInUse", format!("pods cannot reach the API server, because {holder} has port {API_PORT} on all addresses"));
        }
        findings
    }
}

fn publish(condition: &watch::Sender<Option<Vec<Finding>>>, findings: Vec<Finding>) {
    if condition.borrow().as_ref() != Some(&findings) {
        findings.iter().for_each(|finding| tracing::error!(reason = finding.reason, cause = finding.message, "the node has a fault"));
        condition.send_replace(Some(findings));
    }
}

/// Names a part that has failed for good. The unit restarts the agent often enough to renew the Lease, so the Node would otherwise stay Ready.
pub async fn report_failure(client: &Client, node_name: &str, pod_check: Option<&PodCheck>, message: String) {
    if let Some(pod_check) = pod_check {
        pod_check.set(Outcome::Failed(message.clone()));
    }
    let (_, findings) = watch::channel(Some(vec![Finding { reason: CHECK_FAILED, message }]));
    let _ = tokio::time::timeout(LAST_WORDS, UNAVAILABLE.keep(client, node_name, findings)).await;
}
