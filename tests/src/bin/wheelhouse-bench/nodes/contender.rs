//! One node under measurement, with either Wheelhouse's kubelet and proxy or Kubernetes' own.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use wheelhouse_client::Client;
use wheelhouse_tests::process::Memory;
use wheelhouse_tests::{Lan, Process, Vm, images};

use super::until_ready;

const STOCK_PROGRAMS: [&str; 2] = ["kubelet", "kube-proxy"];
/// More than there are, and room for the pods that are terminating.
const MAX_PODS: &str = "250";
/// From the last change to the start of a reading at rest.
const SETTLE: Duration = Duration::from_secs(5);
/// Longer than the ten-second timers that both kubelets have.
const REST: Duration = Duration::from_secs(15);

pub struct Contender {
    pub vm: Vm,
    pub client: Client,
    is_stock: bool,
}

pub struct AtRest {
    pub memory: Memory,
    /// Per cent of one core.
    pub cpu: f64,
}

impl Contender {
    /// Joins a node that has the busybox image. `stock` is the directory of Kubernetes' programs.
    pub async fn join(lan: &Lan, client: &Client, command: &str, stock: Option<&Path>) -> Result<Self> {
        let mut vm = Vm::new(lan, if stock.is_some() { "stock" } else { "busy" });
        let mut flags = vec!["--max-pods", MAX_PODS];
        if let Some(directory) = stock {
            std::fs::create_dir(vm.at("bin"))?;
            for name in STOCK_PROGRAMS {
                let program = std::path::absolute(directory.join(name))?;
                ensure!(program.is_file(), "{} not found", program.display());
                std::os::unix::fs::symlink(program, vm.at("bin").join(name))?;
            }
            flags.push("--stock");
        }
        vm.join(command, &flags);
        until_ready(client, &mut vm).await?;
        let archive = vm.at("busybox.tar");
        std::fs::write(&archive, images::busybox())?;
        vm.import(&archive);
        Ok(Self { vm, client: client.clone(), is_stock: stock.is_some() })
    }

    pub async fn at_rest(&self) -> Result<AtRest> {
        tokio::time::sleep(SETTLE).await;
        let processes = self.processes()?;
        let cpu = || processes.iter().map(|process| process.cpu()).sum::<Result<Duration>>();
        let before = cpu()?;
        tokio::time::sleep(REST).await;
        let used = cpu()?.saturating_sub(before);
        let mut memory = Memory::default();
        for process in &processes {
            let own = process.memory()?;
            memory.rss += own.rss;
            memory.pss += own.pss;
        }
        Ok(AtRest { memory, cpu: used.as_secs_f64() / REST.as_secs_f64() * 100.0 })
    }

    /// A stock node also runs the agent, for DNS and the pod network. It is not counted, which favours the stock node.
    fn processes(&self) -> Result<Vec<Process>> {
        if !self.is_stock {
            return Ok(vec![self.vm.agent()]);
        }
        let state = self.vm.at("state");
        STOCK_PROGRAMS.iter().map(|name| Process::of_stock(&state, name).with_context(|| format!("{name} is not running"))).collect()
    }
}
