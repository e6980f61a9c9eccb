//! ApiKey: a credential for the tenant API, in the tenant's namespace. Only its hash is stored.
//!
//! A key reads `whk_<name of this object>_<43 base64url characters>`; the hash covers the whole text. Deleting the object revokes the key.
//!
//! A key with a role, and a login, start with `whr_`. Their objects have [`SCOPE_LABEL`], so one that lacks its fields has no rights, and never all.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_meta::field::{FieldError, Path};
use wheelhouse_schema::Schema;

use super::account_settings::AccountSettingsSpec;
use super::object::{Object, resource};
use super::role::{Grant, Grants, Role, validate_patterns};
use super::{GROUP, VERSION, info, schema as shapes};
use crate::kind::{Column, KindInfo, RequestContext, TypedKind, Verdict};
use crate::table;
use crate::time::timestamp;
use crate::validation;

pub type ApiKey = Object<ApiKeySpec, NoStatus>;

resource!(ApiKey, "ApiKey", "apikeys", k8s_openapi::NamespaceResourceScope);

/// On every key but an account's `whk_` keys. Never changes.
pub const SCOPE_LABEL: &str = "fleet.wheelhouse.dev/scope";
/// The label's value on a `whs_` key.
pub const KUBERNETES_SCOPE: &str = "kubernetes";
/// The label's value on a `whr_` key.
pub const ROLE_SCOPE: &str = "role";

/// Logins of one account that have not expired.
pub const MAX_LOGINS: usize = 5000;
/// Of those, one user's. All CI jobs of a repository may be one user, and one matrix has 256.
pub const MAX_LOGINS_PER_USER: usize = 1024;
/// A cluster token carries them all in one header.
pub const MAX_GROUPS: usize = 256;
/// Bytes in the name of a user or a group, with its prefix.
pub const MAX_NAME: usize = 512;

/// Room for a sentence.
const MAX_DESCRIPTION: usize = 256;

/// SHA-256 in lower-case hexadecimal.
const HASH_LENGTH: usize = 64;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ApiKeySpec {
    /// The tenant's id.
    #[serde(default)]
    pub tenant: String,
    /// SHA-256 of the whole key, 64 lower-case hexadecimal digits.
    #[serde(default)]
    pub hash: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created: Option<Time>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// Read it with [`ApiKey::grants`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<Role>,
    /// Patterns of the clusters that `role` is for.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub clusters: Vec<String>,
    /// Who logged in, with the provider's prefix. A login has no role of its own.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub user: String,
    /// The user's groups at that time.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<String>,
    /// Can only move to an earlier time. The fleet deletes the object then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<Time>,
    /// The user or key that created it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub created_by: String,
    /// Written at most once a day.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_used_at: Option<Time>,
}

impl ApiKey {
    pub fn is_login(&self) -> bool {
        !self.spec.user.is_empty()
    }

    pub fn expires_at(&self) -> Option<Timestamp> {
        self.spec.expires_at.as_ref().map(timestamp)
    }

    pub fn is_expired(&self, now: Timestamp) -> bool {
        self.expires_at().is_some_and(|at| at <= now)
    }

    /// The keys and the user that it stems from. A login stems from its user, and a key of an older build names at most its creator.
    pub fn creators(&self) -> Vec<String> {
        let named = || [&self.spec.user, &self.spec.created_by].into_iter().filter(|name| !name.is_empty()).cloned().collect();
        super::annotations::CREATED_BY.get(&self.metadata).filter(|chain| !chain.is_empty()).unwrap_or_else(named)
    }

    /// The value of [`SCOPE_LABEL`].
    pub fn scope(&self) -> Option<&str> {
        self.metadata.labels.as_ref()?.get(SCOPE_LABEL).map(String::as_str)
    }

    /// What its holder may do under the account's present settings. Does not check the expiry.
    pub fn grants(&self, settings: &AccountSettingsSpec) -> Grants {
        match (self.spec.role, self.scope()) {
            _ if settings.is_revoked(self.name()) => Grants::default(),
            _ if self.is_login() => settings.grants_of(&self.spec.user, &self.spec.groups),
            (Some(role), _) => Grants(vec![Grant { role, clusters: self.spec.clusters.clone() }]),
            (None, None) => Grants(vec![Grant::everywhere(Role::Owner)]),
            (None, Some(KUBERNETES_SCOPE)) => Grants(vec![Grant::everywhere(Role::Admin)]),
            (None, Some(_)) => Grants::default(),
        }
    }
}

/// A key has no status.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct NoStatus {}

pub struct ApiKeyKind;

impl TypedKind for ApiKeyKind {
    type Object = ApiKey;

