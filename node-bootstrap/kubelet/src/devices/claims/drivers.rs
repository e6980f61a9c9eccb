//! The DRA drivers of the node: their registration, their calls, and the ResourceSlices that they leave behind.
//!
//! The slices of a driver that is gone or does not accept connections are deleted, or the scheduler would keep sending pods that cannot start.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use http_body_util::Empty;
use hyper_util::rt::{TokioExecutor, TokioIo};
use parking_lot::Mutex;
use serde::de::IgnoredAny;
use tokio::net::UnixStream;
use tonic::transport::Channel;
use wheelhouse_base::Backoff;
use wheelhouse_client::ClientError;
use wheelhouse_meta::validation::dns1123_subdomain;
use wheelhouse_runtime::shutdown::{StopHandle, stop_pair};

use super::health::Health;
use crate::devices::api::dra::{v1, v1beta1};
use crate::devices::checkpoint::Checkpoint;
use crate::managers::Context;
use crate::plugins::{Plugin, PluginHandler};
use crate::socket::{self, within};

/// The timeout that drivers expect from Kubernetes' kubelet.
const CALL_TIMEOUT: Duration = Duration::from_secs(45);
/// How long a driver may be absent before its slices are deleted, as in Kubernetes' kubelet. An update of its DaemonSet usually takes less.
const WIPE_DELAY: Duration = Duration::from_secs(30);
const WIPE_RETRY: Backoff = Backoff { first: Duration::from_secs(1), max: Duration::from_secs(300) };
/// Between attempts to reach a driver that is registered but does not listen.
const RECONNECT: Duration = Duration::from_secs(1);

pub struct Drivers {
    this: Weak<Self>,
    context: Context,
    drivers: Mutex<BTreeMap<String, Driver>>,
    /// The drivers that may have slices. With this list a node that never had a driver sends no request at its start.
    known: Checkpoint<BTreeSet<String>>,
    pub health: Health,
}

#[derive(Default)]
struct Driver {
    endpoint: Option<Endpoint>,
    /// Dropping it cancels the pending deletion of the slices.
    wipe: Option<StopHandle>,
}

struct Endpoint {
    path: PathBuf,
    service: Service,
    connected: bool,
    _monitor: StopHandle,
}

#[derive(Clone)]
enum Service {
    V1(v1::dra_plugin_client::DraPluginClient<Channel>),
    V1beta1(v1beta1::dra_plugin_client::DraPluginClient<Channel>),
}

impl Drivers {
    pub fn start(context: &Context) -> Arc<Self> {
        let known = Checkpoint::open(&context.config.root, "dra-drivers");
        let (drivers, health) = Default::default();
        let drivers = Arc::new_cyclic(|this| Self { this: Weak::clone(this), context: context.clone(), drivers, known, health });
        let names = drivers.known.lock().clone();
        for name in names {
            drivers.change(&name, |_| {});
        }
        context.plugins.handle("DRAPlugin", Arc::clone(&drivers) as Arc<dyn PluginHandler>);
        drivers
    }

    pub async fn prepare(&self, driver: &str, claim: &v1::Claim) -> Result<Vec<v1::Device>, String> {
        let failed = |cause: &str| format!("DRA driver {driver} failed to prepare ResourceClaim {}: {cause}", claim.name);
        let request = within(v1::NodePrepareResourcesRequest { claims: vec![claim.clone()] }, CALL_TIMEOUT);
        let response = match self.service(driver)? {
            Service::V1(mut client) => client.node_prepare_resources(request).await,
            Service::V1beta1(mut client) => client.node_prepare_resources(request).await,
        };
        match response.map_err(|status| failed(status.message()))?.into_inner().claims.remove(&claim.uid) {
            Some(result) if result.error.is_empty() => Ok(result.devices),
            Some(result) => Err(failed(&result.error)),
            None => Err(failed("the response omits the claim")),
        }
    }

    pub async fn unprepare(&self, driver: &str, claim: &v1::Claim) -> Result<(), String> {
        let failed = |cause: &str| format!("DRA driver {driver} failed to unprepare ResourceClaim {}: {cause}", claim.name);
        let request = within(v1::NodeUnprepareResourcesRequest { claims: vec![claim.clone()] }, CALL_TIMEOUT);
        let response = match self.service(driver)? {
            Service::V1(mut client) => client.node_unprepare_resources(request).await,
            Service::V1beta1(mut client) => client.node_unprepare_resources(request).await,
        };
        match response.map_err(|status| failed(status.message()))?.into_inner().claims.remove(&claim.uid) {
            Some(result) if result.error.is_empty() => Ok(()),
            Some(result) => Err(failed(&result.error)),
            None => Err(failed("the response omits the claim")),
        }
    }

    pub fn require(&self, driver: &str) -> Result<(), String> {
        self.service(driver).map(drop)
    }

    fn service(&self, driver: &str) -> Result<Service, String> {
        let drivers = self.drivers.lock();
        let endpoint = drivers.get(driver).and_then(|driver| driver.endpoint.as_ref());
        endpoint.map(|endpoint| endpoint.service.clone()).ok_or_else(|| format!("DRA driver {driver} is not registered"))
    }

