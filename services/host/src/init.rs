//! `init`: a new service out of nothing.

use std::time::Duration;

use anyhow::Context;
use wheelhouse_base::{Clock, ClusterId, ReplicaId, SystemClock, Timestamp};
use wheelhouse_client::kubeconfig::Connection;
use wheelhouse_fleet::bootstrap::{self, TENANT_API_USER};
use wheelhouse_fleet::effects::issue_kubeconfig;
use wheelhouse_fleet::names::{CLUSTER_ADMINS_GROUP, NODE_GROUPS_USER, OPERATORS_GROUP};
use wheelhouse_kinds::fleet::cluster::{ClusterKind, Member};
use wheelhouse_kinds::fleet::control_plane_replica::{ClusterRef, ReplicaSpec};
use wheelhouse_kinds::fleet::host::HostAddresses;
use wheelhouse_kinds::fleet::{Cluster, ControlPlaneReplica, SYSTEM_NAMESPACE};
use wheelhouse_kinds::kind::TypedKind;
use wheelhouse_pki::{AltName, Authority, ClusterBundle, Credential, Kubeconfig, Leaf, RsaKey, SealingKey, Subject, Usage, Validity};

use crate::config::{CredentialKind, Identity, Init};
use crate::directory::{Directory, HostFile, HostKeys, ReplicaFile};
use crate::identity::{self, ENDPOINTS_GROUP};

/// The operator's authority lasts ten years.
const AUTHORITY_LIFE: Duration = Duration::from_secs(10 * 365 * 86_400);

/// Certificates that people and endpoints hold last a year; `credentials` makes new ones.
pub const CREDENTIAL_LIFE: Duration = Duration::from_secs(365 * 86_400);

/// What `init` makes in the data directory, for the processes beside this host. The host renews them there.
const KEPT: [(CredentialKind, &str); 4] = [
    (CredentialKind::Endpoint, "credentials/endpoint"),
    (CredentialKind::TenantApi, "credentials/tenant-api.kubeconfig"),
    (CredentialKind::NodeGroups, "credentials/node-groups.kubeconfig"),
    (CredentialKind::Operator, "credentials/operator.kubeconfig"),
];

/// `host.json` from the flags.
pub fn host_file(identity: &Identity, endpoint: &str) -> HostFile {
    let advertised = |listen: std::net::SocketAddr| format!("{}:{}", identity.advertise.as_deref().unwrap_or("127.0.0.1"), listen.port());
    HostFile {
        name: identity.name.clone(),
        zone: identity.zone.clone(),
        base_domain: identity.base_domain.clone(),
        endpoint: endpoint.to_owned(),
        clients_listen: identity.clients_listen,
        peers_listen: identity.peers_listen,
        metrics_listen: identity.metrics_listen,
        addresses: HostAddresses {
            clients: advertised(identity.clients_listen),
            peers: advertised(identity.peers_listen),
            metrics: advertised(identity.metrics_listen),
        },
    }
}

/// Fills a new data directory, credentials for an endpoint, the tenant API and the operator included.
pub fn init(flags: &Init) -> anyhow::Result<()> {
    let directory = Directory::new(&flags.identity.data_dir);
    directory.create()?;
    let now = SystemClock.now();
    let host = host_file(&flags.identity, &flags.endpoint);
    let authority = Authority::create("wheelhouse-operator", Validity::lasting(now, AUTHORITY_LIFE)).context("failed to create the service's CA")?;
    let bundle =
        ClusterBundle::with_authority(ClusterId::system(), &authority, &RsaKey::generate()?, now).context("failed to create the system cluster's keys")?;
    let mut cluster = bootstrap::system_cluster_object(Member { replica_id: ReplicaId(1), host: host.name.clone() });
    ClusterKind::default(&mut cluster);
    crate::service_settings::demand_choice(&directory)?;
    create(&directory, &host, &bundle, SealingKey::generate()?, &cluster)
}

