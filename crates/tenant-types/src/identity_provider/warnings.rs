//! Settings that are valid, but unsafe or unable to match.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::IdentityProvider;
use crate::Member;

/// What is unsafe about a provider's settings, or does not fit its discovery document.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct ProviderWarnings {
    /// Each says what to change.
    pub warnings: Vec<String>,
}

impl IdentityProvider {
    /// The ways in which a stranger could get a member's name.
    pub fn warnings(&self) -> Vec<String> {
        let name = &self.claim_mappings.username;
        let is_named_by = |claim: &str| name.claim == claim || name.expression.contains(&format!("claims.{claim}"));
        let checks = |claim: &str| self.claim_validation_rules.iter().any(|rule| rule.claim.contains(claim) || rule.expression.contains(claim));
        let host = self.issuer.url.split('/').nth(2).unwrap_or_default();
        let found = [
            (
                matches!(host, "login.microsoftonline.com" | "sts.windows.net") && is_named_by("email"),
                "Entra ID does not verify addresses; set claimMappings.username.claim to oid",
            ),
            (
                host == "accounts.google.com" && is_named_by("email") && !checks("hd"),
                "a private Google account can have an address of your domain; require the claim hd in claimValidationRules",
            ),
            (
                matches!(host, "token.actions.githubusercontent.com" | "gitlab.com") && self.login.is_none() && !checks("_id"),
                "an organization's name can pass to somebody else; require repository_owner_id or namespace_id in claimValidationRules",
            ),
            (
                ["preferred_username", "name", "nickname", "upn", "unique_name"].contains(&name.claim.as_str()),
                "the claim that names users can change or pass to somebody else; set claimMappings.username.claim to sub",
            ),
            (
                name.claim == "email" && (self.in_clusters || self.login.is_none()) && !checks("email_verified"),
                "an ID token without email_verified is accepted; add the rule `claims.email_verified == true`, or name users by sub",
            ),
        ];
        found.into_iter().filter(|(applies, _)| *applies).map(|(_, warning)| warning.to_owned()).collect()
    }

    /// Why a member of this provider will probably match no login.
    pub fn warning_about(&self, member: &Member) -> Option<String> {
        let name = member.user.as_ref().or(member.group.as_ref())?;
        let mappings = &self.claim_mappings;
        let why = if name.contains('*') {
            "a * in a name is not a wildcard; for all jobs of a repository, add its group, which `wheelhouse provider test` shows"
        } else if member.group.is_some() && mappings.groups.claim.is_empty() && mappings.groups.expression.is_empty() {
            "its provider reads no groups; set claimMappings.groups"
        } else if member.user.is_some() && name.contains('@') && self.login.is_some() && ["sub", "oid"].contains(&mappings.username.claim.as_str()) {
            "its provider names users by their ID, not their address; a trial login shows the name"
        } else {
            return None;
        };
        Some(format!("member {name:?} may never match: {why}"))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn provider(url: &str, username: &str, rule: &str) -> IdentityProvider {
        let mappings = json!({"username": {"claim": username}});
        serde_json::from_value(json!({"issuer": {"url": url}, "login": {}, "claimMappings": mappings, "claimValidationRules": [{"claim": rule}]}))
            .unwrap()
    }

    #[test]
    fn an_address_that_the_vendor_does_not_vouch_for_gets_a_warning() {
        let (entra, google) = ("https://login.microsoftonline.com/1/v2.0", "https://accounts.google.com");
        assert!(provider(entra, "email", "tid").warnings()[0].ends_with("to oid"));
        assert!(provider(google, "email", "").warnings()[0].contains("the claim hd"));
        assert!(provider(entra, "oid", "").warnings().is_empty() && provider(google, "email", "hd").warnings().is_empty());
    }

    #[test]
    fn a_star_an_unread_group_and_an_address_for_an_id_get_a_warning() {
        let members = [json!({"user": "a:ref:*"}), json!({"group": "a:sre"}), json!({"user": "a:x@a.test"}), json!({"user": "a:17"})];
        let warned = members.map(|member| provider("https://a.test", "sub", "").warning_about(&serde_json::from_value(member).unwrap()).is_some());
        assert_eq!(warned, [true, true, true, false]);
    }
}
