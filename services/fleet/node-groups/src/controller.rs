//! One group's loop: look, decide, do, and look again.
//!
//! Rounds of one group follow one another; different groups do not wait for each other. A round that fails anywhere is simply over: the next one begins with
//! what is seen then. A status is written on condition that nobody else wrote the group, and what follows is idempotent.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use wheelhouse_base::{Backoff, Clock, Timestamp};
use wheelhouse_client::ClientError;
use wheelhouse_kinds::fleet::NodeGroup;
use wheelhouse_kinds::fleet::node_group::{Blocker, Launch, Template, reason, roll, state};
use wheelhouse_kinds::plan::{EventNote, EventType};
use wheelhouse_kinds::time::api_time;
use wheelhouse_kinds::view::Key;
use wheelhouse_tenant_types::maintenance_plan::REPLACE_OLD;
use wheelhouse_tenant_types::scaling;

use crate::action::Action;
use crate::cluster::{Clusters, Join, TenantCluster};
use crate::planner::plan;
use crate::provider::{Owner, Provider, ProviderError};
use crate::records::Records;
use crate::well_known::EXCLUDE_FROM_LOAD_BALANCERS_LABEL;
use crate::world::{ClusterSeen, Instance, Memory, Outcome, World};

/// A template's token outlives the join deadline of a machine that starts with it by at least this.
const TOKEN_MARGIN: Duration = Duration::from_secs(30 * 60);
/// After the first failure; doubles up to [`MAX_WAIT`].
const MIN_WAIT: Duration = Duration::from_secs(1);
/// Throttling of EC2 refills within seconds; what lasts longer is not mended by asking more often.
const MAX_WAIT: Duration = Duration::from_secs(60);
/// What a console's end may add to an object: a screen's worth.
const CONSOLE_TAIL: usize = 2_000;
/// A machine is left alone so long after its group was first missed, however old it is: a group that was torn away by mistake can be put back, and its
/// machines with their pods are still there.
pub const STRAY_PATIENCE: Duration = Duration::from_secs(10 * 60);

/// Machines without a group, and since when each has been seen so. By one clock, and not by the provider's; empty after a restart, which waits anew.
pub type Strays = BTreeMap<String, Timestamp>;

pub struct Controller {
    pub records: Arc<dyn Records>,
    pub clusters: Arc<dyn Clusters>,
    pub provider: Arc<dyn Provider>,
    pub clock: Arc<dyn Clock>,
}

/// How a round ended.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Next {
    /// The group is no more, or is not ours to hold.
    Gone,
    /// Something was done, or is being waited for.
    Busy(Option<Timestamp>),
    /// As the spec says.
    Settled(Option<Timestamp>),
}

/// Why a round ended early.
enum Cut {
    /// Somebody else wrote the group: look again.
    Stale,
    Failed,
}

impl Controller {
    /// One look at a group, and what follows from it.
    #[tracing::instrument(name = "reconcile", skip_all, fields(namespace = %key.namespace, group = %key.name))]
    pub async fn round(&self, key: &Key, memory: &mut Memory) -> Next {
        let mut group = match self.records.find(key).await {
            Ok(Some(group)) => group,
            Ok(None) => return Next::Gone,
            Err(error) => {
                tracing::warn!(group = %key.name, %error, "failed to read the node group");
                return Next::Busy(None);
            }
        };
        let owner = Owner::of(&group);
        let (instances, addresses) = match self.provider.list(&owner).await {
            Ok((instances, addresses)) => (Some(instances), Some(addresses)),
            Err(error) => {
                self.trouble(memory, &error);
                (None, None)
            }
        };
        let opened = self.clusters.open(&group).await;
        let seen = match &opened {
            Ok(cluster) => cluster.look(group.group_name(), is_busy(&group, instances.as_deref(), self.clock.now())).await,
            Err(seen) => seen.clone(),
        };
        let seen = seen.remembering(group.status.as_ref().map_or(&[], |status| &status.conditions));
        if let (Ok(cluster), Some(instances)) = (&opened, &instances) {
            let current = instances.iter().filter(|instance| !cluster.has_rotated_since(Timestamp::from_secs(instance.launched)));
            memory.of_current_ca = current.map(|instance| instance.id.clone()).collect();
        }
        let verified = instances.map(|listed| self.provider.verify_list(&group, &seen, listed));
        let instances = verified.and_then(|verified| verified.map_err(|error| self.trouble(memory, &error)).ok());
        let world = World {
            group: &group,
            cluster: &seen,
            is_closing: opened.as_ref().is_ok_and(|cluster| cluster.is_closing()),
            instances: instances.as_deref(),
            places: self.provider.places(&group.spec),
            has_console: self.provider.has_console(),
            now: self.clock.now(),
        };
        let mut plan = plan(&world, memory);
        if let Some(annotations) = plan.annotations.take() {
            group.metadata.annotations = Some(annotations);
            if !plan.actions.iter().any(|action| matches!(action, Action::WriteStatus(_) | Action::Release)) {
                plan.actions.insert(0, Action::WriteStatus(Box::new(group.status.clone().unwrap_or_default())));
            }
        }
        if let Some(addresses) = addresses.filter(|_| instances.is_some()) {
            crate::addresses::report(&group, addresses, &mut plan.actions);
        }
        let cluster = opened.as_deref().ok();
        if let Some(token) = template_token(&group, &plan.actions)
            && let Some(cluster) = cluster
            && is_revoked(cluster, token).await
        {
            tracing::info!(group = %key.name, token, "node token was revoked; replacing the template");
            memory.revoked_token = Some(token.to_owned());
            return Next::Busy(Some(self.clock.now()));
        }
        let acts = plan.actions.iter().any(acts);
        for action in &plan.actions {
            tracing::info!(group = %key.name, tenant = owner.tenant, %action);
            match self.carry_out(&group, &owner, cluster, memory, action).await {
                Ok(()) => {}
                Err(Cut::Stale) => return Next::Busy(Some(self.clock.now())),
                Err(Cut::Failed) => return Next::Busy(None),
            }
            if *action == Action::Release {
                return Next::Gone;
            }
        }
        // What was in the way of nothing that is still wanted is over.
        let waited = memory.trouble.as_ref().is_none_or(|(_, until)| *until <= self.clock.now().as_secs());
        if instances.is_some() && !acts && waited {
            well(memory);
        }
        let at_rest = state(&group) == "Ready" || seen == ClusterSeen::Suspended;
        if acts || !at_rest { Next::Busy(plan.again_at) } else { Next::Settled(plan.again_at) }
    }

