//! Renewal over hours of simulated time, against a signer that the test controls.

use bytes::Bytes;
use http::{Method, Request, Response};
use serde_json::{Value, from_value, json};
use tokio::time::{Instant, sleep};
use wheelhouse_client::events::EventRecorder;
use wheelhouse_client::{ResponseBody, Transport, TransportError, full_body};
use wheelhouse_kinds::time::api_time;
use wheelhouse_pki::certificates_to_pem;

use super::*;
use crate::volumes::atomic;

const HOUR: Duration = Duration::from_secs(3600);

/// The API server, with a signer whose certificates last an hour and are due after half of it.
struct Api {
    start: Instant,
    /// The condition that requests get. `Pending` gives none, and `Deleted` removes them.
    outcome: Mutex<&'static str>,
    requests: Mutex<Vec<Value>>,
    /// The reasons of events.
    events: Mutex<Vec<String>>,
}

impl Clock for Api {
    fn now(&self) -> Timestamp {
        Timestamp::from_secs(1_800_000_000).plus(self.start.elapsed())
    }
}

#[async_trait::async_trait]
impl Transport for Api {
    async fn send(&self, request: Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
        let body: Value = serde_json::from_slice(request.body()).unwrap_or_default();
        let answer = match (request.uri().path().ends_with("/podcertificaterequests"), request.method() == Method::POST) {
            (true, true) => {
                self.requests.lock().push(body);
                json!({"metadata": {"name": "req-1"}})
            }
            (true, false) => json!({"items": Vec::from_iter(self.status().map(|status| json!({"status": status})))}),
            (false, _) => {
                self.events.lock().extend(body["reason"].as_str().map(str::to_owned));
                json!({"metadata": {"uid": "u"}})
            }
        };
        Ok(Response::new(full_body(answer.to_string())))
    }
}

impl Api {
    fn status(&self) -> Option<Value> {
        let (outcome, now) = (*self.outcome.lock(), self.now());
        let condition = json!({"type": outcome, "status": "True", "reason": "Because", "message": "so", "lastTransitionTime": api_time(now)});
        let serial = u8::try_from(self.requests.lock().len()).unwrap();
        let status = json!({"conditions": [condition], "certificateChain": format!("a comment\n{}", chain(serial)),
            "beginRefreshAt": api_time(now.plus(HOUR / 2)), "notAfter": api_time(now.plus(HOUR))});
        (outcome != "Deleted").then_some(status)
    }
}

fn chain(serial: u8) -> String {
    certificates_to_pem([[serial].as_slice()])
}

fn start(outcome: &'static str, folder: &Path) -> (Arc<Api>, Certificates) {
    let api = Arc::new(Api { start: Instant::now(), outcome: Mutex::new(outcome), requests: Mutex::default(), events: Mutex::default() });
    let client = Client::new(Arc::clone(&api) as Arc<dyn Transport>);
    let (events, recording) = EventRecorder::new(client.clone(), "kubelet", api.clone()).queue();
    tokio::spawn(recording);
    let source =
        json!({"signerName": "a.example/s", "keyType": "ED25519", "credentialBundlePath": "both", "keyPath": "key", "certificateChainPath": "chain"});
    let pod = json!({"metadata": {"namespace": "n", "name": "p", "uid": "pod"},
        "spec": {"containers": [], "volumes": [{"name": "v", "projected": {"sources": [{"podCertificate": source}]}}]}});
    let certificates = Certificates::new(client, "vm-1", api.clone(), events);
    certificates.track(&Arc::new(from_value(pod).unwrap()), folder, &Arc::default());
    (api, certificates)
}

fn current(certificates: &Certificates) -> Result<BTreeMap<String, String>, String> {
    certificates.files("pod").into_values().next().unwrap().map(|files| files.0.into_iter().collect())
}

#[tokio::test(start_paused = true)]
async fn a_certificate_is_renewed_with_a_new_key_and_outlives_a_denied_renewal() {
    let (api, certificates) = start("Issued", Path::new("/nowhere"));
    certificates.await_answers("pod").await;
    let first = current(&certificates).unwrap();
    assert_eq!((&first["chain"], &first["both"]), (&chain(1), &format!("{}{}", first["key"], chain(1))));
    sleep(HOUR / 2 - MINUTE).await;
    assert_eq!(api.requests.lock().len(), 1);
    sleep(MINUTE * 2).await;
    let second = current(&certificates).unwrap();
    assert!(second["chain"] == chain(2) && second["key"] != first["key"]);

    *api.outcome.lock() = "Denied";
    sleep(HOUR * 2).await;
    assert_eq!((current(&certificates), api.requests.lock().len()), (Ok(second), 3));
    assert_eq!(*api.events.lock(), ["Denied", "CertificateOverdueForRefresh", "CertificateExpired"]);
}

#[tokio::test(start_paused = true)]
async fn a_deleted_request_is_repeated_and_a_failed_one_is_final() {
    let (api, certificates) = start("Pending", Path::new("/nowhere"));
    sleep(HOUR).await;
    assert_eq!((current(&certificates), api.requests.lock().len()), (Err("credential bundle is not issued yet".to_owned()), 1));
    *api.outcome.lock() = "Deleted";
    sleep(MINUTE).await;
    assert!(api.requests.lock().len() > 1);
    *api.outcome.lock() = "Failed";
    sleep(MINUTE * 2).await;
    let requests = api.requests.lock().len();
    sleep(HOUR).await;
    assert_eq!(current(&certificates).unwrap_err(), r#"PodCertificateRequest was permanently failed: reason="Because" message="so""#);
    assert_eq!(api.requests.lock().len(), requests);
}

#[tokio::test(start_paused = true)]
async fn a_restarted_agent_keeps_the_files_until_the_signer_answers_and_stops_with_the_pod() {
    let folder = tempfile::tempdir().unwrap();
    let file = |path: &str| (path.to_owned(), payload::File { bytes: b"old".to_vec(), mode: 0o600, owner: None });
    atomic::write(&projected_place(folder.path(), "v"), &["both", "key", "chain"].map(file).into(), None, "1").unwrap();
    let (api, certificates) = start("Pending", folder.path());
    sleep(MINUTE).await;
    assert_eq!(current(&certificates).unwrap()["key"], "old");
    *api.outcome.lock() = "Issued";
    sleep(MINUTE).await;
    assert_eq!(current(&certificates).unwrap()["chain"], chain(1));
    certificates.forget("pod");
    sleep(HOUR).await;
    assert_eq!((certificates.files("pod").len(), api.requests.lock().len()), (0, 1));
}
