//! Reports the agent's build on its Node, and replaces it when the control plane asks.
//!
//! ```text
//! old build   download, verify, probe, stand-in, record the trial, guard ── exec
//! new build                                                                 └─ works throughout, probe ── keep
//! guard                                  kills the process unless the trial has passed in time
//! installed   at each start: an open trial has failed; exec the build that was kept last
//! ```
//!
//! The installed program is never overwritten, and a build is kept by one atomic write. So after a
//! kill at any step, the unit starts one of the two builds. The way back needs nothing of the new
//! build, except that **it writes no new format during its trial**.

mod builds;
mod download;
pub mod guard;
pub mod launch;
mod pods;

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Node;
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_client::informer::{Objects, Resource, keep};
use wheelhouse_client::{Client, ListOptions, PatchKind};
use wheelhouse_runtime::telemetry;
use wheelhouse_tenant_types::agent_protocol::{AgentNode, REPORT_ANNOTATION, Report, Request, is_sha256, trial_limit_seconds};

use self::builds::{Builds, Trial};
use crate::layout::{Layout, NodeFile};
use crate::pod_probe::{PodProbe, Reached};
use crate::stand_in;

const NODES: Resource = Resource { group: "", version: "v1", plural: "nodes" };
const RETRY: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The agent serves meanwhile, so it can wait for a large cluster's zone to load.
const STAND_IN_TIMEOUT: Duration = Duration::from_secs(30);

pub(crate) fn is_on_trial(layout: &Layout) -> bool {
    launch::open(layout).state.trial.is_some()
}

/// Returns once no build is on trial.
pub async fn trial_ended(layout: &Layout) {
    while is_on_trial(layout) {
        sleep(POLL_INTERVAL).await;
    }
}

pub struct Upgrader<'a> {
    pub layout: &'a Layout,
    pub file: &'a NodeFile,
    pub client: &'a Client,
    pub builds: Builds,
    pub probe: PodProbe<'a>,
}

