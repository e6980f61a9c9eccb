//! Plugin registration: drivers put a socket into `<root>/plugins_registry`, and the kubelet asks each what it is.
//!
//! ```text
//! inotify -> scan -> one task per socket: GetInfo -> handler.register -> NotifyRegistrationStatus ... socket removed -> handler.deregister
//! ```
//!
//! During an upgrade a plugin has two sockets. The one that registered last serves it, and the plugin is deregistered only with its last socket.

mod registrar;
mod sockets;

/// Compiled from `proto/` by `make generate`, and checked in.
#[allow(clippy::all, clippy::unwrap_used)]
pub mod api {
    include!("../generated/pluginregistration.rs");
}

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use async_trait::async_trait;
use parking_lot::Mutex;
use tokio::task::JoinSet;
use wheelhouse_runtime::Stop;
use wheelhouse_runtime::shutdown::stop_pair;

use self::registrar::Registrar;
use self::sockets::SocketWatch;

/// A plugin's description of itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plugin {
    pub name: String,
    /// The socket of its service.
    pub endpoint: PathBuf,
    pub versions: Vec<String>,
}

/// Calls for one plugin name never overlap.
#[async_trait]
pub trait PluginHandler: Send + Sync {
    /// Replaces an earlier registration of the same name. An error is reported to the plugin, and the call is retried.
    async fn register(&self, plugin: &Plugin) -> Result<(), String>;
    async fn deregister(&self, plugin: &Plugin);
}

/// The handler of each plugin type.
#[derive(Clone, Default)]
pub struct Plugins(Arc<Mutex<BTreeMap<&'static str, Arc<dyn PluginHandler>>>>);

impl Plugins {
    pub fn handle(&self, plugin_type: &'static str, handler: Arc<dyn PluginHandler>) {
        self.0.lock().insert(plugin_type, handler);
    }

    /// Registers the plugins in `folder` until stopped. Stopping deregisters nothing: pods keep their volumes and devices while the agent restarts.
    pub async fn watch(self, folder: PathBuf, mut stop: Stop) {
        let registrar = Arc::new(Registrar::new(self));
        let mut watch = SocketWatch::new(folder);
        let mut served = BTreeMap::new();
        let mut tasks = JoinSet::new();
        loop {
            let sockets = watch.scan();
            for socket in &sockets {
                served.entry(socket.clone()).or_insert_with(|| {
                    let (handle, removed) = stop_pair();
                    tasks.spawn(Arc::clone(&registrar).serve(socket.clone(), removed));
                    handle
                });
            }
            // Dropping a handle tells its task that the socket is gone.
            served.retain(|socket, _| sockets.contains(socket));
            while tasks.try_join_next().is_some() {}
            if stop.or(watch.changed()).await.is_none() {
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests;
