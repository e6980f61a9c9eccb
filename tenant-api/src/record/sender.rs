//! Sends events to the spool that a replica of the system cluster keeps for each account.
//!
//! Each account has its own queue, with a task while it is not empty. Changes and reads have separate room here and in the spool, so a flood of
//! reads costs only reads of the same account. What does not fit is counted, and the count becomes a `Gap`.
//!
//! This process has no disk, so nothing would report the queues that a kill destroys. A call therefore waits for one attempt to send its event,
//! before it responds and before it revokes. Calls share a batch (group commit), and none waits while the account's log fails.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot, watch};
use wheelhouse_access::User;
use wheelhouse_access::audit::{Entry, EntryStatus, annotation};
use wheelhouse_base::{Backoff, Clock, SystemClock, Timestamp};
use wheelhouse_client::Client;
use wheelhouse_runtime::Metrics;
use wheelhouse_runtime::metrics::Counter;

use super::connection::Connection;
use super::route::Effect;
use crate::limits::Buckets;
use crate::problem::Problem;

/// The longest that a call waits for a queued event to be sent.
const MAX_WAIT: Duration = Duration::from_secs(1);

/// After a batch that has failed. The first value also paces a task that has only counts to report.
const PAUSE: Backoff = Backoff { first: Duration::from_millis(100), max: Duration::from_secs(5) };

/// The client repeats a request for ten seconds while the system cluster has no leader.
const TIMEOUT: Duration = Duration::from_secs(15);

/// For one class of one account: about a thousand events, and half of what one request may carry.
const MAX_BYTES: usize = 512 << 10;

/// While all queues together hold this much, each class of an account has only [`MIN_BYTES`].
const MAX_TOTAL_BYTES: usize = 64 << 20;
const MIN_BYTES: usize = 16 << 10;

/// Anonymous calls about one account that get an event each: per second, and in a burst. Any client can send them.
const STRANGERS: (f64, f64) = (1.0, 60.0);

/// The others are counted in one event this often.
const COUNT_EVERY: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Class {
    /// A change that its caller had the role for, or a login.
    Change,
    /// Any other call with a valid key.
    Read,
    Stranger,
}

pub(crate) struct Sender {
    pub(super) system: Client,
    pub connection: Connection,
    pub(super) metrics: Metrics,
    queues: Mutex<Queues>,
    strangers: Buckets<String>,
    /// By key and cluster.
    polls: Buckets<(String, String)>,
    /// How many accounts have a task.
    tasks: watch::Sender<usize>,
    is_closing: AtomicBool,
    lost: Counter,
}

/// An event that was given to a queue. The receiver fails when the call may continue.
pub(super) struct Queued(oneshot::Receiver<()>);

#[derive(Default)]
struct Queues {
    by_account: HashMap<String, Queue>,
    bytes: usize,
}

#[derive(Default)]
struct Queue {
    /// Lines with their line feeds. They stay here until a replica has taken them.
    changes: Vec<u8>,
    reads: Vec<u8>,
    /// Events that no `Gap` has reported yet.
    lost: u64,
    /// Strangers' calls that have no event yet, and when the first came.
    counted: Option<(u64, Timestamp)>,
    /// Dropped after the next attempt.
    waiting: Vec<oneshot::Sender<()>>,
    pushed: Arc<Notify>,
    is_failing: bool,
    has_task: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Taken,
    /// The replica refuses the events, for example because the account is gone. Repeating does not help.
    Declined,
    Failed,
}

impl Sender {
    pub fn new(system: Client, metrics: &Metrics) -> Arc<Self> {
        Arc::new(Self {
            connection: Connection::new(system.clone(), metrics),
            system,
            metrics: metrics.clone(),
            queues: Mutex::default(),
            strangers: Buckets::new(STRANGERS.0, STRANGERS.1),
            polls: Buckets::new(1.0 / 60.0, 1.0),
            tasks: watch::Sender::new(0),
            is_closing: AtomicBool::new(false),
            lost: metrics.counter("wheelhouse_api_audit_events_lost_total", "Events of accounts' logs that found their queue full.", &[]),
        })
    }

    /// Records that a request begins. An error means that it must not run.
    pub(super) async fn announce(self: &Arc<Self>, account: &str, effect: Effect, event: &Entry) -> Result<(), Problem> {
        if effect != Effect::Revocation {
            let stored = self.store(account, event).await;
            if stored.is_ok() || effect != Effect::Release {
                return stored;
            }
        }
        self.queue(account, Class::Change, event).attempted().await;
        Ok(())
    }

