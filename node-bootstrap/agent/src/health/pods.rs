//! The checks that stay on this machine: a name, a Service, another pod and a sandbox.

use std::fs::File;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use serde_json::Value;
use tokio::time::{Instant, timeout};
use wheelhouse_client::ListOptions;
use wheelhouse_cni::daemon::Report;
use wheelhouse_cni::probe::Role;
use wheelhouse_kubelet::cri::SandboxStarts;
use wheelhouse_net::Cidr;

use super::Health;
use super::streak::Streak;
use crate::pod_probe::{Fault, Reached, after};
use crate::warnings;

/// The agent restores deleted rules at once, and a new node loads its Services in this time.
const LASTING: Duration = Duration::from_secs(12);
/// A sandbox costs half a second of processor time.
const SANDBOX_PERIOD: Duration = Duration::from_secs(15 * 60);
/// At least this long between sandboxes on a node whose pods keep failing.
const SANDBOX_PAUSE: Duration = Duration::from_secs(10);
/// How long one round waits for a sandbox. The attempt goes on afterwards, or a slow machine on which pods work would never be Ready.
const SANDBOX_WAIT: Duration = Duration::from_secs(4);
const API_TIMEOUT: Duration = Duration::from_secs(5);

type Attempt<'a> = Pin<Box<dyn Future<Output = Tried> + Send + 'a>>;

/// A sandbox of the check's own.
struct Tried {
    ended: Instant,
    /// The kubelet's sandboxes when it began. It says nothing about those that went wrong later.
    known: SandboxStarts,
    result: Result<(), Fault>,
}

pub enum Verdict {
    Work,
    /// The running pods work, so they must not be evicted.
    CannotStart(String),
    Fail(String),
}

struct Namespaces {
    client: Arc<File>,
    /// An error if it could not be attached, as in a pod CIDR that is full. That is no fault of the running pods.
    server: anyhow::Result<Arc<File>>,
    pod_cidrs: Vec<Cidr>,
}

pub struct Pods<'a> {
    health: &'a Health<'a>,
    namespaces: Option<Namespaces>,
    network_works: bool,
    streak: Streak,
    sandbox: Option<Tried>,
    /// The sandbox that is being tried.
    attempt: Option<Attempt<'a>>,
    has_verdict: bool,
}

impl<'a> Pods<'a> {
    pub fn new(health: &'a Health<'a>) -> Self {
        Self { health, namespaces: None, network_works: false, streak: Streak::default(), sandbox: None, attempt: None, has_verdict: false }
    }

    /// The namespace, if the last check of the network succeeded.
    pub fn working_namespace(&self) -> Option<Arc<File>> {
        self.namespaces.as_ref().filter(|_| self.network_works).map(|namespaces| Arc::clone(&namespaces.client))
    }

    /// Why the connection from pod to pod is not being tried.
    pub fn omission(&self) -> Option<&anyhow::Error> {
        self.namespaces.as_ref()?.server.as_ref().err()
    }

    /// Whether the last round has waited for a sandbox in vain, so that the next needs no pause.
    pub fn is_waiting(&self) -> bool {
        self.attempt.is_some()
    }

    /// `None` if this round proves nothing.
    pub async fn check(&mut self, report: &Report) -> Option<Verdict> {
        // A round that does not go on with the attempt ends it, because it would keep an upgrade's probe from its turn.
        let attempt = self.attempt.take();
        if report.pod_cidrs.is_empty() {
            // The node has no pod CIDR yet, or cannot use it.
            let failure = report.failure.as_ref()?;
            return (self.streak.fail() >= LASTING).then(|| Verdict::Fail(format!("failed to set up the pod network: {failure}")));
        }
        let network = self.check_network(report).await;
        self.network_works = network.is_ok();
        let verdict = match if self.network_works { self.check_sandbox(attempt).await } else { network } {
            Ok(()) => {
                self.streak.reset();
                Verdict::Work
            }
            Err(fault) => self.judge(&fault, report).await?,
        };
        self.has_verdict = true;
        Some(verdict)
    }

    async fn judge(&mut self, fault: &Fault, report: &Report) -> Option<Verdict> {
        let health = self.health;
        let Ok(has_service) = has_api_service(health).await else {
            self.streak.reset();
            return None;
        };
        if fault.reached > Reached::Nothing && !has_service {
            self.streak.reset();
            return Some(Verdict::Work);
        }
        if fault.lacks_zone {
            self.streak.reset();
        }
        if self.streak.fail() < LASTING {
            return None;
        }
        if fault.reached == Reached::Nothing {
            return Some(if health.probe.finds_pods().await { Verdict::CannotStart } else { Verdict::Fail }(fault.to_string()));
        }
        // Their links may be what is broken.
        self.namespaces = None;
        let firewall = tokio::task::spawn_blocking(warnings::running_firewall).await.unwrap_or_default();
        let causes = health.missing.iter().map(ToString::to_string).chain(report.failure.clone()).chain(firewall);
        Some(Verdict::Fail([fault.to_string()].into_iter().chain(causes).collect::<Vec<_>>().join("; ")))
    }

