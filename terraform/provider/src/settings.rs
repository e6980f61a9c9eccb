//! The provider block: which tenant API, with which key.
//!
//! What the block leaves empty comes from the environment, and what that leaves empty from the command line's saved profile, so that
//! `provider "wheelhouse" {}` works wherever `wheelhouse` does.

use wheelhouse_base::text::trim;
use wheelhouse_tenant_client::{Api, Overrides, Profile, resolve};
use wheelhouse_tenant_types::parse;

use crate::framework::{Attribute, Check, Diagnostic, Path, Schema, Value};

const ENDPOINT: &str = "endpoint";
const API_KEY: &str = "api_key";
const CA: &str = "ca";
const PROFILE: &str = "profile";

pub fn schema() -> Schema {
    Schema::new(
        "Manages hosted Kubernetes control planes. Unset arguments fall back to environment variables, then to the CLI's saved profile.",
        vec![
            Attribute::text(ENDPOINT, "URL of the tenant API, such as `https://api.example.org:7443`. Environment: `WHEELHOUSE_ENDPOINT`.")
                .check(Check::Rule(url_problem)),
            Attribute::text(API_KEY, "API key, `whk_…` or `whr_…`. Environment: `WHEELHOUSE_API_KEY`.").sensitive().check(Check::Rule(key_problem)),
            Attribute::text(CA, "CA certificate of the tenant API: PEM or a file path. Environment: `WHEELHOUSE_CA`, a file path."),
            Attribute::text(PROFILE, "CLI profile to use. Defaults to the current profile. Environment: `WHEELHOUSE_PROFILE`."),
        ],
    )
}

fn url_problem(text: &str) -> Option<String> {
    let host = trim(text).strip_prefix("https://").map(|rest| rest.trim_end_matches('/')).unwrap_or_default();
    let plain = !host.is_empty() && !host.contains(['/', '?', '#', '@', ' ']);
    (!plain).then(|| format!("must be a URL like https://api.example.org:7443, not {text:?}"))
}

/// Says nothing of the text itself: it may be a key with a letter too much.
fn key_problem(text: &str) -> Option<String> {
    // Looser than `parse::api_key`, so that `terraform validate` accepts a placeholder.
    let text = trim(text);
    let id_and_secret = text.strip_prefix("whk_").or_else(|| text.strip_prefix(parse::ROLE_KEY_PREFIX)).and_then(|rest| rest.split_once('_'));
    let well_formed = id_and_secret.is_some_and(|(id, secret)| !id.is_empty() && !secret.is_empty()) && text.chars().all(|c| c.is_ascii_graphic());
    (!well_formed).then(|| "must have the form whk_<id>_<secret> or whr_<id>_<secret>".to_owned())
}

/// An attribute that is not known yet; the tenant API cannot be called then.
pub fn unknown(config: &Value) -> Option<Path> {
    [ENDPOINT, API_KEY, CA, PROFILE].into_iter().find(|name| config.get(name).is_unknown()).map(Path::attribute)
}

/// A client for what the block, the environment and the saved profile say together. Nothing is called yet.
pub fn connect(config: &Value, variable: impl Fn(&str) -> Option<String>) -> Result<Api, Diagnostic> {
    let profile = profile(config, variable)?;
    let refused = |summary: &str, detail: String, name: &str| Err(Diagnostic::error(summary, detail).at(Path::attribute(name)));
    if profile.endpoint.is_empty() {
        return refused("Missing tenant API endpoint", how_to_set(ENDPOINT, "WHEELHOUSE_ENDPOINT"), ENDPOINT);
    }
    if profile.ca.is_empty() {
        return refused("Missing CA certificate for the tenant API", how_to_set(CA, "WHEELHOUSE_CA"), CA);
    }
    if profile.api_key.is_empty() {
        return refused("Missing API key", how_to_set(API_KEY, "WHEELHOUSE_API_KEY"), API_KEY);
    }
    let api = Api::with_profile(&profile).map_err(|error| Diagnostic::error("Invalid provider configuration", format!("{error}.")))?;
    Ok(api.user_agent(concat!("terraform-provider-wheelhouse/", env!("CARGO_PKG_VERSION"))))
}

fn how_to_set(attribute: &str, variable: &str) -> String {
    format!("Set `{attribute}` in the provider block, or {variable} in the environment, or run `wheelhouse login` to save a profile.")
}

