//! The canonical text of a quantity, exactly as upstream's `resource.Quantity` writes what it has parsed.
//!
//! A number is kept as decimal digits and a power of ten, so that neither long nor tiny inputs lose anything before the
//! rule that says how: round up to a billionth. The form is decimal (`100m`), decimal with exponent (`1e3`) or binary
//! (`64Mi`), and is the input's, except that a binary value below 1024 or with a fraction becomes decimal. Upstream keeps
//! some inputs word for word (those it takes for canonical already, such as `+5` or `1100Ki`); so do we.

use super::Format;

/// Why a text is no quantity; the texts are upstream's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum QuantityError {
    #[error("quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'")]
    Format,
    #[error("unable to parse numeric part of quantity")]
    Numeric,
    #[error("unable to parse quantity's suffix")]
    Suffix,
}

pub(super) struct Parsed {
    pub amount: Amount,
    pub format: Format,
    /// Whether Kubernetes prints the input unchanged.
    pub verbatim: bool,
}

/// How to write a decimal amount that needs a larger unit than `E`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum AboveExa {
    /// `1000E` becomes `1`, as kube-apiserver stores it.
    DropExponent,
    /// `1000E` becomes `1e21`, so that a computed sum keeps its value.
    KeepExponent,
}

/// value = (-1)^negative * digits * 10^exponent. No leading zeros; empty means zero.
pub(super) struct Amount {
    pub negative: bool,
    pub digits: Vec<u8>,
    pub exponent: i64,
}

struct Parts<'a> {
    /// Sign and digits as written.
    number: &'a str,
    negative: bool,
    integer: &'a str,
    fraction: &'a str,
    suffix: &'a str,
}

const SUFFIX_CHARACTERS: &[u8] = b"eEinumkKMGTP";
/// Most decimal digits that surely fit an i64: upstream takes its fast path up to here.
const INT64_DIGITS: i64 = 18;
/// A billionth, the finest amount kept.
const NANO: i64 = -9;

/// Units of powers of 1024, the lowest first.
pub const BINARY_UNITS: [&str; 7] = ["", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei"];

/// The unit of a power of ten, if it has one.
pub fn decimal_unit(exponent: i64) -> Option<&'static str> {
    const UNITS: [&str; 10] = ["n", "u", "m", "", "k", "M", "G", "T", "P", "E"];
    let at = usize::try_from(exponent - NANO).ok().filter(|at| at % 3 == 0)?;
    UNITS.get(at / 3).copied()
}

/// Parses and writes a quantity. Zero of any form is `0`.
pub fn canonical_quantity(text: &str) -> Result<String, QuantityError> {
    if is_plain_quantity(text.as_bytes()) { Ok(text.to_owned()) } else { respell(text) }
}

/// Whether the text is a small integer with a common suffix that no larger suffix divides. Such a quantity is canonical.
#[inline]
pub(crate) fn is_plain_quantity(text: &[u8]) -> bool {
    let (digits, suffix) = text.split_at(text.iter().take_while(|byte| byte.is_ascii_digit()).count());
    if !matches!(digits, [b'1'..=b'9', ..]) || digits.len() > 9 {
        return text == b"0";
    }
    let number = digits.iter().fold(0_u32, |number, digit| number * 10 + u32::from(digit - b'0'));
    match suffix {
        [] | [b'm' | b'k' | b'M' | b'G'] => !number.is_multiple_of(1000),
        [b'K' | b'M' | b'G', b'i'] => !number.is_multiple_of(1024),
        _ => false,
    }
}

/// Panics if parsing would change a plain quantity. Returns whether the text is plain.
pub fn compare(text: &str) -> bool {
    assert_eq!(canonical_quantity(text), respell(text), "{text}");
    is_plain_quantity(text.as_bytes())
}

