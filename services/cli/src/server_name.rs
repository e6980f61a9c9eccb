//! Kubeconfigs for clients that ignore `tls-server-name`. The endpoint routes by SNI, so these clients need the cluster's name in the URL.

use std::net::IpAddr;

use wheelhouse_client::kubeconfig::Connection;
use wheelhouse_tenant_client::types::NewKubeconfig;

use crate::api::Reply;
use crate::error::CliError;
use crate::output;

/// Applies `--by-name` to a kubeconfig that the tenant API issued, and prints what such clients still need.
pub fn apply(mut issued: Reply<NewKubeconfig>, by_name: bool) -> Result<Reply<NewKubeconfig>, CliError> {
    let kubeconfig = &issued.kubeconfig;
    let invalid = |error| CliError::Failed(format!("the service returned an invalid kubeconfig: {error}"));
    let target = Connection::parse(kubeconfig).map_err(invalid)?.target;
    let (host, port) = target.address.rsplit_once(':').unwrap_or((&target.address, "443"));
    if let Some(advice) = advice(host, &target.server_name, by_name) {
        output::hint(&advice);
    }
    if by_name {
        // A URL may omit port 443.
        let url = Some(format!("https://{host}:{port}")).filter(|url| kubeconfig.contains(url)).unwrap_or_else(|| format!("https://{host}"));
        issued.value.kubeconfig = kubeconfig.replace(&url, &format!("https://{}:{port}", target.server_name));
        issued.json["kubeconfig"] = issued.kubeconfig.clone().into();
    }
    Ok(issued)
}

/// `host` is the one in the issued kubeconfig's URL. The advice is a YAML comment, so that `> file 2>&1` still gives a valid kubeconfig.
fn advice(host: &str, name: &str, by_name: bool) -> Option<String> {
    match host.trim_matches(['[', ']']).parse::<IpAddr>() {
        _ if host == name => None,
        Ok(address) if by_name => Some(format!("# Clients must resolve the cluster's name. Without DNS, add to /etc/hosts: {address} {name}")),
        Err(_) if by_name => Some(format!("# Clients must resolve {name} to the address of {host}; add it to DNS or /etc/hosts.")),
        // A cluster's own loopback address identifies it without SNI.
        Ok(address) if address.is_loopback() => None,
        _ => Some("# Clients that ignore tls-server-name, such as kopf and lightkube, need `cluster kubeconfig --by-name`.".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn advice_is_given_only_if_the_url_does_not_identify_the_cluster() {
        assert_eq!(advice("c.example", "c.example", true), None);
        assert_eq!(advice("127.3.4.5", "c.example", false), None);
        assert!(advice("192.0.2.7", "c.example", false).unwrap().ends_with("--by-name`."));
        assert!(advice("[2001:db8::7]", "c.example", true).unwrap().ends_with("/etc/hosts: 2001:db8::7 c.example"));
        assert!(advice("box", "c.example", true).unwrap().contains("resolve c.example to the address of box"));
    }
}
