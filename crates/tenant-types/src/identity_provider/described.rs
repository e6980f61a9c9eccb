//! Schemas of a provider's stored parts. A test compares each with the real type's JSON.

#![expect(dead_code, reason = "only the schemas of these types are used")]

use utoipa::ToSchema;

/// Who issues tokens, and for whom.
#[derive(ToSchema)]
#[schema(rename_all = "camelCase")]
pub struct Issuer {
    /// The tokens' `iss`, an https URL. Unique in the account. Immutable.
    url: String,
    /// URL of the discovery document. Defaults to `/.well-known/openid-configuration` below `url`.
    #[schema(rename = "discoveryURL", required = false)]
    discovery_url: String,
    /// PEM certificates to trust instead of the public authorities.
    #[schema(required = false)]
    certificate_authority: String,
    /// A token's `aud` must have one of them. Defaults to `login.clientID`, or else to the service's public URL, a slash and the account's ID.
    #[schema(required = false, max_items = 32)]
    audiences: Vec<String>,
    /// Must be `MatchAny` if there are several audiences.
    #[schema(required = false)]
    audience_match_policy: String,
}

/// A condition on a token: `claim` with `requiredValue`, or `expression` with `message`.
#[derive(ToSchema)]
#[schema(rename_all = "camelCase")]
pub struct ClaimValidationRule {
    /// Name of a required claim.
    #[schema(required = false)]
    claim: String,
    /// The string that the claim must be.
    #[schema(required = false)]
    required_value: String,
    /// CEL over `claims` that must be true.
    #[schema(required = false)]
    expression: String,
    /// What a refusal says.
    #[schema(required = false)]
    message: String,
}

/// How claims become a user. The name and the groups always get the provider's prefix.
#[derive(ToSchema)]
pub struct ClaimMappings {
    /// The user's name.
    username: PrefixedClaim,
    /// The user's groups.
    #[schema(required = false)]
    groups: PrefixedClaim,
    /// The user's UID.
    #[schema(required = false)]
    uid: ClaimOrExpression,
    /// Extra attributes of the user.
    #[schema(required = false, max_items = 32)]
    extra: Vec<ExtraMapping>,
}

/// Either a claim or an expression, for a name.
#[derive(ToSchema)]
struct PrefixedClaim {
    /// Name of the claim.
    #[schema(required = false)]
    claim: String,
    /// May only be empty, or the provider's name and a colon.
    #[schema(required = false)]
    prefix: String,
    /// CEL over `claims`.
    #[schema(required = false)]
    expression: String,
}

/// Either a claim or an expression.
#[derive(ToSchema)]
struct ClaimOrExpression {
    /// Name of the claim.
    #[schema(required = false)]
    claim: String,
    /// CEL over `claims`.
    #[schema(required = false)]
    expression: String,
}

/// An extra attribute of a user.
#[derive(ToSchema)]
#[schema(rename_all = "camelCase")]
struct ExtraMapping {
    /// A lowercase, domain-prefixed path, such as `example.com/team`.
    key: String,
    /// CEL over `claims` that gives a string or a list of strings.
    value_expression: String,
}

/// A condition on the user that a token names.
#[derive(ToSchema)]
pub struct UserValidationRule {
    /// CEL over `user` that must be true.
    expression: String,
    /// What a refusal says.
    #[schema(required = false)]
    message: String,
}

#[cfg(test)]
mod tests {
    use serde::Serialize;
    use serde::de::DeserializeOwned;
    use serde_json::{Value, json};
    use utoipa::PartialSchema;
    use wheelhouse_kinds::fleet::account_settings as stored;

    /// `others` has values for the fields that are not strings.
    fn assert_kept<Described: PartialSchema, Real: Serialize + DeserializeOwned>(others: Value) {
        let schema = json!(Described::schema());
        let names = schema["properties"].as_object().unwrap().keys();
        let sample: Value = names.map(|name| (name.clone(), others.get(name).cloned().unwrap_or_else(|| json!("x")))).collect();
        assert_eq!(json!(serde_json::from_value::<Real>(sample.clone()).unwrap()), sample);
    }

    #[test]
    fn stored_types_keep_every_described_field() {
        let claim = json!({"claim": "x"});
        assert_kept::<super::Issuer, stored::Issuer>(json!({"audiences": ["x"]}));
        assert_kept::<super::ClaimValidationRule, stored::ClaimValidationRule>(json!({}));
        let extra = json!([{"key": "x", "valueExpression": "x"}]);
        assert_kept::<super::ClaimMappings, stored::ClaimMappings>(json!({"username": claim, "groups": claim, "uid": claim, "extra": extra}));
        assert_kept::<super::PrefixedClaim, stored::PrefixedClaim>(json!({}));
        assert_kept::<super::ClaimOrExpression, stored::ClaimOrExpression>(json!({}));
        assert_kept::<super::ExtraMapping, stored::ExtraMapping>(json!({}));
        assert_kept::<super::UserValidationRule, stored::UserValidationRule>(json!({}));
    }
}
