//! A bucket in memory that refuses, delays, loses answers and lists late, on tokio's paused clock.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::time::Instant;
use wheelhouse_archive::{ArchiveError, Listed, Objects};
use wheelhouse_base::{Clock, Timestamp};

/// The time of day that follows tokio's clock.
#[derive(Clone, Copy)]
pub struct PausedClock {
    pub began: Instant,
    pub ahead: Duration,
}

impl Clock for PausedClock {
    fn now(&self) -> Timestamp {
        Timestamp::from_secs(1_800_000_000).plus(self.began.elapsed() + self.ahead)
    }
}

#[derive(Clone, Copy, Default)]
pub struct Faults {
    /// The chance that a request is refused, and again the chance that its answer is lost.
    pub failures: f64,
    pub max_delay: Duration,
    pub listing_lag: Duration,
}

pub struct FaultyBucket {
    pub objects: Mutex<BTreeMap<String, (Bytes, Timestamp)>>,
    pub faults: Mutex<Faults>,
    /// The names of all puts.
    pub puts: Mutex<Vec<String>>,
    /// It refuses to replace an object.
    pub is_locked: AtomicBool,
    random: Mutex<StdRng>,
    clock: PausedClock,
}

impl FaultyBucket {
    pub fn new(seed: u64, clock: PausedClock) -> Self {
        Self {
            objects: Mutex::default(),
            faults: Mutex::default(),
            puts: Mutex::default(),
            is_locked: false.into(),
            random: Mutex::new(StdRng::seed_from_u64(seed)),
            clock,
        }
    }

    pub fn names(&self, part: &str) -> Vec<String> {
        self.objects.lock().keys().filter(|name| name.contains(part)).cloned().collect()
    }

    async fn request<T>(&self, carry_out: impl FnOnce() -> T) -> Result<T, ArchiveError> {
        let faults = *self.faults.lock();
        let travel = || async {
            let (delay, fails) = {
                let mut random = self.random.lock();
                (faults.max_delay.mul_f64(random.random()), random.random_bool(faults.failures))
            };
            if !delay.is_zero() {
                tokio::time::sleep(delay).await;
            }
            if fails { Err(ArchiveError::Bucket("503 Slow Down".into())) } else { Ok(()) }
        };
        travel().await?;
        let answer = carry_out();
        travel().await.map(|()| answer)
    }
}

#[async_trait]
impl Objects for FaultyBucket {
    async fn put(&self, name: &str, body: Bytes) -> Result<(), ArchiveError> {
        self.puts.lock().push(name.to_owned());
        if self.is_locked.load(Ordering::Relaxed) && self.objects.lock().contains_key(name) {
            return Err(ArchiveError::Bucket("403 Forbidden".into()));
        }
        self.request(|| drop(self.objects.lock().insert(name.to_owned(), (body, self.clock.now())))).await
    }

    async fn create(&self, name: &str, body: Bytes) -> Result<bool, ArchiveError> {
        let create = || {
            let mut objects = self.objects.lock();
            !objects.contains_key(name) && objects.insert(name.to_owned(), (body, self.clock.now())).is_none()
        };
        self.request(create).await
    }

    async fn get(&self, name: &str) -> Result<Option<Bytes>, ArchiveError> {
        self.request(|| self.objects.lock().get(name).map(|(body, _)| body.clone())).await
    }

    async fn list(&self, folder: &str) -> Result<Vec<Listed>, ArchiveError> {
        let list = || {
            let (objects, lag, prefix) = (self.objects.lock(), self.faults.lock().listing_lag, format!("{folder}/"));
            let visible = objects.iter().filter(|(name, (_, written))| name.starts_with(&prefix) && self.clock.now().since(*written) >= lag);
            visible.map(|(name, (body, written))| Listed { name: name.clone(), bytes: body.len() as u64, written: *written }).collect()
        };
        self.request(list).await
    }

    async fn delete(&self, name: &str) -> Result<(), ArchiveError> {
        self.request(|| drop(self.objects.lock().remove(name))).await
    }
}
