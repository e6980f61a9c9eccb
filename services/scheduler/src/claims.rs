//! Writes a pod's ResourceClaims before its binding, and undoes allocations that keep a pod from being scheduled.
//!
//! ```text
//! per claim: (create) -> finalizer -> allocation and reservation          then: wait for the devices' binding conditions
//! ```
//!
//! The engine holds the devices until it hears from here, and so an allocation never ends in doubt: a write with an unknown outcome is repeated on the
//! same resource version until it succeeds or conflicts. A failed attempt leaves its allocations in place for the next one.

use std::time::Duration;

use k8s_openapi::api::core::v1::ContainerExtendedResourceRequest;
use k8s_openapi::api::resource::v1::{AllocationResult, ResourceClaim, ResourceClaimStatus};
use serde_json::{Value, json};
use tracing::debug;
use wheelhouse_base::{Clock, Revision};
use wheelhouse_client::{Api, Client, ClientError, ListOptions, PatchKind, WatchEvent};
use wheelhouse_controllers::resource_claim::{FINALIZER, references};
use wheelhouse_kinds::plan::DeleteOptions;
use wheelhouse_kinds::time::{api_time, timestamp};
use wheelhouse_kinds::typed;
use wheelhouse_kinds::validation::{items, text};
use wheelhouse_kinds::view::Key;

use crate::plugins::dynamic_resources::{Action, ClaimStep, Release, key_of, same_devices};
use crate::pod::PodInfo;

/// kube-scheduler's `bindingTimeout`, counted from the allocation.
const BINDING_TIMEOUT: Duration = Duration::from_secs(600);
/// Conflicts after which a write is left to the pod's next attempt.
const MAX_CONFLICTS: usize = 5;
/// Before a write that failed for another reason is repeated.
const PAUSE: Duration = Duration::from_secs(1);

/// Claims that the engine holds, each with a revision that shows what became of its writes.
pub type Written = Vec<(Key, Revision)>;

#[derive(Debug, thiserror::Error)]
pub enum ClaimError {
    #[error("failed to write a resourceclaim: {0}")]
    Request(#[from] ClientError),
    #[error("resourceclaim {0} was deleted in the meantime")]
    Deleted(Key),
    #[error("resourceclaim {0} was allocated or deallocated elsewhere in the meantime")]
    Changed(Key),
    #[error("device binding failed: claim={claim}, reason={reason}, message={message:?}")]
    BindingFailed { claim: Key, reason: String, message: String },
    #[error("device binding timeout: claim={0}")]
    BindingTimeout(Key),
}

/// Carries out the steps, and returns when the pod may be bound.
pub async fn bind(client: &Client, clock: &dyn Clock, pod: &PodInfo, steps: &[ClaimStep]) -> (Written, Result<(), ClaimError>) {
    let mut writers: Vec<Writer> = steps.iter().map(|step| Writer::new(client, pod, &step.claim)).collect();
    let work = async {
        for (writer, step) in writers.iter_mut().zip(steps) {
            let allocation = AllocationResult { allocation_timestamp: Some(api_time(clock.now())), ..(*step.allocation).clone() };
            match &step.action {
                Action::Reserve => writer.reserve(&allocation).await?,
                Action::Allocate => writer.allocate(&allocation).await?,
                Action::Create(mappings) => writer.create(&allocation, mappings).await?,
            }
        }
        for (writer, step) in writers.iter_mut().zip(steps) {
            writer.await_binding_conditions(&step.allocation, clock).await?;
        }
        Ok(())
    };
    let result = work.await;
    let held = writers.iter().zip(steps).filter(|(_, step)| step.action != Action::Reserve);
    (held.map(|(writer, _)| writer.written()).collect(), result)
}

/// Carries out the releases. After a failure it pauses, because its end makes the scheduler try the pod again.
pub async fn release(client: &Client, pod: &PodInfo, releases: &[Release]) -> Written {
    let mut written = Vec::new();
    for release in releases {
        let mut writer = Writer::new(client, pod, release.claim());
        if let Err(error) = writer.release(matches!(release, Release::Delete(_))).await {
            debug!(pod = %pod.key, claim = %writer.key, error = &error as &dyn std::error::Error, "failed to release a resourceclaim");
            tokio::time::sleep(PAUSE).await;
        }
        written.push(writer.written());
    }
    written
}

/// Whether a driver has to confirm one of the devices before the pod may be bound (KEP-5007).
pub fn has_binding_conditions(allocation: &AllocationResult) -> bool {
    references::results(allocation).iter().any(|result| !items(&result.binding_conditions).is_empty())
}

/// Requests about one claim of a pod.
struct Writer<'a> {
    claims: Api<'a>,
    pods: Api<'a>,
    pod: &'a PodInfo,
    key: Key,
    /// The newest version that is known.
    claim: ResourceClaim,
}

