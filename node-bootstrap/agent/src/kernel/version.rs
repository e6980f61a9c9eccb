//! The kernel's version, for behaviour that a probe cannot detect.

/// Major and minor version of Linux.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Version(pub u32, pub u32);

impl Version {
    /// An unreadable version counts as the newest, so no workaround is applied.
    pub fn running() -> Self {
        std::fs::read_to_string("/proc/sys/kernel/osrelease").ok().and_then(|release| Self::parse(&release)).unwrap_or(Self(u32::MAX, 0))
    }

    fn parse(release: &str) -> Option<Self> {
        let mut numbers = release.split(|character: char| !character.is_ascii_digit());
        Some(Self(numbers.next()?.parse().ok()?, numbers.next()?.parse().ok()?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn releases_of_distributions_are_parsed() {
        assert_eq!(Version::parse("5.10.0-28-cloud-amd64\n"), Some(Version(5, 10)));
        assert_eq!(Version::parse("6.1-rc3"), Some(Version(6, 1)));
        assert_eq!(Version::parse("linux"), None);
    }
}
