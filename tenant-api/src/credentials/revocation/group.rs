//! Finds the users of a removed group, for credentials that name their user but not that user's groups, as those of 0.5.0 do. Pure.

use std::collections::BTreeSet;
use std::slice;

use wheelhouse_kinds::fleet::ApiKey;
use wheelhouse_kinds::fleet::account_settings::AccountSettingsSpec;
use wheelhouse_kinds::fleet::account_settings::ended::groups_among;
use wheelhouse_tenant_types::IssuedCredential;

/// The creators of `left` that have a login with `group`, or that no other member can have given their role.
///
/// `before` are the settings that still had the group.
pub(super) fn users<'a>(group: &str, before: &AccountSettingsSpec, keys: &[ApiKey], left: &'a [IssuedCredential]) -> BTreeSet<&'a str> {
    let logged_in: BTreeSet<&str> = keys.iter().filter(|key| key.spec.groups.iter().any(|name| name == group)).map(|key| &*key.spec.user).collect();
    // What an owner kept of another group has no role behind it either.
    let has_kept_group = before.ended.iter().any(|ended| ended.keeps && groups_among(slice::from_ref(&ended.source)).next().is_some());
    let has_just_left = |credential: &IssuedCredential| {
        let creator = slice::from_ref(&credential.created_by);
        let is_of_provider = credential.created_by.split(':').next() == group.split(':').next();
        credential.outlives_creator && is_of_provider && !has_kept_group && !before.has_left(creator)
    };
    let is_of_group = |credential: &&IssuedCredential| logged_in.contains(&*credential.created_by) || has_just_left(credential);
    left.iter().filter(|credential| credential.kind != "login").filter(is_of_group).map(|credential| &*credential.created_by).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wheelhouse_base::Timestamp;
    use wheelhouse_kinds::fleet::account_settings::ended::{Ended, group_source};

    use super::*;

    #[test]
    fn a_login_or_the_last_role_shows_who_was_in_the_group() {
        let members = json!({"members": [{"group": "acme:sre", "role": "admin", "clusters": ["*"]}]});
        let mut before: AccountSettingsSpec = serde_json::from_value(members).unwrap();
        let login: ApiKey = serde_json::from_value(json!({"metadata": {}, "spec": {"user": "acme:ann", "groups": ["acme:sre"]}})).unwrap();
        let left = [("acme:ann", false), ("acme:bob", true), ("acme:cy", false), ("other:dan", true), ("key:gone", true)]
            .map(|(user, outlives_creator)| IssuedCredential { created_by: user.to_owned(), outlives_creator, ..IssuedCredential::default() });
        assert_eq!(users("acme:sre", &before, slice::from_ref(&login), &left), BTreeSet::from(["acme:ann", "acme:bob"]));
        before.end(Ended { keeps: true, ..Ended::of(group_source("acme:ci")) }, Timestamp::default());
        assert_eq!(users("acme:sre", &before, &[login], &left), BTreeSet::from(["acme:ann"]));
    }
}
