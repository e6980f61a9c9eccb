//! What users read about in-tree volume sources, which this node mounts only through their CSI drivers. Pure.

use serde::Serialize;

/// The field of a Volume or PersistentVolume, and the driver that replaces it.
const DRIVERS: [(&str, &str); 10] = [
    ("iscsi", "iscsi.csi.k8s.io"),
    ("awsElasticBlockStore", "ebs.csi.aws.com"),
    ("gcePersistentDisk", "pd.csi.storage.gke.io"),
    ("azureDisk", "disk.csi.azure.com"),
    ("azureFile", "file.csi.azure.com"),
    ("cinder", "cinder.csi.openstack.org"),
    ("vsphereVolume", "csi.vsphere.vmware.com"),
    ("portworxVolume", "pxd.portworx.com"),
    ("rbd", "rbd.csi.ceph.com"),
    ("cephfs", "cephfs.csi.ceph.com"),
];

/// `spec` is a pod's Volume or the spec of a PersistentVolume.
pub(super) fn message(spec: &impl Serialize) -> String {
    let spec = serde_json::to_value(spec).unwrap_or_default();
    match DRIVERS.iter().find(|(field, _)| spec[field].is_object()) {
        Some((field, driver)) => {
            format!(
                "this node does not support in-tree {field} volumes; install the CSI driver {driver} and use a PersistentVolume with a csi source"
            )
        }
        None => "this node does not support this volume type; use a CSI driver".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_message_names_the_csi_driver() {
        assert!(message(&json!({"name": "v", "rbd": {"image": "i"}})).contains("install the CSI driver rbd.csi.ceph.com"));
        assert!(message(&json!({"iscsi": {}})).contains("iscsi.csi.k8s.io"));
        assert!(message(&json!({"fc": {}})).contains("this volume type"));
    }
}
