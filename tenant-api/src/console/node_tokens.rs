//! Node tokens of a cluster: the command that joins a machine, the list, revoking.

use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::http::header::CONTENT_DISPOSITION;
use axum::response::{IntoResponse, Redirect, Response};
use jiff::Timestamp;
use maud::{Markup, html};

use super::cluster::shell;
use super::cluster_list::Done;
use super::form::{Submitted, token};
use super::kubeconfigs::{Wanted, wanted};
use super::layout::{Account, cluster_head, page_with};
use super::parts::{copyable, credentials, done, empty, hidden, more, prose, time, unread_in};
use super::session::Session;
use super::sign_in::Nothing;
use crate::clusters::{PublicCluster, find, public};
use crate::credentials::{NODE_TOKENS, PublicCredential};
use crate::node_tokens::{MadeToken, make};
use crate::pages::{Items, Page};
use crate::problem::Problem;
use crate::state::App;

struct View<'a> {
    token: &'a str,
    cluster: &'a PublicCluster,
    list: &'a Result<Items<PublicCredential>, Problem>,
    fields: &'a Wanted,
    now: Timestamp,
    done: Option<&'a str>,
    problem: Option<&'a Problem>,
    made: Option<&'a MadeToken>,
}

fn view(view: &View<'_>) -> Markup {
    let base = format!("/clusters/{}/node-tokens", view.cluster.name);
    html! {
        (cluster_head(view.cluster, "/node-tokens"))
        (done(view.done))
        @if let Some(made) = view.made { (fresh(made)) }
        div.columns.uneven {
            section aria-labelledby="list-title" {
                h2 id="list-title" { "Node tokens" }
                @match view.list {
                    Err(problem) => (unread_in(view.cluster.state, problem)),
                    Ok(list) if list.items.is_empty() => (empty("No node tokens", html! { p { "A token lets any number of machines join the cluster until it expires." } })),
                    Ok(list) => {
                        (credentials(&list.items, "node token", "New machines cannot join with it. Existing nodes are not affected.", &base, view.token, view.now))
                        (more(&base, list.next.as_deref()))
                    },
                }
            }
            section aria-labelledby="new-title" {
                h2 id="new-title" { "Create a node token" }
                form.card method="post" action=(base) {
                    (hidden(view.token))
                    (wanted(view.fields, "86400", "e.g. rack 12", view.problem))
                    button.primary.wide type="submit" { "Create node token" }
                    p.hint { "The join command is shown only once." }
                }
                form.card method="post" action={ (base) "/script" } {
                    (hidden(view.token))
                    button.wide type="submit" { "Download a join script" }
                    p.hint { "It has a new token for one day, and installs the agent on a bare Debian machine: " code { "ssh root@MACHINE sh < join.sh" } }
                }
            }
        }
    }
}

/// The command, as long as it can be shown.
fn fresh(made: &MadeToken) -> Markup {
    html! {
        section.card.fresh aria-labelledby="join-title" {
            h2 id="join-title" { "Join a machine" }
            p { "Run this as root on a machine that has containerd, runc and " code { "wheelhouse-node" } ". It is shown only once." }
            (copyable("join-command", "command that joins a machine", &made.join_command))
            @if let Some(warning) = crate::node_tokens::loopback_warning(&made.join_command) { p.hint { (prose(warning)) } }
            p.hint { "Expires " (time(&made.credential.expires_at)) ". " code { "wheelhouse-node check" } " verifies the prerequisites." }
        }
    }
}

struct Shown<'a> {
    done: Option<&'a str>,
    fields: &'a Wanted,
    problem: Option<&'a Problem>,
    made: Option<&'a MadeToken>,
}

async fn shown(app: &App, session: &Session, name: &str, query: &Page, of: Shown<'_>) -> Result<Response, Problem> {
    let cluster = public(app, &find(&session.caller, name).await?);
    let list = NODE_TOKENS.all(app, &session.caller, name, query).await;
    let account = Account::of(session, token(app, session));
    let Shown { done, fields, problem, made } = of;
    let body = view(&View { token: &account.token, cluster: &cluster, list: &list, fields, now: app.now(), done, problem, made });
    Ok(page_with(problem.map_or(StatusCode::OK, |problem| problem.status), &shell(&account, &cluster, body), []))
}

pub async fn page(
    State(app): State<App>,
    session: Session,
    Path(name): Path<String>,
    Query(query): Query<Page>,
    Query(after): Query<Done>,
) -> Result<Response, Problem> {
    let of = Shown { done: after.done.as_deref(), fields: &Wanted::default(), problem: None, made: None };
    shown(&app, &session, &name, &query, of).await
}

pub async fn submit(State(app): State<App>, Path(name): Path<String>, form: Submitted<Session, Wanted>) -> Result<Response, Problem> {
    let Submitted { holder: session, fields, once } = form;
    let made = async { make(&app, &session.caller, &name, &fields.request(), &mut once.draw(&app)?).await };
    match made.await {
        Ok(made) => {
            let of = Shown { done: None, fields: &Wanted::default(), problem: None, made: Some(&made) };
            shown(&app, &session, &name, &Page::default(), of).await
        }
        Err(problem) if problem.status == StatusCode::NOT_FOUND => Err(problem),
        Err(problem) => {
            let of = Shown { done: None, fields: &fields, problem: Some(&problem), made: None };
            shown(&app, &session, &name, &Page::default(), of).await
        }
    }
}

pub async fn script(State(app): State<App>, Path(name): Path<String>, form: Submitted<Session, Nothing>) -> Result<Response, Problem> {
    let caller = &form.holder.caller;
    let script = crate::nodes::agents::script(&app, caller, &find(caller, &name).await?).await?;
    let request = crate::credentials::Create { ttl_seconds: None, description: "join script".to_owned() };
    let made = make(&app, caller, &name, &request, &mut form.once.draw(&app)?).await?;
    Ok(([(CONTENT_DISPOSITION, "attachment; filename=join.sh")], script.with_token(&made.token, &[])).into_response())
}

pub async fn revoke(
    State(app): State<App>,
    Path((name, id)): Path<(String, String)>,
    form: Submitted<Session, Nothing>,
) -> Result<Redirect, Problem> {
    NODE_TOKENS.remove(&app, &form.holder.caller, &name, &id).await?;
    Ok(Redirect::to(&format!("/clusters/{name}/node-tokens?done=revoked")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_is_there_to_be_copied() {
        let made = MadeToken {
            credential: PublicCredential { id: "abcdef".into(), ..PublicCredential::default() },
            token: "abcdef.0123".into(),
            ca_cert_hash: "sha256:00".into(),
            join_command: "wheelhouse-node join 127.0.0.1:6443 --token abcdef.0123".into(),
        };
        let text = fresh(&made).into_string();
        assert!(text.contains(r#"<code id="join-command">wheelhouse-node join"#) && text.contains(r#"data-copy="join-command""#), "{text}");
    }
}
