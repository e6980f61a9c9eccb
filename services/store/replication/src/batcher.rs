//! Gathers concurrent requests into batches, one batch in flight at a time.
//!
//! A log entry or a ReadIndex round costs system calls and thread wake-ups on every replica, far more than any request in it. Sending whenever
//! the previous batch is done does not share that cost well: consensus outruns a busy API server, so most batches would hold a few requests.
//!
//! ```text
//! idle --first request--> in flight --done--> lingering --enough requests, or the time is up--> in flight
//!                                       '--> idle, if the request was alone
//! ```
//!
//! The requests of a finished batch and those that arrived meanwhile show how many clients are active. The next batch lingers until that many
//! requests wait again, for a short time at most. A single client therefore never waits. Senders wake the batcher once per batch.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep_until};

/// How long a batch lingers for each request that it expects: about the time between two writes of busy controllers.
const LINGER_PER_REQUEST: Duration = Duration::from_millis(1);

/// After a pause this long, earlier batches say nothing about the number of active clients.
const FORGET_AFTER: Duration = Duration::from_millis(20);

/// A batch that is in flight for this long no longer holds back the next. The time then goes to a slow disk or link, not to the CPU.
const OVERLAP_AFTER: Duration = Duration::from_millis(10);

/// The limits of one batcher.
#[derive(Clone, Copy, Debug)]
pub struct Policy {
    /// Requests that wait at most.
    pub capacity: usize,
    /// A batch with this many requests is full. A full batch does not linger or wait for the previous one.
    pub batch_requests: usize,
    /// The same in bytes. A larger request is a batch of its own.
    pub batch_bytes: usize,
    /// Batches in flight at most.
    pub in_flight: usize,
    /// The longest that a batch lingers. Timers round up to the next millisecond.
    pub linger: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PushError {
    Full,
    Closed,
}

/// The sending end. Dropping it closes the queue.
pub struct Queue<T>(Arc<Shared<T>>);

/// The receiving end. Dropping it closes the queue and drops the waiting requests.
pub struct Batcher<T>(Arc<Shared<T>>);

struct Shared<T> {
    policy: Policy,
    state: Mutex<State<T>>,
}

struct State<T> {
    /// Each request with its size.
    waiting: VecDeque<(T, usize)>,
    bytes: usize,
    /// The batcher sleeps until this many requests wait.
    expected: usize,
    waker: Option<Waker>,
    closed: bool,
}

pub fn channel<T>(policy: Policy) -> (Queue<T>, Batcher<T>) {
    let state = State { waiting: VecDeque::new(), bytes: 0, expected: 1, waker: None, closed: false };
    let shared = Arc::new(Shared { policy, state: Mutex::new(state) });
    (Queue(Arc::clone(&shared)), Batcher(shared))
}

impl<T> Queue<T> {
    /// Queues a request of `bytes` bytes.
    pub fn push(&self, request: T, bytes: usize) -> Result<(), PushError> {
        let mut state = self.0.state.lock();
        if state.closed {
            return Err(PushError::Closed);
        }
        if state.waiting.len() >= self.0.policy.capacity {
            return Err(PushError::Full);
        }
        state.waiting.push_back((request, bytes));
        state.bytes += bytes;
        let waker = if state.is_ready(&self.0.policy) { state.waker.take() } else { None };
        drop(state);
        waker.into_iter().for_each(Waker::wake);
        Ok(())
    }

