//! Lets pod traffic pass iptables' FORWARD chain where its policy is DROP, as Docker and ufw set it.
//!
//! A packet must pass every chain of a hook, so an `accept` in one of our own tables cannot override that policy. The rules are appended to the
//! chain itself: the administrator's own rules still come first, and NetworkPolicies still apply in our table.
//!
//! iptables has two backends. The nftables one is written with `nft`, using only expressions that `iptables` can read back. The legacy one is
//! written with its own program.

use std::time::Duration;

use serde_json::Value;
use tokio::sync::watch;
use wheelhouse_net::{Cidr, Family};
use wheelhouse_runtime::Stop;

use crate::programs::{ProgramError, Programs};

/// Marks our rules.
const COMMENT: &str = "wheelhouse-pods";

/// Firewalls flush the chain when they reload, and nothing reports that.
const RESYNC: Duration = Duration::from_secs(15);

/// An nftables base chain with the policy `drop`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DroppingChain {
    /// Family and name, such as `inet filter`.
    pub table: String,
    pub name: String,
    pub hook: String,
}

impl DroppingChain {
    /// Whether the daemon adds its rules to this chain.
    pub fn is_opened_for_pods(&self) -> bool {
        Family::BOTH.into_iter().any(|family| self.is_iptables_forward(family))
    }

    fn is_iptables_forward(&self, family: Family) -> bool {
        self.name == "FORWARD" && self.table == format!("{} filter", family.keyword())
    }
}

/// The chains of this network namespace that drop by default.
pub fn dropping_chains() -> Result<Vec<DroppingChain>, ProgramError> {
    let dropping = |chain: &Value| {
        let text = |field: &str| chain[field].as_str().unwrap_or_default().to_owned();
        (chain["policy"] == "drop").then(|| DroppingChain { table: table_of(chain), name: text("name"), hook: text("hook") })
    };
    Ok(chains()?.iter().filter_map(dropping).collect())
}

/// Family and name of the tables that have chains.
pub fn tables() -> Result<Vec<String>, ProgramError> {
    Ok(chains()?.iter().map(table_of).collect())
}

fn table_of(chain: &Value) -> String {
    format!("{} {}", chain["family"].as_str().unwrap_or_default(), chain["table"].as_str().unwrap_or_default())
}

fn chains() -> Result<Vec<Value>, ProgramError> {
    let mut listed: Value = serde_json::from_str(&Programs::here().run("nft", &["-j", "list", "chains"], "")?).unwrap_or_default();
    let entries = listed.get_mut("nftables").and_then(Value::as_array_mut);
    Ok(entries.into_iter().flatten().filter_map(|entry| entry.get_mut("chain").map(Value::take)).collect())
}

/// Keeps the rules for the cluster's pod CIDRs in place until it is stopped.
pub(super) async fn keep_open(mut pod_cidrs: watch::Receiver<Vec<Cidr>>, mut stop: Stop) {
    let mut is_failing = false;
    loop {
        let cidrs = pod_cidrs.borrow_and_update().clone();
        let result = tokio::task::spawn_blocking(move || open(&cidrs)).await.unwrap_or_else(|panic| std::panic::resume_unwind(panic.into_panic()));
        if let (Err(error), false) = (&result, is_failing) {
            tracing::warn!(error = error as &dyn std::error::Error, "failed to accept pod traffic in iptables' FORWARD chain; retrying");
        }
        is_failing = result.is_err();
        tokio::select! {
            () = stop.stopped() => return,
            Ok(()) = pod_cidrs.changed() => {}
            () = tokio::time::sleep(RESYNC) => {}
        }
    }
}

fn open(pod_cidrs: &[Cidr]) -> Result<(), ProgramError> {
    let dropping = dropping_chains()?;
    for cidr in pod_cidrs {
        if dropping.iter().any(|chain| chain.is_iptables_forward(cidr.family())) {
            open_nftables(cidr)?;
        }
        if let Some(legacy) = Legacy::find(cidr.family()) {
            legacy.open(cidr)?;
        }
    }
    Ok(())
}

