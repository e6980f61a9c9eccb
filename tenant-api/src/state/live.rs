//! What viewers see change: one watch of the system control plane for all of them.
//!
//! ```text
//! clusters, node groups, API keys of all tenants ── informer ──▶ Live: by namespace ──▶ Viewer (one namespace) ──▶ a stream of fragments
//! ```
//!
//! A viewer is told that something in its namespace changed and then looks at how it is now, so a slow one misses steps and never the end, and nothing
//! queues. A viewer holds the namespace of a [`Caller`], whose key was checked; no other namespace can be looked at through it. Keys are
//! followed so that revoking one ends what is watched with it. A login's view also ends when the account's settings change, because its role may have.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_client::informer::{Change, Resource, follow};
use wheelhouse_client::{Client, ListOptions};
use wheelhouse_kinds::fleet::{self, AccountSettings, ApiKey, Cluster, NodeGroup, Object, account_settings};

use crate::auth::Caller;
use crate::problem::Problem;

/// Changes under way from the watch: a burst of a hundred clusters waits here for moments.
const QUEUE: usize = 256;

/// Streams of one tenant: ten people with ten tabs each.
const VIEWERS_OF_A_TENANT: usize = 100;

/// Streams of one process: each costs some ten KiB of connection and task.
const VIEWERS: usize = 10_000;

/// What all tenants have, as far as pages show it change.
#[derive(Default)]
pub struct Live {
    seen: Mutex<Seen>,
}

#[derive(Default)]
struct Seen {
    tenants: HashMap<String, Tenant>,
    /// Kinds that were listed: before, nothing is known of them.
    listed: BTreeSet<&'static str>,
    closed: bool,
}

/// One namespace.
#[derive(Default)]
struct Tenant {
    clusters: Shelf<Cluster>,
    groups: Shelf<NodeGroup>,
    keys: BTreeSet<String>,
    /// The resourceVersion of the account's settings.
    settings: u64,
    changed: watch::Sender<()>,
}

/// Objects of one kind in one namespace.
#[derive(Default)]
struct Shelf<T> {
    by_name: BTreeMap<String, Arc<T>>,
    /// The newest resourceVersion seen here.
    version: u64,
}

/// Somebody who looks at what one tenant has.
pub struct Viewer {
    live: Arc<Live>,
    namespace: String,
    key_id: String,
    key_seen: bool,
    /// Of a login: the resourceVersion of the settings that its roles are from.
    settings: Option<u64>,
    /// When the key expires.
    until: Option<Instant>,
    changes: watch::Receiver<()>,
}

/// How things of a tenant are now.
#[derive(Clone, Debug, Default)]
pub struct Picture {
    /// By name; `None` while nothing is known yet.
    pub clusters: Option<Vec<Arc<Cluster>>>,
    /// Up to which resourceVersion the clusters are known to be complete.
    pub version: u64,
    /// Of all clusters, by cluster and name; `None` while nothing is known yet.
    pub groups: Option<Vec<Arc<NodeGroup>>>,
}

const CLUSTERS: &str = "clusters";
const GROUPS: &str = "nodegroups";

pub fn version_of<S, T>(object: &Object<S, T>) -> u64 {
    object.metadata.resource_version.as_deref().and_then(|version| version.parse().ok()).unwrap_or_default()
}

impl Live {
    /// Follows the system control plane until it is dropped.
    pub async fn run(self: Arc<Self>, system: Client) {
        let resource = |plural| Resource { group: fleet::GROUP, version: fleet::VERSION, plural };
        let (send_clusters, mut clusters) = mpsc::channel(QUEUE);
        let (send_groups, mut groups) = mpsc::channel(QUEUE);
        let (send_keys, mut keys) = mpsc::channel(QUEUE);
        let (send_settings, mut settings) = mpsc::channel(QUEUE);
        let take = async {
            loop {
                tokio::select! {
                    Some(change) = clusters.recv() => self.clusters(change),
                    Some(change) = groups.recv() => self.groups(change),
                    Some(change) = keys.recv() => self.keys(change),
                    Some(change) = settings.recv() => self.settings(change),
                    else => return,
                }
            }
        };
        let follow_clusters = follow::<Cluster>(system.clone(), resource(CLUSTERS), ListOptions::default(), send_clusters);
        let follow_groups = follow::<NodeGroup>(system.clone(), resource(GROUPS), ListOptions::default(), send_groups);
        let follow_settings = follow::<AccountSettings>(system.clone(), resource(account_settings::PLURAL), ListOptions::default(), send_settings);
        let follow_keys = follow::<ApiKey>(system, resource("apikeys"), ListOptions::default(), send_keys);
        tokio::join!(follow_clusters, follow_groups, follow_keys, follow_settings, take);
    }

