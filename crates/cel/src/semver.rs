//! Kubernetes' library of semantic versions: <https://semver.org>.

use std::cmp::Ordering;

use wheelhouse_meta::gotext::quote;

use crate::error::EvalError;
use crate::value::Value;

/// A version without its build metadata, which comparisons ignore.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Version {
    numbers: [u64; 3],
    prerelease: Option<String>,
}

/// A part of a pre-release. Numbers come before words.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Identifier<'v> {
    Number(u64),
    Word(&'v str),
}

impl Version {
    /// With `normalize`, accepts a `v` prefix, leading zeros and a missing minor or patch number.
    pub(crate) fn parse(text: &str, normalize: bool) -> Result<Self, String> {
        if normalize {
            return Self::parse(&normalized(text)?, false);
        }
        let [major, minor, rest] = text.splitn(3, '.').collect::<Vec<_>>()[..] else {
            return Err(if text.is_empty() { "Version string empty" } else { "No Major.Minor.Patch elements found" }.to_owned());
        };
        let (rest, build) = rest.split_once('+').map_or((rest, None), |(rest, build)| (rest, Some(build)));
        let (patch, prerelease) = rest.split_once('-').map_or((rest, None), |(patch, prerelease)| (patch, Some(prerelease)));
        let numbers = [number(major, "Major number")?, number(minor, "Minor number")?, number(patch, "Patch number")?];
        for part in prerelease.iter().flat_map(|prerelease| prerelease.split('.')) {
            word(part, "Prerelease")?;
            if is_numeric(part) {
                number(part, "Numeric PreRelease version")?;
            }
        }
        build.iter().flat_map(|build| build.split('.')).try_for_each(|part| word(part, "Build meta data"))?;
        Ok(Self { numbers, prerelease: prerelease.map(str::to_owned) })
    }

    pub(crate) fn byte_len(&self) -> usize {
        self.prerelease.as_ref().map_or(0, String::len)
    }

    pub(crate) fn call<'a>(&self, name: &str, args: &[Value<'a>]) -> Result<Value<'a>, EvalError> {
        let number = |at: usize| Ok(Value::Int(i64::try_from(self.numbers[at]).unwrap_or(i64::MAX)));
        match (name, args) {
            ("major", []) => number(0),
            ("minor", []) => number(1),
            ("patch", []) => number(2),
            ("isGreaterThan", [Value::Version(other)]) => Ok(Value::Bool(self.order(other).is_gt())),
            ("isLessThan", [Value::Version(other)]) => Ok(Value::Bool(self.order(other).is_lt())),
            ("compareTo", [Value::Version(other)]) => Ok(Value::Int(self.order(other) as i64)),
            _ => Err(EvalError::NoOverload),
        }
    }

    fn order(&self, other: &Self) -> Ordering {
        let release = |version: &Self| (version.numbers, version.prerelease.is_none());
        release(self).cmp(&release(other)).then_with(|| self.identifiers().cmp(other.identifiers()))
    }

    fn identifiers(&self) -> impl Iterator<Item = Identifier<'_>> {
        self.prerelease
            .iter()
            .flat_map(|prerelease| prerelease.split('.'))
            .map(|part| part.parse().map_or(Identifier::Word(part), Identifier::Number))
    }
}

fn normalized(text: &str) -> Result<String, String> {
    let without_zeros = |part: &str| match part.trim_start_matches('0') {
        _ if part.len() < 2 => part.to_owned(),
        rest if rest.starts_with(|c: char| c.is_ascii_digit()) => rest.to_owned(),
        rest => format!("0{rest}"),
    };
    let mut parts: Vec<String> = text.strip_prefix('v').unwrap_or(text).splitn(3, '.').map(without_zeros).collect();
    if parts.len() < 3 && parts.last().is_some_and(|last| last.contains(['+', '-'])) {
        return Err("short version cannot contain PreRelease/Build meta data".to_owned());
    }
    parts.resize(3, "0".to_owned());
    Ok(parts.join("."))
}

fn is_numeric(part: &str) -> bool {
    part.bytes().all(|byte| byte.is_ascii_digit())
}

fn invalid_characters(part: &str, name: &str) -> String {
    format!("Invalid character(s) found in {} {}", name.to_ascii_lowercase(), quote(part))
}

fn number(part: &str, name: &str) -> Result<u64, String> {
    if !is_numeric(part) {
        return Err(invalid_characters(part, name));
    }
    if part.len() > 1 && part.starts_with('0') {
        return Err(format!("{name} must not contain leading zeroes {}", quote(part)));
    }
    let reason = if part.is_empty() { "invalid syntax" } else { "value out of range" };
    part.parse().map_err(|_| format!("strconv.ParseUint: parsing {}: {reason}", quote(part)))
}

fn word(part: &str, name: &str) -> Result<(), String> {
    if part.is_empty() {
        return Err(format!("{name} is empty"));
    }
    if part.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-') { Ok(()) } else { Err(invalid_characters(part, name)) }
}
