//! What the `clusterTrustBundle` and `podCertificate` sources of a projected volume ask for (KEP-3257, KEP-4317).

use k8s_openapi::api::core::v1::{ClusterTrustBundleProjection, PodCertificateProjection};

use crate::certificates::names;
use crate::prelude::*;

const KEY_TYPES: &[&str] = &["RSA3072", "RSA4096", "ECDSAP256", "ECDSAP384", "ECDSAP521", "ED25519"];

/// Bundles are chosen by name, or by signer and labels.
pub fn trust_bundle(source: &ClusterTrustBundleProjection, path: &Path<'_>, errors: &mut ErrorList) {
    match (&source.name, &source.signer_name) {
        (Some(_), Some(_)) => {
            let shown = validation::untagged(source, "io.k8s.api.core.v1.ClusterTrustBundleProjection");
            errors.push(FieldError::invalid(path, shown, "only one of name and signerName may be used"));
        }
        (Some(name), None) => {
            let here = path.child("name");
            if name.is_empty() {
                errors.push(FieldError::required(&here, "must be a valid object name"));
            }
            let signer = name.rsplit_once(':').map(|(signer, _)| signer.replace(':', "/")).unwrap_or_default();
            for why in names::trust_bundle_name(&signer, name, false) {
                errors.push(FieldError::invalid(&here, name, format!("not a valid clustertrustbundlename: {why}")));
            }
            if let Some(selector) = &source.label_selector {
                let shown = validation::ordered(selector, "io.k8s.apimachinery.pkg.apis.meta.v1.LabelSelector");
                errors.push(FieldError::invalid(&path.child("labelSelector"), shown, "labelSelector must be unset if name is specified"));
            }
        }
        (None, Some(signer)) => {
            let here = path.child("signerName");
            if signer.is_empty() {
                errors.push(FieldError::required(&here, "must be a valid signer name"));
            }
            names::signer_name(signer, &here, errors);
            if let Some(selector) = &source.label_selector {
                validation::label_selector(selector, &path.child("labelSelector"), errors);
            }
        }
        (None, None) => errors.push(FieldError::required(path, "either name or signerName must be specified")),
    }
}

/// All but the files, which must not clash with those of the other sources.
pub fn pod_certificate(source: &PodCertificateProjection, path: &Path<'_>, errors: &mut ErrorList) {
    names::signer_name(&source.signer_name, &path.child("signerName"), errors);
    if let Some(annotations) = &source.user_annotations {
        names::user_annotations(annotations, &path.child("userAnnotations"), errors);
    }
    validation::supported(&source.key_type, KEY_TYPES, &path.child("keyType"), errors);
    let (least, most) = (names::MIN_EXPIRATION_SECONDS, names::max_expiration_seconds(&source.signer_name));
    if let Some(seconds) = source.max_expiration_seconds.filter(|seconds| !(least..=most).contains(seconds)) {
        let bound = if seconds < least { format!(">= {least}") } else { format!("<= {most}") };
        errors.push(FieldError::invalid(&path.child("maxExpirationSeconds"), seconds, format!("if provided, maxExpirationSeconds must be {bound}")));
    }
}