    /// The clusters of a namespace, for the public issuer, which has no caller. `None` while nothing is known yet.
    pub(crate) fn clusters_of(&self, namespace: &str) -> Option<Vec<Arc<Cluster>>> {
        let seen = self.seen.lock();
        let clusters = seen.tenants.get(namespace).into_iter().flat_map(|tenant| tenant.clusters.by_name.values());
        seen.listed.contains(CLUSTERS).then(|| clusters.cloned().collect())
    }

    /// Ends every stream: the process is about to stop.
    pub fn close(&self) {
        let mut seen = self.seen.lock();
        seen.closed = true;
        seen.tenants.values().for_each(Tenant::tell);
    }

    fn clusters(&self, change: Change<Cluster>) {
        self.take(CLUSTERS, |tenant| &mut tenant.clusters, change);
    }

    fn groups(&self, change: Change<NodeGroup>) {
        self.take(GROUPS, |tenant| &mut tenant.groups, change);
    }

    /// Takes over a change of one kind; `shelf` is where a tenant has its objects.
    fn take<S, T>(&self, kind: &'static str, shelf: fn(&mut Tenant) -> &mut Shelf<Object<S, T>>, change: Change<Object<S, T>>) {
        let mut seen = self.seen.lock();
        match change {
            Change::Listed(all) => {
                seen.listed.insert(kind);
                for tenant in seen.tenants.values_mut() {
                    shelf(tenant).by_name.clear();
                }
                for object in all {
                    shelf(seen.tenants.entry(object.namespace().to_owned()).or_default()).put(object);
                }
                seen.tenants.values().for_each(Tenant::tell);
            }
            Change::Stored(object) => {
                let tenant = seen.tenants.entry(object.namespace().to_owned()).or_default();
                shelf(tenant).put(object);
                tenant.tell();
            }
            Change::Deleted(object) => {
                if let Some(tenant) = seen.tenants.get_mut(object.namespace()) {
                    shelf(tenant).remove(&object);
                    tenant.tell();
                }
            }
        }
        seen.tidy();
    }

    fn keys(&self, change: Change<ApiKey>) {
        let mut seen = self.seen.lock();
        match change {
            Change::Listed(all) => {
                seen.tenants.values_mut().for_each(|tenant| tenant.keys.clear());
                for key in all {
                    seen.tenants.entry(key.namespace().to_owned()).or_default().keys.insert(key.name().to_owned());
                }
                seen.tenants.values().for_each(Tenant::tell);
            }
            Change::Stored(key) => {
                seen.tenants.entry(key.namespace().to_owned()).or_default().keys.insert(key.name().to_owned());
            }
            Change::Deleted(key) => {
                if let Some(tenant) = seen.tenants.get_mut(key.namespace()) {
                    tenant.keys.remove(key.name());
                    tenant.tell();
                }
            }
        }
        seen.tidy();
    }

    fn settings(&self, change: Change<AccountSettings>) {
        let changed = match change {
            Change::Listed(all) => all,
            Change::Stored(settings) | Change::Deleted(settings) => vec![settings],
        };
        let mut seen = self.seen.lock();
        for settings in changed {
            // An account that is not known here has no key, and so no viewer.
            if let Some(tenant) = seen.tenants.get_mut(settings.namespace()) {
                tenant.settings = version_of(&settings);
                tenant.tell();
            }
        }
    }

