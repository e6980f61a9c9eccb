//! The numbers of Wheelhouse's releases, and which of them may run beside this build.

use std::fmt;
use std::str::FromStr;

/// A release such as 0.5.0. A development build counts as the release that it precedes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Release([u32; 3]);

crate::serde_as_text!(Release);

impl Release {
    pub const CURRENT: Self = Self([0, 6, 0]);
    /// The oldest release that may run beside this build.
    pub const PREVIOUS: Self = Self([0, 5, 0]);

    /// Reads the start of a version such as `0.5.0 (commit abc)` or `0.5.0+abc`.
    pub fn parse(version: &str) -> Option<Self> {
        let numbers: Option<Vec<u32>> = version.split([' ', '-', '+', '~']).next()?.split('.').map(|number| number.parse().ok()).collect();
        numbers?.try_into().ok().map(Self)
    }
}

/// The refusal of a program of the service that is older than [`Release::PREVIOUS`]. `program` is a phrase such as `host b`.
pub fn too_old(program: &str, version: &str) -> String {
    let (current, previous) = (Release::CURRENT, Release::PREVIOUS);
    format!("{program} runs Wheelhouse {version}, which cannot run beside {current}; upgrade it to {previous} or {current}")
}

impl FromStr for Release {
    type Err = String;

    fn from_str(version: &str) -> Result<Self, String> {
        Self::parse(version).ok_or_else(|| format!("{version:?} is not a release such as {}", Self::CURRENT))
    }
}

impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [major, minor, patch] = self.0;
        write!(f, "{major}.{minor}.{patch}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn constants_agree_with_the_workspace_and_the_table_of_releases() {
        assert_eq!(Release::CURRENT.to_string(), env!("CARGO_PKG_VERSION"));
        let newest = include_str!("../../../docs/releases.md").lines().last().unwrap();
        assert!(newest.starts_with(&format!("| {} |", Release::PREVIOUS)), "{newest}");
    }

    #[test]
    fn versions_order_by_their_numbers() {
        assert_eq!(["0.5.0", "0.5.0 (commit abc)", "0.5.0+abc", "0.5.0~git1"].map(Release::parse), [Some(Release([0, 5, 0])); 4]);
        assert!(Release::parse("0.10.0") > Release::parse("0.9.1"));
        assert_eq!(["", "0.5", "0.5.0.1", "v0.5.0"].map(Release::parse), [None; 4]);
    }
}
