//! Carries plans out. It makes no choices: [`Progress`] says which operations run next.

mod turns;

use std::sync::Arc;
use std::time::Duration;

use futures::{FutureExt, StreamExt, stream};
use serde::de::IgnoredAny;
use wheelhouse_kinds::framework::dependency::{Dependency, Progress};
use wheelhouse_kinds::plan::{EventNote, Operation, PatchStrategy, Plan};
use wheelhouse_kinds::reconciler::Failure;
use wheelhouse_kinds::view::{Key, ResourceName};

use crate::resources::Resources;
use crate::{Api, Client, ClientError, PatchKind};
use turns::Turns;

/// Operations in flight at once over all plans of an executor: enough to share Raft entries, and few enough that other clients' writes do not
/// wait long behind them.
const MAX_IN_FLIGHT: usize = 32;
/// An operation stops counting towards that limit after this long. It then waits for a webhook, which must not block other plans.
const MAX_TURN: Duration = Duration::from_secs(1);

pub type Condition<'a> = dyn Fn() -> bool + Sync + 'a;

/// Executes operations through one client, as that client's identity.
#[derive(Clone)]
pub struct Executor {
    client: Client,
    resources: Arc<Resources>,
    /// Field manager of applies.
    manager: &'static str,
    operations: Arc<Turns>,
}

impl Executor {
    pub fn new(client: Client, resources: Arc<Resources>, manager: &'static str) -> Self {
        let operations = Arc::new(Turns::new(MAX_IN_FLIGHT, MAX_TURN));
        Self { client, resources, manager, operations }
    }

    /// Runs a plan, and returns its result and those of its events that are to be recorded.
    ///
    /// It asks `may_continue` before each write. Once that is false, the plan ends as it does after a conflict.
    pub async fn run_plan<'a>(&self, plan: &'a Plan, depends: Dependency, may_continue: &Condition<'_>) -> (Result<(), Failure>, Vec<&'a EventNote>) {
        let progress = self.apply_all(&plan.operations, depends, may_continue).await;
        let events = progress.true_events(&plan.events);
        (progress.finish(), events)
    }

    async fn apply_all<'a>(&self, operations: &'a [Operation], depends: Dependency, may_continue: &Condition<'_>) -> Progress<'a> {
        let mut progress = Progress::new(operations, depends);
        while let Some(batch) = progress.next_batch() {
            let mut started = Vec::with_capacity(batch.len());
            for (at, &operation) in batch.iter().enumerate() {
                let send = move || async move { if may_continue() { self.apply(operation).await } else { Err(interrupted(operation)) } };
                started.push(async move { (at, self.operations.run(send).await) }.boxed());
            }
            let mut results = stream::iter(started).buffer_unordered(MAX_IN_FLIGHT);
            // Every started request is seen through: a dropped one would leave its outcome unknown.
            while let Some((at, result)) = results.next().await {
                if let Err(failure) = result {
                    progress.failed(batch[at], failure);
                }
            }
        }
        progress
    }

    async fn apply(&self, operation: &Operation) -> Result<(), Failure> {
        let (resource, result) = match operation {
            Operation::Create { resource, namespace, object } => (resource, self.api(resource, namespace)?.create::<IgnoredAny>(object).await),
            Operation::Update { resource, subresource, object } => {
                let text = |field: &str| object["metadata"][field].as_str().unwrap_or_default();
                (resource, self.api(resource, text("namespace"))?.update::<IgnoredAny>(text("name"), subresource, object).await)
            }
            Operation::Patch { resource, key, subresource, strategy, patch } => {
                let kind = match strategy {
                    PatchStrategy::Json => PatchKind::Json,
                    PatchStrategy::Merge => PatchKind::Merge,
                    PatchStrategy::Strategic => PatchKind::Strategic,
                    PatchStrategy::Apply => PatchKind::Apply,
                };
                (resource, self.at(resource, key)?.patch::<IgnoredAny>(&key.name, subresource, kind, self.manager, patch).await)
            }
            Operation::Delete { resource, key, options } => {
                let gone = match self.at(resource, key)?.delete(&key.name, options).await {
                    Err(error) if error.is_not_found() => Ok(IgnoredAny),
                    other => other.map(|_| IgnoredAny),
                };
                (resource, gone)
            }
            Operation::Post { resource, key, subresource, object } => {
                (resource, self.at(resource, key)?.post::<IgnoredAny>(&key.name, subresource, object).await)
            }
        };
        result.map(drop).map_err(|error| failure(resource, &error))
    }

    fn at(&self, resource: &ResourceName, key: &Key) -> Result<Api<'_>, Failure> {
        self.api(resource, &key.namespace)
    }

    fn api(&self, resource: &ResourceName, namespace: &str) -> Result<Api<'_>, Failure> {
        let Some(place) = self.resources.find(resource) else {
            let message = format!("the server does not serve {resource}");
            return Err(Failure { code: 404, reason: "NotFound".into(), message, resource: resource.clone() });
        };
        let namespace = if place.namespaced { namespace } else { "" };
        Ok(self.client.api(&resource.group, &place.version, &resource.plural, namespace))
    }
}

fn interrupted(operation: &Operation) -> Failure {
    let message = "the plan was interrupted before this write".to_owned();
    Failure { code: 409, reason: "Conflict".into(), message, resource: operation.resource().clone() }
}

