//! The two ways in which a device plugin registers: it calls `device-plugins/kubelet.sock`, or it puts a socket into `plugins_registry`.

use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

use async_trait::async_trait;
use tonic::{Request, Response, Status};
use wheelhouse_kinds::core::pod::validate::resources::is_extended;

use super::DevicePlugins;
use crate::devices::api::device_plugin::registration_server::Registration;
use crate::devices::api::device_plugin::{Empty, RegisterRequest};
use crate::plugins::{Plugin, PluginHandler};

const VERSION: &str = "v1beta1";

#[derive(Clone)]
pub struct Registrar {
    pub plugins: Arc<DevicePlugins>,
    /// Where `kubelet.sock` and the plugins' sockets are.
    pub directory: PathBuf,
}

#[async_trait]
impl Registration for Registrar {
    async fn register(&self, request: Request<RegisterRequest>) -> Result<Response<Empty>, Status> {
        let RegisterRequest { version, endpoint, resource_name } = request.into_inner();
        validate(&resource_name, &[version]).map_err(Status::invalid_argument)?;
        if endpoint.is_empty() || !Path::new(&endpoint).components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir)) {
            return Err(Status::invalid_argument(format!("endpoint {endpoint:?} must be the name of a socket in {}", self.directory.display())));
        }
        self.plugins.connect(&resource_name, &self.directory.join(endpoint)).await.map_err(Status::unavailable)?;
        Ok(Response::new(Empty {}))
    }
}

#[async_trait]
impl PluginHandler for Registrar {
    async fn register(&self, plugin: &Plugin) -> Result<(), String> {
        validate(&plugin.name, &plugin.versions)?;
        self.plugins.connect(&plugin.name, &plugin.endpoint).await
    }

    async fn deregister(&self, plugin: &Plugin) {
        self.plugins.disconnect(&plugin.name, |connection| connection.endpoint == plugin.endpoint).await;
    }
}

fn validate(resource: &str, versions: &[String]) -> Result<(), String> {
    if !versions.iter().any(|version| version == VERSION) {
        return Err(format!("device plugin API versions {versions:?} are not supported; use {VERSION}"));
    }
    if !is_extended(resource) {
        return Err(format!("{resource:?} is not an extended resource name, such as example.com/gpu"));
    }
    Ok(())
}