impl Upgrader<'_> {
    /// Returns the program to execute, once its trial is recorded and guarded. Call it when all
    /// parts have started. `works` is their health. An error says why this build has failed its
    /// trial: the process must exit, and the next start runs the previous build.
    pub async fn run(mut self, works: impl Fn() -> bool) -> Result<PathBuf, String> {
        let (sender, node) = watch::channel(None);
        let own = ListOptions { field_selector: format!("metadata.name={}", self.file.node_name), ..ListOptions::default() };
        let publish = move |nodes: &Objects<Node>| drop(sender.send_replace(nodes.values().next().map(|node| AgentNode::of(node))));
        let informer = keep(self.client.clone(), NODES, own, RETRY, publish);
        tokio::select! {
            _ = informer => std::future::pending().await,
            program = self.serve(node, works) => program,
        }
    }

    async fn serve(&mut self, mut node: watch::Receiver<Option<AgentNode>>, works: impl Fn() -> bool) -> Result<PathBuf, String> {
        if self.builds.state.failure.is_some() {
            self.probe.clean().await;
        }
        self.pass_trial(&node, works).await?;
        loop {
            let current = node.borrow_and_update().clone();
            if let Some(current) = current {
                let is_open = |request: &&Request| request.order != self.builds.state.order && SystemClock.now().as_secs() < request.deadline;
                if let Some(request) = current.request.as_ref().filter(is_open) {
                    match self.prepare(request).await {
                        Ok(Some(program)) => return Ok(program),
                        Ok(None) => self.builds.conclude(&request.order, None),
                        Err(error) => {
                            stand_in::release(self.layout);
                            self.builds.conclude(&request.order, Some(&format!("{error:#}")));
                            // A partial download may be what filled the disk.
                            let _ = self.builds.prune();
                        }
                    }
                }
                self.report(&current).await;
            }
            let _ = tokio::time::timeout(RETRY, node.changed()).await;
        }
    }

    /// Waits until this build has worked for the whole trial without a break, and then probes.
    async fn pass_trial(&mut self, node: &watch::Receiver<Option<AgentNode>>, works: impl Fn() -> bool) -> Result<(), String> {
        let mut since = Instant::now();
        while let Some(trial) = self.builds.state.trial.clone() {
            sleep(POLL_INTERVAL).await;
            let Some(current) = node.borrow().clone().filter(|node| node.is_ready && works()) else {
                since = Instant::now();
                continue;
            };
            self.report(&current).await;
            if since.elapsed().as_secs() >= u64::from(trial.seconds) {
                self.check_pods(&trial).await?;
                match self.builds.keep(trial) {
                    Ok(()) => tracing::info!("this build of the agent has passed its trial"),
                    Err(error) => tracing::warn!(error = format!("{error:#}"), "failed to record the passed trial; retrying"),
                }
            }
        }
        Ok(())
    }

    /// At the end of the trial, when the previous build's stand-in no longer answers for this one.
    async fn check_pods(&mut self, trial: &Trial) -> Result<(), String> {
        let expected = match trial.baseline {
            Some(baseline) => baseline,
            // Another CNI plugin may refuse a sandbox that has no Pod.
            None if self.layout.attaches_pods(self.file) && !self.file.network.no_kube_proxy && self.probe.finds_pods().await => Reached::Service,
            None => Reached::Nothing,
        };
        let Err(fault) = pods::verify(expected, || self.probe.run()).await else { return Ok(()) };
        if let Err(error) = stand_in::start(self.layout).await {
            tracing::warn!(%error, "pods may lack DNS and the API address until the agent runs again");
        }
        let failure = format!("the new agent was withdrawn, because it {fault}");
        self.builds.conclude(&trial.order, Some(&failure));
        Err(failure)
    }

    /// `None` if this is the requested build.
    async fn prepare(&mut self, request: &Request) -> anyhow::Result<Option<PathBuf>> {
        ensure!(!self.file.no_self_upgrade, "the node joined with --no-self-upgrade");
        ensure!(is_sha256(&request.sha256), "the request does not name a SHA-256");
        if self.builds.sha256().is_empty() {
            self.builds.state.installed_sha256 = download::sha256_of(launch::OWN_PROGRAM.into()).await?;
        }
        if self.builds.sha256() == request.sha256 {
            return Ok(None);
        }
        tracing::info!(sha256 = request.sha256, "upgrading the agent");
        self.builds.prune().context("failed to remove earlier builds")?;
        let program = self.builds.program(&request.sha256);
        download::install(self.client, &request.sha256, &program).await?;
        let baseline = pods::baseline(|| self.probe.run()).await;
        stand_in::start_within(self.layout, STAND_IN_TIMEOUT).await?;
        self.builds.state.trial = Some(Trial {
            order: request.order.clone(),
            sha256: request.sha256.clone(),
            seconds: request.trial_seconds,
            deadline: SystemClock.now().as_secs() + i64::from(trial_limit_seconds(request.trial_seconds)),
            process: std::process::id(),
            baseline: Some(baseline),
        });
        self.builds.save()?;
        guard::start(self.layout).context("failed to start the trial's guard")?;
        Ok(Some(program))
    }

    async fn report(&self, node: &AgentNode) {
        let report = Report {
            version: telemetry::version().to_owned(),
            architecture: std::env::consts::ARCH.to_owned(),
            sha256: self.builds.sha256().to_owned(),
            no_self_upgrade: self.file.no_self_upgrade,
            on_trial: self.builds.state.trial.is_some(),
            order: self.builds.state.order.clone(),
            failure: self.builds.state.failure.clone(),
        };
        if node.report.as_ref() == Some(&report) {
            return;
        }
        let patch = json!({"metadata": {"annotations": {REPORT_ANNOTATION: json!(report).to_string()}}});
        if let Err(error) = self.client.api("", "v1", "nodes", "").patch::<Value>(&node.name, "", PatchKind::Merge, "", &patch).await {
            tracing::warn!(%error, "failed to report the agent's build; retrying");
        }
    }
}
