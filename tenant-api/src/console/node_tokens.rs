//! Node tokens of a cluster: the command that joins a machine, the list, revoking.

use std::collections::BTreeMap;

use axum::extract::{Path, Query};
use axum::http::StatusCode;
use axum::response::{Redirect, Response};
use maud::{Markup, html};
use wheelhouse_tenant_types::{Credential as PublicCredential, CredentialRequest, Items, NewNodeToken};

use super::cluster_list::Done;
use super::form::Submitted;
use super::form::result::{Content, Shown};
use super::frame::ClusterPage;
use super::kubeconfigs::{Wanted, wanted};
use super::parts::{copyable, credentials, done, empty, hidden, more, prose, time, titled, unread_in};
use super::session::Session;
use super::sign_in::Nothing;
use crate::cluster_access::open;
use crate::clusters::find;
use crate::credentials::NODE_TOKENS;
use crate::draw::Draw;
use crate::node_tokens::{make, of_groups};
use crate::pages::Page;
use crate::problem::Problem;

/// What the request adds to the page.
#[derive(Default)]
struct Outcome<'a> {
    done: Option<&'a str>,
    fields: Wanted,
    problem: Option<&'a Problem>,
    result: Shown,
}

fn view(page: &ClusterPage<'_>, list: &Result<Items<PublicCredential>, Problem>, groups: &BTreeMap<String, String>, outcome: &Outcome<'_>) -> Markup {
    let token = &page.account.token;
    let base = format!("/clusters/{}/node-tokens", page.cluster.name);
    html! {
        (done(outcome.done))
        (outcome.result)
        div.columns.uneven {
            (titled("list", "Node tokens", html! {
                @match list {
                    Err(problem) => (unread_in(page.cluster.state, problem)),
                    Ok(list) if list.items.is_empty() => (empty("No node tokens", html! { p { "A token lets any number of machines join the cluster until it expires." } })),
                    Ok(list) => {
                        (credentials(&list.items, "node token", |item| notes(groups.get(&item.id)), &base, token, page.session.app.now()))
                        (more(&base, list.next.as_deref()))
                    },
                }
            }))
            (titled("new", "Create a node token", html! {
                form.card method="post" action=(base) {
                    (hidden(token))
                    (wanted(&outcome.fields, "86400", "e.g. rack 12", outcome.problem))
                    button.primary.wide type="submit" { "Create node token" }
                    p.hint { "The join command is shown only once." }
                }
                form.card method="post" action={ (base) "/script" } data-download {
                    (hidden(token))
                    button.wide type="submit" { "Download a join script" }
                    p.hint { "It has a new token for one day, and installs the agent on a bare Debian machine: " code { "ssh root@MACHINE sh < join.sh" } }
                }
            }))
        }
    }
}

/// The label and the question for a token, which may be a node group's.
fn notes(group: Option<&String>) -> (Markup, &'static str) {
    let Some(group) = group else { return (html! {}, "New machines cannot join with it. Existing nodes are not affected.") };
    let question = "Machines of the group that are starting now fail to join, and are replaced. The group creates another token for new ones.";
    (html! { " " span.pill.off { "Managed by " (group) } }, question)
}

/// The command, as long as it can be shown.
fn fresh(made: &NewNodeToken) -> Markup {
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

async fn shown(session: &Session, name: &str, query: &Page, outcome: Outcome<'_>) -> Result<Response, Problem> {
    let page = ClusterPage::find(session, name).await?;
    let list = NODE_TOKENS.all(&session.app, &session.caller, name, query).await;
    let groups = async { of_groups(&open(&session.app, &session.caller, name).await?).await };
    let groups = if list.as_ref().is_ok_and(|list| !list.items.is_empty()) { groups.await.unwrap_or_default() } else { BTreeMap::new() };
    let outcome = Outcome { result: session.take_result().await?, ..outcome };
    Ok(outcome.result.file().unwrap_or_else(|| page.show("/node-tokens", outcome.problem, view(&page, &list, &groups, &outcome))))
}

pub async fn page(session: Session, Path(name): Path<String>, Query(query): Query<Page>, Query(after): Query<Done>) -> Result<Response, Problem> {
    shown(&session, &name, &query, Outcome { done: after.done.as_deref(), ..Outcome::default() }).await
}

pub async fn submit(Path(name): Path<String>, form: Submitted<Session, Wanted>) -> Result<Response, Problem> {
    let Submitted { holder: session, fields, .. } = form;
    match make(&session.app, &session.caller, &name, &fields.request(), &mut Draw::fresh()).await {
        Ok(made) => Ok(Content::Secret(fresh(&made).into_string()).shown_at(&format!("/clusters/{name}/node-tokens"))),
        Err(problem) if problem.status == StatusCode::NOT_FOUND => Err(problem),
        Err(problem) => shown(&session, &name, &Page::default(), Outcome { fields, problem: Some(&problem), ..Outcome::default() }).await,
    }
}

pub async fn script(Path(name): Path<String>, form: Submitted<Session, Nothing>) -> Result<Response, Problem> {
    let caller = &form.holder.caller;
    let script = crate::nodes::agents::script(&form.holder.app, caller, &find(caller, &name).await?).await?;
    let request = CredentialRequest { ttl_seconds: None, description: "join script".to_owned() };
    let made = make(&form.holder.app, caller, &name, &request, &mut Draw::fresh()).await?;
    let file = Content::File { name: "join.sh".into(), media_type: "text/plain; charset=utf-8".into(), text: script.with_token(&made.token, &[]) };
    Ok(file.shown_at(&format!("/clusters/{name}/node-tokens")))
}

pub async fn revoke(Path((name, id)): Path<(String, String)>, form: Submitted<Session, Nothing>) -> Result<Redirect, Problem> {
    NODE_TOKENS.remove(&form.holder.app, &form.holder.caller, &name, &id).await?;
    Ok(Redirect::to(&format!("/clusters/{name}/node-tokens?done=revoked")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_is_there_to_be_copied() {
        let made = NewNodeToken {
            credential: PublicCredential { id: "abcdef".into(), ..PublicCredential::default() },
            token: "abcdef.0123".into(),
            ca_cert_hash: "sha256:00".into(),
            join_command: "wheelhouse-node join 127.0.0.1:6443 --token abcdef.0123".into(),
        };
        let text = fresh(&made).into_string();
        assert!(text.contains(r#"<code id="join-command">wheelhouse-node join"#) && text.contains(r#"data-copy="join-command""#), "{text}");
    }
}
