//! What Go's `crypto/x509` requires of a single certificate. `x509-parser` is more lenient.

use std::collections::BTreeSet;

use x509_parser::asn1_rs::Any;
use x509_parser::prelude::{FromDer, GeneralName, NameConstraints, ParsedExtension, X509Certificate, X509Extension, X509Version};

pub use crate::certificate_names::{can_be_constrained, is_valid_subject};
use crate::certificate_names::{is_known, is_valid_constraint, is_valid_name};

/// The DER tag.
const SEQUENCE: u8 = 0x30;

/// Parses a certificate if Go can. The issuer's name is checked as the next certificate's subject.
pub fn parse(der: &[u8]) -> Option<X509Certificate<'_>> {
    let (rest, certificate) = X509Certificate::from_der(der).ok()?;
    let is_valid = rest.is_empty()
        && certificate.raw_serial().first().is_some_and(|byte| *byte < 0x80)
        && certificate.signature_algorithm == certificate.tbs_certificate.signature
        && (certificate.version() == X509Version::V3 || (certificate.version().0 < 2 && certificate.extensions().is_empty()))
        && is_valid_subject(certificate.subject())
        && certificate.extensions().iter().all(is_well_formed);
    is_valid.then_some(certificate)
}

/// Whether no extension is repeated, and Go knows all the critical ones.
pub fn is_understood(certificate: &X509Certificate<'_>) -> bool {
    certificate.extensions_map().is_ok()
        && certificate.extensions().iter().filter(|extension| extension.critical).all(|extension| match extension.parsed_extension() {
            ParsedExtension::NameConstraints(constraints) => subtrees(constraints).into_iter().all(is_known),
            ParsedExtension::SubjectAlternativeName(names) => names.general_names.iter().any(is_known),
            ParsedExtension::KeyUsage(_)
            | ParsedExtension::ExtendedKeyUsage(_)
            | ParsedExtension::BasicConstraints(_)
            | ParsedExtension::CRLDistributionPoints(_)
            | ParsedExtension::CertificatePolicies(_)
            | ParsedExtension::PolicyConstraints(_)
            | ParsedExtension::PolicyMappings(_)
            | ParsedExtension::InhibitAnyPolicy(_) => true,
            _ => false,
        })
}

fn is_well_formed(extension: &X509Extension<'_>) -> bool {
    let parsed = extension.parsed_extension();
    let is_readable = match extension.oid.as_bytes() {
        // The extensions that Go reads: some below 2.5.29, and the authority information access.
        [0x55, 0x1d, 14 | 15 | 54] => parsed.error().is_none(),
        [0x55, 0x1d, 17 | 19 | 30..=33 | 35..=37] | [0x2b, 6, 1, 5, 5, 7, 1, 1] => {
            parsed.error().is_none() && extension.value.starts_with(&[SEQUENCE])
        }
        _ => true,
    };
    let has_valid_content = match parsed {
        ParsedExtension::SubjectAlternativeName(names) => names.general_names.iter().all(is_valid_name),
        ParsedExtension::NameConstraints(constraints) => {
            // The parser silently drops a list that it cannot read.
            let lists = constraints.permitted_subtrees.iter().chain(&constraints.excluded_subtrees).count();
            lists > 0 && count_elements(extension.value) == Some(lists) && subtrees(constraints).into_iter().all(is_valid_constraint)
        }
        ParsedExtension::CertificatePolicies(policies) => {
            let distinct: BTreeSet<&[u8]> = policies.iter().map(|policy| policy.policy_id.as_bytes()).collect();
            count_elements(extension.value) == Some(distinct.len())
        }
        // DER has one spelling of true.
        ParsedExtension::BasicConstraints(_) => !matches!(extension.value, [SEQUENCE, _, 1, 1, 1..=0xfe, ..]),
        _ => true,
    };
    is_readable && has_valid_content
}

fn subtrees<'a, 'der>(constraints: &'a NameConstraints<'der>) -> Vec<&'a GeneralName<'der>> {
    constraints.permitted_subtrees.iter().chain(&constraints.excluded_subtrees).flatten().map(|subtree| &subtree.base).collect()
}

fn count_elements(sequence: &[u8]) -> Option<usize> {
    let mut rest = Any::from_der(sequence).ok()?.1.data;
    let mut count = 0;
    while !rest.is_empty() {
        rest = Any::from_der(rest).ok()?.0;
        count += 1;
    }
    Some(count)
}
