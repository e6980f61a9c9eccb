//! The types of single settings. Most stand for flags of Kubernetes' components.

use serde_json::Value;

use super::{Choice, SettingType};

/// The scoring strategy of the scheduler's plugin `NodeResourcesFit`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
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
pub enum AutoUpgrade {
    Agents,
    Version,
}

impl Choice for AutoUpgrade {
    const ALL: &'static [(Self, &'static str)] = &[(Self::Agents, "agents"), (Self::Version, "version")];
}

/// Whether pod traffic between nodes goes through WireGuard. A stricter value is greater.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum PodEncryption {
    #[default]
    Off,
    /// Between nodes that both have a key.
    Preferred,
    /// A node without a key is cut off.
    Required,
}

impl PodEncryption {
    /// The key in the ConfigMap `kube-system/wheelhouse-network`, which is absent while encryption is off.
    pub const KEY: &'static str = "podEncryption";

    /// Reads the ConfigMap's value. An unknown one, such as a typo or a newer build's, must not turn encryption off.
    pub fn published(text: Option<&str>) -> Self {
        text.map_or(Self::Off, |text| Self::parse(text.trim()).unwrap_or(Self::Required))
    }

    pub fn as_str(self) -> &'static str {
        Self::ALL.iter().find(|(value, _)| *value == self).map_or("", |(_, name)| name)
    }
}

impl Choice for PodEncryption {
    const ALL: &'static [(Self, &'static str)] = &[(Self::Off, "off"), (Self::Preferred, "preferred"), (Self::Required, "required")];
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
    fn published_encryption_is_off_only_if_it_is_absent_or_says_so() {
        use PodEncryption::{Off, Preferred, Required};
        let texts = [None, Some("off"), Some("Preferred\n"), Some("required"), Some(""), Some("strict")];
        assert_eq!(texts.map(PodEncryption::published), [Off, Off, Preferred, Required, Required, Required]);
    }

    #[test]
    fn port_range_has_two_ports_in_order() {
        assert_eq!(PortRange::parse("80 - 65535").unwrap().to_json(), "80-65535");
        for text in ["", "80", "0-80", "90-80", "1-65536", "1-2-3", "-80"] {
            assert!(PortRange::parse(text).is_err(), "{text}");
        }
    }
}
