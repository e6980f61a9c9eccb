//! Finds a cluster's CA and service-account key in kubeadm's or k3s's folder. No other file of the folder is read.

use std::path::Path;

use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_pki::{ImportField, ImportedKeys, certificates_from_pem, spki_hash};
use wheelhouse_tenant_types::ImportKeys;

use super::source::Source;
use crate::error::CliError;

/// The names of one distribution's files.
struct Layout {
    ca_certificate: &'static str,
    ca_key: &'static str,
    client_ca_certificates: Option<&'static str>,
    /// The first that exists. After a rotation, k3s's `service.key` also has the old keys.
    service_account_keys: &'static [&'static str],
}

const KUBEADM: Layout = Layout { ca_certificate: "ca.crt", ca_key: "ca.key", client_ca_certificates: None, service_account_keys: &["sa.key"] };
const K3S: Layout = Layout {
    ca_certificate: "server-ca.crt",
    ca_key: "server-ca.key",
    client_ca_certificates: Some("client-ca.crt"),
    service_account_keys: &["service.current.key", "service.key"],
};

/// Reads the keys, and checks that they are those of the snapshot's cluster.
pub fn read(folder: &Path, source: &Source) -> Result<ImportKeys, CliError> {
    std::fs::read_dir(folder).map_err(|error| CliError::file(folder, error))?;
    let exists = |name: &str| folder.join(name).exists();
    let failed = |path: &Path, reason: &str| CliError::Failed(format!("{}: {reason}", path.display()));
    let layout = [KUBEADM, K3S].into_iter().find(|layout| exists(layout.ca_certificate));
    let layout = layout.ok_or_else(|| failed(folder, "found neither kubeadm's ca.crt nor k3s's server-ca.crt"))?;
    let path = |field| {
        folder.join(match field {
            ImportField::CaCertificate => layout.ca_certificate,
            ImportField::CaKey => layout.ca_key,
            ImportField::ClientCaCertificates => layout.client_ca_certificates.unwrap_or(layout.ca_certificate),
            ImportField::ServiceAccountKey => layout.service_account_keys.iter().find(|name| exists(name)).unwrap_or(&layout.service_account_keys[0]),
        })
    };
    let read = |field| wheelhouse_runtime::files::read_text(path(field)).map_err(|error| CliError::file(&path(field), error));
    let keys = ImportedKeys {
        ca_certificate: read(ImportField::CaCertificate)?,
        ca_key: read(ImportField::CaKey)?,
        client_ca_certificates: layout.client_ca_certificates.map(|_| read(ImportField::ClientCaCertificates)).transpose()?.unwrap_or_default(),
        service_account_key: read(ImportField::ServiceAccountKey)?,
    };
    let checked = keys.check(SystemClock.now()).map_err(|error| failed(&path(error.field), &error.to_string()))?;
    if !is_published(&keys.ca_certificate, source) {
        return Err(failed(
            &path(ImportField::CaCertificate),
            "the CA belongs to another cluster: the snapshot's kube-root-ca.crt does not contain it",
        ));
    }
    let ImportedKeys { ca_certificate, ca_key, client_ca_certificates, service_account_key } = checked;
    Ok(ImportKeys { ca_certificate, ca_key, client_ca_certificates, service_account_key })
}

/// Whether the cluster gave its pods one of these CAs. True if the snapshot does not say.
fn is_published(certificates: &str, source: &Source) -> bool {
    let hashes = |pem: &str| certificates_from_pem(pem).iter().filter_map(|der| spki_hash(der).ok()).collect::<Vec<_>>();
    let published = hashes(source.object("configmaps/kube-system/kube-root-ca.crt")["data"]["ca.crt"].as_str().unwrap_or_default());
    published.is_empty() || hashes(certificates).iter().any(|hash| published.contains(hash))
}