    async fn carry_out(
        &self,
        group: &NodeGroup,
        owner: &Owner,
        cluster: Option<&dyn TenantCluster>,
        memory: &mut Memory,
        action: &Action,
    ) -> Result<(), Cut> {
        match action {
            Action::Hold => self.wrote(self.records.hold(group, true).await),
            Action::Release => self.wrote(self.records.hold(group, false).await),
            Action::WriteStatus(status) => self.wrote(self.records.write_status(group, status).await),
            Action::Prepare { fingerprint } => self.prepare(group, owner, cluster, memory, fingerprint).await,
            Action::Launch(launch) => match self.launch(group, owner, cluster, memory, launch).await? {
                Ok(id) => {
                    memory.launches.insert(launch.ordinal, (launch.attempt, Outcome::Started(id)));
                    well(memory);
                    Ok(())
                }
                Err(ProviderError::Crowded(why)) => {
                    memory.launches.insert(launch.ordinal, (launch.attempt, Outcome::Crowded(why)));
                    Ok(())
                }
                Err(ProviderError::Terminated(why)) => {
                    memory.launches.insert(launch.ordinal, (launch.attempt, Outcome::Terminated(why)));
                    Ok(())
                }
                Err(error) => {
                    if let ProviderError::Refused(why) | ProviderError::NotAllowed(why) = &error {
                        memory.launches.insert(launch.ordinal, (launch.attempt, Outcome::Refused(why.clone())));
                    }
                    Err(self.trouble(memory, &error))
                }
            },
            Action::ReadConsole { instance } => {
                // A console that cannot be read holds nothing up.
                let text = self.provider.console(instance).await.unwrap_or_default();
                memory.consoles.insert(instance.clone(), tail(&text));
                Ok(())
            }
            Action::Terminate { instance, .. } => {
                memory.consoles.remove(instance.id());
                let result = instance.terminate(&*self.provider).await;
                memory.failed_terminations.extend(result.is_err().then(|| instance.id().to_owned()));
                self.switched(memory, result)
            }
            Action::Retain { instance, until } => self.switched(memory, self.provider.retain(instance, *until).await),
            Action::Rejoin { instance } => self.rejoin(group, owner, cluster.ok_or(Cut::Failed)?, memory, instance).await,
            Action::Uncordon { node } => {
                let include = !group.spec.labels.contains_key(EXCLUDE_FROM_LOAD_BALANCERS_LABEL);
                self.asked(cluster.ok_or(Cut::Failed)?.uncordon(node, include).await)
            }
            Action::Stop { instance } => self.switched(memory, self.provider.stop(instance).await),
            Action::Start { instance } => self.switched(memory, self.provider.start(instance).await),
            Action::Initialize { node, provider_id, labels } => {
                // A new node's taints change often. After a conflict, the next reconcile tries again.
                let initialized = cluster.ok_or(Cut::Failed)?.initialize(node, provider_id, labels).await;
                self.asked(initialized.or_else(|error| if error.is_conflict() { Ok(()) } else { Err(error) }))
            }
            Action::ExcludeFromLoadBalancers { node } => self.asked(cluster.ok_or(Cut::Failed)?.exclude_from_load_balancers(node).await),
            Action::Warn { node, uid, reason, message } => {
                let event = EventNote {
                    api_version: "v1".into(),
                    kind: "Node".into(),
                    key: Key::cluster(node.as_str()),
                    uid: uid.clone(),
                    kind_of_event: EventType::Warning,
                    reason: (*reason).to_owned(),
                    message: message.clone(),
                };
                // Nothing depends on an event.
                let _ = self.asked(cluster.ok_or(Cut::Failed)?.record(&event).await);
                Ok(())
            }
            Action::CleanUp => self.provider.clean_up(owner).await.map_err(|error| self.trouble(memory, &error)),
            Action::Cordon { node, reason, since } => self.asked(cluster.ok_or(Cut::Failed)?.cordon(node, reason, *since).await),
            Action::RequestLastCopy { node } => self.asked(cluster.ok_or(Cut::Failed)?.request_last_copy(node).await),
            // What a budget refuses is seen in the budget at the next look.
            Action::Evict { namespace, name } => self.asked(cluster.ok_or(Cut::Failed)?.evict(namespace, name).await.map(drop)),
            Action::DeleteNode { node } => self.asked(cluster.ok_or(Cut::Failed)?.delete_node(node).await),
        }
    }