    /// Returns once the event is on a replica's disk. A replica that keeps no logs must not stop changes, so it counts as a loss.
    async fn store(&self, account: &str, event: &Entry) -> Result<(), Problem> {
        match self.append(account, event.to_line(), true).await {
            Outcome::Taken => {}
            Outcome::Declined => self.queues.lock().of(account).lost += 1,
            Outcome::Failed => {
                let detail = "nothing was changed, because the account's audit log cannot be written; try again, or ask the operator";
                return Err(Problem::unavailable(detail));
            }
        }
        Ok(())
    }

    /// Never waits.
    pub(super) fn queue(self: &Arc<Self>, account: &str, class: Class, event: &Entry) -> Queued {
        let is_counted = class == Class::Stranger && self.strangers.take(account.to_owned(), event.time).is_err();
        let line = if is_counted { Vec::new() } else { event.to_line() };
        let (waiter, queued) = oneshot::channel();
        let mut queues = self.queues.lock();
        if is_counted {
            queues.of(account).counted.get_or_insert((0, event.time)).0 += 1;
        } else if !queues.push(account, class, &line) {
            self.lost.increment();
        } else if !queues.of(account).is_failing {
            queues.of(account).waiting.push(waiter);
        }
        // A call can end while the runtime does.
        if let Ok(runtime) = tokio::runtime::Handle::try_current()
            && !std::mem::replace(&mut queues.of(account).has_task, true)
        {
            self.tasks.send_modify(|count| *count += 1);
            runtime.spawn(Arc::clone(self).run(account.to_owned()));
        }
        Queued(queued)
    }

    pub(super) fn is_repeated_poll(&self, key: &str, cluster: &str) -> bool {
        self.polls.take((key.to_owned(), cluster.to_owned()), SystemClock.now()).is_err()
    }

    /// Waits up to `limit` until the queues are empty.
    pub async fn close(&self, limit: Duration) {
        self.is_closing.store(true, Ordering::Relaxed);
        let mut tasks = self.tasks.subscribe();
        if tokio::time::timeout(limit, async { tasks.wait_for(|count| *count == 0).await.is_ok() }).await.is_err() {
            tracing::warn!(accounts = *self.tasks.borrow(), "stopping with audit events that no replica has taken");
        }
    }

    async fn run(self: Arc<Self>, account: String) {
        let mut pause = PAUSE.first;
        loop {
            let is_closing = self.is_closing.load(Ordering::Relaxed);
            self.queues.lock().report_strangers(&account, SystemClock.now(), is_closing);
            let waiting = std::mem::take(&mut self.queues.lock().of(&account).waiting);
            let outcomes = [self.send(&account, Class::Change).await, self.send(&account, Class::Read).await];
            let has_failed = outcomes.contains(&Outcome::Failed);
            self.queues.lock().of(&account).set_failing(has_failed);
            drop(waiting);
            if self.queues.lock().release_if_idle(&account, outcomes.contains(&Outcome::Declined)) {
                self.tasks.send_modify(|count| *count -= 1);
                return;
            }
            pause = if has_failed { PAUSE.after(pause) } else { PAUSE.first };
            let pushed = Arc::clone(&self.queues.lock().of(&account).pushed);
            tokio::select! {
                () = tokio::time::sleep(pause) => {}
                () = pushed.notified(), if !has_failed => {}
            }
        }
    }

    async fn send(&self, account: &str, class: Class) -> Outcome {
        let (mut body, lost) = {
            let mut queues = self.queues.lock();
            let queue = queues.of(account);
            (queue.lines(class).clone(), if class == Class::Change { queue.lost } else { 0 })
        };
        let length = body.len();
        if lost > 0 {
            let gap = Entry::gap(&uuid::Uuid::new_v4().to_string(), &format!("the tenant API could not record {lost} events"), SystemClock.now());
            body.extend(gap.annotated(annotation::LOST, lost.to_string()).to_line());
        } else if body.pop().is_none() {
            return Outcome::Taken;
        }
        let outcome = self.append(account, body, class == Class::Change).await;
        self.queues.lock().settle(account, class, length, lost, outcome);
        outcome
    }

