//! Roles of members, and what the settings refuse.

use wheelhouse_meta::patch::merge_value;
use wheelhouse_pki::SealingKey;

use super::*;
use crate::fleet::schema::assert_known;

fn acme(change: Value) -> Value {
    let mut provider =
        json!({"name": "acme", "issuer": {"url": "https://id.example.com", "audiences": ["a"]}, "claimMappings": {"username": {"claim": "sub"}}});
    merge_value(&mut provider, change);
    provider
}

fn settings(spec: Value) -> AccountSettings {
    AccountSettings { spec: serde_json::from_value(spec).unwrap(), ..AccountSettings::empty("t") }
}

fn refused(new: &AccountSettings, old: &AccountSettingsSpec) -> Vec<String> {
    validate::settings(new, old).errors.into_iter().map(|error| error.field).collect()
}

fn with_members(members: Value) -> AccountSettings {
    settings(json!({"providers": [acme(json!({}))], "members": members}))
}

#[test]
fn user_gets_the_highest_role_of_their_name_and_groups() {
    let spec = with_members(json!([
        {"group": "acme:staff", "role": "viewer", "clusters": ["*"]},
        {"user": "acme:ada", "role": "admin", "clusters": ["pr-*"]},
    ]))
    .spec;
    let staff = ["acme:staff".to_owned()];
    assert_eq!([spec.role_on("acme:ada", &staff, "pr-1"), spec.role_on("acme:ada", &staff, "shop")], [Some(Role::Admin), Some(Role::Viewer)]);
    assert_eq!((spec.grants_of("acme:ada", &staff).on_account(), spec.grants_of("acme:ada", &[]).on_account()), (Some(Role::Viewer), None));
    // A user who is named like a group is not in it, and the reverse.
    assert!(spec.grants_of("acme:staff", &["acme:ada".to_owned()]).is_empty());
    assert!(spec.grants_of("", &[String::new()]).is_empty());
}

#[test]
fn member_needs_one_name_of_a_known_provider_and_a_cluster() {
    let member = |change: Value| {
        let mut member = json!({"user": "acme:ada", "role": "admin", "clusters": ["a", "b"]});
        merge_value(&mut member, change);
        member
    };
    for (change, field) in [
        (json!({"user": null}), "spec.members[1].user"),
        (json!({"group": "acme:sre"}), "spec.members[1].group"),
        (json!({"user": "ada"}), "spec.members[1].user"),
        (json!({"user": "other:ada"}), "spec.members[1].user"),
        (json!({"user": null, "group": "system:authenticated"}), "spec.members[1].group"),
        (json!({"clusters": []}), "spec.members[1].clusters"),
        (json!({"clusters": ["a", "B"]}), "spec.members[1].clusters[1]"),
        (json!({"clusters": ["b", "a"]}), "spec.members[1]"),
    ] {
        assert_eq!(refused(&with_members(json!([member(json!({})), member(change)])), &Default::default()), [field]);
    }
}

#[test]
fn provider_errors_name_the_field() {
    for (change, field) in [
        (json!({"name": "system"}), "name"),
        (json!({"name": "a:b"}), "name"),
        (json!({"issuer": {"url": "http://id.example.com"}}), "issuer.url"),
        (json!({"issuer": {"url": "https://me:secret@id.example.com"}}), "issuer.url"),
        (json!({"issuer": {"discoveryURL": "https://id.example.com/"}}), "issuer.discoveryURL"),
        (json!({"issuer": {"audiences": []}}), "issuer.audiences"),
        (json!({"issuer": {"audiences": ["a", "b"]}}), "issuer.audienceMatchPolicy"),
        (json!({"claimValidationRules": [{}]}), "claimValidationRules[0]"),
        (json!({"claimValidationRules": [{"expression": "true", "requiredValue": "x"}]}), "claimValidationRules[0].requiredValue"),
        (json!({"claimValidationRules": [{"claim": "hd"}, {"claim": "hd"}]}), "claimValidationRules[1].claim"),
        (json!({"claimMappings": {"username": null}}), "claimMappings.username"),
        (json!({"claimMappings": {"groups": {"claim": "g", "prefix": "system:"}}}), "claimMappings.groups.prefix"),
        (
            json!({"claimMappings": {"extra": [{"key": "authentication.kubernetes.io/node-name", "valueExpression": "''"}]}}),
            "claimMappings.extra[0].key",
        ),
        (json!({"userValidationRules": [{"message": "m"}]}), "userValidationRules[0].expression"),
        (json!({"login": {"clientID": "b"}}), "login.clientID"),
        (json!({"login": {"clientID": "a", "scopes": ["email groups"]}}), "login.scopes[0]"),
        (json!({"login": {"clientID": "a", "hours": 0}}), "login.hours"),
    ] {
        let errors = serde_json::from_value::<Provider>(acme(change)).unwrap().validate();
        assert_eq!(errors.iter().map(|error| error.field.as_str()).collect::<Vec<_>>(), [field]);
        assert!(!errors.aggregate().contains("secret"));
    }
}

