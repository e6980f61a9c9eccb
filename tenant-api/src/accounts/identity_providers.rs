//! An account's identity providers. A provider is checked as far as it can be, its issuer included, before anything is stored.

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use wheelhouse_access::authn::jwt::{Authenticator, KeySet, Purpose, Token};
use wheelhouse_base::text::trim;
use wheelhouse_client::ListOptions;
use wheelhouse_kinds::fleet::account_settings::{AccountSettingsSpec, MAX_PROVIDERS, Provider};
use wheelhouse_runtime::egress::issuers;
use wheelhouse_runtime::tls;
use wheelhouse_tenant_types::{Grant, IdentityProvider, IdentityProviderRequest, Items, ProviderTest, ProviderTestRequest};

use crate::accounts::oidc::{self, Failure};
use crate::accounts::{account_settings, stored_keys};
use crate::auth::{Caller, settings_of};
use crate::pages::{Page, Sent};
use crate::problem::Problem;
use crate::state::{App, operator_key};

const WHAT: &str = "identity provider";

pub(crate) const WELL_KNOWN: &str = "/.well-known/openid-configuration";

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    Create,
    Replace,
}

/// Sorted by name.
pub async fn all(app: &App, caller: &Caller) -> Result<Vec<IdentityProvider>, Problem> {
    let mut providers = settings_of(app, caller.id()).await?.spec.providers;
    providers.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(providers.iter().map(|provider| public(app, caller, provider)).collect())
}

pub async fn save(app: &App, caller: &Caller, request: IdentityProviderRequest, mode: Mode) -> Result<IdentityProvider, Problem> {
    let (mut provider, secret) = request.into_provider();
    let mut settings = settings_of(app, caller.id()).await?.spec;
    if mode == Mode::Replace {
        find(&settings, &provider.name)?;
    }
    provider.issuer.certificate_authority = wheelhouse_base::text::decode_lossy(provider.issuer.certificate_authority.as_bytes()).into_owned();
    if provider.issuer.audiences.is_empty() {
        provider.issuer.audiences = default_audience(app, caller, &provider)?.into_iter().collect();
    }
    validate(app, caller, &provider).await?;
    // Before the issuer is called, so that a mistake here is reported also while the issuer is down.
    let keeps_secret = secret.is_none();
    let old = settings.provider(&provider.name).cloned();
    place(&mut settings, provider.clone(), mode, keeps_secret)?;
    if old.is_none_or(|old| reachable_parts(caller, &old) != reachable_parts(caller, &provider)) {
        check_issuer(app, caller, &provider).await?;
    }
    seal_secret(app, caller, &mut provider, secret.as_deref().map_or("", trim)).await?;
    let stored = account_settings::update(app, caller, |spec| place(spec, provider.clone(), mode, keeps_secret)).await?;
    Ok(public(app, caller, &stored))
}

/// `None` for an empty client ID, which validation reports.
fn default_audience(app: &App, caller: &Caller, provider: &Provider) -> Result<Option<String>, Problem> {
    match &provider.login {
        Some(login) => Ok(Some(login.client_id.clone()).filter(|id| !id.is_empty())),
        None => {
            app.oidc.audience(caller.id()).map(Some).map_err(|problem| Problem::invalid("issuer.audiences", format!("required: {}", problem.detail)))
        }
    }
}

async fn validate(app: &App, caller: &Caller, provider: &Provider) -> Result<(), Problem> {
    check_url("issuer.url", &provider.issuer.url)?;
    check_url("issuer.discoveryURL", &provider.issuer.discovery_url)?;
    Problem::unless_empty(&provider.validate())?;
    Problem::unless_empty(&app.oidc.compute(caller.id(), || Authenticator::check(provider)).await?)?;
    let authority = &provider.issuer.certificate_authority;
    if authority.contains("PRIVATE KEY") || (!authority.is_empty() && tls::roots(authority).is_err()) {
        return Err(Problem::invalid("issuer.certificateAuthority", "must be certificates in PEM, and no private key"));
    }
    match (&provider.login, app.oidc.public_url()) {
        (Some(_), Err(problem)) => Err(Problem::invalid("login", problem.detail)),
        _ => Ok(()),
    }
}