    /// Refuses further requests. Those that wait are still sent.
    pub fn close(&self) {
        let mut state = self.0.state.lock();
        state.closed = true;
        let waker = state.waker.take();
        drop(state);
        waker.into_iter().for_each(Waker::wake);
    }
}

impl<T> Drop for Queue<T> {
    fn drop(&mut self) {
        self.close();
    }
}

impl<T> Batcher<T> {
    /// Calls `send` with each batch, in order. Returns when the queue is closed and all batches are done.
    pub async fn run<F: Future<Output = ()>>(self, mut send: impl FnMut(Vec<T>) -> F) {
        let policy = self.0.policy;
        let mut in_flight = FuturesUnordered::new();
        let (mut clients, mut expected, mut deadline) = (1, 1, Instant::now());
        loop {
            let has_room = in_flight.len() < policy.in_flight;
            tokio::select! {
                biased;
                Some(answered) = in_flight.next(), if !in_flight.is_empty() => {
                    if in_flight.is_empty() {
                        clients = estimate_clients(clients, answered + self.0.state.lock().waiting.len());
                        expected = clients;
                        deadline = Instant::now() + policy.linger_for(expected);
                    }
                }
                batch = poll_fn(|cx| self.poll_batch(cx, expected)), if has_room => {
                    let requests = batch.len();
                    if requests == 0 {
                        break;
                    }
                    let now = Instant::now();
                    if now > deadline + FORGET_AFTER {
                        clients = 1;
                    }
                    in_flight.push(send(batch).map(move |()| requests));
                    (expected, deadline) = (usize::MAX, now + OVERLAP_AFTER);
                }
                () = sleep_until(deadline), if has_room && expected > 1 => expected = 1,
            }
        }
        in_flight.count().await;
    }

    /// Takes a batch once `expected` requests wait. An empty batch means that the queue is closed.
    fn poll_batch(&self, cx: &Context<'_>, expected: usize) -> Poll<Vec<T>> {
        let mut state = self.0.state.lock();
        state.expected = expected;
        if state.is_ready(&self.0.policy) {
            return Poll::Ready(state.take(&self.0.policy));
        }
        state.waker = Some(cx.waker().clone());
        Poll::Pending
    }
}

impl<T> Drop for Batcher<T> {
    fn drop(&mut self) {
        let mut state = self.0.state.lock();
        state.closed = true;
        let waiting = std::mem::take(&mut state.waiting);
        drop(state);
        drop(waiting);
    }
}

/// The number of active clients, given the previous estimate and the requests seen now. Requests arrive in bursts, so the estimate rises at once and
/// falls gradually. It falls faster for a single request, which gains nothing from lingering.
fn estimate_clients(previous: usize, seen: usize) -> usize {
    seen.max(if seen == 1 { previous / 4 } else { previous * 7 / 8 })
}

impl Policy {
    fn linger_for(&self, requests: usize) -> Duration {
        self.linger.min(LINGER_PER_REQUEST.saturating_mul(u32::try_from(requests).unwrap_or(u32::MAX)))
    }
}

impl<T> State<T> {
    fn is_ready(&self, policy: &Policy) -> bool {
        self.closed || self.waiting.len() >= self.expected.min(policy.batch_requests) || self.bytes >= policy.batch_bytes
    }