    async fn append(&self, account: &str, lines: Vec<u8>, is_synced: bool) -> Outcome {
        let path = format!("{}{}", crate::host_routes::account_path(account), if is_synced { "" } else { "?sync=false" });
        let sent = tokio::time::timeout(TIMEOUT, self.connection.post(&path, lines.into())).await;
        let status = sent.ok().flatten().map_or(0, |status| status.as_u16());
        match status {
            200..300 => Outcome::Taken,
            400 | 403 | 404 => Outcome::Declined,
            _ => {
                tracing::warn!(account, status, "failed to append to an account's audit log");
                Outcome::Failed
            }
        }
    }
}

impl Queued {
    /// Returns once a replica has the event, or has failed to take it, and after [`MAX_WAIT`] at the latest.
    pub(super) async fn attempted(self) {
        let _ = tokio::time::timeout(MAX_WAIT, self.0).await;
    }
}

impl Queue {
    fn set_failing(&mut self, is_failing: bool) {
        self.is_failing = is_failing;
        if is_failing {
            self.waiting.clear();
        }
    }

    fn lines(&mut self, class: Class) -> &mut Vec<u8> {
        if class == Class::Change { &mut self.changes } else { &mut self.reads }
    }
}

impl Queues {
    fn of(&mut self, account: &str) -> &mut Queue {
        self.by_account.entry(account.to_owned()).or_default()
    }

    /// Counts the line as lost, and returns false, if its class has no room.
    fn push(&mut self, account: &str, class: Class, line: &[u8]) -> bool {
        let room = if self.bytes < MAX_TOTAL_BYTES { MAX_BYTES } else { MIN_BYTES };
        let queue = self.of(account);
        if queue.lines(class).len() >= room {
            queue.lost += 1;
            return false;
        }
        queue.lines(class).extend(line.iter().chain(b"\n"));
        queue.pushed.notify_one();
        self.bytes += line.len() + 1;
        true
    }

    fn report_strangers(&mut self, account: &str, now: Timestamp, is_closing: bool) {
        let is_due = |(_, since): &mut (u64, Timestamp)| is_closing || now.since(*since) >= COUNT_EVERY;
        let Some((count, received)) = self.of(account).counted.take_if(is_due) else { return };
        let event = Entry {
            received,
            response_status: Some(EntryStatus::new(401)),
            ..Entry::new(&uuid::Uuid::new_v4().to_string(), User::anonymous(), "flood", now)
        };
        let event = event.annotated(annotation::COUNT, count.to_string()).annotated(annotation::MESSAGE, "without a valid key");
        self.push(account, Class::Change, &event.to_line());
    }

    /// A batch had the first `length` bytes of a class, and a `Gap` for `lost` events.
    fn settle(&mut self, account: &str, class: Class, length: usize, lost: u64, outcome: Outcome) {
        if outcome == Outcome::Failed {
            return;
        }
        self.bytes -= length;
        let queue = self.of(account);
        let events = queue.lines(class).drain(..length).filter(|byte| *byte == b'\n').count() as u64;
        queue.lost = if outcome == Outcome::Taken { queue.lost - lost } else { queue.lost + events };
    }

