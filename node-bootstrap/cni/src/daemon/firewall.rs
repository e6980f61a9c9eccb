//! Lets pod traffic pass iptables' FORWARD chain where it drops by default: by its policy, as Docker and ufw set it, or by a rule without
//! conditions, as in Oracle Cloud's images.
//!
//! A packet must pass every chain of a hook, so an `accept` in one of our own tables cannot override that. The rules go into the chain itself, just
//! before its default: the administrator's own rules still come first, and NetworkPolicies still apply in our table.
//!
//! iptables has two backends. The nftables one is written with `nft`, using only expressions that `iptables` can read back. The legacy one is
//! written with its own program.

use std::time::Duration;

use serde_json::Value;
use tokio::sync::watch;
use wheelhouse_net::program::ProgramError;
use wheelhouse_net::{Cidr, Family, nft};
use wheelhouse_runtime::Stop;

use crate::programs::Programs;

/// Marks our rules.
const COMMENT: &str = "wheelhouse-pods";

/// Firewalls flush the chain when they reload, and nothing reports that.
const RESYNC: Duration = Duration::from_secs(15);

/// An nftables base chain that drops by default.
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

/// The chains of this network namespace that have the policy `drop`, and the input and forward chains with a rule that refuses everything.
pub fn dropping_chains() -> Result<Vec<DroppingChain>, ProgramError> {
    let mut dropping = Vec::new();
    for chain in chains()? {
        let text = |field: &str| chain[field].as_str().unwrap_or_default().to_owned();
        let (table, name, hook) = (table_of(&chain), text("name"), text("hook"));
        let may_refuse = matches!(hook.as_str(), "input" | "forward") && !text("table").starts_with("wheelhouse-");
        // The chain may be gone by now.
        let refuses = || nftables_rules(&table, &name).is_ok_and(|rules| rules.iter().any(|rule| refuses_everything(rule)));
        if chain["policy"] == "drop" || (may_refuse && refuses()) {
            dropping.push(DroppingChain { table, name, hook });
        }
    }
    Ok(dropping)
}

