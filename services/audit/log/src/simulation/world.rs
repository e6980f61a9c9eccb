//! Three replicas with real spools and sequencers, on disks, links and a bucket in memory that fail on demand.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep, timeout};
use wheelhouse_access::audit::annotation;
use wheelhouse_archive::Bucket;
use wheelhouse_base::{Clock, Timestamp};
use wheelhouse_runtime::Tasks;

use super::bucket::{FaultyBucket, PausedClock};
use crate::{Cause, Disk, Event, Keys, Lead, Leader, Limit, Link, Log, LogId, Loss, Missing, Query, Sequencer, Spool, SpoolParts, Stored, Timing};

pub const HOUR: Duration = Duration::from_secs(3600);

/// Each file with the length that is synced.
#[derive(Default)]
pub struct MemoryDisk {
    pub files: Mutex<BTreeMap<String, (Vec<u8>, usize)>>,
    pub is_full: AtomicBool,
}

/// What Raft and the network decide.
pub struct Control {
    pub leader: usize,
    pub term: u64,
    pub members: Vec<String>,
    pub founded_after: u64,
    /// The chance that a call goes to any replica, that it is lost, and that its reply is lost.
    pub link_failures: f64,
    /// The next replica whose term is confirmed then pauses for this long.
    pub pause: Duration,
    /// Every loss that a leader has described.
    pub losses: Vec<Loss>,
    /// Of the link. 0 is unlimited.
    pub bytes_per_second: u64,
    /// The length of every batch.
    pub sent: Vec<usize>,
    sequencers: BTreeMap<usize, Sequencer>,
    random: StdRng,
}

pub struct Replica {
    pub name: String,
    pub disk: Arc<MemoryDisk>,
    pub spool: Spool,
    pub tasks: Tasks,
}

pub struct World {
    pub clock: PausedClock,
    pub bucket: Arc<FaultyBucket>,
    pub log: Log,
    pub control: Arc<Mutex<Control>>,
    pub replicas: BTreeMap<usize, Replica>,
    pub keys: Arc<Mutex<Vec<[u8; 32]>>>,
    /// The replica and time of each event, by its ID.
    pub appended: Vec<(String, Timestamp)>,
    limit: u64,
    /// The number of the newest replica.
    pub joined: usize,
}

/// One replica's view of the others.
struct Peer {
    slot: usize,
    control: Arc<Mutex<Control>>,
}

impl World {
    pub async fn new(seed: u64, limit: u64) -> Self {
        let clock = PausedClock { began: Instant::now(), ahead: Duration::ZERO };
        let bucket = Arc::new(FaultyBucket::new(seed, clock));
        let keys = Arc::new(Mutex::new(vec![[1; 32]]));
        let log = Log::new(Bucket::new(bucket.clone()), LogId::account("a"), current(&keys));
        let (members, losses, sequencers, random) = (Vec::new(), Vec::new(), BTreeMap::new(), StdRng::seed_from_u64(seed));
        let control = Arc::new(Mutex::new(Control {
            leader: 0,
            term: 1,
            members,
            founded_after: 0,
            link_failures: 0.0,
            pause: Duration::ZERO,
            losses,
            bytes_per_second: 0,
            sent: Vec::new(),
            sequencers,
            random,
        }));
        let mut world = Self { clock, bucket, log, control, replicas: BTreeMap::new(), keys, appended: Vec::new(), limit, joined: 0 };
        for slot in 0..3 {
            world.replace(slot).await;
        }
        world
    }

    /// Like [`Self::replace_unnoticed`], and waits until the log has noted it.
    pub async fn replace(&mut self, slot: usize) {
        self.replace_unnoticed(slot).await;
        // The first upload may have asked for the members earlier.
        self.flush().await;
        self.flush().await;
    }

    /// Puts a new replica with an empty disk in a slot.
    pub async fn replace_unnoticed(&mut self, slot: usize) {
        self.joined += 1;
        self.start(slot, self.joined.to_string(), Arc::default()).await;
        self.control.lock().members = self.replicas.values().map(|replica| replica.name.clone()).collect();
    }

