//! Slows the control plane's own pod writes down while nodes wait for responses.
//!
//! Each pod that a controller creates or deletes makes a node send requests. Controllers do not queue for seats, so without this they outrun the
//! nodes: the queues of the level `system` overflow, and leases wait among thousands of pod statuses. Only the leader's own connections count,
//! which are a sample of all nodes.

use std::time::Duration;

use tokio::sync::watch;

use crate::request::path::RequestInfo;

/// Requests of nodes that run or wait before pod writes pause. A replica that keeps up with 5,000 nodes has about ten.
const MAX_IN_PROGRESS: usize = 64;

/// The longest pause of one write. A controller sends 32 at once, so it stays above the 20 a second of kube-controller-manager even if a webhook
/// delays every node.
const MAX_PAUSE: Duration = Duration::from_millis(500);

/// The number of nodes' requests that are in progress.
#[derive(Default)]
pub struct NodeLoad(watch::Sender<usize>);

/// Counts a request until it is dropped.
pub struct InProgress<'a>(&'a NodeLoad);

impl NodeLoad {
    pub fn count(&self) -> InProgress<'_> {
        self.0.send_if_modified(|count| {
            *count += 1;
            false
        });
        InProgress(self)
    }

    /// Whether an in-process request should [`pause`](Self::pause) first.
    pub fn delays(&self, info: &RequestInfo) -> bool {
        let starts_or_stops = matches!((info.verb.as_str(), info.subresource.as_str()), ("create", "" | "binding") | ("delete", ""));
        starts_or_stops && info.resource == "pods" && info.group.is_empty() && *self.0.borrow() > MAX_IN_PROGRESS
    }

    pub async fn pause(&self) {
        // The write continues either way.
        let _ = tokio::time::timeout(MAX_PAUSE, self.0.subscribe().wait_for(|count| *count <= MAX_IN_PROGRESS)).await;
    }
}

impl Drop for InProgress<'_> {
    fn drop(&mut self) {
        self.0.0.send_if_modified(|count| {
            *count -= 1;
            *count == MAX_IN_PROGRESS
        });
    }
}

#[cfg(test)]
mod tests {
    use http::Method;
    use tokio::time::Instant;

    use super::*;
    use crate::request::query::Query;

    #[test]
    fn only_writes_that_start_or_stop_pods_are_delayed_and_only_while_nodes_wait() {
        let requests = [
            (Method::POST, "pods", true),
            (Method::POST, "pods/p/binding", true),
            (Method::DELETE, "pods/p", true),
            (Method::GET, "pods/p", false),
            (Method::PATCH, "pods/p/status", false),
            (Method::POST, "events", false),
        ];
        let load = NodeLoad::default();
        let _usual: Vec<_> = (0..MAX_IN_PROGRESS).map(|_| load.count()).collect();
        for (method, path, is_delayed) in requests {
            let info = RequestInfo::parse(&method, &format!("/api/v1/namespaces/a/{path}"), &Query::parse(""));
            assert!(!load.delays(&info), "{method} {path}");
            let _one_more = load.count();
            assert_eq!(load.delays(&info), is_delayed, "{method} {path}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_pause_ends_when_nodes_have_caught_up_or_after_its_limit() {
        let load = NodeLoad::default();
        let mut requests: Vec<_> = (0..MAX_IN_PROGRESS + 2).map(|_| load.count()).collect();
        let began = Instant::now();
        load.pause().await;
        assert_eq!(began.elapsed(), MAX_PAUSE);

        let mut paused = std::pin::pin!(load.pause());
        for _ in 0..2 {
            assert!(futures::poll!(&mut paused).is_pending());
            requests.pop();
        }
        assert!(futures::poll!(&mut paused).is_ready());
    }
}