/// Explains the common mistakes better than the kind's validation and the issuer's 404 do.
fn check_url(field: &str, url: &str) -> Result<(), Problem> {
    if !url.is_empty() && !url.to_ascii_lowercase().starts_with("https://") {
        return Err(Problem::invalid(field, "must start with https://"));
    }
    if field == "issuer.url" && url.trim_end_matches('/').ends_with(WELL_KNOWN) {
        return Err(Problem::invalid(field, format!("must be the issuer, not its discovery document; remove {WELL_KNOWN}")));
    }
    Ok(())
}

/// Why a call to the issuer failed, with the remedy for a private CA.
fn explain(error: &impl ToString) -> String {
    let cause = error.to_string();
    if cause.contains("UnknownIssuer") { format!("{cause}; set issuer.certificateAuthority to the issuer's CA certificate, in PEM") } else { cause }
}

/// What [`check_issuer`] depends on. Rules can be changed while the issuer is down.
fn reachable_parts(caller: &Caller, provider: &Provider) -> (issuers::Source, bool, bool) {
    (oidc::source(caller.id(), provider), provider.jwks.is_some(), provider.login.is_some())
}

async fn check_issuer(app: &App, caller: &Caller, provider: &Provider) -> Result<(), Problem> {
    if provider.jwks.is_some() && provider.login.is_none() {
        return Ok(());
    }
    let fetched = issuers::fetch(&app.oidc.egress, &oidc::source(caller.id(), provider), KeySet::parse).await;
    let discovery = fetched.map_err(|error| Problem::invalid("issuer.url", explain(&error)))?.discovery;
    if provider.login.is_some() && (discovery.authorization_endpoint.is_none() || discovery.token_endpoint.is_none()) {
        return Err(Problem::invalid("login", "the issuer offers no browser login: it has no https authorization_endpoint or token_endpoint"));
    }
    Ok(())
}

async fn seal_secret(app: &App, caller: &Caller, provider: &mut Provider, secret: &str) -> Result<(), Problem> {
    let Some(login) = provider.login.as_mut().filter(|_| !secret.is_empty()) else { return Ok(()) };
    let sealed = operator_key::current(app).await.and_then(|key| Ok(login.seal_secret(secret, caller.id(), &provider.name, &key)?));
    sealed.map_err(|error| {
        tracing::error!(account = caller.id(), %error, "failed to encrypt a client secret");
        Problem::internal("failed to encrypt the client secret; ask the operator to check the log")
    })
}

/// Puts the provider into the settings, and returns it as it is there.
fn place(spec: &mut AccountSettingsSpec, mut provider: Provider, mode: Mode, keeps_secret: bool) -> Result<Provider, Problem> {
    let index = match (mode, spec.providers.iter().position(|other| other.name == provider.name)) {
        (Mode::Create, Some(_)) => return Err(Problem::already_exists(WHAT, &provider.name)),
        (Mode::Replace, None) => return Err(Problem::not_found(WHAT, &provider.name)),
        (_, index) => index,
    };
    let Some(index) = index else {
        if let Some(other) = spec.providers.iter().find(|other| other.issuer.url == provider.issuer.url) {
            let message = format!("provider {:?} already has this issuer; replace it with one that admits both organizations", other.name);
            return Err(Problem::invalid("issuer.url", message));
        }
        if spec.providers.len() >= MAX_PROVIDERS {
            return Err(Problem::conflict(format!("an account can have at most {MAX_PROVIDERS} identity providers; remove one first")));
        }
        spec.providers.push(provider.clone());
        return Ok(provider);
    };
    let old = &mut spec.providers[index];
    if old.issuer.url != provider.issuer.url {
        return Err(Problem::invalid(
            "issuer.url",
            "field is immutable, because another issuer's users would get the members' roles; add another provider",
        ));
    }
    if let (Some(login), Some(before)) = (&mut provider.login, &old.login)
        && keeps_secret
        && !before.sealed_client_secret.is_empty()
    {
        // Another discovery document could name a token endpoint that reveals the secret.
        if login.client_id != before.client_id || provider.issuer.discovery_url != old.issuer.discovery_url {
            return Err(Problem::invalid("login.clientSecret", "required when login.clientID or issuer.discoveryURL changes"));
        }
        login.sealed_client_secret.clone_from(&before.sealed_client_secret);
    }
    old.clone_from(&provider);
    Ok(provider)
}