impl<'a> Writer<'a> {
    fn new(client: &'a Client, pod: &'a PodInfo, claim: &ResourceClaim) -> Self {
        let claims = client.api("resource.k8s.io", "v1", "resourceclaims", pod.namespace());
        Self { claims, pods: client.api("", "v1", "pods", pod.namespace()), pod, key: key_of(claim), claim: claim.clone() }
    }

    fn written(&self) -> (Key, Revision) {
        (self.key.clone(), text(&self.claim.metadata.resource_version).parse().unwrap_or(0))
    }

    async fn create(&mut self, allocation: &AllocationResult, mappings: &[ContainerExtendedResourceRequest]) -> Result<(), ClaimError> {
        self.claim = self.claims.create(&self.claim).await?;
        self.allocate(allocation).await?;
        Ok(self.set_extended_status(json!({"resourceClaimName": &*self.key.name, "requestMappings": mappings})).await?)
    }

    async fn allocate(&mut self, allocation: &AllocationResult) -> Result<(), ClaimError> {
        let (mut conflicts, mut is_in_doubt) = (0, false);
        loop {
            let mut result = self.try_to_allocate(allocation).await;
            if matches!(&result, Err(ClaimError::Request(error)) if error.is_conflict()) && (is_in_doubt || conflicts < MAX_CONFLICTS) {
                conflicts += 1;
                result = self.reload().await;
                if result.is_ok() {
                    // No earlier write can apply to this version, and it shows whether one did.
                    is_in_doubt = false;
                    continue;
                }
            }
            let Err(ClaimError::Request(error)) = &result else { return result };
            is_in_doubt |= matches!(error.code(), 0 | 504);
            if !is_in_doubt || error.is_not_found() {
                return result;
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    async fn try_to_allocate(&mut self, allocation: &AllocationResult) -> Result<(), ClaimError> {
        if self.claim.metadata.deletion_timestamp.is_some() {
            return Err(ClaimError::Deleted(self.key.clone()));
        }
        if references::allocation(&self.claim).is_some() {
            return self.check(allocation);
        }
        let finalizers = items(&self.claim.metadata.finalizers);
        if !finalizers.iter().any(|finalizer| finalizer == FINALIZER) {
            let protected = finalizers.iter().cloned().chain([FINALIZER.to_owned()]).collect();
            self.set_finalizers(protected).await?;
        }
        let reserved_for = Some(vec![references::consumer(&self.pod.pod)]);
        Ok(self.set_status(ResourceClaimStatus { allocation: Some(allocation.clone()), reserved_for, devices: None }).await?)
    }

    /// Merges the pod into the reservations, so that the pods of a shared claim do not conflict. The API server refuses that without an allocation.
    async fn reserve(&mut self, allocation: &AllocationResult) -> Result<(), ClaimError> {
        let patch = json!({"metadata": {"uid": self.claim.metadata.uid}, "status": {"reservedFor": [references::consumer(&self.pod.pod)]}});
        self.claim = self.claims.patch(&self.key.name, "status", PatchKind::Strategic, "", &patch).await?;
        self.check(allocation)
    }

    /// Whether the claim has these devices and is reserved for the pod.
    fn check(&self, expected: &AllocationResult) -> Result<(), ClaimError> {
        let is_expected = |actual: &AllocationResult| same_devices(actual, expected) && actual.node_selector == expected.node_selector;
        let holds = references::allocation(&self.claim).is_some_and(is_expected) && references::is_reserved_for(&self.claim, &self.pod.pod);
        if holds { Ok(()) } else { Err(ClaimError::Changed(self.key.clone())) }
    }

    /// Gives the devices up if they fail or are late, so that the next attempt can choose others.
    async fn await_binding_conditions(&mut self, allocation: &AllocationResult, clock: &dyn Clock) -> Result<(), ClaimError> {
        if !has_binding_conditions(allocation) {
            return Ok(());
        }
        let since = references::allocation(&self.claim).and_then(|stored| stored.allocation_timestamp.as_ref()).map_or(clock.now(), timestamp);
        let time_left = BINDING_TIMEOUT.saturating_sub(clock.now().since(since.min(clock.now())));
        let result = tokio::time::timeout(time_left, self.watch_until_ready(allocation)).await;
        let result = result.unwrap_or_else(|_| Err(ClaimError::BindingTimeout(self.key.clone())));
        if matches!(result, Err(ClaimError::BindingFailed { .. } | ClaimError::BindingTimeout(_)))
            && let Err(error) = self.unreserve().await
        {
            debug!(pod = %self.pod.key, claim = %self.key, error = &error as &dyn std::error::Error, "failed to remove a reservation");
        }
        result
    }

    async fn watch_until_ready(&mut self, allocation: &AllocationResult) -> Result<(), ClaimError> {
        while !self.is_ready(allocation)? {
            let resource_version = text(&self.claim.metadata.resource_version).to_owned();
            let options = ListOptions { field_selector: format!("metadata.name={}", self.key.name), resource_version, ..ListOptions::default() };
            let mut watch = self.claims.watch(&options).await?;
            while let Some(event) = watch.next().await {
                match event? {
                    WatchEvent::Added(object) | WatchEvent::Modified(object) => {
                        self.claim = typed::from_value(&object).map_err(|_| ClaimError::Changed(self.key.clone()))?;
                        break;
                    }
                    WatchEvent::Deleted(_) => return Err(ClaimError::Deleted(self.key.clone())),
                    WatchEvent::Bookmark(_) => {}
                }
            }
        }
        Ok(())
    }

    fn is_ready(&self, allocation: &AllocationResult) -> Result<bool, ClaimError> {
        self.check(allocation)?;
        let mut is_ready = true;
        for result in references::results(allocation) {
            let mut reports = self.claim.status.iter().flat_map(|status| items(&status.devices));
            let report =
                reports.find(|r| (&r.driver, &r.pool, &r.device, &r.share_id) == (&result.driver, &result.pool, &result.device, &result.share_id));
            let conditions = report.map(|report| items(&report.conditions)).unwrap_or_default();
            let holding = |kind: &String| conditions.iter().find(|condition| condition.type_ == *kind && condition.status == "True");
            if let Some(failure) = items(&result.binding_failure_conditions).iter().find_map(holding) {
                return Err(ClaimError::BindingFailed { claim: self.key.clone(), reason: failure.reason.clone(), message: failure.message.clone() });
            }
            is_ready &= items(&result.binding_conditions).iter().all(|kind| holding(kind).is_some());
        }
        Ok(is_ready)
    }

    /// Removes the pod's reservation, and the allocation with the last one.
    async fn unreserve(&mut self) -> Result<(), ClaimError> {
        let mut conflicts = 0;
        while references::is_reserved_for(&self.claim, &self.pod.pod) {
            let mut status = self.claim.status.clone().unwrap_or_default();
            status.reserved_for.get_or_insert_default().retain(|consumer| consumer.uid != self.pod.uid);
            let status = if items(&status.reserved_for).is_empty() { ResourceClaimStatus::default() } else { status };
            match self.set_status(status).await {
                Err(error) if error.is_conflict() && conflicts < MAX_CONFLICTS => self.reload().await?,
                result => return Ok(result?),
            }
            conflicts += 1;
        }
        Ok(())
    }

    /// Deallocates the claim if it is unchanged since the decision.
    async fn release(&mut self, delete: bool) -> Result<(), ClientError> {
        // A binding that seemed to fail may have been written.
        let pod: Value = self.pods.get(&self.pod.key.name).await?;
        if pod["spec"]["nodeName"].as_str().is_some_and(|node| !node.is_empty()) {
            tokio::time::sleep(PAUSE).await;
            return Ok(());
        }
        self.set_status(ResourceClaimStatus::default()).await?;
        if delete {
            self.set_extended_status(Value::Null).await?;
            let others = items(&self.claim.metadata.finalizers).iter().filter(|finalizer| *finalizer != FINALIZER).cloned().collect();
            self.set_finalizers(others).await?;
            self.claims.delete(&self.key.name, &DeleteOptions { uid: self.claim.metadata.uid.clone(), ..DeleteOptions::default() }).await?;
        }
        Ok(())
    }

    async fn reload(&mut self) -> Result<(), ClaimError> {
        let current: Option<ResourceClaim> = self.claims.find(&self.key.name).await?;
        let current = current.filter(|current| current.metadata.uid == self.claim.metadata.uid);
        self.claim = current.ok_or_else(|| ClaimError::Deleted(self.key.clone()))?;
        Ok(())
    }

    async fn set_finalizers(&mut self, finalizers: Vec<String>) -> Result<(), ClientError> {
        let metadata = &self.claim.metadata;
        let patch = json!({"metadata": {"resourceVersion": metadata.resource_version, "finalizers": finalizers}});
        self.claim = self.claims.patch(&self.key.name, "", PatchKind::Merge, "", &patch).await?;
        Ok(())
    }

    async fn set_status(&mut self, status: ResourceClaimStatus) -> Result<(), ClientError> {
        let claim = ResourceClaim { status: Some(status), ..self.claim.clone() };
        self.claim = self.claims.update(&self.key.name, "status", &claim).await?;
        Ok(())
    }

    async fn set_extended_status(&self, status: Value) -> Result<(), ClientError> {
        let patch = json!({"metadata": {"uid": self.pod.uid}, "status": {"extendedResourceClaimStatus": status}});
        self.pods.patch::<Value>(&self.pod.key.name, "status", PatchKind::Merge, "", &patch).await.map(drop)
    }
}

#[cfg(test)]
mod tests;
