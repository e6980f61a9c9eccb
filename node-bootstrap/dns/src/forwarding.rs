//! Which servers resolve names outside the cluster, as the ConfigMap `kube-system/wheelhouse-dns` configures it. Pure.
//!
//! The keys have the format of kube-dns' ConfigMap:
//!
//! ```yaml
//! stubDomains: '{"corp.example": ["10.0.0.53", "10.0.1.53:5353"]}'
//! upstreamNameservers: '["192.0.2.53"]'
//! ```

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use hickory_proto::rr::Name;
use serde::de::DeserializeOwned;

use crate::forward::{MAX_SERVERS, PORT};

const STUB_DOMAINS: &str = "stubDomains";
const UPSTREAMS: &str = "upstreamNameservers";

/// Each forwarded query is compared with all of them.
const MAX_STUB_DOMAINS: usize = 256;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Forwarding {
    stub_domains: Vec<(Name, Vec<SocketAddr>)>,
    /// Empty: the servers of the node's resolv.conf.
    upstreams: Vec<SocketAddr>,
}

#[derive(Debug, thiserror::Error)]
pub enum ForwardingError {
    #[error("unknown key {0:?}; use {STUB_DOMAINS} and {UPSTREAMS}")]
    Key(String),
    #[error("{0} is not valid JSON of the form {1}: {2}")]
    Json(&'static str, &'static str, serde_json::Error),
    #[error("{0:?} is not a domain name")]
    Domain(String),
    #[error("{0} is in the cluster's own domain, which cannot be forwarded")]
    ClusterDomain(String),
    #[error("{STUB_DOMAINS} has {0} domains; the limit is {MAX_STUB_DOMAINS}")]
    TooManyDomains(usize),
    #[error("{0} has {1} servers; list 1 to {MAX_SERVERS}")]
    ServerCount(String, usize),
    #[error("{0:?} is not an IP address with an optional port")]
    Server(String),
    #[error("{0} is the cluster's DNS address; queries would loop")]
    Loop(String),
}