/// Writes the first host of a new or a recovered service. It founds the system cluster, whose CA is the service's.
pub(crate) fn create(directory: &Directory, host: &HostFile, bundle: &ClusterBundle, operator_key: SealingKey, system: &Cluster) -> anyhow::Result<()> {
    let authority = bundle.authority()?;
    let keys = HostKeys { operator: operator_key.into(), host: SealingKey::generate()? };
    directory.write_keys(&authority, &keys)?;
    identity::issue(directory, &authority, host, identity::LIFE, SystemClock.now())?;
    let spec = ReplicaSpec {
        cluster_ref: ClusterRef { namespace: SYSTEM_NAMESPACE.into(), name: ClusterId::SYSTEM.into() },
        cluster_id: ClusterId::system(),
        host: host.name.clone(),
        replica_id: ReplicaId(system.spec.last_replica_id),
        generation: 0,
        founder: true,
        members: system.spec.members.clone(),
        version: system.spec.version.clone(),
        network: system.spec.network.clone(),
        issuer: system.spec.issuer.clone(),
        origin: system.spec.origin.clone(),
        ..ReplicaSpec::default()
    };
    let name = ControlPlaneReplica::object_name(&spec.cluster_id, spec.replica_id);
    directory.write_replica(&name, &ReplicaFile::new(spec, String::new(), bundle, &keys)?)?;
    directory.write_hosts(&[host.known()])?;
    write_own_credentials(directory, &authority, host)?;
    Ok(directory.write_host(host)?)
}

/// Writes `credentials/` for the other processes on this machine.
pub fn write_own_credentials(directory: &Directory, authority: &Authority, host: &HostFile) -> anyhow::Result<()> {
    KEPT.into_iter().try_for_each(|(kind, file)| credentials(directory, authority, host, kind, &directory.path(file), CREDENTIAL_LIFE))
}

/// Writes a serving certificate for the tenant API to the directory `out`, with the CA that its clients need.
pub fn api_certificate(authority: &Authority, alt_names: Vec<AltName>, out: &std::path::Path, life: Duration) -> anyhow::Result<()> {
    let validity = Validity::lasting(SystemClock.now(), life);
    let leaf = Leaf { subject: Subject::new("wheelhouse-api", &[]), alt_names, usage: Usage::Server, validity };
    let (certificate, key) = authority.issue_with_key(&leaf)?;
    std::fs::create_dir_all(out).with_context(|| format!("cannot create {}", out.display()))?;
    write_certificate(&Directory::new(out), authority, &certificate, &key)
}

fn write_certificate(out: &Directory, authority: &Authority, certificate: &str, key: &str) -> anyhow::Result<()> {
    // The host's own certificate has the same file names.
    anyhow::ensure!(!out.path("host.json").exists(), "{} is a host's data directory; choose another --out", out.root().display());
    out.write_text("ca.crt", &authority.certificate_pem())?;
    out.write_text("tls.key", key)?;
    Ok(out.write_text("tls.crt", certificate)?)
}

/// Writes the data directory's own credentials again if they are due or not valid now; says how many. Those who use them read them again.
pub fn renew_credentials(directory: &Directory, authority: &Authority, host: &HostFile, now: Timestamp) -> anyhow::Result<usize> {
    let mut renewed = 0;
    for (kind, file) in KEPT {
        // A kubeconfig carries its certificate in base64, as its client reads it.
        let text = if kind == CredentialKind::Endpoint { directory.text(&format!("{file}/tls.crt")) } else { directory.text(file) };
        // A credential that the operator removed stays removed.
        let Ok(text) = text else { continue };
        let due = match kind {
            CredentialKind::Endpoint => identity::is_due(&text, now),
            _ => Connection::parse(&text).map_or(true, |c| c.certificate().is_none_or(|der| identity::is_due_der(der, now))),
        };
        if due {
            credentials(directory, authority, host, kind, &directory.path(file), CREDENTIAL_LIFE)?;
            renewed += 1;
        }
    }
    Ok(renewed)
}

/// Writes a credential of one kind to `out`, to live for `life`.
pub fn credentials(
    directory: &Directory,
    authority: &Authority,
    host: &HostFile,
    kind: CredentialKind,
    out: &std::path::Path,
    life: Duration,
) -> anyhow::Result<()> {
    let subject = match kind {
        CredentialKind::Endpoint => Subject::new("wheelhouse:endpoint", &[ENDPOINTS_GROUP]),
        CredentialKind::TenantApi => Subject::new(TENANT_API_USER, &[]),
        CredentialKind::NodeGroups => Subject::new(NODE_GROUPS_USER, &[]),
        CredentialKind::Operator => Subject::new("wheelhouse:operator", &[OPERATORS_GROUP]),
        CredentialKind::ClusterAdmin | CredentialKind::ApiCertificate => anyhow::bail!("{kind:?} is not a client of the system cluster"),
    };
    let leaf = Leaf { subject: subject.clone(), alt_names: vec![], usage: Usage::Client, validity: Validity::lasting(SystemClock.now(), life) };
    let (certificate, key) = authority.issue_with_key(&leaf)?;
    let parent = if kind == CredentialKind::Endpoint { Some(out) } else { out.parent() };
    if let Some(parent) = parent {
        std::fs::create_dir_all(parent).with_context(|| format!("cannot create {}", parent.display()))?;
    }
    let beside = Directory::new(parent.unwrap_or(directory.root()));
    if kind == CredentialKind::Endpoint {
        return write_certificate(&beside, authority, &certificate, &key);
    }
    let config = Kubeconfig {
        name: "wheelhouse-system".into(),
        user: subject.common_name,
        server: host.endpoint.clone(),
        tls_server_name: format!("{}.{}", ClusterId::SYSTEM, host.base_domain),
        ca_certificate: authority.certificate_pem(),
        credential: Credential::Certificate { certificate, key },
    };
    let file = out.file_name().context("--out must be a file name")?.to_string_lossy();
    beside.write_text(&file, &config.render())?;
    Ok(())
}