#[test]
fn issuer_belongs_to_one_provider_and_never_changes() {
    let old = settings(json!({"providers": [acme(json!({}))]})).spec;
    let moved = settings(json!({"providers": [acme(json!({"issuer": {"url": "https://other.example.com"}}))]}));
    assert_eq!(refused(&moved, &old), ["spec.providers[0].issuer.url"]);
    assert_eq!(refused(&settings(json!({"providers": [acme(json!({})), acme(json!({"name": "twin"}))]})), &old), ["spec.providers[1].issuer.url"]);
}

#[test]
fn nearly_full_settings_still_take_revocations() {
    let filled = |bytes: usize| settings(json!({"providers": [acme(json!({"jwks": {"keys": ["k".repeat(bytes)]}}))]}));
    assert_eq!(refused(&filled(MAX_BYTES), &Default::default()), ["spec"]);
    let mut full = filled(MAX_BYTES - 1000);
    for key in 0..200 {
        full.spec.revoke(&format!("{key:018}"), Timestamp::from_secs(1));
    }
    assert_eq!(refused(&full, &Default::default()), [""; 0]);
    assert!(full.spec.is_revoked("000000000000000199") && !full.spec.is_revoked("199"));
}

#[test]
fn client_secret_opens_only_for_its_account_and_provider() {
    let (key, mut login) = (SealingKey::generate().unwrap(), Login::default());
    assert_eq!(login.open_secret("t", "acme", &key), Ok(None));
    login.seal_secret("hunter2", "t", "acme", &key).unwrap();
    assert_eq!(login.open_secret("t", "acme", &key), Ok(Some("hunter2".to_owned())));
    assert!(login.open_secret("u", "acme", &key).is_err() && login.open_secret("t", "other", &key).is_err());
}

#[test]
fn schema_and_types_keep_every_field() {
    let mapping = json!({"claim": "c", "prefix": "", "expression": "e"});
    let provider = acme(json!({
        "issuer": {"discoveryURL": "d", "certificateAuthority": "c", "audienceMatchPolicy": "MatchAny"},
        "claimValidationRules": [{"claim": "c", "requiredValue": "v", "expression": "e", "message": "m"}],
        "claimMappings": {"username": mapping, "groups": mapping, "uid": {"claim": "c", "expression": "e"}, "extra": [{"key": "k", "valueExpression": "e"}]},
        "userValidationRules": [{"expression": "e", "message": "m"}],
        "login": {"clientID": "a", "sealedClientSecret": "s", "scopes": ["email"], "hours": 1},
        "jwks": {"keys": []},
        "inClusters": true,
    }));
    let spec = json!({
        "providers": [provider],
        "members": [{"user": "u", "group": "g", "role": "owner", "clusters": ["*"]}],
        "maxCredentialDays": 90,
        "revoked": [{"key": "k", "at": "2026-01-01T00:00:00Z"}],
    });
    assert_eq!(json!(settings(spec.clone()).spec), spec);
    assert_known(&schema::schema(), &json!({"spec": spec}));
}
