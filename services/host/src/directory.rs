//! A host's data directory.
//!
//! ```text
//! host.json          who this host is and where it listens          hosts.json   the other hosts, as last known
//! ca.crt             the operator's authority                       tls.crt .key this host's certificate
//! operator.key       seals bundles in the system store              host.key     seals what lies here
//! operator-ca.sealed the authority's key, under operator.key        db/          RocksDB
//! replicas/NAME.json one replica: its spec, and its cluster's bundle under host.key
//! quarantine/        files of replicas whose assignment disappeared
//! witnessed.json     how far the other hosts' databases have come
//! enrolment.json     the uid of this host's Host object             service.json the service's settings, as last known
//! archive-mount      the mount point of the archive's folder, if it has one
//! accounts/          the settings of the accounts that have a replica here, as last known; also audit-policies/ and destinations/
//! spool/REPLICA/     audit events that are not in the bucket yet
//! audit/CLUSTER/     a cluster's audit log, as far as its requests came here
//! ```
//!
//! A host starts everything it has from here alone. Every file is written beside the old one and renamed over it, so a crash leaves one
//! or the other. The two key files are readable by the owner only; a host belongs to the operator, and whoever can read them owns the service.

pub mod inventory;
mod rotate;
mod sync;

use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use wheelhouse_base::routes::KnownHost;
use wheelhouse_base::{ClusterId, HostName};
use wheelhouse_kinds::fleet::cluster::settings::ClusterSettings;
use wheelhouse_kinds::fleet::control_plane_replica::ReplicaSpec;
use wheelhouse_kinds::fleet::host::HostAddresses;
use wheelhouse_pki::{Authority, ClusterBundle, SealingKey, SharedKey};
use wheelhouse_runtime::files;
use wheelhouse_runtime::removal::{self, Loss, Removal};
use wheelhouse_schema::Minor;

use self::inventory::{ACTIVE, QUARANTINED};
use crate::plan::Place;

/// The newest `format` of the JSON files that this build reads. A file without the field has format 1.
const FORMAT: u64 = 1;

/// The `format` of a replica's file that has a `minor`. Only a build that offers that minor reads it.
const FORMAT_WITH_MINOR: u64 = 2;

#[derive(Debug, thiserror::Error)]
pub enum DirectoryError {
    #[error("failed to read {path}")]
    Read {
        path: PathBuf,
        #[source]
        source: io::Error,
    },
    #[error("failed to write {path}")]
    Write {
        path: PathBuf,
        #[source]
        source: io::Error,
    },
    #[error("{path} is malformed: {reason}")]
    Malformed { path: PathBuf, reason: String },
    #[error("{path} was written by a newer build (format {found}, this build reads {FORMAT}); upgrade this host")]
    NewerFormat { path: PathBuf, found: u64 },
    #[error("{path} was written by a newer build, for Kubernetes {minor}; upgrade this host")]
    NewerMinor { path: PathBuf, minor: String },
    #[error("{0} already contains a host; choose another data directory")]
    Occupied(PathBuf),
    #[error("{0} is used by another process")]
    Locked(PathBuf),
}

/// `host.json`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct HostFile {
    pub name: HostName,
    #[serde(default)]
    pub zone: String,
    pub base_domain: String,
    /// `https://host:port`, as tenants reach the endpoint.
    pub endpoint: String,
    pub clients_listen: SocketAddr,
    pub peers_listen: SocketAddr,
    pub metrics_listen: SocketAddr,
    pub addresses: HostAddresses,
}

impl HostFile {
    pub fn known(&self) -> KnownHost {
        KnownHost { name: self.name.clone(), clients: self.addresses.clients.clone(), peers: self.addresses.peers.clone() }
    }
}

