//! `make bench`: readings of a running service, one JSON line each on standard output. Nothing is asserted: a machine that is busy gives worse figures,
//! and whoever reads them knows the machine.
//!
//! ```text
//!   clusters   a service of its own: making clusters, memory and processor time while they idle
//!   api        a service of its own: one cluster beside Kubernetes, row by row; then its leader's host killed and stopped
//!   grid       a service of its own: every sort of request beside Kubernetes and the floor, worst first
//!   operators  ten cells of the grid: applies, custom resources, selectors and tables
//!   in_use     a service of its own: memory and processor time of clusters with operators' definitions and leases
//!   typical    the same for 50 clusters with nodes, pods, Helm releases, watches and a full history
//!   uploads    three services of its own: the bucket's bill for a write every two seconds
//!   life       a service for each run: nodes join, pods start, roll and are deleted, up to 5,000 nodes and 150,000 pods
//!   elections  a service of its own, twice: leader changes and a neighbour's writes while tenants apply large definitions
//!   endpoint   three machines behind keepalived and HAProxy: the gap in writes when one restarts, is cut off or dies
//!   neighbours a service for each load: one cluster's latency while another gets the most expensive requests
//!   upgrade    a service of its own: upgrades and rollbacks of a cluster with nodes, a writer and watches
//!   identity   services of its own: removals, cluster tokens, a flood of logins, the public issuer with Vault, idle clusters with providers
//!   visibility services of its own: the audit log's delay, cost and search, 200 kills, scrapes, usage, idle clusters
//!   backup     services of its own: the archive's lag and cost, a clone, an export and a restore of a gigabyte
//!   volumes    services of its own: copies of PostgreSQL under load and of a million files, and a restore on another node
//!   console    a service of its own: the console's pages in Chromium
//!   nodes      a service of its own: machines that join, pods that start on one of them, what the agent holds, commands in a pod, names
//!   agents     a service of its own: two nodes' agents are upgraded under DNS queries and Service requests
//!   mesh       a service of its own: throughput and latency between pods, beside plain routes and WireGuard by hand
//!   rules      no service: from a changed EndpointSlice to a rule in the kernel, among ten thousand services
//!   hollow     a service of its own: what a thousand nodes cost the control plane that only say that they live
//!   store      one store behind etcd's API, beside a real etcd
//!   terraform  a service of its own: the provider's start, and clusters by the real terraform
//! ```
//!
//! `wheelhouse-bench PART...` runs some parts alone. The programs are those in `WHEELHOUSE_BIN`, or else beside this one.
//! `WHEELHOUSE_ETCD` names the folder of a real etcd,
//! `WHEELHOUSE_BROWSER` that of the modules which drive Chromium, `WHEELHOUSE_KUBE_APISERVER` an upstream `kube-apiserver` of your own to compare with,
//! `WHEELHOUSE_STOCK_NODE` the folder of its `kubelet` and `kube-proxy`. With `--require-peers`, a missing peer is an error.
//! The load comes from this process, on the same processors: rates are of the service and its clients together.

mod account;
mod agents;
mod api;
mod backup;
mod clusters;
mod console;
mod elections;
mod endpoint;
mod faults;
mod figure;
mod floor;
mod go_load;
mod grid;
mod hollow;
mod identity;
mod idle;
mod in_use;
mod inside;
mod life;
mod load;
mod mesh;
mod neighbours;
mod nodes;
mod peers;
mod reference;
mod rules;
mod servers;
mod store;
mod terraform;
mod upgrade;
mod uploads;
mod upstream;
mod visibility;
mod volumes;

use std::process::ExitCode;

use anyhow::Result;
use tokio::runtime::Runtime;

type Part = fn(&Runtime) -> Result<()>;

const PARTS: [(&str, Part); 24] = [
    ("clusters", clusters::run),
    ("api", api::run),
    ("grid", grid::run),
    ("operators", grid::run_operators),
    ("in_use", in_use::run),
    ("typical", in_use::run_typical),
    ("uploads", uploads::run),
    ("life", life::run),
    ("elections", elections::run),
    ("endpoint", endpoint::run),
    ("neighbours", neighbours::run),
    ("upgrade", upgrade::run),
    ("identity", identity::run),
    ("visibility", visibility::run),
    ("backup", backup::run),
    ("volumes", volumes::run),
    ("console", console::run),
    ("nodes", nodes::run),
    ("agents", agents::run),
    ("mesh", mesh::run),
    ("rules", rules::run),
    ("hollow", hollow::run),
    ("store", store::run),
    ("terraform", terraform::run),
];

/// Each would take a plain `make bench` past half an hour.
const ONLY_BY_NAME: [&str; 9] = ["backup", "grid", "in_use", "life", "operators", "typical", "uploads", "visibility", "volumes"];

fn main() -> ExitCode {
    // A thousand nodes are a thousand connections, here and in the servers, which get their limits from this process.
    wheelhouse_tests::open_files::raise_limit();
    wheelhouse_tests::keep_default_timers();
    let mut chosen: Vec<String> = std::env::args().skip(1).collect();
    let runtime = Runtime::new().expect("a process that just started can start threads");
    if let [flag, address, files] = chosen.as_slice()
        && flag == floor::SERVE_FLAG
        && let Err(error) = runtime.block_on(floor::server::serve(address, files.as_ref()))
    {
        eprintln!("floor: {error:#}");
        return ExitCode::FAILURE;
    }
    let requires_peers = chosen.extract_if(.., |argument| argument == "--require-peers").count() > 0;
    if let Some(unknown) = chosen.iter().find(|wanted| PARTS.iter().all(|(name, _)| name != wanted)) {
        eprintln!("unknown part {unknown:?}\nusage: wheelhouse-bench [--require-peers] [{}]...", PARTS.map(|(name, _)| name).join("|"));
        return ExitCode::from(2);
    }
    let is_wanted = |name: &str| if chosen.is_empty() { !ONLY_BY_NAME.contains(&name) } else { chosen.iter().any(|wanted| wanted == name) };
    let parts: Vec<_> = PARTS.into_iter().filter(|(name, _)| is_wanted(name)).collect();
    for (name, _) in parts.iter().filter(|_| requires_peers) {
        if let Err(error) = peers::require(name) {
            eprintln!("{name}: {error:#}");
            return ExitCode::FAILURE;
        }
    }
    let mut code = ExitCode::SUCCESS;
    for (name, part) in parts {
        // The other parts do not depend on this one.
        if let Err(error) = part(&runtime) {
            eprintln!("{name}: {error:#}");
            code = ExitCode::FAILURE;
        }
    }
    code
}
