//! The node's part of volume expansion: the external-resizer grows the disk and marks the claim, and the node has the driver grow the filesystem.

use k8s_openapi::api::core::v1::{PersistentVolume, PersistentVolumeClaim, PersistentVolumeClaimCondition, Pod};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use serde_json::{Value, json};
use tonic::Code;
use wheelhouse_base::Timestamp;
use wheelhouse_client::PatchKind;
use wheelhouse_kinds::time::api_time;

use super::api::{CapacityRange, NodeExpandVolumeRequest};
use super::driver::{CALL_TIMEOUT, CallError, Capability, Driver};
use super::mounter::Mounter;
use super::records::{Key, Progress};
use super::volume::Volume;
use crate::socket::within;
use crate::spec::meta;

const STORAGE: &str = "storage";
const IN_PROGRESS: &str = "NodeResizeInProgress";
const ERROR: &str = "NodeResizeError";
/// The conditions that a finished expansion removes.
const CONDITIONS: [&str; 4] = ["Resizing", "FileSystemResizePending", "ControllerResizeError", ERROR];
/// The external-resizer sets it on a claim whose driver needs no call on the nodes.
const NOT_REQUIRED: &str = "volume.kubernetes.io/node-expansion-not-required";

/// What a claim asks of this node.
#[derive(Debug, PartialEq)]
enum Due {
    /// Expand and update the claim. An older resizer does not record the size in the claim, so the PersistentVolume's counts.
    Pending(Option<Quantity>),
    /// Another node has expanded a shared volume and updated the claim.
    CatchUp(Quantity),
}

/// Expands the volume if its claim asks for that, and returns whether it did. `known` is the size in bytes that this mount last had.
pub(super) async fn reconcile(mounter: &Mounter, key: &Key, pod: &Pod, volume: &Volume, known: &mut Option<i64>) -> Result<bool, String> {
    let driver = mounter.registry.driver(&volume.driver).filter(|driver| driver.has(Capability::ExpandVolume));
    let (Some(driver), Some(name)) = (driver, &volume.claim) else { return Ok(false) };
    let client = &mounter.context.client;
    let claims = client.api("", "v1", "persistentvolumeclaims", meta(&pod.metadata.namespace));
    let mut claim: PersistentVolumeClaim = claims.get(name).await.map_err(|error| format!("failed to fetch PVC {name}: {error}"))?;
    let before = *known.get_or_insert_with(|| capacity(&claim).map_or(0, bytes));
    let (size, updates_claim) = match due(&claim, before) {
        None => return Ok(false),
        Some(Due::CatchUp(size)) => (size, false),
        Some(Due::Pending(Some(size))) => (size, true),
        Some(Due::Pending(None)) => {
            let bound = client.api("", "v1", "persistentvolumes", "").get::<PersistentVolume>(&volume.name).await;
            let bound = bound.map_err(|error| format!("failed to fetch PV {}: {error}", volume.name))?;
            (bound.spec.and_then(|spec| spec.capacity?.remove(STORAGE)).ok_or("the PersistentVolume has no capacity")?, true)
        }
    };
    if volume.read_only {
        return Err("requested read-only file system".to_owned());
    }
    // The resource version makes this fail if the resizer has changed the claim meanwhile.
    let update = async |version: Option<String>, status: Value| {
        let patch = json!({"metadata": {"resourceVersion": version}, "status": status});
        let patched = claims.patch::<PersistentVolumeClaim>(name, "status", PatchKind::Merge, "", &patch).await;
        patched.map_err(|error| format!("failed to update the status of PVC {name}: {error}"))
    };
    if resize_status(&claim) == Some("NodeResizePending") {
        claim = update(claim.metadata.resource_version, json!({"allocatedResourceStatuses": {STORAGE: IN_PROGRESS}})).await?;
    }
    let secrets = mounter.credentials.secret(volume.expand_secret.as_ref()).await?;
    match expand(mounter, &driver, key, volume, NodeExpandVolumeRequest { secrets, ..sized(&size) }).await {
        None => return Ok(false),
        Some(Ok(())) => {}
        Some(Err(error)) => {
            if updates_claim && error.is_final() {
                update(claim.metadata.resource_version.clone(), refused(&claim, &error, mounter.context.clock.now())).await?;
            }
            return Err(error.to_string());
        }
    }
    if updates_claim {
        update(claim.metadata.resource_version.clone(), finished(&claim, &size)).await?;
    }
    *known = Some(bytes(&size));
    Ok(true)
}

