//! What is to be done about a group, as plain data.

use std::collections::BTreeMap;
use std::fmt;

use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::node_group::{Launch, NodeGroupStatus};

use crate::gate::Cleared;

/// Carried out in order; the first that fails ends the round, unless it concerns one machine only. The next round starts from what is seen then.
#[derive(Clone, Debug, PartialEq)]
pub enum Action {
    /// Puts the finalizer on, before anything exists that must be taken away again.
    Hold,
    /// Takes the finalizer off: nothing is left.
    Release,
    /// Writes the status, on condition that nobody wrote the object since it was read. What follows in the same plan depends on it.
    WriteStatus(Box<NodeGroupStatus>),
    /// Makes what machines are started from, with a fresh node token, and remembers it.
    Prepare { fingerprint: String },
    /// Asks for the machine of a launch that is in the status. Asking again is safe: the client token follows from it.
    Launch(Launch),
    /// Marks a node as one that is to go, and takes no more pods onto it.
    Cordon { node: String, reason: String, since: Timestamp },
    /// Cancels a drain: removes the mark, and lets pods and load balancers use the node again.
    Uncordon { node: String },
    /// Asks the cluster's leader for the last copies of a node's volumes. `Uncordon` withdraws that.
    RequestLastCopy { node: String },
    /// Asks the API server to evict, which holds the budgets exactly.
    Evict { namespace: String, name: String },
    /// Reads the end of a machine's console, before it is gone.
    ReadConsole { instance: String },
    /// Ends machines.
    Terminate { instance: Cleared, why: String },
    /// Notes on a machine until when it is retained, in seconds since 1970. `None` brings it back.
    Retain { instance: String, until: Option<i64> },
    /// Gives a stopped machine a fresh node token, and switches it on.
    Rejoin { instance: String },
    /// Switches a machine off and keeps its disks.
    Stop { instance: String },
    /// Switches a stopped machine on.
    Start { instance: String },
    /// Sets a Node's provider ID and labels where it lacks them, and removes its `uninitialized` taint.
    Initialize { node: String, provider_id: String, labels: BTreeMap<&'static str, String> },
    /// Labels a Node so that load balancer controllers deregister it.
    ExcludeFromLoadBalancers { node: String },
    /// Records a warning event about a Node.
    Warn { node: String, uid: String, reason: &'static str, message: String },
    /// Removes the Node of a machine that is no more.
    DeleteNode { node: String },
    /// Removes what machines are started from.
    CleanUp,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Plan {
    pub actions: Vec<Action>,
    /// When to look again even if nothing is heard.
    pub again_at: Option<Timestamp>,
    /// All of the group's annotations, if they change. They are stored in one write with the status.
    pub annotations: Option<BTreeMap<String, String>>,
}

impl Plan {
    pub fn look_at(&mut self, at: Timestamp) {
        self.again_at = Some(self.again_at.map_or(at, |known| known.min(at)));
    }
}

/// One line for each action, as golden files and logs show it.
impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Action::Hold => f.write_str("add finalizer"),
            Action::Release => f.write_str("remove finalizer"),
            Action::WriteStatus(status) => write_status(f, status),
            Action::Prepare { fingerprint } => write!(f, "prepare {fingerprint}"),
            Action::Launch(launch) => write!(f, "launch {} attempt {} from {}", launch.ordinal, launch.attempt, launch.template),
            Action::Cordon { node, reason, since } => write!(f, "cordon {node}: {reason} since {}", since.as_secs()),
            Action::RequestLastCopy { node } => write!(f, "request the last copies of {node}"),
            Action::Evict { namespace, name } => write!(f, "evict {namespace}/{name}"),
            Action::ReadConsole { instance } => write!(f, "read console of {instance}"),
            Action::Terminate { instance, why } => write!(f, "terminate {}: {why}", instance.id()),
            Action::Uncordon { node } => write!(f, "uncordon {node}"),
            Action::Retain { instance, until: Some(until) } => write!(f, "retain {instance} until {until}"),
            Action::Retain { instance, until: None } => write!(f, "bring back {instance}"),
            Action::Rejoin { instance } => write!(f, "start {instance} with a new token"),
            Action::Stop { instance } => write!(f, "stop {instance}"),
            Action::Start { instance } => write!(f, "start {instance}"),
            Action::Initialize { node, provider_id, labels } => write!(f, "initialize {node} as {provider_id} with {labels:?}"),
            Action::ExcludeFromLoadBalancers { node } => write!(f, "exclude {node} from load balancers"),
            Action::Warn { node, reason, message, .. } => write!(f, "warn {node} {reason}: {message}"),
            Action::DeleteNode { node } => write!(f, "delete node {node}"),
            Action::CleanUp => f.write_str("clean up"),
        }
    }
}

fn write_status(f: &mut fmt::Formatter<'_>, status: &NodeGroupStatus) -> fmt::Result {
    write!(f, "status: {}/{} ready, {} updated, ordinal {}", status.ready, status.desired, status.updated, status.last_ordinal)?;
    if let Some(template) = &status.template {
        write!(f, ", template {} of {}", template.id, template.fingerprint)?;
    }
    if status.join_failures > 0 {
        write!(f, ", {} join failures", status.join_failures)?;
    }
    for instance in &status.instances {
        let updated = if instance.updated { "" } else { " old" };
        write!(f, "\n  {} {}{updated}", instance.id, instance.state)?;
        if !instance.reason.is_empty() {
            write!(f, " ({})", instance.reason)?;
        }
    }
    for launch in &status.launches {
        write!(f, "\n  launch {} attempt {} from {} {}", launch.ordinal, launch.attempt, launch.template, launch.instance)?;
    }
    for blocker in &status.blocked_by {
        write!(f, "\n  blocked by {}: {}", blocker.reason, blocker.message)?;
    }
    for condition in &status.conditions {
        write!(f, "\n  {}={} {}", condition.type_, condition.status, condition.reason)?;
    }
    if let Some(failure) = &status.last_failure {
        write!(f, "\n  last failure {}: {}", failure.instance, failure.message)?;
    }
    Ok(())
}
