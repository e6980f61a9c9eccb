//! Watches.
//!
//! ```text
//! options -> start revision, initial objects -> [ADDED …, BOOKMARK] -> store cursor -> transition -> event bytes (shared) -> client
//! ```
//!
//! A watch is pulled by its client: it holds a cursor on the store's event ring and nothing else, so a client that does not read costs no memory
//! and is cut off when the ring laps it. What an event means to a watch depends on whether the object was and is selected: an object that begins
//! to match is ADDED, one that stops is DELETED (with its old content), and one that does neither is not shown.
//!
//! Events that are ready together leave as one piece, which is one frame of HTTP/2. The store wakes a crowd of watches in rounds, and busy watches
//! [pause](pace) between deliveries, so under load most events are.
//!
//! A watch of custom resources has a second cursor, on their definition: it ends when what the definition says changes, or when it goes. A watch of
//! a kind that some minor lacks has one on the version's record, and ends when the kind vanishes. Any other takes the new minor's catalogue.

pub mod cache;
pub mod feed;
mod gzip;
pub mod pace;
pub mod websocket;

use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt;
use serde_json::{Value, json};
use tokio::sync::watch as signal;
use tokio::time::{Instant, Sleep};
use wheelhouse_base::{Clock, Revision};
use wheelhouse_meta::Status;
use wheelhouse_mvcc::{Event, EventKind, KeyRange, KeyValue, Snapshot};
use wheelhouse_objects::version::{self, Vanishing};
use wheelhouse_objects::{repair, stored};
use wheelhouse_runtime::budget::{Account, Charge};
use wheelhouse_runtime::metrics::Counter;
use wheelhouse_schema::{Gate, Minor};
use wheelhouse_store::{Changes, Store, Watch as Cursor, WatchError};

use crate::body::Body;
use crate::conversion;
use crate::encode::{Form, Item};
use crate::list::options::{Attributes, ListOptions, Selection};
use crate::request::Answer;
use crate::request::media::{Encoding, View};
use crate::respond::bookmarks::Schedule;
use crate::respond::{Reply, encode_status};
use crate::server::{ApiServer, Shared};
use crate::storage::{Freezes, Pinned, Records, Storage};
use crate::{compress, transit};

use cache::EventKey;
use pace::Pacer;

/// A watch without `timeoutSeconds` lives between this and twice this; upstream's `--min-request-timeout`.
const MIN_LIFE: Duration = Duration::from_secs(1800);

/// However long a client asks for, a watch ends after a month: the sum of now and its life must exist.
const MAX_LIFE: Duration = Duration::from_secs(30 * 86_400);

/// About how many bytes of events or initial objects are encoded ahead of the client.
const PIECE_BYTES: usize = 64 * 1024;

/// Revisions that a watch looks at in one step, whether or not it selects their objects.
const MAX_REVISIONS: usize = 128;

/// The annotation that ends the initial events (KEP-3157).
const INITIAL_EVENTS_END: &str = "k8s.io/initial-events-end";

/// What a watch needs from its server.
pub struct WatchContext<'a> {
    pub server: &'a Arc<ApiServer>,
    /// Events that were sent.
    pub sent: Counter,
    /// The key of the definition that the resource comes from.
    pub definition: Option<Bytes>,
    /// A watch from inside the process never pauses: its deliveries are cheap.
    pub is_in_process: bool,
    pub accepts_gzip: bool,
    pub bookmarks: Schedule,
}

