//! What the tenant API, hosts and node agents exchange for an upgrade. Not for API users.
//!
//! ```text
//! tenant API ── Order (a setting) ──▶ leader ── Request (on the Node) ──▶ agent
//!            ◀─ Progress (a ConfigMap) ─┘    ◀─ Report (on the Node) ─────┘
//! ```
//!
//! Builds of different ages read these, so all fields have defaults. Times are in Unix seconds.

use std::io::{self, Read};

use aws_lc_rs::digest::{Context, SHA256};
use k8s_openapi::api::core::v1::{ConfigMap, Node};
use serde::{Deserialize, Serialize};
use wheelhouse_kinds::fleet::cluster::settings::{ClusterSettings, Record, Typed, table};

use crate::{AgentBuild, AgentState, AgentUpgrade, Agents, NodeAgent, UpgradePhase};

/// In a cluster's API: the list of builds, and below it each build by architecture or digest.
pub const PATH: &str = "/wheelhouse/agent";
pub const DIGEST_HEADER: &str = "wheelhouse-sha256";
pub const REPORT_ANNOTATION: &str = "wheelhouse.dev/agent";
pub const REQUEST_ANNOTATION: &str = "wheelhouse.dev/agent-upgrade";
/// The ConfigMap in `kube-system`.
pub const PROGRESS_NAME: &str = "wheelhouse-agent-upgrade";
pub const PROGRESS_KEY: &str = "progress";

/// For a download with its retries: 50 MB at 1.5 Mbit/s.
pub const DOWNLOAD_SECONDS: u32 = 300;

