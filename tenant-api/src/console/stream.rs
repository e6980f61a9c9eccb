//! Server-sent events: fragments of pages, sent when they change.
//!
//! An event `fragment` holds the id of an element, a line break, and what is to be in it. The page that opened the stream shows the first state
//! already, so a browser without scripts misses nothing but the changes. `leave` names a page to go on to.

use std::collections::{HashMap, VecDeque};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Path, State};
use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{IntoResponse, Response};
use futures::StreamExt;
use maud::Markup;
use tokio::sync::watch;
use tokio::time::Instant;
use wheelhouse_kinds::fleet::{Cluster, NodeGroup, Role};
use wheelhouse_tenant_types::ClusterState;

use super::form::{token, without_tokens};
use super::live_nodes::LiveNodes;
use super::session::Session;
use super::{backups, cluster, cluster_list, layout, node_groups, nodes};
use crate::cluster_access::open;
use crate::clusters::{find, public};
use crate::problem::Problem;
use crate::state::App;
use crate::state::live::{Picture, Viewer, version_of};

/// After which a browser connects again, and its session and tenant are checked again.
const LIFE: Duration = Duration::from_secs(600);

/// How soon a browser comes back when there is more to see than this stream can show.
const AGAIN: Duration = Duration::from_millis(300);

/// A dead connection is noticed by then, and proxies see traffic.
const KEEP_ALIVE: Duration = Duration::from_secs(20);

/// Where those go on who looked at a cluster that was deleted.
const GONE: &str = "/clusters?done=deleted";