/// Answers a watch. `namespace` is empty for all namespaces.
pub async fn watch(cx: WatchContext<'_>, form: Form, namespace: &str, options: ListOptions) -> Answer<Reply> {
    if let View::PartialList { .. } = form.media.view {
        // An event holds one object, which is no list: upstream begins the answer and ends it at the first one.
        return Ok(Reply::ok("application/json", Body::empty()));
    }
    let storage = &cx.server.storage;
    // Of the definition, only what happens from now on counts.
    let definition = match cx.definition {
        Some(key) => storage.store().watch(KeyRange::key(key), storage.local().revision()).ok(),
        None => {
            let gate = form.resource.kind().gate().filter(|gate| !Minor::all().all(|minor| minor.has(*gate)));
            gate.map(|gate| Vanishing::watch(&**storage.store(), gate)).transpose()?
        }
    };
    let is_list = options.send_initial_events == Some(true) && options.allow_bookmarks;
    let is_compressed = is_list && cx.accepts_gzip && form.resource.minor.has(Gate::WatchListCompression);
    let encoding = form.media.encoding;
    let content_type = match encoding {
        Encoding::Protobuf => "application/vnd.kubernetes.protobuf;stream=watch",
        _ => "application/json",
    };
    let start = match Start::choose(storage, &options).await {
        // Kubernetes reports a revision that it did not reach in time as an event.
        Err(status) if status.code == 504 => return Ok(Reply::ok(content_type, frame("ERROR", &encode_status(&status, encoding), encoding))),
        start => start?,
    };
    let range = range_of(&form, namespace, &options.selection);
    let now = Instant::now();
    let end = now + life(options.timeout_seconds);
    let (events, storage_index) = (&cx.server.watches.events, form.resource.storage_index);
    let mut state = State {
        shared: events.frames.open(storage_index),
        attributes: options.selection.reads_value().then(|| events.attributes.open(storage_index)),
        selected_as: form.resource.index,
        converting: conversion::is_needed(&form.resource).then(|| Arc::clone(cx.server)),
        form,
        clock: Arc::clone(&cx.server.clock),
        selection: options.selection,
        store: Arc::downgrade(storage.store()),
        freezes: Arc::clone(&storage.freezes),
        interruption: 0,
        minors: Arc::clone(&cx.server.shared),
        cursor: None,
        definition,
        is_redefined: false,
        initial: None,
        after: start.after,
        bookmark_after_initial: start.send_end,
        bookmarks: options.allow_bookmarks,
        schedule: cx.bookmarks,
        next_bookmark: cx.bookmarks.first(now, end),
        end,
        drained: Box::pin(drained(cx.server.draining())),
        sent: cx.sent,
        account: cx.server.transit().clone(),
        timer: Box::pin(tokio::time::sleep_until(end)),
        pending: VecDeque::new(),
        pending_bytes: 0,
        shown: 0,
        pacer: (!cx.is_in_process).then(|| Pacer::new(&cx.server.watches.pace)),
        has_delivered: false,
        paused_until: None,
        first_row: true,
        finished: false,
    };
    let cursor = match state.selection.node() {
        Some(node) => storage.store().watch_mentions(range.clone(), crate::security::pods_by_node::mention(node), start.after),
        None => storage.store().watch(range.clone(), start.after),
    };
    match cursor {
        Ok(cursor) => state.cursor = Some(cursor),
        Err(error) => state.fail(&error),
    }
    if let Some(snapshot) = start.initial {
        let records = conversion::snapshot(cx.server, &state.form.resource, snapshot, &range).await?;
        let records = match crate::list::of_node(cx.server, &records, &range, &state.selection) {
            Some(pods) => Records::History { revision: records.revision(), records: pods },
            None => records,
        };
        let (footprint, charge) = (records.footprint(), transit::charge_records(records.own_bytes(), &state.account));
        let initial = Initial { records: records.without_history(), range, shared: events.initial_frames.open(storage_index), _charge: charge };
        state.initial = Some(storage.pin(initial, footprint, &state.account));
    }
    let stream = futures::stream::unfold(state, |mut state| async move {
        let piece = state.next_piece().await?;
        Some((piece, state))
    });
    if !is_compressed {
        return Ok(Reply::ok(content_type, Body::stream(stream)));
    }
    let mut reply = Reply::ok(content_type, Body::stream(gzip::compressed(stream)));
    reply.headers.extend(compress::HEADERS);
    Ok(reply)
}

/// How long a watch or a feed stays open.
pub(crate) fn life(timeout_seconds: Option<u64>) -> Duration {
    let random = || MIN_LIFE + Duration::from_secs(rand::random_range(0..MIN_LIFE.as_secs()));
    timeout_seconds.map_or_else(random, Duration::from_secs).min(MAX_LIFE)
}

fn range_of(form: &Form, namespace: &str, selection: &Selection) -> KeyRange {
    match selection.name() {
        Some(name) if !form.resource.namespaced() || !namespace.is_empty() => KeyRange::key(form.resource.key(namespace, name)),
        _ => KeyRange::prefix(form.resource.key_prefix(namespace)),
    }
}

/// Where a watch begins.
struct Start {
    /// Objects to send first.
    initial: Option<Snapshot>,
    after: Revision,
    /// Whether the end of the initial objects is marked.
    send_end: bool,
}