/// Removes a provider that has no members, and revokes its logins. A later provider of the same name must inherit neither them nor their
/// cluster tokens.
pub async fn remove(app: &App, caller: &Caller, name: &str) -> Result<(), Problem> {
    let prefix = format!("{name}:");
    let mut logins = stored_keys::select(&caller.api_keys(), "login", ListOptions::default()).await?;
    logins.retain(|key| key.spec.user.starts_with(&prefix));
    let take = |spec: &mut AccountSettingsSpec| {
        find(spec, name)?;
        if let Some(member) = spec.members.iter().find(|member| member.provider() == name) {
            let detail = format!("{WHAT} {name:?} still has members, such as {:?}; remove them with `wheelhouse member remove`", member.name());
            return Err(Problem::conflict(detail));
        }
        spec.providers.retain(|provider| provider.name != name);
        logins.iter().for_each(|key| spec.revoke(key.name(), app.clock.now()));
        Ok(())
    };
    account_settings::update(app, caller, take).await?;
    for key in &logins {
        stored_keys::delete(caller, key.name()).await?;
    }
    Ok(())
}

/// Tries a token without logging anybody in. It may be for any of the provider's audiences.
pub async fn try_token(app: &App, caller: &Caller, name: &str, text: &str) -> Result<ProviderTest, Problem> {
    let settings = settings_of(app, caller.id()).await?.spec;
    let provider = find(&settings, name)?;
    let verified = match Token::parse(trim(text)) {
        Ok(token) => oidc::verify(app, caller.id(), provider, &token, None, Purpose::Bearer).await,
        Err(refusal) => Err(Failure::Refused(refusal)),
    };
    let (rule, message) = match verified {
        Ok(user) => {
            let grants = settings.grants_of(&user.name, &user.groups).0.iter().map(Grant::of).collect();
            return Ok(ProviderTest { accepted: true, user: user.name, groups: user.groups, grants, ..ProviderTest::default() });
        }
        Err(Failure::Refused(refusal)) if refusal.expected.is_empty() => (refusal.rule, refusal.message),
        Err(Failure::Refused(refusal)) => (refusal.rule, format!("{} (the rule is: {})", refusal.message, refusal.expected)),
        Err(Failure::Issuer(error)) => ("issuer.url".to_owned(), explain(&error)),
        Err(Failure::Other(problem)) => return Err(problem),
    };
    Ok(ProviderTest { rule, message, ..ProviderTest::default() })
}

fn find<'a>(settings: &'a AccountSettingsSpec, name: &str) -> Result<&'a Provider, Problem> {
    settings.provider(name).ok_or_else(|| Problem::not_found(WHAT, name))
}

fn public(app: &App, caller: &Caller, provider: &Provider) -> IdentityProvider {
    IdentityProvider::of(provider, &app.oidc.redirect_uri(caller.id(), &provider.name).unwrap_or_default())
}

pub async fn create(
    State(app): State<App>,
    caller: Caller,
    sent: Sent<IdentityProviderRequest>,
) -> Result<(StatusCode, Json<IdentityProvider>), Problem> {
    Ok((StatusCode::CREATED, Json(save(&app, &caller, sent.read()?, Mode::Create).await?)))
}

pub async fn list(State(app): State<App>, caller: Caller, Query(query): Query<Page>) -> Result<Json<Items<IdentityProvider>>, Problem> {
    query.cut(all(&app, &caller).await?, |provider| &provider.name).map(Json)
}

