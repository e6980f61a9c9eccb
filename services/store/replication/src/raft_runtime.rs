//! The runtime that Raft runs on: tokio, with randomness that a simulation can fix.
//!
//! Raft draws its election timeouts from the runtime. In a simulation they come from the seed that [`seed`] set on the thread, so that one
//! seed gives one run.

use std::cell::Cell;
use std::convert::Infallible;
use std::time::Duration;

use openraft::{AsyncRuntime, Instant as _, OptionalSend, TokioRuntime};
use wheelhouse_heap::{Account, Charged};
use wheelhouse_runtime::ticks;

use crate::timing::TICK_SLACK;

type Instant = <TokioRuntime as AsyncRuntime>::Instant;

thread_local! {
    static SEED: Cell<Option<u64>> = const { Cell::new(None) };
}

/// Fixes this thread's randomness. For simulations, which run on one thread.
pub fn seed(seed: u64) {
    SEED.set(Some(seed));
}

/// Polls `work` in the caller's task, but makes the tasks that it spawns run on `runtime`.
pub async fn spawning_on<F: Future>(runtime: &tokio::runtime::Handle, work: F) -> F::Output {
    let mut work = std::pin::pin!(work);
    std::future::poll_fn(|cx| crate::blocking::enter(runtime, || work.as_mut().poll(cx))).await
}

#[derive(Debug)]
pub struct Runtime(TokioRuntime);

impl AsyncRuntime for Runtime {
    type JoinError = <TokioRuntime as AsyncRuntime>::JoinError;
    type JoinHandle<T: OptionalSend + 'static> = <TokioRuntime as AsyncRuntime>::JoinHandle<T>;
    type Sleep = <TokioRuntime as AsyncRuntime>::Sleep;
    type Instant = Instant;
    type TimeoutError = <TokioRuntime as AsyncRuntime>::TimeoutError;
    type Timeout<R, T: Future<Output = R> + OptionalSend> = <TokioRuntime as AsyncRuntime>::Timeout<R, T>;
    type ThreadLocalRng = Random;
    type Mpsc = <TokioRuntime as AsyncRuntime>::Mpsc;
    type Watch = <TokioRuntime as AsyncRuntime>::Watch;
    type Oneshot = <TokioRuntime as AsyncRuntime>::Oneshot;
    type Mutex<T: OptionalSend + 'static> = <TokioRuntime as AsyncRuntime>::Mutex<T>;

    fn spawn<T>(future: T) -> Self::JoinHandle<T::Output>
    where
        T: Future + OptionalSend + 'static,
        T::Output: OptionalSend + 'static,
    {
        TokioRuntime::spawn(Charged::new(Account::current(), Box::pin(future)))
    }

    fn sleep(duration: Duration) -> Self::Sleep {
        TokioRuntime::sleep(duration)
    }

    fn sleep_until(deadline: Self::Instant) -> Self::Sleep {
        TokioRuntime::sleep_until(deadline)
    }

    fn timeout<R, F: Future<Output = R> + OptionalSend>(duration: Duration, future: F) -> Self::Timeout<R, F> {
        TokioRuntime::timeout(duration, future)
    }

    fn timeout_at<R, F: Future<Output = R> + OptionalSend>(deadline: Self::Instant, future: F) -> Self::Timeout<R, F> {
        // Raft waits here for its next heartbeat and its election timeout. Heartbeats that leave together share a packet.
        let (now, wait) = (tokio::time::Instant::now(), deadline.saturating_duration_since(Instant::now()));
        TokioRuntime::timeout_at(deadline + slack(wait, ticks::round_up(now + wait, TICK_SLACK) - now), future)
    }

    fn is_panic(error: &Self::JoinError) -> bool {
        TokioRuntime::is_panic(error)
    }

    fn thread_rng() -> Random {
        match SEED.get() {
            None => Random::Thread(rand::rng()),
            Some(seed) => {
                // Each use starts a stream of its own, as a thread's generator never gives the same twice.
                SEED.set(Some(step(seed)));
                Random::Seeded(step(seed ^ 0x5851_f42d_4c95_7f2d))
            }
        }
    }

    fn new(threads: usize) -> Self {
        Self(TokioRuntime::new(threads))
    }

    fn block_on<F, T>(&mut self, future: F) -> T
    where
        F: Future<Output = T>,
    {
        self.0.block_on(future)
    }
}

/// How much longer a timer waits to fire with the tick after it. A near deadline stays exact.
fn slack(wait: Duration, until_tick: Duration) -> Duration {
    if wait < TICK_SLACK / 2 { Duration::ZERO } else { until_tick - wait }
}

/// The thread's generator, or a seeded one.
pub enum Random {
    Thread(rand::rngs::ThreadRng),
    Seeded(u64),
}

/// splitmix64's state after one step.
fn step(state: u64) -> u64 {
    state.wrapping_add(0x9e37_79b9_7f4a_7c15)
}

fn mix(state: u64) -> u64 {
    let z = (state ^ (state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}

impl rand::TryRng for Random {
    type Error = Infallible;

    fn try_next_u32(&mut self) -> Result<u32, Infallible> {
        self.try_next_u64().map(|value| (value >> 32) as u32)
    }

    fn try_next_u64(&mut self) -> Result<u64, Infallible> {
        match self {
            Self::Thread(rng) => rng.try_next_u64(),
            Self::Seeded(state) => {
                *state = step(*state);
                Ok(mix(*state))
            }
        }
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), Infallible> {
        for chunk in bytes.chunks_mut(8) {
            let value = self.try_next_u64()?.to_le_bytes();
            chunk.copy_from_slice(&value[..chunk.len()]);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn far_deadlines_wait_for_the_tick_and_near_ones_stay_exact() {
        let millis = Duration::from_millis;
        let slacks = [(0, 40), (24, 40), (25, 40), (41, 90), (90, 90)].map(|(wait, tick)| slack(millis(wait), millis(tick)));
        assert_eq!(slacks, [0, 0, 15, 49, 0].map(millis));
    }
}