    const INFO: KindInfo = KindInfo { subresources: &[], ..info(KindInfo::namespaced(GROUP, VERSION, "ApiKey", "apikeys", "apikey")) };

    fn schema() -> Option<Schema> {
        Some(schema())
    }

    fn prepare_create(object: &mut ApiKey, _: &RequestContext<'_>) -> Verdict {
        object.clear_status();
        validate(object)
    }

    fn prepare_update(new: &mut ApiKey, old: &ApiKey, _: &RequestContext<'_>) -> Verdict {
        new.clear_status();
        let mut verdict = validate(new);
        let spec = Path::new("spec");
        if new.spec.hash != old.spec.hash {
            verdict.errors.push(FieldError::immutable(&spec.child("hash"), &new.spec.hash));
        }
        if new.spec.tenant != old.spec.tenant {
            verdict.errors.push(FieldError::immutable(&spec.child("tenant"), &new.spec.tenant));
        }
        // Cluster tokens carry a copy of these.
        let rights = |key: &ApiKey| json!([key.scope(), key.spec.role, key.spec.clusters, key.spec.user, key.spec.groups, key.spec.created_by]);
        if rights(new) != rights(old) {
            verdict.errors.push(FieldError::forbidden(&spec, "the scope, role, clusters, user, groups and creator of a key cannot be changed"));
        }
        if old.expires_at().is_some_and(|before| !new.is_expired(before)) {
            verdict.errors.push(FieldError::forbidden(&spec.child("expiresAt"), "the life of a key cannot be extended"));
        }
        verdict
    }

    const COLUMNS: &'static [Column] =
        &[table::NAME, table::text("Tenant", "Tenant that owns the key."), table::text("Description", "Description of the key."), table::AGE];

    fn cells(object: &ApiKey, _: Timestamp) -> Vec<Value> {
        let spec = &object.spec;
        vec![spec.tenant.as_str().into(), spec.description.as_str().into()]
    }

    const SELECTABLE: &'static [&'static str] = &["spec.user"];

    fn selectable_fields(object: &ApiKey) -> Vec<(&'static str, String)> {
        vec![("spec.user", object.spec.user.clone())]
    }
}

fn validate(key: &ApiKey) -> Verdict {
    let mut verdict = Verdict::default();
    let spec = Path::new("spec");
    let hash = spec.child("hash");
    if key.spec.hash.is_empty() {
        verdict.errors.push(FieldError::required(&hash, ""));
    } else if key.spec.hash.len() != HASH_LENGTH || !key.spec.hash.bytes().all(|b| matches!(b, b'0'..=b'9' | b'a'..=b'f')) {
        verdict.errors.push(FieldError::invalid(&hash, &key.spec.hash, "must be a SHA-256 in lower-case hexadecimal"));
    }
    let tenant = spec.child("tenant");
    if key.spec.tenant.is_empty() {
        verdict.errors.push(FieldError::required(&tenant, ""));
    } else if key.namespace() != super::tenant_namespace(&key.spec.tenant) {
        verdict.errors.push(FieldError::invalid(&tenant, &key.spec.tenant, "must be the tenant whose namespace holds the key"));
    }
    if key.spec.description.len() > MAX_DESCRIPTION {
        verdict.errors.push(FieldError::too_long(&spec.child("description"), MAX_DESCRIPTION));
    }
    validate_rights(key, &spec, &mut verdict);
    verdict
}

fn validate_rights(key: &ApiKey, path: &Path<'_>, verdict: &mut Verdict) {
    let (spec, errors) = (&key.spec, &mut verdict.errors);
    if (spec.role.is_some() || key.is_login()) && matches!(key.scope(), None | Some(KUBERNETES_SCOPE)) {
        let detail = format!("a key with a role or a user needs the label {SCOPE_LABEL}, with a value other than {KUBERNETES_SCOPE}");
        errors.push(FieldError::required(&Path::new("metadata.labels"), detail));
    }
    match spec.role {
        Some(_) if key.is_login() => errors.push(FieldError::forbidden(&path.child("role"), "a login has the role of its member")),
        Some(_) => validate_patterns(&spec.clusters, &path.child("clusters"), errors),
        None if !spec.clusters.is_empty() => errors.push(FieldError::required(&path.child("role"), "a key for some clusters needs a role")),
        None => {}
    }
    if key.is_login() && spec.expires_at.is_none() {
        errors.push(FieldError::required(&path.child("expiresAt"), "a login must expire"));
    }
    if !key.is_login() && !spec.groups.is_empty() {
        errors.push(FieldError::required(&path.child("user"), "only a login has groups"));
    }
    validation::at_most(spec.groups.len(), MAX_GROUPS, &path.child("groups"), errors);
    let mut names = [("user", &spec.user), ("createdBy", &spec.created_by)].into_iter().chain(spec.groups.iter().map(|group| ("groups", group)));
    if let Some((field, _)) = names.find(|(_, name)| name.len() > MAX_NAME) {
        errors.push(FieldError::too_long(&path.child(field), MAX_NAME));
    }
}

