//! The registration handshake with one socket, and the choice between several sockets of one plugin.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use wheelhouse_base::Backoff;
use wheelhouse_runtime::Stop;

use super::api::registration_client::RegistrationClient;
use super::api::{InfoRequest, PluginInfo, RegistrationStatus};
use super::sockets::Socket;
use super::{Plugin, PluginHandler, Plugins};
use crate::socket::{channel, within};

/// A registration server answers from memory.
const TIMEOUT: Duration = Duration::from_secs(5);
/// Starts short because a socket exists a moment before its server listens. A stale socket costs one refused connection per `max`.
const RETRY: Backoff = Backoff { first: Duration::from_millis(50), max: Duration::from_secs(30) };

pub(super) struct Registrar {
    handlers: Plugins,
    /// By type and name.
    plugins: Mutex<BTreeMap<(String, String), Arc<Instances>>>,
}

/// The registered sockets of one plugin. The handler uses the last.
struct Instances {
    handler: Arc<dyn PluginHandler>,
    sockets: tokio::sync::Mutex<Vec<(Socket, Plugin)>>,
}

impl Registrar {
    pub(super) fn new(handlers: Plugins) -> Self {
        Self { handlers, plugins: Mutex::default() }
    }

    /// Registers the socket's plugin, with retries, and withdraws it once the socket is removed.
    pub(super) async fn serve(self: Arc<Self>, socket: Socket, mut removed: Stop) {
        let mut registered = None;
        for retries in 0.. {
            let Err(error) = self.handshake(&socket, &mut registered).await else { break };
            // The first failure may be the race with `listen`.
            if retries == 1 {
                tracing::warn!(socket = %socket.path.display(), error, "failed to register a plugin; retrying");
            }
            if removed.or(tokio::time::sleep(RETRY.delay(retries))).await.is_none() {
                break;
            }
        }
        removed.stopped().await;
        if let Some(instances) = registered {
            instances.remove(&socket).await;
        }
    }

    /// Sets `registered` once the handler has accepted the plugin, even if the notification then fails.
    async fn handshake(&self, socket: &Socket, registered: &mut Option<Arc<Instances>>) -> Result<(), String> {
        let mut client = RegistrationClient::new(channel(&socket.path));
        let info = client.get_info(within(InfoRequest {}, TIMEOUT)).await.map_err(|status| format!("GetInfo failed: {}", status.message()))?;
        let result = self.register(socket, info.into_inner()).await.map(|instances| *registered = Some(instances));
        let status = RegistrationStatus { plugin_registered: result.is_ok(), error: result.clone().err().unwrap_or_default() };
        let notified = client.notify_registration_status(within(status, TIMEOUT)).await;
        result?;
        notified.map(drop).map_err(|status| format!("NotifyRegistrationStatus failed: {}", status.message()))
    }

    async fn register(&self, socket: &Socket, info: PluginInfo) -> Result<Arc<Instances>, String> {
        let handler = self.handlers.0.lock().get(info.r#type.as_str()).cloned();
        let handler = handler.ok_or_else(|| format!("this node does not support the plugin type {:?}", info.r#type))?;
        if info.name.is_empty() {
            return Err("the plugin has no name".to_owned());
        }
        let new = || Arc::new(Instances { handler, sockets: tokio::sync::Mutex::default() });
        let instances = Arc::clone(self.plugins.lock().entry((info.r#type.clone(), info.name.clone())).or_insert_with(new));
        let endpoint = info.endpoint.strip_prefix("unix://").unwrap_or(&info.endpoint);
        let endpoint = if endpoint.is_empty() { socket.path.clone() } else { endpoint.into() };
        let plugin = Plugin { name: info.name, endpoint, versions: info.supported_versions };
        instances.add(socket, &plugin).await?;
        tracing::info!(plugin = plugin.name, kind = info.r#type, endpoint = %plugin.endpoint.display(), "registered a plugin");
        Ok(instances)
    }
}

impl Instances {
    async fn add(&self, socket: &Socket, plugin: &Plugin) -> Result<(), String> {
        let mut sockets = self.sockets.lock().await;
        self.handler.register(plugin).await?;
        sockets.retain(|(known, _)| known != socket);
        sockets.push((socket.clone(), plugin.clone()));
        Ok(())
    }

    /// Falls back to the newest remaining socket that works, as after a rolled-back upgrade.
    async fn remove(&self, socket: &Socket) {
        let mut sockets = self.sockets.lock().await;
        let Some(index) = sockets.iter().position(|(known, _)| known == socket) else { return };
        let (_, plugin) = sockets.remove(index);
        if index < sockets.len() {
            return;
        }
        while let Some((_, older)) = sockets.last() {
            if self.handler.register(older).await.is_ok() {
                return;
            }
            sockets.pop();
        }
        self.handler.deregister(&plugin).await;
        tracing::info!(plugin = plugin.name, "deregistered a plugin");
    }
}
