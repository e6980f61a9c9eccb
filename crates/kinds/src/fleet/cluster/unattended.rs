//! The settings that make the service act later by itself: who chose them, and the rules of an expiry.

use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use wheelhouse_base::Timestamp;
use wheelhouse_meta::field::{FieldError, Path};

use super::Cluster;
use super::settings::table::{AUTO_UPGRADE, EXPIRES_AT, MACHINE_MAX_AGE, MAINTENANCE_WINDOW, RESERVED_MEMORY};
use super::settings::{ClusterSettings, Setting, SettingType, Typed};
use super::upgrade::Minor;
use crate::fleet::{Annotated, Annotation, annotations};
use crate::kind::Verdict;

/// How far ahead a tenant may set an expiry.
pub const TIME_TO_LIVE: RangeInclusive<Duration> = Duration::from_secs(60)..=Duration::from_secs(30 * 86_400);

/// The tenant API's clock may be this far ahead of the system cluster's.
const CLOCK_MARGIN: Duration = Duration::from_secs(3600);

/// Why a cluster cannot have both.
pub const PROTECTED_AND_EXPIRING: &str = "a time to live and deletion protection exclude each other; set expiresAt=none or deletionProtection=false";

/// The settings whose author is recorded.
pub const AUTHORED: [Setting; 4] = [EXPIRES_AT.setting, AUTO_UPGRADE.setting, MACHINE_MAX_AGE.setting, MAINTENANCE_WINDOW.setting];

const AUTHOR: Annotation<Author> = annotations::SET_BY.of();

/// Who gave a setting its value.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Author {
    pub user: String,
    /// The ID of the key or login.
    pub key: String,
    /// In Unix seconds.
    pub at: i64,
    /// An operator changes a setting without its author, who then no longer counts.
    value: Value,
}

impl Author {
    pub fn new(user: &str, key: &str, at: Timestamp) -> Self {
        Self { user: user.to_owned(), key: key.to_owned(), at: at.as_secs(), value: Value::Null }
    }

    /// Signs those of [`AUTHORED`] that are in `fields`, in a Cluster or its merge patch. `fields` has canonical values.
    pub fn sign(&self, fields: &Value, object: &mut impl Annotated) {
        for (setting, value) in AUTHORED.iter().filter_map(|setting| Some((setting, fields.get(setting.name)?))) {
            let author = (*value != setting.default_value()).then(|| Self { value: value.clone(), ..self.clone() });
            AUTHOR.with_suffix(setting.name).set(object, author.as_ref());
        }
    }
}

impl Cluster {
    /// The value of a setting that is not in the spec. This is cheaper than [`Cluster::settings`].
    pub fn setting<T: SettingType>(&self, typed: &Typed<T>) -> T {
        ClusterSettings::only(&self.metadata, &typed.setting).read(typed)
    }

    /// When its time to live ends.
    pub fn expires_at(&self) -> Option<Timestamp> {
        self.setting(&EXPIRES_AT).map(|at| Timestamp::from_micros(at.as_microsecond()))
    }

    /// In bytes. The system cluster never gives way, and needs none.
    pub fn reserved_memory(&self) -> u64 {
        if self.is_system() { 0 } else { self.setting(&RESERVED_MEMORY).0 }
    }

    /// `None` unless the present value was set through the tenant API.
    pub fn author_of(&self, setting: &Setting) -> Option<Author> {
        let author = AUTHOR.with_suffix(setting.name).get(&self.metadata)?;
        (author.value == ClusterSettings::only(&self.metadata, setting).get(setting)).then_some(author)
    }

    /// The version that the tenant last chose, if a maintenance window has since ordered a newer one.
    pub fn declared_version(&self) -> Option<Minor> {
        let declared: Minor = annotations::DECLARED_VERSION.text(&self.metadata)?.parse().ok()?;
        let reached: Minor = self.pending_upgrade().map_or(&self.spec.version, |order| &order.to).parse().ok()?;
        (declared < reached).then_some(declared)
    }
}

/// An expiry in the past is refused, so a tenant API whose clock is behind cannot have a cluster deleted early.
pub(super) fn validate(new: &Cluster, old: Option<&Cluster>, now: Timestamp, verdict: &mut Verdict) {
    let Some(at) = new.expires_at() else { return };
    let is_new = old.and_then(Cluster::expires_at) != Some(at);
    let problem = if new.spec.deletion_protection && (is_new || old.is_some_and(|old| !old.spec.deletion_protection)) {
        PROTECTED_AND_EXPIRING
    } else if is_new && new.is_system() {
        "the system cluster cannot expire"
    } else if is_new && (at <= now || at.since(now) > *TIME_TO_LIVE.end() + CLOCK_MARGIN) {
        "must be in the next 30 days by the service's clock"
    } else {
        return;
    };
    verdict.errors.push(FieldError::forbidden(&Path::new("spec").child(EXPIRES_AT.setting.name), problem));
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::settings::merge_patch;
    use super::*;

    fn cluster(fields: &Value) -> Cluster {
        let mut object = json!({"metadata": {"name": "shop", "namespace": "tenant-a"}});
        wheelhouse_meta::patch::merge_value(&mut object, merge_patch(fields));
        serde_json::from_value(object).unwrap()
    }

    fn is_valid(new: &Value, old: Option<&Value>, second: i64) -> bool {
        let mut verdict = Verdict::default();
        validate(&cluster(new), old.map(cluster).as_ref(), Timestamp::from_secs(second), &mut verdict);
        verdict.errors.is_empty()
    }

    #[test]
    fn new_expiry_is_in_the_next_month_and_a_stored_one_may_be_over() {
        let soon = json!({"expiresAt": "1970-03-01T00:00:00Z"});
        let second = 59 * 86_400;
        assert_eq!([0, second - 30 * 86_400, second - 1, second].map(|now| is_valid(&soon, None, now)), [false, true, true, false]);
        assert!(is_valid(&soon, Some(&soon), second + 1));
    }

    #[test]
    fn expiry_and_protection_exclude_each_other_in_either_order() {
        let (expiring, protected) = (json!({"expiresAt": "1970-01-02T00:00:00Z"}), json!({"deletionProtection": true}));
        let both = json!({"expiresAt": "1970-01-02T00:00:00Z", "deletionProtection": true});
        assert_eq!([None, Some(&expiring), Some(&protected)].map(|old| is_valid(&both, old, 0)), [false; 3]);
        assert!(is_valid(&both, Some(&both), 0), "an older build has stored both");
    }

    #[test]
    fn author_counts_only_for_the_value_that_they_set() {
        let fields = json!({"machineMaxAge": "21d"});
        let mut shop = cluster(&fields);
        Author::new("acme:ada", "k", Timestamp::from_secs(7)).sign(&fields, &mut shop.metadata);
        assert_eq!(shop.author_of(&MACHINE_MAX_AGE.setting).map(|author| (author.user, author.at)), Some(("acme:ada".into(), 7)));
        shop.set_annotation(&MACHINE_MAX_AGE.setting.annotation(), Some("2d".into()));
        assert_eq!(shop.author_of(&MACHINE_MAX_AGE.setting), None);
    }
}
