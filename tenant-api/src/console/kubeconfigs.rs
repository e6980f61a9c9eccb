//! Kubeconfigs of a cluster: download, list, revoke.

use axum::extract::{Path, Query};
use axum::http::StatusCode;
use axum::response::{Redirect, Response};
use jiff::Timestamp;
use maud::{Markup, html};
use serde::Deserialize;
use wheelhouse_kinds::fleet::Role;
use wheelhouse_tenant_types::{Cluster as PublicCluster, Credential as PublicCredential, CredentialRequest, Items, NewKubeconfig};

use super::cluster_list::Done;
use super::form::Submitted;
use super::form::result::Content;
use super::frame::ClusterPage;
use super::parts::{choice, copyable, credentials, description_field, done, empty, hidden, more, titled, trouble, unread_in};
use super::session::Session;
use super::sign_in::Nothing;
use crate::credentials::KUBECONFIGS;
use crate::draw::Draw;
use crate::kubeconfigs::make;
use crate::pages::Page;
use crate::problem::Problem;

/// How long a credential of a cluster may live, in seconds, with words.
pub const LIVES: [(&str, &str); 5] = [("3600", "1 hour"), ("28800", "8 hours"), ("86400", "1 day"), ("604800", "7 days"), ("2592000", "30 days")];

/// A request for a kubeconfig or a node token.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Wanted {
    description: String,
    #[serde(rename = "ttlSeconds")]
    ttl: String,
}

impl Wanted {
    /// A number that is none is passed on as 0, which the API refuses with its reason.
    pub fn request(&self) -> CredentialRequest {
        let ttl = Some(self.ttl.trim()).filter(|text| !text.is_empty());
        CredentialRequest { ttl_seconds: ttl.map(|text| text.parse().unwrap_or(0)), description: self.description.trim().to_owned() }
    }
}

/// The part of a form that both kinds share.
pub fn wanted(fields: &Wanted, default: &str, example: &str, problem: Option<&Problem>) -> Markup {
    let chosen = if fields.ttl.is_empty() { default } else { &fields.ttl };
    html! {
        (trouble(problem, &["description", "ttlSeconds"]))
        (description_field(&fields.description, example, problem))
        (choice("ttlSeconds", "Valid for", &LIVES, chosen, problem))
    }
}

struct View<'a> {
    token: &'a str,
    origin: &'a str,
    role: Option<Role>,
    /// The account's id, if the caller logged in through a provider.
    login: Option<&'a str>,
    cluster: &'a PublicCluster,
    list: &'a Result<Items<PublicCredential>, Problem>,
    fields: &'a Wanted,
    now: Timestamp,
    done: Option<&'a str>,
    problem: Option<&'a Problem>,
}

fn view(view: &View<'_>) -> Markup {
    let name = &view.cluster.name;
    let base = format!("/clusters/{name}/kubeconfigs");
    if view.role < Some(Role::Owner) {
        return cli_steps(view, "Connect with the CLI");
    }
    html! {
        (done(view.done))
        div.columns {
            (titled("new", "Connect with a kubeconfig", html! {
                form.card method="post" action=(base) data-download {
                    (hidden(view.token))
                    (wanted(view.fields, "2592000", "e.g. my laptop", view.problem))
                    button.primary.wide type="submit" { "Download kubeconfig" }
                    p.hint { "The file grants cluster-admin, so keep it private. To use it:" }
                    (copyable("kubectl", "kubectl command", &format!("kubectl --kubeconfig {name}.kubeconfig get nodes")))
                }
            }))
            (cli_steps(view, "Or use the CLI"))
        }
        (titled("list", "Issued kubeconfigs", html! {
            @match view.list {
                Err(problem) => (unread_in(view.cluster.state, problem)),
                Ok(list) if list.items.is_empty() => (empty("No kubeconfigs", html! { p { "Kubeconfigs appear here so that you can revoke them." } })),
                Ok(list) => {
                    (credentials(&list.items, "kubeconfig", |_| (html! {}, "Clients that use it lose access immediately."), &base, view.token, view.now))
                    (more(&base, list.next.as_deref()))
                },
            }
        }))
    }
}

