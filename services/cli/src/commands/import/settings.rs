//! Recovers the old control plane's flags from the cluster's objects.

use std::net::{Ipv4Addr, Ipv6Addr};
use std::str::FromStr;

use serde_json::Value;
use wheelhouse_base::cidr::{self, Ipv4Net};
use wheelhouse_kinds::fleet::cluster::DEFAULT_POD_CIDR;
use wheelhouse_kinds::fleet::cluster::settings::{Ipv6Cidrs, SettingType};
use wheelhouse_tenant_types::Network;

use super::ipv6::{self, items};
use super::source::Source;
use crate::error::CliError;

/// k3s does not record its ranges, and both are this large by default.
const GUESSED_PREFIX: u8 = 16;
/// kubeadm and k3s give DNS this address of the Service range.
const DNS_OFFSET: u32 = 10;

#[derive(Debug, Default, clap::Args)]
pub struct Overrides {
    /// IPv4 range of Service addresses. Defaults to the snapshot's.
    #[arg(long, value_name = "CIDR", value_parser = range)]
    service_cidr: Option<Ipv4Net>,
    /// IPv4 range of pod addresses. Defaults to the snapshot's.
    #[arg(long, value_name = "CIDR", value_parser = range)]
    pod_cidr: Option<Ipv4Net>,
    /// IPv6 ranges of a dual-stack cluster. Defaults to the snapshot's.
    #[arg(long, value_name = "PODS,SERVICES", value_parser = |text: &str| Ipv6Cidrs::parse(text).map_err(|expected| format!("expected {expected}")))]
    ipv6_cidrs: Option<Ipv6Cidrs>,
    /// Address of the cluster's DNS Service. Defaults to the snapshot's.
    #[arg(long, value_name = "IP")]
    dns: Option<Ipv4Addr>,
    /// The `iss` of service-account tokens. Defaults to the snapshot's.
    #[arg(long, value_name = "URL")]
    issuer: Option<String>,
}

pub struct Settings {
    pub network: Network,
    /// Only a snapshot of a Wheelhouse cluster has any.
    pub additional_pod_cidrs: Vec<String>,
    pub ipv6: Ipv6Cidrs,
    pub issuer: String,
}