impl Start {
    async fn choose(storage: &Storage, options: &ListOptions) -> Answer<Self> {
        let revision = options.revision().map_err(Status::plain)?;
        let from = |snapshot: Snapshot, initial: bool, send_end: bool| {
            let after = snapshot.revision();
            Self { initial: initial.then_some(snapshot), after, send_end }
        };
        match (options.send_initial_events, revision) {
            (Some(true), None) => Ok(from(storage.linearizable().await?, true, options.allow_bookmarks)),
            (Some(true), Some(0)) => Ok(from(storage.any()?, true, options.allow_bookmarks)),
            (Some(true), Some(revision)) => Ok(from(storage.at_least(revision).await?, true, options.allow_bookmarks)),
            (Some(false), None) => Ok(from(storage.linearizable().await?, false, false)),
            (Some(false), Some(0)) => Ok(from(storage.any()?, false, false)),
            (None, None) => Ok(from(storage.linearizable().await?, true, false)),
            (None, Some(0)) => Ok(from(storage.any()?, true, false)),
            // A version that this replica has not reached yet is waited for in silence: the cursor stands there already.
            (_, Some(revision)) => Ok(Self { initial: None, after: revision, send_end: false }),
        }
    }
}

struct Initial {
    records: Records,
    range: KeyRange,
    shared: cache::Frames,
    _charge: Charge,
}

struct State {
    form: Form,
    clock: Arc<dyn Clock>,
    selection: Selection,
    shared: cache::Frames,
    /// For a watch whose selectors decode objects.
    attributes: Option<cache::SharedAttributes>,
    /// The index of the selection's resource. It stays that of the first minor, which may have other selectable fields than the next.
    selected_as: usize,
    /// Who asks the webhook, where objects have to be converted.
    converting: Option<Arc<ApiServer>>,
    store: Weak<dyn Store>,
    freezes: Arc<Freezes>,
    /// The last freeze or change of minor that this watch has dealt with.
    interruption: Revision,
    minors: Arc<Shared>,
    cursor: Option<Box<dyn Cursor>>,
    definition: Option<Box<dyn Cursor>>,
    is_redefined: bool,
    initial: Option<Pinned<Initial>>,
    after: Revision,
    bookmark_after_initial: bool,
    bookmarks: bool,
    schedule: Schedule,
    next_bookmark: Instant,
    end: Instant,
    /// Resolves once watches must end.
    drained: Pin<Box<dyn Future<Output = ()> + Send>>,
    timer: Pin<Box<Sleep>>,
    sent: Counter,
    /// Charged for every encoded event until all clients that share it have read it.
    account: Account,
    pending: VecDeque<Bytes>,
    pending_bytes: usize,
    /// Events that are not counted in `sent` yet, which all watches share.
    shown: u64,
    pacer: Option<Pacer>,
    /// Whether the last step found events for the client.
    has_delivered: bool,
    paused_until: Option<Instant>,
    first_row: bool,
    finished: bool,
}

impl State {
    /// The next bytes for the client; `None` ends the watch.
    async fn next_piece(&mut self) -> Option<Bytes> {
        loop {
            if let Some(piece) = self.take_pending() {
                return Some(piece);
            }
            if self.finished {
                return None;
            }
            if self.initial.is_some() {
                self.send_initial();
            } else {
                self.wait().await;
            }
        }
    }

    /// What waits, in one piece up to a limit: a frame of HTTP/2 and a turn of its connection cost more than copying an event.
    fn take_pending(&mut self) -> Option<Bytes> {
        let first = self.pending.pop_front()?;
        let mut length = first.len();
        let fits = |next: &&Bytes| {
            let fits = next.len() < PIECE_BYTES / 2 && length < PIECE_BYTES;
            length += if fits { next.len() } else { 0 };
            fits
        };
        let joined = if first.len() < PIECE_BYTES / 2 && self.has_room() { self.pending.iter().take_while(fits).count() } else { 0 };
        self.pending_bytes -= length;
        if joined == 0 {
            return Some(first);
        }
        let mut piece = Vec::with_capacity(length);
        piece.extend_from_slice(&first);
        self.pending.drain(..joined).for_each(|next| piece.extend_from_slice(&next));
        Some(self.account.charge(length).hold(piece))
    }

    /// Whether the budget allows reading ahead and copying. Otherwise a watch holds one event at a time, which it shares with the others.
    fn has_room(&self) -> bool {
        self.account.used() < self.account.limit() / 2
    }

