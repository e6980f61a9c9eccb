//! The Kubernetes minor versions that a cluster can have.
//!
//! A minor is data: its types, gates, kinds and roles. Code asks a [`Minor`] for a gate, and never compares it with a number.

use std::str::FromStr;

/// An offered minor version of Kubernetes, written `v1.36`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, derive_more::Display, derive_more::Debug)]
#[display("{}", self.name())]
#[debug("{}", self.name())]
pub struct Minor(u8);

wheelhouse_base::serde_as_text!(Minor);

/// Each minor's name, and what its kubelets report. Oldest first, without gaps.
const RELEASES: [(&str, &str); 3] = [("v1.35", "v1.35.6-wheelhouse.0"), ("v1.36", "v1.36.2-wheelhouse.0"), ("v1.37", "v1.37.0-wheelhouse.0")];

/// How many minors a kubelet may be older than its API server.
pub const MAX_KUBELET_SKEW: u32 = 3;

/// The 36 of `v1.36` or `v1.36.2-eks-1`, whether or not that minor is offered.
pub fn minor_number(version: &str) -> Option<u32> {
    version.strip_prefix("v1.")?.split(|character: char| !character.is_ascii_digit()).next()?.parse().ok()
}

impl Minor {
    pub const COUNT: usize = RELEASES.len();
    pub const OLDEST: Self = Self(35);
    pub const NEWEST: Self = Self(Self::OLDEST.0 + Self::COUNT as u8 - 1);
    /// What a new cluster gets that names no minor.
    pub const FOR_NEW_CLUSTERS: Self = Self(36);
    /// The minor of a cluster that has no record of one. It never changes.
    pub const UNRECORDED: Self = Self(36);

    /// Oldest first.
    pub fn all() -> impl DoubleEndedIterator<Item = Self> + Clone {
        (Self::OLDEST.0..=Self::NEWEST.0).map(Self)
    }

    /// `None` if this build does not offer `1.<number>`.
    pub fn from_number(number: u32) -> Option<Self> {
        Self::all().find(|minor| minor.number() == number)
    }

    /// The offered minor that is closest to `1.<number>`.
    pub fn nearest(number: u32) -> Self {
        Self::all().rfind(|minor| minor.number() <= number).unwrap_or(Self::OLDEST)
    }

    /// The 36 of `v1.36`, for messages and for the skew of kubelets.
    pub const fn number(self) -> u32 {
        self.0 as u32
    }

    /// The position in [`Minor::all`], for tables with one entry for each minor.
    pub const fn index(self) -> usize {
        (self.0 - Self::OLDEST.0) as usize
    }

    pub fn next(self) -> Option<Self> {
        Self::from_number(self.number() + 1)
    }

    pub fn previous(self) -> Option<Self> {
        Self::from_number(self.number() - 1)
    }

    /// `v1.36`
    pub const fn name(self) -> &'static str {
        RELEASES[self.index()].0
    }

    /// What kubelets report: `v1.36.2-wheelhouse.0`. Hosts of every release recognise their own agents by this spelling.
    pub const fn git_version(self) -> &'static str {
        RELEASES[self.index()].1
    }

    /// What API servers report: `v1.36.2+wheelhouse.0`. A hyphen would mark a pre-release, which a range such as `>=1.25.0` excludes.
    pub fn server_version(self) -> String {
        self.git_version().replacen('-', "+", 1)
    }
}

impl Default for Minor {
    fn default() -> Self {
        Self::UNRECORDED
    }
}

/// A version that this build does not offer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("Kubernetes version {0:?} is not offered; choose one of {offered}", offered = RELEASES.map(|(name, _)| name).join(", "))]
pub struct UnknownMinor(pub String);

impl FromStr for Minor {
    type Err = UnknownMinor;

    fn from_str(text: &str) -> Result<Self, UnknownMinor> {
        Self::all().find(|minor| minor.name() == text).ok_or_else(|| UnknownMinor(text.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_numbers_and_neighbours_agree() {
        for minor in Minor::all() {
            assert_eq!(minor.name(), format!("v1.{}", minor.number()));
            assert!(minor.git_version().starts_with(&format!("{minor}.")));
            assert_eq!(serde_json::from_value::<Minor>(serde_json::json!(minor)).unwrap(), minor);
            assert_eq!(minor.next().and_then(Minor::previous), Some(minor).filter(|minor| *minor != Minor::NEWEST));
        }
        assert_eq!(Minor::OLDEST.previous(), None);
    }

    #[test]
    fn versions_of_other_distributions_are_read() {
        let read = ["v1.36.2-wheelhouse.0", "v1.35+k3s1", "v1.37", "v2.0.0", "v1.", ""].map(minor_number);
        assert_eq!(read, [Some(36), Some(35), Some(37), None, None, None]);
        assert_eq!([1, 36, 999].map(Minor::nearest), [Minor::OLDEST, Minor::UNRECORDED, Minor::NEWEST]);
    }

    #[test]
    fn a_version_that_is_not_offered_is_refused_with_the_choices() {
        let error = "v1.34".parse::<Minor>().unwrap_err();
        assert_eq!(error.to_string(), r#"Kubernetes version "v1.34" is not offered; choose one of v1.35, v1.36, v1.37"#);
    }
}
