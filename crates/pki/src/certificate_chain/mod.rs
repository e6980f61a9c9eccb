//! Builds a chain from a client's or a server's certificate to a trusted one, by the rules of Go's `crypto/x509`.
//!
//! webpki's search refuses chains that Go accepts, such as a leaf that is marked as a CA or has the
//! extended key usage `any`, and ignores policies.

mod name_constraints;
mod policies;

use x509_parser::oid_registry::{self as oids, Oid};
use x509_parser::prelude::{X509Certificate, X509Version};

use crate::Usage;
use crate::certificate_form::is_understood;
use crate::verify::is_signed_by;

/// Go's limit. It bounds the search among certificates that sign each other.
const MAX_SIGNATURE_CHECKS: usize = 100;

/// The two names of RSA signatures over SHA-1, which Go refuses.
const SHA1_WITH_RSA: [Oid<'static>; 2] = [oids::OID_PKCS1_SHA1WITHRSA, oids::OID_SHA1_WITH_RSA];

/// The certificates from which a chain may be built, in any order.
pub struct Issuers<'a> {
    pub roots: &'a [X509Certificate<'a>],
    pub intermediates: &'a [X509Certificate<'a>],
    /// What every issuer's extended key usages must allow.
    pub usage: Usage,
    /// Seconds since 1970.
    pub now: i64,
}

impl<'a> Issuers<'a> {
    /// Whether a chain leads from `leaf` to a root. The caller checks the leaf's own form, validity and usage.
    pub fn vouch_for(&self, leaf: &X509Certificate<'a>) -> bool {
        self.complete(&[leaf], &mut 0)
    }

    /// Searches depth first. `chain` starts with the leaf.
    fn complete(&self, chain: &[&X509Certificate<'a>], checks: &mut usize) -> bool {
        let Some((child, below)) = chain.split_last() else { return false };
        let is_issuer = |parent: &X509Certificate<'_>, checks: &mut usize| {
            let is_candidate = child.issuer().as_raw() == parent.subject().as_raw()
                && !chain.iter().any(|known| is_same_entity(known, parent))
                && is_valid_at(parent, self.now)
                && is_understood(parent)
                && may_sign(parent)
                && path_length(parent).is_none_or(|limit| below.len() <= limit);
            *checks += usize::from(is_candidate);
            is_candidate
                && *checks <= MAX_SIGNATURE_CHECKS
                && !SHA1_WITH_RSA.contains(&child.signature_algorithm.algorithm)
                && is_signed_by(child, parent)
                && name_constraints::allow(parent, chain)
        };
        // An imported CA that was meant for servers alone signs the cluster's own client certificates
        // too. Go would refuse them, which here would lock everybody out.
        let is_root_exempt = self.usage == Usage::Client && below.is_empty() && matches!(child.extended_key_usage(), Ok(Some(_)));
        if self.roots.iter().any(|root| (is_root_exempt || allows(root, self.usage)) && is_issuer(root, checks)) && policies::hold(chain) {
            return true;
        }
        self.intermediates
            .iter()
            .any(|next| next.is_ca() && allows(next, self.usage) && is_issuer(next, checks) && self.complete(&[chain, &[next]].concat(), checks))
    }
}

/// Whether `now`, in seconds since 1970, is within its validity.
pub fn is_valid_at(certificate: &X509Certificate<'_>, now: i64) -> bool {
    let validity = certificate.validity();
    (validity.not_before.timestamp()..=validity.not_after.timestamp()).contains(&now)
}

/// Whether its extended key usages allow `usage`. A certificate without them allows all.
pub fn allows(certificate: &X509Certificate<'_>, usage: Usage) -> bool {
    let Ok(extension) = certificate.extended_key_usage() else { return false };
    extension.filter(|listed| !listed.value.any).is_none_or(|listed| match usage {
        Usage::Server => listed.value.server_auth,
        Usage::Client => listed.value.client_auth,
        Usage::Both => listed.value.server_auth && listed.value.client_auth,
    })
}

/// Whether it may sign certificates. Version 1 has no extensions to say so.
pub fn may_sign(certificate: &X509Certificate<'_>) -> bool {
    let has_usage = certificate.key_usage().is_ok_and(|usage| usage.is_none_or(|usage| usage.value.key_cert_sign()));
    has_usage && (certificate.is_ca() || certificate.version() != X509Version::V3)
}

/// How many intermediates may follow it; `None` for any number.
pub fn path_length(certificate: &X509Certificate<'_>) -> Option<usize> {
    certificate.basic_constraints().ok()??.value.path_len_constraint?.try_into().ok()
}

/// Go uses a subject with the same key and alternative names only once in a chain.
fn is_same_entity(one: &X509Certificate<'_>, other: &X509Certificate<'_>) -> bool {
    fn raw_names<'a>(certificate: &X509Certificate<'a>) -> Option<&'a [u8]> {
        certificate.get_extension_unique(&oids::OID_X509_EXT_SUBJECT_ALT_NAME).ok().flatten().map(|extension| extension.value)
    }
    one.subject().as_raw() == other.subject().as_raw() && one.public_key().raw == other.public_key().raw && raw_names(one) == raw_names(other)
}