pub async fn get(State(app): State<App>, caller: Caller, Path(name): Path<String>) -> Result<Json<IdentityProvider>, Problem> {
    let settings = settings_of(&app, caller.id()).await?.spec;
    Ok(Json(public(&app, &caller, find(&settings, &name)?)))
}

pub async fn replace(
    State(app): State<App>,
    caller: Caller,
    Path(name): Path<String>,
    sent: Sent<IdentityProviderRequest>,
) -> Result<Json<IdentityProvider>, Problem> {
    let request = sent.read()?;
    if !request.name.is_empty() && request.name != name {
        return Err(Problem::invalid("name", "must be the name in the path; a provider cannot be renamed"));
    }
    save(&app, &caller, IdentityProviderRequest { name, ..request }, Mode::Replace).await.map(Json)
}

pub async fn delete(State(app): State<App>, caller: Caller, Path(name): Path<String>) -> Result<StatusCode, Problem> {
    remove(&app, &caller, &name).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn test(
    State(app): State<App>,
    caller: Caller,
    Path(name): Path<String>,
    sent: Sent<ProviderTestRequest>,
) -> Result<Json<ProviderTest>, Problem> {
    try_token(&app, &caller, &name, &sent.read()?.token).await.map(Json)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    fn provider(name: &str, issuer: Value, login: Value) -> Provider {
        from_value(json!({"name": name, "issuer": issuer, "login": login})).unwrap()
    }

    fn settings() -> AccountSettingsSpec {
        let acme = provider("acme", json!({"url": "https://a"}), json!({"clientID": "app", "sealedClientSecret": "sealed"}));
        AccountSettingsSpec { providers: vec![acme], ..AccountSettingsSpec::default() }
    }

    #[test]
    fn a_name_and_an_issuer_are_unique_and_stay_together() {
        let status = |name, url: &str, mode| {
            let mut spec = settings();
            let placed = place(&mut spec, provider(name, json!({"url": url}), Value::Null), mode, true);
            assert_eq!(placed.is_err(), spec == settings());
            placed.map_or_else(|problem| problem.status.as_u16(), |_| 200)
        };
        assert_eq!([status("new", "https://b", Mode::Create), status("acme", "https://a", Mode::Replace)], [200, 200]);
        assert_eq!([status("acme", "https://b", Mode::Create), status("new", "https://a", Mode::Create)], [409, 422]);
        assert_eq!([status("new", "https://b", Mode::Replace), status("acme", "https://b", Mode::Replace)], [404, 422]);
    }

    #[test]
    fn an_omitted_secret_is_kept_only_for_the_same_client_and_endpoints() {
        let secret = |discovery: &str, client: &str, keeps_secret| {
            let sent = provider("acme", json!({"url": "https://a", "discoveryURL": discovery}), json!({"clientID": client}));
            place(&mut settings(), sent, Mode::Replace, keeps_secret).ok().map(|stored| stored.login.unwrap().sealed_client_secret)
        };
        assert_eq!(secret("", "app", true).as_deref(), Some("sealed"));
        assert_eq!(secret("", "app", false).as_deref(), Some(""));
        assert_eq!([secret("https://b", "app", true), secret("", "other", true)], [None, None]);
    }

    #[test]
    fn a_mistaken_url_gets_one_error_with_the_remedy() {
        let check = |field: &str, url: &str| check_url(field, url).map_err(|problem| problem.detail);
        for url in ["127.0.0.1:9000", "http://a"] {
            assert_eq!(check("issuer.url", url), Err("issuer.url: must start with https://".to_owned()));
        }
        let document = format!("https://a{WELL_KNOWN}");
        assert!(check("issuer.url", &document).unwrap_err().ends_with("remove /.well-known/openid-configuration"));
        assert!(check("issuer.url", "https://a/b").is_ok() && check("issuer.discoveryURL", &document).is_ok());
        assert!(check("issuer.discoveryURL", "").is_ok());
    }

    #[test]
    fn an_unknown_ca_names_the_field_for_it() {
        assert!(explain(&"invalid peer certificate: UnknownIssuer").contains("issuer.certificateAuthority"));
        assert_eq!(explain(&"no response"), "no response");
    }
}