impl Overrides {
    /// Takes what the flags leave open from the snapshot.
    pub fn complete(self, source: &Source) -> Result<Settings, CliError> {
        let wheelhouse = source.object("configmaps/kube-system/wheelhouse-network")["data"].take();
        let kubeadm = source.object("configmaps/kube-system/kubeadm-config")["data"]["ClusterConfiguration"].take();
        let kubeadm: Value = kubeadm.as_str().and_then(|text| serde_norway::from_str(text).ok()).unwrap_or_default();
        let networking = &kubeadm["networking"];

        let (default_range, flag) = (source.object("servicecidrs/kubernetes"), api_server_flag(source, "--service-cluster-ip-range="));
        let service_lists = [&default_range["spec"]["cidrs"], &flag, &networking["serviceSubnet"]];
        let api_service = source.object("services/specs/default/kubernetes");
        if self.service_cidr.is_none() && first::<Ipv6Addr>(&api_service["spec"]["clusterIP"]).is_some() {
            let remedy = "to import it without its IPv6 Services, pass an IPv4 --service-cidr and --skip-invalid";
            return Err(CliError::Usage(format!("the source has IPv6 as its first or only family, which a cluster here cannot have; {remedy}")));
        }
        let api_address: Option<Ipv4Addr> = first(&api_service["spec"]["clusterIP"]);
        let addresses = source.objects("services/specs/").filter_map(|service| first(&service["spec"]["clusterIP"]));
        let services = self
            .service_cidr
            .or_else(|| service_lists.into_iter().find_map(first_range))
            .or_else(|| around(addresses).filter(|guess| Some(nth_address(*guess, 1)) == api_address))
            .ok_or_else(|| CliError::Usage("the snapshot does not show an IPv4 range of Service addresses; pass --service-cidr".to_owned()))?;
        if let Some(address) = api_address.filter(|address| *address != nth_address(services, 1)) {
            return Err(CliError::Usage(format!(
                "the Service kubernetes has {address}, which is not the first address of {services}; correct --service-cidr"
            )));
        }

        let node_ranges = source.objects("minions/").filter_map(|node| first_range(&node["spec"]["podCIDR"]));
        let pods = self.pod_cidr.or_else(|| first_range(&wheelhouse["podCIDRs"])).or_else(|| first_range(&networking["podSubnet"]));
        let pods = pods.or_else(|| around(node_ranges.map(|range| range.addr())));
        let listed = wheelhouse["allPodCIDRs"].as_str().filter(|_| self.pod_cidr.is_none()).unwrap_or_default();
        let additional_pod_cidrs = listed.split(',').skip(1).filter(|range| !range.contains(':')).map(str::to_owned).collect();
        let nodes = source.objects("minions/").map(|mut node| node["spec"]["podCIDRs"].take());
        let ipv6 = self.ipv6_cidrs.map_or_else(|| ipv6::find(&service_lists, &[&wheelhouse["allPodCIDRs"], &networking["podSubnet"]], nodes), Ok);
        let ipv6 = ipv6.inspect_err(|cause| crate::output::warn(&format!("the cluster gets only IPv4, unless you pass --ipv6-cidrs: {cause}")));
        let dns = self.dns.or_else(|| first(&wheelhouse["clusterDNS"]));
        let dns = dns.or_else(|| first(&source.object("services/specs/kube-system/kube-dns")["spec"]["clusterIP"]));
        let network = Network {
            service_cidr: services.to_string(),
            pod_cidr: pods.map_or_else(|| DEFAULT_POD_CIDR.to_owned(), |pods| pods.to_string()),
            dns: dns.unwrap_or(nth_address(services, DNS_OFFSET)).to_string(),
        };
        let issuer = self.issuer.or_else(|| api_server_flag(source, "--service-account-issuer=").as_str().map(str::to_owned));
        let domain = networking["dnsDomain"].as_str().unwrap_or("cluster.local");
        let issuer = issuer.unwrap_or_else(|| format!("https://kubernetes.default.svc.{domain}"));
        Ok(Settings { network, additional_pod_cidrs, ipv6: ipv6.unwrap_or_default(), issuer })
    }
}

impl Settings {
    /// The value of the setting `ipv6CIDRs`, if the cluster is dual-stack.
    pub fn ipv6_cidrs(&self) -> Option<Vec<String>> {
        self.ipv6.0.map(|ranges| vec![ranges.pods.to_string(), ranges.services.to_string()])
    }

    /// Adds `additionalPodCIDRs` to a spec or a result if there are any.
    pub fn with_pod_ranges(&self, mut object: Value) -> Value {
        if !self.additional_pod_cidrs.is_empty() {
            object["additionalPodCIDRs"] = self.additional_pod_cidrs.clone().into();
        }
        object
    }
}

/// The value of a flag in kube-apiserver's mirror pod, or null.
fn api_server_flag(source: &Source, flag: &str) -> Value {
    let of_pod =
        |pod: Value| pod["spec"]["containers"][0]["command"].as_array()?.iter().find_map(|word| word.as_str()?.strip_prefix(flag)).map(Value::from);
    source.objects("pods/kube-system/kube-apiserver-").find_map(of_pod).unwrap_or_default()
}

/// The first item that parses, of a list or of a string with commas. A dual-stack cluster has an IPv6 item too.
fn first<T: FromStr>(value: &Value) -> Option<T> {
    items(value).find_map(|item| item.parse().ok())
}

fn first_range(value: &Value) -> Option<Ipv4Net> {
    items(value).find_map(|item| range(item).ok())
}

fn range(text: &str) -> Result<Ipv4Net, &'static str> {
    let range = cidr::split(text).and_then(|(address, prefix)| Ipv4Net::new(address, prefix).ok());
    range.map(|range| range.trunc()).ok_or("expected an IPv4 range such as 10.96.0.0/12")
}

