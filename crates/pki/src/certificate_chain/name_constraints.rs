//! Name constraints (RFC 5280, 4.2.1.10), as Go's `crypto/x509` applies them.
//!
//! They bind alternative names and never the subject, so they do not limit users or groups. webpki
//! cannot judge them for us: it refuses every constrained URI and email address.

use std::net::Ipv4Addr;

use x509_parser::prelude::{GeneralName, NameConstraints, X509Certificate};

use crate::certificate_form::can_be_constrained;

/// Bounds the work for one CA, since the peer chooses the names and may choose the constraints.
const MAX_COMPARISONS: usize = 50_000;

/// Whether `issuer` allows all names of the certificates below it.
pub(super) fn allow(issuer: &X509Certificate<'_>, below: &[&X509Certificate<'_>]) -> bool {
    let extensions = below.iter().filter_map(|certificate| certificate.subject_alternative_name().ok().flatten());
    let names: Vec<&GeneralName<'_>> = extensions.flat_map(|extension| extension.value.general_names.iter()).collect();
    let constraints = match issuer.name_constraints() {
        Ok(Some(extension)) => extension.value,
        Ok(None) => return true,
        Err(_) => return names.is_empty(),
    };
    let subtrees: usize = constraints.permitted_subtrees.iter().chain(&constraints.excluded_subtrees).map(Vec::len).sum();
    names.len() * subtrees <= MAX_COMPARISONS && names.into_iter().all(|name| is_allowed(name, constraints))
}

fn is_allowed(name: &GeneralName<'_>, constraints: &NameConstraints<'_>) -> bool {
    let domain = match name {
        GeneralName::DNSName(domain) => Some(*domain),
        GeneralName::RFC822Name(address) => address.split_once('@').map(|(_, domain)| domain),
        GeneralName::URI(uri) => uri_domain(uri),
        _ => Some(""),
    };
    let Some(domain) = domain.filter(|_| can_be_constrained(name)) else { return false };
    let permitted = constraints.permitted_subtrees.iter().flatten().filter_map(|subtree| covers(&subtree.base, name, domain, is_within));
    let mut excluded = constraints.excluded_subtrees.iter().flatten().filter_map(|subtree| covers(&subtree.base, name, domain, overlaps));
    // Without a permitted subtree of its type, a name is permitted.
    permitted.max() != Some(false) && !excluded.any(|is_covered| is_covered)
}

/// Whether `subtree` has `name`, whose domain is `domain`. `None` if it does not apply to that type.
fn covers(subtree: &GeneralName<'_>, name: &GeneralName<'_>, domain: &str, compare: fn(&str, &str) -> bool) -> Option<bool> {
    Some(match (subtree, name) {
        (GeneralName::DNSName(base), GeneralName::DNSName(_)) | (GeneralName::URI(base), GeneralName::URI(_)) => compare(domain, base),
        (GeneralName::RFC822Name(base), GeneralName::RFC822Name(address)) => match base.split_once('@') {
            Some((local, host)) => host.eq_ignore_ascii_case(domain) && address.split('@').next() == Some(local),
            None => compare(domain, base),
        },
        (GeneralName::IPAddress(range), GeneralName::IPAddress(address)) => {
            let (network, mask) = range.split_at(range.len() / 2);
            network.len() == address.len() && address.iter().zip(network).zip(mask).all(|((own, wanted), mask)| (own ^ wanted) & mask == 0)
        }
        _ => return None,
    })
}

/// A `base` with a leading dot has only subdomains, and an empty one has every domain.
fn is_within(domain: &str, base: &str) -> bool {
    let Some((prefix, suffix)) = domain.len().checked_sub(base.len()).and_then(|at| domain.split_at_checked(at)) else { return false };
    suffix.eq_ignore_ascii_case(base) && (base.is_empty() || base.starts_with('.') || prefix.is_empty() || prefix.ends_with('.'))
}

/// Like [`is_within`], and also true for a wildcard that can stand for `base`.
fn overlaps(domain: &str, base: &str) -> bool {
    let are_siblings = || domain.split_once('.').zip(base.split_once('.')).is_some_and(|((_, own), (_, other))| own.eq_ignore_ascii_case(other));
    is_within(domain, base) || (domain.starts_with('*') && are_siblings())
}

/// The host of a valid URI, unless it is missing or an IP address.
fn uri_domain(uri: &str) -> Option<&str> {
    let rest = uri.split_once(':').filter(|(scheme, _)| !scheme.contains(['/', '?', '#'])).map_or(uri, |(_, rest)| rest);
    let authority = rest.strip_prefix("//")?.split(['/', '?', '#']).next()?;
    let host = authority.rsplit('@').next()?.split(':').next()?;
    (!host.is_empty() && !host.starts_with('[') && host.parse::<Ipv4Addr>().is_err()).then_some(host)
}