/// `replicas/NAME.json`
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ReplicaFile {
    pub spec: ReplicaSpec,
    /// Those that `spec` has no field for.
    #[serde(default, skip_serializing_if = "ClusterSettings::is_empty")]
    pub(crate) settings: ClusterSettings,
    /// The ControlPlaneReplica's uid; empty for a founder's file that `init` wrote.
    #[serde(default)]
    pub uid: String,
    /// Whether the store was opened here before: if so and its data is not there, it is lost and not new.
    #[serde(default)]
    pub opened: bool,
    /// A minor other than 1.36 that the store has, is about to get, or can be rolled back to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    minor: Option<String>,
    /// The bundle under the host's key, base64.
    bundle: String,
    /// `format`, and fields that a newer build added. A rewrite keeps them.
    #[serde(flatten)]
    other: serde_json::Map<String, serde_json::Value>,
}

/// The secrets of a host, in memory.
#[derive(Clone)]
pub struct HostKeys {
    pub operator: SharedKey,
    pub host: SealingKey,
}

#[derive(Clone, Debug)]
pub struct Directory(PathBuf);

/// Between attempts at the lock.
const LOCK_PAUSE: Duration = Duration::from_millis(50);

const OPERATOR_CA_CONTEXT: &str = "wheelhouse/operator-ca";

impl Directory {
    pub fn new(path: impl Into<PathBuf>) -> Self {
        Self(path.into())
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.0.join(name)
    }

    pub fn root(&self) -> &Path {
        &self.0
    }

    /// Makes the directory for a new host.
    pub fn create(&self) -> Result<(), DirectoryError> {
        if self.path("host.json").exists() {
            return Err(DirectoryError::Occupied(self.0.clone()));
        }
        let replicas = self.path("replicas");
        wheelhouse_rocks::create_dir_durably(&replicas).map_err(|source| DirectoryError::Write { path: replicas, source })
    }

    /// Held while the host runs; two processes on one directory would destroy it. A predecessor that was just killed may take a moment to go.
    #[expect(clippy::disallowed_methods, reason = "nothing else runs yet: the lock comes before everything")]
    pub fn lock(&self, patience: Duration) -> Result<File, DirectoryError> {
        let path = self.path("lock");
        let file = File::create(&path).map_err(|source| DirectoryError::Write { path: path.clone(), source })?;
        let until = Instant::now() + patience;
        while file.try_lock().is_err() {
            if Instant::now() >= until {
                return Err(DirectoryError::Locked(self.0.clone()));
            }
            std::thread::sleep(LOCK_PAUSE);
        }
        Ok(file)
    }

    pub fn write_host(&self, host: &HostFile) -> Result<(), DirectoryError> {
        self.write_json("host.json", host)
    }

    pub fn host(&self) -> Result<HostFile, DirectoryError> {
        self.read_json("host.json")
    }

    pub fn write_text(&self, name: &str, text: &str) -> Result<(), DirectoryError> {
        self.write(name, text.as_bytes())
    }

    pub fn text(&self, name: &str) -> Result<String, DirectoryError> {
        let path = self.path(name);
        files::read_text(&path).map_err(|source| DirectoryError::Read { path, source })
    }

    /// Writes the operator's authority and key and a fresh host key.
    pub fn write_keys(&self, authority: &Authority, keys: &HostKeys) -> Result<(), DirectoryError> {
        self.write("operator.key", STANDARD.encode(keys.operator.get().as_bytes()).as_bytes())?;
        self.write("host.key", STANDARD.encode(keys.host.as_bytes()).as_bytes())?;
        self.write_authority_key(authority, keys)?;
        self.write_text("ca.crt", &authority.certificate_pem())
    }

    fn write_authority_key(&self, authority: &Authority, keys: &HostKeys) -> Result<(), DirectoryError> {
        let sealed =
            keys.operator.get().seal(authority.key_pem().as_bytes(), OPERATOR_CA_CONTEXT).map_err(|e| self.malformed("operator-ca.sealed", e))?;
        self.write("operator-ca.sealed", STANDARD.encode(sealed).as_bytes())
    }

    pub fn keys(&self) -> Result<HostKeys, DirectoryError> {
        Ok(HostKeys { operator: self.key("operator.key")?.into(), host: self.key("host.key")? })
    }

