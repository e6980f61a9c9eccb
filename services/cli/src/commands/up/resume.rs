//! Reconciles the flags with a data directory from an earlier start.

use std::net::SocketAddr;
use std::path::Path;

use serde_json::Value;

use super::Up;
use crate::error::CliError;
use crate::files::write_private;

/// The kubeconfigs of the service's own processes and of its operator, relative to the data directory.
const KUBECONFIGS: [&str; 4] = [
    "host-a/credentials/tenant-api.kubeconfig",
    "host-a/credentials/node-groups.kubeconfig",
    "host-a/credentials/operator.kubeconfig",
    "system.kubeconfig",
];

/// Replaces the flags that are fixed at the first start with their stored values.
pub fn adopt_fixed_settings(up: &mut Up) -> Result<(), CliError> {
    let Some(host) = read_host(&up.data_dir.join("host-a/host.json")) else { return Ok(()) };
    if let Some(stored) = host["baseDomain"].as_str() {
        if up.base_domain.as_ref().is_some_and(|domain| domain != stored) {
            return Err(CliError::Usage(format!("cannot change --base-domain: {} was created with {stored}", up.data_dir.display())));
        }
        up.base_domain = Some(stored.to_owned());
    }
    let stored = host["clientsListen"].as_str().and_then(|address| address.parse::<SocketAddr>().ok());
    if let Some(port) = stored.map(|address| address.port()).filter(|port| *port != up.host_port) {
        eprintln!("Using --host-port {port}, with which {} was created.", up.data_dir.display());
        up.host_port = port;
    }
    Ok(())
}

/// Points the hosts and the service's own kubeconfigs at the endpoint `url`. Certificates do not contain it, so they stay valid.
pub fn set_endpoint(root: &Path, hosts: impl Iterator<Item = String>, url: &str) -> Result<(), CliError> {
    for path in hosts.map(|name| root.join(name).join("host.json")) {
        if let Some(mut host) = read_host(&path).filter(|host| host["endpoint"] != url) {
            host["endpoint"] = url.into();
            write_private(&path, &format!("{host:#}"))?;
        }
    }
    for path in KUBECONFIGS.map(|name| root.join(name)) {
        let Ok(kubeconfig) = std::fs::read_to_string(&path) else { continue };
        // The user may have added other clusters to a file, and then it is theirs to edit.
        let servers: Vec<&str> = kubeconfig.lines().filter_map(|line| line.trim().strip_prefix("server: ")).collect();
        if let [server] = servers[..]
            && server.trim_matches('"') != url
        {
            write_private(&path, &kubeconfig.replace(server, &format!("{url:?}")))?;
        }
    }
    Ok(())
}

/// `None` for a missing or damaged file, which the host itself reports when it starts.
fn read_host(path: &Path) -> Option<Value> {
    serde_json::from_slice(&std::fs::read(path).ok()?).ok().filter(Value::is_object)
}