    fn take(&mut self, policy: &Policy) -> Vec<T> {
        let (mut count, mut bytes) = (0, 0);
        for (_, size) in self.waiting.iter().take(policy.batch_requests) {
            if count > 0 && bytes + size > policy.batch_bytes {
                break;
            }
            count += 1;
            bytes += size;
        }
        self.bytes -= bytes;
        self.waker = None;
        let batch = self.waiting.drain(..count).map(|(request, _)| request).collect();
        if self.waiting.is_empty() {
            // An idle group keeps no buffer.
            self.waiting = VecDeque::new();
        }
        batch
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;
    use tokio::task::JoinHandle;
    use tokio::time::sleep;

    use super::*;

    const POLICY: Policy = Policy { capacity: 100, batch_requests: 50, batch_bytes: 1000, in_flight: 2, linger: Duration::from_millis(3) };
    const ROUND_TRIP: Duration = Duration::from_millis(2);

    /// Receives the size of its batch.
    type Request = oneshot::Sender<usize>;

    fn start(round_trip: Duration) -> (Queue<Request>, JoinHandle<()>) {
        let (queue, batcher) = channel(POLICY);
        let send = move |batch: Vec<Request>| async move {
            sleep(round_trip).await;
            let size = batch.len();
            batch.into_iter().for_each(|request| request.send(size).unwrap());
        };
        (queue, tokio::spawn(batcher.run(send)))
    }

    fn push(queue: &Queue<Request>, bytes: usize) -> oneshot::Receiver<usize> {
        let (request, response) = oneshot::channel();
        queue.push(request, bytes).unwrap();
        response
    }

    #[tokio::test(start_paused = true)]
    async fn a_single_client_never_lingers() {
        let (queue, _task) = start(ROUND_TRIP);
        let began = Instant::now();
        for _ in 0..10 {
            assert_eq!(push(&queue, 1).await, Ok(1));
        }
        assert_eq!(began.elapsed(), 10 * ROUND_TRIP);
    }

    #[tokio::test(start_paused = true)]
    async fn clients_that_start_apart_end_up_in_one_batch() {
        let (queue, _task) = start(ROUND_TRIP);
        let client = async |number: u64| {
            sleep(Duration::from_millis(number % 7)).await;
            let mut sizes = Vec::new();
            for _ in 0..10 {
                sizes.push(push(&queue, 1).await.unwrap());
                sleep(Duration::from_millis(1)).await;
            }
            sizes[5]
        };
        assert_eq!(futures::future::join_all((0..30).map(client)).await, [30; 30]);
    }

    #[tokio::test(start_paused = true)]
    async fn lingering_ends_when_the_expected_clients_stay_away() {
        let (queue, _task) = start(ROUND_TRIP);
        futures::future::join_all((0..40).map(|_| push(&queue, 1))).await;
        let began = Instant::now();
        assert_eq!(push(&queue, 1).await, Ok(1));
        assert_eq!(began.elapsed(), POLICY.linger + ROUND_TRIP);
    }

    #[tokio::test(start_paused = true)]
    async fn a_single_client_does_not_linger_for_an_earlier_crowd() {
        let (queue, _task) = start(ROUND_TRIP);
        futures::future::join_all((0..40).map(|_| push(&queue, 1))).await;
        sleep(2 * FORGET_AFTER).await;
        let began = Instant::now();
        for _ in 0..3 {
            assert_eq!(push(&queue, 1).await, Ok(1));
        }
        assert_eq!(began.elapsed(), 3 * ROUND_TRIP);
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_batch_holds_back_the_next_only_briefly() {
        let round_trip = Duration::from_secs(1);
        let (queue, _task) = start(round_trip);
        let began = Instant::now();
        let _first = push(&queue, 1);
        sleep(Duration::from_millis(1)).await;
        assert_eq!(push(&queue, 1).await, Ok(1));
        assert_eq!(began.elapsed(), OVERLAP_AFTER + round_trip);
    }

    #[tokio::test(start_paused = true)]
    async fn batches_stay_within_their_limits() {
        let (queue, _task) = start(ROUND_TRIP);
        let by_bytes = futures::future::try_join_all([600, 400, 1, 5000, 1].map(|bytes| push(&queue, bytes)));
        assert_eq!(by_bytes.await.unwrap(), [2, 2, 1, 1, 1]);
        let by_count: Vec<_> = (0..POLICY.capacity).map(|_| push(&queue, 1)).collect();
        assert_eq!(queue.push(oneshot::channel().0, 1), Err(PushError::Full));
        assert_eq!(futures::future::try_join_all(by_count).await.unwrap(), [POLICY.batch_requests; POLICY.capacity]);
    }

    #[tokio::test(start_paused = true)]
    async fn closing_finishes_the_waiting_requests_and_refuses_new_ones() {
        let (queue, task) = start(ROUND_TRIP);
        let response = push(&queue, 1);
        queue.close();
        assert_eq!(queue.push(oneshot::channel().0, 1), Err(PushError::Closed));
        task.await.unwrap();
        assert_eq!(response.await, Ok(1));
    }

    #[test]
    fn dropping_the_batcher_fails_the_waiting_requests() {
        let (queue, batcher) = channel(POLICY);
        let mut response = push(&queue, 1);
        drop(batcher);
        assert_eq!(response.try_recv(), Err(oneshot::error::TryRecvError::Closed));
        assert_eq!(queue.push(oneshot::channel().0, 1), Err(PushError::Closed));
    }
}