    fn queue(&mut self, frame: Bytes) {
        self.pending_bytes += frame.len();
        self.pending.push_back(frame);
    }

    fn send_initial(&mut self) {
        let Some(mut initial) = self.initial.take() else { return };
        match initial.with(|initial| self.encode_initial(initial)) {
            Some(true) => self.initial = Some(initial),
            Some(false) => {}
            // Only a 410 makes every client list again. After a 429, one could resume from the last object that it saw and miss the rest.
            None => self.refuse(&Status::resource_expired("the initial events were read too slowly while their objects changed; list again")),
        }
    }

    /// Encodes some of the initial objects, and the mark at their end. Returns whether more remain.
    fn encode_initial(&mut self, initial: &mut Initial) -> bool {
        let end = initial.range.end.clone().unwrap_or_else(|| crate::list::next_key(&initial.range.start));
        let mut piece = Vec::new();
        let mut last = None;
        for kv in initial.records.range(&initial.range.start, &end) {
            last = Some(kv);
            if !self.selects(kv) {
                continue;
            }
            let key = self.key("ADDED", kv.mod_revision);
            let frame = key.and_then(|key| initial.shared.get(&key, &kv.key)).or_else(|| {
                let frame = self.frame("ADDED", kv.mod_revision, self.form.verified.readable(&self.form.resource, kv))?;
                key.inspect(|key| initial.shared.put(*key, &kv.key, &frame, frame.len()));
                Some(frame)
            });
            if let Some(frame) = frame {
                piece.extend_from_slice(&frame);
            }
            if piece.len() >= PIECE_BYTES || self.finished {
                break;
            }
        }
        if self.finished {
            return false;
        }
        let more = piece.len() >= PIECE_BYTES;
        if !piece.is_empty() {
            self.queue(self.account.charge(piece.capacity()).hold(piece));
        }
        if let (true, Some(last)) = (more, last) {
            initial.range = KeyRange { start: crate::list::next_key(&last.key), end: Some(end) };
        } else if self.bookmark_after_initial {
            self.push_bookmark(initial.records.revision(), true);
        }
        more
    }

    /// Waits for a change, and for what else is due. The timer and the signal live as long as the watch: making them anew for every event costs more
    /// than the event.
    async fn wait(&mut self) {
        let now = Instant::now();
        let Some(cursor) = self.cursor.as_mut().filter(|_| now < self.end) else {
            self.finished = true;
            return;
        };
        if self.bookmarks && now >= self.next_bookmark {
            let position = cursor.position().max(self.after);
            self.next_bookmark = self.schedule.next(now, self.end);
            if self.freezes.since(self.after, position, || self.store.upgrade()) {
                return self.expire_frozen();
            }
            // A bookmark must not confirm a revision that the store has not reached.
            if self.store.upgrade().is_some_and(|store| store.snapshot().revision() >= position) {
                self.push_bookmark(position, false);
            }
            return;
        }
        let deadline = if self.bookmarks { self.next_bookmark.min(self.end) } else { self.end };
        if self.timer.deadline() != deadline {
            self.timer.as_mut().reset(deadline);
        }
        if std::mem::take(&mut self.has_delivered) {
            self.paused_until = self.pacer.as_mut().and_then(|pacer| pacer.delivered(now));
        }
        let pause = self.paused_until.filter(|until| *until > now);
        tokio::select! {
            biased;
            () = &mut self.drained => self.finished = true,
            changes = next_changes(&mut **cursor, pause) => match changes {
                Ok(changes) if !self.may_deliver(changes.revision) => {}
                Ok(changes) => match &self.converting {
                    None => {
                        changes.events.iter().for_each(|event| self.show(event));
                        self.show_ready();
                    }
                    Some(server) => match conversion::events(server, &self.form.resource, &changes.events).await {
                        Ok(events) => events.iter().for_each(|event| self.show(event)),
                        Err(status) => self.refuse(&status),
                    },
                },
                Err(error) => self.fail(&error),
            },
            // One turn later, so that the cursor looks again: its wake-up for the last objects may still be waiting for its round.
            () = std::future::ready(()), if self.is_redefined => self.finished = true,
            changed = redefined(&mut self.definition) => self.is_redefined = changed,
            // What is due is done in the next turn.
            () = &mut self.timer => {}
        }
        self.has_delivered = self.shown > 0;
        self.sent.add(std::mem::take(&mut self.shown));
    }

