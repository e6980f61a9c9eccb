//! The accounts' settings on this host: providers, members, revoked keys, audit policies and destinations.
//!
//! ```text
//! AccountSettings in the system cluster ─watch─▶ Account, shared by the account's replicas ─▶ accounts/NAMESPACE.json ─▶ the next start
//! AuditPolicy, Destinations             ─watch─▶ a channel for each object                 ─▶ audit-policies/, destinations/
//! ```
//!
//! Every account is in memory, so that a new replica knows its members at once. Only accounts with a replica here are on disk, from where a host
//! starts while the system cluster is down.

mod copies;
mod watched;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use wheelhouse_access::authn::jwt::KeySet;
use wheelhouse_apiserver::security::Account;
use wheelhouse_base::{Clock, ClusterId, SystemClock};
use wheelhouse_client::informer::Objects;
use wheelhouse_kinds::fleet::account_settings::NAME;
use wheelhouse_kinds::fleet::audit_policy::AuditPolicySpec;
use wheelhouse_kinds::fleet::destinations::{self, DestinationsSpec};
use wheelhouse_kinds::fleet::{AccountSettings, AuditPolicy, Destinations};
use wheelhouse_runtime::Stop;
use wheelhouse_runtime::egress::Egress;
use wheelhouse_runtime::egress::issuers::KeyCache;

use self::copies::Copies;
use self::watched::Watched;
use crate::directory::{Directory, DirectoryError};

/// Of the data directory.
const FOLDER: &str = "accounts";

/// Between attempts to write a copy, as on a full disk.
const RETRY: Duration = Duration::from_secs(10);

/// The accounts, by the name of their namespace.
pub(crate) struct Accounts {
    keys: Arc<KeyCache<KeySet>>,
    known: Mutex<BTreeMap<String, Arc<Account>>>,
    /// The accounts that have a replica here; `None` until the host has listed its replicas.
    local: Mutex<Option<BTreeSet<String>>>,
    copies: Copies,
    policies: Watched<AuditPolicySpec>,
    destinations: Watched<DestinationsSpec>,
    changed: Notify,
}

impl Accounts {
    /// Starts from the copies on disk. An account whose copy is unreadable has no members until the system cluster answers.
    pub fn load(directory: Directory, egress: Egress) -> Self {
        let keys = Arc::new(KeyCache::new(egress, KeySet::parse));
        let mut known = BTreeMap::new();
        let copies = Copies::load(directory.clone(), FOLDER, |namespace, settings: Arc<AccountSettings>| {
            let account = Account::new(namespace, Arc::clone(&keys));
            account.update(&settings, SystemClock.now());
            known.insert(namespace.to_owned(), Arc::new(account));
        });
        let (policies, destinations) = (Watched::load(directory.clone(), "audit-policies"), Watched::load(directory, "destinations"));
        Self { keys, known: Mutex::new(known), local: Mutex::default(), copies, policies, destinations, changed: Notify::new() }
    }

    pub fn receive_audit_policies(&self, objects: &Objects<AuditPolicy>) {
        self.policies.receive(objects);
        self.changed.notify_one();
    }

    pub fn receive_destinations(&self, objects: &Objects<Destinations>) {
        self.destinations.receive(objects);
        self.changed.notify_one();
    }

    /// The account of a namespace. It may get its settings later.
    pub fn of(&self, namespace: &str) -> Arc<Account> {
        let mut known = self.known.lock();
        Arc::clone(known.entry(namespace.to_owned()).or_insert_with(|| Arc::new(Account::new(namespace, Arc::clone(&self.keys)))))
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
        let settings_of = |namespace: &String| Some((namespace.clone(), self.known.lock().get(namespace)?.settings()));
        let wanted: BTreeMap<String, Arc<AccountSettings>> = local.iter().filter_map(settings_of).collect();
        // Only the tenant API needs the clients' secrets.
        let settings = self.copies.save(&wanted, |settings| settings.spec.providers.iter_mut().for_each(|provider| provider.login = None));
        settings.and(self.policies.save(&local)).and(self.destinations.save(&local))
    }
}

impl wheelhouse_audit_leader::Accounts for Accounts {
    /// The audit policy of a cluster in an account's namespace.
    fn audit_policy(&self, namespace: &str, cluster: &ClusterId) -> watch::Receiver<Arc<AuditPolicy>> {
        self.policies.subscribe(namespace, cluster.as_str())
    }

    /// The destinations of the account of a namespace.
    fn destinations(&self, namespace: &str) -> watch::Receiver<Arc<Destinations>> {
        self.destinations.subscribe(namespace, destinations::NAME)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wheelhouse_audit_leader::Accounts as _;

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
        assert!(!std::fs::read_to_string(folder.path().join("accounts/a.json")).unwrap().contains("console"), "the login is left out");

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
    fn copy_that_cannot_be_replaced_is_deleted() {
        let folder = tempfile::tempdir().unwrap();
        host_with_alice(&folder);
        // The name of its draft is too long for the file system.
        let long = "a".repeat(245);
        std::fs::rename(folder.path().join("accounts/a.json"), folder.path().join(format!("accounts/{long}.json"))).unwrap();
        let accounts = start(&folder);
        accounts.set_local([long.clone()].into());
        assert_eq!(members(&accounts, &long), ["acme:alice"]);
        accounts.receive(&listed(&[&long], "2", "acme:bob"));
        assert!(accounts.save().is_err());
        assert!(members(&start(&folder), &long).is_empty());
    }

    #[test]
    fn copy_that_cannot_be_written_is_written_later() {
        let folder = tempfile::tempdir().unwrap();
        let accounts = host_with_alice(&folder);
        let obstacle = folder.path().join("accounts/a.json");
        std::fs::remove_file(&obstacle).unwrap();
        std::fs::create_dir(&obstacle).unwrap();
        accounts.receive(&listed(&["a"], "2", "acme:bob"));
        assert!(accounts.save().is_err());
        std::fs::remove_dir(obstacle).unwrap();
        accounts.save().unwrap();
        assert_eq!(members(&start(&folder), "a"), ["acme:bob"]);
    }

    #[test]
    fn damaged_copy_admits_nobody_and_is_replaced() {
        let folder = tempfile::tempdir().unwrap();
        host_with_alice(&folder);
        std::fs::write(folder.path().join("accounts/a.json"), "{").unwrap();
        assert!(members(&start(&folder), "a").is_empty());
        host_with_alice(&folder);
        assert_eq!(members(&start(&folder), "a"), ["acme:alice"]);
    }

    #[test]
    fn restarted_host_applies_the_last_audit_policy_until_it_is_deleted() {
        let (folder, cluster) = (tempfile::tempdir().unwrap(), ClusterId::from_random(7));
        let policy: AuditPolicy = serde_json::from_value(json!({"metadata": {"resourceVersion": "1"}, "spec": {"strict": true}})).unwrap();
        let accounts = host_with_alice(&folder);
        accounts.receive_audit_policies(&[(("a".to_owned(), cluster.to_string()), Arc::new(policy))].into());
        accounts.save().unwrap();

        let restarted = start(&folder);
        let mut policy = restarted.audit_policy("a", &cluster);
        assert!(policy.borrow_and_update().spec.strict);
        assert!(!restarted.audit_policy("b", &cluster).borrow().spec.strict, "another account's object does not apply");
        restarted.receive_audit_policies(&Objects::new());
        assert!(policy.has_changed().unwrap() && !policy.borrow().spec.strict);
        restarted.set_local(["a".to_owned()].into());
        restarted.save().unwrap();
        assert!(!start(&folder).audit_policy("a", &cluster).borrow().spec.strict);
    }
}
