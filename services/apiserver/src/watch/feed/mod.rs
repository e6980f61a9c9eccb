//! Feeds: watches of a whole resource for thousands of nodes at once. [`wheelhouse_client::feed`] defines the format.
//!
//! ```text
//! store history -> cutter (one task) -> slim events -> gzip -> Log of batches -> the same bytes to every subscriber
//! store state   -> slim objects ---------------------> gzip -> cached snapshot -'
//! ```
//!
//! A batch covers the revisions `(after, through]`. It has the last state of every key whose slim object changed at any of them, even if it changed
//! back. So it is valid for a client at any revision in between, and a client can resume on a replica that cuts its batches elsewhere. For a client
//! that is behind the log, one batch is made from the store's history and put in front of the log, where others share it.
//!
//! A new subscriber gets the snapshot, the batches up to the revision of its request, and only then the end of the initial events: a restarted agent
//! must not load rules that are older than those in its kernel.
//!
//! A feed lives as long as it has subscribers. It keeps no objects, only compressed bytes, which are charged to the cluster's transit budget.

mod cutter;
mod encoder;
mod log;
mod pace;
mod subscriber;

use std::sync::atomic::AtomicUsize;
use std::sync::{Arc, Weak};

use http::HeaderMap;
use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use tokio::sync::{Notify, watch};
use wheelhouse_base::Revision;
use wheelhouse_client::feed::{Fields, MEDIA_TYPE};
use wheelhouse_meta::Status;
use wheelhouse_mvcc::Snapshot;
use wheelhouse_objects::resource::Resource;
use wheelhouse_runtime::cpu_time::inherit;

use crate::body::Body;
use crate::list::options::ListOptions;
use crate::request::{Answer, media};
use crate::respond::Reply;
use crate::respond::bookmarks::Schedule;
use crate::server::ApiServer;
use crate::transit;

use cutter::Cutter;
use encoder::{Encoder, Refusal};
use log::{Batch, Log};
use subscriber::{Start, Subscriber};