/// `rule` is a line of `nft --stateless list`. An nft without xtables support prints iptables' REJECT as `xt target REJECT` or `# xt_REJECT`.
fn refuses_everything(rule: &str) -> bool {
    let mut words = rule.split([' ', '"']).filter(|word| !["", "counter", "log", "xt", "target", "#"].contains(word));
    matches!(words.next(), Some("drop" | "reject" | "REJECT" | "xt_REJECT"))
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
    let (mut is_failing, mut seen) = (false, None);
    loop {
        let cidrs = pod_cidrs.borrow_and_update().clone();
        // Read before the rules, so that a change during this round shows in the next.
        let before = std::mem::replace(&mut seen, nft::generation().map(|generation| (generation, cidrs.clone())));
        let nftables_is_open = !is_failing && seen.is_some() && seen == before;
        let result = super::blocking(move || open(&cidrs, nftables_is_open)).await;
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

fn open(pod_cidrs: &[Cidr], nftables_is_open: bool) -> Result<(), ProgramError> {
    let chains = if nftables_is_open { Vec::new() } else { chains()? };
    for cidr in pod_cidrs {
        if let Some(chain) = forward_chain(&chains, cidr.family()) {
            open_nftables(cidr, chain["policy"] == "drop")?;
        }
        if let Some(legacy) = Legacy::find(cidr.family()) {
            legacy.open(cidr)?;
        }
    }
    Ok(())
}

fn forward_chain(chains: &[Value], family: Family) -> Option<&Value> {
    chains.iter().find(|chain| chain["family"] == family.keyword() && chain["table"] == "filter" && chain["name"] == "FORWARD")
}

fn open_nftables(cidr: &Cidr, has_policy_drop: bool) -> Result<(), ProgramError> {
    let ip = cidr.family().keyword();
    let rules = nftables_rules(&format!("{ip} filter"), "FORWARD")?;
    let (reached, unreached) = rules.split_at(rules.iter().position(|rule| refuses_everything(rule)).unwrap_or(rules.len()));
    let command = match unreached.first() {
        Some(refusal) => format!("insert rule {ip} filter FORWARD position {}", handle_of(refusal)),
        None if has_policy_drop => format!("add rule {ip} filter FORWARD"),
        None => return Ok(()),
    };
    for address in ["saddr", "daddr"] {
        let condition = format!("{ip} {address} {cidr} ");
        if !reached.iter().any(|rule| rule.starts_with(&condition) && rule.contains(" accept")) {
            tracing::info!(%cidr, address, "the FORWARD chain drops by default; accepting pod traffic");
            Programs::here().nft(&format!("{command} {condition}counter accept comment \"{COMMENT}\"\n"))?;
        }
    }
    Ok(())
}

/// The lines of a chain. Those of its rules end in `# handle N`.
fn nftables_rules(table: &str, chain: &str) -> Result<Vec<String>, ProgramError> {
    let listed = Programs::here().run("nft", &["--handle", "--stateless", "list", "chain", table, chain], "")?;
    Ok(listed.lines().map(|line| line.trim().to_owned()).collect())
}

fn handle_of(rule: &str) -> &str {
    rule.rsplit(' ').next().unwrap_or_default()
}

/// Removes our rules, whatever the policy is now.
pub(super) fn close() -> Result<(), ProgramError> {
    let chains = chains()?;
    for family in Family::BOTH {
        let ip = family.keyword();
        if forward_chain(&chains, family).is_some() {
            for rule in nftables_rules(&format!("{ip} filter"), "FORWARD")?.iter().filter(|rule| rule.contains(COMMENT)) {
                Programs::here().nft(&format!("delete rule {ip} filter FORWARD handle {}\n", handle_of(rule)))?;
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
        let listed = self.run("-S FORWARD")?.replace('"', "");
        let Some(reached) = legacy_rules_before_default(&listed) else { return Ok(()) };
        for address in ["-s", "-d"] {
            let rule = format!("{address} {cidr} -m comment --comment {COMMENT} -j ACCEPT");
            if !reached.contains(&rule.as_str()) {
                tracing::info!(%cidr, address, "the FORWARD chain drops by default; accepting pod traffic");
                self.run(&format!("-I FORWARD {} {rule}", reached.len() + 1))?;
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

/// The rules of `iptables -S FORWARD` that a packet can reach. `None` if the chain accepts by default.
fn legacy_rules_before_default(listed: &str) -> Option<Vec<&str>> {
    let rules: Vec<&str> = listed.lines().filter_map(|line| line.strip_prefix("-A FORWARD ")).collect();
    let refuses = |rule: &&str| {
        let (conditions, target) = rule.rsplit_once("-j ").unwrap_or_default();
        (conditions.is_empty() || conditions.starts_with("-m comment ")) && matches!(target.split(' ').next(), Some("DROP" | "REJECT"))
    };
    match rules.iter().position(refuses) {
        Some(default) => Some(rules[..default].to_vec()),
        None => listed.lines().any(|line| line == "-P FORWARD DROP").then_some(rules),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_verdict_without_conditions_refuses_everything() {
        for rule in ["drop # handle 2", "counter reject with icmp host-prohibited", "log drop", "counter xt target \"REJECT\"", "counter # xt_REJECT"]
        {
            assert!(refuses_everything(rule), "{rule}");
        }
        for rule in ["ct state invalid drop", "counter log # handle 4", "type filter hook input priority 0; policy drop;", "}", ""] {
            assert!(!refuses_everything(rule), "{rule}");
        }
    }

    #[test]
    fn legacy_rules_end_at_a_final_reject_or_at_the_policy() {
        let docker = "-A FORWARD -i docker0 -j DROP\n";
        let reached = |listed: &str| legacy_rules_before_default(listed).map(|rules| rules.len());
        assert_eq!(reached(&format!("-P FORWARD ACCEPT\n{docker}")), None);
        assert_eq!(reached(&format!("-P FORWARD DROP\n{docker}")), Some(1));
        assert_eq!(reached(&format!("-P FORWARD ACCEPT\n-A FORWARD -j REJECT --reject-with icmp-host-prohibited\n{docker}")), Some(0));
    }
}
