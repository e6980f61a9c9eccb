//! `wheelhouse up --demo`: an account, a cluster, a node and a web server.
//!
//! Each step creates only what is missing, so a restart keeps the user's changes.

use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use wheelhouse_client::{Client, ClientError, ListOptions, kubeconfig};
use wheelhouse_kinds::fleet::node_group::NODE_LABEL;
use wheelhouse_tenant_api::grants;
use wheelhouse_tenant_client::{Api, Config, Overrides, Profile};
use wheelhouse_tenant_types::provider_grants::Grants;
use wheelhouse_tenant_types::{ClusterRequest, NodeGroupPatch, NodeGroupRequest, SignUp, parse};

use super::layout::Layout;
use super::{LOOK, START_LIMIT};
use crate::commands::login::account::account_of;
use crate::commands::{cluster, host, node_group, signup};
use crate::error::CliError;
use crate::{output, profiles, retry, server_name};

/// The name of both the account and the cluster.
const NAME: &str = "demo";
const KUBECONFIG: &str = "demo.kubeconfig";
/// The image that tools/demo-image builds. It answers HTTP requests with the pod's name.
const IMAGE: &str = "wheelhouse.local/demo:1";
const IMAGE_PORT: u16 = 8080;

/// A node may drop packets until it has programmed the Service.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);
/// Enough for the headers and a pod's name.
const MAX_RESPONSE_BYTES: u64 = 4096;

pub async fn run(layout: &Layout, config: &Config, invitation: Option<&str>) -> Result<(), CliError> {
    let api = account(config, invitation).await?;
    if !api.clusters().await?.iter().any(|cluster| cluster.name == NAME) {
        api.create_cluster(&ClusterRequest { name: NAME.into(), ..ClusterRequest::default() }).await?;
    }
    cluster::ready(&api, NAME, START_LIMIT).await?;
    let kubeconfig = server_name::apply(&cluster::issue(&api, NAME, None).await?.kubeconfig, server_name::Url::AsIssued)?;
    let file = std::path::absolute(KUBECONFIG).map_err(|error| CliError::file(Path::new(KUBECONFIG), error))?;
    // The user may have saved other clusters in this file.
    crate::kubeconfig::save(&file, NAME, &kubeconfig)?;
    let outcome = match layout.nodes_command() {
        Ok(_) => add_node_and_pods(layout, &api, &kubeconfig).await,
        Err(reason) => Ok(format!("Skipped the demo node: {reason}.")),
    };
    if let Ok(summary) = &outcome {
        println!("{summary}");
    }
    print_next_steps(layout.binaries(), &file);
    outcome.map(drop)
}

/// A client for the current profile's account, or for a new one. Ignores the environment, which may point at another service.
async fn account(config: &Config, invitation: Option<&str>) -> Result<Api, CliError> {
    let mut profile = with_lasting_key(config, config.profile(&Overrides::default())?);
    match Api::with_profile(&profile)?.account().await {
        Ok(_) => {}
        Err(error) if error.code() == 401 => {
            profile.api_key.clear();
            let body = SignUp { name: NAME.into(), email: "demo@example.com".into(), invitation: invitation.map(str::to_owned) };
            profile.api_key = signup::create(&Api::with_profile(&profile)?, &body).await?.value.api_key.key;
            println!("Signed up as {NAME}. {}", profiles::save(NAME, profile.clone())?.1);
        }
        Err(error) => return Err(error.into()),
    }
    Ok(Api::with_profile(&profile)?)
}

/// Prefers a saved `whk_` key of a login's account. A login may lack rights, and an expired one would cause a second sign-up.
fn with_lasting_key(config: &Config, profile: Profile) -> Profile {
    let Some(account) = account_of(&profile.api_key) else { return profile };
    let is_lasting = |saved: &&Profile| parse::api_key(&saved.api_key).is_ok_and(|key| !key.has_role() && key.id.starts_with(account));
    let api_key = config.profiles.values().find(is_lasting).unwrap_or(&profile).api_key.clone();
    Profile { api_key, ..profile }
}

/// Returns a sentence about the result.
async fn add_node_and_pods(layout: &Layout, api: &Api, kubeconfig: &str) -> Result<String, CliError> {
    if !api.node_groups(NAME).await?.iter().any(|group| group.name == "local") {
        // The demo's account is the operator's own, but not always the first.
        let account = api.account().await?.value.id;
        let allow = |grants: &mut Grants| {
            if grants.entry_for(&account, "local").is_none() {
                grants.allow(&account, "local");
            }
        };
        grants::change(&layout.system()?, allow).await.map_err(host::refused)?;
        let settings = NodeGroupPatch { desired: Some(1), max: Some(5), ..NodeGroupPatch::default() };
        api.create_node_group(NAME, &NodeGroupRequest { name: "local".into(), provider: Some("local".into()), settings }).await?;
    }
    let group = node_group::ready(api, NAME, "local", START_LIMIT).await?;
    let archive = layout.images().join("demo.tar");
    if !archive.exists() {
        return Ok(format!("Skipped the demo pods: {} not found. Try `kubectl create deployment web --image=nginx`.", archive.display()));
    }
    let client = kubeconfig::client(kubeconfig).map_err(|error| CliError::Failed(format!("the service returned an invalid kubeconfig: {error}")))?;
    let attempt = || async {
        match deploy(&client).await {
            Ok(Some(address)) if group.desired != 0 => match tokio::time::timeout(REQUEST_TIMEOUT, get(address)).await {
                Ok(Ok(())) => Ok(format!("Deployment web answers at http://{address}/.")),
                _ => Err(format!("Service web does not answer at {address}")),
            },
            Ok(_) => Ok("Deployment web has no replicas, no node or no node port.".to_owned()),
            Err(error) => Err(format!("cannot create Deployment web: {error}")),
        }
    };
    let outcome = retry::within(START_LIMIT, LOOK, attempt, |_| true).await;
    outcome.map_err(|problem| CliError::Failed(format!("{problem}; see `wheelhouse cluster events {NAME} --warnings`")))
}

