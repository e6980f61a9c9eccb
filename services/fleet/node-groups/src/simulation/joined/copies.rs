//! Copies of volumes. A copy's number is the marker that it has, which stands in for restic and the bucket.

use std::fs;
use std::path::Path;

use k8s_openapi::api::core::v1::{PersistentVolume, PersistentVolumeClaim};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde_json::{Value, json};
use wheelhouse_base::{Clock, ClusterId};
use wheelhouse_kinds::core::persistentvolume::copies::protocol::{self, Done};
use wheelhouse_kinds::core::persistentvolume::copies::{CopyId, Volume, VolumeCopy, last_of};
use wheelhouse_kinds::core::persistentvolume::node_disk::{claim_uid, request_key};
use wheelhouse_kinds::validation::text;
use wheelhouse_node::volume_owners::Owners;

use super::control_plane::{ControlPlane, settle};
use super::disk::Marker;
use super::pods;
use super::site::Site;

/// A restored volume has this file in place of a marker, until its database has started.
const COPY_FILE: &str = "copy";

impl Site {
    /// A running database's node copies its volume.
    pub async fn copy(&mut self, database: &'static str) {
        let Some((claim, volume)) = self.claim_and_volume(database).filter(|_| self.pods.is_running(&self.plane.view(), database)) else { return };
        let Some(mut volume) = Volume::of(&volume, &claim) else { return };
        let (marker, now) = (self.oracle.written[&volume.name], self.plane.time.now());
        self.oracle.tell(&format!("{database} gets a copy of the marker {marker}"));
        volume.copies.order(now);
        let copy = VolumeCopy::new(CopyId::new(ClusterId::system(), &volume.name, 0, marker as i64), &Done::default(), now);
        volume.copies.end(volume.copies.ordered, Ok(copy), now);
        let patch = json!({"metadata": {"annotations": volume.patch()["metadata"]["annotations"]}});
        self.plane.patch(&format!("/api/v1/persistentvolumes/{}", volume.name), &patch).await;
        settle().await;
    }

    /// The user gives a database the files of its last copy, if it has one.
    pub async fn restore_copy(&mut self, database: &'static str) {
        let Some((claim, volume)) = self.claim_and_volume(database) else { return };
        let Some(copy) = last_of(&claim, Some(&volume)) else { return };
        let at = self.plane.view().revision().to_string();
        let options = json!({"at": at, "namespace": database, "kinds": ["pvc"], "volumes": true});
        let report: Value = serde_json::from_slice(&self.plane.post("/wheelhouse/backup/restore", &options).await).unwrap();
        let action = report["objects"][0]["action"].as_str().unwrap();
        self.oracle.tell(&format!("the user restores the copy of the marker {} for {database}: {action}", copy.number));
        if action == "Replace" {
            let replaced = self.oracle.written.get(volume["metadata"]["name"].as_str().unwrap()).copied();
            self.oracle.claim_deleted(database, replaced);
            self.oracle.expected.insert(database, copy.number as Marker);
        }
        settle().await;
    }

    fn claim_and_volume(&self, database: &str) -> Option<(Value, Value)> {
        let view = self.plane.view();
        let claim = pods::claim(&view, database)?;
        let volume = view.get::<PersistentVolume>("", text(&claim.spec.as_ref()?.volume_name))?;
        Some((json!(*claim), json!(*volume)))
    }
}

/// Does what the agent does with the Node's requests for restores.
pub async fn serve(plane: &ControlPlane, node: &ObjectMeta, owners: &Owners) {
    for volume in protocol::restores(node).into_keys() {
        let Some(claim) = plane.view().by_uid(claim_uid(volume).unwrap()).and_then(|claim| claim.typed::<PersistentVolumeClaim>()) else { continue };
        let path = owners.directory.join(volume);
        owners.claim(volume).unwrap();
        if fs::create_dir(&path).is_ok() {
            fs::write(path.join(COPY_FILE), CopyId::source_of(&json!(*claim)).unwrap().number.to_string()).unwrap();
        }
        plane.patch(&format!("/api/v1/nodes/{}", text(&node.name)), &json!({"metadata": {"annotations": {request_key(volume): "created"}}})).await;
    }
}

/// The marker whose copy a volume was just filled with.
pub fn take_restored(volume: &Path) -> Option<Marker> {
    let marker = fs::read_to_string(volume.join(COPY_FILE)).ok()?.parse().unwrap();
    fs::remove_file(volume.join(COPY_FILE)).unwrap();
    Some(marker)
}
