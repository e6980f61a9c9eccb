//! The service's level: the one gate for programs of two releases that run side by side.
//!
//! ```text
//! hosts report their release, and the older programs that connect to them
//!     ─▶ none is older for a day, or the operator says so ─▶ the level rises ─▶ the new release's features are allowed
//! ```
//!
//! Until the level rises, nothing is stored that the previous release would drop, so a rollback loses nothing. Code that writes such a thing
//! calls [`ServiceLevel::require`] first. The level falls again when an older program returns, because that would drop new fields too.
//!
//! It is in a ConfigMap and not in a kind of its own, so that replicas of every release serve it.

use std::fmt;
use std::time::Duration;

use k8s_openapi::api::core::v1::ConfigMap;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_base::release::Release;
use wheelhouse_schema::Minor;

use super::Host;
use super::cluster::settings::{Setting, table};

/// The ConfigMap in `wheelhouse-system`.
pub const NAME: &str = "service-level";
const KEY: &str = "level.json";

/// How long all programs run the new release before the level rises by itself.
pub const ROLLBACK_PERIOD: Duration = Duration::from_secs(86_400);

/// The newest minor that [`Release::PREVIOUS`] serves.
const NEWEST_MINOR_OF_PREVIOUS: u32 = 37;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ServiceLevel {
    /// The newest release whose features are allowed.
    pub level: Release,
    /// The operator keeps the level from rising by itself.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub held: bool,
    /// Since when no program is older than this build, while the level still is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub upgraded_since: Option<Timestamp>,
}

/// The one refusal for whatever needs a higher level.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{what} needs Wheelhouse {needs}, and the service is still at the level of {level}; ask its operator to finish the upgrade")]
pub struct NeedsLevel {
    pub what: String,
    pub needs: Release,
    pub level: Release,
}

impl ServiceLevel {
    /// Of a new service.
    pub const NEWEST: Self = Self { level: Release::CURRENT, held: false, upgraded_since: None };
    /// Of a service that an earlier release has created.
    pub const OLDEST: Self = Self { level: Release::PREVIOUS, ..Self::NEWEST };

    /// A missing or malformed ConfigMap gives [`ServiceLevel::OLDEST`].
    pub fn of(stored: Option<&ConfigMap>) -> Self {
        stored.and_then(|map| serde_json::from_str(map.data.as_ref()?.get(KEY)?).ok()).unwrap_or(Self::OLDEST)
    }

    /// The ConfigMap's `data`.
    pub fn data(&self) -> Value {
        json!({KEY: json!(self).to_string()})
    }

    /// The merge patch that stores this level, unless `stored` has changed.
    pub fn patch(&self, stored: &ConfigMap) -> Value {
        json!({"metadata": {"resourceVersion": stored.metadata.resource_version}, "data": self.data()})
    }

    /// `what` is the subject of the refusal, such as `the setting eventTTL`.
    pub fn require(&self, what: impl fmt::Display, needs: Release) -> Result<(), NeedsLevel> {
        if needs <= self.level { Ok(()) } else { Err(NeedsLevel { what: what.to_string(), needs, level: self.level }) }
    }

    /// Where the level ends up beside these programs: it falls to the previous release at once, or rises to this one in time.
    pub fn settled(self, older: &[OlderProgram]) -> Self {
        Self { held: self.held, ..if older.is_empty() { Self::NEWEST } else { Self::OLDEST } }
    }

    /// When the level rises by itself, unless an older program returns.
    pub fn rises_at(&self) -> Option<Timestamp> {
        self.upgraded_since.filter(|_| !self.held).map(|since| since.plus(ROLLBACK_PERIOD))
    }
}

/// The level that a minor needs.
pub fn release_of(minor: Minor) -> Release {
    if minor.number() <= NEWEST_MINOR_OF_PREVIOUS { Release::PREVIOUS } else { Release::CURRENT }
}

/// The one of a cluster's [fields](super::Cluster::fields) that needs the highest level, and that level. `None` if every level allows them.
pub fn needed_by(fields: &Value) -> Option<(String, Release)> {
    highest_need(fields, table::ALL)
}

fn highest_need(fields: &Value, settings: &[Setting]) -> Option<(String, Release)> {
    let minor = fields["version"].as_str().and_then(|version| version.parse::<Minor>().ok());
    let is_set = |setting: &&Setting| !fields[setting.name].is_null() && fields[setting.name] != setting.default_value();
    let settings = settings.iter().filter(is_set).map(|setting| (format!("the setting {}", setting.name), setting.needs));
    let all = settings.chain(minor.map(|minor| (format!("Kubernetes {minor}"), release_of(minor))));
    all.filter(|(_, needs)| *needs > Release::PREVIOUS).max_by_key(|(_, needs)| *needs)
}