/// One part of a page: the id of its element, and what is in it.
pub type Fragment = (&'static str, Markup);

/// What is to be sent for a picture: the page's fragments, or where to go on.
enum Show {
    Fragments(Vec<Fragment>),
    Leave(&'static str),
    /// The stream ends, and the browser opens a new one.
    Again,
}

type Shows = Box<dyn FnMut(&Picture) -> Show + Send>;

struct Sender {
    viewer: Viewer,
    /// Changes of something that is not the viewer's.
    others: Option<watch::Receiver<()>>,
    shows: Shows,
    sent: HashMap<&'static str, String>,
    waiting: VecDeque<Event>,
    until: Instant,
    over: bool,
}

fn answer(signed_out: impl Future<Output = ()> + Send + 'static, viewer: Viewer, others: Option<watch::Receiver<()>>, shows: Shows) -> Response {
    let sender = Sender { viewer, others, shows, sent: HashMap::new(), waiting: VecDeque::new(), until: Instant::now() + LIFE, over: false };
    let events = futures::stream::unfold(sender, |mut sender| async move { Some((Ok::<_, Infallible>(sender.next().await?), sender)) });
    Sse::new(events.take_until(signed_out)).keep_alive(KeepAlive::new().interval(KEEP_ALIVE)).into_response()
}

impl Sender {
    async fn next(&mut self) -> Option<Event> {
        loop {
            if let Some(event) = self.waiting.pop_front() {
                return Some(event);
            }
            if self.over {
                return None;
            }
            match self.viewer.look() {
                Some(picture) => {
                    let show = (self.shows)(&picture);
                    self.queue(show);
                }
                // A revoked key, or a stopping process: the browser asks again, and is told which.
                None => return None,
            }
            if self.waiting.is_empty() && tokio::time::timeout_at(self.until, self.changed()).await.is_err() {
                return None;
            }
        }
    }

    async fn changed(&mut self) {
        let others = async {
            let over = match &mut self.others {
                Some(others) => others.changed().await.is_err(),
                None => true,
            };
            if over {
                std::future::pending::<()>().await;
            }
        };
        tokio::select! {
            () = self.viewer.changed() => {}
            () = others => {}
        }
    }

    fn queue(&mut self, show: Show) {
        match show {
            Show::Leave(path) => {
                self.waiting.push_back(Event::default().event("leave").data(path));
                self.over = true;
            }
            Show::Again => {
                self.waiting.push_back(Event::default().retry(AGAIN));
                self.over = true;
            }
            Show::Fragments(fragments) => {
                for (id, markup) in fragments {
                    let markup = markup.into_string();
                    let content = without_tokens(&markup);
                    if self.sent.get(id) != Some(&content) {
                        self.waiting.push_back(Event::default().event("fragment").data(format!("{id}\n{markup}")));
                        self.sent.insert(id, content);
                    }
                }
            }
        }
    }
}

/// The list of clusters.
pub async fn of_clusters(State(app): State<App>, session: Session) -> Result<Response, Problem> {
    let (viewer, signed_out) = (app.live.viewer(&session.caller)?, session.signed_out());
    let caller = session.caller;
    let shows = move |picture: &Picture| {
        let Some(clusters) = &picture.clusters else { return Show::Fragments(Vec::new()) };
        let clusters: Vec<_> =
            clusters.iter().filter(|cluster| caller.role_on(cluster.name()).is_some()).map(|cluster| public(&app, cluster)).collect();
        Show::Fragments(vec![cluster_list::fragment(&clusters, caller.grants().highest() >= Some(Role::Admin))])
    };
    Ok(answer(signed_out, viewer, None, Box::new(shows)))
}

/// One cluster, on all of its pages.
pub async fn of_cluster(State(app): State<App>, session: Session, Path(name): Path<String>) -> Result<Response, Problem> {
    // In this order: whatever changes after the read is seen.
    let (viewer, signed_out) = (app.live.viewer(&session.caller)?, session.signed_out());
    let first = Arc::new(find(&session.caller, &name).await?);
    let is_admin = session.caller.may(Role::Admin, &name);
    let shows = move |picture: &Picture| match newest(picture, &first) {
        Some(newest) => {
            let cluster = public(&app, &newest);
            let mut fragments = cluster::fragments(&cluster, is_admin);
            fragments.extend(backups::fragment(&cluster));
            fragments.extend(super::version::fragment(&cluster));
            fragments.extend((first.spec.held && !cluster.held).then(|| ("held", Markup::default())));
            Show::Fragments(fragments)
        }
        None => Show::Leave(GONE),
    };
    Ok(answer(signed_out, viewer, None, Box::new(shows)))
}

/// The nodes of a cluster and its node groups.
pub async fn of_nodes(State(app): State<App>, session: Session, Path(name): Path<String>) -> Result<Response, Problem> {
    let (viewer, signed_out) = (app.live.viewer(&session.caller)?, session.signed_out());
    let first = Arc::new(find(&session.caller, &name).await?);
    // A cluster that is not ready has no nodes to follow. Once it is, another stream does.
    let was_ready = public(&app, &first).state == ClusterState::Ready;
    let nodes = if was_ready { Some(LiveNodes::follow(open(&app, &session.caller, &name).await?)) } else { None };
    let others = nodes.as_ref().map(LiveNodes::changes);
    let token = session.caller.may(Role::Admin, &name).then(|| token(&app, &session));
    let shows = move |picture: &Picture| {
        let Some(newest) = newest(picture, &first) else { return Show::Leave(GONE) };
        let cluster = public(&app, &newest);
        // The next stream checks the caller's address again.
        if !was_ready && cluster.state == ClusterState::Ready || cluster.allowed_addresses != first.allowed_addresses() {
            return Show::Again;
        }
        let mut fragments = vec![("state", layout::state(&cluster))];
        fragments.extend(nodes.as_ref().and_then(LiveNodes::look).map(|rows| nodes::fragment(&cluster.name, &rows)));
        if let Some(all) = &picture.groups {
            let groups: Vec<&NodeGroup> = all.iter().map(|group| &**group).filter(|group| group.spec.cluster_ref == cluster.name).collect();
            fragments.push(node_groups::fragment(&cluster, &groups, token.as_deref()));
        }
        Show::Fragments(fragments)
    };
    Ok(answer(signed_out, viewer, others, Box::new(shows)))
}

/// The cluster as it is now; `None` when it is gone. The watch may be behind what was read.
fn newest(picture: &Picture, read: &Arc<Cluster>) -> Option<Arc<Cluster>> {
    match picture.clusters.iter().flatten().find(|cluster| cluster.name() == read.name()) {
        Some(watched) if watched.uid() != read.uid() && version_of(watched) > version_of(read) => None,
        Some(watched) if version_of(watched) >= version_of(read) => Some(Arc::clone(watched)),
        Some(_) => Some(Arc::clone(read)),
        None if picture.version > version_of(read) => None,
        None => Some(Arc::clone(read)),
    }
}

#[cfg(test)]
mod tests {
    use wheelhouse_kinds::fleet::Object;
    use wheelhouse_kinds::fleet::cluster::ClusterSpec;

    use super::*;

    fn cluster(name: &str, uid: &str, version: u64) -> Arc<Cluster> {
        let mut cluster: Cluster = Object::new("Cluster", "tenant-a", name, ClusterSpec::default());
        cluster.metadata.resource_version = Some(version.to_string());
        cluster.metadata.uid = Some(uid.to_owned());
        Arc::new(cluster)
    }

    #[test]
    fn the_newer_of_what_was_read_and_what_was_watched_is_shown() {
        let read = cluster("demo", "u1", 10);
        let shown = |clusters: Vec<Arc<Cluster>>, version| {
            newest(&Picture { clusters: Some(clusters), version, groups: None }, &read).map(|cluster| version_of(&cluster))
        };
        assert_eq!(shown(vec![cluster("demo", "u1", 12)], 12), Some(12));
        assert_eq!(shown(vec![cluster("demo", "u1", 9)], 9), Some(10), "the watch is behind");
        assert_eq!(shown(vec![], 9), Some(10), "the watch has not seen it yet");
        assert_eq!(shown(vec![], 11), None, "it was deleted");
        assert_eq!(shown(vec![cluster("demo", "u2", 12)], 12), None, "another one of that name came after it");
        assert_eq!(shown(vec![cluster("demo", "u0", 8)], 8), Some(10), "the one before it is not it");
    }
}
