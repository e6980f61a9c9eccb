//! Compares a host's settings with the service's.

use serde::{Deserialize, Serialize};

/// The file in a host's data directory that holds [`Saved`].
pub const FILE: &str = "service.json";

/// What all hosts of a service share. Credentials are not part of it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// `None` in a service without backups.
    #[serde(default)]
    pub archive: Option<Archive>,
}

/// The flags of `wheelhouse-host run` with the same names.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Archive {
    pub location: String,
    pub recovery_public_key: String,
    pub days: u32,
    pub daily_days: u32,
    pub tenant_bucket_endpoints: Vec<String>,
}

/// What a host remembers of the service's settings.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Saved {
    /// The service's settings as last read.
    pub service: Option<Settings>,
    /// The last settings that this host ran with while they were the service's.
    pub agreed: Option<Settings>,
    /// The service is new, and its operator has chosen neither an archive nor `--no-archive`.
    #[serde(rename = "undecided", skip_serializing_if = "std::ops::Not::not")]
    pub is_undecided: bool,
}

/// Why a host cannot archive to the service's location.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ArchiveGap {
    /// Its own flags name another archive, or none.
    OtherFlags,
    /// The service's archive has changed since the host started.
    NeedsRestart,
    /// The host has never read the service's backups there.
    Unreachable,
}

impl ArchiveGap {
    /// What the operator can do.
    pub fn message(self) -> &'static str {
        match self {
            Self::OtherFlags => "the host's flags name another archive than the service's; correct or remove them, and restart the host",
            Self::NeedsRestart => "the service's archive has changed; restart the host",
            Self::Unreachable => "the host cannot read the service's archive; mount the shared folder, or restart it with the bucket's credentials",
        }
    }
}

impl Settings {
    pub fn location(&self) -> Option<&str> {
        self.archive.as_ref().map(|archive| archive.location.trim_end_matches('/'))
    }
}

impl Saved {
    /// The service's location, if a host that starts with `own` replaces it.
    pub fn abandoned_location(&self, own: &Settings) -> Option<&str> {
        self.service.as_ref()?.location().filter(|old| self.prevailing(own).is_none() && own.location() != Some(*old))
    }

    /// The service's settings, unless a host that starts with `own` replaces them.
    pub fn prevailing(&self, own: &Settings) -> Option<&Settings> {
        self.service.as_ref().filter(|service| !publishes(own, self.agreed.as_ref(), service))
    }
}

/// Whether a host that starts with its own flags makes them the service's. `agreed` is what it last ran with in agreement with the service.
///
/// Only a change of its flags counts. A host that restarts with old flags, or joins with a typo, must not redirect the service's backups.
pub fn publishes(own: &Settings, agreed: Option<&Settings>, service: &Settings) -> bool {
    own != service && (service.archive.is_none() || agreed == Some(service))
}

/// `None` if the host archives to the service's location, or if the service has no archive.
pub fn gap(own: &Settings, has_flags: bool, service: &Settings) -> Option<ArchiveGap> {
    let differs = service.archive.is_some() && own.location() != service.location();
    differs.then_some(if has_flags { ArchiveGap::OtherFlags } else { ArchiveGap::NeedsRestart })
}

/// The service's recovery key, if the host archives to the service's location.
///
/// It overrides the host's own key. A leader deletes the key files for other keys, so one host with an old key would lock the operator out.
pub fn recovery_key<'a>(own: &Settings, service: &'a Settings) -> Option<&'a str> {
    service.archive.as_ref().filter(|_| own.location() == service.location()).map(|archive| archive.recovery_public_key.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(location: &str) -> Settings {
        Settings { archive: (!location.is_empty()).then(|| Archive { location: location.into(), ..Archive::default() }) }
    }

    #[test]
    fn only_the_host_that_changes_the_location_abandons_the_old_one() {
        let saved = |service: &str| Saved { service: Some(at(service)), agreed: Some(at("a")), is_undecided: false };
        assert_eq!(saved("a").abandoned_location(&at("b")), Some("a"));
        for (service, own) in [("a", "a/"), ("b", "b"), ("b", "a"), ("", "a")] {
            assert_eq!(saved(service).abandoned_location(&at(own)), None, "{service} {own}");
        }
    }

    #[test]
    fn only_the_first_archive_and_changed_flags_are_published() {
        assert!(publishes(&at("a"), None, &at("")), "backups are turned on");
        assert!(publishes(&at("b"), Some(&at("a")), &at("a")), "the operator changed this host's flags");
        assert!(publishes(&at(""), Some(&at("a")), &at("a")), "backups are turned off");
        assert!(!publishes(&at("a"), Some(&at("a")), &at("b")), "this host still has the old flags");
        assert!(!publishes(&at("typo"), None, &at("a")), "this host is new");
        assert!(!publishes(&at("a"), None, &at("a")));
    }

    #[test]
    fn gap_exists_only_in_a_service_with_an_archive() {
        assert_eq!(gap(&at("a"), true, &at("")), None);
        assert_eq!(gap(&at("a/"), true, &at("a")), None);
        assert_eq!(gap(&at("b"), true, &at("a")), Some(ArchiveGap::OtherFlags));
        assert_eq!(gap(&at(""), false, &at("a")), Some(ArchiveGap::NeedsRestart));
    }

    #[test]
    fn recovery_key_of_the_service_applies_only_at_its_location() {
        let service = Settings { archive: Some(Archive { location: "a".into(), recovery_public_key: "new".into(), ..Archive::default() }) };
        assert_eq!(["a/", "b", ""].map(|location| recovery_key(&at(location), &service)), [Some("new"), None, None]);
    }
}
