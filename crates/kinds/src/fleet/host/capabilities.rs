//! What a host's build supports: one list of names, which it publishes with each heartbeat.
//!
//! The list has features such as [`IDENTITY`], each minor such as `v1.37`, and `setting/NAME` for
//! each of a cluster's settings. It names the process that wrote it, because an older build that
//! takes over the host does not remove it.

use wheelhouse_schema::Minor;

use super::Host;
use crate::fleet::annotations::{CAPABILITIES, VISIBILITY_INCARNATION};
use crate::fleet::cluster::settings::{ClusterSettings, table};

pub const ANNOTATION: &str = CAPABILITIES.key;

/// Accepts node groups of `ec2.NAME` and `driver.NAME`.
pub const NAMED_PROVIDERS: &str = "named-providers";
/// Enforces roles, address lists and the public issuer.
pub const IDENTITY: &str = "identity";
/// Applies audit policies, and delivers to destinations.
pub const VISIBILITY: &str = "visibility";
/// Records the creators of credentials inside a cluster, and refuses the revoked ones.
pub const LEDGER: &str = "ledger";
/// Takes copies of volumes, and fills claims from them.
pub const VOLUME_COPIES: &str = "volume-copies";

const FEATURES: &[&str] = &[IDENTITY, VISIBILITY, LEDGER, NAMED_PROVIDERS, VOLUME_COPIES];

/// The value of [`CAPABILITIES`] for a process of this build.
pub fn of_this_build(incarnation: &str) -> String {
    let mut names: Vec<String> = FEATURES.iter().map(|name| (*name).to_owned()).collect();
    names.extend(Minor::all().map(|minor| minor.name().to_owned()));
    names.extend(table::ALL.iter().map(|setting| of_setting(setting.name)));
    format!("{incarnation}:{}", names.join(","))
}

/// Whether every host has a capability. A host that has never reported does not count. One that is
/// down does, because it may return.
pub fn all_have<'a>(hosts: impl IntoIterator<Item = &'a Host>, capability: &str) -> bool {
    hosts.into_iter().all(|host| host.status.is_none() || host.has_capability(capability))
}

/// Like [`all_have`], for each of the settings.
pub fn all_know_settings(hosts: &[Host], settings: &ClusterSettings) -> bool {
    settings.names().all(|name| all_have(hosts, &of_setting(name)))
}

fn of_setting(name: &str) -> String {
    format!("setting/{name}")
}

impl Host {
    pub(super) fn has_capability(&self, name: &str) -> bool {
        let Some(status) = &self.status else { return name == Minor::UNRECORDED.name() };
        let is_current = |incarnation: &str| incarnation == status.incarnation;
        if let Some((incarnation, list)) = CAPABILITIES.text(&self.metadata).and_then(|text| text.rsplit_once(':'))
            && is_current(incarnation)
        {
            return list.split(',').any(|listed| listed == name);
        }
        // Release 0.3.0 has three marks instead of the list, and earlier ones serve only 1.36.
        match (name, &status.minors) {
            (IDENTITY, _) => is_current(&status.identity_incarnation),
            (VISIBILITY, _) => VISIBILITY_INCARNATION.text(&self.metadata).is_some_and(is_current),
            (_, Some(minors)) if is_current(&minors.incarnation) => minors.offered.iter().any(|offered| offered == name),
            _ => name == Minor::UNRECORDED.name(),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::fleet::host::{HostMinors, all_know_identity, all_know_visibility};

    #[test]
    fn list_counts_until_an_older_build_takes_over_the_host() {
        let settings: ClusterSettings = serde_json::from_value(json!({"deletionProtection": true})).unwrap();
        let known = |status: Value| {
            let annotations = json!({ANNOTATION: of_this_build("new"), VISIBILITY_INCARNATION.key: "0.3.0"});
            let hosts: [Host; 1] = [serde_json::from_value(json!({"metadata": {"annotations": annotations}, "status": status})).unwrap()];
            assert!(hosts[0].offers("v1.36") && !all_have(&hosts, "setting/tier"));
            [hosts[0].offers("v1.37"), all_know_identity(&hosts), all_know_visibility(&hosts), all_know_settings(&hosts, &settings)]
        };
        assert_eq!(known(json!({"incarnation": "new"})), [true; 4]);
        let marked = |running: &str| json!({"incarnation": running, "identityIncarnation": "0.3.0", "minors": HostMinors::of_this_build("0.3.0")});
        assert_eq!(known(marked("0.3.0")), [true, true, true, false]);
        assert_eq!(known(marked("0.2.0")), [false; 4]);
    }
}
