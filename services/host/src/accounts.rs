//! The accounts' settings on this host: providers, members and revoked keys.
//!
//! ```text
//! AccountSettings in the system cluster ─watch─▶ Account, shared by the account's replicas ─▶ accounts/NAMESPACE.json ─▶ the next start
//! ```
//!
//! Every account is in memory, so that a new replica knows its members at once. Only accounts with a replica here are on disk, from where a host
//! starts while the system cluster is down. A copy that cannot be brought up to date is deleted, because it may list a removed member.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use wheelhouse_access::authn::jwt::KeySet;
use wheelhouse_apiserver::security::Account;
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_client::informer::Objects;
use wheelhouse_kinds::fleet::AccountSettings;
use wheelhouse_kinds::fleet::account_settings::NAME;
use wheelhouse_runtime::Stop;
use wheelhouse_runtime::egress::Egress;
use wheelhouse_runtime::egress::issuers::KeyCache;

use crate::directory::{Directory, DirectoryError};

/// Of the data directory.
const FOLDER: &str = "accounts";

/// Between attempts to write a copy, as on a full disk.
const RETRY: Duration = Duration::from_secs(10);

/// The accounts, by the name of their namespace.
pub(crate) struct Accounts {
    directory: Directory,
    keys: Arc<KeyCache<KeySet>>,
    known: Mutex<BTreeMap<String, Arc<Account>>>,
    /// The accounts that have a replica here; `None` until the host has listed its replicas.
    local: Mutex<Option<BTreeSet<String>>>,
    /// The copies on disk, with their resource versions; `None` for one that is unreadable.
    saved: Mutex<BTreeMap<String, Option<String>>>,
    changed: Notify,
}

impl Accounts {
    /// Starts from the copies on disk. An account whose copy is unreadable has no members until the system cluster answers.
    pub fn load(directory: Directory, egress: Egress) -> Self {
        let keys = Arc::new(KeyCache::new(egress, KeySet::parse));
        let accounts = Self { directory, keys, known: Mutex::default(), local: Mutex::default(), saved: Mutex::default(), changed: Notify::new() };
        for entry in std::fs::read_dir(accounts.directory.path(FOLDER)).into_iter().flatten().flatten() {
            let name = entry.file_name();
            let Some(namespace) = name.to_str().and_then(|name| name.strip_suffix(".json")) else { continue };
            let version = match accounts.directory.read_json::<AccountSettings>(&file(namespace)) {
                Ok(settings) => {
                    let settings = Arc::new(settings);
                    accounts.of(namespace).update(&settings, SystemClock.now());
                    settings.metadata.resource_version.clone()
                }
                Err(error) => {
                    tracing::warn!(%error, "failed to read the copy of an account's settings; waiting for the system cluster");
                    None
                }
            };
            accounts.saved.lock().insert(namespace.to_owned(), version);
        }
        accounts
    }

    /// The account of a namespace. It may get its settings later.
    pub fn of(&self, namespace: &str) -> Arc<Account> {
        let mut known = self.known.lock();
        if let Some(account) = known.get(namespace) {
            return Arc::clone(account);
        }
        let account = Arc::new(Account::new(namespace, Arc::clone(&self.keys)));
        known.insert(namespace.to_owned(), Arc::clone(&account));
        account
    }

    /// Puts all of the system cluster's settings into force.
    pub fn receive(&self, objects: &Objects<AccountSettings>) {
        let (now, none) = (SystemClock.now(), Arc::default());
        let listed: BTreeMap<&str, _> =
            objects.iter().filter(|((_, name), _)| name == NAME).map(|((namespace, _), settings)| (namespace.as_str(), settings)).collect();
        for (namespace, settings) in &listed {
            self.of(namespace).update(settings, now);
        }
        self.known.lock().retain(|namespace, account| {
            if listed.contains_key(namespace.as_str()) {
                return true;
            }
            account.update(&none, now);
            Arc::strong_count(account) > 1
        });
        self.changed.notify_one();
    }

    /// Names the accounts that have a replica here, whether it runs or not.
    pub fn set_local(&self, namespaces: BTreeSet<String>) {
        let mut local = self.local.lock();
        if local.as_ref() != Some(&namespaces) {
            *local = Some(namespaces);
            self.changed.notify_one();
        }
    }

    /// Keeps the copies on disk up to date, until stopped.
    pub async fn keep_copies(self: Arc<Self>, mut stop: Stop) {
        let mut last_error = None;
        loop {
            let accounts = Arc::clone(&self);
            let saved = tokio::task::spawn_blocking(move || accounts.save()).await;
            let error = saved.map_err(anyhow::Error::from).and_then(|saved| Ok(saved?)).err().map(|error| format!("{error:#}"));
            if error.is_some() && error != last_error {
                tracing::warn!(error, retry_in = ?RETRY, "failed to save the copy of an account's settings; retrying");
            }
            last_error = error;
            tokio::select! {
                // A change that came before the stop is still saved.
                biased;
                () = self.changed.notified() => {}
                () = stop.stopped() => return,
                () = tokio::time::sleep(RETRY), if last_error.is_some() => {}
            }
        }
    }

