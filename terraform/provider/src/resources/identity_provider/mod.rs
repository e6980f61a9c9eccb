//! `wheelhouse_identity_provider`: an OpenID Connect provider that the account trusts.
//!
//! Everything but the name and the issuer's URL changes in place, which keeps its members and logins.

mod schema;
pub(super) mod state;

use async_trait::async_trait;
use serde_json::Value as Json;
use wheelhouse_tenant_types::{IdentityProvider, IdentityProviderRequest, Preset};

use crate::framework::validate::invalid;
use crate::framework::{Change, Context, Diagnostic, Failure, Path, Resource, Schema, Value};
use crate::service::{self, LONG, explain, list, patiently, remove};

pub struct IdentityProviderResource;

async fn find(cx: &Context, name: &str) -> Result<Option<IdentityProvider>, Vec<Diagnostic>> {
    let found = service::find(cx, || cx.api.identity_provider(name)).await;
    found.map_err(|error| explain(cx, &format!("Failed to read identity provider {name}"), error))
}

/// The provider is saved, so a failed comparison with its issuer does not fail the apply.
async fn warn(cx: &Context, saved: &IdentityProvider) {
    let checked = cx.api.identity_provider_warnings(&saved.name).await;
    for warning in checked.map_or_else(|_| saved.warnings(), |found| found.value.warnings) {
        cx.warn(Diagnostic::warning(format!("Check identity provider {}", saved.name), format!("{warning}.")));
    }
}

/// `None` if it is not known yet. A state can lose its preset, but a directory fits only one.
fn issuer_of(state: &Value) -> Option<String> {
    let url = state.get("issuer").get("url");
    if !url.is_null() {
        return url.text().map(str::to_owned);
    }
    Preset::NAMES.iter().find_map(|name| {
        let mut request = IdentityProviderRequest::default();
        request.login.get_or_insert_default();
        Preset::named(name).ok()?.apply(state.get("directory").text()?, &mut request).ok()?;
        Some(request.issuer.url)
    })
}

#[async_trait]
impl Resource for IdentityProviderResource {
    const NAME: &'static str = "identity_provider";
    const IDENTITY: &'static [&'static str] = &["name"];
    type State = Json;

    fn schema() -> Schema {
        schema::schema()
    }

    fn validate(config: &Value) -> Vec<Diagnostic> {
        let has = |name: &str| !config.get(name).is_null();
        let lacks_url = !matches!(config.get("issuer"), Value::Unknown) && config.get("issuer").get("url").is_null();
        let problems = [
            (!has("directory") && lacks_url, "issuer", "needs url, unless directory is set"),
            (!has("preset") && !has("claim_mappings"), "claim_mappings", "or preset is required"),
            (!has("preset") && config.get("directory").text().is_some(), "directory", "needs preset"),
            (config.get("preset").text().is_some() && !has("login"), "login", "is required with preset"),
        ];
        problems.into_iter().filter(|(applies, ..)| *applies).map(|(_, name, problem)| invalid(Path::attribute(name), problem)).collect()
    }

    /// The issuer's URL is immutable, whether it is written out or follows from the directory.
    fn plan(change: &mut Change) {
        let is_derived = |state: &Value| !matches!(state.get("issuer"), Value::Unknown) && state.get("issuer").get("url").is_null();
        if change.is_creation() || !(is_derived(&change.prior) || is_derived(&change.planned)) {
            return;
        }
        change.replace.retain(|path| *path == Path::attribute("name"));
        if issuer_of(&change.prior) != issuer_of(&change.planned) {
            let name = if change.changes("directory") { "directory" } else { "issuer" };
            change.replace.push(Path::attribute(name));
        }
    }

    async fn create(cx: &Context, wanted: Json) -> Result<Json, Failure<Json>> {
        let body = state::request(&Json::Null, &wanted)?;
        let name = &body.name;
        if find(cx, name).await?.is_some() {
            let detail = format!("To manage it with Terraform, import it: `terraform import wheelhouse_identity_provider.<label> {name}`.");
            return Err(Diagnostic::error(format!("An identity provider named {name:?} already exists"), detail).at(Path::attribute("name")).into());
        }
        let mut created = patiently(cx, LONG, || cx.api.create_identity_provider(&body)).await;
        // A retry is refused if only the response to the first attempt was lost.
        if created.as_ref().is_err_and(|error| error.code() == 409) && find(cx, name).await?.is_some() {
            created = patiently(cx, LONG, || cx.api.replace_identity_provider(&body)).await;
        }
        let answer = created.map_err(|error| explain(cx, &format!("Failed to create identity provider {name}"), error))?;
        warn(cx, &answer).await;
        Ok(state::with_computed(wanted, &answer))
    }

    async fn read(cx: &Context, known: Json) -> Result<Option<Json>, Failure<Json>> {
        Ok(find(cx, state::name_of(&known)).await?.map(|answer| state::seen(&known, &answer)))
    }

    async fn update(cx: &Context, prior: Json, wanted: Json) -> Result<Json, Failure<Json>> {
        let body = state::request(&prior, &wanted)?;
        let replaced = patiently(cx, LONG, || cx.api.replace_identity_provider(&body)).await;
        let answer = replaced.map_err(|error| explain(cx, &format!("Failed to update identity provider {}", body.name), error))?;
        warn(cx, &answer).await;
        Ok(state::with_computed(wanted, &answer))
    }

    async fn delete(cx: &Context, known: Json) -> Result<(), Failure<Json>> {
        let name = state::name_of(&known);
        Ok(remove(cx, LONG, &format!("Failed to delete identity provider {name}"), || cx.api.delete_identity_provider(name)).await?)
    }

    async fn list(cx: &Context, _: &Value) -> Result<Vec<Json>, Vec<Diagnostic>> {
        Ok(list(cx, "identity providers", || cx.api.identity_providers()).await?.iter().map(|answer| state::seen(&Json::Null, answer)).collect())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_directory_with_another_issuer_replaces_the_provider() {
        let replaces = |prior: Json, planned: Json| {
            let (prior, planned) = (Value::from_json(&prior), Value::from_json(&planned));
            let mut change = Change { prior, config: planned.clone(), planned, replace: Vec::new() };
            IdentityProviderResource::plan(&mut change);
            !change.replace.is_empty()
        };
        let tenant = |last: char| json!({"directory": format!("00000000-0000-0000-0000-00000000000{last}")});
        assert!(replaces(tenant('a'), tenant('b')) && !replaces(tenant('a'), tenant('A')));
        assert!(replaces(tenant('a'), json!({"issuer": {"url": "https://a.test"}})));
        assert!(!replaces(json!({"directory": "a.test"}), json!({"directory": "b.test"})));
        assert!(!replaces(json!({"issuer": {"url": "https://accounts.google.com"}}), json!({"directory": "a.test"})));
    }
}
