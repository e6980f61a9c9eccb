//! Gives the sequencers the replicas that may hold events, so that losing one is a Gap and a clean move is not.
//!
//! | A replica | Result |
//! |---|---|
//! | Leaves, and hands over its spool | Stays on the roster until its host is done |
//! | Leaves, and its host is silent or has lost it | Drops off the roster; the sequencer stores a Gap |
//! | Is lost while its cluster is suspended or deleted | No Gap, if the ledger has it as emptied |
//! | Joins a suspended cluster | The ledger has it as emptied before a segment notes it |
//! | Runs on a host without an archive | One Gap that names it |

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::future::join_all;
use tokio::time::{Instant, sleep};
use wheelhouse_access::audit::annotation;
use wheelhouse_base::{Backoff, HostName, ReplicaId};

use crate::leading::gap;
use crate::peers::Presence;
use crate::{Leading, Owner};

/// Between polls of a former member's host, and between attempts while the bucket is away.
const RETRY: Backoff = Backoff { first: Duration::from_millis(500), max: Duration::from_secs(30) };

/// The shortest time between two surveys. An idle cluster is not surveyed.
const SURVEY_INTERVAL: Duration = Duration::from_secs(10);

/// How long a stopping cluster waits for members to restart without clients and to empty their spools, unless events still arrive.
const EMPTY_TIMEOUT: Duration = Duration::from_secs(5);
const EMPTY_PAUSE: Duration = Duration::from_millis(25);

impl Leading {
    pub(super) fn members(&self) -> BTreeMap<ReplicaId, HostName> {
        self.replica.group.members()
    }

    /// Keeps the roster until it is dropped.
    pub(super) async fn follow_members(&self) {
        let (mut members, mut checked, mut pause) = (self.members_changed.clone(), None, RETRY.first);
        loop {
            members.borrow_and_update();
            let (mut roster, mut is_waiting) = (self.members(), false);
            let former: Vec<(ReplicaId, HostName)> = self.roster.lock().clone().into_iter().filter(|(id, _)| !roster.contains_key(id)).collect();
            for (id, host) in former {
                if matches!(Box::pin(self.presence(id, &host)).await, Some(Presence::Present | Presence::Emptied)) {
                    roster.insert(id, host);
                    is_waiting = true;
                }
            }
            self.roster.lock().clone_from(&roster);
            if checked.as_ref() != Some(&roster) {
                checked = Some(roster);
                self.check_logs();
                self.survey_due.notify_one();
            }
            pause = if is_waiting { RETRY.after(pause) } else { RETRY.first };
            tokio::select! {
                changed = members.changed() => if changed.is_err() { return },
                () = sleep(pause), if is_waiting => {}
            }
        }
    }

    /// After a resume, losing a member counts as a gap again.
    pub(super) async fn note_serving(&self) {
        let (members, mut pause) = (Vec::from_iter(self.members().into_keys()), RETRY.first);
        while self.replica.serves && self.edit_ledger(|ledger| ledger.note_serving(&members)).await.is_err() {
            sleep(pause).await;
            pause = RETRY.after(pause);
        }
    }

    /// Notes that losing a member that joined during a suspension is not a gap.
    /// A move may end before a survey runs, and a deletion does not start the stores again.
    pub(super) async fn excuse_new_members(&self, members: &BTreeMap<ReplicaId, HostName>) {
        if self.replica.serves || !self.replica.orders().borrow().suspended {
            return;
        }
        let ordered: Vec<ReplicaId> = self.replica.orders().borrow().members.iter().map(|member| member.replica_id).collect();
        let members: Vec<ReplicaId> = members.keys().copied().collect();
        if let Err(error) = self.edit_ledger(|ledger| ledger.note_suspended(&members, &ordered)).await {
            tracing::debug!(cluster = %self.replica.id.cluster, %error, "failed to note the members of a suspended cluster; retrying");
        }
    }

    /// Returns the members that have no event left. Those that do not answer are not waited for.
    pub(super) async fn empty_members(&self) -> Vec<ReplicaId> {
        let deadline = Instant::now() + EMPTY_TIMEOUT;
        let is_worth_waiting = || Instant::now() < deadline || self.sequencer(&Owner::Cluster).is_catching_up();
        let empty = |(id, host): (ReplicaId, HostName)| async move {
            loop {
                match self.presence(id, &host).await {
                    Some(Presence::Emptied) => return Some(id),
                    Some(Presence::Present) if is_worth_waiting() => sleep(EMPTY_PAUSE).await,
                    _ => return None,
                }
            }
        };
        join_all(self.members().into_iter().map(empty)).await.into_iter().flatten().collect()
    }

    /// Brings the members into the logs, until it is dropped.
    pub(super) async fn survey_members(&self) {
        loop {
            self.survey_due.notified().await;
            if let Err(error) = Box::pin(self.survey()).await {
                tracing::debug!(cluster = %self.replica.id.cluster, %error, "failed to note the members in the audit log; retrying");
                self.survey_due.notify_one();
            }
            sleep(SURVEY_INTERVAL).await;
        }
    }

    /// Notes a changed roster in the log of every account. A new system replica may be lost with events that no leader has heard of.
    async fn update_accounts(&self) -> anyhow::Result<()> {
        let roster: BTreeSet<ReplicaId> = self.roster.lock().keys().copied().collect();
        if self.ledger().await?.roster != roster {
            let accounts = Owner::accounts(&self.replica.store.snapshot());
            for account in accounts {
                self.sequencer(&account).flush().await?;
            }
            self.edit_ledger(|ledger| ledger.roster = roster).await?;
        }
        Ok(())
    }

    /// Names the members that record nothing.
    async fn survey(&self) -> anyhow::Result<()> {
        if self.is_system() {
            return self.update_accounts().await;
        }
        if !self.replica.serves {
            return Ok(());
        }
        let named = self.ledger().await?.unrecorded;
        let (mut unrecorded, mut gaps) = (BTreeSet::new(), Vec::new());
        for (id, host) in self.members() {
            if self.presence(id, &host).await.map_or(named.contains(&id), |presence| presence == Presence::Unrecorded) {
                unrecorded.insert(id);
            }
        }
        for id in unrecorded.difference(&named) {
            let message = format!("replica {id} records no events until its host has the service's archive");
            gaps.push(gap(&message, self.host.now()).annotated(annotation::REPLICA, id.to_string()));
        }
        if !gaps.is_empty() {
            self.append_to(&Owner::Cluster, &gaps).await?;
            gaps.iter().for_each(|gap| self.announce_gap(&Owner::Cluster, gap.annotations[annotation::MESSAGE].clone()));
        }
        self.edit_ledger(|ledger| ledger.unrecorded = unrecorded).await?;
        Ok(())
    }
}
