//! The attributes of an identity provider. They mirror the tenant API's fields, so its errors point at them.

use wheelhouse_kinds::fleet::account_settings::{DEFAULT_LOGIN_HOURS, MAX_LOGIN_HOURS, provider_name};
use wheelhouse_tenant_types::Preset;

use crate::framework::{Attribute, Check, Kind, Schema};

const NAME: Check = Check::Rule(|text| provider_name(text).err().map(|problem| format!("is not valid: {problem}")));

const KEY_SET: Check = Check::Rule(|text| super::state::key_set(text).is_none().then(|| "must be a JSON object with a list of `keys`".to_owned()));

pub fn schema() -> Schema {
    let message = || Attribute::text("message", "What a refused user reads.");
    let claim_rule = vec![
        Attribute::text("claim", "Name of a claim. Set this or `expression`."),
        Attribute::text("required_value", "The value that the claim must have."),
        Attribute::text("expression", "CEL over `claims` that must be true."),
        message(),
    ];
    let user_rule = vec![Attribute::text("expression", "CEL over `user` that must be true.").required(), message()];
    Schema::new(
        "Manages an OpenID Connect provider, for people or CI jobs. It cannot be destroyed while it has members.",
        vec![
            Attribute::text("name", "Name of the provider, unique within the account.").required().replaces().check(NAME),
            Attribute::text(
                "preset",
                "`entra`, `google`, `okta`, `auth0`, `keycloak` or `dex`: the vendor's scopes, claims and checks. Needs `login`.",
            )
            .check(Check::OneOf(Preset::NAMES)),
            Attribute::text("directory", "With the preset `google`, your Workspace domain. With `entra`, the tenant ID."),
            Attribute::new("issuer", Kind::Object(issuer()), "Who issues the tokens, and for whom. Required without `directory`."),
            Attribute::new("claim_validation_rules", Kind::Objects(claim_rule), "A token must pass all of them."),
            Attribute::new("claim_mappings", Kind::Object(mappings()), "How claims become a user. Required without `preset`."),
            Attribute::new("user_validation_rules", Kind::Objects(user_rule), "That user must pass all of them."),
            Attribute::new("login", Kind::Object(login()), "Lets people log in with a browser."),
            Attribute::text("jwks", "JSON Web Key Set of an issuer that the service cannot reach.").check(KEY_SET),
            Attribute::new("in_clusters", Kind::Bool, "Clusters accept its ID tokens as bearer tokens.").default(false),
            Attribute::text("prefix", "The name and a colon. Members that refer to it are replaced with the provider.").computed(),
            Attribute::new("accepted_audiences", Kind::Texts, "`issuer.audiences`, or their default.").computed().follows_changes(),
            Attribute::text("redirect_uri", "The URL to register at the provider, with `login`.").computed().follows_changes(),
        ],
    )
}

fn issuer() -> Vec<Attribute> {
    vec![
        Attribute::text("url", "The `iss` of its tokens. Required without `directory`.").replaces(),
        Attribute::text("discovery_url", "URL of the discovery document, if it is not below `url`."),
        Attribute::text("certificate_authority", "PEM-encoded CA certificates. Defaults to the public CAs."),
        Attribute::new("audiences", Kind::Texts, "Defaults to `login.client_id`, or else to the tenant API's URL, a slash and the account's ID."),
        Attribute::text("audience_match_policy", "`MatchAny`, which several audiences need.").check(Check::OneOf(&["MatchAny"])),
    ]
}

fn mappings() -> Vec<Attribute> {
    let source = |name, description| {
        let inner = vec![Attribute::text("claim", "Name of a claim. Set this or `expression`."), Attribute::text("expression", "CEL over `claims`.")];
        Attribute::new(name, Kind::Object(inner), description)
    };
    let extra = vec![
        Attribute::text("key", "A path with a domain, such as `example.com/team`.").required(),
        Attribute::text("value_expression", "CEL over `claims`.").required(),
    ];
    vec![
        source("username", "The user's name, after the prefix.").required(),
        source("groups", "The user's groups, after the prefix."),
        source("uid", "The user's UID."),
        Attribute::new("extra", Kind::Objects(extra), "Further attributes of the user."),
    ]
}

fn login() -> Vec<Attribute> {
    vec![
        Attribute::text("client_id", "ID of the application that you have registered at the provider.").required(),
        Attribute::text("client_secret", "Its secret. The service never returns it, so it is null after an import.").sensitive(),
        Attribute::new("scopes", Kind::Texts, "Scopes to request besides `openid`."),
        Attribute::number("hours", "How long a login lasts.")
            .default(i64::from(DEFAULT_LOGIN_HOURS))
            .check(Check::Between(1, MAX_LOGIN_HOURS as i64)),
    ]
}