pub fn schema() -> Schema {
    let spec = shapes::structure([
        ("tenant", shapes::string()),
        ("hash", shapes::string()),
        ("created", shapes::time()),
        ("description", shapes::string()),
        ("role", shapes::string()),
        ("clusters", shapes::atomic_list(shapes::string())),
        ("user", shapes::string()),
        ("groups", shapes::atomic_list(shapes::string())),
        ("expiresAt", shapes::time()),
        ("createdBy", shapes::string()),
        ("lastUsedAt", shapes::time()),
    ]);
    shapes::object(spec, None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_belongs_to_its_namespace() {
        let spec = ApiKeySpec { tenant: "t1".into(), hash: "0".repeat(64), ..ApiKeySpec::default() };
        assert!(validate(&Object::new("ApiKey", "tenant-t1", "k", spec.clone())).errors.is_empty());
        assert_eq!(validate(&Object::new("ApiKey", "tenant-t2", "k", spec.clone())).errors.len(), 1);
        let clear_text = ApiKeySpec { hash: "whk_k_secret".into(), ..spec };
        assert_eq!(validate(&Object::new("ApiKey", "tenant-t1", "k", clear_text)).errors.len(), 1);
    }

    const NOON: &str = "2026-01-01T12:00:00Z";

    fn key(scope: Option<&str>, mut spec: Value) -> ApiKey {
        spec["tenant"] = "t1".into();
        spec["hash"] = "0".repeat(64).into();
        shapes::assert_known(&schema(), &json!({"spec": spec}));
        let mut key: ApiKey = Object::new("ApiKey", "tenant-t1", "k", serde_json::from_value(spec).unwrap());
        key.metadata.labels = scope.map(|scope| [(SCOPE_LABEL.to_owned(), scope.to_owned())].into());
        key
    }

    #[test]
    fn role_comes_from_the_kind_of_key_and_is_none_once_revoked_or_dropped() {
        let members = json!({"members": [{"group": "acme:sre", "role": "auditor", "clusters": ["*"]}]});
        let mut settings: AccountSettingsSpec = serde_json::from_value(members).unwrap();
        let keys = [
            key(None, json!({})),
            key(Some(KUBERNETES_SCOPE), json!({})),
            key(Some(ROLE_SCOPE), json!({"user": "acme:ada", "groups": ["acme:sre"], "expiresAt": NOON})),
            key(Some(ROLE_SCOPE), json!({"role": "viewer", "clusters": ["sh*"], "createdBy": "acme:ada"})),
            key(Some(ROLE_SCOPE), json!({})),
        ];
        assert!(keys.iter().all(|key| validate(key).errors.is_empty()));
        let roles = keys.each_ref().map(|key| key.grants(&settings).on_cluster("shop"));
        assert_eq!(roles, [Some(Role::Owner), Some(Role::Admin), Some(Role::Auditor), Some(Role::Viewer), None]);
        settings.revoke("k", Timestamp::from_secs(0));
        assert!(keys.iter().all(|key| key.grants(&settings).is_empty()));
    }

    #[test]
    fn key_that_an_older_host_would_widen_is_refused() {
        for scope in [None, Some(KUBERNETES_SCOPE)] {
            assert_eq!(validate(&key(scope, json!({"role": "viewer", "clusters": ["*"]}))).errors.len(), 1);
        }
        assert_eq!(validate(&key(None, json!({"clusters": ["shop"]}))).errors.len(), 1);
    }

    #[test]
    fn update_cannot_widen_or_extend_a_key() {
        let viewer = |role: &str, expires: Value| json!({"role": role, "clusters": ["*"], "expiresAt": expires, "lastUsedAt": expires});
        let old = key(Some(ROLE_SCOPE), viewer("viewer", json!(NOON)));
        let is_allowed = |spec| ApiKeyKind::prepare_update(&mut key(Some(ROLE_SCOPE), spec), &old, &RequestContext::default()).errors.is_empty();
        assert!(is_allowed(viewer("viewer", json!(NOON))) && is_allowed(viewer("viewer", json!("2026-01-01T11:00:00Z"))));
        assert!(!is_allowed(viewer("owner", json!(NOON))));
        assert!(!is_allowed(viewer("viewer", Value::Null)) && !is_allowed(viewer("viewer", json!("2026-01-01T13:00:00Z"))));
    }
}