    /// The outer error is the cluster's, and the inner one the provider's.
    async fn launch(
        &self,
        group: &NodeGroup,
        owner: &Owner,
        cluster: Option<&dyn TenantCluster>,
        memory: &mut Memory,
        launch: &Launch,
    ) -> Result<Result<String, ProviderError>, Cut> {
        if let Err(refusal) = self.admit(group, owner).await {
            return Ok(Err(refusal));
        }
        let join = if self.provider.needs_token() { Some(self.token(group, cluster.ok_or(Cut::Failed)?, memory).await?) } else { None };
        Ok(self.provider.launch(owner, &group.spec, launch, join.as_ref()).await)
    }

    /// Repeats the tenant API's check, because the operator may have changed the offer since.
    async fn admit(&self, group: &NodeGroup, owner: &Owner) -> Result<(), ProviderError> {
        let registration = self.provider.registration();
        let unread = |error| ProviderError::Unavailable(format!("failed to read which accounts may use the provider: {error}"));
        if !registration.admits(&owner.tenant, &self.records.grants().await.map_err(unread)?) {
            return Err(ProviderError::NotAllowed(format!("provider {} is not available to this account; ask the operator", group.spec.provider)));
        }
        let checked = registration.offer.check(&group.spec.instance_types, &group.spec.image);
        checked.map_err(|(field, rule)| ProviderError::NotAllowed(format!("{field} {rule}")))
    }

    async fn prepare(
        &self,
        group: &NodeGroup,
        owner: &Owner,
        cluster: Option<&dyn TenantCluster>,
        memory: &mut Memory,
        fingerprint: &str,
    ) -> Result<(), Cut> {
        let Some(cluster) = cluster else { return Err(Cut::Failed) };
        self.admit(group, owner).await.map_err(|error| self.trouble(memory, &error))?;
        let join = self.token(group, cluster, memory).await?;
        let id = self.provider.prepare(owner, &group.spec, &join).await.map_err(|error| self.trouble(memory, &error))?;
        let (token, expires) = (join.token_id().to_owned(), Some(api_time(join.expires)));
        well(memory);
        memory.template = Some(Template { id, fingerprint: fingerprint.to_owned(), token, expires });
        Ok(())
    }

    async fn token(&self, group: &NodeGroup, cluster: &dyn TenantCluster, memory: &mut Memory) -> Result<Join, Cut> {
        let deadline = Duration::from_secs(u64::try_from(group.spec.join_deadline_seconds).unwrap_or(0));
        cluster.token(group.group_name(), deadline + TOKEN_MARGIN).await.map_err(|error| {
            self.wait(memory, reason::CLUSTER_UNREACHABLE, format!("failed to create a node token: {error}"));
            Cut::Failed
        })
    }

    async fn rejoin(&self, group: &NodeGroup, owner: &Owner, cluster: &dyn TenantCluster, memory: &mut Memory, instance: &str) -> Result<(), Cut> {
        let join = match memory.rejoin.take().filter(|join| join.expires > self.clock.now().plus(TOKEN_MARGIN)) {
            Some(join) if !is_revoked(cluster, join.token_id()).await => join,
            _ => self.token(group, cluster, memory).await?,
        };
        let renewed = self.provider.renew_token(owner, &group.spec, instance, &join).await;
        memory.rejoin = Some(join);
        if matches!(renewed, Err(ProviderError::Unavailable(_))) {
            return self.switched(memory, renewed);
        }
        // After a refusal too, because the certificate may still be valid.
        let started = self.provider.start(instance).await;
        self.switched(memory, renewed.and(started))
    }

