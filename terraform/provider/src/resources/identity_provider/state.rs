//! Converts between a provider's state and the tenant API's JSON, which have the same shape. Pure.
//!
//! The API does not tell an empty value from an omitted one, and Terraform does. So a refresh keeps every spelling that means what the API reports.

use serde_json::{Map, Value as Json, json};
use wheelhouse_base::text::trim;
use wheelhouse_tenant_types::{IdentityProvider, IdentityProviderRequest, Preset};

use super::schema::schema;
use crate::framework::{Attribute, Diagnostic, Kind, Presence};

/// The request that turns `prior`, which is null for a new provider, into `wanted`.
pub fn request(prior: &Json, wanted: &Json) -> Result<IdentityProviderRequest, Diagnostic> {
    let mut body = to_api(&schema().attributes, wanted);
    body["jwks"] = json!(wanted["jwks"].as_str().and_then(key_set));
    // The service keeps an omitted secret.
    if wanted["login"].is_object() && wanted["login"]["client_secret"].is_null() && !prior["login"]["client_secret"].is_null() {
        body["login"]["clientSecret"] = json!("");
    }
    // A preset derives it from the directory.
    if body["issuer"]["url"].is_null() {
        body["issuer"]["url"] = json!("");
    }
    if let Some(fields) = body.as_object_mut() {
        fields.retain(|name, _| name != "preset" && name != "directory");
    }
    let invalid = |error: String| Diagnostic::error("Invalid identity provider", format!("{error}."));
    let mut request: IdentityProviderRequest = serde_json::from_value(body).map_err(|error| invalid(error.to_string()))?;
    if let Some(name) = wanted["preset"].as_str() {
        Preset::named(name).and_then(|preset| preset.apply(wanted["directory"].as_str().unwrap_or_default(), &mut request)).map_err(invalid)?;
    }
    Ok(request)
}

/// Whether the service still has what the state's preset expands to. If not, the state loses the
/// preset, and the next plan applies it again.
fn has_preset(known: &Json, answer: &IdentityProvider) -> bool {
    known["preset"].is_string()
        && request(&Json::Null, known).is_ok_and(|sent| {
            sent.claim_mappings == answer.claim_mappings
                && sent.claim_validation_rules == answer.claim_validation_rules
                && sent.login.as_ref().map(|login| &login.scopes) == answer.login.as_ref().map(|login| &login.scopes)
        })
}

/// `state` with what only the service knows.
pub fn with_computed(mut state: Json, answer: &IdentityProvider) -> Json {
    state["prefix"] = json!(format!("{}:", answer.name));
    state["accepted_audiences"] = json!(answer.issuer.audiences);
    state["redirect_uri"] = json!(answer.login.as_ref().map(|login| &login.redirect_uri));
    state
}

/// The state after a refresh.
pub fn seen(known: &Json, answer: &IdentityProvider) -> Json {
    let mut state = from_api(&schema().attributes, &json!(answer), known);
    if has_preset(known, answer) {
        for name in ["preset", "directory", "claim_mappings", "claim_validation_rules"] {
            state[name] = known[name].clone();
        }
        state["login"]["scopes"] = known["login"]["scopes"].clone();
    }
    if known["accepted_audiences"] == json!(answer.issuer.audiences) {
        state["issuer"]["audiences"] = known["issuer"]["audiences"].clone();
    }
    // A URL that the directory gave stays unset, and the directory stays to stand for it.
    if known["prefix"].is_string() && known["issuer"]["url"].is_null() {
        state["issuer"]["url"] = Json::Null;
        state["directory"] = known["directory"].clone();
        if known["issuer"].is_null() && is_empty(&state["issuer"]) {
            state["issuer"] = Json::Null;
        }
    }
    if answer.login.as_ref().is_some_and(|login| login.has_client_secret) {
        state["login"]["client_secret"] = known["login"]["client_secret"].clone();
    }
    let is_same = known["jwks"].as_str().and_then(key_set) == answer.jwks;
    state["jwks"] = if is_same { known["jwks"].clone() } else { json!(answer.jwks.as_ref().map(Json::to_string)) };
    with_computed(state, answer)
}

pub fn name_of(state: &Json) -> &str {
    state["name"].as_str().unwrap_or_default()
}

pub fn key_set(text: &str) -> Option<Json> {
    serde_json::from_str::<Json>(trim(text)).ok().filter(|set| set["keys"].is_array())
}

pub fn to_api(attributes: &[Attribute], state: &Json) -> Json {
    let mut fields = Map::new();
    for attribute in attributes.iter().filter(|attribute| attribute.presence != Presence::Computed) {
        let value = match (&attribute.kind, &state[attribute.name]) {
            (_, Json::Null) => continue,
            (Kind::Object(inner), value) => to_api(inner, value),
            (Kind::Objects(inner), Json::Array(items)) => items.iter().map(|item| to_api(inner, item)).collect(),
            (_, value) => value.clone(),
        };
        fields.insert(field_name(attribute.name), value);
    }
    Json::Object(fields)
}

