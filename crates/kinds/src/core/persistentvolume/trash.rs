//! The part of the [node-disk protocol](super::node_disk) that concerns deleted volumes.
//!
//! A node answers `delete` by moving the directory to its trash, which it lists on its Node. A
//! later `create` moves the directory back. Volumes are named after their claims' uids, so a
//! restored claim finds its files and a new claim of the same name does not.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde_json::Value;
use wheelhouse_meta::object::Object;

/// Node annotation with the names of the volumes in its trash, separated by commas.
pub const LIST_ANNOTATION: &str = "storage.wheelhouse.dev/deleted-volumes";
/// With a volume's name, a Node annotation that has the volume erased as soon as it is deleted.
pub const ERASE_PREFIX: &str = "erase.volumes.wheelhouse.dev/";
/// PersistentVolume annotation. With `false`, the volume bypasses its node's trash.
pub const KEEP_ANNOTATION: &str = "storage.wheelhouse.dev/keep-deleted";
/// PersistentVolume annotation with the name of its node.
pub const NODE_ANNOTATION: &str = "storage.wheelhouse.dev/node";

/// The deleted volumes that a Node can bring back.
pub fn listed(node: &ObjectMeta) -> impl Iterator<Item = &str> {
    node.annotations.as_ref().and_then(|all| all.get(LIST_ANNOTATION)).into_iter().flat_map(|list| list.split_terminator(','))
}

/// Whether the volume is among those that are [`listed`].
pub fn holds(node: &Value, volume: &str) -> bool {
    node.annotation(LIST_ANNOTATION).is_some_and(|list| list.split(',').any(|name| name == volume))
}

/// The volumes that a Node must erase instead of keeping them.
pub fn to_erase(node: &ObjectMeta) -> impl Iterator<Item = &str> {
    node.annotations.iter().flatten().filter(|(_, value)| *value == "true").filter_map(|(key, _)| key.strip_prefix(ERASE_PREFIX))
}