pub(super) fn respell(text: &str) -> Result<String, QuantityError> {
    let Parsed { amount, format, verbatim } = parse(text)?;
    Ok(if verbatim { text.to_owned() } else { amount.write(format, AboveExa::DropExponent) })
}

pub(super) fn parse(text: &str) -> Result<Parsed, QuantityError> {
    let parts = split(text)?;
    let (form, exponent) = interpret(parts.suffix).ok_or(QuantityError::Suffix)?;
    let fraction_digits = parts.fraction.len() as i64;
    let total_digits = parts.integer.len() as i64 + fraction_digits;
    let small = match form {
        Format::DecimalSi | Format::DecimalExponent => total_digits <= INT64_DIGITS && exponent - fraction_digits >= NANO,
        Format::BinarySi => parts.fraction.is_empty() && 14 - parts.integer.len() as i64 - (exponent as f32 * 3.0 / 10.0) as i64 >= 0,
    };
    let verbatim = small && verbatim(&parts, form, exponent);
    if !small && !parts.number.contains(|c: char| c.is_ascii_digit()) {
        // Upstream takes a missing number for zero only where it need not look closely.
        return Err(QuantityError::Numeric);
    }
    let mut form = form;
    let mut amount = Amount { negative: parts.negative, digits: digits(parts.integer, parts.fraction), exponent: -fraction_digits };
    match form {
        Format::DecimalSi | Format::DecimalExponent => amount.exponent += exponent,
        Format::BinarySi => (0..exponent / 10).for_each(|_| amount.multiply_1024()),
    }
    if !small {
        amount.round_up_to_nano();
        if form == Format::BinarySi {
            amount.cap_at_int64();
            if amount.is_below_one() {
                form = Format::DecimalSi;
            }
        }
    }
    Ok(Parsed { amount, format: form, verbatim })
}

fn split(text: &str) -> Result<Parts<'_>, QuantityError> {
    let bytes = text.as_bytes();
    if bytes.is_empty() {
        return Err(QuantityError::Format);
    }
    let count = |from: usize, keep: fn(&u8) -> bool| bytes[from..].iter().take_while(|b| keep(b)).count();
    let signed = matches!(bytes[0], b'-' | b'+') as usize;
    let negative = bytes[0] == b'-';
    let start = signed + count(signed, |b| *b == b'0');
    let dot = start + count(start, u8::is_ascii_digit);
    let integer = if dot > start { &text[start..dot] } else { "0" };
    let mut at = dot;
    let mut fraction = "";
    if bytes.get(dot) == Some(&b'.') {
        at = dot + 1 + count(dot + 1, u8::is_ascii_digit);
        fraction = &text[dot + 1..at];
    }
    let suffix_start = at;
    at += count(at, |b| SUFFIX_CHARACTERS.contains(b));
    if matches!(bytes.get(at), Some(b'-' | b'+')) {
        at += 1;
    }
    at += count(at, u8::is_ascii_digit);
    if at != bytes.len() {
        return Err(QuantityError::Format);
    }
    Ok(Parts { number: &text[..suffix_start], negative, integer, fraction, suffix: &text[suffix_start..] })
}

/// The form and the power (of ten, or of two) that a suffix stands for.
fn interpret(suffix: &str) -> Option<(Format, i64)> {
    let (form, exponent) = match suffix {
        "n" => (Format::DecimalSi, -9),
        "u" => (Format::DecimalSi, -6),
        "m" => (Format::DecimalSi, -3),
        "" => (Format::DecimalSi, 0),
        "k" => (Format::DecimalSi, 3),
        "M" => (Format::DecimalSi, 6),
        "G" => (Format::DecimalSi, 9),
        "T" => (Format::DecimalSi, 12),
        "P" => (Format::DecimalSi, 15),
        "E" => (Format::DecimalSi, 18),
        "Ki" => (Format::BinarySi, 10),
        "Mi" => (Format::BinarySi, 20),
        "Gi" => (Format::BinarySi, 30),
        "Ti" => (Format::BinarySi, 40),
        "Pi" => (Format::BinarySi, 50),
        "Ei" => (Format::BinarySi, 60),
        other => {
            let exponent: i32 = other.strip_prefix(['e', 'E'])?.parse().ok()?;
            (Format::DecimalExponent, i64::from(exponent))
        }
    };
    Some((form, exponent))
}

