//! The format `uri`: what Go's `url.ParseRequestURI` accepts.

use std::net::Ipv6Addr;

use super::{is_decimal, is_hex};

/// An absolute URI, an absolute path, or `*`. The query and an opaque part are only checked for control characters.
pub fn is_request_uri(text: &str) -> bool {
    if text.bytes().any(|b| b.is_ascii_control()) {
        return false;
    }
    let target = text.split('?').next().unwrap_or_default();
    let Some((scheme, rest)) = target.split_once(':').filter(|(scheme, _)| is_scheme(scheme)) else {
        return text == "*" || (target.starts_with('/') && escapes_are(target, |_| true));
    };
    if !rest.starts_with('/') {
        return true;
    }
    let authority = rest.strip_prefix("//").and_then(|rest| rest.split('/').next()).unwrap_or_default();
    let (user, host) = authority.rsplit_once('@').unwrap_or(("", authority));
    escapes_are(rest, |_| true) && user.bytes().all(|b| is_plain(b) || b == b'@') && is_host(host, scheme)
}

fn is_scheme(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_alphabetic()) && text.bytes().all(|b| b.is_ascii_alphanumeric() || b"+-.".contains(&b))
}

fn is_host(host: &str, scheme: &str) -> bool {
    if host.rfind('[').is_some_and(|at| at > 0) || !host.bytes().all(|b| is_host_byte(b) || !b.is_ascii()) {
        return false;
    }
    let is_port = |port: &str| port.is_empty() || is_decimal(port);
    if let Some(literal) = host.strip_prefix('[') {
        let Some((address, port)) = literal.rsplit_once(']') else { return false };
        return is_ipv6_with_zone(address) && (port.is_empty() || port.strip_prefix(':').is_some_and(is_port));
    }
    // Other schemes may list several hosts, each with a port.
    let is_http = scheme.eq_ignore_ascii_case("http") || scheme.eq_ignore_ascii_case("https");
    let port = if is_http { host.split_once(':') } else { host.rsplit_once(':') };
    port.is_none_or(|(_, port)| is_port(port)) && escapes_are(host, |b| b == b'%' || !b.is_ascii())
}

fn is_ipv6_with_zone(text: &str) -> bool {
    let zoned = text.split_once("%25").filter(|(_, zone)| !zone.is_empty() && escapes_are(zone, |b| b == b' ' || is_host_byte(b)));
    zoned.map_or(text, |(address, _)| address).parse::<Ipv6Addr>().is_ok()
}

/// Allowed in both the user information and the host.
fn is_plain(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"-._~!$&'()*+,;=:%".contains(&byte)
}

fn is_host_byte(byte: u8) -> bool {
    is_plain(byte) || b"[]<>\"".contains(&byte)
}

/// Whether every `%` starts the escape of an allowed byte.
fn escapes_are(text: &str, allowed: impl Fn(u8) -> bool) -> bool {
    text.split('%').skip(1).all(|rest| rest.get(..2).is_some_and(|digits| is_hex(digits, 2) && u8::from_str_radix(digits, 16).is_ok_and(&allowed)))
}