/// The smallest range that has all of these and is no smaller than [`GUESSED_PREFIX`].
fn around(mut addresses: impl Iterator<Item = Ipv4Addr>) -> Option<Ipv4Net> {
    let first = addresses.next()?;
    let common_bits = addresses.map(|address| (address.to_bits() ^ first.to_bits()).leading_zeros() as u8);
    Some(Ipv4Net::new(first, common_bits.fold(GUESSED_PREFIX, u8::min)).ok()?.trunc())
}

fn nth_address(range: Ipv4Net, offset: u32) -> Ipv4Addr {
    range.addr().to_bits().wrapping_add(offset).into()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn complete(overrides: Overrides, objects: &[(&str, Value)]) -> Result<String, String> {
        let records = objects.iter().map(|(path, object)| (format!("/registry/{path}"), object.to_string().into())).collect();
        let Settings { network, issuer, .. } =
            overrides.complete(&Source { revision: 1, records, foreign_keys: 0, recorded_minor: None }).map_err(|error| error.to_string())?;
        Ok(format!("{} {} {} {issuer}", network.service_cidr, network.pod_cidr, network.dns))
    }

    #[test]
    fn kubeadm_configuration_and_mirror_pod_give_the_settings() {
        let config = "networking: {serviceSubnet: 'fd00::/108,10.96.0.0/12', podSubnet: 192.168.0.0/17}";
        let objects = [
            ("configmaps/kube-system/kubeadm-config", json!({"data": {"ClusterConfiguration": config}})),
            ("pods/kube-system/kube-apiserver-a", json!({"spec": {"containers": [{"command": ["--service-account-issuer=https://a.example"]}]}})),
        ];
        assert_eq!(complete(Overrides::default(), &objects).as_deref(), Ok("10.96.0.0/12 192.168.0.0/17 10.96.0.10 https://a.example"));
    }

    #[test]
    fn a_source_with_ipv6_first_is_refused() {
        let objects = [("services/specs/default/kubernetes", json!({"spec": {"clusterIP": "fd00::1"}}))];
        assert!(complete(Overrides::default(), &objects).unwrap_err().contains("IPv6 as its first or only family"));
    }

    #[test]
    fn a_wheelhouse_snapshot_keeps_all_its_pod_ranges() {
        let map = json!({"data": {"podCIDRs": "10.244.0.0/16", "allPodCIDRs": "10.244.0.0/16,10.1.0.0/16"}});
        let records = std::iter::once(("/registry/configmaps/kube-system/wheelhouse-network".to_owned(), map.to_string().into())).collect();
        let overrides = Overrides { service_cidr: "10.96.0.0/16".parse().ok(), ..Overrides::default() };
        let settings = overrides.complete(&Source { revision: 1, records, foreign_keys: 0, recorded_minor: None }).unwrap();
        assert_eq!(settings.with_pod_ranges(json!({})), json!({"additionalPodCIDRs": ["10.1.0.0/16"]}));
    }

    #[test]
    fn k3s_ranges_follow_from_services_and_nodes() {
        let objects = [
            ("services/specs/default/kubernetes", json!({"spec": {"clusterIP": "10.43.0.1"}})),
            ("services/specs/kube-system/kube-dns", json!({"spec": {"clusterIP": "10.43.0.53"}})),
            ("minions/a", json!({"spec": {"podCIDR": "10.42.3.0/24"}})),
        ];
        let expected = "10.43.0.0/16 10.42.0.0/16 10.43.0.53 https://kubernetes.default.svc.cluster.local";
        assert_eq!(complete(Overrides::default(), &objects).as_deref(), Ok(expected));
        let wrong = Overrides { service_cidr: "10.96.0.0/12".parse().ok(), ..Overrides::default() };
        assert!(complete(wrong, &objects).is_err_and(|error| error.contains("10.43.0.1")));
        assert!(complete(Overrides::default(), &[]).is_err_and(|error| error.contains("pass --service-cidr")));
    }
}
