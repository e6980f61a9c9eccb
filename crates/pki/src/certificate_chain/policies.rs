//! Certificate policies (RFC 5280, 6.1).
//!
//! kube-apiserver asks for no particular policy. So it only matters whether any policy holds from
//! the root down to the leaf, and the deepest level of the RFC's tree is enough to tell.

use std::collections::BTreeSet;

use x509_parser::prelude::{ParsedExtension, X509Certificate};

/// The OID 2.5.29.32.0.
const ANY_POLICY: &[u8] = &[0x55, 0x1d, 0x20, 0x00];

/// Whether the chain has a policy or needs none. It starts with the leaf, and lacks the root.
pub(super) fn hold(chain: &[&X509Certificate<'_>]) -> bool {
    let mut expected = BTreeSet::from([ANY_POLICY]);
    let mut all_have_policies = true;
    // How many more certificates may lack a policy, map policies, and use `anyPolicy`.
    let [mut may_lack, mut may_map, mut may_use_any] = [u32::MAX; 3];
    for (height, certificate) in chain.iter().enumerate().rev() {
        let own = Extensions::of(certificate);
        let is_self_issued_ca = height > 0 && certificate.subject().as_raw() == certificate.issuer().as_raw();
        let is_open = expected.contains(ANY_POLICY);
        let mut valid = own.policies.clone();
        valid.retain(|policy| *policy != ANY_POLICY && (is_open || expected.contains(policy)));
        if own.policies.contains(ANY_POLICY) && (may_use_any > 0 || is_self_issued_ca) {
            valid.append(&mut expected);
        }
        all_have_policies &= !own.policies.is_empty();
        expected.clone_from(&valid);
        if height > 0 && all_have_policies {
            for (from, _) in &own.mappings {
                expected.remove(from);
            }
            if may_map > 0 {
                if own.mappings.iter().any(|(from, to)| *from == ANY_POLICY || *to == ANY_POLICY) {
                    return false;
                }
                expected.extend(own.mappings.iter().filter(|(from, _)| valid.contains(from)).map(|(_, to)| *to));
            }
        }
        let count_down = |left: u32, limit: Option<u32>| left.saturating_sub(u32::from(!is_self_issued_ca)).min(limit.unwrap_or(u32::MAX));
        may_lack = count_down(may_lack, own.require_explicit);
        may_map = count_down(may_map, own.inhibit_mapping);
        may_use_any = count_down(may_use_any, own.inhibit_any);
    }
    may_lack > 0 || !expected.is_empty()
}

/// What one certificate says about policies.
#[derive(Default)]
struct Extensions<'a> {
    policies: BTreeSet<&'a [u8]>,
    /// From the issuer's policy to the subject's.
    mappings: Vec<(&'a [u8], &'a [u8])>,
    require_explicit: Option<u32>,
    inhibit_mapping: Option<u32>,
    inhibit_any: Option<u32>,
}

impl<'a> Extensions<'a> {
    fn of(certificate: &'a X509Certificate<'_>) -> Self {
        let mut own = Self::default();
        for extension in certificate.extensions() {
            match extension.parsed_extension() {
                ParsedExtension::CertificatePolicies(list) => own.policies = list.iter().map(|policy| policy.policy_id.as_bytes()).collect(),
                ParsedExtension::PolicyMappings(list) => {
                    own.mappings =
                        list.mappings.iter().map(|pair| (pair.issuer_domain_policy.as_bytes(), pair.subject_domain_policy.as_bytes())).collect();
                }
                ParsedExtension::PolicyConstraints(limits) => {
                    own.require_explicit = limits.require_explicit_policy;
                    own.inhibit_mapping = limits.inhibit_policy_mapping;
                }
                ParsedExtension::InhibitAnyPolicy(limit) => own.inhibit_any = Some(limit.skip_certs),
                _ => {}
            }
        }
        own
    }
}
