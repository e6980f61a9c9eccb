//! What is known of machines: files, each written as a whole, so that a process that dies anywhere leaves the old or the new one.
//!
//! ```text
//! images/*.tar               on every new machine                templates/<uid>.<token id>.json   what machines are started with
//! machines/<id>/machine.json the machine; beside it all it has   gone/<id>.json                    remembered until its group has forgotten it
//! volumes/<id>/              persistent volumes of a terminated machine
//! ```

use std::fs::{self, File, OpenOptions};
use std::io;
use std::path::{Path, PathBuf};

use rustix::fs::{FlockOperation, flock};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use wheelhouse_runtime::files;
use wheelhouse_runtime::removal::{self, Loss};

/// Of a machine, in its folder.
const RECORD: &str = "machine.json";

/// A machine. Its tenant, cluster and group are for people who look into the folder.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Record {
    pub id: String,
    /// The node that it is, or will be.
    pub node: String,
    pub tenant: String,
    pub cluster: String,
    pub group: String,
    /// The NodeGroup's.
    pub uid: String,
    pub ordinal: i64,
    pub fingerprint: String,
    /// Seconds since 1970.
    pub launched: i64,
    /// Its own on the link.
    pub number: u8,
    /// The first number of the block that its cluster's LoadBalancer Services have on the link.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub block: Option<u8>,
    /// `host:port` of the cluster's endpoint.
    pub endpoint: String,
    /// What `wheelhouse-node` is started with.
    pub arguments: Vec<String>,
    /// The node token, which stands on no command line.
    pub token: String,
    /// It is to go, and will not run again.
    pub ending: bool,
    /// It is switched off until its cluster is resumed.
    #[serde(default)]
    pub stopped: bool,
}

/// What the machines of a group are started with.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Template {
    /// These as a record has them.
    pub endpoint: String,
    pub arguments: Vec<String>,
    pub token: String,
}

pub struct Directory {
    root: PathBuf,
    /// Held as long as this lives.
    _lock: File,
}

impl Directory {
    /// Fails with `WouldBlock` where another process has it.
    pub fn open(root: &Path) -> io::Result<Self> {
        for folder in ["images", "templates", "machines", "gone"] {
            fs::create_dir_all(root.join(folder))?;
        }
        let root = root.canonicalize()?;
        let lock = OpenOptions::new().create(true).append(true).open(root.join("lock"))?;
        flock(&lock, FlockOperation::NonBlockingLockExclusive)?;
        Ok(Self { root, _lock: lock })
    }

    pub fn images(&self) -> PathBuf {
        self.root.join("images")
    }

    /// All that a machine has.
    pub fn machine(&self, id: &str) -> PathBuf {
        self.root.join("machines").join(id)
    }

    fn record(&self, id: &str) -> PathBuf {
        self.machine(id).join(RECORD)
    }

    fn gone(&self, id: &str) -> PathBuf {
        self.root.join("gone").join(format!("{id}.json"))
    }

    fn template(&self, uid: &str, id: &str) -> PathBuf {
        self.root.join("templates").join(format!("{uid}.{id}.json"))
    }

    /// Every machine that is there, in the order of their ids.
    pub fn machines(&self) -> io::Result<Vec<Record>> {
        let ids = names(&self.root.join("machines"))?;
        let records = ids.iter().map(|id| read(&self.record(id)));
        // A folder without a record is of a machine that was never started.
        records.filter_map(Result::transpose).collect()
    }

    /// Machines that are no more.
    pub fn remembered(&self) -> io::Result<Vec<Record>> {
        let records = names(&self.root.join("gone"))?.into_iter().map(|name| read(&self.root.join("gone").join(name)));
        records.filter_map(Result::transpose).collect()
    }

    pub fn find(&self, id: &str) -> io::Result<Option<Record>> {
        read(&self.record(id))
    }

    pub fn write(&self, record: &Record) -> io::Result<()> {
        fs::create_dir_all(self.machine(&record.id))?;
        write(&self.record(&record.id), record)
    }

