//! Plugin registration: drivers put a socket into `<root>/plugins_registry`, and the kubelet asks each what it is.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use async_trait::async_trait;
use parking_lot::Mutex;
use wheelhouse_runtime::Stop;

/// A plugin's description of itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plugin {
    pub name: String,
    /// The socket of its service.
    pub endpoint: PathBuf,
    pub versions: Vec<String>,
}

#[async_trait]
pub trait PluginHandler: Send + Sync {
    /// An error is reported to the plugin.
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

    pub async fn watch(self, _folder: PathBuf, mut stop: Stop) {
        stop.stopped().await;
    }
}
