//! An account's identity providers: list, add, try a token, remove. Rules beyond a preset's are written with the CLI or Terraform.

use axum::extract::{Path, Query};
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use serde::Deserialize;
use wheelhouse_base::text::trim;
use wheelhouse_kinds::fleet::Role;
use wheelhouse_meta::uri::escape;
use wheelhouse_tenant_types::{IdentityProvider, IdentityProviderRequest, Preset, ProviderLoginRequest, ProviderTest};

use super::cluster_list::Done;
use super::form::Submitted;
use super::form::result::{Content, Shown};
use super::parts::{ACTIONS, Field, choice, confirmed, copyable, data_table, done, empty, error_of, field, hidden, titled, trouble, warnings};
use super::session::Session;
use super::sign_in::Nothing;
use crate::accounts::identity_providers::{self, Mode};
use crate::auth::settings_of;
use crate::problem::Problem;

const PATH: &str = "/identity-providers";

// The form's fields have the names of the API's, so that an error appears next to its field.
const URL: &str = "issuer.url";
const AUTHORITY: &str = "issuer.certificateAuthority";
const CLIENT_ID: &str = "login.clientID";
const USERNAME: &str = "claimMappings.username";

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct NewProvider {
    name: String,
    preset: String,
    directory: String,
    #[serde(rename = "issuer.url")]
    url: String,
    #[serde(rename = "issuer.certificateAuthority")]
    authority: String,
    #[serde(rename = "login.clientID")]
    client_id: String,
    secret: String,
    scopes: String,
    #[serde(rename = "claimMappings.username")]
    username: String,
    groups: String,
}

impl NewProvider {
    fn request(&self) -> Result<IdentityProviderRequest, Problem> {
        let scopes = self.scopes.split([' ', ',']).filter(|scope| !scope.is_empty()).map(str::to_owned).collect();
        let login = ProviderLoginRequest { client_id: trim(&self.client_id).into(), client_secret: Some(self.secret.clone()), scopes, hours: None };
        let mut request = IdentityProviderRequest { name: trim(&self.name).into(), login: Some(login), ..IdentityProviderRequest::default() };
        request.issuer.url = trim(&self.url).into();
        request.issuer.certificate_authority = trim(&self.authority).into();
        request.claim_mappings.username.claim = trim(&self.username).into();
        request.claim_mappings.groups.claim = trim(&self.groups).into();
        if !self.preset.is_empty() {
            let preset = Preset::named(&self.preset).map_err(|message| Problem::invalid("preset", message))?;
            preset.apply(&self.directory, &mut request).map_err(|message| Problem::invalid("directory", message))?;
        }
        Ok(request)
    }
}

#[derive(Deserialize)]
pub struct Trial {
    provider: String,
    jwt: String,
}

/// What the request adds to the page.
#[derive(Default)]
struct Outcome<'a> {
    done: Option<&'a str>,
    /// From the issuer of a provider that was just added.
    warnings: Vec<String>,
    refused: Option<(&'a NewProvider, &'a Problem)>,
    /// The verdict on a token.
    verdict: Shown,
    /// The provider that it was tested with.
    tested: &'a str,
}

struct View<'a> {
    token: &'a str,
    providers: &'a [IdentityProvider],
    /// `None` if the service offers no logins.
    sign_in_url: Option<&'a str>,
    is_owner: bool,
    outcome: &'a Outcome<'a>,
}

fn view(view: &View<'_>) -> Markup {
    let mut doubts = view.outcome.warnings.clone();
    for provider in view.providers {
        doubts.extend(provider.warnings().iter().map(|warning| format!("provider {}: {warning}", provider.name)));
    }
    html! {
        h1 { "Identity providers" }
        p.lead { "A provider says who someone is. Only " a href="/members" { "members" } " get access." }
        (done(view.outcome.done))
        (warnings(&doubts))
        div.columns.uneven {
            (titled("list", "Providers", html! {
                @if view.providers.is_empty() {
                    (empty("No identity providers yet", html! { p { "Add your company's, so that people log in with their own account." } }))
                } @else {
                    (table(view))
                }
                @if let Some(url) = view.sign_in_url.filter(|_| view.providers.iter().any(|provider| provider.login.is_some())) {
                    p { "People sign in at this address:" }
                    (copyable("sign-in-url", "sign-in address", url))
                }
            }))
            @if view.is_owner { (add_form(view)) }
        }
        @if view.is_owner && !view.providers.is_empty() { (test_form(view)) }
    }
}

