//! Accepts a server certificate that is itself in the trust bundle, as Go and OpenSSL do.
//!
//! `openssl req -x509` marks its certificates as CAs, and webpki refuses a CA as a server's own certificate.
//! Such a certificate may also have an issuer that the bundle lacks. It vouches for others only if
//! it is a CA.

use std::collections::BTreeMap;
use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WebPkiServerVerifier, verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use wheelhouse_pki::certificate_chain::{Issuers, may_sign, path_length};
use wheelhouse_pki::{Usage, pem_blocks};

use crate::certificate_rules::{parse, seconds, usable};
use crate::tls::{TlsError, provider};

/// webpki builds no longer chain, so a greater path length limits nothing.
const MAX_INTERMEDIATES: usize = 6;

#[derive(Debug)]
pub(crate) struct BundleVerifier {
    chains: Arc<WebPkiServerVerifier>,
    bundle: Vec<CertificateDer<'static>>,
    /// In the order of `bundle`.
    anchors: Arc<RootCertStore>,
    /// Only for tenants' servers. webpki builds the chains of hosts and nodes.
    builds_chains_like_go: bool,
}

impl BundleVerifier {
    /// Skips unreadable entries, as Go does.
    pub(crate) fn new(pem: &str) -> Result<Self, TlsError> {
        let mut anchors = RootCertStore::empty();
        let blocks = pem_blocks(pem).into_iter().filter(|block| block.label == "CERTIFICATE" && !block.has_headers);
        let mut bundle: Vec<_> = blocks.map(|block| CertificateDer::from(block.der)).collect();
        bundle.retain(|certificate| anchors.add(certificate.clone()).is_ok());
        if bundle.is_empty() {
            return Err(TlsError::Authority);
        }
        let anchors = Arc::new(anchors);
        let chains = WebPkiServerVerifier::builder_with_provider(Arc::clone(&anchors), provider()).build().map_err(TlsError::Verifier)?;
        Ok(Self { chains, bundle, anchors, builds_chains_like_go: false })
    }

    pub(crate) fn for_tenant(pem: &str) -> Result<Self, TlsError> {
        Ok(Self { builds_chains_like_go: true, ..Self::new(pem)? })
    }

    /// Lets webpki build a chain from only those issuers that Go would use.
    fn verify_chain(&self, leaf: &CertificateDer<'_>, sent: &[CertificateDer<'_>], now: UnixTime) -> Result<(), Error> {
        let parsed = ParsedCertificate::try_from(leaf)?;
        let intermediates: Vec<_> = sent.iter().filter(|der| usable(der, now).is_ok_and(|issuer| may_sign(&issuer))).cloned().collect();
        let chain: Vec<_> = intermediates.iter().chain([leaf]).filter_map(|der| usable(der, now).ok()).collect();
        // The roots, by how many of the intermediates they allow.
        let mut stores = BTreeMap::from([(intermediates.len(), RootCertStore::empty())]);
        for (der, anchor) in self.bundle.iter().zip(&self.anchors.roots) {
            // The name comes first, because the system's bundle is too long to parse for each call.
            if chain.iter().any(|certificate| certificate.issuer().as_raw().ends_with(&anchor.subject))
                && let Some(root) = usable(der, now).ok().filter(may_sign)
            {
                let limit = path_length(&root).filter(|length| *length < intermediates.len().min(MAX_INTERMEDIATES));
                stores.entry(limit.unwrap_or(intermediates.len())).or_insert_with(RootCertStore::empty).roots.push(anchor.clone());
            }
        }
        let algorithms = provider().signature_verification_algorithms.all;
        let mut result = Err(CertificateError::UnknownIssuer.into());
        for (count, roots) in stores {
            result = result.or_else(|_| verify_server_cert_signed_by_trust_anchor(&parsed, &roots, &intermediates[..count], now, algorithms));
        }
        result
    }

    fn has_chain(&self, leaf: &CertificateDer<'_>, sent: &[CertificateDer<'_>], now: UnixTime) -> bool {
        let Ok(leaf) = usable(leaf, now) else { return false };
        let intermediates: Vec<_> = sent.iter().filter_map(|der| parse(der).ok()).collect();
        let mut roots = Vec::new();
        for (der, anchor) in self.bundle.iter().zip(&self.anchors.roots) {
            // The name comes first, because the system's bundle is too long to parse for each call.
            if intermediates.iter().chain([&leaf]).any(|certificate| certificate.issuer().as_raw().ends_with(&anchor.subject)) {
                roots.extend(parse(der).ok());
            }
        }
        let issuers = Issuers { roots: &roots, intermediates: &intermediates, usage: Usage::Server, now: seconds(now) };
        issuers.vouch_for(&leaf)
    }
}