    /// A machine that fails to stop, start or terminate is reported, and does not hold up the others.
    fn switched(&self, memory: &mut Memory, result: Result<(), ProviderError>) -> Result<(), Cut> {
        if let Err(error) = result {
            self.trouble(memory, &error);
        }
        Ok(())
    }

    fn wrote(&self, result: Result<(), ClientError>) -> Result<(), Cut> {
        match result {
            Ok(()) => Ok(()),
            Err(error) if error.is_conflict() || error.is_not_found() => Err(Cut::Stale),
            other => self.asked(other),
        }
    }

    fn asked(&self, result: Result<(), ClientError>) -> Result<(), Cut> {
        result.map_err(|error| {
            tracing::warn!(%error, "API request failed; retrying at the next reconcile");
            Cut::Failed
        })
    }

    fn trouble(&self, memory: &mut Memory, error: &ProviderError) -> Cut {
        self.wait(memory, error.reason(), error.to_string());
        Cut::Failed
    }

    fn wait(&self, memory: &mut Memory, why: &str, message: String) {
        tracing::warn!(reason = why, error = message, "request failed; retrying with back-off");
        let wait = Backoff { first: MIN_WAIT, max: MAX_WAIT }.delay(memory.failures);
        memory.failures = memory.failures.saturating_add(1);
        let until = self.clock.now().plus(wait).as_secs();
        memory.trouble = Some((Blocker { reason: why.to_owned(), message }, until));
    }
}

#[derive(Debug, thiserror::Error)]
pub enum SweepError {
    #[error("provider request failed")]
    Provider(#[source] ProviderError),
    #[error("failed to list node groups")]
    Records(#[source] ClientError),
}

/// The id of the token that the plan's new launches would join with.
fn template_token<'a>(group: &NodeGroup, actions: &'a [Action]) -> Option<&'a str> {
    let last_ordinal = group.status.as_ref().map_or(0, |status| status.last_ordinal);
    actions.iter().find_map(|action| match action {
        Action::WriteStatus(status) if status.launches.iter().any(|launch| launch.ordinal > last_ordinal) => {
            status.template.as_ref().map(|template| template.token.as_str())
        }
        _ => None,
    })
}

/// A check that fails holds up no machine.
async fn is_revoked(cluster: &dyn TenantCluster, token: &str) -> bool {
    cluster.lacks_token(token).await.unwrap_or_else(|error| {
        tracing::warn!(%error, token, "failed to check a node token; using it");
        false
    })
}

/// Whether something is done, or will be once it is written down.
fn acts(action: &Action) -> bool {
    match action {
        Action::WriteStatus(status) => !status.launches.is_empty(),
        _ => true,
    }
}

/// The provider does what it is asked for.
fn well(memory: &mut Memory) {
    (memory.failures, memory.trouble) = (0, None);
}

/// Whether somebody may have to move.
fn is_busy(group: &NodeGroup, instances: Option<&[Instance]>, now: Timestamp) -> bool {
    let there: Vec<_> = instances.into_iter().flatten().filter(|i| i.is_active()).collect();
    let fingerprint = group.spec.fingerprint();
    let count = i64::try_from(there.len()).unwrap_or(i64::MAX);
    let removals = scaling::removals(group);
    let replace_old = REPLACE_OLD.get(&group.metadata).filter(|order| now.as_secs() < order.until);
    let is_too_old = |i: &Instance| replace_old.is_some_and(|order| i.launched < order.launched_before);
    let is_outdated = |i: &Instance| i.fingerprint != fingerprint || roll::replaces(group, i.ordinal) || is_too_old(i);
    let may_go = |i: &&Instance| is_outdated(i) || i.notice.is_some() || removals.contains(i.id.as_str());
    group.is_deleting() || count != group.spec.wanted() || there.iter().any(may_go)
}

/// The last lines, whole ones where there are several.
pub(crate) fn tail(text: &str) -> String {
    let text = text.trim_end();
    let start = text.ceil_char_boundary(text.len().saturating_sub(CONSOLE_TAIL));
    let end = &text[start..];
    let whole = if start == 0 { end } else { end.split_once('\n').map_or(end, |(_, rest)| rest) };
    // Consoles carry escape sequences; an object is no terminal.
    whole.chars().filter(|c| *c == '\n' || !c.is_control()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_console_ends_with_whole_lines() {
        assert_eq!(tail("a\nb\n\n"), "a\nb");
        let long = format!("{}\nlast\x1b[0m line\n", "x".repeat(3_000));
        assert_eq!(tail(&long), "last[0m line");
    }
}
