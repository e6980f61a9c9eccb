//! The numbers of Wheelhouse's releases, and which of them may run beside this build.

use std::fmt;

/// A release such as 0.5.0. A development build counts as the release that it precedes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Release([u32; 3]);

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
