//! Sets of CPUs or NUMA nodes.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::{BitAnd, BitOr, Sub};
use std::str::FromStr;

/// Linux supports at most 8192 CPUs.
const MAX_ID: u32 = 8191;

/// Written in the list format of cpuset(7): `0-3,8`.
#[derive(Clone, Debug, Default, PartialEq, Eq, derive_more::Deref)]
pub struct IdSet(BTreeSet<u32>);

wheelhouse_base::serde_as_text!(IdSet);

#[derive(Debug, thiserror::Error)]
#[error("{0:?} is not a number or an ascending range of numbers up to {MAX_ID}; write a list such as 0-3,8")]
pub struct InvalidIdSet(String);

impl FromStr for IdSet {
    type Err = InvalidIdSet;

    fn from_str(list: &str) -> Result<Self, InvalidIdSet> {
        let mut ids = BTreeSet::new();
        for part in list.split(',').map(str::trim).filter(|part| !part.is_empty()) {
            let (first, last) = part.split_once('-').unwrap_or((part, part));
            match (first.parse::<u32>(), last.parse()) {
                (Ok(first), Ok(last)) if first <= last && last <= MAX_ID => ids.extend(first..=last),
                _ => return Err(InvalidIdSet(part.to_owned())),
            }
        }
        Ok(Self(ids))
    }
}

impl fmt::Display for IdSet {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ids: Vec<u32> = self.iter().copied().collect();
        let runs = ids.chunk_by(|id, next| id + 1 == *next).map(|run| match run {
            [first, .., last] => format!("{first}-{last}"),
            _ => run[0].to_string(),
        });
        formatter.write_str(&runs.collect::<Vec<_>>().join(","))
    }
}

impl FromIterator<u32> for IdSet {
    /// Drops ids that no machine has, so that every set can be read back from a checkpoint.
    fn from_iter<I: IntoIterator<Item = u32>>(ids: I) -> Self {
        Self(ids.into_iter().filter(|id| *id <= MAX_ID).collect())
    }
}

impl Sub for &IdSet {
    type Output = IdSet;

    fn sub(self, other: Self) -> IdSet {
        IdSet(&self.0 - &other.0)
    }
}

impl BitAnd for &IdSet {
    type Output = IdSet;

    fn bitand(self, other: Self) -> IdSet {
        IdSet(&self.0 & &other.0)
    }
}

impl BitOr for &IdSet {
    type Output = IdSet;

    fn bitor(self, other: Self) -> IdSet {
        IdSet(&self.0 | &other.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_are_normalized_and_bad_ones_refused() {
        assert_eq!("8, 0-2,3,10-11\n".parse::<IdSet>().unwrap().to_string(), "0-3,8,10-11");
        assert_eq!("".parse::<IdSet>().unwrap().to_string(), "");
        for list in ["3-1", "a", "-1", "1-", "1 2", "0-4000000000"] {
            assert!(list.parse::<IdSet>().is_err(), "{list}");
        }
    }
}
