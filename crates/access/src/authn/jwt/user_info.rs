//! Adds the claims of a UserInfo response (OpenID Connect Core, 5.3) to those of an ID token.
//!
//! In the code flow, a provider may send the claims of scopes such as `email` and `groups` only
//! there (5.4). Where both have a claim, the ID token's counts, but either can call an address
//! unverified.

use serde_json::Value;
use wheelhouse_kinds::fleet::account_settings::Provider;
use wheelhouse_schema::untrusted;

use super::{KeySet, Refusal, Token};

/// These describe a token or one authentication, so only the ID token may state them.
const TOKEN_CLAIMS: [&str; 12] = ["iss", "aud", "azp", "exp", "nbf", "iat", "jti", "nonce", "auth_time", "acr", "amr", "_claim_names"];

/// A UserInfo response that is not checked yet.
pub struct UserInfo(Form);

enum Form {
    Json(Value),
    Signed(Token),
}

impl UserInfo {
    /// `None` unless the body is a JSON object or a signed JWT.
    pub fn parse(body: &[u8]) -> Option<Self> {
        let text = wheelhouse_base::text::decode(body).ok()?;
        let json = untrusted::from_slice::<Value>(text.as_bytes()).ok().filter(Value::is_object);
        json.map(Form::Json).or_else(|| Token::parse(text.trim()).ok().map(Form::Signed)).map(Self)
    }

    /// Whether the provider's mappings or rules mention the address, and the token does not say if
    /// it is verified.
    pub fn must_verify_email(provider: &Provider, token: &Token) -> bool {
        let (username, groups) = (&provider.claim_mappings.username, &provider.claim_mappings.groups);
        let rules = provider.claim_validation_rules.iter().flat_map(|rule| [&rule.claim, &rule.expression]);
        let mut sources = rules.chain([&username.claim, &username.expression, &groups.claim, &groups.expression]);
        token.claims["email_verified"].is_null() && sources.any(|source| source.contains("email"))
    }

    /// The claims as they arrived, for display. Nothing may be decided by them.
    pub fn unverified_claims(&self) -> &Value {
        match &self.0 {
            Form::Json(claims) => claims,
            Form::Signed(token) => &token.claims,
        }
    }

    /// The claims of a verified ID token, completed by this response.
    pub(super) fn merge(&self, token: &Token, keys: &KeySet) -> Result<Value, Refusal> {
        let info = self.checked(token, keys).map_err(|message| Refusal::new("userinfo", message))?;
        let mut claims = token.claims.clone();
        for (name, value) in info.as_object().into_iter().flatten() {
            if claims[name].is_null() && !value.is_null() && !TOKEN_CLAIMS.contains(&name.as_str()) {
                claims[name] = value.clone();
            }
        }
        if let Some(verified) = email_verified(&token.claims, info) {
            claims["email_verified"] = verified;
        }
        Ok(claims)
    }

    /// The checks of 5.3.2 and 5.3.4.
    fn checked(&self, token: &Token, keys: &KeySet) -> Result<&Value, String> {
        let claims = match &self.0 {
            Form::Json(claims) => claims,
            Form::Signed(signed) => {
                keys.verify(signed).map_err(|refusal| refusal.message)?;
                // The first edition of the specification made `iss` and `aud` optional.
                if !signed.claims["iss"].is_null() && signed.issuer() != token.issuer() {
                    return Err("the response is from another issuer".to_owned());
                }
                if !signed.claims["aud"].is_null() && !audiences(signed).iter().any(|audience| audiences(token).contains(audience)) {
                    return Err("the response is for another client".to_owned());
                }
                &signed.claims
            }
        };
        if claims.get("sub") == Some(&token.claims["sub"]) { Ok(claims) } else { Err("the response's `sub` is not the ID token's".to_owned()) }
    }
}

fn audiences(token: &Token) -> &[Value] {
    let claim = &token.claims["aud"];
    claim.as_array().map_or(std::slice::from_ref(claim), Vec::as_slice)
}

/// `None` if the token's own claim, or its absence, stands.
fn email_verified(token: &Value, info: &Value) -> Option<Value> {
    let claim = info.get("email_verified").filter(|claim| !claim.is_null())?;
    // Some providers send a string here, and a boolean in the token.
    let is_verified = claim.as_bool() == Some(true) || claim.as_str() == Some("true");
    let is_same_address = token["email"].as_str().zip(info["email"].as_str()).is_none_or(|(a, b)| a.eq_ignore_ascii_case(b));
    if token["email_verified"].is_null() {
        return Some(Value::Bool(is_verified && is_same_address));
    }
    (is_same_address && !is_verified).then_some(Value::Bool(false))
}
