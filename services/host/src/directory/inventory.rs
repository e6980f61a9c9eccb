//! The replica files of a host: active ones in `replicas/`, quarantined ones in `quarantine/`.
//!
//! A replica is quarantined when its assignment disappears and the host has not seen it being deleted. That happens when the host was replaced
//! while it was down, but also when the system cluster returns to an earlier state, and then this may be the last copy of a cluster. Quarantine
//! moves only the file: the data stays in RocksDB. The file's modification time is the start of the quarantine.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::time::{Duration, SystemTime};

use wheelhouse_kinds::fleet::ControlPlaneReplica;

use crate::directory::{Directory, DirectoryError, ReplicaFile};
use crate::plan::{Place, Stored};

/// Long enough for an operator to react to the alert; bounded, because the replica may hold the keys of a deleted cluster.
pub const QUARANTINE: Duration = Duration::from_secs(30 * 24 * 3600);

pub(crate) const ACTIVE: &str = "replicas";
pub(crate) const QUARANTINED: &str = "quarantine";

/// One replica's file.
#[derive(Debug)]
pub struct Item {
    /// The error says why this build cannot read the file.
    pub file: Result<ReplicaFile, String>,
    pub place: Place,
}

/// All replica files, by object name.
pub type Inventory = BTreeMap<String, Item>;

impl Item {
    /// The planner's view of the file.
    pub fn stored(&self) -> Stored {
        let file = self.file.as_ref().ok();
        let settings = file.map(|file| file.settings.clone()).unwrap_or_default();
        Stored { spec: file.map(|file| file.spec.clone()), settings, uid: file.map(|file| file.uid.clone()).unwrap_or_default(), place: self.place }
    }
}

impl Directory {
    /// Reads every replica file. An unreadable file is an item like the others; only a folder that cannot be listed is an error.
    pub fn inventory(&self, now: SystemTime) -> Result<Inventory, DirectoryError> {
        let mut inventory = Inventory::new();
        if self.path(QUARANTINED).exists() {
            let expired = |since| now.duration_since(since).is_ok_and(|age| age >= wheelhouse_archive::shortened(QUARANTINE));
            self.scan(QUARANTINED, &mut inventory, |since| Place::Quarantined { expired: since.is_some_and(expired) })?;
        }
        // Last, so that an active file hides a quarantined one of the same name: both describe the same data.
        self.scan(ACTIVE, &mut inventory, |_| Place::Active)?;
        Ok(inventory)
    }

    /// Moves a replica's file into quarantine.
    pub fn quarantine(&self, name: &str, now: SystemTime) -> Result<(), DirectoryError> {
        self.relocate(name, ACTIVE, QUARANTINED, now)
    }

    /// Moves a replica's file out of quarantine.
    pub fn restore(&self, name: &str, now: SystemTime) -> Result<(), DirectoryError> {
        self.relocate(name, QUARANTINED, ACTIVE, now)
    }

    fn scan(&self, folder: &str, inventory: &mut Inventory, place: impl Fn(Option<SystemTime>) -> Place) -> Result<(), DirectoryError> {
        let failed = |source| DirectoryError::Read { path: self.path(folder), source };
        for entry in fs::read_dir(self.path(folder)).map_err(failed)? {
            let entry = entry.map_err(failed)?;
            let file_name = entry.file_name().to_string_lossy().into_owned();
            let Some(name) = file_name.strip_suffix(".json") else { continue };
            let file = self.read_replica(folder, name).map_err(|error| format!("{:#}", anyhow::Error::from(error)));
            let modified = entry.metadata().and_then(|metadata| metadata.modified()).ok();
            inventory.insert(name.to_owned(), Item { file, place: place(modified) });
        }
        Ok(())
    }

    /// Refuses a copy under another name, such as an operator's backup: it has no assignment, and its expiry would destroy the original's data.
    fn read_replica(&self, folder: &str, name: &str) -> Result<ReplicaFile, DirectoryError> {
        let relative = format!("{folder}/{name}.json");
        let file: ReplicaFile = self.read_json(&relative)?;
        let described = ControlPlaneReplica::object_name(&file.spec.cluster_id, file.spec.replica_id);
        if described != name {
            return Err(DirectoryError::Malformed { path: self.path(&relative), reason: format!("it describes the replica {described}") });
        }
        Ok(file)
    }

