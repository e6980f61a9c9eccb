use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::Mutex;
use wheelhouse_base::{ManualClock, Timestamp};
use wheelhouse_client::{ResponseBody, Transport, TransportError, full_body};

use super::*;
use crate::testing::pod;

/// What the server does with the next write.
#[derive(Clone, Copy)]
enum Fault {
    /// Another client changes the claim first.
    Overtaken,
    /// It is stored, and the answer is a timeout.
    AnswerLost,
    Forbidden,
}

/// An API server with one claim.
struct Server {
    claim: Mutex<Value>,
    faults: Mutex<Vec<Fault>>,
}

fn advance(claim: &mut Value) {
    let revision: u64 = claim["metadata"]["resourceVersion"].as_str().unwrap().parse().unwrap();
    claim["metadata"]["resourceVersion"] = json!((revision + 1).to_string());
}

fn failure(code: u16, reason: &str) -> (u16, Value) {
    (code, json!({"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": reason, "message": reason, "code": code}))
}

impl Server {
    fn write(&self, body: &Value) -> (u16, Value) {
        let (mut claim, fault) = (self.claim.lock(), self.faults.lock().pop());
        match fault {
            Some(Fault::Forbidden) => return failure(403, "Forbidden"),
            Some(Fault::Overtaken) => advance(&mut claim),
            Some(Fault::AnswerLost) | None => {}
        }
        if body["metadata"]["resourceVersion"] != claim["metadata"]["resourceVersion"] {
            return failure(409, "Conflict");
        }
        claim["status"] = body["status"].clone();
        advance(&mut claim);
        if matches!(fault, Some(Fault::AnswerLost)) { failure(504, "Timeout") } else { (200, claim.clone()) }
    }
}

#[async_trait]
impl Transport for Server {
    async fn send(&self, request: http::Request<Bytes>) -> Result<http::Response<ResponseBody>, TransportError> {
        let (code, body) = match serde_json::from_slice(request.body()) {
            Ok(body) => self.write(&body),
            Err(_) => (200, self.claim.lock().clone()),
        };
        Ok(http::Response::builder().status(code).body(full_body(body.to_string())).unwrap())
    }
}

/// Allocates a claim at revision 10. Returns the revision at which its hold ends, and whether the pod may be bound.
async fn allocate(faults: &[Fault]) -> (Revision, bool) {
    let metadata = json!({"namespace": "default", "name": "c", "uid": "c", "resourceVersion": "10", "finalizers": [FINALIZER]});
    let claim = json!({"apiVersion": "resource.k8s.io/v1", "kind": "ResourceClaim", "metadata": metadata, "spec": {}});
    let allocation = json!({"devices": {"results": [{"request": "r", "driver": "example.com", "pool": "p", "device": "d"}]}});
    let step = ClaimStep {
        claim: Arc::new(serde_json::from_value(claim.clone()).unwrap()),
        allocation: Arc::new(serde_json::from_value(allocation).unwrap()),
        action: Action::Allocate,
    };
    let server = Arc::new(Server { claim: Mutex::new(claim), faults: Mutex::new(faults.iter().rev().copied().collect()) });
    let clock = ManualClock::at(Timestamp::from_secs(1_000));
    let (written, result) = bind(&Client::new(server.clone()), &clock, &pod("p", json!({})), &[step]).await;
    assert_eq!(server.claim.lock()["status"]["reservedFor"][0]["name"] == "p", result.is_ok());
    (written[0].1, result.is_ok())
}

#[tokio::test]
async fn a_conflict_is_retried_and_a_refusal_is_not() {
    assert_eq!(allocate(&[Fault::Overtaken]).await, (12, true));
    assert_eq!(allocate(&[Fault::Forbidden]).await, (10, false));
    assert!(!allocate(&[Fault::Overtaken; MAX_CONFLICTS + 1]).await.1);
}

#[tokio::test]
async fn a_write_with_an_unknown_outcome_is_repeated_until_it_is_known() {
    assert_eq!(allocate(&[Fault::AnswerLost, Fault::Forbidden]).await, (11, true));
}