/// The running feeds of a replica, by the resource's plural. Slim objects are the same in every minor, so a feed outlasts an upgrade.
#[derive(Default)]
pub struct Feeds(Mutex<FxHashMap<&'static str, Weak<Feed>>>);

/// What the subscribers of one resource share.
struct Feed {
    encoder: Encoder,
    log: Arc<Mutex<Log>>,
    /// Changes with each batch that has events. Closed once the cutter has ended.
    batches: watch::Receiver<()>,
    /// The log has every change up to this revision.
    position: watch::Receiver<Revision>,
    /// Asks the cutter to advance `position`.
    advance: Arc<Notify>,
    /// Held while a snapshot or a batch of the past is made, so that concurrent requests share it.
    encoding: tokio::sync::Mutex<()>,
    /// Subscribers so far, including those that have left.
    joined: AtomicUsize,
}

/// Answers a watch with a feed. `None` if the client did not ask for one, or if this watch cannot be one.
pub async fn serve(
    server: &ApiServer,
    resource: &Arc<Resource>,
    headers: &HeaderMap,
    namespace: &str,
    options: &ListOptions,
    bookmarks: Schedule,
) -> Answer<Option<Reply>> {
    let is_accepted = media::accept(headers).split(',').any(|clause| clause.trim() == MEDIA_TYPE);
    if !is_accepted || !namespace.is_empty() || !options.selection.is_everything() || !options.allow_bookmarks {
        return Ok(None);
    }
    let Some(fields) = Fields::of(resource.entry.group, resource.entry.version, resource.info().plural) else { return Ok(None) };
    let (resumed, state) = match (options.send_initial_events, options.revision().map_err(Status::plain)?) {
        (Some(true), None) => (None, server.storage.linearizable().await?),
        (Some(true), Some(revision)) => (None, server.storage.at_least(revision).await?),
        (None, Some(revision @ 1..)) => (Some(revision), server.storage.at_least(revision).await?),
        _ => return Ok(None),
    };
    let revision = state.revision();
    drop(state);
    let feed = server.watches.feeds.open(server, resource, fields, revision);
    let start = match resumed {
        Some(after) => feed.resume(server, after).await,
        None => feed.join(server, revision).await,
    };
    let start = match start {
        Ok(start) => start,
        // A plain watch sends any number of objects, piece by piece.
        Err(Refusal::TooLarge) if resumed.is_none() => return Ok(None),
        Err(Refusal::TooLarge | Refusal::Expired) => return Err(expired().into()),
        Err(Refusal::Exhausted(error)) => return Err(transit::too_many_requests(error)),
    };
    let sent = server.metrics.watch_events(resource.entry.group, resource.entry.version, resource.info().plural);
    let subscriber = Subscriber::new(feed, start, options.timeout_seconds, server.draining(), sent, bookmarks);
    let frames = futures::stream::unfold(subscriber, |mut subscriber| async move { Some((subscriber.next_frame().await?, subscriber)) });
    Ok(Some(Reply::ok(MEDIA_TYPE, Body::stream(frames))))
}

fn expired() -> Status {
    Status::resource_expired("the feed cannot continue from this resource version; start again with the initial events")
}

impl Feeds {
    /// The resource's feed. A new one starts after `revision`.
    fn open(&self, server: &ApiServer, resource: &Arc<Resource>, fields: &'static Fields, revision: Revision) -> Arc<Feed> {
        let mut feeds = self.0.lock();
        if let Some(feed) = feeds.get(resource.info().plural).and_then(Weak::upgrade).filter(|feed| feed.batches.has_changed().is_ok()) {
            return feed;
        }
        let cutter = Cutter {
            encoder: Encoder { resource: Arc::clone(resource), fields, cpu: server.cpu().clone(), account: server.transit().clone() },
            store: Arc::downgrade(server.store()),
            freezes: Arc::clone(&server.storage.freezes),
            log: Arc::new(Mutex::new(Log::new(revision))),
            batches: watch::Sender::new(()),
            position: watch::Sender::new(revision),
            advance: Arc::default(),
        };
        let feed = Arc::new(Feed {
            encoder: cutter.encoder.clone(),
            log: Arc::clone(&cutter.log),
            batches: cutter.batches.subscribe(),
            position: cutter.position.subscribe(),
            advance: Arc::clone(&cutter.advance),
            encoding: tokio::sync::Mutex::new(()),
            joined: AtomicUsize::new(0),
        });
        tokio::spawn(inherit(cutter.run()));
        feeds.insert(resource.info().plural, Arc::downgrade(&feed));
        feed
    }
}

impl Feed {
    /// Starts with all objects, as of `revision` or later.
    async fn join(&self, server: &ApiServer, revision: Revision) -> Result<Start, Refusal> {
        let _encoding = self.encoding.lock().await;
        let cached = self.log.lock().snapshot().filter(|snapshot| !was_frozen(server, snapshot.through, revision));
        let snapshot = match cached {
            Some(snapshot) => snapshot,
            None => {
                let state = server.storage.any().map_err(|_| Refusal::Expired)?.without_history();
                let snapshot = Arc::new(self.encoder.snapshot(&state).await?);
                self.log.lock().set_snapshot(Arc::clone(&snapshot));
                snapshot
            }
        };
        Ok(Start { seen: snapshot.through, first: Some(snapshot), initial_until: Some(revision) })
    }

    /// Starts with the changes after `after`.
    async fn resume(&self, server: &ApiServer, after: Revision) -> Result<Start, Refusal> {
        if was_frozen(server, after, server.storage.local().revision()) {
            return Err(Refusal::Expired);
        }
        let in_log = Start { first: None, seen: after, initial_until: None };
        if self.log.lock().start() <= after {
            return Ok(in_log);
        }
        let _encoding = self.encoding.lock().await;
        let start = self.log.lock().start();
        if start <= after {
            return Ok(in_log);
        }
        let batch = self.past(server.storage.local(), after, start).await?;
        self.log.lock().prepend(Arc::clone(&batch));
        Ok(Start { first: Some(batch), seen: start, initial_until: None })
    }

    async fn past(&self, state: Snapshot, after: Revision, through: Revision) -> Result<Arc<Batch>, Refusal> {
        let events = self.encoder.cpu.compute("feed", move || self.encoder.events(&state, after, through)).await?;
        Ok(Arc::new(self.encoder.changes(events).await?.finish(after, through)?))
    }
}

fn was_frozen(server: &ApiServer, after: Revision, through: Revision) -> bool {
    server.storage.freezes.since(after, through, || Some(Arc::clone(server.store())))
}
