//! Finds the resolv.conf for pods with `dnsPolicy: Default`.
//!
//! systemd-resolved points the machine at its stub on 127.0.0.53, which a pod cannot reach. It lists the real servers in a second file. The
//! cluster's DNS server runs in the machine's network and keeps using the stub, with its per-link domains.

use std::fs;
use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};

const STUBS: [Ipv4Addr; 2] = [Ipv4Addr::new(127, 0, 0, 53), Ipv4Addr::new(127, 0, 0, 54)];
const REAL_SERVERS: &str = "/run/systemd/resolve/resolv.conf";

/// `configured`, or systemd-resolved's list of real servers if `configured` names only the stub.
pub fn for_pods(configured: &Path) -> PathBuf {
    let servers = servers(configured);
    if servers.is_empty() || !servers.iter().all(|server| STUBS.map(IpAddr::from).contains(server)) {
        return configured.to_owned();
    }
    // /etc/resolv.conf is usually a link to the stub's file, which is next to the other one.
    let stub = configured.canonicalize().ok().filter(|target| target.ends_with("stub-resolv.conf"));
    let real = stub.map_or_else(|| REAL_SERVERS.into(), |stub| stub.with_file_name("resolv.conf"));
    if real.exists() { real } else { configured.to_owned() }
}

/// Whether the file names servers, and none that a pod can reach.
pub fn is_loopback_only(file: &Path) -> bool {
    let servers = servers(file);
    !servers.is_empty() && servers.iter().all(IpAddr::is_loopback)
}

fn servers(file: &Path) -> Vec<IpAddr> {
    let text = fs::read_to_string(file).unwrap_or_default();
    text.lines().filter_map(|line| line.trim().strip_prefix("nameserver")?.split_whitespace().next()?.parse().ok()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_file_with_nothing_but_the_stub_is_replaced() {
        let directory = tempfile::tempdir().unwrap();
        let [link, stub, real] = ["link", "stub-resolv.conf", "resolv.conf"].map(|name| directory.path().canonicalize().unwrap().join(name));
        std::os::unix::fs::symlink(&stub, &link).unwrap();
        fs::write(&real, "nameserver 192.0.2.53\n").unwrap();
        for (text, expected, is_unreachable) in [
            ("# nameserver 192.0.2.1\r\nnameserver 127.0.0.53 \r\noptions edns0 trust-ad\r\n", &real, false),
            ("nameserver 127.0.0.53\nnameserver 192.0.2.1\n", &link, false),
            ("nameserver 127.0.0.1\n", &link, true),
            ("", &link, false),
        ] {
            fs::write(&stub, text).unwrap();
            assert_eq!(&for_pods(&link), expected, "{text}");
            assert_eq!(is_loopback_only(expected), is_unreachable, "{text}");
        }
    }
}