    fn relocate(&self, name: &str, from: &str, to: &str, now: SystemTime) -> Result<(), DirectoryError> {
        let source = self.path(&format!("{from}/{name}.json"));
        let target = self.path(&format!("{to}/{name}.json"));
        let relocate = || -> io::Result<()> {
            fs::create_dir_all(self.path(to))?;
            File::open(self.root())?.sync_all()?;
            // The time is durable before the rename; otherwise a crash could leave a quarantine that has already expired.
            let file = File::open(&source)?;
            file.set_modified(now)?;
            file.sync_all()?;
            fs::rename(&source, &target)?;
            File::open(self.path(to))?.sync_all()
        };
        super::sync::blocking(relocate).map_err(|source| DirectoryError::Write { path: target.clone(), source })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use wheelhouse_base::ReplicaId;
    use wheelhouse_kinds::fleet::control_plane_replica::ReplicaSpec;

    use super::*;

    const NAME: &str = "system-r1";

    fn content() -> Value {
        json!({"spec": ReplicaSpec { replica_id: ReplicaId(1), ..ReplicaSpec::default() }, "uid": "u", "bundle": "", "tier": "gold"})
    }

    fn with_one_replica() -> (tempfile::TempDir, Directory) {
        let temp = tempfile::tempdir().unwrap();
        let directory = Directory::new(temp.path());
        directory.create().unwrap();
        directory.write_text("replicas/system-r1.json", &content().to_string()).unwrap();
        (temp, directory)
    }

    #[test]
    fn unreadable_files_are_reported_and_do_not_hide_the_others() {
        let (_temp, directory) = with_one_replica();
        directory.write_text("replicas/damaged.json", "{").unwrap();
        directory.write_text("replicas/newer.json", r#"{"format": 2}"#).unwrap();
        directory.write_text("replicas/copy.json", &content().to_string()).unwrap();
        let inventory = directory.inventory(SystemTime::now()).unwrap();
        assert_eq!(inventory[NAME].stored().uid, "u");
        for (name, cause) in [("damaged", "is malformed: EOF"), ("newer", "written by a newer build"), ("copy", "describes the replica system-r1")] {
            let error = inventory[name].file.as_ref().unwrap_err();
            assert!(error.contains(cause), "{error}");
        }
    }

    #[test]
    fn rewriting_a_file_keeps_unknown_fields() {
        let (_temp, directory) = with_one_replica();
        directory.write_replica(NAME, &directory.replicas().unwrap()[NAME].as_opened()).unwrap();
        let written: Value = directory.read_json("replicas/system-r1.json").unwrap();
        assert_eq!((&written["tier"], &written["opened"], &written["format"]), (&json!("gold"), &json!(true), &json!(1)));
    }

    #[test]
    fn settings_are_read_back_after_new_orders() {
        let (_temp, directory) = with_one_replica();
        let mut file = directory.replicas().unwrap()[NAME].clone();
        file.settings = serde_json::from_value(json!({"ofNewerBuild": [1]})).unwrap();
        directory.write_replica(NAME, &file.with_orders(file.spec.clone(), "u".into())).unwrap();
        assert_eq!(directory.inventory(SystemTime::now()).unwrap()[NAME].stored().settings, file.settings);
    }

    #[test]
    fn file_has_the_newer_format_from_the_order_until_the_store_needs_only_1_36() {
        let (_temp, directory) = with_one_replica();
        let read = || directory.replicas().unwrap()[NAME].clone();
        let format_of = |file: &ReplicaFile| {
            directory.write_replica(NAME, file).unwrap();
            directory.read_json::<Value>("replicas/system-r1.json").unwrap()["format"].as_u64().unwrap()
        };
        let ordered = |upgrade: Value| {
            let spec = ReplicaSpec { version: "v1.36".into(), upgrade: serde_json::from_value(upgrade).unwrap(), ..read().spec };
            read().with_orders(spec, "u".into())
        };
        assert_eq!(format_of(&ordered(Value::Null)), 1);
        assert_eq!(format_of(&ordered(json!({"id": "a", "from": "v1.36", "to": "v1.37"}))), 2);
        assert_eq!(read().for_store(None), None);
        assert_eq!(format_of(&ordered(Value::Null)), 2, "the order may have been carried out before it was dropped");
        assert_eq!(read().for_store("v1.37".parse().ok()), None);
        assert_eq!(format_of(&read().for_store(None).unwrap()), 1);
    }

    #[test]
    fn replica_of_a_minor_that_this_build_lacks_is_unreadable() {
        let (_temp, directory) = with_one_replica();
        let file = directory.replicas().unwrap()[NAME].clone();
        directory.write_replica(NAME, &file.with_orders(ReplicaSpec { version: "v1.99".into(), ..file.spec.clone() }, "u".into())).unwrap();
        let inventory = directory.inventory(SystemTime::now()).unwrap();
        assert!(inventory[NAME].file.as_ref().unwrap_err().contains("for Kubernetes v1.99; upgrade this host"));
    }

    #[test]
    fn quarantine_counts_from_the_move_and_can_be_undone() {
        let (_temp, directory) = with_one_replica();
        let place = |now| directory.inventory(now).unwrap()[NAME].place;
        let moved = SystemTime::now() + QUARANTINE * 2;
        directory.quarantine(NAME, moved).unwrap();
        assert_eq!(place(moved + QUARANTINE / 2), Place::Quarantined { expired: false });
        assert_eq!(place(moved + QUARANTINE), Place::Quarantined { expired: true });
        directory.restore(NAME, moved).unwrap();
        assert_eq!(place(moved + QUARANTINE), Place::Active);
    }

    #[test]
    fn active_file_hides_an_expired_one_and_both_are_removed_together() {
        let (_temp, directory) = with_one_replica();
        directory.quarantine(NAME, SystemTime::UNIX_EPOCH).unwrap();
        directory.write_text("replicas/system-r1.json", &content().to_string()).unwrap();
        assert_eq!(directory.inventory(SystemTime::now()).unwrap()[NAME].place, Place::Active);
        directory.remove_replica(NAME).unwrap();
        assert!(directory.inventory(SystemTime::now()).unwrap().is_empty());
    }
}
