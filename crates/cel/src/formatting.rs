//! `string.format`, as version 2 of cel-go's string extension has it.
//!
//! Kubernetes pins that version. Unlike the current specification, it quotes strings inside lists and maps and prints `%f` and `%e` for the
//! locale en-US.

use wheelhouse_meta::gotext;

use crate::error::EvalError;
use crate::value::Value;
use crate::{Budget, conversions};

const DEFAULT_PRECISION: usize = 6;

/// A double has at most 1,074 digits after the point.
const MAX_PRECISION: usize = 1100;

/// A `%` clause.
#[derive(Clone, Copy)]
pub struct Clause {
    pub verb: char,
    precision: usize,
}

pub enum Piece<'t> {
    Literal(&'t str),
    Clause(Clause),
}

/// Takes the next piece from a format string that is not empty.
pub fn next_piece<'t>(template: &mut &'t str) -> Result<Piece<'t>, String> {
    let (piece, rest) = match template.strip_prefix('%') {
        Some(rest) if rest.starts_with('%') => (Piece::Literal("%"), &rest[1..]),
        Some("") => return Err("unexpected end of string".to_owned()),
        Some(rest) => {
            let (clause, rest) = Clause::parse(rest).map_err(|reason| format!("could not parse formatting clause: {reason}"))?;
            (Piece::Clause(clause), rest)
        }
        None => {
            let (literal, rest) = template.split_at(template.find('%').unwrap_or(template.len()));
            (Piece::Literal(literal), rest)
        }
    };
    *template = rest;
    Ok(piece)
}

pub fn format(mut template: &str, args: &Value<'_>, budget: &mut Budget) -> Result<String, EvalError> {
    let mut output = Output { text: String::new(), budget };
    let mut used = 0;
    while !template.is_empty() {
        match next_piece(&mut template).map_err(EvalError::other)? {
            Piece::Literal(literal) => output.push(literal)?,
            Piece::Clause(clause) => {
                output.clause(clause, &args.element(used).ok_or_else(|| EvalError::other(format!("index {used} out of range")))?)?;
                used += 1;
            }
        }
    }
    Ok(output.text)
}

impl Clause {
    fn parse(mut rest: &str) -> Result<(Self, &str), String> {
        let mut precision = DEFAULT_PRECISION;
        if let Some(digits) = rest.strip_prefix('.') {
            rest = digits.trim_start_matches(|c: char| c.is_ascii_digit());
            let parsed = digits[..digits.len() - rest.len()].parse().ok().filter(|precision| *precision <= MAX_PRECISION);
            precision = parsed.ok_or_else(|| format!("error while parsing precision: must be a number from 0 to {MAX_PRECISION}"))?;
        }
        match rest.chars().next() {
            Some(verb) if "sdfebxXo".contains(verb) => Ok((Self { verb, precision }, &rest[1..])),
            Some(verb) => Err(format!("unrecognized formatting clause \"{verb}\"")),
            None => Err("error while parsing precision: could not find end of precision specifier".to_owned()),
        }
    }

    /// Whether the clause can format values of a type, given by its run-time name.
    pub fn accepts(self, type_name: &str) -> bool {
        let verbs = match type_name {
            "int" | "uint" => "sdbxXo",
            "double" => "sfe",
            "string" => "sfexX",
            "bytes" => "sxX",
            "bool" => "sb",
            "list" | "map" | "type" | "null_type" | "google.protobuf.Timestamp" | "google.protobuf.Duration" => "s",
            _ => "",
        };
        verbs.contains(self.verb)
    }

    pub fn mismatch(self, type_name: &str) -> String {
        let rule = match self.verb {
            's' => "string clause can only be used on strings, bools, bytes, ints, doubles, maps, lists, types, durations, and timestamps",
            'd' => "decimal clause can only be used on integers",
            'f' => "fixed-point clause can only be used on doubles",
            'e' => "scientific clause can only be used on doubles",
            'b' => "only integers and bools can be formatted as binary",
            'o' => "octal clause can only be used on integers",
            _ => "only integers, byte buffers, and strings can be formatted as hex",
        };
        format!("error during formatting: {rule}, was given {type_name}")
    }

    fn integer(self, number: i128) -> String {
        let sign = if number < 0 { "-" } else { "" };
        let magnitude = number.unsigned_abs();
        match self.verb {
            'b' => format!("{sign}{magnitude:b}"),
            'o' => format!("{sign}{magnitude:o}"),
            'x' => format!("{sign}{magnitude:x}"),
            'X' => format!("{sign}{magnitude:X}"),
            _ => number.to_string(),
        }
    }

    fn double(self, number: f64) -> String {
        let sign = if number < 0.0 { "-" } else { "" };
        let digits = match number.abs() {
            magnitude if magnitude.is_nan() => "NaN".to_owned(),
            magnitude if magnitude.is_infinite() => "∞".to_owned(),
            magnitude if self.verb == 'f' => grouped(magnitude, self.precision),
            magnitude => scientific(magnitude),
        };
        // cel-go passes the precision of `%e` as the width.
        let width = if self.verb == 'e' { self.precision } else { 0 };
        format!("{:>width$}", [sign, &digits].concat())
    }
}