impl Forwarding {
    /// Parses the ConfigMap's data. `domain` and `own` are the cluster's domain and DNS addresses.
    pub fn parse(data: &BTreeMap<String, String>, domain: &Name, own: &[IpAddr]) -> Result<Self, ForwardingError> {
        if let Some(key) = data.keys().find(|key| ![STUB_DOMAINS, UPSTREAMS].contains(&key.as_str())) {
            return Err(ForwardingError::Key(key.clone()));
        }
        let stubs: BTreeMap<String, Vec<String>> = json(data, STUB_DOMAINS, r#"{"DOMAIN": ["IP"]}"#)?;
        if stubs.len() > MAX_STUB_DOMAINS {
            return Err(ForwardingError::TooManyDomains(stubs.len()));
        }
        let stub_domains = stubs.iter().map(|(name, listed)| Ok((stub_domain(name, domain)?, servers(name, listed, own)?)));
        let upstreams: Vec<String> = json(data, UPSTREAMS, r#"["IP"]"#)?;
        Ok(Self {
            stub_domains: stub_domains.collect::<Result<_, ForwardingError>>()?,
            upstreams: if upstreams.is_empty() { Vec::new() } else { servers(UPSTREAMS, &upstreams, own)? },
        })
    }

    /// The servers of the longest stub domain that contains the name.
    pub fn stub_servers(&self, name: &Name) -> Option<&[SocketAddr]> {
        let containing = self.stub_domains.iter().filter(|(domain, _)| domain.zone_of(name));
        containing.max_by_key(|(domain, _)| domain.num_labels()).map(|(_, servers)| servers.as_slice())
    }

    pub fn upstreams(&self) -> Option<&[SocketAddr]> {
        Some(self.upstreams.as_slice()).filter(|servers| !servers.is_empty())
    }
}

/// A missing or blank value is the default.
fn json<T: DeserializeOwned + Default>(data: &BTreeMap<String, String>, key: &'static str, form: &'static str) -> Result<T, ForwardingError> {
    match data.get(key).map(|value| wheelhouse_base::text::trim(value)) {
        None | Some("") => Ok(T::default()),
        Some(value) => serde_json::from_str(value).map_err(|error| ForwardingError::Json(key, form, error)),
    }
}

fn stub_domain(text: &str, cluster: &Name) -> Result<Name, ForwardingError> {
    let name = Name::from_ascii(format!("{}.", text.trim().trim_end_matches('.'))).ok().filter(|name| !name.is_root() && !name.is_wildcard());
    let name = name.ok_or_else(|| ForwardingError::Domain(text.to_owned()))?;
    if cluster.zone_of(&name) { Err(ForwardingError::ClusterDomain(text.to_owned())) } else { Ok(name) }
}

fn servers(owner: &str, listed: &[String], own: &[IpAddr]) -> Result<Vec<SocketAddr>, ForwardingError> {
    if !(1..=MAX_SERVERS).contains(&listed.len()) {
        return Err(ForwardingError::ServerCount(owner.to_owned(), listed.len()));
    }
    let server = |text: &String| {
        let parsed = text.trim().parse().or_else(|_| text.trim().parse().map(|address| SocketAddr::new(address, PORT)));
        match parsed {
            Ok(server) if own.contains(&server.ip()) => Err(ForwardingError::Loop(text.clone())),
            Ok(server) if server.port() != 0 => Ok(server),
            _ => Err(ForwardingError::Server(text.clone())),
        }
    };
    listed.iter().map(server).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(key: &str, value: &str) -> Result<Forwarding, ForwardingError> {
        let data = BTreeMap::from([(key.to_owned(), value.to_owned())]);
        Forwarding::parse(&data, &Name::from_ascii("cluster.local.").unwrap(), &["10.96.0.10".parse().unwrap()])
    }

    #[test]
    fn the_longest_stub_domain_wins_in_any_letter_case() {
        let forwarding =
            parse(STUB_DOMAINS, "\u{feff}{\"corp.example\": [\"10.0.0.1\"],\r\n \"Lab.corp.example.\": [\"[fd00::1]:5353\"]} \r\n").unwrap();
        let server = |name: &str| forwarding.stub_servers(&Name::from_ascii(name).unwrap()).map(|servers| servers[0].to_string());
        assert_eq!(server("corp.example.").as_deref(), Some("10.0.0.1:53"));
        assert_eq!(server("a.lab.CORP.example.").as_deref(), Some("[fd00::1]:5353"));
        assert_eq!(server("notcorp.example."), None);
        assert_eq!(forwarding.upstreams(), None);
    }

    #[test]
    fn each_mistake_is_named() {
        for (key, value, expected) in [
            ("stubdomains", "{}", "unknown key"),
            (STUB_DOMAINS, "corp: [1.1.1.1]", "not valid JSON"),
            (STUB_DOMAINS, r#"{"a b": ["1.1.1.1"]}"#, "not a domain name"),
            (STUB_DOMAINS, r#"{"*.corp": ["1.1.1.1"]}"#, "not a domain name"),
            (STUB_DOMAINS, r#"{"svc.cluster.local": ["1.1.1.1"]}"#, "cluster's own domain"),
            (STUB_DOMAINS, r#"{"corp": []}"#, "has 0 servers"),
            (UPSTREAMS, r#"["1.1.1.1", "1.1.1.2", "1.1.1.3", "1.1.1.4"]"#, "has 4 servers"),
            (UPSTREAMS, r#"["dns.example"]"#, "not an IP address"),
            (UPSTREAMS, r#"["10.96.0.10"]"#, "would loop"),
        ] {
            let error = parse(key, value).unwrap_err().to_string();
            assert!(error.contains(expected), "{value}: {error}");
        }
    }
}