fn cli_steps(view: &View<'_>, title: &str) -> Markup {
    let (name, origin) = (&view.cluster.name, view.origin);
    let account = view.login.map(|account| format!(" --account {account}")).unwrap_or_default();
    let body = html! {
        ol.card.steps {
            li { p { "Get the " code { "wheelhouse" } " program and the service's CA certificate from your operator." } }
            li {
                p { @if view.login.is_some() { "Log in with your company account." } @else { "Log in with an API key." } }
                (copyable("login", "login command", &format!("wheelhouse login --endpoint {origin} --ca ca.crt{account}")))
            }
            li {
                p { "Add the cluster to " code { "~/.kube/config" } "." }
                (copyable("command", "command that saves a kubeconfig", &format!("wheelhouse cluster kubeconfig {name} --save")))
            }
        }
    };
    titled("cli", title, body)
}

async fn shown(session: &Session, name: &str, query: &Page, of: (Option<&str>, &Wanted, Option<&Problem>)) -> Result<Response, Problem> {
    let page = ClusterPage::find(session, name).await?;
    let caller = &session.caller;
    let login = caller.stored_key().is_login().then_some(caller.id());
    let none = Ok(Items { items: Vec::new(), next: None });
    let list = if page.role == Some(Role::Owner) { KUBECONFIGS.all(&session.app, caller, name, query).await } else { none };
    let (done, fields, problem) = of;
    let body = view(&View {
        token: &page.account.token,
        origin: &session.origin,
        role: page.role,
        login,
        cluster: &page.cluster,
        list: &list,
        fields,
        now: session.app.now(),
        done,
        problem,
    });
    let result = session.take_result().await?;
    Ok(result.file().unwrap_or_else(|| page.show("/kubeconfigs", problem, html! { (result) (body) })))
}

pub async fn page(session: Session, Path(name): Path<String>, Query(query): Query<Page>, Query(after): Query<Done>) -> Result<Response, Problem> {
    shown(&session, &name, &query, (after.done.as_deref(), &Wanted::default(), None)).await
}

pub async fn submit(Path(name): Path<String>, form: Submitted<Session, Wanted>) -> Result<Response, Problem> {
    let Submitted { holder: session, fields, .. } = form;
    match make(&session.app, &session.caller, &name, &fields.request(), &mut Draw::fresh()).await {
        Ok(NewKubeconfig { kubeconfig, .. }) => {
            let file = Content::File { name: format!("{name}.kubeconfig"), media_type: "application/yaml".into(), text: kubeconfig };
            Ok(file.shown_at(&format!("/clusters/{name}/kubeconfigs")))
        }
        Err(problem) if problem.status == StatusCode::NOT_FOUND => Err(problem),
        Err(problem) => shown(&session, &name, &Page::default(), (None, &fields, Some(&problem))).await,
    }
}

pub async fn revoke(Path((name, id)): Path<(String, String)>, form: Submitted<Session, Nothing>) -> Result<Redirect, Problem> {
    KUBECONFIGS.remove(&form.holder.app, &form.holder.caller, &name, &id).await?;
    Ok(Redirect::to(&format!("/clusters/{name}/kubeconfigs?done=revoked")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cluster_that_is_being_made_says_so_where_its_list_would_be() {
        let cluster = PublicCluster { name: "demo".into(), ..PublicCluster::default() };
        let of = |list: Result<Items<PublicCredential>, Problem>| {
            let fields = Wanted::default();
            view(&View {
                token: "t",
                origin: "",
                role: Some(Role::Owner),
                login: None,
                cluster: &cluster,
                list: &list,
                fields: &fields,
                now: Timestamp::UNIX_EPOCH,
                done: None,
                problem: None,
            })
            .into_string()
        };
        assert!(of(Err(Problem::conflict("still being made"))).contains("Not ready yet"));
        assert!(of(Ok(Items { items: vec![], next: None })).contains("No kubeconfigs"));
    }

    #[test]
    fn a_lifetime_that_is_no_number_is_for_the_api_to_refuse() {
        let request = |ttl: &str| Wanted { ttl: ttl.into(), ..Wanted::default() }.request().ttl_seconds;
        assert_eq!([request(""), request("60"), request("soon")], [None, Some(60), Some(0)]);
    }
}
