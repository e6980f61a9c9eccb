//! Version constraints as Helm reads a chart's `kubeVersion`: `>= 1.25.0-0, < 1.37`, `~1.36`, `1.33 - 1.36 || ^2`.
//!
//! The version is a release. What follows its numbers, such as `-wheelhouse.0`, names a distribution and is ignored.

use std::cmp::Ordering;

pub type Version = [u64; 3];

/// The longer ones first.
const OPERATORS: [&str; 11] = [">=", "=>", "<=", "=<", "!=", "~>", ">", "<", "=", "~", "^"];

/// The numbers of `v1.36.2-eks.1`.
pub fn release(text: &str) -> Option<Version> {
    Bound::parse(text).filter(|bound| bound.given == 3).map(|bound| bound.version)
}

/// `None` if the constraint is malformed, so that no cluster could have installed the chart.
pub fn allows(constraint: &str, version: Version) -> Option<bool> {
    constraint.split("||").try_fold(false, |any, all| Some(allows_all(all, version)? | any))
}

fn allows_all(mut terms: &str, version: Version) -> Option<bool> {
    let mut allowed = None;
    loop {
        terms = terms.trim_start_matches(is_separator);
        if terms.is_empty() {
            return allowed;
        }
        let operator = OPERATORS.into_iter().find(|operator| terms.starts_with(operator)).unwrap_or("");
        let rest = terms[operator.len()..].trim_start();
        let (bound, rest) = rest.split_at(rest.find(is_separator).unwrap_or(rest.len()));
        terms = rest;
        let operator = match (operator, bound) {
            // In `1.33 - 1.36`, the first version is followed by the hyphen, and the second follows it.
            ("", "-") => {
                let rest = rest.trim_start();
                let (upper, rest) = rest.split_at(rest.find(is_separator).unwrap_or(rest.len()));
                terms = rest;
                allowed = Some(allowed? & Bound::parse(upper)?.allows("<=", version));
                continue;
            }
            ("", _) if rest.trim_start().starts_with("- ") => ">=",
            _ => operator,
        };
        allowed = Some(allowed.unwrap_or(true) & Bound::parse(bound)?.allows(operator, version));
    }
}

fn is_separator(letter: char) -> bool {
    letter == ',' || letter.is_whitespace()
}

/// The version in a term.
struct Bound {
    /// With zeros for what is missing or a wildcard.
    version: Version,
    /// How many numbers it names.
    given: usize,
    is_prerelease: bool,
}

impl Bound {
    fn parse(text: &str) -> Option<Self> {
        let text = text.strip_prefix('v').unwrap_or(text).split('+').next()?;
        let (numbers, is_prerelease) = text.split_once('-').map_or((text, false), |(numbers, _)| (numbers, true));
        let mut bound = Self { version: [0; 3], given: 0, is_prerelease };
        for (at, part) in numbers.split('.').enumerate() {
            let number = if matches!(part, "x" | "X" | "*") { None } else { Some(part.parse::<u64>().ok()?) };
            let place = bound.version.get_mut(at)?;
            if let Some(number) = number.filter(|_| bound.given == at) {
                *place = number;
                bound.given += 1;
            }
        }
        Some(bound)
    }

    fn allows(&self, operator: &str, version: Version) -> bool {
        // A partial version stands for all that begin with it. A release is later than its prereleases.
        let order = version[..self.given].cmp(&self.version[..self.given]);
        let order = if self.is_prerelease && self.given == 3 { order.then(Ordering::Greater) } else { order };
        let is_within = |numbers: usize| order.is_ge() && version[..numbers] == self.version[..numbers];
        match operator {
            ">=" | "=>" => order.is_ge(),
            "<=" | "=<" => order.is_le(),
            ">" => order.is_gt() || self.given == 0,
            "<" => order.is_lt(),
            "!=" => order.is_ne(),
            "~" | "~>" => is_within(self.given.min(2)),
            // Kubernetes' major is never 0, where `^` would be narrower.
            "^" => is_within(self.given.min(1)),
            _ => order.is_eq(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn constraints_are_read_as_helm_reads_them() {
        let allowed = [
            ">= 1.25.0-0",
            ">=1.37.0-0,<1.38.0-0",
            "> 1.36",
            "<= 1.37",
            "1.33 - 1.37",
            "1.37.x",
            "*",
            "~1.37.0-0",
            "^1.20",
            "v1.37.0+build",
            "<1.30 || >=1.37",
            "!= 1.36.x",
        ];
        let excluded = [
            "< 1.37.0-0",
            ">= 1.25 < 1.37",
            "<=1.36.x-0",
            "<= 1.37.0-0",
            "> 1.37",
            "1.33 - 1.36",
            "1.38 - 1.39",
            "~1.36",
            "^2",
            "1.36",
            "!=1.37",
            "<1.30 || ~1.35",
        ];
        allowed.into_iter().for_each(|text| assert_eq!(allows(text, [1, 37, 0]), Some(true), "{text}"));
        excluded.into_iter().for_each(|text| assert_eq!(allows(text, [1, 37, 0]), Some(false), "{text}"));
        ["", "latest", ">=", "1.2.3.4", "- 1", "1 ||", "é"].into_iter().for_each(|text| assert_eq!(allows(text, [1, 37, 0]), None, "{text}"));
    }

    #[test]
    fn a_kubelets_version_has_three_numbers() {
        assert_eq!(["v1.33.4-eks-1", "v1.36.2+k3s1", "v1.36", ""].map(release), [Some([1, 33, 4]), Some([1, 36, 2]), None, None]);
    }
}