/// Writes a kubeconfig for an administrator of a hosted cluster, from the keys that this host holds for its replica.
pub fn cluster_admin(directory: &Directory, host: &HostFile, cluster: &ClusterId, out: &std::path::Path, life: Duration) -> anyhow::Result<()> {
    let replicas = directory.replicas()?;
    let file = replicas.values().find(|r| r.spec.cluster_id == *cluster).with_context(|| format!("no replica of {cluster} is on this host"))?;
    let bundle = file.bundle(&directory.keys()?).map_err(anyhow::Error::msg)?;
    let subject = Subject::new("wheelhouse:operator", &[CLUSTER_ADMINS_GROUP]);
    let server = wheelhouse_tenant_types::url::of_cluster(&host.endpoint, cluster.as_str());
    let config = issue_kubeconfig(&bundle, subject, life, SystemClock.now(), &server, format!("{cluster}.{}", host.base_domain))?;
    let file = out.file_name().context("--out must be a file name")?.to_string_lossy();
    Directory::new(out.parent().unwrap_or(directory.root())).write_text(&file, &config)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_operators_way_into_a_cluster_lasts_an_hour() {
        let life = |flags: &[&str]| {
            let all = [&["wheelhouse-host", "credentials", "--data-dir", "d", "--out", "o"], flags].concat();
            let Some(crate::config::Command::Credentials(flags)) = <crate::config::Cli as clap::Parser>::parse_from(all).command else { panic!() };
            flags.life_seconds
        };
        assert_eq!(life(&["cluster-admin", "--cluster", "c-uyijpxo5ci"]), 3600);
        assert_eq!(life(&["cluster-admin", "--cluster", "c-uyijpxo5ci", "--life-seconds", "60"]), 60);
        assert_eq!(life(&["operator"]), CREDENTIAL_LIFE.as_secs());
    }
    use clap::Parser;

    #[test]
    fn a_new_service_has_one_host_with_one_founder() {
        let temp = tempfile::tempdir().unwrap();
        let data = temp.path().join("a");
        let cli = crate::config::Cli::parse_from(["wheelhouse-host", "init", "--name", "host-a", "--data-dir", data.to_str().unwrap()]);
        let Some(crate::config::Command::Init(flags)) = cli.command else { panic!("not init") };
        init(&flags).unwrap();
        assert!(init(&flags).is_err(), "an occupied directory is left alone");

        let directory = Directory::new(&data);
        let keys = directory.keys().unwrap();
        let replicas = directory.replicas().unwrap();
        let founder = &replicas["system-r1"];
        assert!(founder.spec.founder && founder.spec.members.len() == 1);
        let bundle = founder.bundle(&keys).unwrap();
        assert_eq!(bundle.authority().unwrap().hash(), directory.authority(&keys).unwrap().hash(), "hosts' certificates count in the system API");
        let kubeconfig = directory.text("credentials/operator.kubeconfig").unwrap();
        assert!(kubeconfig.contains("tls-server-name: \"system.wheelhouse.internal\""));
        let (authority, host, now) = (directory.authority(&keys).unwrap(), directory.host().unwrap(), SystemClock.now());
        assert_eq!(renew_credentials(&directory, &authority, &host, now).unwrap(), 0);
        assert_eq!(renew_credentials(&directory, &authority, &host, now.plus(CREDENTIAL_LIFE * 3 / 4)).unwrap(), 4);
        assert_ne!(directory.text("credentials/operator.kubeconfig").unwrap(), kubeconfig);
        let corrected = Timestamp::from_secs(now.as_secs() - 7200);
        assert_eq!(renew_credentials(&directory, &authority, &host, corrected).unwrap(), 4, "they are not valid yet");
    }
}
