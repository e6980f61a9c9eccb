//! Finds the cluster's CA by its hash, before anything secret is sent.

use std::io;
use std::time::Duration;

use wheelhouse_base::Timestamp;
use wheelhouse_pki::{CertificateInfo, certificates_to_pem, spki_hash};
use wheelhouse_runtime::tls;

use crate::clock;

/// For a connection and its handshake. Where packets are dropped the kernel alone would try for two minutes.
const REACH: Duration = Duration::from_secs(10);

#[derive(Debug, thiserror::Error)]
pub enum TrustError {
    #[error("cannot connect to the endpoint {address}")]
    Connect {
        address: String,
        #[source]
        source: io::Error,
    },
    #[error("invalid CA hash {0:?}; expected sha256:<64 hexadecimal digits>")]
    HashForm(String),
    #[error(
        "the CA of {server_name} at {address} does not match --ca-cert-hash; check the hash and the server name, and that no proxy intercepts TLS"
    )]
    Hash { address: String, server_name: String },
    #[error("this machine's clock is wrong: the cluster's certificate is valid from {from} to {to}, but the local time is {now}")]
    Clock { from: String, to: String, now: String },
}

/// The PEM of the CA that has this hash, of those that the server shows. That the server really is of this CA is checked by whoever connects with it.
pub async fn find(address: &str, server_name: &str, hash: &str, now: Timestamp) -> Result<String, TrustError> {
    let digits = hash.strip_prefix("sha256:").unwrap_or_default();
    if digits.len() != 64 || !digits.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return Err(TrustError::HashForm(hash.to_owned()));
    }
    let looking = async { tls::shown_certificates(wheelhouse_client::dial(address).await?, server_name, &[b"h2", b"http/1.1"]).await };
    let shown = tokio::time::timeout(REACH, looking).await.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
    let shown = shown.map_err(|source| TrustError::Connect { address: address.to_owned(), source })?;
    let named = |der: &&Vec<u8>| spki_hash(der).is_ok_and(|found| found.eq_ignore_ascii_case(hash));
    // From the end: during a rotation, a cross-certificate with the same key precedes the CA.
    let Some(ca) = shown.iter().rfind(named) else {
        return Err(TrustError::Hash { address: address.to_owned(), server_name: server_name.to_owned() });
    };
    if let Some(leaf) = shown.first().and_then(|der| CertificateInfo::parse(der).ok())
        && !leaf.validity.holds_at(now)
    {
        let [from, to, now] = [leaf.validity.not_before, leaf.validity.not_after, now].map(clock::text);
        return Err(TrustError::Clock { from, to, now });
    }
    Ok(certificates_to_pem([ca.as_slice()]))
}
