//! What a host holds for ten clusters that have installed and used the same CustomResourceDefinitions.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result};
use bytes::Bytes;
use http::Method;
use serde_json::Value;
use tokio::runtime::Runtime;
use wheelhouse_client::kubeconfig::Connection;
use wheelhouse_client::{Client, ListOptions, PatchKind};
use wheelhouse_tests::{Options, Process, Service};

use super::{MIB, SETTLE, unloaded};
use crate::account::{Account, Operator};
use crate::figure::Figure;

const CLUSTERS: usize = 10;

/// JSON files with a `List` of definitions each, separated by commas. Generated definitions stand in while it is unset; empty skips these figures.
const FILES_VARIABLE: &str = "WHEELHOUSE_CLUSTERS_DEFINITIONS";

/// About 2 MB, as two large projects have.
const GENERATED: usize = 76;

/// Connections per cluster, so that the endpoint leads some to each replica.
const CONNECTIONS: usize = 6;

/// Longer than installing, using and settling take, for a replica that gets none of the connections.
const UNLOAD_AFTER_SECONDS: u64 = 60;

const ESTABLISHED_TIMEOUT: Duration = Duration::from_secs(60);

pub fn run(runtime: &Runtime) -> Result<()> {
    let definitions = of_files()?.map_or_else(|| items(crate::elections::definitions::list(GENERATED)), |files| files.concat());
    if definitions.is_empty() {
        return Ok(());
    }
    let environment = vec![("WHEELHOUSE_UNLOAD_AFTER_SECONDS", UNLOAD_AFTER_SECONDS.to_string())];
    let service = Service::start_with(Options { environment, ..Options::default() });
    let (account, data) = (Account::sign_up(&service, "bench")?, service.data());
    let connections = runtime.block_on(async {
        Operator::of(&service)?.lift_quotas().await?;
        let names: Vec<_> = (0..CLUSTERS).map(|i| format!("defined-{i}")).collect();
        account.create_at_once(&names).await?;
        let connections = futures::future::try_join_all(names.iter().map(|name| account.connection(name))).await?;
        let mut clients = Vec::new();
        for connection in &connections {
            install(&connection.client()?, &definitions).await?;
            for _ in 0..CONNECTIONS {
                let client = connection.client()?;
                use_all(&client, &definitions).await?;
                clients.push(client);
            }
        }
        // This includes pages that the allocator has yet to return.
        largest_host(&data, "just_installed")?.print();
        tokio::time::sleep(SETTLE).await;
        largest_host(&data, "in_use")?.target("<= 250").print();
        drop(clients);
        anyhow::Ok(connections)
    })?;
    unloaded::until_unloaded(&service, CLUSTERS);
    runtime.block_on(async {
        tokio::time::sleep(SETTLE / 2).await;
        largest_host(&data, "unloaded")?.print();
        let first_list = async |connection: &Connection| list(&connection.client()?, &definitions[0]).await;
        unloaded::first_requests("custom_list", &connections, first_list).await
    })
}

/// The definitions of each file that the environment names.
pub fn of_files() -> Result<Option<Vec<Vec<Value>>>> {
    let parse = |path: &str| serde_json::from_slice(&std::fs::read(path).with_context(|| format!("reading {path}"))?).context("parsing definitions");
    std::env::var(FILES_VARIABLE).ok().map(|files| files.split_terminator(',').map(|path| parse(path).map(items)).collect()).transpose()
}

pub fn items(mut list: Value) -> Vec<Value> {
    list.get_mut("items").and_then(Value::as_array_mut).map(std::mem::take).unwrap_or_default()
}

/// Applies the definitions and waits until they are served.
pub async fn install(client: &Client, definitions: &[Value]) -> Result<()> {
    let api = client.api("apiextensions.k8s.io", "v1", "customresourcedefinitions", "");
    for definition in definitions {
        api.patch::<Value>(text(&definition["metadata"]["name"]), "", PatchKind::Apply, "bench", definition).await?;
    }
    let served = async {
        for definition in definitions {
            while list(client, definition).await.is_err() {
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        }
    };
    tokio::time::timeout(ESTABLISHED_TIMEOUT, served).await.context("waiting for the definitions to be established")
}

/// Makes a replica compile every schema and render its OpenAPI documents.
pub async fn use_all(client: &Client, definitions: &[Value]) -> Result<()> {
    let mut documents = std::collections::BTreeSet::from(["/apis".to_owned()]);
    for definition in definitions {
        list(client, definition).await?;
        documents.insert(format!("/openapi/v3/apis/{}/{}", text(&definition["spec"]["group"]), version(definition)));
    }
    for path in documents {
        client.request::<Value>(Method::GET, &path, None, Bytes::new()).await?;
    }
    Ok(())
}

async fn list(client: &Client, definition: &Value) -> Result<()> {
    let [group, version, plural] = kind_of(definition);
    client.api(group, version, plural, "").list::<Value>(&ListOptions::default()).await?;
    Ok(())
}

/// The group, version and plural.
pub fn kind_of(definition: &Value) -> [&str; 3] {
    [text(&definition["spec"]["group"]), version(definition), text(&definition["spec"]["names"]["plural"])]
}

/// The storage version, which needs no conversion webhook.
fn version(definition: &Value) -> &str {
    let mut versions = definition["spec"]["versions"].as_array().into_iter().flatten();
    versions.find(|version| version["storage"] == true).map_or("", |version| text(&version["name"]))
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn largest_host(data: &Path, when: &str) -> Result<Figure> {
    let resident = Process::hosts(data)?.into_iter().map(|host| Ok(host.memory()?.rss)).collect::<Result<Vec<_>>>()?;
    let largest = resident.into_iter().max().unwrap_or(0) as f64;
    Ok(Figure::new(format!("memory_definitions_{CLUSTERS}_clusters_{when}"), largest / MIB, "MiB RSS of the largest host"))
}