/// Creates the Deployment, its Service and the addresses for LoadBalancer Services.
/// Returns the node port's address, unless the user has scaled down or removed the port.
async fn deploy(client: &Client) -> Result<Option<SocketAddr>, ClientError> {
    let labels = json!({"app": "web"});
    let metadata = json!({"name": "web", "labels": labels});
    let container = json!({"name": "demo", "image": IMAGE, "ports": [{"containerPort": IMAGE_PORT}]});
    let template = json!({"metadata": {"labels": labels}, "spec": {"containers": [container]}});
    let deployment = json!({
        "apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata,
        "spec": {"replicas": 2, "selector": {"matchLabels": labels}, "template": template},
    });
    let service = json!({
        "apiVersion": "v1", "kind": "Service", "metadata": metadata,
        "spec": {"type": "NodePort", "selector": labels, "ports": [{"port": 80, "targetPort": IMAGE_PORT}]},
    });
    let deployment = find_or_create(&client.api("apps", "v1", "deployments", "default"), &deployment).await?;
    let service = find_or_create(&client.api("", "v1", "services", "default"), &service).await?;
    let local = ListOptions { label_selector: format!("{NODE_LABEL}=local"), ..ListOptions::default() };
    let nodes: Value = client.api("", "v1", "nodes", "").list(&local).await?;
    let mut addresses = nodes["items"][0]["status"]["addresses"].as_array().into_iter().flatten();
    let node = addresses.find_map(|entry| entry["address"].as_str()?.parse::<IpAddr>().ok());
    if let Some(IpAddr::V4(node)) = node {
        // Local nodes take the lowest free addresses of their bridge's /24, and other clusters' Services those below 200.
        let [a, b, c, _] = node.octets();
        let data = json!({"addresses": format!("{a}.{b}.{c}.200-{a}.{b}.{c}.250")});
        let pool = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "wheelhouse-load-balancer"}, "data": data});
        find_or_create(&client.api("", "v1", "configmaps", "kube-system"), &pool).await?;
    }
    let port = service["spec"]["ports"][0]["nodePort"].as_u64().and_then(|port| u16::try_from(port).ok());
    Ok(node.zip(port).map(SocketAddr::from).filter(|_| deployment["spec"]["replicas"] != 0))
}

async fn find_or_create(api: &wheelhouse_client::Api<'_>, object: &Value) -> Result<Value, ClientError> {
    match api.find(&output::text(&object["metadata"], "name")).await? {
        Some(existing) => Ok(existing),
        None => api.create(object).await,
    }
}

/// Succeeds if an HTTP server answers.
async fn get(address: SocketAddr) -> std::io::Result<()> {
    let mut stream = TcpStream::connect(address).await?;
    stream.write_all(b"GET / HTTP/1.0\r\n\r\n").await?;
    let mut response = Vec::new();
    stream.take(MAX_RESPONSE_BYTES).read_to_end(&mut response).await?;
    if response.starts_with(b"HTTP/") { Ok(()) } else { Err(std::io::ErrorKind::InvalidData.into()) }
}

fn print_next_steps(binaries: &Path, kubeconfig: &Path) {
    let quote = |path: &Path| output::quoted(&path.to_string_lossy());
    println!("\nCluster {NAME} is ready. In a second shell:\n");
    if !std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()).any(|folder| folder == binaries) {
        println!("  export PATH={}:\"$PATH\"", quote(binaries));
    }
    println!("  export KUBECONFIG={}\n  kubectl get nodes,pods\n  wheelhouse cluster list\n", quote(kubeconfig));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_login_gives_way_to_a_lasting_key_of_the_same_account() {
        let profile =
            |prefix: &str, account: &str| Profile { api_key: format!("{prefix}_{}_{}", account.repeat(18), "s".repeat(43)), ..Profile::default() };
        let config = Config { profiles: [("a".into(), profile("whk", "a")), ("b".into(), profile("whk", "b"))].into(), ..Config::default() };
        assert_eq!(with_lasting_key(&config, profile("whr", "b")), profile("whk", "b"));
        assert_eq!(with_lasting_key(&config, profile("whr", "c")), profile("whr", "c"));
    }
}