/// Whether upstream keeps the text as it is: a small number that needs no shifting.
fn verbatim(parts: &Parts<'_>, form: Format, exponent: i64) -> bool {
    match form {
        // An integer not divisible by eight cannot lose a factor of 1024.
        Format::BinarySi => parts.integer.parse::<i64>().is_ok_and(|v| v & 7 != 0),
        _ => {
            let shifted = format!("{}{}", parts.integer, parts.fraction);
            (exponent - parts.fraction.len() as i64) % 3 == 0 && !shifted.ends_with("000") && !shifted.starts_with('0')
        }
    }
}

pub(super) fn digits(integer: &str, fraction: &str) -> Vec<u8> {
    let all = integer.bytes().chain(fraction.bytes()).map(|b| b - b'0');
    all.skip_while(|d| *d == 0).collect()
}

impl Amount {
    fn multiply_1024(&mut self) {
        let mut carry = 0u32;
        for digit in self.digits.iter_mut().rev() {
            let product = u32::from(*digit) * 1024 + carry;
            *digit = (product % 10) as u8;
            carry = product / 10;
        }
        while carry > 0 {
            self.digits.insert(0, (carry % 10) as u8);
            carry /= 10;
        }
    }

    /// Away from zero, so that a non-zero amount never vanishes.
    fn round_up_to_nano(&mut self) {
        if self.exponent >= NANO || self.digits.is_empty() {
            return;
        }
        let dropped = (NANO - self.exponent) as usize;
        let keep = self.digits.len().saturating_sub(dropped);
        let lost = self.digits.split_off(keep);
        self.exponent = NANO;
        if lost.iter().any(|d| *d != 0) {
            self.increment();
        }
    }

    fn increment(&mut self) {
        for digit in self.digits.iter_mut().rev() {
            if *digit < 9 {
                *digit += 1;
                return;
            }
            *digit = 0;
        }
        self.digits.insert(0, 1);
    }

    /// How many digits stand before the decimal point.
    fn magnitude(&self) -> i64 {
        self.digits.len() as i64 + self.exponent
    }

    fn cap_at_int64(&mut self) {
        let max = i64::MAX.to_string();
        let mut whole = self.digits.clone();
        whole.resize(self.magnitude().clamp(0, 64) as usize, 0);
        let text: String = whole.iter().map(|d| char::from(d + b'0')).collect();
        if text.len() > max.len() || (text.len() == max.len() && text >= max) {
            self.digits = max.bytes().map(|b| b - b'0').collect();
            self.exponent = 0;
        }
    }

    fn is_below_one(&self) -> bool {
        !self.digits.is_empty() && self.magnitude() <= 0
    }

    fn strip_zeros(&mut self) {
        while self.digits.last() == Some(&0) {
            self.digits.pop();
            self.exponent += 1;
        }
    }

    pub fn write(mut self, form: Format, above_exa: AboveExa) -> String {
        if self.digits.is_empty() {
            return "0".to_owned();
        }
        self.strip_zeros();
        let whole = self.exponent >= 0;
        if form == Format::BinarySi && whole && self.magnitude() <= 38 {
            let value: u128 = self.digits.iter().fold(0, |v, d| v * 10 + u128::from(*d));
            let value = value * 10u128.pow(self.exponent as u32);
            if value >= 1024 {
                return self.write_binary(value);
            }
        }
        let shift = self.exponent.rem_euclid(3);
        self.digits.resize(self.digits.len() + shift as usize, 0);
        self.exponent -= shift;
        let suffix = match (form, self.exponent) {
            (_, 0) => String::new(),
            (Format::DecimalExponent, exponent) => format!("e{exponent}"),
            (_, exponent) if decimal_unit(exponent).is_none() && above_exa == AboveExa::KeepExponent => format!("e{exponent}"),
            (_, exponent) => decimal_unit(exponent).unwrap_or_default().to_owned(),
        };
        let number: String = self.digits.iter().map(|d| char::from(d + b'0')).collect();
        format!("{}{number}{suffix}", self.sign())
    }