/// A program of the service that runs an earlier release than this build.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct OlderProgram {
    /// Such as `wheelhouse-api`.
    pub program: String,
    /// A host's name, or another program's IP address.
    pub location: String,
    /// `None` if it does not say, as up to 0.5.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub release: Option<Release>,
}

impl fmt::Display for OlderProgram {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let release = self.release.map_or_else(|| format!("{} or older", Release::PREVIOUS), |release| release.to_string());
        write!(f, "{} on {} ({release})", self.program, self.location)
    }
}

/// What keeps the level down, sorted.
///
/// A host that is down counts, because it may return. The programs that it has seen do not: they connect to another host if they still run.
pub fn older_programs<'a>(hosts: impl IntoIterator<Item = &'a Host>) -> Vec<OlderProgram> {
    let mut older = Vec::new();
    for (host, status) in hosts.into_iter().filter_map(|host| Some((host, host.status.as_ref()?))) {
        let release = host.release();
        if release < Some(Release::CURRENT) && !status.incarnation.is_empty() {
            older.push(OlderProgram { program: "wheelhouse-host".to_owned(), location: host.name().to_owned(), release });
        } else if super::conditions::find(&status.conditions, super::conditions::READY).is_some_and(|ready| ready.status != "Unknown") {
            older.extend(status.older_programs.iter().cloned());
        }
    }
    older.sort();
    older.dedup();
    older
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fleet::annotations::MACHINE;

    fn host(name: &str, version: &str, ready: &str, sees: &[&str]) -> Host {
        let condition = json!({"type": "Ready", "status": ready, "reason": "", "message": "", "lastTransitionTime": "1970-01-01T00:00:00Z"});
        let seen: Vec<Value> = sees.iter().map(|program| json!({"program": program, "location": "192.0.2.1"})).collect();
        let host = json!({"metadata": {"name": name}, "status": {"incarnation": "i", "conditions": [condition], "olderPrograms": seen}});
        serde_json::from_value(MACHINE.set_in(host, &json!({"incarnation": "i", "version": version}))).unwrap()
    }

    #[test]
    fn dead_host_counts_but_what_it_saw_does_not() {
        let current = Release::CURRENT.to_string();
        let hosts = [
            host("a", &current, "True", &["wheelhouse-endpoint"]),
            host("b", &current, "False", &["wheelhouse-endpoint", "wheelhouse-ec2"]),
            host("c", &current, "Unknown", &["wheelhouse-api"]),
            host("d", "0.5.0 (commit a)", "Unknown", &[]),
            Host::default(),
        ];
        let expected =
            ["wheelhouse-ec2 on 192.0.2.1 (0.5.0 or older)", "wheelhouse-endpoint on 192.0.2.1 (0.5.0 or older)", "wheelhouse-host on d (0.5.0)"];
        assert_eq!(older_programs(&hosts).iter().map(ToString::to_string).collect::<Vec<_>>(), expected);
        crate::fleet::schema::assert_known(&crate::fleet::host::schema(), &json!({"status": hosts[0].status}));
    }

    #[test]
    fn new_release_is_refused_until_the_level_has_risen() {
        assert_eq!(ServiceLevel::OLDEST.require("it", Release::PREVIOUS), Ok(()));
        assert_eq!(ServiceLevel::NEWEST.require("it", Release::CURRENT), Ok(()));
        let refusal = ServiceLevel::OLDEST.require("the setting tier", Release::CURRENT).unwrap_err().to_string();
        assert!(refusal.starts_with("the setting tier needs Wheelhouse 0.6.0, and the service is still at the level of 0.5.0"), "{refusal}");
    }

    #[test]
    fn only_a_value_of_a_new_setting_needs_the_new_level() {
        let mut settings = [table::EVENT_TTL.setting, table::DELETION_PROTECTION.setting];
        settings[1].needs = Release::CURRENT;
        let needs = |fields: Value| highest_need(&fields, &settings);
        assert_eq!(needs(json!({"version": "v1.37", "eventTTL": "2h", "deletionProtection": false, "other": 1})), None);
        assert_eq!(needs(json!({"deletionProtection": null})), None);
        assert_eq!(
            needs(json!({"eventTTL": "2h", "deletionProtection": true})),
            Some(("the setting deletionProtection".to_owned(), Release::CURRENT))
        );
    }

    #[test]
    fn level_reads_back_and_a_damaged_one_allows_nothing_new() {
        let stored = |data: Value| ServiceLevel::of(Some(&serde_json::from_value(json!({"data": data})).unwrap()));
        let waiting = ServiceLevel { held: true, upgraded_since: Some(Timestamp::from_secs(5)), ..ServiceLevel::OLDEST };
        assert_eq!([stored(waiting.data()), stored(ServiceLevel::NEWEST.data())], [waiting, ServiceLevel::NEWEST]);
        assert_eq!([stored(json!({KEY: "0.6.0"})), stored(json!({})), ServiceLevel::of(None)], [ServiceLevel::OLDEST; 3]);
    }
}