pub fn from_api(attributes: &[Attribute], reported: &Json, known: &Json) -> Json {
    let mut state = Map::new();
    for attribute in attributes {
        let known = &known[attribute.name];
        let value = match (&attribute.kind, &reported[field_name(attribute.name).as_str()]) {
            (_, value) if is_empty(value) && is_empty(known) => known.clone(),
            (_, value) if is_empty(value) => Json::Null,
            (Kind::Object(inner), value) => from_api(inner, value, known),
            (Kind::Objects(inner), Json::Array(items)) => {
                items.iter().enumerate().map(|(index, item)| from_api(inner, item, &known[index])).collect()
            }
            (_, Json::String(text)) if known.as_str().is_some_and(|known| trim(known) == trim(text)) => known.clone(),
            (_, value) => value.clone(),
        };
        state.insert(attribute.name.to_owned(), value);
    }
    Json::Object(state)
}

fn is_empty(value: &Json) -> bool {
    match value {
        Json::Null => true,
        Json::String(text) => text.is_empty(),
        Json::Array(items) => items.is_empty(),
        Json::Object(fields) => fields.values().all(is_empty),
        Json::Bool(_) | Json::Number(_) => false,
    }
}

/// `client_secret` is `clientSecret`, and `client_id` is `clientID`.
fn field_name(attribute: &str) -> String {
    let mut words = attribute.split('_');
    let mut name = words.next().unwrap_or_default().to_owned();
    for word in words {
        let (upper, rest) = word.split_at(if matches!(word, "id" | "url") { word.len() } else { 1 });
        name.extend([upper.to_ascii_uppercase().as_str(), rest]);
    }
    name
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::framework::Value;

    /// With every attribute, as Terraform has it.
    fn complete(state: &Json) -> Json {
        schema().complete(Value::from_json(state)).to_json()
    }

    /// What the service reports after a request for `state`.
    fn stored(state: &Json) -> IdentityProvider {
        let (mut provider, secret) = request(&Json::Null, state).unwrap().into_provider();
        if provider.issuer.audiences.is_empty() {
            provider.issuer.audiences = vec!["app".into()];
        }
        if let Some(login) = &mut provider.login {
            login.sealed_client_secret = secret.unwrap_or_default();
        }
        IdentityProvider::of(&provider, "https://api/callback")
    }

    fn applied() -> Json {
        let wanted = complete(&json!({
            "name": "acme", "in_clusters": false, "jwks": "{ \"keys\": [] }\n", "user_validation_rules": [],
            "issuer": {"url": "https://a", "discovery_url": "https://b", "certificate_authority": ""},
            "claim_validation_rules": [{"claim": "org", "required_value": "1"}, {"expression": "true", "message": ""}],
            "claim_mappings": {"username": {"claim": "sub"}, "groups": {}, "extra": [{"key": "a.b/c", "value_expression": "'d'"}]},
            "login": {"client_id": "app", "client_secret": "s", "hours": 12},
        }));
        with_computed(wanted.clone(), &stored(&wanted))
    }

    #[test]
    fn a_refresh_keeps_spellings_defaults_and_the_secret() {
        let state = applied();
        assert_eq!(stored(&state).issuer.discovery_url, "https://b");
        assert_eq!(complete(&seen(&state, &stored(&state))), state);
    }

    #[test]
    fn a_refresh_shows_what_changed_outside() {
        let state = applied();
        let mut answer = stored(&state);
        answer.issuer.audiences.push("other".into());
        answer.claim_validation_rules.clear();
        answer.jwks = None;
        answer.login.as_mut().unwrap().has_client_secret = false;
        let now = seen(&state, &answer);
        assert_eq!(now["issuer"]["audiences"], json!(["app", "other"]));
        assert!([&now["claim_validation_rules"], &now["jwks"], &now["login"]["client_secret"]].into_iter().all(Json::is_null), "{now}");
    }

    #[test]
    fn only_a_secret_that_leaves_the_configuration_is_removed() {
        let with = applied();
        let mut without = with.clone();
        without["login"]["client_secret"] = Json::Null;
        let secret = |prior: &Json, wanted: &Json| request(prior, wanted).unwrap().login.unwrap().client_secret;
        assert_eq!([secret(&with, &without), secret(&without, &without), secret(&with, &with)], [Some(String::new()), None, Some("s".into())]);
    }

    #[test]
    fn a_directory_needs_no_issuer() {
        let login = json!({"client_id": "app", "hours": 12});
        let wanted = complete(&json!({"name": "acme", "in_clusters": false, "preset": "google", "directory": "example.com", "login": login}));
        let answer = stored(&wanted);
        assert_eq!(answer.issuer.url, "https://accounts.google.com");
        let state = with_computed(wanted, &answer);
        assert_eq!(complete(&seen(&state, &answer)), state);
    }

    #[test]
    fn a_preset_stays_in_the_state_until_its_rule_is_removed_outside() {
        let wanted = complete(&json!({
            "name": "acme", "in_clusters": false, "preset": "google", "directory": "example.com", "issuer": {"url": "https://a"},
            "login": {"client_id": "app", "hours": 12},
        }));
        let mut answer = stored(&wanted);
        let state = with_computed(wanted, &answer);
        assert_eq!(complete(&seen(&state, &answer)), state);
        assert_eq!(answer.claim_validation_rules.pop().unwrap().claim, "hd");
        assert!(seen(&state, &answer)["preset"].is_null());
    }
}