    /// Queues the events that the cursor has at hand, up to one piece.
    fn show_ready(&mut self) {
        if !self.has_room() {
            return;
        }
        let Some(mut cursor) = self.cursor.take() else { return };
        for _ in 0..MAX_REVISIONS {
            if self.finished || self.pending_bytes >= PIECE_BYTES {
                break;
            }
            let visited = cursor.visit_next(&mut |event| {
                if !self.finished && self.may_deliver(event.kv.mod_revision) {
                    self.show(event);
                }
            });
            match visited {
                Ok(true) => {}
                Ok(false) => break,
                Err(error) => self.fail(&error),
            }
        }
        self.cursor = Some(cursor);
    }

    /// Prepares for the events of `revision`. Returns false if that has ended the watch.
    #[inline]
    fn may_deliver(&mut self, revision: Revision) -> bool {
        let interruption = self.freezes.last_interruption(revision, || self.store.upgrade());
        interruption <= self.interruption || self.survives(interruption)
    }

    /// Ends the watch after a freeze, and otherwise takes the catalogue of the cluster's minor.
    #[cold]
    fn survives(&mut self, interruption: Revision) -> bool {
        self.interruption = interruption;
        if self.freezes.since(self.after, 0, || None) {
            self.expire_frozen();
            return false;
        }
        let Some(Ok(minor)) = self.store.upgrade().map(|store| version::minor_of(&store.snapshot())) else {
            self.finished = true;
            return false;
        };
        let old = &self.form.resource;
        // A kind that has vanished keeps its schema for the last events.
        if let Some(new) = self.minors.catalogue_of(minor).find(old.entry.group, old.entry.version, old.info().plural).filter(|_| !old.is_custom()) {
            self.form.resource = Arc::clone(new);
        }
        true
    }

    /// Whether the watch selects a record. Each kubelet selects pods by a field, and all of them share one decoding.
    fn selects(&self, record: &KeyValue) -> bool {
        let Some(shared) = &self.attributes else { return self.selection.matches_record(record) };
        let key = (self.selected_as, record.mod_revision);
        let attributes = shared.get(&key, &record.key).unwrap_or_else(|| {
            let attributes = Arc::<Attributes>::default();
            // Decoded labels take a few times their stored size, and are a small part of most objects.
            shared.put(key, &record.key, &attributes, 2 * record.value.len());
            attributes
        });
        self.selection.matches_with(&record.key, &record.value, &attributes)
    }

    /// Queues what an event means to this watch.
    fn show(&mut self, event: &Event) {
        if self.finished {
            return;
        }
        let was = event.prev.as_ref().filter(|prev| self.selects(prev));
        let is = event.kind == EventKind::Put && self.selects(&event.kv);
        let revision = event.kv.mod_revision;
        let (name, value) = match (was, is) {
            (None, false) => return,
            (None, true) => ("ADDED", &event.kv.value),
            (Some(_), true) => ("MODIFIED", &event.kv.value),
            (Some(prev), false) => ("DELETED", &prev.value),
        };
        if let View::Table { .. } = self.form.media.view {
            self.form.now = self.clock.now();
        }
        let (key, record) = (self.key(name, revision), &event.kv.key);
        let frame = key.and_then(|key| self.shared.get(&key, record)).or_else(|| {
            let frame = self.frame(name, revision, self.readable(value))?;
            key.inspect(|key| self.shared.put(*key, record, &frame, frame.len()));
            Some(frame)
        });
        if let Some(frame) = frame {
            self.shown += 1;
            self.queue(frame);
        }
    }

    fn readable(&self, value: &Bytes) -> Answer<Bytes> {
        Ok(repair::readable(&self.form.resource, value)?.value)
    }

    /// What every watch of the same form shares a frame under. A table's first event is not shared,
    /// because it has the columns.
    fn key(&self, name: &'static str, revision: Revision) -> Option<EventKey> {
        let media = self.form.media;
        let row = matches!(media.view, View::Table { .. }).then(|| (self.form.row_object, self.form.now.as_secs()));
        (row.is_none() || !self.first_row).then_some(EventKey { revision, resource: self.form.resource.index, media, name, row })
    }

