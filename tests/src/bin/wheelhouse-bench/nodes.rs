//! Machines that join, and pods that start on one: first with this project's kubelet and proxy, then with Kubernetes' own.

mod contender;
mod pods;
mod traffic;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use serde_json::Value;
use tokio::runtime::Runtime;
use wheelhouse_client::Client;
use wheelhouse_tests::{Kubectl, Lan, Options, Service, Vm, can_run, holds};

use crate::account::Account;
use crate::figure::{Figure, percentile};
use crate::inside;
use contender::Contender;

/// Names the directory of Kubernetes' `kubelet` and `kube-proxy`.
const STOCK: &str = crate::peers::STOCK_NODE;
/// Overrides the number of pods on one node.
const PODS: &str = "WHEELHOUSE_BENCH_PODS";
const DEFAULT_PODS: usize = 100;
/// For each machine that joins, and for each pod that starts alone.
const PODS_PER_JOIN: usize = 5;
const PODS_PER_SINGLE: usize = 10;
const LOOK: Duration = Duration::from_millis(50);
const LIMIT: Duration = Duration::from_secs(120);
const MIB: f64 = 1024.0 * 1024.0;

pub fn run(runtime: &Runtime) -> Result<()> {
    if !can_run() {
        return Ok(());
    }
    let (count, stock) = (pod_count()?, std::env::var_os(STOCK).map(PathBuf::from));
    let lan = Lan::new();
    let service = Service::start_with(Options { address: Some(lan.host()), ..Options::default() });
    let account = Account::sign_up(&service, "bench")?;
    runtime.block_on(async {
        account.create("nodes").await?;
        let client = account.connection("nodes").await?.client()?;
        let command = account.join_command("nodes").await?;
        joins(&lan, &client, &command, count / PODS_PER_JOIN).await?;
        let ours = measure(Contender::join(&lan, &client, &command, None).await?, count, Some(&account.kubectl("nodes"))).await?;
        let Some(stock) = stock else {
            ours.into_iter().for_each(|figure| figure.without_peer(STOCK).print());
            return Ok(());
        };
        let theirs = async { measure(Contender::join(&lan, &client, &command, Some(&stock)).await?, count, None).await }.await;
        // Our figures are printed even if the stock node failed.
        let mut peers = theirs.iter().flatten();
        for figure in ours {
            match peers.next() {
                Some(peer) => figure.peer("kubelet and kube-proxy", peer.value()).print(),
                None => figure.print(),
            }
        }
        theirs.map(drop).context("the stock node")
    })
}

async fn joins(lan: &Lan, client: &Client, command: &str, count: usize) -> Result<()> {
    let mut took = Vec::new();
    for number in 0..count {
        let name = format!("join-{number}");
        let mut vm = Vm::new(lan, &name);
        let started = Instant::now();
        vm.join(command, &[]);
        until_ready(client, &mut vm).await?;
        took.push(started.elapsed());
        vm.leave(&["--force"]);
    }
    Figure::time("token_to_ready_p50", percentile(&took, 50)).target("<= 5000").print();
    Figure::time("token_to_ready_p99", percentile(&took, 99)).print();
    Ok(())
}

async fn until_ready(client: &Client, vm: &mut Vm) -> Result<()> {
    let started = Instant::now();
    loop {
        let node: Option<Value> = client.api("", "v1", "nodes", "").find(&vm.name).await?;
        if node.is_some_and(|node| holds(&node, "Ready")) {
            return Ok(());
        }
        if vm.agent_ended() || started.elapsed() > LIMIT {
            let said = std::fs::read_to_string(vm.at("agent.log")).unwrap_or_default();
            bail!("node {} is not ready after {:?}; its agent says:\n{said}", vm.name, started.elapsed());
        }
        tokio::time::sleep(LOOK).await;
    }
}

/// The figures that both kinds of node have. With `kubectl`, it also prints those that only ours has.
async fn measure(mut node: Contender, count: usize, kubectl: Option<&Kubectl>) -> Result<Vec<Figure>> {
    let empty = node.at_rest().await?;
    let mut singles = Vec::new();
    for number in 0..count / PODS_PER_SINGLE {
        singles.extend(pods::start(&node, number..number + 1).await?);
    }
    pods::delete(&node, singles.len()).await?;
    let started = Instant::now();
    let took = pods::start(&node, 0..count).await?;
    let all_running = started.elapsed();
    let full = node.at_rest().await?;
    let per_pod = full.memory.pss.saturating_sub(empty.memory.pss) as f64 / count as f64 / 1024.0;
    let mut figures = vec![
        Figure::new("agent_memory_no_pods_rss", empty.memory.rss as f64 / MIB, "MiB").target("<= 30"),
        Figure::new("agent_memory_no_pods_pss", empty.memory.pss as f64 / MIB, "MiB"),
        Figure::new("agent_cpu_no_pods", empty.cpu, "% of one core").target("<= 1"),
        Figure::time("single_pod_create_to_running_p50", percentile(&singles, 50)),
        Figure::time("pod_create_to_running_p50", percentile(&took, 50)).target("<= 1000"),
        Figure::time("pod_create_to_running_p99", percentile(&took, 99)).target("<= 3000"),
        Figure::time(format!("start_{count}_pods"), all_running),
        Figure::new(format!("agent_memory_{count}_pods_rss"), full.memory.rss as f64 / MIB, "MiB"),
        Figure::new("agent_memory_per_pod", per_pod, "KiB PSS").target("<= 100"),
        Figure::new(format!("agent_cpu_{count}_pods"), full.cpu, "% of one core"),
    ];
    figures.extend(traffic::measure(&node).await?);
    if let Some(kubectl) = kubectl {
        inside::commands(kubectl, &pods::name(0))?;
        inside::names(&node.vm)?;
    }
    figures.push(Figure::time(format!("delete_{count}_pods"), pods::delete(&node, count).await?));
    node.vm.leave(&["--force"]);
    Ok(figures)
}

fn pod_count() -> Result<usize> {
    let Ok(text) = std::env::var(PODS) else { return Ok(DEFAULT_PODS) };
    text.parse().ok().filter(|count| (10..=200).contains(count)).with_context(|| format!("{PODS} must be a number from 10 to 200"))
}
