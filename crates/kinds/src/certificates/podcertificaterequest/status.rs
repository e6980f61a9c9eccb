//! Validates a signer's answer to a PodCertificateRequest.
//!
//! The checks run in stages, as in kube-apiserver, and a stage with errors is the last.

use std::time::Duration;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use wheelhouse_pki::{AltName, CertificateInfo, PemBlock, Validity, email_addresses, pem_blocks};

use super::{DENIED, FAILED, ISSUED, PodCertificateRequest, PodCertificateRequestSpec, PodCertificateRequestStatus, validate};
use crate::conditions;
use crate::prelude::*;
use crate::time::timestamp;

const MAX_CHAIN_BYTES: usize = 100 * 1024;
/// How far from the server's time a new certificate may begin.
const CLOCK_SKEW: Duration = Duration::from_secs(5 * 60);
const MIN_LIFETIME: Duration = Duration::from_secs(60 * 60);
/// The least distance of `beginRefreshAt` from both ends of the lifetime.
const REFRESH_MARGIN: Duration = Duration::from_secs(10 * 60);

const CHAIN: &str = "status.certificateChain";

pub fn validate(new: &PodCertificateRequest, old: &PodCertificateRequest, now: Timestamp) -> ErrorList {
    let (status, before) = (comparable(new), comparable(old));
    let errors = condition_errors(items(&status.conditions));
    if !errors.is_empty() {
        return errors;
    }
    let (allowed, why) = match (old.outcome(), new.outcome()) {
        (Some(_), _) => (before, "immutable after PodCertificateRequest is issued, denied, or failed"),
        (None, None) => (before, r#"status is immutable unless transitioning to "Issued", "Denied", or "Failed""#),
        (None, Some(outcome)) if outcome.type_ == ISSUED => return issued(&status, &old.spec, now).err().unwrap_or_default().into(),
        (None, Some(_)) => (
            PodCertificateRequestStatus { conditions: status.conditions.clone(), ..PodCertificateRequestStatus::default() },
            "non-condition status fields must be empty when denying or failing the PodCertificateRequest",
        ),
    };
    (status != allowed).then(|| FieldError::invalid(&Path::new("status"), BadValue::Omitted, why)).into_iter().collect()
}

/// The status with empty fields unset.
fn comparable(request: &PodCertificateRequest) -> PodCertificateRequestStatus {
    let mut status = request.status.clone().unwrap_or_default();
    status.conditions.take_if(|conditions| conditions.is_empty());
    status.certificate_chain.take_if(|chain| chain.is_empty());
    status
}

fn condition_errors(all: &[Condition]) -> ErrorList {
    let mut errors = ErrorList::new();
    let mut is_decided = false;
    for (at, condition) in all.iter().enumerate() {
        // kube-apiserver writes the index as a field.
        let place = format!("status.conditions.[{at}]");
        let path = Path::new(&place);
        if !matches!(condition.type_.as_str(), ISSUED | DENIED | FAILED) {
            errors.push(FieldError::not_supported(&path.child("type"), &condition.type_, &[ISSUED, DENIED, FAILED]));
            continue;
        }
        if is_decided {
            let why = r#"There may be at most one condition with type "Issued", "Denied", or "Failed""#;
            errors.push(FieldError::invalid(&path.child("type"), &condition.type_, why));
        }
        is_decided = true;
        validation::supported(&condition.status, &["True"], &path.child("status"), &mut errors);
    }
    conditions::validate(all, &Path::new("status.conditions"), &mut errors);
    errors
}

fn issued(status: &PodCertificateRequestStatus, spec: &PodCertificateRequestSpec, now: Timestamp) -> Result<(), Vec<FieldError>> {
    let chain = text(&status.certificate_chain);
    if chain.len() > MAX_CHAIN_BYTES {
        return Err(vec![FieldError::too_long(&Path::new(CHAIN), MAX_CHAIN_BYTES)]);
    }
    let refuse = |why: &str| vec![FieldError::invalid(&Path::new(CHAIN), chain, why)];
    let parse = |block: &PemBlock<'_>, role: &str| {
        if block.label != "CERTIFICATE" {
            return Err(refuse("issued certificate chain must consist entirely of CERTIFICATE PEM blocks"));
        }
        CertificateInfo::parse(&block.der).map_err(|_| refuse(&format!("{role} certificate does not parse as valid X.509")))
    };
    let blocks = pem_blocks(chain);
    let (first, intermediates) = blocks.split_first().ok_or_else(|| refuse("issued certificate chain must contain at least one certificate"))?;
    let leaf = parse(first, "leaf")?;
    let mut errors = name_errors(&leaf, &first.der);
    if validate::public_key(spec).map_err(|error| vec![error])? != leaf.public_key_der {
        errors.extend(refuse("leaf certificate was not issued to the requested public key"));
        return Err(errors);
    }
    let consistent = "must be present and consistent with the issued certificate";
    let times = [
        ("status.notBefore", &status.not_before, consistent),
        ("status.notAfter", &status.not_after, consistent),
        ("status.beginRefreshAt", &status.begin_refresh_at, "must be present and in the range [notbefore+10min, notafter-10min]"),
    ];
    errors.extend(times.iter().filter(|(_, time, _)| time.is_none()).map(|(path, _, why)| FieldError::required(&Path::new(path), *why)));
    if !errors.is_empty() {
        return Err(errors);
    }
    if let Some(error) = time_error(status, leaf.validity, spec.max_expiration_seconds.unwrap_or_default(), now) {
        return Err(vec![error]);
    }
    intermediates.iter().try_for_each(|block| parse(block, "intermediate").map(drop))
}

