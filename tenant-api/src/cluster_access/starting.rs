//! Reports a cluster that is still being created as a 409.
//!
//! A new cluster serves before its first leader has created the role bindings, and RBAC denies every caller until then. Requests are not refused
//! in advance, because the status lags. Only a 403 is replaced, and only if the status from before the request shows a new cluster.

use std::sync::Arc;

use async_trait::async_trait;
use axum::body::Bytes;
use axum::http::{Request, Response, StatusCode};
use serde_json::json;
use wheelhouse_client::{ResponseBody, Transport, TransportError, full_body};
use wheelhouse_kinds::fleet::Cluster;

use crate::cluster_access::availability::refuse_lasting_state;
use crate::problem::STARTING;

pub fn message(cluster: &Cluster) -> String {
    format!("cluster {0:?} is still being created; wait with `wheelhouse cluster get {0} --wait`", cluster.name())
}

/// Wraps the transport of a cluster that may lack its role bindings, so that a 403 becomes a 409.
pub fn guard(cluster: &Cluster, transport: Arc<dyn Transport>) -> Arc<dyn Transport> {
    if may_lack_bindings(cluster) { Arc::new(Starting { transport, message: message(cluster) }) } else { transport }
}

/// Only a ready leader reports a size, and a replica is ready once it has the bindings. Unlike the proof, the size survives a suspension.
/// A cluster that is restored after losing its quorum keeps the size too, but starts empty.
fn may_lack_bindings(cluster: &Cluster) -> bool {
    let is_new = cluster.status.as_ref().is_none_or(|status| status.proven.is_empty() && (status.stored_bytes.is_none() || cluster.is_restoring()));
    is_new && refuse_lasting_state(cluster).is_ok()
}

struct Starting {
    transport: Arc<dyn Transport>,
    message: String,
}

#[async_trait]
impl Transport for Starting {
    async fn send(&self, request: Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
        let response = self.transport.send(request).await?;
        if response.status() != StatusCode::FORBIDDEN {
            return Ok(response);
        }
        let status = json!({"kind": "Status", "apiVersion": "v1", "status": "Failure", "code": 409, "reason": STARTING, "message": self.message});
        let mut conflict = Response::new(full_body(Bytes::from(status.to_string())));
        *conflict.status_mut() = StatusCode::CONFLICT;
        Ok(conflict)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;
    use wheelhouse_client::Client;

    use super::*;
    use crate::problem::Problem;

    /// Answers every request with this status code.
    struct Answering(u16);

    #[async_trait]
    impl Transport for Answering {
        async fn send(&self, _: Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
            Ok(Response::builder().status(self.0).body(full_body(Bytes::from_static(b"null"))).unwrap())
        }
    }

    async fn problem(status: Value, code: u16) -> Option<Problem> {
        let cluster: Cluster = serde_json::from_value(json!({"metadata": {"name": "shop"}, "spec": {}, "status": status})).unwrap();
        let client = Client::new(guard(&cluster, Arc::new(Answering(code))));
        let answer = client.api("", "v1", "secrets", "kube-system").get::<Value>("a").await;
        answer.err().map(|error| Problem::from_client("kubeconfig", "a", &error))
    }

    fn not_ready(reason: &str) -> Value {
        json!([{"type": "Ready", "status": "False", "reason": reason, "message": "", "lastTransitionTime": "2026-12-01T00:00:00Z"}])
    }

    #[tokio::test]
    async fn new_cluster_reports_a_403_as_still_being_created_and_keeps_other_answers() {
        let starting = Problem::conflict("cluster \"shop\" is still being created; wait with `wheelhouse cluster get shop --wait`");
        for status in [Value::Null, json!({"conditions": not_ready("NotProven")})] {
            assert_eq!(problem(status.clone(), 403).await.as_ref(), Some(&starting));
            assert_eq!(problem(status.clone(), 200).await, None);
            assert_eq!(problem(status, 404).await.unwrap().status, StatusCode::NOT_FOUND);
        }
    }

    #[tokio::test]
    async fn degraded_resumed_or_failed_cluster_keeps_its_403() {
        let degraded = json!({"proven": "1/1", "conditions": not_ready("NoQuorum")});
        let resumed = json!({"storedBytes": 0, "conditions": not_ready("NotProven")});
        for status in [degraded, resumed, json!({"conditions": not_ready("RestoreFailed")})] {
            assert_eq!(problem(status, 403).await.unwrap().status, StatusCode::FORBIDDEN);
        }
    }
}
