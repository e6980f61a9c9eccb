//! A service with one cluster and machines that run its pods, for as long as a command runs.
//!
//! ```text
//! wheelhouse-sandbox --machines 3 --images DIR -- kubectl get nodes
//! ```
//!
//! The machines are network namespaces on this one (`wheelhouse_tests::Vm`), so it needs root. `tools/conformance` runs upstream's suite in it.

use std::path::PathBuf;
use std::process::{Command, ExitCode};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use clap::Parser;
use wheelhouse_net::testing::Capture;
use wheelhouse_tests::{Kubectl, Lan, Options, Service, Vm, can_run, holds, sites, until};

/// A machine is ready a few seconds after it was asked to join; builders are busy.
const JOIN_LIMIT: Duration = Duration::from_secs(120);

/// Runs a command against a new cluster with nodes, and removes everything afterwards.
#[derive(Debug, Parser)]
#[command(name = "wheelhouse-sandbox", version)]
struct Args {
    /// How many machines join.
    #[arg(long, default_value_t = 2, value_name = "N")]
    machines: usize,
    /// Hosts of the control plane, each with one of its replicas. At least 3.
    #[arg(long, default_value_t = 3, value_name = "N")]
    hosts: u8,
    /// The cluster's Kubernetes version, such as v1.35. Defaults to the service's.
    #[arg(long, value_name = "VERSION")]
    kubernetes_version: Option<String>,
    /// A folder of image archives (*.tar) that every machine gets, for where no registry is in reach.
    #[arg(long, value_name = "DIR")]
    images: Option<PathBuf>,
    /// Gives each machine its own host name, processes, mounts and /var/lib/kubelet.
    #[arg(long)]
    own_namespaces: bool,
    /// Gives the cluster and its machines IPv6 too.
    #[arg(long)]
    dual_stack: bool,
    /// Requires encryption, and puts each machine but the first behind a NAT of its own.
    #[arg(long)]
    mesh: bool,
    /// With --mesh, fails if a packet on a machine's uplink has this text.
    #[arg(long, value_name = "TEXT", requires = "mesh", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    marker: Option<String>,
    /// What to run, with KUBECONFIG set. Its exit code is this program's.
    #[arg(last = true, required = true, value_name = "COMMAND")]
    command: Vec<String>,
}

fn main() -> ExitCode {
    wheelhouse_tests::keep_default_timers();
    match run(&Args::parse()) {
        Ok(code) => ExitCode::from(code),
        Err(error) => {
            eprintln!("{error:#}");
            ExitCode::FAILURE
        }
    }
}

fn run(args: &Args) -> Result<u8> {
    ensure!(!matches!(args.hosts, 1 | 2), "--hosts must be at least 3: a cluster has three replicas, and each needs its own host");
    ensure!(can_run(), "machines are network namespaces with containers in them: run this as root");
    let archives = args.images.as_deref().map(archives).transpose()?.unwrap_or_default();
    let lan = Lan::new();
    let service = Service::start_with(Options { address: Some(lan.host()), hosts: args.hosts, ..Options::default() });
    let tenant = service.tenant("sandbox");
    let version = args.kubernetes_version.as_ref().map(|version| format!("--version={version}"));
    let network = args.dual_stack.then_some("--dual-stack").into_iter().chain(args.mesh.then_some("--set=podEncryption=required"));
    let create: Vec<&str> = ["cluster", "create", "sandbox", "--wait=120s"].into_iter().chain(version.as_deref()).chain(network).collect();
    let created = tenant.run(&create);
    ensure!(created.code == 0, "cannot create the cluster: {}", created.err);
    let kubectl = tenant.kubectl("sandbox");
    let token = tenant.run(&["node-token", "create", "sandbox", "-o", "json"]).json();
    let join = token["joinCommand"].as_str().context("a node token comes with the command that joins a machine")?;
    let mut machines: Vec<Vm> = if args.mesh {
        sites::machines(&lan, u8::try_from(args.machines)?)
    } else {
        (1..=args.machines).map(|number| Vm::new(&lan, &format!("vm-{number}"))).collect()
    };
    if args.dual_stack && !args.mesh {
        machines.iter().zip(2..).for_each(|(machine, host)| machine.add_ipv6(1, host));
    }
    let marker: Option<&'static str> = args.marker.clone().map(|marker| &*marker.leak());
    // All traffic between sites passes one of the NATs.
    let captures: Vec<Capture> = machines.iter().skip(1).filter_map(|machine| Some(Capture::start(machine.uplink(), marker?))).collect();
    for machine in &mut machines {
        if args.own_namespaces { machine.join_in_own_namespaces(join) } else { machine.join(join, &[]) }
    }
    until("the machines are ready", JOIN_LIMIT, || {
        let nodes = kubectl.object(&["nodes"]);
        let ready = nodes["items"].as_array().into_iter().flatten().filter(|node| holds(node, "Ready")).count();
        (ready == machines.len()).then_some(())
    });
    if args.mesh && !machines.is_empty() {
        sites::describe(&kubectl, &machines);
    }
    for machine in &machines {
        for archive in &archives {
            machine.import(archive);
        }
    }
    eprintln!("{} machines are ready; logs: {} and {}", machines.len(), service.data().join("logs").display(), machines_folders(&machines));
    let hosts = name_cluster(&kubectl)?;
    let status = Command::new("unshare")
        .args(["--mount", "--propagation", "private", "sh", "-c", "mount --bind \"$0\" /etc/hosts && exec \"$@\""])
        .arg(&hosts)
        .args(&args.command)
        .env("KUBECONFIG", kubectl.path())
        .status()
        .context("unshare does not start")?;
    if let Some(marker) = marker {
        let (plain, others): (u32, u32) = (captures.iter().map(Capture::matches).sum(), captures.iter().map(Capture::others).sum());
        eprintln!("{plain} of {} packets on the uplinks had {marker:?}", plain + others);
        ensure!(plain == 0, "traffic was not encrypted");
    }
    Ok(status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(1))
}

/// Puts the cluster's name into the kubeconfig's address, and answers the `/etc/hosts` that the command needs for it. Upstream's suite gives
/// its clients the address alone, without the kubeconfig's `tls-server-name`, and the service knows its clusters by name.
fn name_cluster(kubectl: &Kubectl) -> Result<PathBuf> {
    let https = kubectl.https();
    let (address, port) = https.address.rsplit_once(':').context("the kubeconfig's server has a port")?;
    let path = kubectl.path().with_extension("hosts");
    let known = std::fs::read_to_string("/etc/hosts").context("reading /etc/hosts")?;
    std::fs::write(&path, format!("{known}\n{address} {}\n", https.server_name)).with_context(|| format!("writing {}", path.display()))?;
    let server = format!("--server=https://{}:{port}", https.server_name);
    kubectl.run(&["config", "set-cluster", "sandbox", &server]).ok();
    Ok(path)
}

fn archives(folder: &std::path::Path) -> Result<Vec<PathBuf>> {
    let entries = std::fs::read_dir(folder).with_context(|| format!("reading {}", folder.display()))?;
    let mut archives: Vec<PathBuf> =
        entries.flatten().map(|entry| entry.path()).filter(|path| path.extension().is_some_and(|end| end == "tar")).collect();
    archives.sort();
    ensure!(!archives.is_empty(), "{} holds no image archive (*.tar)", folder.display());
    Ok(archives)
}

fn machines_folders(machines: &[Vm]) -> String {
    machines.iter().map(|machine| machine.at("agent.log").display().to_string()).collect::<Vec<_>>().join(", ")
}
