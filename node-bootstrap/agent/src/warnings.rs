//! What `check` and `join` point out about a machine although it can be a node.

use std::path::Path;

use wheelhouse_cni::daemon::firewall::{self, DroppingChain};

use crate::kernel::Version;
use crate::layout::FOREIGN_PLUGINS;
use crate::resolver;

/// The reference plugins that flannel delegates to. Cilium and Calico install their own.
const REFERENCE_PLUGINS: [&str; 4] = ["loopback", "bridge", "host-local", "portmap"];

/// tmpfs has the option `noswap` from this version on.
const TMPFS_NOSWAP: Version = Version(6, 4);

/// A row of the table: its subject, and the warning if there is one.
pub type Warning = (&'static str, Option<String>);

pub fn all(resolv_conf: &Path, foreign_cni: bool) -> Vec<Warning> {
    let swaps = std::fs::read_to_string("/proc/swaps").unwrap_or_default();
    let mut warnings = vec![("swap", swap(&swaps, Version::running())), ("resolver", resolver(resolv_conf)), ("firewall", running_firewall())];
    if foreign_cni {
        warnings.push(("CNI plugins", foreign_plugins(Path::new(FOREIGN_PLUGINS), Path::new("/proc/sys/net/bridge").exists())));
    }
    warnings
}

/// `swaps` is the text of `/proc/swaps`, whose first line is a heading.
fn swap(swaps: &str, kernel: Version) -> Option<String> {
    let secrets = if kernel < TMPFS_NOSWAP { "; this kernel may swap out Secret volumes, so encrypt the swap or run `swapoff -a`" } else { "" };
    swaps.lines().nth(1).map(|_| format!("swap is on; on cgroup v2, containers use it only with --swap-behavior LimitedSwap{secrets}"))
}

fn resolver(configured: &Path) -> Option<String> {
    let file = resolver::for_pods(configured);
    resolver::is_loopback_only(&file).then(|| {
        format!("{} names only loopback servers, which pods with `dnsPolicy: Default` cannot reach; pass --resolv-conf to join", file.display())
    })
}

/// A missing `nft` has a row of its own.
pub(crate) fn running_firewall() -> Option<String> {
    firewall_advice(&firewall::tables().ok()?, &firewall::dropping_chains().ok()?)
}

/// The agent never opens a firewall's input: what may reach the machine is the administrator's decision.
fn firewall_advice(tables: &[String], dropping: &[DroppingChain]) -> Option<String> {
    const NEEDS: &str = "allow the pod CIDR to reach this machine and be forwarded, and UDP port 8472 from other nodes, or 51820 with podEncryption";
    if tables.iter().any(|table| table == "inet firewalld") {
        return Some(format!("firewalld is running; unless you have, {NEEDS}"));
    }
    let closed = dropping.iter().filter(|chain| ["input", "forward"].contains(&chain.hook.as_str()) && !chain.is_opened_for_pods());
    let named: String = closed.map(|chain| format!("chain {} of table {} drops by default; ", chain.name, chain.table)).collect();
    (!named.is_empty()).then(|| format!("{named}unless you have, {NEEDS}"))
}

fn foreign_plugins(directory: &Path, has_bridge_netfilter: bool) -> Option<String> {
    let missing: Vec<&str> = REFERENCE_PLUGINS.into_iter().filter(|plugin| !directory.join(plugin).is_file()).collect();
    let plugins = (!missing.is_empty()).then(|| format!("{} in {}", missing.join(", "), directory.display()));
    let needed: Vec<String> = plugins.into_iter().chain((!has_bridge_netfilter).then(|| "the module br_netfilter".to_owned())).collect();
    (!needed.is_empty()).then(|| format!("not found: {}; flannel needs these and does not install them", needed.join(" and ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn swap_is_reported_only_while_it_is_on() {
        let (off, on) = ("Filename Type Size Used Priority\n", "Filename Type Size Used Priority\n/swapfile file 1024 0 -2\n");
        assert_eq!(swap(off, Version(6, 1)), None);
        assert!(swap(on, Version(6, 1)).unwrap().contains("Secret"));
        assert!(!swap(on, Version(6, 4)).unwrap().contains("Secret"));
    }

    #[test]
    fn ufw_and_firewalld_are_reported_and_docker_is_not() {
        let chain = |name: &str| DroppingChain { table: "ip filter".into(), name: name.into(), hook: name.to_lowercase() };
        assert_eq!(firewall_advice(&[], &[chain("FORWARD")]), None);
        assert!(firewall_advice(&[], &[chain("FORWARD"), chain("INPUT")]).unwrap().starts_with("chain INPUT of table ip filter"));
        assert!(firewall_advice(&["inet firewalld".into()], &[]).unwrap().starts_with("firewalld"));
    }

    #[test]
    fn what_flannel_lacks_is_named() {
        let directory = tempfile::tempdir().unwrap();
        ["loopback", "bridge", "portmap"].iter().for_each(|plugin| std::fs::write(directory.path().join(plugin), "").unwrap());
        let warning = foreign_plugins(directory.path(), false).unwrap();
        assert!(warning.starts_with("not found: host-local in ") && warning.contains("br_netfilter"), "{warning}");
        std::fs::write(directory.path().join("host-local"), "").unwrap();
        assert_eq!(foreign_plugins(directory.path(), true), None);
    }
}