fn open_nftables(cidr: &Cidr) -> Result<(), ProgramError> {
    let (ip, rules) = (cidr.family().keyword(), nftables_rules(cidr.family())?);
    for address in ["saddr", "daddr"] {
        let condition = format!("{ip} {address} {cidr} ");
        if !rules.iter().any(|rule| rule.starts_with(&condition) && rule.contains(" accept")) {
            tracing::info!(%cidr, address, "the FORWARD policy is DROP; accepting pod traffic");
            Programs::here().nft(&format!("add rule {ip} filter FORWARD {condition}counter accept comment \"{COMMENT}\"\n"))?;
        }
    }
    Ok(())
}

/// The lines of the FORWARD chain, each ending in `# handle N`.
fn nftables_rules(family: Family) -> Result<Vec<String>, ProgramError> {
    let listed = Programs::here().run("nft", &["--handle", "list", "chain", family.keyword(), "filter", "FORWARD"], "")?;
    Ok(listed.lines().map(|line| line.trim().to_owned()).collect())
}

/// Removes our rules, whatever the policy is now.
pub(super) fn close() -> Result<(), ProgramError> {
    let chains = chains()?;
    for family in Family::BOTH {
        let ip = family.keyword();
        if chains.iter().any(|chain| chain["family"] == ip && chain["table"] == "filter" && chain["name"] == "FORWARD") {
            for rule in nftables_rules(family)?.iter().filter(|rule| rule.contains(COMMENT)) {
                let handle = rule.rsplit(' ').next().unwrap_or_default();
                Programs::here().nft(&format!("delete rule {ip} filter FORWARD handle {handle}\n"))?;
            }
        }
        if let Some(legacy) = Legacy::find(family) {
            legacy.close()?;
        }
    }
    Ok(())
}

/// The `filter` table of the legacy backend.
struct Legacy {
    /// The backend's own program, and the name that it has on distributions with only this backend.
    programs: [&'static str; 2],
}

impl Legacy {
    /// Reads the kernel's list of tables, because running the program would create the table.
    fn find(family: Family) -> Option<Self> {
        let (list, programs) = match family {
            Family::V4 => ("/proc/thread-self/net/ip_tables_names", ["iptables-legacy", "iptables"]),
            Family::V6 => ("/proc/thread-self/net/ip6_tables_names", ["ip6tables-legacy", "ip6tables"]),
        };
        std::fs::read_to_string(list).ok()?.lines().any(|table| table == "filter").then_some(Self { programs })
    }

    fn open(&self, cidr: &Cidr) -> Result<(), ProgramError> {
        let rules = self.run("-S FORWARD")?;
        if !rules.lines().any(|rule| rule == "-P FORWARD DROP") {
            return Ok(());
        }
        for address in ["-s", "-d"] {
            let rule = format!("-A FORWARD {address} {cidr} -m comment --comment {COMMENT} -j ACCEPT");
            if !rules.replace('"', "").lines().any(|present| present == rule) {
                tracing::info!(%cidr, address, "the FORWARD policy is DROP; accepting pod traffic");
                self.run(&rule)?;
            }
        }
        Ok(())
    }

    fn close(&self) -> Result<(), ProgramError> {
        let rules = match self.run("-S FORWARD") {
            // Without the program we added nothing.
            Err(ProgramError::Spawn(..)) => return Ok(()),
            listed => listed?.replace('"', ""),
        };
        rules.lines().filter(|rule| rule.contains(COMMENT)).try_for_each(|rule| self.run(&rule.replacen("-A", "-D", 1)).map(drop))
    }

    fn run(&self, command: &str) -> Result<String, ProgramError> {
        let arguments: Vec<&str> = ["--wait", "5"].into_iter().chain(command.split(' ')).collect();
        match Programs::here().run(self.programs[0], &arguments, "") {
            Err(ProgramError::Spawn(..)) => Programs::here().run(self.programs[1], &arguments, ""),
            result => result,
        }
    }
}
