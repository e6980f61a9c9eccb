//! The types of single settings. Most stand for flags of Kubernetes' components.

use serde_json::Value;

use super::{Choice, SettingType};

/// The scoring strategy of the scheduler's plugin `NodeResourcesFit`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Scoring {
    /// Spreads pods over the nodes.
    #[default]
    LeastAllocated,
    /// Packs pods onto few nodes.
    MostAllocated,
}

impl Choice for Scoring {
    const ALL: &'static [(Self, &'static str)] = &[(Self::LeastAllocated, "LeastAllocated"), (Self::MostAllocated, "MostAllocated")];
}

/// What a maintenance window may upgrade.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum AutoUpgrade {
    Agents,
    Version,
}

impl Choice for AutoUpgrade {
    const ALL: &'static [(Self, &'static str)] = &[(Self::Agents, "agents"), (Self::Version, "version")];
}

/// Includes both ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PortRange {
    pub first: u16,
    pub last: u16,
}

impl SettingType for PortRange {
    fn parse(text: &str) -> Result<Self, String> {
        let range = text.split_once('-').and_then(|(first, last)| Some(Self { first: first.trim().parse().ok()?, last: last.trim().parse().ok()? }));
        range.filter(|range| (1..=range.last).contains(&range.first)).ok_or_else(|| "a range of ports such as 30000-32767".into())
    }

    fn to_json(&self) -> Value {
        format!("{}-{}", self.first, self.last).into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn port_range_has_two_ports_in_order() {
        assert_eq!(PortRange::parse("80 - 65535").unwrap().to_json(), "80-65535");
        for text in ["", "80", "0-80", "90-80", "1-65536", "1-2-3", "-80"] {
            assert!(PortRange::parse(text).is_err(), "{text}");
        }
    }
}
