//! The writes of one restore, and the reads that must see them.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use async_trait::async_trait;
use serde_json::Value;
use wheelhouse_access::Answer;
use wheelhouse_base::Revision;
use wheelhouse_kinds::framework::deletion::Propagation;
use wheelhouse_mvcc::{KeyRange, Snapshot};
use wheelhouse_objects::reads::{at_least, linearizable};
use wheelhouse_objects::resource::Resource;
use wheelhouse_schema::Minor;

use super::Restorer;
use crate::backup::state::Stored;

/// How long a restore waits for a definition to be established, or for a replaced object to go. A pod's default grace period fits.
const WAIT_TIMEOUT: Duration = Duration::from_secs(45);

/// The API server's registry, as the user of one request. It admits and audits each write like a request of its own.
#[async_trait]
pub trait Registry: Sync {
    /// Returns the object as it was created.
    async fn create(&self, resource: &Arc<Resource>, object: &Value, keeps_status: bool, dry_run: bool) -> Answer<Value>;

    /// Returns the updated object, or `None` if nothing has changed.
    async fn update(&self, resource: &Arc<Resource>, object: &Value, dry_run: bool) -> Answer<Option<Value>>;

    /// Returns the object with its new uid. Fails with 409 if `live` has been replaced.
    async fn set_uid(&self, resource: &Arc<Resource>, live: &Value, uid: &str) -> Answer<Value>;

    /// Creates `object` in place of `live`, in one write. Fails with 409 if `live` has been replaced.
    async fn replace(&self, resource: &Arc<Resource>, object: &Value, live: &Value, dry_run: bool) -> Answer<Value>;

    async fn delete(&self, resource: &Arc<Resource>, live: &Value, propagation: Propagation) -> Answer<()>;

    /// Deletes without a grace period.
    async fn force_delete(&self, resource: &Arc<Resource>, live: &Value) -> Answer<()>;

    /// Checks that the object could be created if its name were free.
    async fn admit(&self, resource: &Arc<Resource>, object: &Value) -> Answer<()>;

    /// Checks a new object by the rules of its kind alone.
    fn validate(&self, resource: &Arc<Resource>, object: &Value) -> Answer<()>;

    /// The newest revision of the objects that the writes have returned.
    fn revision(&self) -> Revision;

    /// Every served version of a custom resource.
    fn custom_versions(&self, minor: Minor, group: &str, plural: &str) -> Vec<Arc<Resource>>;

    /// Annotates the audit event of the request itself.
    fn annotate(&self, name: &str, value: String);
}

impl Restorer<'_> {
    /// A state that includes all writes so far. A follower applies a write after it is acknowledged.
    pub(super) async fn snapshot(&self) -> Answer<Snapshot> {
        at_least(self.request.cluster.store, self.revision.load(Ordering::Relaxed).max(self.request.registry.revision())).await
    }

    /// Waits until the current object of that name, or its absence, satisfies `done`. Returns that state, or `None` after a timeout.
    pub(super) async fn wait_until(&self, object: &Stored, done: impl Fn(Option<&Value>) -> bool) -> Answer<Option<Snapshot>> {
        let waiting = async {
            loop {
                let snapshot = linearizable(self.request.cluster.store).await?;
                let live = Stored::find(&object.of, &snapshot, object.namespace(), object.name()).and_then(|live| live.decode());
                if done(live.as_ref()) {
                    self.revision.fetch_max(snapshot.revision(), Ordering::Relaxed);
                    return Ok(snapshot);
                }
                if let Ok(mut watch) = self.request.cluster.store.watch(KeyRange::key(object.record.key.clone()), snapshot.revision()) {
                    // The next read shows the change, or reports the error.
                    let _ = watch.next().await;
                }
            }
        };
        tokio::time::timeout(WAIT_TIMEOUT, waiting).await.ok().transpose()
    }
}