    /// Writes the copies that are behind and deletes those that are not needed. One failure does not hold up the others.
    fn save(&self) -> Result<(), DirectoryError> {
        let Some(local) = self.local.lock().clone() else { return Ok(()) };
        let mut saved = self.saved.lock();
        let mut outcome = Ok(());
        for namespace in saved.keys().chain(&local).cloned().collect::<BTreeSet<_>>() {
            let settings = self.known.lock().get(&namespace).map(|account| account.settings());
            let wanted = settings.filter(|settings| local.contains(&namespace) && settings.metadata.resource_version.is_some());
            if saved.get(&namespace) == wanted.as_ref().map(|settings| &settings.metadata.resource_version) {
                continue;
            }
            if let Some(settings) = wanted {
                match self.write(&namespace, &settings) {
                    Ok(()) => {
                        saved.insert(namespace, settings.metadata.resource_version.clone());
                        continue;
                    }
                    Err(error) => outcome = Err(error),
                }
            }
            match self.delete(&namespace) {
                Ok(()) => drop(saved.remove(&namespace)),
                Err(error) => outcome = Err(error),
            }
        }
        outcome
    }

    fn write(&self, namespace: &str, settings: &AccountSettings) -> Result<(), DirectoryError> {
        let folder = self.directory.path(FOLDER);
        wheelhouse_rocks::create_dir_durably(&folder).map_err(|source| DirectoryError::Write { path: folder, source })?;
        let mut settings = settings.clone();
        // Only the tenant API needs the clients' secrets.
        settings.spec.providers.iter_mut().for_each(|provider| provider.login = None);
        self.directory.write_json(&file(namespace), &settings)
    }

    fn delete(&self, namespace: &str) -> Result<(), DirectoryError> {
        let path = self.directory.path(&file(namespace));
        match std::fs::remove_file(&path) {
            Err(source) if source.kind() != io::ErrorKind::NotFound => Err(DirectoryError::Write { path, source }),
            _ => Ok(()),
        }
    }
}

fn file(namespace: &str) -> String {
    format!("{FOLDER}/{namespace}.json")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn start(folder: &tempfile::TempDir) -> Accounts {
        Accounts::load(Directory::new(folder.path()), Egress::default())
    }

    /// Each of these namespaces has `user` as its member.
    fn listed(namespaces: &[&str], version: &str, user: &str) -> Objects<AccountSettings> {
        let provider = json!({"name": "acme", "login": {"clientID": "console", "sealedClientSecret": "c2VhbGVk"}});
        let spec = json!({"providers": [provider], "members": [{"user": user, "role": "admin", "clusters": ["*"]}]});
        let settings: Arc<AccountSettings> =
            Arc::new(serde_json::from_value(json!({"metadata": {"resourceVersion": version}, "spec": spec})).unwrap());
        namespaces.iter().map(|namespace| (((*namespace).to_owned(), NAME.to_owned()), Arc::clone(&settings))).collect()
    }

    fn members(accounts: &Accounts, namespace: &str) -> Vec<String> {
        accounts.of(namespace).settings().spec.members.iter().map(|member| member.user.clone()).collect()
    }

    /// A host that has a replica of the account `a`, and has saved its settings.
    fn host_with_alice(folder: &tempfile::TempDir) -> Accounts {
        let accounts = start(folder);
        accounts.receive(&listed(&["a", "b"], "1", "acme:alice"));
        accounts.set_local(["a".to_owned()].into());
        accounts.save().unwrap();
        accounts
    }

    #[test]
    fn restarted_host_has_the_last_settings_of_its_own_accounts() {
        let folder = tempfile::tempdir().unwrap();
        let accounts = host_with_alice(&folder);
        accounts.receive(&listed(&["a", "b"], "2", "acme:bob"));
        accounts.save().unwrap();
        assert!(!accounts.directory.text(&file("a")).unwrap().contains("console"), "the login is left out");

        let restarted = start(&folder);
        restarted.save().unwrap();
        assert_eq!(members(&start(&folder), "a"), ["acme:bob"], "nothing is deleted before the replicas are known");
        assert!(members(&restarted, "b").is_empty());
        restarted.set_local(BTreeSet::new());
        restarted.save().unwrap();
        assert!(members(&start(&folder), "a").is_empty());
    }

    #[test]
    fn replicas_follow_settings_that_are_deleted_and_created_again() {
        let folder = tempfile::tempdir().unwrap();
        let accounts = host_with_alice(&folder);
        let of_replica = accounts.of("a");
        accounts.receive(&Objects::new());
        accounts.save().unwrap();
        assert!(of_replica.settings().spec.members.is_empty() && members(&start(&folder), "a").is_empty());
        assert_eq!(accounts.known.lock().len(), 1, "an account without replicas is forgotten");
        accounts.receive(&listed(&["a"], "3", "acme:bob"));
        assert_eq!(of_replica.settings().spec.members.len(), 1);
    }

    #[test]
    fn copy_that_cannot_be_replaced_is_deleted_and_written_later() {
        let folder = tempfile::tempdir().unwrap();
        let accounts = host_with_alice(&folder);
        let obstacle = folder.path().join("accounts/a.json.new");
        std::fs::create_dir(&obstacle).unwrap();
        accounts.receive(&listed(&["a"], "2", "acme:bob"));
        assert!(accounts.save().is_err());
        assert!(members(&start(&folder), "a").is_empty());
        std::fs::remove_dir(obstacle).unwrap();
        accounts.save().unwrap();
        assert_eq!(members(&start(&folder), "a"), ["acme:bob"]);
    }

    #[test]
    fn damaged_copy_admits_nobody_and_is_replaced() {
        let folder = tempfile::tempdir().unwrap();
        host_with_alice(&folder).directory.write_text(&file("a"), "{").unwrap();
        assert!(members(&start(&folder), "a").is_empty());
        host_with_alice(&folder);
        assert_eq!(members(&start(&folder), "a"), ["acme:alice"]);
    }
}
