//! Roles in an account, and grants of a role on the clusters whose names match a pattern.

use std::str::FromStr;

use serde::{Deserialize, Serialize};
use wheelhouse_meta::field::{ErrorList, FieldError, Path};
use wheelhouse_meta::validation::DNS_SUBDOMAIN_MAX;

/// The pattern of all clusters. Only a grant that has it also counts for the account itself.
pub const EVERY_CLUSTER: &str = "*";

/// Patterns in one grant. Each may be tried on every request.
pub const MAX_PATTERNS: usize = 32;

/// Each role includes the ones before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, derive_more::Display)]
#[serde(rename_all = "lowercase")]
#[display("{}", self.as_str())]
pub enum Role {
    /// Sees the cluster and gets tokens. Inside it, only its RoleBindings count.
    User,
    /// Reads state, usage and metrics, but not Secrets.
    Viewer,
    /// Also reads the audit log.
    Auditor,
    /// Creates, changes and deletes clusters, and is `cluster-admin` in them.
    Admin,
    /// Also decides who has access.
    Owner,
}

impl Role {
    pub const ALL: [Self; 5] = [Self::User, Self::Viewer, Self::Auditor, Self::Admin, Self::Owner];

    pub fn as_str(self) -> &'static str {
        match self {
            Self::User => "user",
            Self::Viewer => "viewer",
            Self::Auditor => "auditor",
            Self::Admin => "admin",
            Self::Owner => "owner",
        }
    }
}

impl FromStr for Role {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Self::ALL.into_iter().find(|role| role.as_str() == text).ok_or_else(|| "must be user, viewer, auditor, admin or owner".to_owned())
    }
}

/// A role on some clusters.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grant {
    pub role: Role,
    /// Names, in which `*` stands for any characters. An empty list covers nothing.
    #[serde(default)]
    pub clusters: Vec<String>,
}

impl Grant {
    /// The role on the account and on all its clusters.
    pub fn everywhere(role: Role) -> Self {
        Self { role, clusters: vec![EVERY_CLUSTER.to_owned()] }
    }

    pub fn covers(&self, cluster: &str) -> bool {
        self.clusters.iter().any(|pattern| matches(pattern, cluster))
    }

    pub fn is_account_wide(&self) -> bool {
        self.clusters.iter().any(|pattern| pattern == EVERY_CLUSTER)
    }
}

/// All that a caller was granted. Where several grants apply, the highest role counts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grants(pub Vec<Grant>);

impl Grants {
    pub fn on_cluster(&self, name: &str) -> Option<Role> {
        self.highest_of(|grant| grant.covers(name))
    }

    pub fn on_account(&self) -> Option<Role> {
        self.highest_of(Grant::is_account_wide)
    }

    /// The highest role on any cluster.
    pub fn highest(&self) -> Option<Role> {
        self.highest_of(|_| true)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn highest_of(&self, applies: impl Fn(&Grant) -> bool) -> Option<Role> {
        self.0.iter().filter(|grant| applies(grant)).map(|grant| grant.role).max()
    }
}

/// Takes each part between two stars at its first occurrence, so it never backtracks.
pub(super) fn matches(pattern: &str, name: &str) -> bool {
    let Some((first, rest)) = pattern.split_once('*') else { return pattern == name };
    let (middle, last) = rest.rsplit_once('*').unwrap_or(("", rest));
    let Some(between) = name.strip_prefix(first).and_then(|name| name.strip_suffix(last)) else { return false };
    middle.split('*').try_fold(between, |left, part| left.split_once(part).map(|(_, after)| after)).is_some()
}

/// Checks a pattern of cluster names. The error does not name the field.
pub fn pattern(text: &str) -> Result<&str, String> {
    if text.is_empty() || !text.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'.' | b'*')) {
        Err("must be a cluster's name, in which * stands for any characters, such as pr-*".to_owned())
    } else if text.len() > DNS_SUBDOMAIN_MAX {
        Err(format!("must be no more than {DNS_SUBDOMAIN_MAX} characters"))
    } else if text.contains("**") {
        // It would cover all clusters and not the account.
        Err("must not have two * in a row".to_owned())
    } else {
        Ok(text)
    }
}

pub(super) fn validate_patterns(patterns: &[String], path: &Path<'_>, errors: &mut ErrorList) {
    if patterns.is_empty() {
        errors.push(FieldError::required(path, "name at least one cluster, or * for all"));
    } else if patterns.len() > MAX_PATTERNS {
        return errors.push(FieldError::too_many(path, patterns.len(), MAX_PATTERNS));
    }
    for (index, text) in patterns.iter().enumerate() {
        if let Err(detail) = pattern(text) {
            errors.push(FieldError::invalid(&path.index(index), text, detail));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn star_stands_for_any_characters_and_the_rest_is_literal() {
        for (pattern, name) in [("*", "a"), ("shop", "shop"), ("pr-*", "pr-1"), ("*.eu", "a.b.eu"), ("a*b*c", "abc"), ("a*b*c", "a-c-b-c")] {
            assert!(matches(pattern, name), "{pattern} {name}");
        }
        for (pattern, name) in [("shop", "shop2"), ("pr-*", "xpr-1"), ("*.eu", "a-eu"), ("a*a", "a"), ("a*b*b", "ab"), ("*b*c*", "cb"), ("", "a")] {
            assert!(!matches(pattern, name), "{pattern} {name}");
        }
    }

    #[test]
    fn highest_matching_role_counts_and_only_a_lone_star_covers_the_account() {
        let on = |role, patterns: &[&str]| Grant { role, clusters: patterns.iter().map(|pattern| (*pattern).to_owned()).collect() };
        let grants = Grants(vec![on(Role::Admin, &["pr-*"]), Grant::everywhere(Role::Viewer), on(Role::Owner, &[])]);
        assert_eq!([grants.on_cluster("pr-7"), grants.on_cluster("shop"), grants.on_account()], [Role::Admin, Role::Viewer, Role::Viewer].map(Some));
        assert_eq!(Grants(vec![on(Role::Owner, &["pr-*"])]).on_account(), None);
    }

    #[test]
    fn patterns_of_other_syntaxes_are_refused() {
        assert!(["", "PR-*", "pr-?", "a,b", "^a$", "**", " a"].into_iter().all(|text| pattern(text).is_err()));
        assert_eq!(pattern("*.eu-*"), Ok("*.eu-*"));
    }

    #[test]
    fn roles_are_spelt_alike_in_json_and_on_the_command_line() {
        assert!(Role::ALL.is_sorted());
        for role in Role::ALL {
            assert_eq!((serde_json::json!(role), role.as_str().parse::<Role>()), (serde_json::json!(role.as_str()), Ok(role)));
        }
    }
}
