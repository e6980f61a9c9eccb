//! What the handlers of signed-in pages share: they load the account and the cluster, and put a body into the layout.

use axum::http::StatusCode;
use axum::response::Response;
use maud::{Markup, html};
use wheelhouse_kinds::fleet::{Cluster, Role};
use wheelhouse_tenant_types::Cluster as PublicCluster;

use super::form::token;
use super::layout::{Account, Shell, cluster_head_for, page_with};
use super::parts::unread_in;
use super::session::Session;
use crate::cluster_access::reader::ClusterReader;
use crate::clusters::{find, public};
use crate::problem::Problem;

impl Session {
    /// Has a new token for the forms of one page.
    pub fn account(&self) -> Account {
        Account::of(self, token(&self.app, self))
    }
}

impl Account {
    /// A page under the navigation's entry `section`. It has the status of the problem that `body` shows.
    pub fn page(&self, title: &str, section: &str, problem: Option<&Problem>, body: Markup) -> Response {
        respond(&Shell { title, account: Some(self), section, live: None, body }, problem)
    }
}

/// One cluster, as one of its pages shows it to the caller.
pub struct ClusterPage<'a> {
    pub session: &'a Session,
    pub stored: Cluster,
    pub cluster: PublicCluster,
    pub role: Option<Role>,
    pub account: Account,
}

impl<'a> ClusterPage<'a> {
    pub async fn find(session: &'a Session, name: &str) -> Result<Self, Problem> {
        let stored = find(&session.caller, name).await?;
        Ok(Self { session, cluster: public(&session.app, &stored), stored, role: session.caller.role_on(name), account: session.account() })
    }

    /// The token for a form that needs this role. `None` hides the form.
    pub fn token_for(&self, least: Role) -> Option<&str> {
        (self.role >= Some(least)).then_some(self.account.token.as_str())
    }

    pub async fn reader(&self) -> Result<ClusterReader, Problem> {
        ClusterReader::open(&self.session.app, &self.session.caller, &self.stored).await
    }

    /// What was read from the cluster, or why it could not be read.
    pub fn or_unread(&self, content: Result<Markup, Problem>) -> Markup {
        content.unwrap_or_else(|problem| unread_in(self.cluster.state, &problem))
    }

    /// `body` below the cluster's head, with `tab` selected.
    pub fn shell(&self, tab: &str, body: Markup) -> Shell<'_> {
        let banner = super::backups::release::banner(self.role >= Some(Role::Admin), &self.cluster);
        let body =
            html! { div id="held" { (banner) } (super::maintenance::banner(&self.stored)) (cluster_head_for(self.role, &self.cluster, tab)) (body) };
        let live = Some(format!("/live/clusters/{}", self.cluster.name));
        Shell { title: &self.cluster.name, account: Some(&self.account), section: "/clusters", live, body }
    }

    /// The response has the status of the problem that `body` shows.
    pub fn show(&self, tab: &str, problem: Option<&Problem>, body: Markup) -> Response {
        respond(&self.shell(tab, body), problem)
    }
}

fn respond(shell: &Shell<'_>, problem: Option<&Problem>) -> Response {
    page_with(problem.map_or(StatusCode::OK, |problem| problem.status), shell, [])
}
