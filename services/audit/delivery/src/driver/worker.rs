//! Delivers one log to one generation of one destination, one request at a time.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, timeout};
use wheelhouse_base::{Backoff, Timestamp};
use wheelhouse_kinds::fleet::destinations::{Destination, REMOVED_FOR};

use super::batch_size::BatchSize;
use super::positions::Position;
use super::{Delivery, Loss, Reader, State, key_of};
use crate::event::Event;
use crate::outlet::Outlet;
use crate::sink::Failure;

/// What a worker holds while it has a turn.
const PAGE_BYTES: usize = 2 << 20;

const BACKOFF: Backoff = Backoff { first: Duration::from_secs(1), max: Duration::from_secs(300) };

/// How long a destination fails before `DestinationFailing` fires.
const NOTIFY_AFTER: Duration = Duration::from_secs(120);

/// How long the reader's cache outlives the log's last growth.
const KEEP_READER: Duration = Duration::from_secs(30);

/// An attempt that will be repeated.
struct Retry {
    message: String,
    /// What the receiver asked for.
    not_before: Duration,
}

impl From<String> for Retry {
    fn from(message: String) -> Self {
        Self { message, not_before: Duration::ZERO }
    }
}

pub(super) struct Worker<'a> {
    delivery: &'a Delivery,
    destination: Destination,
    /// `None` until the positions are loaded.
    position: Option<Position>,
    /// How far the log is read while the position has no sequence number.
    skipped: u64,
    reader: Option<Box<dyn Reader>>,
    outlet: Option<Arc<Outlet>>,
    /// The last event of the batch that failed. The retry ends there too, so that it has the same webhook id or object name.
    retry_until: Option<u64>,
    batch_size: BatchSize,
    failing_since: Option<Timestamp>,
    /// When the account was found deleted.
    orphaned: Option<Timestamp>,
}

impl<'a> Worker<'a> {
    pub fn new(delivery: &'a Delivery, destination: Destination) -> Self {
        Self {
            delivery,
            destination,
            position: None,
            skipped: 0,
            reader: None,
            outlet: None,
            retry_until: None,
            batch_size: BatchSize::new(),
            failing_since: None,
            orphaned: None,
        }
    }

    /// Returns when the destination's hour after its removal is over.
    pub async fn run(mut self) {
        let (mut wakes, mut changes) = (self.delivery.wakes.subscribe(), self.delivery.destinations.clone());
        let mut pause = Duration::ZERO;
        loop {
            changes.mark_unchanged();
            if !self.refresh() {
                break;
            }
            let wake = *wakes.borrow_and_update();
            self.update(|state| state.is_retrying = false);
            // Boxed, so that an idle worker is small.
            match Box::pin(self.step()).await {
                Ok(false) => pause = Duration::ZERO,
                Ok(true) => {
                    pause = Duration::ZERO;
                    self.update(|state| state.caught_up = Some(wake));
                    let mut woken = std::pin::pin!(async {
                        tokio::select! {
                            Ok(()) = wakes.changed() => {}
                            Ok(()) = changes.changed() => {}
                        }
                    });
                    if timeout(KEEP_READER, &mut woken).await.is_err() {
                        self.reader = None;
                        woken.await;
                    }
                }
                Err(retry) => {
                    Box::pin(self.note_failure(&retry.message)).await;
                    pause = BACKOFF.after(pause);
                    // The jitter keeps an account's clusters from retrying together.
                    let delay = pause.mul_f64(rand::random_range(0.75..1.0));
                    let delay = delay.min(self.until_notification().unwrap_or(delay)).max(retry.not_before.min(BACKOFF.max));
                    tokio::select! {
                        () = tokio::time::sleep(delay) => {}
                        Ok(()) = changes.changed() => {}
                    }
                }
            }
        }
        Box::pin(self.give_up()).await;
        self.delivery.states.send_modify(|states| drop(states.remove(&key_of(&self.destination))));
    }

    /// Takes the entry as it is now. Returns whether it is still owed events.
    fn refresh(&mut self) -> bool {
        let key = key_of(&self.destination);
        if let Some(destination) = self.delivery.wanted().into_iter().find(|other| key_of(other) == key) {
            (self.destination, self.orphaned) = (destination, None);
            return true;
        }
        // The whole object goes only with its account, whose deletion is still to be delivered.
        let (listed, now) = (self.delivery.listed(), self.delivery.clock.now());
        let is_orphan = listed.metadata.resource_version.is_none() && listed.spec.destinations.is_empty();
        is_orphan && now < self.destination.removed.unwrap_or(*self.orphaned.get_or_insert(now)).plus(REMOVED_FOR)
    }

