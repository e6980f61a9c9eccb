//! Cluster tokens (`whc_`): what the tenant API gives the holder of an API key for one cluster.
//!
//! A token is sealed with a key that derives from the cluster's data key, so issuing one writes nothing, and a clone cannot open its source's.
//! It says who its holder is. What the holder may do follows from the account's settings at each request.
//!
//! It is not a certificate, because client-go closes all its connections when a plugin's certificate changes.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::{Deserialize, Serialize};
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::Role;
use wheelhouse_kinds::fleet::account_settings::{AccountSettingsSpec, TOKEN_LIFETIME};
use wheelhouse_pki::{ClusterBundle, SealError, SealingKey};

use super::{CREDENTIAL_ID, authenticated};
use crate::user::User;

pub const PREFIX: &str = "whc_";

/// The longest life of a token. The account's settings list a revoked key for at least as long.
pub const LIFE: Duration = TOKEN_LIFETIME;

/// The group of admins and owners, bound to `cluster-admin`.
pub const ADMINS_GROUP: &str = "wheelhouse:cluster-admins";

/// The group of viewers and auditors, bound to `view` and to `wheelhouse:viewer`.
pub const VIEWERS_GROUP: &str = "wheelhouse:viewers";

/// The contents of a token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ClusterToken {
    /// `<provider>:<name>` for a login, and `key:<id>` for any other key.
    pub user: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<String>,
    /// The API key that the token was issued to.
    pub key_id: String,
    /// A login's role follows the account's members. Any other key's role never changes.
    pub is_login: bool,
    /// The role on this cluster when the token was issued.
    pub role: Role,
    /// The resource version of the settings that `role` is from; 0 if the account has none.
    pub settings_revision: u64,
    pub expires: Timestamp,
    /// When the key expires. Watches and sessions outlive their token, but not their key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key_expires: Option<Timestamp>,
}

impl ClusterToken {
    /// The holder's role on the cluster named `cluster`, by settings of the resource version `revision`.
    ///
    /// Settings that are older than the token's may lack a demotion, so they give at most the token's role.
    pub fn role_by(&self, settings: &AccountSettingsSpec, revision: u64, cluster: &str) -> Option<Role> {
        if settings.is_revoked(&self.key_id) {
            return None;
        }
        if !self.is_login {
            return Some(self.role);
        }
        let role = settings.role_on(&self.user, &self.groups, cluster)?;
        Some(if revision < self.settings_revision { role.min(self.role) } else { role })
    }

    /// The holder, without the group of a role.
    pub fn holder(&self) -> User {
        let extra = [(CREDENTIAL_ID.to_owned(), vec![format!("key={}", self.key_id)])].into();
        User { name: self.user.clone(), uid: String::new(), groups: self.groups.clone(), extra }
    }
}

/// The group that gives a role its rights in a cluster. The role `user` has none.
pub fn group_of(role: Role) -> Option<&'static str> {
    match role {
        Role::User => None,
        Role::Viewer | Role::Auditor => Some(VIEWERS_GROUP),
        Role::Admin | Role::Owner => Some(ADMINS_GROUP),
    }
}

/// The user as RBAC and the audit log see a holder of `role`.
pub fn with_role(mut user: User, role: Role) -> User {
    user.groups.extend(group_of(role).map(str::to_owned));
    authenticated(user)
}

/// Why a token was not opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OpenError {
    #[error("the token is damaged, or was not issued for this cluster")]
    Foreign,
    #[error("the token has expired")]
    Expired,
}

/// Seals and opens the tokens of one cluster.
#[derive(Clone, Debug)]
pub struct TokenKey {
    key: SealingKey,
    context: String,
}

impl TokenKey {
    /// While the data key is rotated, tokens of both keys open.
    pub fn of(bundle: &ClusterBundle) -> Self {
        let derive = |data_key: &[u8; 32]| SealingKey::from_bytes(data_key).expect("a data key has 32 bytes").derive("wheelhouse/cluster-token");
        let key = derive(bundle.data_key());
        let key = match bundle.other_data_key() {
            Some(other) => key.with_fallback(&derive(other)),
            None => key,
        };
        Self { key, context: format!("wheelhouse/cluster-token/{}", bundle.cluster) }
    }

    /// `creators` are the users and keys that the token's key stems from.
    pub fn seal(&self, token: &ClusterToken, creators: &[String]) -> Result<String, SealError> {
        let mut contents = serde_json::json!(token);
        if !creators.is_empty() {
            contents["creators"] = serde_json::json!(creators);
        }
        let plain = contents.to_string().into_bytes();
        Ok(format!("{PREFIX}{}", URL_SAFE_NO_PAD.encode(self.key.seal(&plain, &self.context)?)))
    }

    pub fn open(&self, token: &str, now: Timestamp) -> Result<ClusterToken, OpenError> {
        let plain = self.decrypt(token).ok_or(OpenError::Foreign)?;
        let token: ClusterToken = serde_json::from_slice(&plain).map_err(|_| OpenError::Foreign)?;
        if now < token.expires { Ok(token) } else { Err(OpenError::Expired) }
    }

