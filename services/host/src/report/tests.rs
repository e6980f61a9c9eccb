//! The requests that reports take, against a system API that is 60 ms away.

use async_trait::async_trait;
use bytes::Bytes;
use http::{Method, Request, Response, StatusCode};
use parking_lot::Mutex;
use wheelhouse_client::{ResponseBody, Transport, TransportError, full_body};

use super::*;

const ROUND_TRIP: Duration = Duration::from_millis(60);

#[derive(Default)]
struct SystemApi {
    objects: Mutex<BTreeMap<String, Value>>,
    requests: Mutex<Vec<Method>>,
}

#[async_trait]
impl Transport for SystemApi {
    async fn send(&self, request: Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
        self.requests.lock().push(request.method().clone());
        tokio::time::sleep(ROUND_TRIP).await;
        let name = request.uri().path().trim_end_matches("/status").rsplit('/').next().unwrap();
        let mut objects = self.objects.lock();
        let object = objects.entry(name.to_owned()).or_insert(json!({"metadata": {"resourceVersion": "1", "generation": 1}}));
        if request.method() == Method::PATCH {
            let patch: Value = serde_json::from_slice(request.body()).unwrap();
            let version = object["metadata"]["resourceVersion"].as_str().unwrap().to_owned();
            if patch["metadata"]["resourceVersion"].as_str().is_some_and(|expected| expected != version) {
                let status = json!({"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "Conflict", "code": 409});
                return Ok(Response::builder().status(StatusCode::CONFLICT).body(full_body(status.to_string())).unwrap());
            }
            object["status"] = patch["status"].clone();
            object["status"].as_object_mut().unwrap().retain(|_, value| !value.is_null());
            object["metadata"]["resourceVersion"] = json!(version + "0");
        }
        Ok(Response::new(full_body(object.to_string())))
    }
}

/// Reports `replicas` in `term`. Returns the GETs, the PATCHes, and the round trips that they took together.
async fn report(api: &Arc<SystemApi>, written: &mut Written, replicas: usize, term: u64) -> (usize, usize, u128) {
    let told = Told::State(State { ready: true, term, generation: 1, ..State::default() }, None);
    let now = (0..replicas).map(|i| (format!("r{i}"), Report::stopped(told.clone()))).collect();
    let began = tokio::time::Instant::now();
    assert_eq!(write_changed(&Client::new(api.clone()), now, written).await, 0);
    let requests = std::mem::take(&mut *api.requests.lock());
    let count = |method: Method| requests.iter().filter(|sent| **sent == method).count();
    (count(Method::GET), count(Method::PATCH), began.elapsed().as_millis() / ROUND_TRIP.as_millis())
}

#[tokio::test(start_paused = true)]
async fn sixteen_replicas_report_at_once_and_read_only_before_their_first_report() {
    let (api, mut written) = (Arc::default(), Written::new());
    assert_eq!(report(&api, &mut written, 64, 1).await, (64, 64, 8));
    assert_eq!(report(&api, &mut written, 64, 2).await, (0, 64, 4));
    assert_eq!(report(&api, &mut written, 64, 2).await, (0, 0, 0));
}

#[tokio::test(start_paused = true)]
async fn a_report_builds_on_what_another_writer_has_changed() {
    let (api, mut written) = (Arc::<SystemApi>::default(), Written::new());
    report(&api, &mut written, 1, 1).await;
    api.objects.lock().get_mut("r0").unwrap()["metadata"] = json!({"resourceVersion": "7", "generation": 2});
    assert_eq!(report(&api, &mut written, 1, 2).await, (1, 2, 3));
    let status = api.objects.lock()["r0"]["status"].clone();
    assert_eq!((&status["term"], &status["conditions"][0]["observedGeneration"]), (&json!(2), &json!(2)));
}
