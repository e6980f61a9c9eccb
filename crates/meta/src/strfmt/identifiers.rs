//! UUIDs, numbers with check digits, colors and base64.

use super::{has_shape, is_decimal, is_hex};

/// Each of the four hyphens is optional. `version` is the required version digit.
pub fn is_uuid(text: &str, version: Option<u8>) -> bool {
    let mut digits = Vec::new();
    let mut rest = text;
    for length in [8, 4, 4, 4] {
        let Some((group, after)) = rest.split_at_checked(length).filter(|(group, _)| is_hex(group, length)) else { return false };
        digits.extend(group.bytes());
        rest = after.strip_prefix('-').unwrap_or(after);
    }
    is_hex(rest, 12) && version.is_none_or(|version| digits[12] == version && (version == b'3' || b"89abAB".contains(&digits[16])))
}

/// Padded standard base64 on one line, and not empty.
pub fn is_base64(text: &str) -> bool {
    let data = text.strip_suffix("==").or_else(|| text.strip_suffix('=')).unwrap_or(text);
    !text.is_empty() && text.len().is_multiple_of(4) && data.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'+' || b == b'/')
}

pub fn is_rgb_color(text: &str) -> bool {
    let is_channel = |text: &str| text.parse::<u8>().is_ok_and(|value| value.to_string() == text);
    let channels = text.strip_prefix("rgb(").and_then(|rest| rest.strip_suffix(')'));
    channels.is_some_and(|channels| channels.split(',').count() == 3 && channels.split(',').map(str::trim_ascii).all(is_channel))
}

/// A known issuer and length, and the Luhn check digit. Characters other than digits are ignored.
pub fn is_credit_card(text: &str) -> bool {
    let number: String = text.chars().filter(char::is_ascii_digit).collect();
    let issuers: &[&str] = match number.len() {
        13 => &["4"],
        14 => &["300", "301", "302", "303", "304", "305", "36", "38"],
        15 => &["1800", "2131", "34", "37"],
        16 => &["35", "4", "51", "52", "53", "54", "55", "6011", "65"],
        _ => return false,
    };
    let products = digits(&number).rev().zip([1, 2].into_iter().cycle()).map(|(digit, weight)| digit * weight);
    issuers.iter().any(|issuer| number.starts_with(issuer)) && products.map(|product| product / 10 + product % 10).sum::<u32>().is_multiple_of(10)
}

pub fn is_isbn10(text: &str) -> bool {
    let number = without_separators(text);
    (has_shape(&number, "9999999999") || has_shape(&number, "999999999X")) && weighted_sum(&number, 1..).is_multiple_of(11)
}

pub fn is_isbn13(text: &str) -> bool {
    let number = without_separators(text);
    number.len() == 13 && is_decimal(&number) && weighted_sum(&number, [1, 3].into_iter().cycle()).is_multiple_of(10)
}

fn without_separators(text: &str) -> String {
    text.replace(|c: char| c == '-' || c.is_ascii_whitespace(), "")
}

fn weighted_sum(number: &str, weights: impl Iterator<Item = u32>) -> u32 {
    digits(number).zip(weights).map(|(digit, weight)| digit * weight).sum()
}

/// The check digit `X` counts as 10.
fn digits(number: &str) -> impl DoubleEndedIterator<Item = u32> {
    number.chars().map(|c| c.to_digit(10).unwrap_or(10))
}