    pub fn authority(&self, keys: &HostKeys) -> Result<Authority, DirectoryError> {
        let name = "operator-ca.sealed";
        let sealed = STANDARD.decode(self.text(name)?.trim()).map_err(|e| self.malformed(name, e))?;
        let key = keys.operator.get().open(&sealed, OPERATOR_CA_CONTEXT).map_err(|e| self.malformed(name, e))?;
        let key = String::from_utf8(key).map_err(|e| self.malformed(name, e))?;
        Authority::from_pem(&self.text("ca.crt")?, &key).map_err(|e| self.malformed("ca.crt", e))
    }

    /// The hosts that were known last; none if that was never written.
    pub fn hosts(&self) -> Result<Vec<KnownHost>, DirectoryError> {
        self.read_json_or_default("hosts.json")
    }

    pub fn write_hosts(&self, hosts: &[KnownHost]) -> Result<(), DirectoryError> {
        self.write_json("hosts.json", &hosts)
    }

    /// The replicas that are readable and not quarantined, by object name.
    pub fn replicas(&self) -> Result<BTreeMap<String, ReplicaFile>, DirectoryError> {
        let active = self.inventory(SystemTime::now())?.into_iter().filter(|(_, item)| item.place == Place::Active);
        Ok(active.filter_map(|(name, item)| Some((name, item.file.ok()?))).collect())
    }

    pub fn write_replica(&self, name: &str, replica: &ReplicaFile) -> Result<(), DirectoryError> {
        let mut replica = replica.clone();
        replica.minor = replica.spec.other_minor().map(str::to_owned).or(replica.minor);
        let format = if replica.minor.is_some() { FORMAT_WITH_MINOR } else { FORMAT };
        replica.other.insert("format".to_owned(), format.into());
        self.write_json(&format!("{ACTIVE}/{name}.json"), &replica)
    }

    /// Where a cluster's audit log lies, made if it is not there.
    pub fn audit(&self, cluster: &ClusterId) -> Result<PathBuf, DirectoryError> {
        let path = self.path("audit").join(cluster.as_str());
        fs::create_dir_all(&path).map_err(|source| DirectoryError::Write { path: path.clone(), source })?;
        Ok(path)
    }

    /// Removes a cluster's audit log. Missing is fine.
    pub fn remove_audit(&self, cluster: &ClusterId) -> Result<(), DirectoryError> {
        let path = self.path("audit").join(cluster.as_str());
        match removal::permit(&self.path("audit"), &path, Loss::Requested).and_then(Removal::run) {
            Err(source) if source.kind() != io::ErrorKind::NotFound => Err(DirectoryError::Write { path, source }),
            _ => Ok(()),
        }
    }

    /// Removes and overwrites the file: it holds a wrapped key. Missing is fine.
    pub fn remove_replica(&self, name: &str) -> Result<(), DirectoryError> {
        // Up to 0.5.0, an interrupted write left the `.new` file.
        let files = [format!("{ACTIVE}/{name}.json.new"), format!("{QUARANTINED}/{name}.json"), format!("{ACTIVE}/{name}.json")];
        files.iter().try_for_each(|file| self.shred(file))
    }

    fn shred(&self, name: &str) -> Result<(), DirectoryError> {
        self.shred_drafts(name)?;
        self.shred_file(self.path(name))
    }

    fn shred_drafts(&self, name: &str) -> Result<(), DirectoryError> {
        let (folder, file) = name.rsplit_once('/').unwrap_or((".", name));
        files::leftovers(&self.path(folder), file).into_iter().try_for_each(|draft| self.shred_file(draft))
    }