fn sized(size: &Quantity) -> NodeExpandVolumeRequest {
    NodeExpandVolumeRequest { capacity_range: Some(CapacityRange { required_bytes: bytes(size), limit_bytes: 0 }), ..Default::default() }
}

/// `None` if the volume is no longer published.
async fn expand(mounter: &Mounter, driver: &Driver, key: &Key, volume: &Volume, request: NodeExpandVolumeRequest) -> Option<Result<(), CallError>> {
    let (_turn, record) = mounter.lock(key).await.filter(|(_, record)| record.progress == Progress::Ready)?;
    let request = NodeExpandVolumeRequest {
        volume_id: volume.handle.clone(),
        volume_path: mounter.records.target(key, &record).display().to_string(),
        staging_target_path: mounter.staging_argument(driver, &record),
        volume_capability: Some(driver.usage_of(volume, None)),
        ..request
    };
    Some(driver.client().node_expand_volume(within(request, CALL_TIMEOUT)).await.map(drop).map_err(CallError::from))
}

fn due(claim: &PersistentVolumeClaim, known: i64) -> Option<Due> {
    let status = claim.status.as_ref()?;
    let is_marked = status.conditions.iter().flatten().any(|condition| condition.type_ == "FileSystemResizePending");
    let is_shared = status.access_modes.iter().flatten().any(|mode| mode == "ReadWriteMany");
    let is_exempt = claim.metadata.annotations.as_ref().is_some_and(|all| all.contains_key(NOT_REQUIRED));
    match resize_status(claim) {
        Some("NodeResizePending" | IN_PROGRESS) => Some(Due::Pending(status.allocated_resources.as_ref().and_then(|all| all.get(STORAGE)).cloned())),
        Some(_) => None,
        None if is_marked => Some(Due::Pending(None)),
        None => capacity(claim).filter(|size| is_shared && !is_exempt && bytes(size) > known).cloned().map(Due::CatchUp),
    }
}

/// A merge patch of the claim's status.
fn finished(claim: &PersistentVolumeClaim, size: &Quantity) -> Value {
    let others: Vec<_> = conditions(claim).filter(|condition| !CONDITIONS.contains(&condition.type_.as_str())).collect();
    json!({"capacity": {STORAGE: size}, "allocatedResourceStatuses": {STORAGE: null}, "conditions": others})
}

/// A merge patch of the claim's status. An infeasible expansion is not retried until the user requests another size.
fn refused(claim: &PersistentVolumeClaim, error: &CallError, now: Timestamp) -> Value {
    let since = conditions(claim).find(|condition| condition.type_ == ERROR).and_then(|condition| condition.last_transition_time.clone());
    // The resizer takes up a lowered request only after the larger one is infeasible.
    let is_given_up = since.is_some() && is_lowered(claim);
    let failure = PersistentVolumeClaimCondition {
        type_: ERROR.to_owned(),
        status: "True".to_owned(),
        message: Some(format!("failed to expand pvc with {error}")),
        last_transition_time: since.or_else(|| Some(api_time(now))),
        ..Default::default()
    };
    let mut patch = json!({"conditions": conditions(claim).filter(|condition| condition.type_ != ERROR).chain([&failure]).collect::<Vec<_>>()});
    if is_given_up || matches!(error.code(), Code::InvalidArgument | Code::OutOfRange | Code::NotFound) {
        patch["allocatedResourceStatuses"] = json!({STORAGE: "NodeResizeInfeasible"});
    }
    patch
}

/// Whether the claim now requests less than the expansion that is under way.
fn is_lowered(claim: &PersistentVolumeClaim) -> bool {
    let requested = claim.spec.as_ref().and_then(|spec| spec.resources.as_ref()?.requests.as_ref()?.get(STORAGE));
    let allocated = claim.status.as_ref().and_then(|status| status.allocated_resources.as_ref()?.get(STORAGE));
    requested.zip(allocated).is_some_and(|(requested, allocated)| bytes(requested) < bytes(allocated))
}