fn table(view: &View<'_>) -> Markup {
    let rows = html! {
        @for provider in view.providers {
            tr {
                td { (provider.name) @if provider.in_clusters { " " span.pill.off { "In clusters" } } }
                td data-label="Issuer" { code.breaks { (provider.issuer.url) } }
                td data-label="Redirect URI" {
                    @if let Some(login) = &provider.login { code.breaks { (login.redirect_uri) } } @else { span.dim { "No browser login" } }
                }
                td.actions {
                    @if let Some(url) = view.sign_in_url.filter(|_| provider.login.is_some()) {
                        a.button.small href={ (url) "/" (provider.name) "/trial" } { "Trial login" }
                    }
                    @if view.is_owner {
                        @let action = format!("{PATH}/{}/remove", provider.name);
                        (confirmed("Remove", &format!("provider {}", provider.name), "Nobody can log in with it any more.", &action, view.token))
                    }
                }
            }
        }
    };
    data_table("Table of identity providers", &["Name", "Issuer", "Redirect URI", ACTIONS], rows)
}

fn add_form(view: &View<'_>) -> Markup {
    let blank = NewProvider::default();
    let presets: Vec<(&str, &str)> = [("", "None")].into_iter().chain(Preset::NAMES.iter().map(|name| (*name, *name))).collect();
    let (sent, problem) = view.outcome.refused.map_or((&blank, None), |(sent, problem)| (sent, Some(problem)));
    let input = |name: &str, label: &str, value: &str, hint: &str, required: bool| {
        field(&Field { name, label, value, hint, required, ..Field::default() }, problem)
    };
    let secret = Field { name: "secret", label: "Client secret", kind: "password", autocomplete: "new-password", ..Field::default() };
    let authority_error = error_of(problem, AUTHORITY);
    let body = html! {
        form.card method="post" action=(PATH) {
            (hidden(view.token))
            (trouble(problem, &["name", "preset", "directory", URL, AUTHORITY, CLIENT_ID, USERNAME]))
            @if let Some(url) = view.sign_in_url {
                p.hint { "First register a web application at the provider, with the redirect URI " code.breaks { (url) "/NAME/callback" } "." }
            }
            (input("name", "Name", &sent.name, "The prefix of its users and groups.", true))
            (choice("preset", "Preset", &presets, &sent.preset, problem))
            (input("directory", "Directory", &sent.directory, "For entra, the tenant ID. For google, your Workspace domain.", false))
            (input(URL, "Issuer URL", &sent.url, "Required, unless you give a directory.", false))
            (input(CLIENT_ID, "Client ID", &sent.client_id, "", true))
            (field(&secret, problem))
            (input("scopes", "Scopes", &sent.scopes, "Besides openid, separated by spaces. A preset fills in this and the claims.", false))
            (input(USERNAME, "Username claim", &sent.username, "Required without a preset. The claim sub never passes to another person.", false))
            (input("groups", "Groups claim", &sent.groups, "", false))
            div.field.wrong[authority_error.is_some()] {
                label for=(AUTHORITY) { "CA certificates in PEM" span.dim { " (optional)" } }
                textarea id=(AUTHORITY) name=(AUTHORITY) rows="2" spellcheck="false" aria-describedby=[authority_error.map(|_| "authority-error")] {
                    (sent.authority)
                }
                @if let Some(message) = authority_error { p.error id="authority-error" { (message) } }
            }
            button.primary.wide type="submit" { "Add provider" }
            p.hint { "For claim rules and CI jobs, use " code { "wheelhouse provider add" } "." }
        }
    };
    titled("new", "Add a provider", body)
}

fn test_form(view: &View<'_>) -> Markup {
    let options: Vec<(&str, &str)> = view.providers.iter().map(|provider| (provider.name.as_str(), provider.name.as_str())).collect();
    let jwt = Field { name: "jwt", label: "ID token", kind: "password", required: true, hint: "The test creates no login.", ..Field::default() };
    let body = html! {
        form.card method="post" action={ (PATH) "/test" } {
            (hidden(view.token))
            (view.outcome.verdict)
            (choice("provider", "Provider", &options, view.outcome.tested, None))
            (field(&jwt, None))
            button type="submit" { "Test token" }
        }
    };
    titled("test", "Test a token", body)
}

pub fn verdict(test: &ProviderTest) -> Markup {
    if !test.accepted {
        return html! { div.trouble role="alert" { p.what { "Refused by " code { (test.rule) } } p { (test.message) } } };
    }
    html! {
        dl.facts {
            dt { "User" } dd { (test.user) }
            dt { "Groups" } dd { @if test.groups.is_empty() { span.dim { "None" } } @else { (test.groups.join(", ")) } }
            dt { "Roles" }
            dd {
                @if test.grants.is_empty() { span.dim { "Not a member" } }
                @for grant in &test.grants { p { (grant.role) " on " code { (grant.clusters.join(", ")) } } }
            }
        }
    }
}