    fn shred_file(&self, path: PathBuf) -> Result<(), DirectoryError> {
        let shredded = || {
            let mut file = match OpenOptions::new().write(true).open(&path) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
                opened => opened?,
            };
            let zeros = vec![0; usize::try_from(file.metadata()?.len()).unwrap_or(0)];
            // The name goes first: a file of zeros that returned after a power cut would be kept for ever as unreadable.
            fs::remove_file(&path)?;
            File::open(path.parent().unwrap_or(&self.0))?.sync_all()?;
            file.write_all(&zeros)?;
            file.sync_all()
        };
        sync::blocking(shredded).map_err(|source| DirectoryError::Write { path: path.clone(), source })
    }

    pub(crate) fn read_json<T: DeserializeOwned>(&self, name: &str) -> Result<T, DirectoryError> {
        let text = self.text(name)?;
        let value: serde_json::Value = serde_json::from_str(&text).map_err(|e| self.malformed(name, e))?;
        match (value["format"].as_u64(), value["minor"].as_str()) {
            (Some(FORMAT_WITH_MINOR), Some(minor)) => {
                minor.parse::<Minor>().map_err(|_| DirectoryError::NewerMinor { path: self.path(name), minor: minor.to_owned() })?;
            }
            (Some(found), _) if found > FORMAT => return Err(DirectoryError::NewerFormat { path: self.path(name), found }),
            _ => {}
        }
        serde_json::from_value(value).map_err(|e| self.malformed(name, e))
    }

    /// Returns the default only if the file does not exist.
    pub(crate) fn read_json_or_default<T: DeserializeOwned + Default>(&self, name: &str) -> Result<T, DirectoryError> {
        if self.path(name).exists() { self.read_json(name) } else { Ok(T::default()) }
    }

    pub(crate) fn write_json(&self, name: &str, value: &impl Serialize) -> Result<(), DirectoryError> {
        let text = serde_json::to_vec_pretty(value).map_err(|e| self.malformed(name, e))?;
        self.write(name, &text)
    }

    /// Synced before it is renamed into place; readable by the owner only.
    fn write(&self, name: &str, content: &[u8]) -> Result<(), DirectoryError> {
        let path = self.path(name);
        sync::blocking(|| files::replace(&path, content, files::PRIVATE)).map_err(|source| DirectoryError::Write { path, source })
    }

    fn malformed(&self, name: &str, reason: impl std::fmt::Display) -> DirectoryError {
        DirectoryError::Malformed { path: self.path(name), reason: reason.to_string() }
    }
}

impl ReplicaFile {
    pub fn new(spec: ReplicaSpec, uid: String, bundle: &ClusterBundle, keys: &HostKeys) -> Result<Self, wheelhouse_pki::BundleError> {
        let settings = ClusterSettings::default();
        Ok(Self { spec, settings, uid, opened: false, minor: None, bundle: STANDARD.encode(bundle.wrap(&keys.host)?), other: serde_json::Map::new() })
    }

    /// The same replica under new orders.
    #[must_use]
    pub fn with_orders(&self, spec: ReplicaSpec, uid: String) -> Self {
        Self { spec, uid, ..self.clone() }
    }

    /// The same replica with rotated keys.
    pub fn with_bundle(&self, bundle: &ClusterBundle, keys: &HostKeys) -> Result<Self, wheelhouse_pki::BundleError> {
        Ok(Self { bundle: STANDARD.encode(bundle.wrap(&keys.host)?), ..self.clone() })
    }

    /// The file for a store that needs `minor`, or only 1.36. `None` if this one is right.
    pub(crate) fn for_store(&self, minor: Option<Minor>) -> Option<Self> {
        let wanted = self.spec.other_minor().or(minor.map(|minor| minor.name()));
        (self.minor.as_deref() != wanted).then(|| Self { minor: wanted.map(str::to_owned), ..self.clone() })
    }

    /// The same replica, whose data is here from now on.
    #[must_use]
    pub fn as_opened(&self) -> Self {
        Self { opened: true, ..self.clone() }
    }

    pub fn bundle(&self, keys: &HostKeys) -> Result<ClusterBundle, String> {
        let wrapped = STANDARD.decode(&self.bundle).map_err(|e| e.to_string())?;
        ClusterBundle::unwrap(&wrapped, &self.spec.cluster_id, &keys.host).map_err(|e| e.to_string())
    }
}