    /// Removes the machine and all that it had, and remembers that it was there. Its record goes last: until then it is not gone.
    pub fn bury(&self, record: &Record) -> io::Result<()> {
        write(&self.gone(&record.id), &Record { token: String::new(), ..record.clone() })?;
        let folder = self.machine(&record.id);
        let volumes = folder.join("state/volumes");
        // A folder that cannot be read may hold data.
        if fs::read_dir(&volumes).map_or_else(|error| error.kind() != io::ErrorKind::NotFound, |mut entries| entries.next().is_some()) {
            let kept = self.root.join("volumes").join(&record.id);
            fs::create_dir_all(self.root.join("volumes"))?;
            fs::rename(&volumes, &kept)?;
            tracing::warn!(node = record.node, directory = %kept.display(), "kept the persistent volumes of a terminated machine");
        }
        for name in names(&folder)?.into_iter().filter(|name| name != RECORD) {
            removal::permit(&folder, &folder.join(name), Loss::OwnFiles)?.run()?;
        }
        removal::permit(&self.machine(""), &folder, Loss::OwnFiles)?.run()
    }

    pub fn read_template(&self, uid: &str, id: &str) -> io::Result<Option<Template>> {
        read(&self.template(uid, id))
    }

    pub fn write_template(&self, uid: &str, id: &str, template: &Template) -> io::Result<()> {
        write(&self.template(uid, id), template)
    }

    /// Removes a group's templates and what is remembered of its machines.
    pub fn forget(&self, uid: &str) -> io::Result<()> {
        let own = format!("{uid}.");
        for name in names(&self.root.join("templates"))?.into_iter().filter(|name| name.starts_with(&own)) {
            fs::remove_file(self.root.join("templates").join(name))?;
        }
        for record in self.remembered()?.into_iter().filter(|record| record.uid == uid) {
            fs::remove_file(self.gone(&record.id))?;
        }
        Ok(())
    }

    /// The network that machines were on last.
    pub fn network(&self) -> Option<u8> {
        fs::read_to_string(self.root.join("network")).ok()?.trim().parse().ok()
    }

    pub fn set_network(&self, number: u8) -> io::Result<()> {
        files::replace(&self.root.join("network"), format!("{number}\n"), files::PUBLIC)
    }
}

fn names(folder: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(folder)? {
        // An interrupted write leaves a draft, which was a `.next` file up to 0.5.0.
        names.extend(entry?.file_name().into_string().ok().filter(|name| files::target_of_draft(name).is_none() && !name.ends_with(".next")));
    }
    names.sort();
    Ok(names)
}

/// `None` if it is not there.
fn read<T: DeserializeOwned>(path: &Path) -> io::Result<Option<T>> {
    match fs::read(path) {
        Ok(text) => serde_json::from_slice(&text).map(Some).map_err(|error| io::Error::other(format!("failed to parse {}: {error}", path.display()))),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

/// Readable by root alone.
fn write(path: &Path, value: &impl Serialize) -> io::Result<()> {
    files::replace(path, serde_json::to_string_pretty(value)?, files::PRIVATE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_machine_is_remembered_until_its_group_is_forgotten() {
        let folder = tempfile::tempdir().unwrap();
        let directory = Directory::open(folder.path()).unwrap();
        assert_eq!(Directory::open(folder.path()).err().map(|error| error.kind()), Some(io::ErrorKind::WouldBlock), "one process at a time");
        let record = Record { id: "w-1".into(), uid: "u".into(), token: "secret".into(), ..Record::default() };
        directory.write(&record).unwrap();
        fs::create_dir(directory.machine("half-made")).unwrap();
        assert_eq!(directory.machines().unwrap(), std::slice::from_ref(&record));
        directory.write_template("u", "abcdef", &Template::default()).unwrap();
        directory.write_template("other", "abcdef", &Template::default()).unwrap();

        fs::create_dir_all(directory.machine("w-1").join("state/volumes/pvc-a")).unwrap();
        directory.bury(&record).unwrap();
        assert!(folder.path().join("volumes/w-1/pvc-a").is_dir(), "volumes outlive the machine");
        assert!(directory.machines().unwrap().is_empty() && !directory.machine("w-1").exists());
        let remembered = directory.remembered().unwrap();
        assert_eq!((remembered.len(), remembered[0].token.as_str()), (1, ""));
        directory.forget("u").unwrap();
        assert!(directory.remembered().unwrap().is_empty());
        assert!(directory.read_template("u", "abcdef").unwrap().is_none() && directory.read_template("other", "abcdef").unwrap().is_some());
    }
}
