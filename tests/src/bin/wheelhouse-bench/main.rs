//! `make bench`: readings of a running service, one JSON line each on standard output. Nothing is asserted: a machine that is busy gives worse figures,
//! and whoever reads them knows the machine.
//!
//! ```text
//!   clusters   a service of its own: making clusters, memory and processor time while they idle
//!   api        a service of its own: one cluster through HTTPS and the endpoint, then its leader's host killed and stopped
//!   elections  a service of its own, twice: leader changes and a neighbour's writes while tenants apply large definitions
//!   neighbours a service for each load: one cluster's latency while another gets the most expensive requests
//!   backup     services of its own: the archive's lag and cost, a clone, an export and a restore of a gigabyte
//!   console    a service of its own: the console's pages in Chromium
//!   nodes      a service of its own: machines that join, pods that start on one of them, what the agent holds, commands in a pod, names
//!   rules      no service: from a changed EndpointSlice to a rule in the kernel, among ten thousand services
//!   hollow     a service of its own: what a thousand nodes cost the control plane that only say that they live
//!   store      one store behind etcd's API, beside a real etcd
//!   terraform  a service of its own: the provider's start, and clusters by the real terraform
//! ```
//!
//! `wheelhouse-bench PART...` runs some parts alone. The programs are those beside this one; `WHEELHOUSE_ETCD` names the folder of a real etcd,
//! `WHEELHOUSE_BROWSER` that of the modules which drive Chromium, `WHEELHOUSE_KUBE_APISERVER` an upstream `kube-apiserver` of your own to compare with,
//! `WHEELHOUSE_STOCK_NODE` the folder of its `kubelet` and `kube-proxy`.
//! The load comes from this process, on the same processors: rates are of the service and its clients together.

mod account;
mod api;
mod backup;
mod clusters;
mod console;
mod elections;
mod faults;
mod figure;
mod hollow;
mod inside;
mod load;
mod neighbours;
mod nodes;
mod rules;
mod servers;
mod store;
mod terraform;
mod upstream;

use std::process::ExitCode;

use anyhow::{Context, Result};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::runtime::Runtime;
use wheelhouse_tests::{Service, process};

use crate::account::{Account, Operator};
use crate::upstream::Upstream;

type Part = fn(&Runtime) -> Result<()>;

const PARTS: [(&str, Part); 11] = [
    ("clusters", clusters::run),
    ("api", through_the_endpoint),
    ("elections", elections::run),
    ("neighbours", neighbours::run),
    ("backup", backup::run),
    ("console", console::run),
    ("nodes", nodes::run),
    ("rules", rules::run),
    ("hollow", hollow::run),
    ("store", store::run),
    ("terraform", terraform::run),
];

/// Its five minutes would take a plain `make bench` past half an hour.
const ONLY_BY_NAME: &str = "backup";

fn main() -> ExitCode {
    raise_handle_limit();
    let chosen: Vec<String> = std::env::args().skip(1).collect();
    let runtime = Runtime::new().expect("a process that just started can start threads");
    let mut code = ExitCode::SUCCESS;
    for (name, part) in PARTS {
        let is_wanted = if chosen.is_empty() { name != ONLY_BY_NAME } else { chosen.iter().any(|wanted| wanted == name) };
        if !is_wanted {
            continue;
        }
        // The other parts do not depend on this one.
        if let Err(error) = part(&runtime) {
            eprintln!("{name}: {error:#}");
            code = ExitCode::FAILURE;
        }
    }
    code
}

/// A thousand nodes are a thousand connections, here and in the service, which gets its limits from this process. Shells begin with 1,024 handles.
fn raise_handle_limit() {
    let limit = getrlimit(Resource::Nofile);
    // Where it may not be raised the parts that need it say what failed.
    let _ = setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, maximum: limit.maximum });
}

fn through_the_endpoint(runtime: &Runtime) -> Result<()> {
    let service = Service::start();
    let account = Account::sign_up(&service, "bench")?;
    let operator = Operator::of(&service)?;
    runtime.block_on(async {
        account.create("load").await?;
        let data = service.data();
        let ours = api::measure(&[account.connection("load").await?], || process::cpu(&data)).await?;
        ours.print(upstream().await?.as_ref());
        let cluster = account.cluster("load").await?;
        let id = cluster["id"].as_str().context("a cluster has an id")?;
        faults::run(&service, &operator, id, account.connection("load").await?).await
    })
}

/// The same readings of upstream, where its programs are at hand. The service beside it is idle then.
async fn upstream() -> Result<Option<api::Readings>> {
    let (Some(etcd), Some(program)) = (std::env::var_os("WHEELHOUSE_ETCD"), std::env::var_os("WHEELHOUSE_KUBE_APISERVER")) else { return Ok(None) };
    let upstream = Upstream::start(etcd.as_ref(), program.as_ref()).await.context("upstream's API server")?;
    api::measure(&upstream.connections, || upstream.cpu()).await.context("upstream's API server").map(Some)
}