/// The known hosts on disk. They are learned in two ways, and both write here: what is known in memory only is not known after a restart, when
/// nobody may be there to ask.
pub struct KeptHosts {
    directory: Directory,
    written: Mutex<Vec<KnownHost>>,
}

impl KeptHosts {
    /// What cannot be read now counts as not written.
    pub fn new(directory: Directory) -> Self {
        let written = directory.hosts().unwrap_or_default();
        Self { directory, written: Mutex::new(written) }
    }

    /// Writes the hosts if they differ from what is on disk. A failure is logged, and the next call tries again.
    pub fn keep(&self, hosts: &[KnownHost]) {
        let mut written = self.written.lock();
        if *written == hosts {
            return;
        }
        match self.directory.write_hosts(hosts) {
            Ok(()) => *written = hosts.to_vec(),
            Err(error) => tracing::warn!(%error, "failed to save the list of hosts"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use wheelhouse_base::{Clock, SystemClock};
    use wheelhouse_pki::{RsaKey, Validity};

    #[test]
    fn everything_comes_back_and_replicas_can_be_destroyed() {
        let temp = tempfile::tempdir().unwrap();
        let directory = Directory::new(temp.path());
        directory.create().unwrap();
        let keys = HostKeys { operator: SealingKey::generate().unwrap().into(), host: SealingKey::generate().unwrap() };
        let authority = Authority::create("op", Validity::lasting(SystemClock.now(), Duration::from_secs(3600))).unwrap();
        directory.write_keys(&authority, &keys).unwrap();
        assert_eq!(directory.authority(&directory.keys().unwrap()).unwrap().hash(), authority.hash());

        let bundle = ClusterBundle::create(ClusterId::system(), &RsaKey::generate().unwrap(), SystemClock.now()).unwrap();
        let spec = ReplicaSpec { replica_id: wheelhouse_base::ReplicaId(1), ..ReplicaSpec::default() };
        let file = ReplicaFile::new(spec, "u".into(), &bundle, &keys).unwrap();
        directory.write_replica("system-r1", &file).unwrap();
        let back = directory.replicas().unwrap();
        assert_eq!(back["system-r1"].bundle(&keys).unwrap(), bundle);
        let strange = HostKeys { host: SealingKey::generate().unwrap(), ..keys };
        assert!(back["system-r1"].bundle(&strange).is_err());
        directory.remove_replica("system-r1").unwrap();
        directory.remove_replica("system-r1").unwrap();
        assert!(directory.replicas().unwrap().is_empty());
    }

    #[test]
    fn known_hosts_are_on_disk_whichever_way_they_came() {
        let temp = tempfile::tempdir().unwrap();
        let directory = Directory::new(temp.path());
        let host = |name: &str| KnownHost { name: name.parse().unwrap(), clients: format!("{name}:1"), peers: format!("{name}:2") };
        directory.write_hosts(&[host("a")]).unwrap();
        let kept = KeptHosts::new(directory.clone());
        kept.keep(&[host("a"), host("b")]);
        assert_eq!(directory.hosts().unwrap(), [host("a"), host("b")]);
        fs::remove_file(directory.path("hosts.json")).unwrap();
        kept.keep(&[host("a"), host("b")]);
        assert!(directory.hosts().unwrap().is_empty(), "what is known to be written is not written again");
        kept.keep(&[host("a")]);
        assert_eq!(directory.hosts().unwrap(), [host("a")]);
    }

    #[test]
    fn one_process_at_a_time() {
        let temp = tempfile::tempdir().unwrap();
        let directory = Directory::new(temp.path());
        let held = directory.lock(Duration::ZERO).unwrap();
        assert!(matches!(directory.lock(Duration::ZERO), Err(DirectoryError::Locked(_))));
        drop(held);
        assert!(directory.lock(Duration::ZERO).is_ok());
    }
}
