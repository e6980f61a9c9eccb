//! The registered drivers, and their entries in the Node and the CSINode.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use k8s_openapi::api::core::v1::Node;
use k8s_openapi::api::storage::v1::{CSIDriver, CSIDriverSpec};
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use wheelhouse_client::informer::{Objects, Resource, keep};
use wheelhouse_client::{Client, ListOptions};

use super::announce::{AnnounceError, announce, is_missing};
use super::driver::Driver;
use crate::plugins::{Plugin, PluginHandler};

/// Between attempts while the API server is unavailable.
const RETRY: Duration = Duration::from_secs(1);
/// The CSINode is not watched, so a deleted one is noticed after this long.
const RESYNC: Duration = Duration::from_secs(300);

pub(super) struct Registry {
    client: Client,
    node_name: String,
    drivers: Mutex<BTreeMap<String, Arc<Driver>>>,
    /// Drivers whose entries in the API are out of date.
    outdated: Mutex<BTreeSet<String>>,
    /// Held while entries are written: all drivers share one annotation.
    announcing: tokio::sync::Mutex<()>,
    changed: Notify,
    node: watch::Sender<Option<Arc<Node>>>,
}

impl Registry {
    pub(super) fn new(client: Client, node_name: String) -> Self {
        let (drivers, outdated, announcing, changed, node) = Default::default();
        Self { client, node_name, drivers, outdated, announcing, changed, node }
    }

    pub(super) fn driver(&self, name: &str) -> Option<Arc<Driver>> {
        self.drivers.lock().get(name).cloned()
    }

    /// This node's Node. `None` until the first driver has registered.
    pub(super) fn node(&self) -> watch::Receiver<Option<Arc<Node>>> {
        self.node.subscribe()
    }

    /// Keeps the entries up to date. A node without drivers makes no request.
    pub(super) async fn run(&self) {
        self.changed.notified().await;
        let nodes = Resource { group: "", version: "v1", plural: "nodes" };
        let own = ListOptions { field_selector: format!("metadata.name={}", self.node_name), ..ListOptions::default() };
        let store = |nodes: &Objects<Node>| drop(self.node.send_replace(nodes.values().next().cloned()));
        tokio::join!(keep(self.client.clone(), nodes, own, RETRY, store), self.reconcile(), self.refresh_limits());
    }

    /// Reads a driver's volume limit again. Only a changed limit is written to the API.
    pub(super) async fn refresh_limit(&self, name: &str) {
        let Some(old) = self.driver(name) else { return };
        match old.with_current_limit().await {
            Ok(new) if new.info == old.info => {}
            Ok(new) => {
                // The driver may have registered again during the call.
                if let Some(current) = self.drivers.lock().get_mut(name).filter(|current| Arc::ptr_eq(current, &old)) {
                    *current = Arc::new(new);
                }
                self.outdated.lock().insert(name.to_owned());
                self.changed.notify_one();
            }
            Err(error) => tracing::info!(driver = name, %error, "failed to read the volume limit of a CSI driver"),
        }
    }

    /// Refreshes each driver's limit at the period that its CSIDriver sets (KEP-4876).
    async fn refresh_limits(&self) {
        let (sender, mut periods) = watch::channel(BTreeMap::new());
        let store = |drivers: &Objects<CSIDriver>| {
            let new: BTreeMap<String, Duration> =
                drivers.iter().filter_map(|((_, name), driver)| Some((name.clone(), limit_period(&driver.spec)?))).collect();
            if *sender.borrow() != new {
                sender.send_replace(new);
            }
        };
        let refresh = async {
            loop {
                let current = periods.borrow_and_update().clone();
                let timers = futures::future::join_all(current.into_iter().map(|(name, period)| self.refresh_every(name, period)));
                // `join_all` ends at once if no driver has a period.
                let timers = futures::future::join(timers, std::future::pending::<()>());
                tokio::select! {
                    _ = periods.changed() => {}
                    _ = timers => {}
                }
            }
        };
        let drivers = Resource { group: "storage.k8s.io", version: "v1", plural: "csidrivers" };
        tokio::join!(keep(self.client.clone(), drivers, ListOptions::default(), RETRY, store), refresh);
    }

    async fn refresh_every(&self, name: String, period: Duration) {
        loop {
            tokio::time::sleep(period).await;
            self.refresh_limit(&name).await;
        }
    }

    async fn reconcile(&self) {
        let mut node = self.node();
        let mut resync = tokio::time::interval_at(tokio::time::Instant::now() + RESYNC, RESYNC);
        loop {
            let outdated = std::mem::take(&mut *self.outdated.lock());
            for name in outdated {
                let _turn = self.announcing.lock().await;
                let driver = self.driver(&name);
                if let Err(error) = announce(&self.client, &self.node_name, &name, driver.as_ref().map(|driver| &driver.info)).await {
                    tracing::info!(driver = name, %error, "failed to update the node's CSI drivers");
                    self.outdated.lock().extend(error.is_temporary().then_some(name));
                }
            }
            let must_retry = !self.outdated.lock().is_empty();
            tokio::select! {
                () = self.changed.notified() => {}
                () = tokio::time::sleep(RETRY), if must_retry => {}
                _ = resync.tick() => self.mark_outdated(|_, _| true),
                // A Node that was deleted and registered again has lost its annotations.
                Ok(()) = node.changed() => {
                    let node = node.borrow_and_update().clone();
                    self.mark_outdated(|name, driver| node.as_ref().is_some_and(|node| is_missing(node, name, &driver.info)));
                }
            }
        }
    }

    fn mark_outdated(&self, is_outdated: impl Fn(&str, &Driver) -> bool) {
        let drivers = self.drivers.lock();
        self.outdated.lock().extend(drivers.iter().filter(|(name, driver)| is_outdated(name, driver)).map(|(name, _)| name.clone()));
    }
}

/// How often a driver's volume limit is read; `None` if it is fixed.
pub(super) fn limit_period(settings: &CSIDriverSpec) -> Option<Duration> {
    u64::try_from(settings.node_allocatable_update_period_seconds?).ok().filter(|seconds| *seconds > 0).map(Duration::from_secs)
}

#[async_trait]
impl PluginHandler for Registry {
    /// Succeeds while the API server is unavailable, because a refused registrar exits and volumes can be unmounted without the API.
    async fn register(&self, plugin: &Plugin) -> Result<(), String> {
        let driver = Driver::connect(plugin).await?;
        let _turn = self.announcing.lock().await;
        let announced = announce(&self.client, &self.node_name, &plugin.name, Some(&driver.info)).await;
        let refusal = announced.as_ref().err().filter(|error| !error.is_temporary()).map(AnnounceError::to_string);
        if refusal.is_none() {
            self.drivers.lock().insert(plugin.name.clone(), Arc::new(driver));
        }
        // Completes the entries, or removes those of a refused driver.
        self.outdated.lock().extend(announced.is_err().then(|| plugin.name.clone()));
        self.changed.notify_one();
        refusal.map_or(Ok(()), Err)
    }

    async fn deregister(&self, plugin: &Plugin) {
        self.drivers.lock().remove(&plugin.name);
        self.outdated.lock().insert(plugin.name.clone());
        self.changed.notify_one();
    }
}