    /// Changes a driver's endpoint, and then schedules or cancels the deletion of its slices.
    fn change(&self, name: &str, change: impl FnOnce(&mut Option<Endpoint>)) {
        let mut drivers = self.drivers.lock();
        let driver = drivers.entry(name.to_owned()).or_default();
        change(&mut driver.endpoint);
        if driver.endpoint.as_ref().is_some_and(|endpoint| endpoint.connected) {
            driver.wipe = None;
            self.known.lock().insert(name.to_owned());
            self.known.save_or_log();
        } else if let (None, Some(this)) = (&driver.wipe, self.this.upgrade()) {
            let (handle, mut cancelled) = stop_pair();
            driver.wipe = Some(handle);
            let name = name.to_owned();
            self.context.tasks.spawn_until_stopped("delete ResourceSlices", async move {
                cancelled.or(this.wipe(&name)).await;
            });
        }
    }

    async fn wipe(&self, driver: &str) {
        tokio::time::sleep(WIPE_DELAY).await;
        let mut delay = Duration::ZERO;
        while let Err(error) = self.delete_slices(driver).await {
            delay = WIPE_RETRY.after(delay);
            tracing::warn!(driver, error = &error as &dyn std::error::Error, retry_in = ?delay, "failed to delete ResourceSlices; retrying");
            tokio::time::sleep(delay).await;
        }
        tracing::info!(driver, "deleted the ResourceSlices of an absent DRA driver");
        if self.drivers.lock().get(driver).is_some_and(|driver| driver.wipe.is_some()) {
            self.known.lock().remove(driver);
            self.known.save_or_log();
        }
    }

    async fn delete_slices(&self, driver: &str) -> Result<IgnoredAny, ClientError> {
        let selector = format!("spec.nodeName={},spec.driver={driver}", self.context.config.node_name);
        let selector: String = form_urlencoded::byte_serialize(selector.as_bytes()).collect();
        let path = format!("/apis/resource.k8s.io/v1/resourceslices?fieldSelector={selector}");
        self.context.client.request(http::Method::DELETE, &path, None, Bytes::new()).await
    }

    /// Holds an idle connection to the endpoint: a driver that was killed leaves its registration socket behind.
    async fn monitor(&self, plugin: &Plugin) {
        let mark = |connected: bool| {
            self.change(&plugin.name, |endpoint| {
                if let Some(endpoint) = endpoint.as_mut().filter(|endpoint| endpoint.path == plugin.endpoint) {
                    endpoint.connected = connected;
                }
            });
        };
        loop {
            stay_connected(&plugin.endpoint, || mark(true)).await;
            mark(false);
            tokio::time::sleep(RECONNECT).await;
        }
    }
}

/// Returns when the connection fails or closes.
async fn stay_connected(socket: &Path, connected: impl FnOnce()) -> Option<()> {
    let stream = TokioIo::new(UnixStream::connect(socket).await.ok()?);
    let (_sender, connection) = hyper::client::conn::http2::handshake::<_, _, Empty<Bytes>>(TokioExecutor::new(), stream).await.ok()?;
    connected();
    connection.await.ok()
}

#[async_trait]
impl PluginHandler for Drivers {
    async fn register(&self, plugin: &Plugin) -> Result<(), String> {
        // The name becomes part of a field selector.
        if !dns1123_subdomain(&plugin.name.to_ascii_lowercase()).is_empty() {
            return Err(format!("DRA driver name {:?} is not a DNS subdomain", plugin.name));
        }
        let offers = |service: &str| plugin.versions.iter().any(|version| version == service);
        let channel = socket::channel(&plugin.endpoint);
        let service = if offers("v1.DRAPlugin") {
            Service::V1(v1::dra_plugin_client::DraPluginClient::new(channel))
        } else if offers("v1beta1.DRAPlugin") {
            Service::V1beta1(v1beta1::dra_plugin_client::DraPluginClient::new(channel))
        } else {
            return Err(format!("DRA services {:?} are not supported; use v1.DRAPlugin or v1beta1.DRAPlugin", plugin.versions));
        };
        let this = self.this.upgrade().ok_or("the kubelet is stopping")?;
        let (monitor, mut removed) = stop_pair();
        self.change(&plugin.name, |endpoint| {
            *endpoint = Some(Endpoint { path: plugin.endpoint.clone(), service, connected: true, _monitor: monitor })
        });
        let plugin = plugin.clone();
        self.context.tasks.spawn_until_stopped("monitor DRA driver", async move {
            removed.or(async { tokio::join!(this.monitor(&plugin), this.health.watch(&this.context, &plugin)) }).await;
        });
        Ok(())
    }

    async fn deregister(&self, plugin: &Plugin) {
        self.change(&plugin.name, |endpoint| *endpoint = None);
        self.health.forget(&self.context, &plugin.name).await;
    }
}