fn failure(resource: &ResourceName, error: &ClientError) -> Failure {
    Failure { code: error.code(), reason: error.reason(), message: error.to_string(), resource: resource.clone() }
}

#[cfg(test)]
mod tests {
    use wheelhouse_kinds::framework::dependency::{in_order, same_object};

    use super::*;
    use crate::{ResponseBody, Transport, TransportError, full_body};
    use async_trait::async_trait;
    use bytes::Bytes;
    use std::sync::Mutex;
    use wheelhouse_kinds::plan::DeleteOptions;
    use wheelhouse_kinds::registry::{Profile, Registry};

    /// Answers every request from a script and keeps what was asked.
    struct Script {
        asked: Mutex<Vec<String>>,
        refuse: &'static str,
    }

    #[async_trait]
    impl Transport for Script {
        async fn send(&self, request: http::Request<Bytes>) -> Result<http::Response<ResponseBody>, TransportError> {
            let line = format!("{} {}", request.method(), request.uri());
            let refused = line == self.refuse;
            self.asked.lock().unwrap().push(line);
            let (code, text) = if refused {
                (404, r#"{"kind":"Status","apiVersion":"v1","status":"Failure","reason":"NotFound","message":"gone","code":404}"#)
            } else if request.uri().path().ends_with("/guarded") {
                (403, "")
            } else {
                (200, "{}")
            };
            Ok(http::Response::builder().status(code).body(full_body(text)).unwrap())
        }
    }

    fn executor(refuse: &'static str) -> (Arc<Script>, Executor) {
        let script = Arc::new(Script { asked: Mutex::default(), refuse });
        let client = Client::new(script.clone());
        (script, Executor::new(client, Resources::new(Arc::new(Registry::of(Profile::Tenant, Default::default()))), "test"))
    }

    const MAPS: ResourceName = ResourceName::new("", "configmaps");

    fn update(name: &str) -> Operation {
        let object = serde_json::json!({"metadata": {"namespace": "a", "name": name}});
        Operation::Update { resource: MAPS, subresource: "", object }
    }

    async fn run(executor: &Executor, operations: &[Operation]) -> Result<(), Failure> {
        executor.apply_all(operations, in_order, &|| true).await.finish()
    }

    #[tokio::test]
    async fn the_first_failure_ends_the_plan() {
        let (script, executor) = executor("PUT /api/v1/namespaces/a/configmaps/y");
        let failure = run(&executor, &[update("x"), update("y"), update("z")]).await.unwrap_err();
        assert_eq!((failure.code, failure.reason.as_str(), failure.message.as_str()), (404, "NotFound", "gone"));
        assert_eq!(*script.asked.lock().unwrap(), ["PUT /api/v1/namespaces/a/configmaps/x", "PUT /api/v1/namespaces/a/configmaps/y"]);
    }

    /// Counts requests and never answers.
    struct Stalled(Mutex<usize>);

    #[async_trait]
    impl Transport for Stalled {
        async fn send(&self, _: http::Request<Bytes>) -> Result<http::Response<ResponseBody>, TransportError> {
            *self.0.lock().unwrap() += 1;
            std::future::pending().await
        }
    }

    fn stalled() -> (Arc<Stalled>, Executor) {
        let server = Arc::new(Stalled(Mutex::default()));
        (server.clone(), Executor::new(Client::new(server), Resources::new(Arc::new(Registry::of(Profile::Tenant, Default::default()))), "test"))
    }

    #[tokio::test]
    async fn interrupted_plan_sends_no_further_write() {
        let (script, executor) = executor("");
        let plan = [update("x"), update("y"), update("z")];
        let may_continue = || script.asked.lock().unwrap().is_empty();
        let failure = executor.apply_all(&plan, same_object, &may_continue).await.finish().unwrap_err();
        assert_eq!(failure.reason, "Conflict");
        assert_eq!(*script.asked.lock().unwrap(), ["PUT /api/v1/namespaces/a/configmaps/x"]);
    }

    #[tokio::test(start_paused = true)]
    async fn plans_share_the_limit_and_stalled_operations_leave_it() {
        let (server, executor) = stalled();
        let plan = [update("x")];
        let mut plans = futures::future::join_all((0..3 * MAX_IN_FLIGHT).map(|_| run(&executor, &plan)));
        for (wait, started) in [(MAX_TURN / 2, MAX_IN_FLIGHT), (MAX_TURN, 2 * MAX_IN_FLIGHT)] {
            assert!(tokio::time::timeout(wait, &mut plans).await.is_err());
            assert_eq!(*server.0.lock().unwrap(), started);
        }
    }

    #[tokio::test]
    async fn deleting_what_is_gone_is_done() {
        let (_, executor) = executor("DELETE /api/v1/namespaces/a/configmaps/x");
        let delete = Operation::Delete { resource: MAPS, key: Key::new("a", "x"), options: DeleteOptions::default() };
        assert_eq!(run(&executor, &[delete]).await, Ok(()));
    }

    #[tokio::test]
    async fn refused_write_does_not_stop_the_writes_of_other_objects() {
        let (script, executor) = executor("");
        let plan = [update("guarded"), update("guarded"), update("z")];
        let failure = executor.apply_all(&plan, same_object, &|| true).await.finish().unwrap_err();
        assert_eq!(failure.code, 403);
        assert_eq!(*script.asked.lock().unwrap(), ["PUT /api/v1/namespaces/a/configmaps/guarded", "PUT /api/v1/namespaces/a/configmaps/z"]);
    }
}
