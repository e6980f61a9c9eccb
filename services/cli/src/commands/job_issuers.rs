//! Provider settings for the tokens of CI jobs.
//!
//! These issuers sign for all their customers, and a name passes to whoever registers it next. So
//! rules and groups use numeric IDs, which also do not depend on the form of a job's subject.

use serde_json::json;
use wheelhouse_kinds::fleet::account_settings::ClaimValidationRule;
use wheelhouse_tenant_types::IdentityProviderRequest;

/// A CI system's public issuer, and the names of its claims.
pub struct JobIssuer {
    url: &'static str,
    owner: &'static str,
    repository: &'static str,
    /// Each gives a narrower group.
    details: [&'static str; 2],
}

pub const GITHUB: JobIssuer = JobIssuer {
    url: "https://token.actions.githubusercontent.com",
    owner: "repository_owner_id",
    repository: "repository_id",
    details: ["event_name", "environment"],
};

pub const GITLAB: JobIssuer =
    JobIssuer { url: "https://gitlab.com", owner: "namespace_id", repository: "project_id", details: ["pipeline_source", "ref_protected"] };

impl JobIssuer {
    /// Admits only the jobs of these owners. Does nothing if there are none.
    pub fn trust(&self, owners: &[u64], request: &mut IdentityProviderRequest) {
        let claim = self.owner;
        let ids: Vec<String> = owners.iter().map(u64::to_string).collect();
        request.claim_validation_rules.push(match ids.as_slice() {
            [] => return,
            [id] => ClaimValidationRule { claim: claim.to_owned(), required_value: id.clone(), ..ClaimValidationRule::default() },
            _ => ClaimValidationRule {
                expression: format!("has(claims.{claim}) && claims.{claim} in {}", json!(ids)),
                message: format!("the account does not trust this {claim}"),
                ..ClaimValidationRule::default()
            },
        });
        // Unlike some other issuers, these have no slash at the end.
        let own = request.issuer.url.trim_end_matches('/');
        request.issuer.url = if own.is_empty() { self.url.to_owned() } else { own.to_owned() };
        let mappings = &mut request.claim_mappings;
        if mappings.username.claim.is_empty() && mappings.username.expression.is_empty() {
            "sub".clone_into(&mut mappings.username.claim);
        }
        if mappings.groups.claim.is_empty() && mappings.groups.expression.is_empty() {
            mappings.groups.expression = self.groups();
        }
    }

    /// CEL for groups such as `repository_id:5678` and `repository_id:5678:event_name:push`.
    pub fn groups(&self) -> String {
        let claim = self.repository;
        let details = format!("{}.filter(name, name in claims).map(name, ':' + name + ':' + string(claims[name]))", json!(self.details));
        format!("has(claims.{claim}) ? ([''] + {details}).map(detail, '{claim}:' + string(claims.{claim}) + detail) : []")
    }
}
