//! Host names, IP addresses and MAC addresses.

use std::net::IpAddr;
use std::sync::LazyLock;

use super::{is_decimal, is_hex};
use crate::goregex::Pattern;

/// One label with at most a hyphen in second place, or several labels of which the last has only letters.
static HOSTNAME: LazyLock<Pattern> = LazyLock::new(|| {
    let character = r"[0-9\pS\pL]";
    let label = format!("{character}(-*{character})*");
    Pattern::new(&format!(r"^({character}-?{character}*|({label}\.)+\pL\pL+)$")).expect("the pattern is a tested constant")
});

pub fn is_hostname(text: &str) -> bool {
    text.len() <= 255 && text.split('.').all(|label| label.len() <= 63) && HOSTNAME.is_match(text)
}

/// Also accepts an IPv6 address that ends in dotted notation.
pub fn is_ipv4(text: &str) -> bool {
    text.contains('.') && parse_with_leading_zeros(text).is_some()
}

pub fn is_cidr(text: &str) -> bool {
    let Some((address, length)) = text.split_once('/') else { return false };
    let Some(address) = parse_with_leading_zeros(address) else { return false };
    let bits = if address.is_ipv4() { 32 } else { 128 };
    is_decimal(length) && length.parse::<u8>().is_ok_and(|length| length <= bits)
}

/// Parses as Go did before 1.17: every number may have leading zeros.
fn parse_with_leading_zeros(text: &str) -> Option<IpAddr> {
    let numbers = text.split_inclusive(['.', ':']).map(|mut number| {
        while let [b'0', next, ..] = number.as_bytes()
            && next.is_ascii_hexdigit()
        {
            number = &number[1..];
        }
        number
    });
    numbers.collect::<String>().parse().ok()
}

/// 6, 8 or 20 bytes: `00:00:5e:00:53:01`, `00-00-5e-00-53-01`, `0000.5e00.5301` or `00005e005301`.
pub fn is_mac(text: &str) -> bool {
    let digits = text.bytes().filter(u8::is_ascii_hexdigit).count();
    let is_grouped = |(separator, length): (char, usize)| text.split(separator).all(|group| is_hex(group, length));
    matches!(digits, 12 | 16 | 40) && (digits == text.len() || [(':', 2), ('-', 2), ('.', 4)].into_iter().any(is_grouped))
}
