//! The values of `spec.provider`: `ec2`, `local`, `ec2.NAME` and `driver.NAME`.

use wheelhouse_meta::validation::dns1123_label;

/// Of the part after the dot.
const MAX_NAME: usize = 30;

/// The kind of controller that serves a provider.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProviderKind {
    /// `ec2`, or `ec2.NAME` for another account, region or architecture.
    Ec2,
    /// `local`
    Local,
    /// `driver.NAME`: a program of the operator creates the machines.
    Driver,
}

impl ProviderKind {
    /// `None` if the string is not a provider's name.
    pub fn of(provider: &str) -> Option<Self> {
        match provider.split_once('.') {
            None if provider == "ec2" => Some(Self::Ec2),
            None if provider == "local" => Some(Self::Local),
            Some((_, name)) if name.len() > MAX_NAME || !dns1123_label(name).is_empty() => None,
            Some(("ec2", _)) => Some(Self::Ec2),
            Some(("driver", _)) => Some(Self::Driver),
            _ => None,
        }
    }
}

/// Whether a driver may give a type, zone or image this name. Types and zones become label values.
pub fn is_driver_word(word: &str) -> bool {
    let is_edge = |c: char| c.is_ascii_alphanumeric();
    word.len() <= 63 && word.starts_with(is_edge) && word.ends_with(is_edge) && word.chars().all(|c| is_edge(c) || "-_.".contains(c))
}
