//! The connection on which audit events reach a replica of the system cluster.
//!
//! A host that knows its disk to be slow refuses an event with 503 before storing it, and the client repeats it at another replica. This covers
//! the hosts that only fall silent: later events use a new connection. The event under way stays with its replica,
//! which may have stored it already, because the log cannot recognise a second copy.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::http::{Method, StatusCode};
use parking_lot::Mutex;
use tokio::time::timeout;
use wheelhouse_client::Client;
use wheelhouse_runtime::Metrics;
use wheelhouse_runtime::metrics::Counter;

/// Longer than a sync and an election.
const SILENCE: Duration = Duration::from_secs(2);

/// Returns a client with a connection of its own, or `None` to keep the present one.
pub(crate) type Connect = Box<dyn Fn() -> Option<Client> + Send + Sync>;

pub(crate) struct Connection {
    current: Mutex<Arc<Client>>,
    connect: Mutex<Connect>,
    reconnects: Counter,
}

impl Connection {
    pub(super) fn new(system: Client, metrics: &Metrics) -> Self {
        let help = "Connections for audit events that were replaced because their replica did not answer.";
        let reconnects = metrics.counter("wheelhouse_api_system_reconnects_total", help, &[]);
        Self { current: Mutex::new(Arc::new(system)), connect: Mutex::new(Box::new(|| None)), reconnects }
    }

    pub fn reconnect_with(&self, connect: Connect) {
        *self.connect.lock() = connect;
    }

    /// `None` if there is no response.
    pub(super) async fn post(&self, path: &str, lines: Bytes) -> Option<StatusCode> {
        let client = Arc::clone(&self.current.lock());
        let mut sending = std::pin::pin!(client.send(Method::POST, path, Some("application/x-ndjson"), lines));
        let sent = match timeout(SILENCE, &mut sending).await {
            Ok(sent) => sent,
            Err(_) => {
                self.replace(&client);
                sending.await
            }
        };
        sent.ok().map(|response| response.status())
    }

    /// The silent connection is still open, and the endpoint prefers hosts with fewer connections.
    fn replace(&self, silent: &Arc<Client>) {
        let mut current = self.current.lock();
        if Arc::ptr_eq(&current, silent)
            && let Some(fresh) = self.connect.lock()()
        {
            *current = Arc::new(fresh);
            self.reconnects.increment();
        }
    }
}

#[cfg(test)]
mod tests {
    use axum::http::{Request, Response};
    use futures::future::join_all;
    use tokio::time::sleep;
    use wheelhouse_client::{ResponseBody, Transport, TransportError, empty_body};

    use super::*;

    /// Stores each event at once, and answers after its sync.
    struct Replica {
        sync: Duration,
        stored: Mutex<Vec<Bytes>>,
    }

    #[async_trait::async_trait]
    impl Transport for Replica {
        async fn send(&self, request: Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
            self.stored.lock().push(request.into_body());
            sleep(self.sync).await;
            Ok(Response::new(empty_body()))
        }
    }

    /// Sends two events at once, and a third three seconds later. Returns what each replica has stored, and the number of new connections.
    async fn send_three(sync_seconds: [u64; 2]) -> ([Vec<Bytes>; 2], usize) {
        let replicas = sync_seconds.map(|seconds| Arc::new(Replica { sync: Duration::from_secs(seconds), stored: Mutex::default() }));
        let [first, second] = replicas.clone().map(|replica| Client::new(replica));
        let (connection, connects) = (Connection::new(first, &Metrics::default()), Arc::new(Mutex::new(0)));
        let counted = Arc::clone(&connects);
        connection.reconnect_with(Box::new(move || {
            *counted.lock() += 1;
            Some(second.clone())
        }));
        let connection = &connection;
        let sends = [(0, "a"), (0, "b"), (3, "c")].map(|(after, event)| async move {
            sleep(Duration::from_secs(after)).await;
            connection.post("/", event.into()).await
        });
        assert_eq!(join_all(sends).await, [Some(StatusCode::OK); 3]);
        let connects = *connects.lock();
        (replicas.map(|replica| replica.stored.lock().clone()), connects)
    }

    #[tokio::test(start_paused = true)]
    async fn later_events_avoid_a_silent_replica_and_none_is_stored_twice() {
        assert_eq!(send_three([600, 0]).await, ([vec!["a".into(), "b".into()], vec!["c".into()]], 1));
    }

    #[tokio::test(start_paused = true)]
    async fn every_event_is_stored_once_if_all_replicas_are_slow() {
        assert_eq!(send_three([5, 5]).await, ([vec!["a".into(), "b".into()], vec!["c".into()]], 2));
    }

    #[tokio::test(start_paused = true)]
    async fn a_replica_that_answers_in_time_is_kept() {
        assert_eq!(send_three([1, 0]).await, ([vec!["a".into(), "b".into(), "c".into()], Vec::new()], 0));
    }
}
