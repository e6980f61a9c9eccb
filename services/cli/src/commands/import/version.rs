//! Finds the Kubernetes version of a snapshot, and chooses the version of the new cluster.

use serde_json::Value;
use wheelhouse_fleet::names::CLUSTER_ADMINS_GROUP;
use wheelhouse_schema::{Minor, minor_number};
use wheelhouse_tenant_types::parse;

use super::source::Source;
use crate::error::CliError;

/// The source's minor number: Wheelhouse's record, else the newest API server's, else the newest kubelet's, which is never newer than its server.
pub fn of(source: &Source) -> Option<u32> {
    let of_server = |pod: Value| {
        let image = pod["spec"]["containers"][0]["image"].as_str()?;
        minor_number(image.split('@').next()?.rsplit_once(':')?.1)
    };
    let of_node = |node: Value| minor_number(node["status"]["nodeInfo"]["kubeletVersion"].as_str()?);
    let servers = || source.objects("pods/kube-system/kube-apiserver-").filter_map(of_server).max();
    // A Wheelhouse cluster that has never changed its minor may have no record, and older kubelets.
    let unrecorded = || source.objects(&format!("clusterrolebindings/{CLUSTER_ADMINS_GROUP}")).next().map(|_| Minor::UNRECORDED.number());
    source.recorded_minor.or_else(unrecorded).or_else(servers).or_else(|| source.objects("minions/").filter_map(of_node).max())
}

/// The version to import into: the one that was `asked` for, or the oldest of `offered` that is not older than the source.
/// `None` leaves it to the service.
pub fn choose(source: Option<u32>, asked: Option<&str>, offered: &[&str]) -> Result<Option<String>, CliError> {
    let list = offered.join(", ");
    let fits = |version: &str| parse::minor(version) >= source;
    match (asked.map(parse::version), source) {
        (Some(asked), _) if !offered.contains(&asked.as_str()) => {
            Err(CliError::Failed(format!("--to: {asked:?} is not offered; choose one of {list}")))
        }
        (Some(asked), Some(minor)) if !fits(&asked) => {
            Err(CliError::Failed(format!("--to: the snapshot is from Kubernetes v1.{minor}, and cannot be imported into the older {asked}")))
        }
        (None, Some(minor)) => match offered.iter().find(|version| fits(version)) {
            Some(version) => Ok(Some((*version).to_owned())),
            None => Err(CliError::Failed(format!("the snapshot is from Kubernetes v1.{minor}, which is newer than the offered versions: {list}"))),
        },
        (asked, _) => Ok(asked),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn record_counts_before_servers_and_servers_before_nodes() {
        let server = |image: &str| json!({"spec": {"containers": [{"image": image}]}});
        let node = |version: &str| json!({"status": {"nodeInfo": {"kubeletVersion": version}}});
        let objects = [
            ("minions/a", node("v1.31.4+k3s1")),
            ("minions/b", node("v1.32.0")),
            ("pods/kube-system/kube-apiserver-a", server("mirror:5000/kube-apiserver")),
            ("pods/kube-system/kube-apiserver-b", server("registry.k8s.io/kube-apiserver:v1.33.2")),
            ("pods/kube-system/kube-apiserver-c", server("mirror:5000/kube-apiserver:v1.34.1@sha256:ab")),
            ("clusterrolebindings/wheelhouse:cluster-admins", json!({})),
        ];
        let found = |count: usize, recorded_minor| {
            let records = objects[..count].iter().map(|(path, object)| (format!("/registry/{path}"), object.to_string().into())).collect();
            of(&Source { revision: 1, records, foreign_keys: 0, recorded_minor })
        };
        assert_eq!([found(0, None), found(3, None), found(5, None), found(6, None)], [None, Some(32), Some(34), Some(36)]);
        assert_eq!(found(6, Some(35)), Some(35));
    }

    #[test]
    fn older_sources_land_on_the_oldest_version_and_newer_ones_are_refused() {
        let chosen = |source, asked| choose(source, asked, &["v1.35", "v1.36"]).map(Option::unwrap_or_default).ok();
        let landed = [None, Some(28), Some(35), Some(36), Some(37)].map(|source| chosen(source, None));
        assert_eq!(json!(landed), json!(["", "v1.35", "v1.35", "v1.36", null]));
        let asked = [(None, "1.35"), (Some(35), "1.36"), (Some(36), "v1.35"), (Some(35), "v1.37")].map(|(source, asked)| chosen(source, Some(asked)));
        assert_eq!(json!(asked), json!(["v1.35", "v1.36", null, null]));
    }
}