impl ServerCertVerifier for BundleVerifier {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let needs_chain = !self.bundle.iter().any(|trusted| trusted.as_ref() == leaf.as_ref());
        if needs_chain && !self.builds_chains_like_go {
            self.verify_chain(leaf, intermediates, now)?;
        } else if needs_chain && !self.has_chain(leaf, intermediates, now) {
            // webpki names the usual causes in more detail.
            self.chains.verify_server_cert(leaf, intermediates, name, &[], now)?;
            return Err(usable(leaf, now).err().unwrap_or(CertificateError::UnknownIssuer).into());
        }
        for certificate in intermediates {
            parse(certificate)?;
        }
        usable(leaf, now)?;
        verify_server_name(&ParsedCertificate::try_from(leaf)?, name)?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.chains.verify_tls12_signature(message, leaf, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.chains.verify_tls13_signature(message, leaf, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.chains.supported_verify_schemes()
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;
    use std::time::Duration;

    use super::*;
    use crate::tls::certificates;

    fn self_signed() -> String {
        let arguments = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - -days 2 -subj /CN=hook \
                         -addext subjectAltName=DNS:hook.default.svc";
        String::from_utf8(Command::new("openssl").args(arguments.split_whitespace()).output().unwrap().stdout).unwrap()
    }

    #[test]
    fn certificate_in_the_bundle_is_accepted_for_its_name_until_it_expires() {
        let trusted = self_signed();
        let verifier = BundleVerifier::new(&trusted).unwrap();
        let accepts = |pem: &str, name: &str, days: u64| {
            let now = UnixTime::since_unix_epoch(Duration::from_secs(UnixTime::now().as_secs() + days * 86_400));
            verifier.verify_server_cert(&certificates(pem).unwrap()[0], &[], &name.try_into().unwrap(), &[], now).is_ok()
        };
        assert!(accepts(&trusted, "hook.default.svc", 1));
        assert!(!accepts(&trusted, "other.default.svc", 1));
        assert!(!accepts(&trusted, "hook.default.svc", 3));
        assert!(!accepts(&self_signed(), "hook.default.svc", 1));
    }

    #[test]
    fn name_that_is_not_utf8_is_malformed() {
        let mut der = certificates(&self_signed()).unwrap()[0].to_vec();
        assert!(parse(&der).is_ok());
        let at = der.windows(4).position(|bytes| bytes == b"hook").unwrap();
        der[at] = 0xff;
        assert!(parse(&der).is_err());
    }

    /// Certificates that each sign the next. A word with `=` is an extension, any other an argument.
    fn chain(options: &[&str]) -> Vec<String> {
        let folder = tempfile::tempdir().unwrap();
        let issue = |(index, options): (usize, &&str)| {
            let issuer = index.checked_sub(1).map(|issuer| format!("-CA {issuer}.crt -CAkey {issuer}.key")).unwrap_or_default();
            let arguments = format!(
                "req -x509 -config /dev/null -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout {index}.key -out {index}.crt \
                 -subj /CN={index} -addext subjectAltName=DNS:hook {issuer}"
            );
            let options = options.split_whitespace().flat_map(|word| word.contains('=').then_some("-addext").into_iter().chain([word]));
            let output = Command::new("openssl").current_dir(&folder).args(arguments.split_whitespace()).args(options).output().unwrap();
            assert!(output.status.success(), "{output:?}");
            std::fs::read_to_string(folder.path().join(format!("{index}.crt"))).unwrap()
        };
        options.iter().enumerate().map(issue).collect()
    }

    #[test]
    fn issuer_with_the_same_name_and_another_key_is_refused() {
        let [trusted, other] = [(); 2].map(|()| chain(&["basicConstraints=CA:TRUE", ""]));
        let sent = certificates(&other.concat()).unwrap();
        let verifier = BundleVerifier::for_tenant(&trusted[0]).unwrap();
        assert!(verifier.verify_server_cert(&sent[1], &sent[..1], &"hook".try_into().unwrap(), &[], UnixTime::now()).is_err());
    }

    #[test]
    fn only_a_tenants_server_may_be_marked_as_a_ca() {
        for (options, expected) in [("", [true, true]), ("basicConstraints=CA:TRUE", [false, true])] {
            let chain = chain(&["basicConstraints=CA:TRUE", options]);
            let leaf = certificates(&chain[1]).unwrap().remove(0);
            let verifiers = [BundleVerifier::new(&chain[0]).unwrap(), BundleVerifier::for_tenant(&chain[0]).unwrap()];
            let name = ServerName::try_from("hook").unwrap();
            assert_eq!(verifiers.map(|verifier| verifier.verify_server_cert(&leaf, &[], &name, &[], UnixTime::now()).is_ok()), expected);
        }
    }

    #[test]
    fn chains_get_the_verdict_of_go() {
        const CA: &str = "basicConstraints=CA:TRUE";
        const MAPS_POLICY: &str =
            "basicConstraints=CA:TRUE policyConstraints=requireExplicitPolicy:0 certificatePolicies=1.2.3 policyMappings=1.2.3:1.2.4";
        const UNREADABLE: &str =
            "-----BEGIN CERTIFICATE-----\n!\n-----END CERTIFICATE-----\n-----BEGIN CERTIFICATE-----\nYQ==\n-----END CERTIFICATE-----\n";
        // A chain from its root, which of it is in the bundle, and Go 1.26's verdict two days later.
        let cases: &[(&[&str], usize, bool)] = &[
            (&[CA, ""], 0, true),
            (&[CA, ""], 1, true),
            (&[""], 0, true),
            (&[CA, CA, ""], 0, true),
            (&[CA, CA, ""], 1, true),
            (&[CA, "extendedKeyUsage=anyExtendedKeyUsage"], 1, true),
            (&[CA, "extendedKeyUsage=clientAuth"], 1, false),
            (&[CA, "extendedKeyUsage=anyExtendedKeyUsage"], 0, true),
            (&[CA, CA], 0, true),
            (&[CA, "policyConstraints=requireExplicitPolicy:0"], 0, false),
            (&[CA, "policyConstraints=requireExplicitPolicy:0 certificatePolicies=1.2.3"], 0, true),
            (&[CA, "certificatePolicies=1.2.3,1.2.3"], 0, false),
            (&[CA, "-sha1"], 0, false),
            (&[CA, "-sha512"], 0, true),
            (&["basicConstraints=CA:TRUE -pkeyopt ec_paramgen_curve:P-521", "-sha512"], 0, true),
            (&[CA, MAPS_POLICY, "certificatePolicies=1.2.4"], 0, true),
            (&[CA, MAPS_POLICY, "certificatePolicies=1.2.3"], 0, false),
            (&[CA, "-days 1"], 1, false),
            (&[CA, "-set_serial -1"], 0, false),
            (&[CA, "-set_serial -1"], 1, false),
            (&[CA, "1.2.3=critical,ASN1:NULL"], 1, false),
            (&[CA, "keyUsage=DER:05:00"], 1, false),
            (&[CA, "", ""], 1, false),
            (&[CA, "basicConstraints=CA:TRUE keyUsage=digitalSignature", ""], 0, false),
            (&["basicConstraints=CA:TRUE extendedKeyUsage=clientAuth"], 0, false),
            (&["basicConstraints=CA:TRUE extendedKeyUsage=clientAuth", ""], 0, false),
            (&["basicConstraints=CA:TRUE keyUsage=digitalSignature", ""], 0, false),
            (&["basicConstraints=CA:TRUE -days 1", ""], 0, false),
            (&["basicConstraints=CA:TRUE 1.2.3=critical,ASN1:NULL", ""], 0, false),
            (&["basicConstraints=CA:TRUE nameConstraints=critical,permitted;DNS:hook", ""], 0, true),
            (&["basicConstraints=CA:TRUE nameConstraints=critical,permitted;DNS:other", ""], 0, false),
            (&["basicConstraints=CA:TRUE,pathlen:0", ""], 0, true),
            (&["basicConstraints=CA:TRUE,pathlen:0", CA, ""], 0, false),
            (&["basicConstraints=CA:TRUE,pathlen:1", CA, ""], 0, true),
        ];
        let now = UnixTime::since_unix_epoch(Duration::from_secs(UnixTime::now().as_secs() + 2 * 86_400));
        for (options, trusted, expected) in cases {
            let chain = chain(options);
            let verifier = BundleVerifier::for_tenant(&format!("{UNREADABLE}{}", chain[*trusted])).unwrap();
            let sent: Vec<_> = certificates(&chain.concat()).unwrap().into_iter().rev().collect();
            let verify = |name: &str| verifier.verify_server_cert(&sent[0], &sent[1..], &name.try_into().unwrap(), &[], now);
            assert_eq!(verify("hook").is_ok(), *expected, "{options:?} {trusted}: {:?}", verify("hook"));
            assert!(verify("other").is_err());
        }
    }
}
