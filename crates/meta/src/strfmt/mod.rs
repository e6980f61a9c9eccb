//! The string formats of OpenAPI schemas, as kube-openapi's `strfmt` validates them in Kubernetes 1.36.
//!
//! Several formats differ from the standard that they are named after: `a-b` is a `hostname` and `ab-c` is not. Objects that Kubernetes
//! accepts must be accepted here, so these differences are kept.

mod email;
mod identifiers;
mod network;
#[cfg(test)]
mod tests;
mod time;
mod uri;

pub use time::parse_duration;

use crate::validation::{dns1123_label, dns1123_subdomain};

/// Whether `text` has the format. An unknown format accepts every string.
pub fn is_valid(format: &str, text: &str) -> bool {
    validator(format).is_none_or(|is_valid| is_valid(text))
}

/// Whether Kubernetes knows the format. Hyphens in the name do not matter.
pub fn is_known(format: &str) -> bool {
    validator(format).is_some()
}

fn validator(format: &str) -> Option<fn(&str) -> bool> {
    Some(match format.replace('-', "").as_str() {
        "bsonobjectid" => |text| is_hex(text, 24),
        "byte" => identifiers::is_base64,
        "cidr" => network::is_cidr,
        "creditcard" => identifiers::is_credit_card,
        "date" => time::is_date,
        "datetime" => time::is_date_time,
        "duration" => |text| parse_duration(text).is_some(),
        "email" => email::is_email,
        "hexcolor" => |text| [3, 6].into_iter().any(|digits| is_hex(text.strip_prefix('#').unwrap_or(text), digits)),
        "hostname" => network::is_hostname,
        "ipv4" => network::is_ipv4,
        "ipv6" => |text| text.parse::<std::net::Ipv6Addr>().is_ok(),
        "isbn" => |text| identifiers::is_isbn10(text) || identifiers::is_isbn13(text),
        "isbn10" => identifiers::is_isbn10,
        "isbn13" => identifiers::is_isbn13,
        "k8slongname" => |text| dns1123_subdomain(text).is_empty(),
        "k8sshortname" => |text| dns1123_label(text).is_empty(),
        "mac" => network::is_mac,
        "password" => |_| true,
        "rgbcolor" => identifiers::is_rgb_color,
        "ssn" => |text| has_shape(&text.replace(' ', "-"), "999-99-9999"),
        "uri" => uri::is_request_uri,
        "uuid" => |text| identifiers::is_uuid(text, None),
        "uuid3" => |text| identifiers::is_uuid(text, Some(b'3')),
        "uuid4" => |text| identifiers::is_uuid(text, Some(b'4')),
        "uuid5" => |text| identifiers::is_uuid(text, Some(b'5')),
        _ => return None,
    })
}

fn is_hex(text: &str, digits: usize) -> bool {
    text.len() == digits && text.bytes().all(|b| b.is_ascii_hexdigit())
}

fn is_decimal(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit())
}

/// Whether `text` equals `shape`, in which `9` stands for any digit.
fn has_shape(text: &str, shape: &str) -> bool {
    text.bytes().map(|b| if b.is_ascii_digit() { b'9' } else { b }).eq(shape.bytes())
}
