//! What the node may have done with each volume of each pod: a write-ahead log with one `vol_data.json` per entry.
//!
//! A step is recorded before the driver is called, and a record is removed after the driver has undone everything. So after a crash, a power cut
//! or a timeout a record can overstate what happened but never understate it, and the driver's calls are idempotent.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use wheelhouse_runtime::files;

use super::layout::{self, PLUGIN, POD_DEVICES, POD_VOLUMES, RECORD, TARGET, UNSTAGING};
use super::volume::{Volume, sha256};

/// The `pod_uid` of a volume that its driver failed to unstage after its last pod.
pub(super) const NO_POD: &str = "";

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key {
    pub(super) pod_uid: String,
    pub(super) volume: String,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Progress {
    /// The driver has done nothing. Such a record is only in memory, where it keeps the volume in the Node's `volumesInUse`.
    Wanted,
    /// The volume may be staged, and is not published.
    Staged,
    /// The volume may be staged and published. A record that the stock kubelet wrote says no more than this.
    #[default]
    Published,
    /// The volume was published and has its `fsGroup`.
    Ready,
}

/// The kubelet's fields, plus `volumeMode` and `progress`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Record {
    #[serde(rename = "specVolID")]
    pub(super) name: String,
    pub(super) driver_name: String,
    pub(super) volume_handle: String,
    #[serde(default)]
    node_name: String,
    #[serde(rename = "attachmentID", skip_serializing_if = "Option::is_none")]
    pub(super) attachment: Option<String>,
    #[serde(default)]
    volume_lifecycle_mode: String,
    #[serde(default)]
    volume_mode: String,
    /// The label with which the driver mounts the volume.
    #[serde(rename = "seLinuxMountContext", skip_serializing_if = "Option::is_none")]
    pub(super) selinux_label: Option<String>,
    #[serde(default)]
    pub(super) progress: Progress,
}

impl Record {
    pub(super) fn wanted(volume: &Volume, node: &str, attachment: Option<String>) -> Self {
        Self {
            name: volume.name.clone(),
            driver_name: volume.driver.clone(),
            volume_handle: volume.handle.clone(),
            node_name: node.to_owned(),
            attachment,
            volume_lifecycle_mode: if volume.is_inline() { "Ephemeral" } else { "Persistent" }.to_owned(),
            volume_mode: if volume.is_block { "Block" } else { "Filesystem" }.to_owned(),
            selinux_label: None,
            progress: Progress::Wanted,
        }
    }

    /// The name in the Node's `volumesInUse` and `volumesAttached`.
    pub(super) fn unique_name(&self) -> String {
        format!("kubernetes.io/csi/{}^{}", self.driver_name, self.volume_handle)
    }

    pub(super) fn is_inline(&self) -> bool {
        self.volume_lifecycle_mode == "Ephemeral"
    }

    pub(super) fn is_block(&self) -> bool {
        self.volume_mode == "Block"
    }
}

pub(super) struct Records {
    root: PathBuf,
    all: Mutex<BTreeMap<Key, Record>>,
}

impl Records {
    /// An unreadable record is logged, and keeps its pod's directory on disk.
    pub(super) fn load(root: &Path) -> Self {
        let entries = |folder: PathBuf| fs::read_dir(folder).into_iter().flatten().flatten();
        let mut all = BTreeMap::new();
        let pods = entries(root.join("pods")).map(|pod| (pod.file_name().to_string_lossy().into_owned(), pod.path().join(POD_VOLUMES)));
        for (pod_uid, volumes) in pods.chain([(NO_POD.to_owned(), root.join(UNSTAGING))]) {
            for volume in entries(volumes) {
                let path = volume.path().join(RECORD);
                let key = Key { pod_uid: pod_uid.clone(), volume: volume.file_name().to_string_lossy().into() };
                match fs::read(&path).and_then(|bytes| Ok(serde_json::from_slice::<Record>(&bytes)?)) {
                    Ok(record) => drop(all.insert(key, record)),
                    Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                    Err(error) => tracing::warn!(path = %path.display(), %error, "failed to read the record of a CSI volume"),
                }
            }
        }
        Self { root: root.to_owned(), all: Mutex::new(all) }
    }

    pub(super) fn get(&self, key: &Key) -> Option<Record> {
        self.all.lock().get(key).cloned()
    }

    pub(super) fn keys(&self) -> Vec<Key> {
        self.all.lock().keys().cloned().collect()
    }

