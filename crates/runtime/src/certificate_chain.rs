//! Builds a chain from a server's certificate to a trusted one, by the rules of Go's `crypto/x509`.
//!
//! webpki's search refuses chains that Go accepts, such as a leaf that is marked as a CA or has the
//! extended key usage `any`, and ignores policies. It still judges name constraints.

use rustls::RootCertStore;
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::ParsedCertificate;
use wheelhouse_pki::certificate_form::can_be_constrained;
use x509_parser::asn1_rs::Any;
use x509_parser::prelude::{FromDer, ParsedExtension, X509Certificate};

use crate::certificate_rules::path_length;
use crate::tls::provider;

/// Go's limit. It bounds the search among certificates that sign each other.
const MAX_SIGNATURE_CHECKS: usize = 100;

/// The OID 2.5.29.32.0.
const ANY_POLICY: &[u8] = &[0x55, 0x1d, 0x20, 0x00];

/// The certificates that are valid at `now` and may sign others.
pub(crate) struct Issuers<'a> {
    pub(crate) roots: Vec<X509Certificate<'a>>,
    pub(crate) intermediates: Vec<X509Certificate<'a>>,
    pub(crate) now: UnixTime,
}

impl<'a> Issuers<'a> {
    pub(crate) fn vouch_for(&self, leaf: &X509Certificate<'a>) -> bool {
        self.complete(&[leaf], &mut 0)
    }

    /// Searches depth first. `chain` starts with the leaf.
    fn complete(&self, chain: &[&X509Certificate<'a>], checks: &mut usize) -> bool {
        let Some(child) = chain.last() else { return false };
        for (index, issuer) in self.roots.iter().chain(&self.intermediates).enumerate() {
            let subject = issuer.subject().as_raw();
            let is_repeated = chain.iter().any(|other| {
                other.subject().as_raw() == subject && other.public_key().raw == issuer.public_key().raw && raw_names(other) == raw_names(issuer)
            });
            if subject != child.issuer().as_raw() || is_repeated || path_length(issuer).is_some_and(|limit| chain.len() - 1 > limit) {
                continue;
            }
            *checks += 1;
            if *checks > MAX_SIGNATURE_CHECKS {
                return false;
            }
            if !is_signed_by(child, issuer) {
                continue;
            }
            let is_complete = if index < self.roots.len() {
                // webpki checks signatures again, so only a few whole chains are judged.
                *checks += MAX_SIGNATURE_CHECKS / 4;
                meets_policies(chain) && meets_name_constraints(chain, issuer, self.now)
            } else {
                let longer: Vec<_> = chain.iter().copied().chain([issuer]).collect();
                self.complete(&longer, checks)
            };
            if is_complete {
                return true;
            }
        }
        false
    }
}

fn raw_names<'a>(certificate: &X509Certificate<'a>) -> Option<&'a [u8]> {
    let mut extensions = certificate.extensions().iter();
    extensions.find(|extension| matches!(extension.parsed_extension(), ParsedExtension::SubjectAlternativeName(_))).map(|names| names.value)
}

fn is_signed_by(child: &X509Certificate<'_>, issuer: &X509Certificate<'_>) -> bool {
    let Some([key_type, [0, key @ ..]]) = elements::<2>(issuer.public_key().raw) else { return false };
    let Some([_, signature_type, [0, signature @ ..]]) = elements::<3>(child.as_raw()) else { return false };
    let algorithms = provider().signature_verification_algorithms.all;
    algorithms.iter().any(|algorithm| {
        *algorithm.public_key_alg_id() == *key_type
            && *algorithm.signature_alg_id() == *signature_type
            && algorithm.verify_signature(key, child.tbs_certificate.as_ref(), signature).is_ok()
    })
}

/// The contents of a DER sequence's elements. A bit string starts with its number of unused bits.
fn elements<const N: usize>(der: &[u8]) -> Option<[&[u8]; N]> {
    let mut rest = Any::from_der(der).ok()?.1.data;
    let mut contents = [rest; N];
    for content in &mut contents {
        let (after, element) = Any::from_der(rest).ok()?;
        *content = element.data;
        rest = after;
    }
    rest.is_empty().then_some(contents)
}

/// Where a certificate requires an explicit policy, all below the root must name the same one. Go
/// also follows mappings and `anyPolicy`.
fn meets_policies(chain: &[&X509Certificate<'_>]) -> bool {
    let mut is_required = false;
    let mut mapped: Vec<&[u8]> = Vec::new();
    let mut named: Vec<&[u8]> = Vec::new();
    for (below, certificate) in (0_u32..).zip(chain) {
        for extension in certificate.extensions() {
            match extension.parsed_extension() {
                ParsedExtension::PolicyConstraints(limits) => is_required |= limits.require_explicit_policy.is_some_and(|skipped| skipped <= below),
                ParsedExtension::PolicyMappings(list) if below > 0 => {
                    mapped
                        .extend(list.mappings.iter().flat_map(|pair| [pair.issuer_domain_policy.as_bytes(), pair.subject_domain_policy.as_bytes()]));
                }
                ParsedExtension::CertificatePolicies(policies) => named.extend(policies.iter().map(|policy| policy.policy_id.as_bytes())),
                _ => {}
            }
        }
    }
    // A valid certificate names each policy once.
    named.sort_unstable();
    let has_common_policy = named.chunk_by(|a, b| a == b).any(|same| same.len() == chain.len() && same[0] != ANY_POLICY);
    (named.is_empty() || !mapped.contains(&ANY_POLICY)) && (!is_required || (mapped.is_empty() && has_common_policy))
}

fn meets_name_constraints(chain: &[&X509Certificate<'_>], root: &X509Certificate<'_>, now: UnixTime) -> bool {
    let is_free = |issuer: &X509Certificate<'_>| matches!(issuer.name_constraints(), Ok(None));
    if is_free(root) && chain[1..].iter().all(|issuer| is_free(issuer)) {
        return true;
    }
    let mut names = chain.iter().filter_map(|certificate| certificate.subject_alternative_name().ok().flatten());
    let sent: Vec<_> = chain.iter().map(|certificate| CertificateDer::from(certificate.as_raw())).collect();
    let Ok(leaf) = ParsedCertificate::try_from(&sent[0]) else { return false };
    let algorithms = provider().signature_verification_algorithms.all;
    let mut roots = RootCertStore::empty();
    names.all(|names| names.value.general_names.iter().all(can_be_constrained))
        && roots.add(CertificateDer::from(root.as_raw())).is_ok()
        && verify_server_cert_signed_by_trust_anchor(&leaf, &roots, &sent[1..], now, algorithms).is_ok()
}