    /// Delivers one page. Returns whether it was the last.
    async fn step(&mut self) -> Result<bool, Retry> {
        let delivery = self.delivery;
        let positions = delivery.positions().await?;
        let start = || positions.lock().start(&self.destination, &delivery.listed().spec.destinations, &delivery.source);
        let position = *self.position.get_or_insert_with(start);
        if self.destination.removed.is_some() {
            self.set_failing(false, "was removed or changed").await;
        }
        let outlet = self.outlet.clone().map_or_else(|| delivery.log.outlet(&self.destination), Ok)?;
        self.outlet = Some(Arc::clone(&outlet));
        let _turn = outlet.turns.acquire().await;
        let reader = self.reader.get_or_insert_with(|| delivery.log.reader());
        // The time only finds the first event. After it, a replica whose clock is behind must not be left out.
        let since = if position.after.is_none() { position.since } else { Timestamp::default() };
        let page = reader.page(position.after.unwrap_or(self.skipped), since, PAGE_BYTES).await?;
        if let Some((first, last)) = page.expired.filter(|_| position.after.is_some()) {
            self.lose(format!("events {first} to {last} left the log before they were delivered"), None).await?;
            self.move_to(last);
        }
        let mut events = self.parse(page.lines, since);
        if let (None, Some(first)) = (position.after, events.first()) {
            self.move_to(first.sequence.saturating_sub(1));
            return Ok(false);
        }
        events.retain(|event| self.wants(event));
        let mut rest = events.as_slice();
        while !rest.is_empty() {
            let sent = self.send(&outlet, rest).await?;
            rest = &rest[sent..];
        }
        if position.after.is_some() {
            self.move_to(page.after);
        } else {
            // Not saved, so that an idle cluster does not upload for a new destination.
            self.skipped = page.after;
        }
        if page.is_last {
            self.retry_until = None;
            // A failure to read the log is over. A rejection stays visible until the destination accepts events.
            let has_recovered = self.failing_since.take().is_some();
            self.update(|state| {
                state.progress.oldest = None;
                state.progress.error.take_if(|_| has_recovered);
            });
        }
        Ok(page.is_last)
    }

    /// A request that began before the removal counts, so the removal itself is delivered.
    fn wants(&self, event: &Event) -> bool {
        self.destination.removed.is_none_or(|removed| event.received <= removed) && event.is_for(&self.destination, &self.delivery.source)
    }

    fn parse(&self, lines: Vec<(u64, Vec<u8>)>, since: Timestamp) -> Vec<Event> {
        let source = &self.delivery.source;
        let parse = |(sequence, line): (u64, Vec<u8>)| {
            Event::parse(sequence, &line, source).or_else(|| {
                tracing::error!(log = %source.log, sequence, "skipped a line of an audit log that is not an event");
                None
            })
        };
        lines.into_iter().filter_map(parse).filter(|event| event.time >= since).collect()
    }