    /// A view of what the caller has, for as long as its key counts.
    pub fn viewer(self: &Arc<Self>, caller: &Caller) -> Result<Viewer, Problem> {
        let key = caller.stored_key();
        let until = key.expires_at().map(|at| Instant::now() + at.since(SystemClock.now()));
        Ok(Viewer { settings: key.is_login().then_some(caller.settings_revision()), until, ..self.viewer_of(caller.namespace(), &caller.key().id)? })
    }

    fn viewer_of(self: &Arc<Self>, namespace: String, key_id: &str) -> Result<Viewer, Problem> {
        let mut seen = self.seen.lock();
        let all: usize = seen.tenants.values().map(|tenant| tenant.changed.receiver_count()).sum();
        if all >= VIEWERS || seen.closed {
            return Err(Problem::unavailable("the server has too many open streams; try again"));
        }
        let tenant = seen.tenants.entry(namespace.clone()).or_default();
        if tenant.changed.receiver_count() >= VIEWERS_OF_A_TENANT {
            return Err(Problem::too_many("this account has too many open pages and watches; close some", 10));
        }
        let changes = tenant.changed.subscribe();
        Ok(Viewer { live: Arc::clone(self), namespace, key_id: key_id.to_owned(), key_seen: false, settings: None, until: None, changes })
    }
}

impl Seen {
    /// Forgets tenants of whom nothing is left, so that those who left take no memory.
    fn tidy(&mut self) {
        self.tenants.retain(|_, tenant| !tenant.is_empty());
    }
}

impl Tenant {
    fn is_empty(&self) -> bool {
        let nothing = self.clusters.by_name.is_empty() && self.groups.by_name.is_empty() && self.keys.is_empty();
        nothing && self.changed.receiver_count() == 0
    }

    fn tell(&self) {
        self.changed.send_replace(());
    }
}

impl<S, T> Shelf<Object<S, T>> {
    fn put(&mut self, object: Object<S, T>) {
        self.version = self.version.max(version_of(&object));
        self.by_name.insert(object.name().to_owned(), Arc::new(object));
    }

    fn remove(&mut self, object: &Object<S, T>) {
        self.version = self.version.max(version_of(object));
        self.by_name.remove(object.name());
    }
}

impl Viewer {
    /// How it is now; `None` when the key was revoked or has expired, its roles may have changed, or the process is about to stop.
    pub fn look(&mut self) -> Option<Picture> {
        self.changes.mark_unchanged();
        let seen = self.live.seen.lock();
        let tenant = seen.tenants.get(&self.namespace)?;
        let key = tenant.keys.contains(&self.key_id);
        // A key that was made a moment ago may not have come through the watch yet.
        if seen.closed || self.key_seen && !key {
            return None;
        }
        if self.settings.is_some_and(|read| tenant.settings > read) || self.until.is_some_and(|until| until <= Instant::now()) {
            return None;
        }
        self.key_seen |= key;
        Some(Picture {
            clusters: seen.listed.contains(CLUSTERS).then(|| tenant.clusters.by_name.values().cloned().collect()),
            version: tenant.clusters.version,
            groups: seen.listed.contains(GROUPS).then(|| tenant.groups.by_name.values().cloned().collect()),
        })
    }