/// When a build that has not passed is ended. It has time to start on a busy machine.
pub fn trial_limit_seconds(trial_seconds: u32) -> u32 {
    trial_seconds.saturating_add(90)
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Order {
    pub id: String,
    pub builds: Vec<AgentBuild>,
    pub trial_seconds: u32,
    /// Keeps a later restore, which may lose the progress, from starting it again.
    pub expires: i64,
}

impl Order {
    pub const SETTING: Typed<Record<Self>> = Typed::new(table::AGENT_UPGRADE);

    pub fn of(settings: &ClusterSettings) -> Option<Self> {
        settings.read(&Self::SETTING).0
    }

    /// The stored progress, unless that is another order's.
    pub fn progress(&self, stored: Option<&ConfigMap>) -> Progress {
        let stored = stored.and_then(|map| serde_json::from_str::<Progress>(map.data.as_ref()?.get(PROGRESS_KEY)?).ok());
        stored.filter(|progress| progress.order == self.id).unwrap_or_else(|| Progress { order: self.id.clone(), ..Progress::default() })
    }

    pub fn status(&self, stored: Option<&ConfigMap>, now: i64) -> AgentUpgrade {
        let (phase, message) = match self.progress(stored) {
            Progress { failure: Some(failure), .. } => (UpgradePhase::Failed, failure),
            Progress { finished: true, .. } => (UpgradePhase::Succeeded, String::new()),
            _ if now >= self.expires => (UpgradePhase::Failed, "it expired without a recorded result".to_owned()),
            _ => (UpgradePhase::Running, String::new()),
        };
        AgentUpgrade { id: self.id.clone(), phase, message }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Progress {
    pub order: String,
    /// The nodes that are being upgraded.
    pub wave: Vec<String>,
    /// By when they must have reported.
    pub deadline: i64,
    pub finished: bool,
    pub failure: Option<String>,
}

/// Names a build only by its digest: a node downloads from nowhere but its cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Request {
    pub order: String,
    pub sha256: String,
    pub trial_seconds: u32,
    pub deadline: i64,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Report {
    pub version: String,
    pub architecture: String,
    /// Empty until a request needs it, so that no start has to hash the program.
    pub sha256: String,
    pub no_self_upgrade: bool,
    pub on_trial: bool,
    /// The last order that has a result on this node.
    pub order: String,
    pub failure: Option<String>,
}

impl Report {
    pub fn build_in<'a>(&self, builds: &'a [AgentBuild]) -> Option<&'a AgentBuild> {
        builds.iter().find(|build| build.architecture == self.architecture)
    }
}

/// What an upgrade reads of a Node.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(from = "Node")]
pub struct AgentNode {
    pub name: String,
    pub is_ready: bool,
    pub report: Option<Report>,
    pub request: Option<Request>,
}

impl From<Node> for AgentNode {
    fn from(node: Node) -> Self {
        Self::of(&node)
    }
}

impl AgentNode {
    pub fn of(node: &Node) -> Self {
        /// Tenants can write these annotations, and the tenant API holds those of all nodes.
        const MAX_BYTES: usize = 4096;
        let annotation = |name: &str| node.metadata.annotations.as_ref().and_then(|all| all.get(name)).filter(|text| text.len() <= MAX_BYTES);
        let mut conditions = node.status.iter().flat_map(|status| status.conditions.iter().flatten());
        Self {
            name: node.metadata.name.clone().unwrap_or_default(),
            is_ready: conditions.any(|condition| condition.type_ == "Ready" && condition.status == "True"),
            report: annotation(REPORT_ANNOTATION).and_then(|text| serde_json::from_str(text).ok()),
            request: annotation(REQUEST_ANNOTATION).and_then(|text| serde_json::from_str(text).ok()),
        }
    }

    /// The report, if it has the result of this order.
    pub fn result_of(&self, order: &str) -> Option<&Report> {
        self.report.as_ref().filter(|report| report.order == order)
    }

    /// The deadline of a request that has no result yet.
    pub fn upgrading_until(&self) -> Option<i64> {
        self.request.as_ref().filter(|request| self.result_of(&request.order).is_none()).map(|request| request.deadline)
    }

    pub fn state(&self, builds: &[AgentBuild]) -> (AgentState, String) {
        let Some(report) = &self.report else {
            return (AgentState::Manual, "reports no build, like agents up to 0.3.0; upgrade it by hand once".to_owned());
        };
        let Some(build) = report.build_in(builds) else {
            return (AgentState::Manual, format!("the hosts offer no common agent for {}", report.architecture));
        };
        let is_hashed = !report.sha256.is_empty();
        let is_current = if is_hashed { report.sha256 == build.sha256 } else { report.version == build.version };
        if report.on_trial {
            (AgentState::Trial, String::new())
        } else if is_current {
            (AgentState::Current, String::new())
        } else if report.no_self_upgrade {
            (AgentState::Manual, "joined with --no-self-upgrade".to_owned())
        } else {
            let state = if is_hashed || !build.version.is_empty() { AgentState::Outdated } else { AgentState::Unchecked };
            (state, if self.is_ready { report.failure.clone().unwrap_or_default() } else { "not ready, so upgrades skip it".to_owned() })
        }
    }
}

pub fn agents(builds: Vec<AgentBuild>, nodes: Vec<AgentNode>, upgrade: Option<AgentUpgrade>) -> Agents {
    let public = |node: AgentNode| {
        let (state, message) = node.state(&builds);
        let Report { version, sha256, .. } = node.report.unwrap_or_default();
        NodeAgent { name: node.name, version, sha256, state, message }
    };
    let nodes = nodes.into_iter().map(public).collect();
    Agents { builds, nodes, upgrade }
}

/// Reads a whole program.
pub fn describe(mut program: impl Read, architecture: &str, version: &str) -> io::Result<AgentBuild> {
    /// Linkers put the names of the symbol versions before the code.
    const HEAD_BYTES: u64 = 256 << 10;
    let mut head = Vec::new();
    program.by_ref().take(HEAD_BYTES).read_to_end(&mut head)?;
    let minors = head.split(|byte| *byte == 0).filter_map(|name| std::str::from_utf8(name.strip_prefix(b"GLIBC_2.")?).ok()?.parse::<u32>().ok());
    let glibc = format!("2.{}", minors.max().unwrap_or(0));
    Ok(AgentBuild { architecture: architecture.to_owned(), sha256: sha256(head.as_slice().chain(program))?, version: version.to_owned(), glibc })
}

/// In hexadecimal.
pub fn sha256(mut content: impl Read) -> io::Result<String> {
    let mut digest = Context::new(&SHA256);
    let mut buffer = vec![0; 256 << 10];
    loop {
        match content.read(&mut buffer)? {
            0 => return Ok(hex::encode(digest.finish())),
            length => digest.update(&buffer[..length]),
        }
    }
}

pub fn is_sha256(text: &str) -> bool {
    text.len() == 64 && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// The step of cloud-init that checks a download from `URL#sha256=DIGEST`, added to `user_data`.
pub fn with_url_check(user_data: &str, url: &str) -> String {
    let Some((_, digest)) = url.rsplit_once("#sha256=") else { return user_data.to_owned() };
    // A malformed digest fails the check.
    let digest = if is_sha256(digest) { digest } else { "invalid" };
    let check = format!("\n- echo '{digest}  /usr/local/bin/wheelhouse-node' | sha256sum -c || exit 1\n- [chmod");
    user_data.replacen("\n- [chmod", &check, 1)
}