    /// Sends the first batch of `events`, which is not empty. Returns how many of them are done with.
    async fn send(&mut self, outlet: &Outlet, events: &[Event]) -> Result<usize, Retry> {
        let mut bytes = 0;
        let fits = |event: &&Event| {
            bytes += event.json.len() + 1;
            bytes <= self.batch_size.bytes && self.retry_until.is_none_or(|last| event.sequence <= last)
        };
        let batch = &events[..events.iter().take(outlet.sink.max_events()).take_while(fits).count().max(1)];
        let (first, last) = (batch[0].sequence, batch[batch.len() - 1].sequence);
        self.move_to(first.saturating_sub(1));
        self.update(|state| state.progress.oldest = Some(batch[0].time));
        self.retry_until = Some(last);
        let (began, bytes) = (Instant::now(), batch.iter().map(|event| event.json.len()).sum());
        let sent = outlet.sink.send(&self.delivery.source, batch).await;
        self.update(|state| state.is_down = matches!(sent, Err(Failure::Temporary { .. } | Failure::TimedOut { .. })));
        let rejection = match sent {
            Ok(()) => {
                self.batch_size.accepted(bytes, began.elapsed());
                None
            }
            Err(Failure::TimedOut { message }) => {
                self.batch_size.timed_out(bytes);
                return Err(message.into());
            }
            Err(Failure::Temporary { message, retry_after }) => return Err(Retry { message, not_before: retry_after }),
            Err(Failure::TooLarge) if batch.len() > 1 => {
                self.batch_size.refused(bytes);
                return Ok(0);
            }
            Err(failure @ Failure::TooLarge) => Some((failure.to_string(), 1)),
            Err(Failure::Rejected { message, events }) => Some((message, events)),
        };
        match rejection {
            None => {
                let now = self.delivery.clock.now();
                self.update(|state| (state.progress.delivered, state.progress.error) = (Some(now), None));
                self.set_failing(false, "accepts events again").await;
            }
            // Or each Gap would be followed by another.
            Some(_) if batch.iter().all(Event::is_about_delivery) => {}
            Some((message, events)) => {
                self.lose(format!("events between {first} and {last} were rejected: {message}"), Some(events)).await?;
                self.set_failing(true, &format!("rejects events: {message}")).await;
                self.update(|state| state.progress.error = Some(message));
            }
        }
        (self.retry_until, self.failing_since) = (None, None);
        self.move_to(last);
        Ok(batch.len())
    }

    /// Only a failed attempt notifies, so the back-off must not skip that moment. `None` once it has passed.
    fn until_notification(&self) -> Option<Duration> {
        NOTIFY_AFTER.checked_sub(self.delivery.clock.now().since(self.failing_since?)).filter(|left| !left.is_zero())
    }

    async fn note_failure(&mut self, message: &str) {
        let now = self.delivery.clock.now();
        if self.failing_since.is_none() {
            tracing::info!(log = %self.delivery.source.log, destination = %self.destination.name, error = message, "delivery failed; retrying");
        }
        if now.since(*self.failing_since.get_or_insert(now)) >= NOTIFY_AFTER {
            self.set_failing(true, &format!("does not accept events: {message}")).await;
        }
        self.reader = None;
        self.update(|state| (state.progress.error, state.is_retrying) = (Some(message.to_owned()), true));
    }

    /// Records the loss of a removed destination's backlog, unless a later generation has taken it over.
    async fn give_up(&mut self) {
        let (listed, source) = (self.delivery.listed(), &self.delivery.source);
        let has_successor = listed
            .spec
            .destinations
            .iter()
            .any(|other| other.id == self.destination.id && other.generation > self.destination.generation && source.feeds(other));
        if let Some(after) = self.position.and_then(|position| position.after).filter(|_| self.retry_until.is_some() && !has_successor) {
            let message = format!("events after {after} were not delivered within an hour of its removal");
            if let Err(error) = self.lose(message, None).await {
                tracing::warn!(log = %source.log, destination = %self.destination.name, %error, "failed to record what a destination has lost");
            }
        }
    }

    async fn lose(&mut self, reason: String, events: Option<u64>) -> Result<(), String> {
        let destination = self.destination.name.clone();
        self.delivery.log.record(&Loss { message: format!("destination {destination}: {reason}"), destination, events }).await
    }

    /// Notifies of a change. If that fails, the next attempt at a delivery repeats it.
    async fn set_failing(&mut self, is_failing: bool, predicate: &str) {
        let Some(position) = self.position.filter(|position| position.is_failing != is_failing) else { return };
        if is_failing && self.destination.removed.is_some() {
            return;
        }
        let name = &self.destination.name;
        if self.delivery.log.notify(name, is_failing, &format!("destination {name} {predicate}")).await.is_ok() {
            self.set(Position { is_failing, ..position });
        }
    }

    fn move_to(&mut self, sequence: u64) {
        if let Some(position) = self.position.filter(|position| position.after < Some(sequence)) {
            self.set(Position { after: Some(sequence), ..position });
        }
    }

    fn set(&mut self, position: Position) {
        self.position = Some(position);
        if let Some(positions) = self.delivery.positions.get() {
            positions.lock().set(&self.destination, position);
            self.delivery.is_unsaved.send_replace(true);
        }
    }

    fn update(&self, change: impl FnOnce(&mut State)) {
        self.delivery.states.send_modify(|states| {
            if let Some(state) = states.get_mut(&key_of(&self.destination)) {
                change(state);
            }
        });
    }
}
