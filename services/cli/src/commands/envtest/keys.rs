//! Reads the certificates and keys that a suite passes, and generates the others.
//!
//! Generated keys are P-256, because one RSA key takes longer than the rest of the start.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use aws_lc_rs::encoding::{AsDer, Pkcs8V1Der};
use aws_lc_rs::signature::{ECDSA_P256_SHA256_ASN1_SIGNING, EcdsaKeyPair, RsaKeyPair};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use wheelhouse_access::User;
use wheelhouse_access::token::{Issuer, SigningKey, VerifyingKey};
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_pki::{
    AltName, Authority, CertificateInfo, Credential, EcKey, Kubeconfig, Leaf, PemBlock, SERVING_LIFE, Subject, Usage, Validity, certificates_to_pem,
    pem_blocks,
};
use wheelhouse_runtime::tls::CertificateSlot;

use super::{failed, read};
use crate::error::CliError;

#[derive(Debug, clap::Args)]
pub struct KeyFlags {
    /// Folder with apiserver.crt and apiserver.key.
    #[arg(long)]
    cert_dir: Option<PathBuf>,
    /// Serving certificate, instead of the one in --cert-dir.
    #[arg(long, requires = "tls_private_key_file")]
    tls_cert_file: Option<PathBuf>,
    /// Key of --tls-cert-file.
    #[arg(long, requires = "tls_cert_file")]
    tls_private_key_file: Option<PathBuf>,
    /// Authorities of client certificates.
    #[arg(long)]
    client_ca_file: Option<PathBuf>,
    /// Authorities of the front proxy. They are published for extension API servers; this server does not trust its headers.
    #[arg(long)]
    requestheader_client_ca_file: Option<PathBuf>,
    /// Issuer of service-account tokens.
    #[arg(long, default_value = "https://kubernetes.default.svc")]
    service_account_issuer: String,
    /// RSA or P-256 key that signs them.
    #[arg(long)]
    service_account_signing_key_file: Option<PathBuf>,
    /// Keys or certificates that also verify them.
    #[arg(long)]
    service_account_key_file: Vec<PathBuf>,
    /// Audiences of this server. Defaults to the issuer.
    #[arg(long, value_delimiter = ',')]
    api_audiences: Vec<String>,
}

pub struct Keys {
    /// Always generated. Signs approved CertificateSigningRequests.
    pub authority: Authority,
    pub serving: CertificateSlot,
    /// What a client must trust, in PEM.
    pub server_ca: String,
    /// In PEM, with `authority`.
    pub client_cas: String,
    /// In PEM, or empty.
    pub front_proxy_cas: String,
    pub issuer: Issuer,
}

impl Keys {
    pub fn read(flags: &KeyFlags) -> Result<Self, CliError> {
        let authority = Authority::create("envtest", validity()).map_err(failed("create a CA"))?;
        let in_folder = flags.cert_dir.as_ref().map(|folder| (folder.join("apiserver.crt"), folder.join("apiserver.key")));
        let files = flags.tls_cert_file.clone().zip(flags.tls_private_key_file.clone()).or(in_folder);
        let (certificate, key) = match &files {
            Some((certificate, key)) => (read(certificate)?, read(key)?),
            None => {
                let names = vec![AltName::Ip(Ipv4Addr::LOCALHOST.into()), AltName::Dns("localhost".into())];
                issue(&authority, Subject::new("kube-apiserver", &[]), names, Usage::Server)?
            }
        };
        let mut client_cas = certificates(flags.client_ca_file.as_deref())?;
        client_cas.push(authority.certificate_der().to_vec());
        Ok(Self {
            serving: CertificateSlot::from_pem(&certificate, &key).map_err(failed("load the serving certificate"))?,
            server_ca: if files.is_some() { certificate } else { authority.certificate_pem() },
            client_cas: certificates_to_pem(client_cas.iter().map(Vec::as_slice)),
            front_proxy_cas: certificates_to_pem(certificates(flags.requestheader_client_ca_file.as_deref())?.iter().map(Vec::as_slice)),
            issuer: issuer(flags)?,
            authority,
        })
    }

