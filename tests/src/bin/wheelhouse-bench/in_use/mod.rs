//! Parts `in_use` and `typical`: what clusters with operators cost at rest, in memory, CPU time and requests to the bucket.

mod catalog;
mod operators;
mod typical;

use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tokio::runtime::Runtime;
use wheelhouse_client::{Client, PatchKind};
use wheelhouse_tests::hollow::Hollow;
use wheelhouse_tests::{Options, Service, process};

use self::catalog::Catalog;
use self::operators::Operators;
use crate::account::{Account, Operator};
use crate::backup::DISK_RESERVE_MIB;
use crate::clusters::definitions;
use crate::figure::Figure;
use crate::load;
use crate::uploads::Requests;

const COUNT: &str = "WHEELHOUSE_IN_USE_COUNT";
/// If set, no two clusters share a description.
const DISTINCT: &str = "WHEELHOUSE_IN_USE_DISTINCT";

/// Of a cluster without nodes. They have no replicas.
const DEPLOYMENTS: u64 = 100;
/// While a cluster is filled. With the default budget, it would be held back for the sake of those that are in use already.
const FILLING_MILLICORES: u32 = 2000;
const SETTLE: Duration = Duration::from_secs(60);
const MIB: f64 = 1024.0 * 1024.0;

struct Shape {
    name: &'static str,
    clusters: usize,
    is_typical: bool,
    measured: Duration,
}

/// The clusters that are in use so far.
struct Fleet<'a> {
    shape: &'a Shape,
    account: &'a Account,
    operator: Operator,
    catalog: Catalog,
    operators: Operators,
    nodes: Vec<Hollow>,
    /// From the last cluster's installation until it is at rest.
    settling: Duration,
}

pub fn run(runtime: &Runtime) -> Result<()> {
    measure(runtime, &Shape { name: "in_use", clusters: 10, is_typical: false, measured: Duration::from_secs(60) })
}

/// Its figures cover one period of the leases' uploads.
pub fn run_typical(runtime: &Runtime) -> Result<()> {
    measure(runtime, &Shape { name: "typical", clusters: 50, is_typical: true, measured: Duration::from_secs(360) })
}

fn measure(runtime: &Runtime, shape: &Shape) -> Result<()> {
    let count = std::env::var(COUNT).map_or(Some(shape.clusters), |count| count.parse().ok()).filter(|count| (2..=200).contains(count));
    let count = count.with_context(|| format!("{COUNT} must be a number from 2 to 200"))?;
    let environment = vec![("WHEELHOUSE_DISK_RESERVE_MIB", DISK_RESERVE_MIB.to_owned())];
    let service = Service::start_with(Options { environment, ..Options::default() });
    let (account, data) = (Account::sign_up(&service, "bench")?, service.data());
    let figure = |what: &str, value: f64, unit: &str| Figure::new(format!("{}_{count}_clusters_{what}", shape.name), value, unit).print();
    runtime.block_on(async {
        let operator = Operator::of(&service)?;
        operator.lift_quotas().await?;
        account.create_at_once(&(0..count).map(cluster_name).collect::<Vec<_>>()).await?;
        let catalog = Catalog::read(&account.connection(&cluster_name(0)).await?.client()?).await?;
        let mut fleet = Fleet { shape, account: &account, operator, catalog, operators: Operators::default(), nodes: Vec::new(), settling: SETTLE };

        let mut before = process::memory(&data)?.pss as f64;
        let bytes = fleet.put_to_use(0).await?;
        figure("definitions", bytes as f64 / MIB, "MiB of JSON in the first cluster");
        // Identical clusters share what the first one has compiled. Typical ones differ, so all of them count.
        if !shape.is_typical {
            fleet.operators.work(fleet.settling).await?;
            before = process::memory(&data)?.pss as f64;
        }
        for cluster in 1..count {
            fleet.put_to_use(cluster).await.with_context(|| format!("filling cluster {cluster}"))?;
            eprintln!("{}: {} of {count} clusters are in use, and settle in {:?}", shape.name, cluster + 1, fleet.settling);
        }
        fleet.operators.work(fleet.settling).await?;

        let (requests, cpu, started) = (Requests::of(&service), process::cpu(&data)?, Instant::now());
        fleet.operators.work(shape.measured).await?;
        let cores = process::cpu(&data)?.saturating_sub(cpu).div_duration_f64(started.elapsed());
        let (counted, which) = if shape.is_typical { (count, "each cluster") } else { (count - 1, "each cluster after the first") };
        let added = (process::memory(&data)?.pss as f64 - before) / counted as f64;
        figure("memory", added / MIB, &format!("MiB PSS over three hosts that {which} adds to its empty state"));
        figure("cpu", cores * 1e3 / count as f64, "millicores over three hosts, for each cluster");
        if shape.is_typical {
            figure(
                "bill",
                requests.daily_since(&service).dollars_a_month() * 100.0 / count as f64,
                "cents a month for each cluster, with its share of the hosts' own",
            );
        }
        Ok(())
    })
}

impl Fleet<'_> {
    /// Returns the size of the cluster's definitions.
    async fn put_to_use(&mut self, cluster: usize) -> Result<usize> {
        let name = cluster_name(cluster);
        self.operator.set_millicores(&name, Some(FILLING_MILLICORES)).await?;
        let connection = self.account.connection(&name).await?;
        let client = connection.client()?;
        let mut installed = if self.shape.is_typical { self.catalog.choice(cluster) } else { self.catalog.common() };
        if std::env::var_os(DISTINCT).is_some() {
            catalog::make_distinct(&mut installed, cluster);
        }
        definitions::install(&client, &installed).await?;
        // The endpoint leads one of these connections to each replica.
        for _ in process::HOSTS {
            let client = connection.client()?;
            definitions::use_all(&client, &installed).await?;
            client.read::<serde::de::IgnoredAny>("/openapi/v2").await?;
        }
        if self.shape.is_typical {
            self.nodes.push(typical::fill(self.account, &name, &client).await?);
            self.settling = typical::age(&client).await?;
        } else {
            load::all(1, DEPLOYMENTS, |number| deploy(&client, number, 0)).await?;
        }
        self.operator.set_millicores(&name, None).await?;
        self.operators.start(&connection, self.shape.is_typical.then_some(&installed))?;
        Ok(installed.iter().map(|definition| definition.to_string().len()).sum())
    }
}

fn cluster_name(number: usize) -> String {
    format!("used-{number}")
}

async fn deploy(client: &Client, number: u64, replicas: u64) -> Result<()> {
    let name = format!("app-{number}");
    let container = |(name, port): (&str, u16)| {
        let settings: Vec<_> = (0..12).map(|setting| json!({"name": format!("SETTING_{setting}"), "value": setting.to_string()})).collect();
        json!({
            "name": name, "image": format!("example.org/{name}:1"), "ports": [{"containerPort": port}], "env": settings,
            "resources": {"requests": {"cpu": "10m", "memory": "64Mi"}}, "readinessProbe": {"httpGet": {"path": "/ready", "port": port}},
        })
    };
    let (labels, containers) = (json!({"app": name}), [("app", 8080), ("proxy", 8443)].map(container));
    let template = json!({"metadata": {"labels": labels}, "spec": {"containers": containers}});
    let deployment = json!({
        "apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name, "labels": labels},
        "spec": {"replicas": replicas, "paused": replicas == 0, "selector": {"matchLabels": labels}, "template": template},
    });
    client.api("apps", "v1", "deployments", "default").patch::<Value>(&name, "", PatchKind::Apply, "bench", &deployment).await?;
    Ok(())
}