    /// Waits until there is something new to look at.
    pub async fn changed(&mut self) {
        let changed = match self.until {
            Some(until) => tokio::time::timeout_at(until, self.changes.changed()).await.unwrap_or(Ok(())),
            None => self.changes.changed().await,
        };
        if changed.is_err() {
            // The tenant was forgotten, which cannot happen while it has a viewer.
            std::future::pending::<()>().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wheelhouse_kinds::fleet::Object;
    use wheelhouse_kinds::fleet::cluster::ClusterSpec;

    use super::*;

    fn cluster(tenant: &str, name: &str, version: u64) -> Cluster {
        let mut cluster: Cluster = Object::new("Cluster", &fleet::tenant_namespace(tenant), name, ClusterSpec::default());
        cluster.metadata.resource_version = Some(version.to_string());
        cluster
    }

    fn key(tenant: &str, name: &str) -> ApiKey {
        serde_json::from_value(json!({"metadata": {"name": name, "namespace": fleet::tenant_namespace(tenant)}})).unwrap()
    }

    fn names(picture: Option<Picture>) -> Vec<String> {
        picture.expect("the viewer may look").clusters.expect("they were listed").iter().map(|cluster| cluster.name().to_owned()).collect()
    }

    #[tokio::test]
    async fn a_viewer_sees_its_own_tenant_and_only_how_it_is_now() {
        let live = Arc::new(Live::default());
        live.clusters(Change::Listed(vec![cluster("a", "one", 5), cluster("b", "theirs", 6)]));
        let mut viewer = live.viewer_of("tenant-a".into(), "k").unwrap();
        assert_eq!(names(viewer.look()), ["one"]);
        live.clusters(Change::Stored(cluster("a", "two", 7)));
        live.clusters(Change::Stored(cluster("a", "three", 8)));
        viewer.changed().await;
        let picture = viewer.look().unwrap();
        assert_eq!((picture.clusters.map(|all| all.len()), picture.version), (Some(3), 8));
        assert!(picture.groups.is_none(), "nothing is known of them yet");
        live.groups(Change::Listed(vec![Object::new("NodeGroup", "tenant-a", "one.workers", Default::default())]));
        viewer.changed().await;
        assert_eq!(viewer.look().unwrap().groups.map(|all| all[0].group_name().to_owned()).as_deref(), Some("workers"));
        live.clusters(Change::Stored(cluster("b", "more", 9)));
        assert!(!viewer.changes.has_changed().unwrap(), "another's change is none of its");
        live.clusters(Change::Deleted(cluster("a", "two", 10)));
        viewer.changed().await;
        assert_eq!(names(viewer.look()), ["one", "three"]);
        live.clusters(Change::Listed(vec![]));
        viewer.changed().await;
        assert_eq!(names(viewer.look()), [] as [&str; 0]);
    }

    #[tokio::test]
    async fn a_revoked_key_ends_the_view() {
        let live = Arc::new(Live::default());
        let mut viewer = live.viewer_of("tenant-a".into(), "mine").unwrap();
        assert!(viewer.look().is_some(), "the key may not have come through the watch yet");
        live.keys(Change::Listed(vec![key("a", "mine"), key("a", "other")]));
        assert!(viewer.look().is_some());
        live.keys(Change::Deleted(key("a", "other")));
        assert!(viewer.look().is_some());
        live.keys(Change::Deleted(key("a", "mine")));
        viewer.changed().await;
        assert!(viewer.look().is_none());
    }

    #[tokio::test]
    async fn newer_settings_end_only_a_logins_view_and_expiry_ends_any() {
        let live = Arc::new(Live::default());
        let viewer = |settings, until| Viewer { settings, until, ..live.viewer_of("tenant-a".into(), "k").unwrap() };
        let (mut login, mut plain, mut expiring) = (viewer(Some(7), None), viewer(None, None), viewer(None, Some(Instant::now())));
        expiring.changed().await;
        assert!(expiring.look().is_none());
        for (version, lasts) in [("7", true), ("8", false)] {
            let mut settings = AccountSettings::empty("a");
            settings.metadata.resource_version = Some(version.into());
            live.settings(Change::Stored(settings));
            login.changed().await;
            assert_eq!([login.look().is_some(), plain.look().is_some()], [lasts, true]);
        }
    }

    #[tokio::test]
    async fn streams_are_bounded_and_leave_nothing_behind() {
        let live = Arc::new(Live::default());
        let viewers: Vec<_> = (0..VIEWERS_OF_A_TENANT).map(|_| live.viewer_of("tenant-a".into(), "k").unwrap()).collect();
        assert_eq!(live.viewer_of("tenant-a".into(), "k").err().map(|problem| problem.status.as_u16()), Some(429));
        drop(viewers);
        live.clusters(Change::Listed(vec![]));
        assert!(live.seen.lock().tenants.is_empty());
        let mut last = live.viewer_of("tenant-a".into(), "k").unwrap();
        live.close();
        last.changed().await;
        assert!(last.look().is_none());
        assert!(live.viewer_of("tenant-a".into(), "k").is_err());
    }
}
