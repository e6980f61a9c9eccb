//! Validates the spec of a PodCertificateRequest.

use wheelhouse_meta::validation::dns1123_subdomain;
use wheelhouse_pki::{StubRequestError, check_stub_request};

use super::PodCertificateRequestSpec;
use crate::certificates::names::{self, MIN_EXPIRATION_SECONDS};
use crate::prelude::*;

const MAX_UID_BYTES: usize = 128;
const MAX_REQUEST_BYTES: usize = 10 * 1024;

pub fn spec(spec: &PodCertificateRequestSpec) -> ErrorList {
    let mut errors = ErrorList::new();
    let path = Path::new("spec");
    names::signer_name(&spec.signer_name, &path.child("signerName"), &mut errors);
    if let Some(annotations) = &spec.unverified_user_annotations {
        names::user_annotations(annotations, &path.child("unverifiedUserAnnotations"), &mut errors);
    }
    let references = [
        ("podName", &spec.pod_name, "podUID", &spec.pod_uid),
        ("serviceAccountName", &spec.service_account_name, "serviceAccountUID", &spec.service_account_uid),
        ("nodeName", &spec.node_name, "nodeUID", &spec.node_uid),
    ];
    for (name_field, name, uid_field, uid) in references {
        validation::texts(dns1123_subdomain(name), name, &path.child(name_field), &mut errors);
        if uid.is_empty() {
            errors.push(FieldError::invalid(&path.child(uid_field), uid, "must not be empty"));
        } else if uid.len() > MAX_UID_BYTES {
            errors.push(FieldError::too_long(&path.child(uid_field), MAX_UID_BYTES));
        }
    }
    let longest = names::max_expiration_seconds(&spec.signer_name);
    match spec.max_expiration_seconds {
        None => errors.push(FieldError::required(&path.child("maxExpirationSeconds"), "must be set")),
        Some(seconds) if (MIN_EXPIRATION_SECONDS..=longest).contains(&seconds) => {}
        Some(seconds) => {
            let why = format!("must be in the range [{MIN_EXPIRATION_SECONDS}, {longest}]");
            errors.push(FieldError::invalid(&path.child("maxExpirationSeconds"), seconds, why));
        }
    }
    errors.extend(public_key(spec).err());
    errors
}

pub fn unchanged(new: &PodCertificateRequestSpec, old: &PodCertificateRequestSpec) -> ErrorList {
    let comparable = |spec: &PodCertificateRequestSpec| PodCertificateRequestSpec {
        unverified_user_annotations: spec.unverified_user_annotations.clone().filter(|annotations| !annotations.is_empty()),
        ..spec.clone()
    };
    (comparable(new) != comparable(old)).then(|| FieldError::immutable(&Path::new("spec"), BadValue::typed(new))).into_iter().collect()
}

/// The SubjectPublicKeyInfo that the certificate is requested for.
pub fn public_key(spec: &PodCertificateRequestSpec) -> Result<Vec<u8>, FieldError> {
    let path = Path::new("spec.stubPKCS10Request");
    let request = &spec.stub_pkcs10_request.0;
    if request.is_empty() {
        return Err(FieldError::required(&path, ""));
    }
    if request.len() > MAX_REQUEST_BYTES {
        return Err(FieldError::too_long(&path, MAX_REQUEST_BYTES));
    }
    check_stub_request(request).map_err(|error| {
        let shown = match error {
            StubRequestError::SmallCurve => "curve P-224".into(),
            StubRequestError::ModulusSize { bits } => format!("{bits}-bit modulus").into(),
            _ => BadValue::Omitted,
        };
        FieldError::invalid(&path, shown, error.to_string())
    })
}
