//! Records in a pod's directory which PersistentVolumes it started with, so that a restarted agent does not need the pod's claims.
//!
//! The records also say which pod has a `ReadWriteOncePod` volume. A pod that names its node has not passed the scheduler's check.

use std::path::Path;
use std::{fs, io};

use k8s_openapi::api::core::v1::PersistentVolume;
use parking_lot::Mutex;

use super::claims::Claimed;
use crate::spec::meta;

const FILE: &str = "claimed-volumes.json";

/// Makes one of two pods that start together the first.
static ACQUIRING: Mutex<()> = Mutex::new(());

/// `None` if there is no usable record, as for a pod that an older agent started.
pub fn read(pod_folder: &Path) -> Option<Claimed> {
    serde_json::from_slice(&fs::read(pod_folder.join(FILE)).ok()?).ok()
}

/// Does not sync: a pod does not survive a power cut, and starts again from its claims.
pub fn write(pod_folder: &Path, claimed: &Claimed) -> io::Result<()> {
    if claimed.is_empty() { Ok(()) } else { fs::write(pod_folder.join(FILE), serde_json::to_vec(claimed)?) }
}

/// Writes the record, or fails with `ResourceBusy` if another pod has one of its `ReadWriteOncePod` volumes.
pub fn acquire(pod_folder: &Path, claimed: &Claimed) -> io::Result<()> {
    let _turn = ACQUIRING.lock();
    for (name, volume) in claimed.iter().filter(|(_, volume)| is_exclusive(volume)) {
        let others = fs::read_dir(pod_folder.parent().unwrap_or(pod_folder))?.flatten().map(|entry| entry.path()).filter(|other| other != pod_folder);
        let mut held = others.filter_map(|other| read(&other)).flat_map(Claimed::into_values);
        if held.any(|held| meta(&held.metadata.name) == meta(&volume.metadata.name)) {
            let cause = "volume uses the ReadWriteOncePod access mode and is already in use by another pod";
            return Err(io::Error::new(io::ErrorKind::ResourceBusy, format!("MountVolume.SetUp failed for volume {name:?} : {cause}")));
        }
    }
    write(pod_folder, claimed)
}

/// For a pod that has unmounted its volumes. Missing is fine.
pub fn remove(pod_folder: &Path) -> io::Result<()> {
    wheelhouse_runtime::ignore_not_found(fs::remove_file(pod_folder.join(FILE)))
}

fn is_exclusive(volume: &PersistentVolume) -> bool {
    volume.spec.iter().flat_map(|spec| spec.access_modes.iter().flatten()).any(|mode| mode == "ReadWriteOncePod")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_exclusive_volume_of_any_type_waits_for_its_first_pod_to_end() {
        for (mode, is_shared) in [("ReadWriteOnce", true), ("ReadWriteOncePod", false)] {
            let pods = tempfile::tempdir().unwrap();
            let [first, second] = ["first", "second"].map(|uid| pods.path().join(uid));
            [&first, &second].iter().for_each(|folder| fs::create_dir(folder).unwrap());
            let volume = serde_json::json!({"data": {"metadata": {"name": "pv"}, "spec": {"accessModes": [mode], "hostPath": {"path": "/disk"}}}});
            let claimed: Claimed = serde_json::from_value(volume).unwrap();
            assert_eq!([&first, &second, &first].map(|folder| acquire(folder, &claimed).is_ok()), [true, is_shared, true]);
            remove(&first).unwrap();
            acquire(&second, &claimed).unwrap();
        }
    }

    #[test]
    fn only_a_complete_record_is_read() {
        let folder = tempfile::tempdir().unwrap();
        let claimed: Claimed = serde_json::from_str(r#"{"data": {"metadata": {"name": "pv"}, "spec": {"local": {"path": "/disk"}}}}"#).unwrap();
        assert_eq!(read(folder.path()), None);
        write(folder.path(), &claimed).unwrap();
        assert_eq!(read(folder.path()), Some(claimed));
        fs::write(folder.path().join(FILE), r#"{"data": {"#).unwrap();
        assert_eq!(read(folder.path()), None);
    }
}