    /// An administrator's.
    pub fn kubeconfig(&self, address: SocketAddr) -> Result<String, CliError> {
        let (certificate, key) = issue(&self.authority, Subject::new("admin", &[User::MASTERS]), Vec::new(), Usage::Client)?;
        let kubeconfig = Kubeconfig {
            name: "envtest".into(),
            user: "admin".into(),
            server: format!("https://{address}"),
            tls_server_name: String::new(),
            ca_certificate: self.server_ca.clone(),
            credential: Credential::Certificate { certificate, key },
        };
        Ok(kubeconfig.render())
    }
}

fn validity() -> Validity {
    Validity::lasting(SystemClock.now(), SERVING_LIFE)
}

fn issue(authority: &Authority, subject: Subject, alt_names: Vec<AltName>, usage: Usage) -> Result<(String, String), CliError> {
    authority.issue_with_key(&Leaf { subject, alt_names, usage, validity: validity() }).map_err(failed("issue a certificate"))
}

fn issuer(flags: &KeyFlags) -> Result<Issuer, CliError> {
    let signing = match &flags.service_account_signing_key_file {
        Some(path) => read_blocks(path, "private RSA or P-256 key", signing_key)?.remove(0),
        None => SigningKey::from_pem(EcKey::generate().map_err(failed("generate a key"))?.to_pem().as_bytes()).map_err(failed("load a key"))?,
    };
    let mut retired = Vec::new();
    for path in &flags.service_account_key_file {
        retired.extend(read_blocks(path, "RSA or P-256 key", verifying_key)?.into_iter().filter(|key| key.id() != signing.public().id()));
    }
    let url = flags.service_account_issuer.clone();
    let audiences = if flags.api_audiences.is_empty() { vec![url.clone()] } else { flags.api_audiences.clone() };
    Ok(Issuer { url, audiences, signing, retired })
}

/// In DER. Empty without a file.
fn certificates(path: Option<&Path>) -> Result<Vec<Vec<u8>>, CliError> {
    path.map_or(Ok(Vec::new()), |path| read_blocks(path, "certificate", |block| CertificateInfo::parse(&block.der).ok().map(|_| block.der.clone())))
}

/// Returns at least one item.
fn read_blocks<T>(path: &Path, what: &str, parse: fn(&PemBlock<'_>) -> Option<T>) -> Result<Vec<T>, CliError> {
    let found: Vec<T> = pem_blocks(&read(path)?).iter().filter_map(parse).collect();
    if found.is_empty() { Err(CliError::Usage(format!("{} contains no {what} in PEM", path.display()))) } else { Ok(found) }
}

/// Go writes keys in SEC 1 and PKCS #1 as well as in PKCS #8.
fn signing_key(block: &PemBlock<'_>) -> Option<SigningKey> {
    let pkcs8 = match block.label {
        "EC PRIVATE KEY" => STANDARD.encode(EcdsaKeyPair::from_private_key_der(&ECDSA_P256_SHA256_ASN1_SIGNING, &block.der).ok()?.to_pkcs8v1().ok()?),
        "RSA PRIVATE KEY" => {
            let der: Pkcs8V1Der<'_> = RsaKeyPair::from_der(&block.der).ok()?.as_der().ok()?;
            STANDARD.encode(der.as_ref())
        }
        _ => STANDARD.encode(&block.der),
    };
    SigningKey::from_pem(format!("-----BEGIN PRIVATE KEY-----\n{pkcs8}\n-----END PRIVATE KEY-----\n").as_bytes()).ok()
}

fn verifying_key(block: &PemBlock<'_>) -> Option<VerifyingKey> {
    match block.label {
        "CERTIFICATE" => VerifyingKey::from_spki(&CertificateInfo::parse(&block.der).ok()?.public_key_der).ok(),
        "PUBLIC KEY" => VerifyingKey::from_spki(&block.der).ok(),
        _ => signing_key(block).map(|key| key.public().clone()),
    }
}