    /// The creators that were sealed with a token, even an expired one.
    pub fn creators(&self, token: &str) -> Option<Vec<String>> {
        let mut contents: serde_json::Value = serde_json::from_slice(&self.decrypt(token)?).ok()?;
        serde_json::from_value(contents.get_mut("creators")?.take()).ok()
    }

    fn decrypt(&self, token: &str) -> Option<Vec<u8>> {
        let sealed = URL_SAFE_NO_PAD.decode(token.strip_prefix(PREFIX)?).ok()?;
        self.key.open(&sealed, &self.context).ok()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wheelhouse_base::ClusterId;
    use wheelhouse_pki::{KeyKind, RsaKey};

    use super::*;

    const NOW: Timestamp = Timestamp::from_secs(1_800_000_000);

    fn bundle() -> ClusterBundle {
        ClusterBundle::create(ClusterId::from_random(1), &RsaKey::generate().unwrap(), NOW).unwrap()
    }

    fn login(role: Role) -> ClusterToken {
        let (user, groups, key_id) = ("acme:alice".into(), vec!["acme:sre".into()], "k1".into());
        ClusterToken { user, groups, key_id, is_login: true, role, settings_revision: 7, expires: NOW.plus(LIFE), key_expires: None }
    }

    fn settings(role: &str) -> AccountSettingsSpec {
        serde_json::from_value(json!({"members": [{"group": "acme:sre", "role": role, "clusters": ["pr-*"]}]})).unwrap()
    }

    #[test]
    fn token_opens_only_in_its_cluster_and_until_it_expires() {
        let (own, token) = (bundle(), login(Role::Viewer));
        let key = TokenKey::of(&own);
        let sealed = key.seal(&token, &[]).unwrap();
        assert_eq!(key.open(&sealed, NOW), Ok(token));
        assert_eq!(key.open(&sealed, NOW.plus(LIFE)), Err(OpenError::Expired));

        let mut same_keys = own;
        same_keys.cluster = ClusterId::from_random(2);
        assert_eq!(TokenKey::of(&same_keys).open(&sealed, NOW), Err(OpenError::Foreign));
        assert_eq!(TokenKey::of(&bundle()).open(&sealed, NOW), Err(OpenError::Foreign));
        for damaged in ["", PREFIX, "whc_é", &sealed[PREFIX.len()..], &sealed[..sealed.len() - 4], &format!("{sealed}AAAA")] {
            assert_eq!(key.open(damaged, NOW), Err(OpenError::Foreign), "{damaged}");
        }
    }

    #[test]
    fn tokens_survive_a_rotation_of_the_data_key_until_the_old_key_is_retired() {
        let mut bundle = bundle();
        let old = TokenKey::of(&bundle).seal(&login(Role::Viewer), &[]).unwrap();
        bundle.stage(KeyKind::Data, NOW).unwrap();
        let staged = TokenKey::of(&bundle);
        bundle.activate(KeyKind::Data);
        let new = TokenKey::of(&bundle).seal(&login(Role::Viewer), &[]).unwrap();
        let opens = |key: TokenKey| [&old, &new].map(|token| key.open(token, NOW).is_ok());
        assert_eq!(opens(staged), [true, true]);
        assert_eq!(opens(TokenKey::of(&bundle)), [true, true]);
        bundle.retire(KeyKind::Data);
        assert_eq!(opens(TokenKey::of(&bundle)), [false, true]);
    }

    #[test]
    fn login_has_the_role_of_the_settings_but_older_ones_cannot_raise_it() {
        let token = login(Role::Viewer);
        assert_eq!(token.role_by(&settings("admin"), 8, "pr-1"), Some(Role::Admin));
        assert_eq!(token.role_by(&settings("admin"), 6, "pr-1"), Some(Role::Viewer));
        assert_eq!(token.role_by(&settings("user"), 6, "pr-1"), Some(Role::User));
        assert_eq!(token.role_by(&settings("admin"), 8, "shop"), None);
        assert_eq!(token.role_by(&AccountSettingsSpec::default(), 0, "pr-1"), None);
    }

    #[test]
    fn key_keeps_its_role_until_it_is_revoked() {
        let key = ClusterToken { is_login: false, ..login(Role::Viewer) };
        let mut settings = settings("admin");
        assert_eq!(key.role_by(&settings, 8, "pr-1"), Some(Role::Viewer));
        assert_eq!(key.role_by(&AccountSettingsSpec::default(), 0, "shop"), Some(Role::Viewer));
        settings.revoke("k1", NOW);
        assert_eq!([key, login(Role::Admin)].map(|token| token.role_by(&settings, 8, "pr-1")), [None, None]);
    }

    #[test]
    fn each_role_adds_its_group() {
        let groups = |role| with_role(login(role).holder(), role).groups.join(" ");
        assert_eq!(groups(Role::User), "acme:sre system:authenticated");
        assert_eq!([Role::Viewer, Role::Auditor].map(groups), ["acme:sre wheelhouse:viewers system:authenticated"; 2]);
        assert_eq!([Role::Admin, Role::Owner].map(groups), ["acme:sre wheelhouse:cluster-admins system:authenticated"; 2]);
    }
}