    /// Whether the account's task ends. A loss that was declined waits for the account's next event.
    fn release_if_idle(&mut self, account: &str, was_declined: bool) -> bool {
        let queue = self.of(account);
        if !queue.changes.is_empty() || !queue.reads.is_empty() || queue.counted.is_some() || (queue.lost > 0 && !was_declined) {
            return false;
        }
        match queue.lost {
            0 => drop(self.by_account.remove(account)),
            lost => *queue = Queue { lost, ..Queue::default() },
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicU16;

    use axum::body::Bytes;
    use axum::http::{Request, Response};
    use wheelhouse_client::{ResponseBody, Transport, TransportError, empty_body};

    use super::*;

    /// Answers with `status`, or hangs if that is 0, and keeps what it takes.
    #[derive(Default)]
    struct Replica {
        status: AtomicU16,
        taken: Mutex<Vec<(String, Entry)>>,
    }

    #[async_trait::async_trait]
    impl Transport for Replica {
        async fn send(&self, request: Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
            let status = self.status.load(Ordering::Relaxed);
            if status == 0 {
                return std::future::pending().await;
            }
            if status == 204 {
                let events = request.body().split(|byte| *byte == b'\n').map(|line| serde_json::from_slice::<Entry>(line).unwrap());
                self.taken.lock().extend(events.map(|event| (request.uri().to_string(), event)));
            }
            Ok(Response::builder().status(status).body(empty_body()).unwrap())
        }
    }

    impl Replica {
        fn count(&self, account: &str, verb: &str) -> u64 {
            self.taken.lock().iter().filter(|(path, event)| path.contains(account) && event.verb == verb).count() as u64
        }

        fn sum(&self, name: &str) -> u64 {
            self.taken.lock().iter().filter_map(|(_, event)| event.annotations.get(name)?.parse::<u64>().ok()).sum()
        }
    }

    fn start(status: u16) -> (Arc<Replica>, Arc<Sender>) {
        let replica = Arc::new(Replica { status: status.into(), ..Replica::default() });
        let transport: Arc<Replica> = Arc::clone(&replica);
        (replica, Sender::new(Client::new(transport), &Metrics::default()))
    }

    fn event(verb: &str) -> Entry {
        Entry::new("id", User::anonymous(), verb, Timestamp::from_secs(1))
    }

    #[tokio::test]
    async fn a_flood_of_reads_and_strangers_costs_no_change_and_no_other_account() {
        let (replica, sender) = start(204);
        for _ in 0..3000 {
            sender.queue("flooded", Class::Stranger, &event("list"));
            sender.queue("flooded", Class::Read, &event("get"));
        }
        sender.queue("flooded", Class::Change, &event("delete"));
        sender.queue("quiet", Class::Read, &event("get"));
        sender.store("flooded", &event("create")).await.unwrap();
        sender.close(TIMEOUT).await;
        assert_eq!([replica.count("flooded", "delete"), replica.count("flooded", "create"), replica.count("quiet", "get")], [1; 3]);
        let (lost, counted) = (replica.sum(annotation::LOST), replica.sum(annotation::COUNT));
        assert!(lost > 0 && replica.count("flooded", "get") + lost == 3000, "{lost}");
        assert_eq!((replica.count("flooded", "list"), counted), (60, 2940));
        assert!(sender.queues.lock().by_account.is_empty());
    }

    #[tokio::test]
    async fn a_full_spool_stops_a_change_but_no_deletion_and_keeps_the_queue() {
        let (replica, sender) = start(507);
        for effect in [Effect::Release, Effect::Revocation] {
            sender.announce("acme", effect, &event("delete")).await.unwrap();
        }
        assert_eq!(sender.announce("acme", Effect::Change, &event("create")).await.unwrap_err().status, 503);
        assert!(sender.send("acme", Class::Change).await == Outcome::Failed);
        replica.status.store(204, Ordering::Relaxed);
        sender.close(TIMEOUT).await;
        assert_eq!([replica.count("acme", "delete"), replica.count("acme", "create"), replica.count("acme", "gap")], [2, 0, 0]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_revocation_and_a_read_reach_a_replica_at_once_even_during_a_flood() {
        let ((replica, sender), began) = (start(204), tokio::time::Instant::now());
        let stranger = Entry { time: SystemClock.now(), ..event("list") };
        for _ in 0..100 {
            sender.queue("acme", Class::Stranger, &stranger).attempted().await;
        }
        sender.announce("acme", Effect::Revocation, &event("delete")).await.unwrap();
        assert_eq!(replica.count("acme", "delete"), 1);
        sender.queue("acme", Class::Read, &event("get")).attempted().await;
        assert_eq!((replica.count("acme", "get"), began.elapsed()), (1, Duration::ZERO));
    }

    #[tokio::test(start_paused = true)]
    async fn a_replica_that_hangs_delays_a_revocation_by_a_second_until_it_has_failed() {
        let (_replica, sender) = start(0);
        for seconds in [MAX_WAIT.as_secs(), 0] {
            let began = tokio::time::Instant::now();
            sender.announce("acme", Effect::Revocation, &event("delete")).await.unwrap();
            assert_eq!(began.elapsed().as_secs(), seconds);
            sender.close(TIMEOUT).await;
        }
    }

    #[tokio::test]
    async fn an_older_replica_stops_no_change_and_leaves_a_gap() {
        let (replica, sender) = start(403);
        sender.store("acme", &event("create")).await.unwrap();
        sender.queue("acme", Class::Read, &event("get"));
        sender.close(TIMEOUT).await;
        replica.status.store(204, Ordering::Relaxed);
        sender.queue("acme", Class::Read, &event("get"));
        sender.close(TIMEOUT).await;
        assert_eq!((replica.count("acme", "get"), replica.sum(annotation::LOST)), (1, 2));
    }
}