fn conditions(claim: &PersistentVolumeClaim) -> impl Iterator<Item = &PersistentVolumeClaimCondition> {
    claim.status.iter().flat_map(|status| status.conditions.iter().flatten())
}

fn resize_status(claim: &PersistentVolumeClaim) -> Option<&str> {
    claim.status.as_ref()?.allocated_resource_statuses.as_ref()?.get(STORAGE).map(String::as_str)
}

fn capacity(claim: &PersistentVolumeClaim) -> Option<&Quantity> {
    claim.status.as_ref()?.capacity.as_ref()?.get(STORAGE)
}

fn bytes(size: &Quantity) -> i64 {
    wheelhouse_meta::Quantity::parse(&size.0).map_or(0, |size| size.value())
}

#[cfg(test)]
mod tests {
    use tonic::Status;

    use super::*;

    fn claim(status: Value) -> PersistentVolumeClaim {
        serde_json::from_value(json!({"metadata": {}, "status": status})).unwrap()
    }

    #[test]
    fn the_node_expands_only_after_the_resizer() {
        let size = || Quantity("2Ki".into());
        let at = |step: &str| due(&claim(json!({"allocatedResources": {STORAGE: "2Ki"}, "allocatedResourceStatuses": {STORAGE: step}})), 1024);
        assert_eq!([at("NodeResizePending"), at(IN_PROGRESS)], [Some(Due::Pending(Some(size()))), Some(Due::Pending(Some(size())))]);
        assert_eq!([at("ControllerResizeInProgress"), at("NodeResizeInfeasible")], [None, None]);
        assert_eq!(due(&claim(json!({"conditions": [{"type": "FileSystemResizePending", "status": "True"}]})), 1024), Some(Due::Pending(None)));
        let grown = |mode: &str, known| due(&claim(json!({"accessModes": [mode], "capacity": {STORAGE: "2Ki"}})), known);
        assert_eq!(
            [grown("ReadWriteMany", 1024), grown("ReadWriteMany", 2048), grown("ReadWriteOnce", 1024)],
            [Some(Due::CatchUp(size())), None, None]
        );
    }

    #[test]
    fn the_outcome_changes_only_the_resize_conditions() {
        let claim =
            claim(json!({"conditions": [{"type": "FileSystemResizePending", "status": "True"}, {"type": "ModifyingVolume", "status": "True"}]}));
        assert_eq!(finished(&claim, &Quantity("2Ki".into()))["conditions"], json!([{"type": "ModifyingVolume", "status": "True"}]));
        let after = |status: Status| refused(&claim, &status.into(), Timestamp::from_secs(1));
        assert_eq!(after(Status::out_of_range("too large"))["allocatedResourceStatuses"][STORAGE], "NodeResizeInfeasible");
        let retried = after(Status::internal("busy"));
        assert_eq!((&retried["conditions"][2]["type"], &retried["allocatedResourceStatuses"]), (&json!(ERROR), &Value::Null));
    }

    #[test]
    fn an_expansion_that_keeps_failing_is_infeasible_once_the_request_is_lowered() {
        let after = |requested: &str, conditions: Value| {
            let mut claim = claim(json!({"allocatedResources": {STORAGE: "9Gi"}, "conditions": conditions}));
            claim.spec = serde_json::from_value(json!({"resources": {"requests": {STORAGE: requested}}})).unwrap();
            refused(&claim, &Status::permission_denied("no").into(), Timestamp::from_secs(1))["allocatedResourceStatuses"][STORAGE].clone()
        };
        let failed = json!([{"type": ERROR, "status": "True", "lastTransitionTime": "2026-01-01T00:00:00Z"}]);
        assert_eq!([after("9Gi", failed.clone()), after("5Gi", json!([]))], [Value::Null, Value::Null]);
        assert_eq!(after("5Gi", failed), "NodeResizeInfeasible");
    }
}