    /// The volumes that must not be detached.
    pub(super) fn in_use(&self) -> Vec<String> {
        let all = self.all.lock();
        let attached = all.values().filter(|record| record.attachment.is_some() && !record.is_inline());
        attached.map(Record::unique_name).collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// Whether another record will unstage the volume in its turn.
    pub(super) fn is_staged_by_other(&self, key: &Key, record: &Record) -> bool {
        let staging = self.staging(record);
        self.all.lock().iter().any(|(other, record)| other != key && record.progress > Progress::Wanted && self.staging(record) == staging)
    }

    /// Whether another pod may have the volume mounted.
    pub(super) fn is_published_for_other_pod(&self, key: &Key, record: &Record) -> bool {
        let name = record.unique_name();
        let is_published = |other: &Record| other.progress >= Progress::Published && other.unique_name() == name;
        self.all.lock().iter().any(|(owner, other)| owner.pod_uid != key.pod_uid && is_published(other))
    }

    /// Whether the volume is staged for a pod with another SELinux label. A mount has one label until it is unstaged.
    pub(super) fn is_staged_with_other_label(&self, record: &Record) -> bool {
        let staging = self.staging(record);
        let differs = |other: &Record| other.progress > Progress::Wanted && other.selinux_label != record.selinux_label;
        self.all.lock().values().any(|other| differs(other) && self.staging(other) == staging)
    }

    /// Adds a record unless the driver may have acted on an earlier one, and returns the one that counts.
    pub(super) fn want(&self, key: &Key, record: Record) -> Record {
        let mut all = self.all.lock();
        let kept = all.remove(key).filter(|earlier| earlier.progress > Progress::Wanted);
        all.entry(key.clone()).or_insert(kept.unwrap_or(record)).clone()
    }

    /// Durably records the progress.
    pub(super) async fn set(&self, key: &Key, record: &mut Record, progress: Progress) -> io::Result<()> {
        if record.progress == progress {
            return Ok(());
        }
        let (folder, changed) = (self.folder(key), Record { progress, ..record.clone() });
        if progress == Progress::Wanted {
            layout::remove(&folder.join(RECORD))?;
            layout::remove_folder(&folder)?;
        } else {
            let (bytes, is_first) = (serde_json::to_vec(&changed)?, record.progress == Progress::Wanted);
            tokio::task::spawn_blocking(move || write(&folder, &bytes, is_first)).await??;
        }
        self.all.lock().insert(key.clone(), changed.clone());
        *record = changed;
        Ok(())
    }

    /// Drops a record whose progress is `Wanted`.
    pub(super) fn forget(&self, key: &Key) {
        self.all.lock().remove(key);
    }

    /// Moves a `Staged` record from its pod to `NO_POD`. After a crash both may exist, and the
    /// one that is undone last unstages the volume.
    pub(super) async fn disown(&self, key: &Key, mut record: Record) -> io::Result<()> {
        let staging = self.staging(&record).display().to_string();
        let ownerless = Key { pod_uid: NO_POD.to_owned(), volume: sha256(&[staging.as_str()]) };
        self.set(&ownerless, &mut Record { progress: Progress::Wanted, ..record.clone() }, Progress::Staged).await?;
        self.set(key, &mut record, Progress::Wanted).await?;
        self.forget(key);
        Ok(())
    }

    fn folder(&self, key: &Key) -> PathBuf {
        if key.pod_uid == NO_POD {
            return self.root.join(UNSTAGING).join(&key.volume);
        }
        self.root.join("pods").join(&key.pod_uid).join(POD_VOLUMES).join(&key.volume)
    }

    pub(super) fn staging(&self, record: &Record) -> PathBuf {
        if record.is_block() {
            return self.root.join(PLUGIN).join("volumeDevices/staging").join(&record.name);
        }
        self.root.join(PLUGIN).join(&record.driver_name).join(sha256(&[&record.volume_handle])).join("globalmount")
    }

    pub(super) fn target(&self, key: &Key, record: &Record) -> PathBuf {
        if record.is_block() {
            return self.root.join(PLUGIN).join("volumeDevices/publish").join(&key.volume).join(&key.pod_uid);
        }
        self.folder(key).join(TARGET)
    }

    pub(super) fn device_link(&self, key: &Key) -> PathBuf {
        self.root.join("pods").join(&key.pod_uid).join(POD_DEVICES).join(&key.volume)
    }
}

fn write(folder: &Path, bytes: &[u8], is_first: bool) -> io::Result<()> {
    layout::create(folder)?;
    files::replace(&folder.join(RECORD), bytes, files::PUBLIC)?;
    // The directories up to `pods` may be as new as the first record.
    folder.ancestors().skip(1).take(if is_first { 4 } else { 0 }).try_for_each(|folder| File::open(folder)?.sync_all())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(pod: &str) -> Key {
        Key { pod_uid: pod.into(), volume: "pv".into() }
    }

    fn wanted() -> Record {
        let volume = Volume { name: "pv".into(), claim: Some("c".into()), driver: "d".into(), handle: "h".into(), ..Volume::default() };
        Record::wanted(&volume, "node", Some("csi-1".into()))
    }

    #[tokio::test]
    async fn a_new_setting_of_the_driver_counts_until_the_volume_is_staged() {
        let root = tempfile::tempdir().unwrap();
        let records = Records::load(root.path());
        records.want(&key("a"), wanted());
        let mut record = records.want(&key("a"), Record { attachment: None, ..wanted() });
        assert_eq!((&record.attachment, records.in_use().len()), (&None, 0));
        records.set(&key("a"), &mut record, Progress::Staged).await.unwrap();
        assert_eq!(records.want(&key("a"), wanted()), record);
    }

    #[tokio::test]
    async fn only_steps_that_reached_the_driver_survive_a_restart() {
        let root = tempfile::tempdir().unwrap();
        let records = Records::load(root.path());
        let (mut first, second) = (records.want(&key("a"), wanted()), records.want(&key("b"), wanted()));
        assert_eq!(records.in_use(), ["kubernetes.io/csi/d^h"]);
        records.set(&key("a"), &mut first, Progress::Staged).await.unwrap();
        assert!(records.is_staged_by_other(&key("b"), &second) && !records.is_staged_by_other(&key("a"), &first));

        let restarted = Records::load(root.path());
        assert_eq!((restarted.keys(), restarted.get(&key("a"))), (vec![key("a")], Some(first.clone())));
        restarted.set(&key("a"), &mut first, Progress::Wanted).await.unwrap();
        assert!(Records::load(root.path()).in_use().is_empty());
    }

    #[tokio::test]
    async fn a_disowned_volume_frees_its_pod_and_stays_in_use_across_restarts() {
        let root = tempfile::tempdir().unwrap();
        let records = Records::load(root.path());
        let mut record = records.want(&key("a"), wanted());
        records.set(&key("a"), &mut record, Progress::Staged).await.unwrap();
        records.disown(&key("a"), record.clone()).await.unwrap();
        layout::remove_unpublished(&root.path().join("pods/a")).unwrap();

        let restarted = Records::load(root.path());
        assert_eq!(restarted.keys(), records.keys());
        assert_eq!(restarted.in_use(), ["kubernetes.io/csi/d^h"]);
        restarted.set(&restarted.keys()[0], &mut record, Progress::Wanted).await.unwrap();
        assert!(Records::load(root.path()).keys().is_empty());
    }

    #[tokio::test]
    async fn a_pod_holds_a_volume_until_it_is_unpublished() {
        let root = tempfile::tempdir().unwrap();
        let records = Records::load(root.path());
        let mut first = records.want(&key("a"), wanted());
        for (progress, is_held) in [(Progress::Published, true), (Progress::Ready, true), (Progress::Staged, false)] {
            records.set(&key("a"), &mut first, progress).await.unwrap();
            assert_eq!(["a", "b"].map(|pod| records.is_published_for_other_pod(&key(pod), &wanted())), [false, is_held]);
        }
    }

    #[test]
    fn a_record_of_the_stock_kubelet_counts_as_published() {
        let text =
            r#"{"attachmentID":"csi-1","driverName":"d","nodeName":"n","specVolID":"pv","volumeHandle":"h","volumeLifecycleMode":"Persistent"}"#;
        let record: Record = serde_json::from_str(text).unwrap();
        assert_eq!((record.progress, record.is_block(), record.attachment.as_deref()), (Progress::Published, false, Some("csi-1")));
    }

    #[tokio::test]
    async fn a_staged_volume_keeps_its_selinux_label_across_restarts() {
        let root = tempfile::tempdir().unwrap();
        let labelled = |label: &str| Record { selinux_label: Some(label.into()), ..wanted() };
        let records = Records::load(root.path());
        let mut first = records.want(&key("a"), labelled("one"));
        assert!(!records.is_staged_with_other_label(&labelled("two")));
        records.set(&key("a"), &mut first, Progress::Staged).await.unwrap();
        let restarted = Records::load(root.path());
        assert_eq!([labelled("one"), labelled("two"), wanted()].map(|record| restarted.is_staged_with_other_label(&record)), [false, true, true]);
    }
}
