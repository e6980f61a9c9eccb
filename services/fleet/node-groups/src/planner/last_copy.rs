//! Keeps a machine until its volumes have their [last copy](wheelhouse_kinds::core::persistentvolume::copies::departure).
//!
//! The cluster's leader takes the copies and gives the claims to them. The volumes then leave the machine, so the gate sees only the data that no
//! copy covers.

use std::time::Duration;

use wheelhouse_base::Timestamp;
use wheelhouse_kinds::core::persistentvolume::copies::departure::Progress;
use wheelhouse_kinds::fleet::node_group::reason::LAST_COPY_FAILED;

use super::Round;
use super::machines::Machine;
use crate::action::Action;
use crate::gate::LastCopy;

/// A leader replies within seconds, unless its host runs 0.5.0.
const REPLY_TIMEOUT: Duration = Duration::from_secs(60);

impl Round<'_, '_> {
    pub(super) fn last_copy(&self, machine: &Machine<'_>) -> LastCopy {
        let (cluster, node) = (self.world.cluster, &machine.instance.node);
        let is_unknown = self.world.is_closing && cluster.holds_volumes(node).is_none();
        let is_needed = match machine.node.and_then(|node| node.last_copy.as_ref()) {
            Some(Progress::Done) => false,
            // The node may be erasing the old files, which no longer look like volumes of claims.
            Some(_) => cluster.holds_volumes(node) != Some(false),
            None => is_unknown || cluster.volumes(node).iter().any(|volume| volume.may_get_copy),
        };
        match machine.ready() || !self.cluster_is_seen() {
            _ if !is_needed => LastCopy::Settled,
            true => LastCopy::Due,
            false => LastCopy::Unreachable,
        }
    }

    /// Requests the copies, and reports what holds them up.
    pub(super) fn await_last_copy(&mut self, at: usize) {
        let Machine { instance, node, .. } = self.machines[at];
        let unanswered_since = self.memory.unanswered_since.remove(&instance.node).unwrap_or(self.now().as_secs());
        let cause = match node.map(|node| &node.last_copy) {
            None if !self.cluster_is_seen() => return,
            None => "it has no Node".to_owned(),
            Some(None) => return self.actions.push(Action::RequestLastCopy { node: instance.node.clone() }),
            Some(Some(Progress::Failed(cause))) => cause.clone(),
            Some(Some(Progress::Requested)) => {
                self.memory.unanswered_since.insert(instance.node.clone(), unanswered_since);
                if self.now().since(Timestamp::from_secs(unanswered_since)) < REPLY_TIMEOUT {
                    return;
                }
                "the cluster's leader has not answered; its host may not be upgraded yet".to_owned()
            }
            Some(Some(_)) if self.machines[at].ready() => return,
            Some(Some(_)) => "its node is not ready".to_owned(),
        };
        let discard = format!("wheelhouse node-group discard {} {} {}", self.spec.cluster_ref, self.world.group.group_name(), instance.id);
        self.block(
            LAST_COPY_FAILED,
            format!("{} stays until its volumes have a last copy: {cause}; `{discard}` erases it without one", instance.node),
        );
    }
}
