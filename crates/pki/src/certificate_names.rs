//! Which subjects, alternative names and name constraints Go's `crypto/x509` can read.

use std::net::IpAddr;

use x509_parser::asn1_rs::Tag;
use x509_parser::prelude::{GeneralName, X509Name};

/// Each attribute must be a string, with only the characters of its type.
pub fn is_valid_subject(name: &X509Name<'_>) -> bool {
    name.iter_attributes().all(|attribute| {
        let text = attribute.attr_value().data;
        match attribute.attr_value().tag() {
            Tag::Utf8String => std::str::from_utf8(text).is_ok(),
            Tag::PrintableString => text.iter().all(|byte| byte.is_ascii_alphanumeric() || b" &'()*+,-./:=?".contains(byte)),
            Tag::NumericString => text.iter().all(|byte| byte.is_ascii_digit() || *byte == b' '),
            Tag::Ia5String => text.is_ascii(),
            Tag::BmpString => text.len().is_multiple_of(2),
            tag => tag == Tag::T61String,
        }
    })
}

/// Go ignores the other types of names.
pub(crate) fn is_known(name: &GeneralName<'_>) -> bool {
    matches!(name, GeneralName::DNSName(_) | GeneralName::IPAddress(_) | GeneralName::RFC822Name(_) | GeneralName::URI(_))
}

pub(crate) fn is_valid_name(name: &GeneralName<'_>) -> bool {
    match name {
        GeneralName::DNSName(text) | GeneralName::RFC822Name(text) => text.is_ascii(),
        GeneralName::URI(uri) => uri_host(uri).is_some_and(|host| host.is_empty() || is_domain(host)),
        GeneralName::IPAddress(bytes) => matches!(bytes.len(), 4 | 16),
        GeneralName::Invalid(..) => false,
        _ => true,
    }
}

/// Below a CA with name constraints, every name must have a form that they can apply to.
pub fn can_be_constrained(name: &GeneralName<'_>) -> bool {
    match name {
        GeneralName::DNSName(domain) => is_domain(domain),
        GeneralName::RFC822Name(address) => is_mailbox(address),
        _ => true,
    }
}

pub(crate) fn is_valid_constraint(name: &GeneralName<'_>) -> bool {
    let is_subtree = |text: &str| text.is_empty() || is_domain(text.strip_prefix('.').unwrap_or(text));
    match name {
        GeneralName::RFC822Name(address) if address.contains('@') => is_mailbox(address),
        GeneralName::DNSName(domain) | GeneralName::RFC822Name(domain) => is_subtree(domain),
        GeneralName::URI(domain) => is_subtree(domain) && domain.parse::<IpAddr>().is_err(),
        GeneralName::IPAddress(bytes) => {
            let mask = bytes[bytes.len() / 2..].iter().flat_map(|byte| (0..8).map(move |bit| *byte & (0x80_u8 >> bit) != 0));
            matches!(bytes.len(), 8 | 32) && mask.skip_while(|is_set| *is_set).all(|is_set| !is_set)
        }
        GeneralName::Invalid(..) => false,
        _ => true,
    }
}

fn is_domain(text: &str) -> bool {
    text.split('.').all(|label| !label.is_empty() && label.bytes().all(|byte| byte.is_ascii_graphic()))
}

fn is_mailbox(text: &str) -> bool {
    text.split_once('@')
        .is_some_and(|(local, domain)| is_domain(local) && !local.contains(|c: char| "\"(),:;<>[\\]".contains(c)) && is_domain(domain))
}

/// The host of a URI, which may be empty. `None` if it is not a URI.
fn uri_host(uri: &str) -> Option<&str> {
    let is_made_of = |text: &str, others: &str| text.chars().all(|c| c.is_ascii_alphanumeric() || others.contains(c));
    let has_valid_escapes = uri.split('%').skip(1).all(|rest| rest.bytes().take(2).filter(u8::is_ascii_hexdigit).count() == 2);
    if !has_valid_escapes || !uri.bytes().all(|byte| (b' '..=b'~').contains(&byte)) {
        return None;
    }
    let rest = match uri.split_once(':').filter(|(scheme, _)| !scheme.contains(['/', '?', '#'])) {
        Some((scheme, rest)) => (scheme.starts_with(|c: char| c.is_ascii_alphabetic()) && is_made_of(scheme, "+-.")).then_some(rest)?,
        None => uri,
    };
    let authority = rest.strip_prefix("//").unwrap_or_default().split(['/', '?', '#']).next()?;
    let (user, address) = authority.rsplit_once('@').unwrap_or(("", authority));
    let (host, port) = address.rsplit_once(':').filter(|_| !address.ends_with(']')).unwrap_or((address, ""));
    let is_ipv6 = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).is_some_and(|host| host.parse::<std::net::Ipv6Addr>().is_ok());
    let is_host = is_ipv6 || is_made_of(host, "-._~!$&'()*+,;=");
    (is_host && is_made_of(user, "-._~!$&'()*+,;=:%@") && port.bytes().all(|byte| byte.is_ascii_digit())).then_some(host)
}