fn name_errors(leaf: &CertificateInfo, der: &[u8]) -> Vec<FieldError> {
    let mut errors = Vec::new();
    for name in &leaf.alt_names {
        let AltName::Dns(name) = name else { continue };
        let problems = [
            (name.is_empty(), "leaf certificate should not contain empty DNSName"),
            (name.contains(".."), "leaf certificate's DNSName should not contain '..'"),
            (name.starts_with('.') || name.ends_with('.'), "leaf certificate's DNSName should not start or end with '.'"),
        ];
        errors.extend(problems.into_iter().filter(|(found, _)| *found).map(|(_, why)| FieldError::invalid(&Path::new(CHAIN), name, why)));
    }
    for address in email_addresses(der).into_iter().filter(|address| !is_email_address(address)) {
        errors.push(FieldError::invalid(&Path::new(CHAIN), address, "leaf certificate should not contain invalid EmailAddress"));
    }
    errors
}

/// RFC 5322's `addr-spec`, without comments and domain literals.
fn is_email_address(address: &str) -> bool {
    let is_atom = |atom: &str| !atom.is_empty() && atom.chars().all(|c| c > ' ' && !"()<>[]:;@\\,\"\x7f".contains(c));
    let is_dot_atom = |part: &str| part.split('.').all(is_atom);
    let is_quoted = |part: &str| part.len() > 2 && part.starts_with('"') && part.ends_with('"');
    address.rsplit_once('@').is_some_and(|(local, domain)| (is_dot_atom(local) || is_quoted(local)) && is_dot_atom(domain))
}

/// The first disagreement between the status' three times, the leaf's, the request and the clock.
fn time_error(status: &PodCertificateRequestStatus, leaf: Validity, max_seconds: i32, now: Timestamp) -> Option<FieldError> {
    let (not_before, not_after, refresh) = (status.not_before.as_ref()?, status.not_after.as_ref()?, status.begin_refresh_at.as_ref()?);
    let refuse = |path: &str, time: &Time, why: &str| Some(FieldError::invalid(&Path::new(path), validation::shown_time(Some(time)), why));
    if timestamp(not_before) != leaf.not_before {
        return refuse("status.notBefore", not_before, "must be set to the NotBefore time encoded in the leaf certificate");
    }
    if leaf.not_before.plus(CLOCK_SKEW) <= now || now.plus(CLOCK_SKEW) <= leaf.not_before {
        return refuse("status.notBefore", not_before, "must be set to within 5 minutes of kube-apiserver's current time");
    }
    if timestamp(not_after) != leaf.not_after {
        return refuse("status.notAfter", not_after, "must be set to the NotAfter time encoded in the leaf certificate");
    }
    let seconds = leaf.not_after.as_secs() - leaf.not_before.as_secs();
    // Go shows a duration in nanoseconds.
    let refuse_lifetime = |why: &str| Some(FieldError::invalid(&Path::new(CHAIN), seconds.saturating_mul(1_000_000_000), why));
    if leaf.not_after < leaf.not_before.plus(MIN_LIFETIME) {
        return refuse_lifetime("leaf certificate lifetime must be >= 1 hour");
    }
    if seconds > i64::from(max_seconds) {
        return refuse_lifetime(&format!("leaf certificate lifetime must be <= spec.maxExpirationSeconds ({max_seconds})"));
    }
    if timestamp(refresh) < leaf.not_before.plus(REFRESH_MARGIN) {
        return refuse("status.beginRefreshAt", refresh, "must be at least 10 minutes after status.notBefore");
    }
    if timestamp(refresh).plus(REFRESH_MARGIN) > leaf.not_after {
        return refuse("status.beginRefreshAt", refresh, "must be at least 10 minutes before status.notAfter");
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_email_address_needs_a_local_part_and_a_domain() {
        for valid in ["a@example.com", "a.b+c@d", "\"a b\"@example.com"] {
            assert!(is_email_address(valid), "{valid}");
        }
        for invalid in ["", "a", "a@", "@b", "a b@c", "a..b@c", "a@b@c"] {
            assert!(!is_email_address(invalid), "{invalid}");
        }
    }
}
