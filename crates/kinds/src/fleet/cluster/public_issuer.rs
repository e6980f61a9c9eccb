//! `spec.publicIssuer`: the base of the URL at which outsiders find the keys of a cluster's service account tokens.
//!
//! The URL ends with the account and the cluster's id. So a clone has its own, and an undeleted or recovered cluster keeps it. As with the address
//! list, a write that omits the field keeps it. An empty string turns the issuer off.

use serde::{Deserialize, Serialize};
use wheelhouse_base::ClusterId;
use wheelhouse_meta::field::{FieldError, Path};

use super::Cluster;
use crate::admissionregistration::client_config;
use crate::fleet::tenant_of_namespace;
use crate::kind::Verdict;

/// The public half of an RSA key that signs tokens, with the members of a JWK (RFC 7518, 6.3.1).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct IssuerKey {
    pub kid: String,
    pub n: String,
    pub e: String,
}

impl Cluster {
    /// The base URL. `None` while the public issuer is off.
    pub fn public_issuer(&self) -> Option<&str> {
        self.spec.public_issuer.as_deref().filter(|base| !base.is_empty())
    }

    /// The `iss` of new tokens while the public issuer is on.
    pub fn public_issuer_url(&self) -> Option<String> {
        url(self.public_issuer()?, self.namespace(), &self.cluster_id())
    }
}

/// `None` for the system cluster, which has no account.
pub(in crate::fleet) fn url(base: &str, namespace: &str, cluster: &ClusterId) -> Option<String> {
    Some(format!("{}/{}/{cluster}", base.trim_end_matches('/'), tenant_of_namespace(namespace)?))
}

pub(super) fn validate(cluster: &Cluster, verdict: &mut Verdict) {
    let Some(base) = &cluster.spec.public_issuer else { return };
    let path = Path::new("spec.publicIssuer");
    if tenant_of_namespace(cluster.namespace()).is_none() {
        verdict.errors.push(FieldError::forbidden(&path, "only a tenant's cluster can have a public issuer"));
    }
    client_config::url(base, &path, &mut verdict.errors);
}

#[cfg(test)]
mod tests {
    use wheelhouse_base::Timestamp;

    use super::*;
    use crate::fleet::cluster::ClusterSpec;
    use crate::fleet::cluster::backup::DeletedCluster;
    use crate::fleet::control_plane_replica::{ClusterRef, ReplicaSpec};

    fn shop(uid: &str) -> Cluster {
        let spec = ClusterSpec { public_issuer: Some("https://issuer.example.com/".into()), ..ClusterSpec::default() };
        let mut cluster = Cluster::new("Cluster", "tenant-a", "shop", spec);
        cluster.metadata.uid = Some(uid.into());
        cluster
    }

    #[test]
    fn url_survives_an_undelete_and_a_copy_gets_another() {
        let stored = shop("1");
        let expected = Some(format!("https://issuer.example.com/a/{}", stored.cluster_id()));
        assert_eq!(DeletedCluster::of(&stored, Timestamp::from_secs(0)).undeleted("tenant-a", "other").public_issuer_url(), expected);
        assert_ne!(shop("2").public_issuer_url(), expected);
        let mut new = stored.clone();
        new.spec.public_issuer = Some(String::new());
        crate::fleet::cluster::keep_omitted(&mut new, &stored.spec);
        assert_eq!(new.public_issuer_url(), None);
    }

    #[test]
    fn replica_has_the_url_of_its_cluster_while_the_issuer_is_on() {
        let cluster_ref = ClusterRef { namespace: "tenant-a".into(), name: "shop".into() };
        let replica = ReplicaSpec { cluster_ref, cluster_id: shop("1").cluster_id(), ..ReplicaSpec::default() };
        assert_eq!(replica.public_issuer_url(), None);
        assert_eq!(ReplicaSpec { public_issuer: "https://issuer.example.com".into(), ..replica }.public_issuer_url(), shop("1").public_issuer_url());
    }
}