    fn write_binary(&self, mut value: u128) -> String {
        let mut power = 0;
        while value.is_multiple_of(1024) && power < BINARY_UNITS.len() - 1 {
            value /= 1024;
            power += 1;
        }
        let suffix = BINARY_UNITS[power];
        format!("{}{value}{suffix}", self.sign())
    }

    fn sign(&self) -> &'static str {
        if self.negative { "-" } else { "" }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_become_canonical_as_upstreams_do() {
        let cases = [
            ("0", "0"),
            ("0Mi", "0"),
            ("-0", "0"),
            ("100m", "100m"),
            ("1000m", "1"),
            ("0.1", "100m"),
            ("0.5", "500m"),
            ("1.5", "1500m"),
            ("1500m", "1500m"),
            ("1.5Gi", "1536Mi"),
            ("1024Mi", "1Gi"),
            ("2048", "2048"),
            ("64Mi", "64Mi"),
            ("1000", "1k"),
            ("1000000", "1M"),
            ("1e3", "1e3"),
            ("1E3", "1E3"),
            ("1000e3", "1e6"),
            ("12e-1", "1200e-3"),
            ("0.0000000001", "1n"),
            ("1.0000000001", "1000000001n"),
            ("-1.5", "-1500m"),
            ("+5", "+5"),
            ("05", "05"),
            ("1.", "1."),
            ("512Ki", "512Ki"),
            ("1100Ki", "1100Ki"),
            ("8Ki", "8Ki"),
            ("0.5Ki", "512"),
            ("0.5Mi", "512Ki"),
            ("10Ei", "9223372036854775807"),
            ("1.1Ki", "1126400m"),
            ("123456789012345678901", "123456789012345678901"),
            ("1Ki", "1Ki"),
            ("1023", "1023"),
            ("100k", "100k"),
            ("1100k", "1100k"),
            ("1.23G", "1230M"),
            ("0.001", "1m"),
        ];
        for (text, want) in cases {
            assert_eq!(canonical_quantity(text).as_deref(), Ok(want), "{text}");
        }
    }

    #[test]
    fn what_is_canonical_stays() {
        for text in ["100m", "1500m", "1536Mi", "1Gi", "1e6", "512Ki", "-1500m", "1n", "9223372036854775807", "1k"] {
            assert_eq!(canonical_quantity(text).as_deref(), Ok(text));
        }
    }

    #[test]
    fn errors_name_the_rule() {
        for text in ["", "abc", "1..2", "1 Gi", "1m1x", "100mm "] {
            assert_eq!(canonical_quantity(text), Err(QuantityError::Format), "{text:?}");
        }
        for text in ["100mm", "1Zi", "5K", "--1", "1e99999999999999999999"] {
            assert!(canonical_quantity(text).is_err(), "{text}");
        }
        assert_eq!(canonical_quantity("100mm"), Err(QuantityError::Suffix));
        assert_eq!(canonical_quantity("Pi"), Err(QuantityError::Numeric));
        assert_eq!(canonical_quantity("Ki").as_deref(), Ok("0"));
    }

    #[test]
    fn extreme_exponents_cost_nothing() {
        assert_eq!(canonical_quantity("1e-2000000000").as_deref(), Ok("1e-9"));
        assert_eq!(canonical_quantity("1e2000000000").as_deref(), Ok("100e1999999998"));
    }
}
