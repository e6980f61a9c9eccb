//! What a replica logs when it is deleted.

use std::fmt::Debug;
use std::sync::Mutex;

use tracing::field::Field;
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Level, Metadata, Subscriber};

use super::*;

/// Collects the messages at the level ERROR.
struct Errors(Arc<Mutex<Vec<String>>>);

impl Subscriber for Errors {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.is_event() && *metadata.level() == Level::ERROR
    }

    fn event(&self, event: &Event<'_>) {
        event.record(&mut |_: &Field, value: &dyn Debug| self.0.lock().unwrap().push(format!("{value:?}")));
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}
    fn record_follows_from(&self, _: &Id, _: &Id) {}
    fn enter(&self, _: &Id) {}
    fn exit(&self, _: &Id) {}
}

#[tokio::test(start_paused = true)]
async fn deleting_a_busy_group_logs_no_error() {
    let errors = Arc::new(Mutex::default());
    let _logging = tracing::subscriber::set_default(Errors(Arc::clone(&errors)));
    for gap in [0, 1, 2, 3, 20, 61, 130] {
        let world = World::new(3);
        let (managers, stores) = three(&world).await;
        stores[0].commit(put("/k", "value")).await.unwrap();
        let clients = stores.iter().map(|store| async move {
            while store.state() == ReplicaState::Running {
                let _ = tokio::join!(store.commit(put("/k", "value")), store.barrier());
            }
        });
        // The leader goes first, so the others are deleted during their election.
        let deleting = async {
            for (i, manager) in managers.iter().enumerate() {
                tokio::time::sleep(Duration::from_millis(gap)).await;
                manager.destroy(&world.id(i)).await.unwrap();
            }
        };
        tokio::join!(futures::future::join_all(clients), deleting);
    }
    assert_eq!(*errors.lock().unwrap(), Vec::<String>::new());
}