    fn frame(&mut self, name: &str, revision: Revision, value: Answer<Bytes>) -> Option<Bytes> {
        match value.and_then(|value| self.form.event_object(Item { revision, value: &value }, self.first_row)) {
            Ok(object) => {
                self.first_row = false;
                let frame = frame(name, &object, self.form.media.encoding);
                // Ends the watch if the event does not fit. client-go resumes after a 429 without listing again.
                let charge = self.account.try_charge(frame.len()).map_err(|error| self.refuse(&transit::too_many_requests(error)));
                Some(charge.ok()?.hold(frame))
            }
            Err(status) => {
                tracing::error!(error = %status, resource = %self.form.resource.group_resource, "failed to encode a stored object for a watch");
                None
            }
        }
    }

    fn push_bookmark(&mut self, revision: Revision, ends_initial: bool) {
        let value = self.bookmark_value(ends_initial);
        if let Some(frame) = self.frame("BOOKMARK", revision, Ok(value)) {
            self.queue(frame);
        }
    }

    /// An empty object of the kind, as Go writes one.
    fn bookmark_value(&self, ends_initial: bool) -> Bytes {
        let mut object = json!({"metadata": {}});
        if ends_initial {
            object["metadata"]["annotations"] = json!({INITIAL_EVENTS_END: "true"});
        }
        if self.form.resource.is_custom() {
            return conversion::show(&self.form.resource, &object, &wheelhouse_schema::Wording::default());
        }
        wheelhouse_schema::normalise(&mut object, &self.form.resource.stored_schema);
        if let Some(metadata) = object["metadata"].as_object_mut() {
            metadata.retain(|_, value| *value != Value::Null);
        }
        stored::encode(&object)
    }

    /// Ends the watch: with an ERROR event where the client must list again, silently where it may resume.
    fn fail(&mut self, error: &WatchError) {
        let status = match error {
            WatchError::Compacted { compacted, .. } => Status::watch_too_old(self.after, *compacted),
            WatchError::Lagged | WatchError::Stopped => {
                self.finished = true;
                return;
            }
        };
        self.refuse(&status);
    }

    /// Events of a frozen period are never delivered, so the client cannot resume.
    fn expire_frozen(&mut self) {
        self.refuse(&Status::resource_expired("the cluster's objects were replaced by a restore; list again"));
    }

    fn refuse(&mut self, status: &Status) {
        let encoding = self.form.media.encoding;
        self.queue(frame("ERROR", &encode_status(status, encoding), encoding));
        self.finished = true;
    }
}

/// The cursor's next changes. Only a watch that has caught up waits for the end of its `pause`, so pacing never limits throughput.
async fn next_changes(cursor: &mut dyn Cursor, pause: Option<Instant>) -> Result<Changes, WatchError> {
    if let Some(until) = pause {
        if let Some(changes) = cursor.next().now_or_never() {
            return changes;
        }
        tokio::time::sleep_until(until).await;
    }
    cursor.next().await
}

/// Resolves when something happens to a definition: true if what it says is no longer what it said.
async fn redefined(definition: &mut Option<Box<dyn Cursor>>) -> bool {
    let Some(cursor) = definition else { return std::future::pending().await };
    let Ok(changes) = cursor.next().await else { return true };
    let says = |record: &KeyValue| {
        let object = stored::decode(&record.value, "", "", record.mod_revision).unwrap_or_default();
        (object["spec"].clone(), object["status"]["acceptedNames"].clone())
    };
    changes.events.iter().any(|event| event.kind != EventKind::Put || event.prev.as_ref().is_none_or(|prev| says(prev) != says(&event.kv)))
}

/// Resolves when watches must end; never if the server is gone, since then nobody waits.
async fn drained(mut draining: signal::Receiver<bool>) {
    if draining.wait_for(|draining| *draining).await.is_err() {
        std::future::pending::<()>().await;
    }
}

/// One framed event. `object` is already encoded.
fn frame(name: &str, object: &[u8], encoding: Encoding) -> Bytes {
    if encoding == Encoding::Protobuf {
        return wheelhouse_schema::protobuf::watch_frame(name, object).into();
    }
    let mut out = Vec::with_capacity(object.len() + 40);
    out.extend_from_slice(b"{\"type\":\"");
    out.extend_from_slice(name.as_bytes());
    out.extend_from_slice(b"\",\"object\":");
    out.extend_from_slice(object);
    // An embedded object keeps its author's line breaks, but an event must be one line.
    if object.contains(&b'\n') {
        out.retain(|byte| *byte != b'\n');
    }
    out.extend_from_slice(b"}\n");
    out.into()
}