    async fn check_network(&mut self, report: &Report) -> Result<(), Fault> {
        let mut namespaces = match self.namespaces.take().filter(|namespaces| namespaces.pod_cidrs == report.pod_cidrs) {
            Some(namespaces @ Namespaces { server: Ok(_), .. }) => namespaces,
            Some(namespaces) => Namespaces { server: attach(self.health, Role::Server).await, ..namespaces },
            None => attach_both(self.health, report).await?,
        };
        let mut result = send_packets(self.health, &namespaces).await;
        // A runtime's garbage collection removes the links, which is no fault of the node.
        if result.is_err() && self.network_works {
            namespaces = attach_both(self.health, report).await?;
            result = send_packets(self.health, &namespaces).await;
        }
        self.namespaces = Some(namespaces);
        result
    }

    /// The stock kubelet would stop the sandbox, and a chained CNI plugin may refuse it.
    async fn check_sandbox(&mut self, attempt: Option<Attempt<'a>>) -> Result<(), Fault> {
        let Health { layout, probe, kubelet: Some(kubelet), .. } = self.health else { return Ok(()) };
        let starts = kubelet.runtime.sandbox_starts();
        if self.sandbox.is_none() && attempt.is_none() && probe.finds_pods().await {
            self.sandbox = Some(Tried { ended: Instant::now(), known: SandboxStarts::default(), result: Ok(()) });
        }
        let is_due = self.sandbox.as_ref().is_none_or(|Tried { ended, known, result }| {
            let has_failed = result.is_err() || starts.failed != known.failed;
            let has_paused = ended.elapsed() >= SANDBOX_PAUSE || !self.has_verdict;
            ended.elapsed() >= SANDBOX_PERIOD || starts.stalled != known.stalled || (has_failed && has_paused)
        });
        if is_due || attempt.is_some() {
            let try_sandbox = async move {
                let result = if wheelhouse_cni::probe::is_only_plugin(&layout.cni_config()) { probe.run_patiently().await } else { Ok(()) };
                Tried { ended: Instant::now(), known: starts, result }
            };
            let mut attempt = attempt.unwrap_or_else(|| Box::pin(try_sandbox));
            let Ok(tried) = timeout(SANDBOX_WAIT, &mut attempt).await else {
                self.attempt = Some(attempt);
                let is_only_busy = kubelet.runtime.sandbox_starts().succeeded != starts.succeeded;
                return if is_only_busy {
                    Ok(())
                } else {
                    Err(after(Reached::Nothing)(anyhow::anyhow!("the container runtime is very slow, or hangs")))
                };
            };
            self.sandbox = Some(Tried { result: without_foreign_proxy(self.health, tried.result), ..tried });
        }
        self.sandbox.as_ref().map_or(Ok(()), |tried| tried.result.clone())
    }
}

async fn send_packets(health: &Health<'_>, Namespaces { client, server, .. }: &Namespaces) -> Result<(), Fault> {
    without_foreign_proxy(health, health.probe.check_network(Arc::clone(client)).await)?;
    let Ok(server) = server else { return Ok(()) };
    health.probe.check_forwarding(Arc::clone(client), Arc::clone(server)).await
}

async fn attach_both(health: &Health<'_>, report: &Report) -> Result<Namespaces, Fault> {
    let client = attach(health, Role::Client).await.map_err(after(Reached::Nothing))?;
    Ok(Namespaces { client, server: attach(health, Role::Server).await, pod_cidrs: report.pod_cidrs.clone() })
}

async fn attach(health: &Health<'_>, role: Role) -> anyhow::Result<Arc<File>> {
    let directory = health.layout.cni_config();
    Ok(Arc::new(tokio::task::spawn_blocking(move || wheelhouse_cni::probe::attach(&directory, role)).await??))
}

/// A replacement of kube-proxy runs in pods, so the node must take them while Services do not work.
fn without_foreign_proxy(health: &Health<'_>, result: Result<(), Fault>) -> Result<(), Fault> {
    result.or_else(|fault| if fault.reached >= Reached::Name && health.file.network.no_kube_proxy { Ok(()) } else { Err(fault) })
}

/// Whether the Service that the checks use exists, with its endpoints. An error if the control plane does not answer.
async fn has_api_service(health: &Health<'_>) -> anyhow::Result<bool> {
    // Nodes may list EndpointSlices, but not get them.
    let named = ListOptions { field_selector: "metadata.name=kubernetes".to_owned(), ..ListOptions::default() };
    for (group, plural) in [("", "services"), ("discovery.k8s.io", "endpointslices")] {
        let objects = health.client.api(group, "v1", plural, "default");
        if timeout(API_TIMEOUT, objects.items::<Value>(&named)).await??.is_empty() {
            return Ok(false);
        }
    }
    Ok(true)
}