fn profile(config: &Value, variable: impl Fn(&str) -> Option<String>) -> Result<Profile, Diagnostic> {
    let given = |name: &str| config.get(name).text().filter(|text| !text.is_empty()).map(str::to_owned);
    let set = |name: &str| variable(name).filter(|text| !text.is_empty());
    let ca = given(CA);
    let (text, file) = match ca {
        Some(text) if text.contains("-----BEGIN") => (Some(text), None),
        Some(path) => (None, Some(path)),
        None => (None, set("WHEELHOUSE_CA")),
    };
    let overrides = Overrides {
        endpoint: given(ENDPOINT).or_else(|| set("WHEELHOUSE_ENDPOINT")),
        // An empty key stays empty: a missing CI secret must not fall back to another account.
        api_key: config.get(API_KEY).text().map(str::to_owned).or_else(|| variable("WHEELHOUSE_API_KEY")),
        ca: file.map(Into::into),
        profile: given(PROFILE).or_else(|| set("WHEELHOUSE_PROFILE")),
    };
    if overrides.api_key.as_deref().is_some_and(|key| trim(key).is_empty()) {
        let detail = "`api_key` or WHEELHOUSE_API_KEY is set, but empty. Set it to a key, or unset it to use the CLI's saved profile.";
        return Err(Diagnostic::error("Empty API key", detail).at(Path::attribute(API_KEY)));
    }
    let failed = |error| Diagnostic::error("Failed to load the provider's settings", format!("{error}."));
    let mut profile = resolve(&overrides).map_err(failed)?;
    if let Some(text) = text {
        profile.ca = text;
    }
    Ok(profile)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::framework::validate;

    fn problems(name: &str, value: &str) -> Vec<String> {
        validate::config(&schema(), &Value::map([(name, value.into())])).into_iter().map(|found| found.detail).collect()
    }

    #[test]
    fn addresses_and_keys_have_a_form() {
        for good in ["https://api.example.org", "https://127.0.0.1:7443/", "https://[::1]:7443"] {
            assert_eq!(problems("endpoint", good), Vec::<String>::new(), "{good}");
        }
        for bad in ["", "http://a", "a:7443", "https://", "https://a/v1", "https://user@a"] {
            assert_eq!(problems("endpoint", bad).len(), 1, "{bad}");
        }
        assert_eq!(problems("api_key", "whk_abc_def"), Vec::<String>::new());
        assert_eq!(problems("api_key", "whr_abc_def"), Vec::<String>::new());
        assert_eq!(problems("api_key", " whk_abc_def\r\n"), Vec::<String>::new());
        let told = problems("api_key", "secret-that-nobody-may-see");
        assert_eq!(told, ["api_key must have the form whk_<id>_<secret> or whr_<id>_<secret>."]);
    }

    #[test]
    fn the_block_counts_before_the_environment() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("ca.crt");
        let pem = "-----BEGIN CERTIFICATE-----\nMAA=\n-----END CERTIFICATE-----\n";
        std::fs::write(&file, pem).unwrap();
        let environment = |name: &str| match name {
            "WHEELHOUSE_ENDPOINT" => Some("https://environment".to_owned()),
            "WHEELHOUSE_API_KEY" => Some("whk_from_environment".to_owned()),
            "WHEELHOUSE_CA" => Some(file.display().to_string()),
            _ => None,
        };
        let block = Value::map([("endpoint", "https://block".into())]);
        let found = profile(&block, environment).unwrap();
        assert_eq!([&*found.endpoint, &*found.api_key, &*found.ca], ["https://block", "whk_from_environment", pem]);
        let inline = Value::map([("ca", "-----BEGIN CERTIFICATE-----".into())]);
        assert_eq!(profile(&inline, environment).unwrap().ca, "-----BEGIN CERTIFICATE-----");
        let missing = Value::map([("ca", "/nowhere/ca.crt".into())]);
        assert!(profile(&missing, environment).unwrap_err().detail.contains("/nowhere/ca.crt"));
    }

    #[test]
    fn an_empty_key_does_not_fall_back_to_another() {
        let with = |block: Value, key: &'static str| {
            let environment = move |name: &str| (name == "WHEELHOUSE_API_KEY").then(|| key.to_owned());
            profile(&Value::map([("api_key", block)]), environment).unwrap_err().summary
        };
        assert_eq!([with(Value::Null, ""), with(Value::Null, " \n"), with("".into(), "whk_from_environment")], ["Empty API key"; 3]);
    }

    #[test]
    fn what_is_not_known_yet_is_named() {
        assert_eq!(unknown(&Value::map([("api_key", Value::Unknown)])), Some(Path::attribute("api_key")));
        assert_eq!(unknown(&Value::map([("api_key", "x".into())])), None);
    }
}
