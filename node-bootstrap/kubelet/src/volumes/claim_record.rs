//! Records in a pod's directory which PersistentVolumes it started with, so that a restarted agent does not need the pod's claims.

use std::path::Path;
use std::{fs, io};

use super::claims::Claimed;

const FILE: &str = "claimed-volumes.json";

/// `None` if there is no usable record, as for a pod that an older agent started.
pub fn read(pod_folder: &Path) -> Option<Claimed> {
    serde_json::from_slice(&fs::read(pod_folder.join(FILE)).ok()?).ok()
}

/// Does not sync: a pod does not survive a power cut, and starts again from its claims.
pub fn write(pod_folder: &Path, claimed: &Claimed) -> io::Result<()> {
    if claimed.is_empty() { Ok(()) } else { fs::write(pod_folder.join(FILE), serde_json::to_vec(claimed)?) }
}

#[cfg(test)]
mod tests {
    use super::*;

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