fn grouped(magnitude: f64, precision: usize) -> String {
    let mut digits = format!("{magnitude:.precision$}");
    let mut at = digits.find('.').unwrap_or(digits.len());
    while at > 3 {
        at -= 3;
        digits.insert(at, ',');
    }
    digits
}

fn scientific(magnitude: f64) -> String {
    const SUPERSCRIPTS: [char; 10] = ['⁰', '¹', '²', '³', '⁴', '⁵', '⁶', '⁷', '⁸', '⁹'];
    let plain = format!("{magnitude:.DEFAULT_PRECISION$e}");
    let (mantissa, exponent) = plain.split_once('e').unwrap_or((&plain, "0"));
    let (sign, digits) = exponent.strip_prefix('-').map_or(("", exponent), |digits| ("⁻", digits));
    let raised: String = format!("{digits:0>2}").bytes().map(|digit| SUPERSCRIPTS[usize::from(digit - b'0')]).collect();
    format!("{mantissa}×10{sign}{raised}")
}

struct Output<'b> {
    text: String,
    budget: &'b mut Budget,
}

impl Output<'_> {
    fn push(&mut self, text: &str) -> Result<(), EvalError> {
        self.budget.work(text.len())?;
        self.budget.allocate(text.len())?;
        self.text.push_str(text);
        Ok(())
    }

    fn clause(&mut self, clause: Clause, value: &Value<'_>) -> Result<(), EvalError> {
        let mismatch = || EvalError::other(clause.mismatch(value.type_name()));
        if !clause.accepts(value.type_name()) {
            return Err(mismatch());
        }
        match (clause.verb, value) {
            ('s', _) => self.plain(value),
            (_, Value::Bool(truth)) => self.push(&clause.integer(i128::from(*truth))),
            (_, Value::Int(number)) => self.push(&clause.integer(i128::from(*number))),
            (_, Value::Uint(number)) => self.push(&clause.integer(i128::from(*number))),
            (_, Value::Double(number)) => self.push(&clause.double(*number)),
            ('x', _) => value.raw_bytes().into_iter().flatten().try_for_each(|byte| self.push(&format!("{byte:02x}"))),
            ('X', _) => value.raw_bytes().into_iter().flatten().try_for_each(|byte| self.push(&format!("{byte:02X}"))),
            _ => match value.str()? {
                "NaN" => self.push(&clause.double(f64::NAN)),
                "Infinity" => self.push(&clause.double(f64::INFINITY)),
                "-Infinity" => self.push(&clause.double(f64::NEG_INFINITY)),
                _ => Err(mismatch()),
            },
        }
    }

    fn plain(&mut self, value: &Value<'_>) -> Result<(), EvalError> {
        match value {
            Value::Null => self.push("null"),
            Value::Type(name) => self.push(name),
            list if list.is_list() => self.members("[", list.elements().map(|element| (String::new(), element)), "]"),
            map if map.is_map() => {
                let mut entries = Vec::new();
                for (key, value) in map.entries().into_iter().flatten() {
                    entries.push((key.as_str().map_or_else(|| conversions::to_string(&key), |key| Ok(gotext::quote(key)))?, value));
                }
                entries.sort_by(|(a, _), (b, _)| a.cmp(b));
                self.members("{", entries.into_iter().map(|(key, value)| (key + ":", value)), "}")
            }
            scalar => self.push(&conversions::to_string(scalar)?),
        }
    }

    fn members<'a>(&mut self, open: &str, members: impl Iterator<Item = (String, Value<'a>)>, close: &str) -> Result<(), EvalError> {
        self.push(open)?;
        for (at, (label, value)) in members.enumerate() {
            self.push(if at == 0 { "" } else { ", " })?;
            self.push(&label)?;
            self.member(&value)?;
        }
        self.push(close)
    }

    /// Writes a value inside a list or a map, in the form of a literal.
    fn member(&mut self, value: &Value<'_>) -> Result<(), EvalError> {
        let (before, after) = match value {
            Value::Double(number) if number.is_finite() => return self.push(&format!("{number:.DEFAULT_PRECISION$}")),
            Value::String(_) | Value::Text(_) | Value::Double(_) => ("", ""),
            Value::Bytes(_) => ("b", ""),
            Value::Timestamp(_) | Value::DateTime(_) => ("timestamp(", ")"),
            Value::Duration(_) => ("duration(", ")"),
            Value::Null | Value::Bool(_) | Value::Int(_) | Value::Uint(_) | Value::Type(_) => return self.plain(value),
            _ if value.is_list() || value.is_map() => return self.plain(value),
            _ => return Err(EvalError::other(format!("error during formatting: no formatting function for {}", value.type_name()))),
        };
        self.push(&format!("{before}{}{after}", gotext::quote(&conversions::to_string(value)?)))
    }
}
