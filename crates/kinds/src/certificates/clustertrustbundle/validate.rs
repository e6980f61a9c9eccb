//! Validates a ClusterTrustBundle: its name fits its signer, and it holds distinct CA certificates.

use std::collections::BTreeMap;

use wheelhouse_pki::{CertificateInfo, PemBlock, pem_blocks};

use super::ClusterTrustBundle;
use crate::certificates::names;
use crate::prelude::*;

const MAX_BYTES: usize = 1024 * 1024;

/// `old` is the stored bundle of an update.
pub fn bundle(new: &ClusterTrustBundle, old: Option<&ClusterTrustBundle>) -> ErrorList {
    let mut errors = ErrorList::new();
    let signer = text(&new.spec.signer_name);
    for (path, name, is_prefix) in [("metadata.generateName", &new.metadata.generate_name, true), ("metadata.name", &new.metadata.name, false)] {
        if let Some(name) = name.as_deref().filter(|name| !name.is_empty()) {
            validation::texts(names::trust_bundle_name(signer, name, is_prefix), name, &Path::new(path), &mut errors);
        }
    }
    let signer_path = Path::new("spec.signerName");
    if !signer.is_empty() {
        names::signer_name(signer, &signer_path, &mut errors);
    }
    if old.is_none_or(|old| old.spec.trust_bundle != new.spec.trust_bundle) {
        anchors(&new.spec.trust_bundle, &mut errors);
    }
    if old.is_some_and(|old| text(&old.spec.signer_name) != signer) {
        errors.push(FieldError::immutable(&signer_path, signer));
    }
    errors
}

fn anchors(pem: &str, errors: &mut ErrorList) {
    let path = Path::new("spec.trustBundle");
    if pem.len() > MAX_BYTES {
        errors.push(FieldError::too_long(&path, MAX_BYTES));
        return;
    }
    let blocks = pem_blocks(pem);
    let mut problems: Vec<String> = blocks.iter().enumerate().filter_map(|(at, block)| Some(format!("entry {at} {}", problem(block)?))).collect();
    if blocks.is_empty() {
        problems.push("at least one trust anchor must be provided".to_owned());
    } else if problems.is_empty() {
        problems = duplicates(&blocks);
    }
    validation::texts(problems, "<value omitted>", &path, errors);
}

fn problem(block: &PemBlock<'_>) -> Option<String> {
    if block.label != "CERTIFICATE" {
        return Some(format!("has bad block type: {}", block.label));
    }
    if block.has_headers {
        return Some("has PEM block headers".to_owned());
    }
    match CertificateInfo::parse(&block.der) {
        Ok(certificate) => (!certificate.is_ca).then(|| "does not have the CA bit set".to_owned()),
        Err(_) => Some("does not parse as X.509".to_owned()),
    }
}

fn duplicates(blocks: &[PemBlock<'_>]) -> Vec<String> {
    let mut places: BTreeMap<&[u8], Vec<String>> = BTreeMap::new();
    for (at, block) in blocks.iter().enumerate() {
        places.entry(block.der.as_slice()).or_default().push(at.to_string());
    }
    places.values().filter(|indices| indices.len() > 1).map(|indices| format!("duplicate trust anchor (indices [{}])", indices.join(" "))).collect()
}