    /// Kills a replica's process and starts it again. A power cut also tears what is not synced.
    pub async fn kill(&mut self, slot: usize, cuts_power: bool) {
        let (name, disk) = (self.replicas[&slot].name.clone(), Arc::clone(&self.replicas[&slot].disk));
        if cuts_power {
            let mut control = self.control.lock();
            for (bytes, synced) in disk.files.lock().values_mut() {
                let intact = control.random.random_range(*synced..=bytes.len());
                bytes.truncate(control.random.random_range(intact..=bytes.len()));
                bytes[intact..].fill(0);
                *synced = bytes.len();
            }
        }
        self.start(slot, name, disk).await;
    }

    pub fn elect(&self, slot: usize) {
        let mut control = self.control.lock();
        control.leader = slot;
        control.term += 1;
    }

    pub fn sequencer(&self) -> Sequencer {
        let control = self.control.lock();
        control.sequencers[&control.leader].clone()
    }

    pub async fn flush(&self) {
        timeout(24 * HOUR, async { while self.sequencer().flush().await.is_err() {} }).await.unwrap();
    }

    /// Appends events as requests would. Returns the IDs of those that the spool accepted.
    pub async fn append(&mut self, slot: usize, count: usize) -> Vec<usize> {
        let (replica, mut accepted) = (&self.replicas[&slot], Vec::new());
        for _ in 0..count {
            replica.spool.ready().await;
            let (id, now) = (self.appended.len(), self.clock.now());
            self.appended.push((replica.name.clone(), now));
            accepted.extend(replica.spool.append(now, &event(id, now).line).is_ok().then_some(id));
        }
        accepted
    }

    pub async fn drain(&self, slot: usize) {
        let spool = &self.replicas[&slot].spool;
        assert!(timeout(24 * HOUR, spool.drained()).await.is_ok(), "{:?}", spool.status());
    }

    /// Appends an event on each replica, and waits until it is stored.
    pub async fn use_all(&mut self) {
        for slot in 0..3 {
            self.append(slot, 1).await;
            self.drain(slot).await;
        }
    }

    /// The whole log, in small pages.
    pub async fn read(&self) -> (Vec<Stored>, Vec<Missing>) {
        let (mut reader, mut after) = (self.log.reader(), 0);
        let (mut events, mut missing) = (Vec::new(), Vec::new());
        loop {
            let page = reader.page(&Query::default(), after, limit(50)).await.unwrap();
            events.extend(page.events);
            missing.extend(page.missing);
            if page.at_end {
                return (events, missing);
            }
            assert!(page.after > after);
            after = page.after;
        }
    }

    pub fn causes(&self) -> Vec<Cause> {
        self.control.lock().losses.iter().map(|loss| loss.cause).collect()
    }

    async fn start(&mut self, slot: usize, name: String, disk: Arc<MemoryDisk>) {
        // The last handle of a group of tasks aborts them.
        self.replicas.remove(&slot);
        self.control.lock().sequencers.remove(&slot);
        let (tasks, timing) = (Tasks::new("replica"), Timing::default());
        let (peer, clock) = (Arc::new(Peer { slot, control: Arc::clone(&self.control) }), Arc::new(self.clock));
        let sequencer = Sequencer::new(self.log.clone(), peer.clone(), clock.clone(), timing, tasks.clone());
        self.control.lock().sequencers.insert(slot, sequencer);
        let (log, replica, keys) = (self.log.id().clone(), name.clone(), current(&self.keys));
        let parts = SpoolParts { disk: disk.clone(), log, replica, keys, limit: self.limit, link: peer, clock, timing, tasks: tasks.clone() };
        let spool = Spool::open(parts).await.unwrap();
        self.replicas.insert(slot, Replica { name, disk, spool, tasks });
    }
}

pub fn event(id: usize, time: Timestamp) -> Event {
    Event { time, line: json!({"id": id, "verb": "get", "user": {"username": format!("user-{}", id % 100)}}).to_string().into_bytes() }
}

pub fn limit(events: usize) -> Limit {
    Limit { events, bytes: usize::MAX }
}

pub fn parse(event: &Stored) -> Value {
    serde_json::from_slice(&event.line).unwrap()
}

/// Of the events that are not gaps.
pub fn ids(events: &[Stored]) -> Vec<usize> {
    events.iter().filter_map(|event| parse(event)["id"].as_u64()).map(|id| id as usize).collect()
}