async fn shown(session: &Session, outcome: Outcome<'_>) -> Result<Response, Problem> {
    let providers = identity_providers::all(&session.app, &session.caller).await?;
    let account = session.account();
    let sign_in_url = session.app.oidc.public_url().ok().map(|url| format!("{url}/sign-in/{}", session.caller.id()));
    let is_owner = session.caller.account_role() == Some(Role::Owner);
    let body = view(&View { token: &account.token, providers: &providers, sign_in_url: sign_in_url.as_deref(), is_owner, outcome: &outcome });
    Ok(account.page("Identity providers", "/members", outcome.refused.map(|(_, problem)| problem), body))
}

#[derive(Deserialize)]
pub struct Tested {
    #[serde(default)]
    provider: String,
}

pub async fn page(session: Session, Query(after): Query<Done>, Query(trial): Query<Tested>) -> Result<Response, Problem> {
    let (caller, mut warnings) = (&session.caller, Vec::new());
    if after.done.as_deref() == Some("provider-added") && caller.account_role() == Some(Role::Owner) {
        let settings = settings_of(&session.app, caller.id()).await?.spec;
        if let Some(newest) = settings.providers.last() {
            warnings = crate::accounts::provider_warnings::from_discovery(&session.app, caller.id(), &IdentityProvider::of(newest, "")).await;
        }
    }
    let verdict = session.take_result().await?;
    shown(&session, Outcome { done: after.done.as_deref(), warnings, verdict, tested: &trial.provider, refused: None }).await
}

pub async fn submit(form: Submitted<Session, NewProvider>) -> Result<Response, Problem> {
    let Submitted { holder: session, fields, .. } = form;
    let saved = async { identity_providers::save(&session.app, &session.caller, fields.request()?, Mode::Create).await }.await;
    match saved {
        Ok(_) => Ok(Redirect::to("/identity-providers?done=provider-added").into_response()),
        Err(problem) => shown(&session, Outcome { refused: Some((&fields, &problem)), ..Outcome::default() }).await,
    }
}

pub async fn test(form: Submitted<Session, Trial>) -> Result<Response, Problem> {
    let Submitted { holder: session, fields, .. } = form;
    let test = identity_providers::try_token(&session.app, &session.caller, &fields.provider, &fields.jwt).await?;
    Ok(Content::Report(verdict(&test).into_string()).shown_at(&format!("{PATH}?provider={}", escape(&fields.provider))))
}

pub async fn remove(Path(name): Path<String>, form: Submitted<Session, Nothing>) -> Result<Redirect, Problem> {
    identity_providers::remove(&form.holder.app, &form.holder.caller, &name).await?;
    Ok(Redirect::to("/identity-providers?done=provider-removed"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(is_owner: bool, outcome: &Outcome<'_>) -> String {
        let providers = [IdentityProvider { name: "acme".into(), ..IdentityProvider::default() }];
        view(&View { token: "t", providers: &providers, sign_in_url: Some("https://w/sign-in/a"), is_owner, outcome }).into_string()
    }

    #[test]
    fn a_refused_form_keeps_its_values_but_not_the_secret() {
        let sent: NewProvider = serde_urlencoded::from_str("name=+acme&issuer.url=https://a&login.clientID=app&secret=hunter2&scopes=a,+b").unwrap();
        let request = sent.request().unwrap();
        assert_eq!((request.name.as_str(), request.login.unwrap().scopes.join("|")), ("acme", "a|b".to_owned()));
        let problem = Problem::invalid(URL, "no such issuer");
        let page = text(true, &Outcome { refused: Some((&sent, &problem)), ..Outcome::default() });
        assert!(page.contains(r#"value="https://a""#) && page.contains(r#"id="issuer.url-error">no such issuer"#), "{page}");
        assert!(!page.contains("hunter2"), "{page}");
    }

    #[test]
    fn only_an_owner_gets_forms() {
        assert_eq!([true, false].map(|is_owner| text(is_owner, &Outcome::default()).matches("<form").count()), [3, 0]);
    }

    #[test]
    fn a_preset_adds_its_rule_or_names_what_it_lacks() {
        let request = |form: &str| serde_urlencoded::from_str::<NewProvider>(form).unwrap().request();
        assert_eq!(request("preset=google&directory=example.com").unwrap().claim_validation_rules[0].claim, "hd");
        assert_eq!(request("preset=google").unwrap_err().errors[0].field, "directory");
    }
}
