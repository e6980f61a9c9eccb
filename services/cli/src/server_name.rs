//! Gives a kubeconfig a URL that identifies its cluster. The endpoint routes by SNI, so clients that
//! ignore `tls-server-name` need the cluster's name in it. For the others a path is enough.

use std::net::{IpAddr, Ipv4Addr};

use wheelhouse_client::kubeconfig::Connection;
use wheelhouse_tenant_types::url::of_cluster;

use crate::error::CliError;
use crate::output;

const SHARED_URL: &str = "\
# Warning: all clusters share this server URL. Argo CD and kubectl's discovery cache mistake one for another;
# for a URL of its own, use `cluster kubeconfig --by-path`. Clients that ignore tls-server-name need `--by-name`.";

const NEEDS_SERVER_NAME: &str = "# Clients that ignore tls-server-name need `cluster kubeconfig --by-name`.";

/// Which server URL a kubeconfig gets.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Url {
    AsIssued,
    ByName,
    ByPath,
}

impl Url {
    pub fn from_flags(by_name: bool, by_path: bool) -> Self {
        match (by_name, by_path) {
            (true, _) => Self::ByName,
            (false, true) => Self::ByPath,
            (false, false) => Self::AsIssued,
        }
    }
}

/// Changes the URL of a kubeconfig that the tenant API issued, and prints what clients still need.
pub fn apply(kubeconfig: &str, url: Url) -> Result<String, CliError> {
    let invalid = |error| CliError::Failed(format!("the service returned an invalid kubeconfig: {error}"));
    let target = Connection::parse(kubeconfig).map_err(invalid)?.target;
    let (host, port) = target.address.rsplit_once(':').unwrap_or((&target.address, "443"));
    let origin = format!("https://{host}:{port}");
    let with_path = of_cluster(&origin, target.server_name.split('.').next().unwrap_or_default());
    let has_path = kubeconfig.contains(&with_path);
    if let Some(advice) = advice(host, &target.server_name, url == Url::ByName, has_path).filter(|_| url != Url::ByPath) {
        output::hint(&advice);
    }
    let new = match url {
        Url::AsIssued => return Ok(kubeconfig.to_owned()),
        Url::ByName => format!("https://{}:{port}", target.server_name),
        Url::ByPath => with_path.clone(),
    };
    // A URL may omit port 443.
    let old = [with_path, origin].into_iter().find(|old| kubeconfig.contains(old)).unwrap_or_else(|| format!("https://{host}"));
    Ok(kubeconfig.replace(&old, &new))
}

/// `host` is the one in the issued kubeconfig's URL. The advice is a YAML comment, so that `> file 2>&1` still gives a valid kubeconfig.
fn advice(host: &str, name: &str, by_name: bool, has_path: bool) -> Option<String> {
    match host.trim_matches(['[', ']']).parse::<IpAddr>() {
        _ if host == name => None,
        Ok(address) if by_name => Some(format!("# Clients must resolve the cluster's name. Without DNS, add to /etc/hosts: {address} {name}")),
        Err(_) if by_name => Some(format!("# Clients must resolve {name} to the address of {host}; add it to DNS or /etc/hosts.")),
        // A cluster's own loopback address identifies it without SNI.
        Ok(IpAddr::V4(address)) if address.is_loopback() && address != Ipv4Addr::LOCALHOST => None,
        _ if has_path => Some(NEEDS_SERVER_NAME.to_owned()),
        _ => Some(SHARED_URL.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_with_the_clusters_path_gets_no_warning() {
        assert_eq!(advice("192.0.2.7", "c.example", false, true).as_deref(), Some(NEEDS_SERVER_NAME));
    }

    #[test]
    fn advice_is_given_only_if_the_url_does_not_identify_the_cluster() {
        assert_eq!(advice("c.example", "c.example", true, false), None);
        assert_eq!(advice("127.3.4.5", "c.example", false, false), None);
        for shared in ["192.0.2.7", "127.0.0.1", "[::1]", "box"] {
            let warning = advice(shared, "c.example", false, false).unwrap();
            assert!(warning.contains("Argo CD") && warning.ends_with("--by-name`.") && warning.lines().all(|line| line.starts_with('#')));
        }
        assert!(advice("[2001:db8::7]", "c.example", true, false).unwrap().ends_with("/etc/hosts: 2001:db8::7 c.example"));
        assert!(advice("box", "c.example", true, false).unwrap().contains("resolve c.example to the address of box"));
    }
}