fn current(keys: &Arc<Mutex<Vec<[u8; 32]>>>) -> Keys {
    let keys = Arc::clone(keys);
    Arc::new(move || keys.lock().clone())
}

impl Peer {
    async fn travel(&self) -> Result<(), String> {
        sleep(Duration::from_millis(2)).await;
        if self.control.lock().fails() { Err("lost".to_owned()) } else { Ok(()) }
    }
}

impl Control {
    fn fails(&mut self) -> bool {
        self.random.random_bool(self.link_failures)
    }
}

#[async_trait]
impl Link for Peer {
    async fn send(&self, batch: Bytes) -> Result<Bytes, String> {
        self.control.lock().sent.push(batch.len());
        let rate = self.control.lock().bytes_per_second;
        if let Some(millis) = (1000 * batch.len() as u64).checked_div(rate) {
            sleep(Duration::from_millis(millis)).await;
        }
        self.travel().await?;
        let reply = {
            let mut control = self.control.lock();
            let slot = if control.fails() { control.random.random_range(0..3) } else { control.leader };
            control.sequencers[&slot].receive(batch).unwrap()
        };
        self.travel().await.map(|()| reply)
    }
}

#[async_trait]
impl Leader for Peer {
    async fn confirm(&self) -> Option<Lead> {
        let (lead, pause) = {
            let mut control = self.control.lock();
            let lead = (control.leader == self.slot).then(|| Lead { term: control.term, replicas: control.members.clone() });
            (lead, std::mem::take(&mut control.pause))
        };
        sleep(pause + Duration::from_millis(2)).await;
        lead
    }

    fn founded_after(&self) -> u64 {
        self.control.lock().founded_after
    }

    async fn describe(&self, loss: &Loss) -> Vec<Event> {
        self.control.lock().losses.push(loss.clone());
        let cause = format!("{:?}", loss.cause);
        let gap =
            json!({"cause": cause, "replica": loss.replica, "since": loss.since, "until": loss.until, "annotations": {(annotation::GAP): "true"}});
        vec![Event { time: loss.until, line: gap.to_string().into_bytes() }]
    }

    fn stored(&self, _: u64, _: &[Loss]) {}
}

impl MemoryDisk {
    async fn with_file<T>(&self, name: &str, work: impl FnOnce(&mut Vec<u8>, &mut usize) -> T) -> io::Result<T> {
        sleep(Duration::from_millis(1)).await;
        let mut files = self.files.lock();
        let (bytes, synced) = files.get_mut(name).ok_or(ErrorKind::NotFound)?;
        Ok(work(bytes, synced))
    }
}

#[async_trait]
impl Disk for MemoryDisk {
    async fn list(&self) -> io::Result<Vec<(String, u64)>> {
        Ok(self.files.lock().iter().map(|(name, (bytes, _))| (name.clone(), bytes.len() as u64)).collect())
    }

    async fn create(&self, name: &str) -> io::Result<()> {
        sleep(Duration::from_millis(1)).await;
        self.files.lock().insert(name.to_owned(), (Vec::new(), 0));
        Ok(())
    }

    /// A full disk takes half.
    async fn write(&self, name: &str, offset: u64, new: Bytes) -> io::Result<()> {
        let is_full = self.is_full.load(Ordering::Relaxed);
        let write = |bytes: &mut Vec<u8>, _: &mut usize| {
            bytes.truncate(offset as usize);
            bytes.extend_from_slice(&new[..if is_full { new.len() / 2 } else { new.len() }]);
        };
        self.with_file(name, write).await?;
        if is_full { Err(ErrorKind::StorageFull.into()) } else { Ok(()) }
    }

    async fn sync(&self, name: &str) -> io::Result<()> {
        self.with_file(name, |bytes, synced| *synced = bytes.len()).await
    }

    async fn read(&self, name: &str, offset: u64, length: u64) -> io::Result<Bytes> {
        self.with_file(name, |bytes, _| bytes.iter().skip(offset as usize).take(length as usize).copied().collect::<Bytes>()).await
    }

    async fn remove(&self, name: &str) -> io::Result<()> {
        sleep(Duration::from_millis(1)).await;
        self.files.lock().remove(name);
        Ok(())
    }
}
