//! The driver against a log and receivers in memory, on paused time.

use tokio::time::Instant;
use wheelhouse_access::audit::Entry;
use wheelhouse_kinds::fleet::destinations::Topic;

use super::*;
use crate::event::tests::{NOON, source};
use crate::event::{DESTINATION, Event};
use crate::sink::{Failure, Sink};

#[derive(Clone, Copy, Default)]
enum Mood {
    #[default]
    Accepts,
    Fails,
    Hangs,
    Rejects,
    AcceptsAtMost(usize),
    /// Takes this many events a second, and a request times out after ten.
    Slow(u64),
}

#[derive(Default)]
struct Facts {
    lines: Vec<Vec<u8>>,
    /// Retention has removed the events up to this one.
    expired: u64,
    is_unreadable: bool,
    positions: Option<Vec<u8>>,
    /// Reads and writes of the bucket.
    requests: usize,
    losses: Vec<Loss>,
    notifications: Vec<bool>,
    /// By a destination's name and generation, as `siem1`.
    moods: BTreeMap<String, Mood>,
    received: BTreeMap<String, Vec<u64>>,
    attempts: Vec<Vec<u64>>,
}

#[derive(Clone)]
struct World {
    started: Instant,
    facts: Arc<Mutex<Facts>>,
    destinations: watch::Sender<Arc<Destinations>>,
    leader: Arc<Mutex<std::sync::Weak<Delivery>>>,
}

impl Clock for World {
    fn now(&self) -> Timestamp {
        NOON.plus(self.started.elapsed())
    }
}

#[async_trait]
impl Reader for World {
    async fn page(&mut self, after: u64, _: Timestamp, _: usize) -> Result<Page, String> {
        let mut facts = self.facts.lock();
        facts.requests += 1;
        if facts.is_unreadable {
            return Err("the bucket is away".into());
        }
        let lines = (1..).zip(facts.lines.clone()).filter(|(sequence, _)| *sequence > after.max(facts.expired)).collect();
        Ok(Page { expired: (after < facts.expired).then_some((after + 1, facts.expired)), lines, after: facts.lines.len() as u64, is_last: true })
    }
}

#[async_trait]
impl Log for World {
    fn reader(&self) -> Box<dyn Reader> {
        Box::new(self.clone())
    }

    async fn load_positions(&self) -> Result<Option<Vec<u8>>, String> {
        Ok(self.facts.lock().positions.clone())
    }

    async fn save_positions(&self, positions: Vec<u8>) -> Result<(), String> {
        let mut facts = self.facts.lock();
        facts.requests += 1;
        facts.positions = Some(positions);
        Ok(())
    }

    async fn record(&self, loss: &Loss) -> Result<(), String> {
        self.facts.lock().losses.push(loss.clone());
        self.append(&Entry::gap("id", &loss.message, self.now()).annotated(DESTINATION, loss.destination.as_str()));
        Ok(())
    }

    async fn notify(&self, _: &str, is_firing: bool, _: &str) -> Result<(), String> {
        self.facts.lock().notifications.push(is_firing);
        Ok(())
    }

    fn outlet(&self, destination: &Destination) -> Result<Arc<Outlet>, String> {
        Ok(Arc::new(Outlet::new(Box::new(Receiver(self.clone(), format!("{}{}", destination.name, destination.generation))))))
    }
}

struct Receiver(World, String);

#[async_trait]
impl Sink for Receiver {
    async fn send(&self, _: &Source, events: &[Event]) -> Result<(), Failure> {
        let sequences: Vec<u64> = events.iter().map(|event| event.sequence).collect();
        self.0.facts.lock().attempts.push(sequences.clone());
        let mood = self.0.facts.lock().moods.get(&self.1).copied().unwrap_or_default();
        match mood {
            Mood::Fails => return Err(Failure::temporary("down")),
            Mood::Hangs => return std::future::pending().await,
            Mood::Rejects => return Err(Failure::Rejected { message: "bad".into(), events: events.len() as u64 }),
            Mood::AcceptsAtMost(most) if events.len() > most => return Err(Failure::TooLarge),
            Mood::Slow(rate) => {
                let seconds = events.len() as u64 / rate;
                pass(seconds.min(10)).await;
                if seconds >= 10 {
                    return Err(Failure::TimedOut { message: "no response".into() });
                }
            }
            Mood::Accepts | Mood::AcceptsAtMost(_) => {}
        }
        self.0.facts.lock().received.entry(self.1.clone()).or_default().extend(sequences);
        Ok(())
    }
}

impl World {
    fn new() -> Self {
        Self { started: Instant::now(), facts: Arc::default(), destinations: watch::Sender::default(), leader: Arc::default() }
    }

    /// Starts a leader, which ends when the set is dropped.
    fn lead(&self) -> (Arc<Delivery>, tokio::task::JoinSet<()>) {
        let delivery = Arc::new(Delivery::new(source(Some("shop")), Box::new(self.clone()), self.destinations.subscribe(), Arc::new(self.clone())));
        *self.leader.lock() = Arc::downgrade(&delivery);
        let (running, mut task) = (Arc::clone(&delivery), tokio::task::JoinSet::new());
        task.spawn(async move { running.run().await });
        (delivery, task)
    }

    fn append(&self, entry: &Entry) {
        self.facts.lock().lines.push(entry.to_line());
        if let Some(leader) = self.leader.lock().upgrade() {
            leader.wake();
        }
    }

    async fn events(&self, count: usize) {
        (0..count).for_each(|_| self.append(&Entry::gap("id", "any event", self.now())));
        pass(1).await;
    }

    fn add(&self, name: &str, generation: u32) {
        let (send, clusters) = (vec![Topic::Audit], vec!["*".to_owned()]);
        let new = Destination { name: name.into(), id: name.into(), generation, since: self.now(), send, clusters, ..Destination::default() };
        self.destinations.send_modify(|all| Arc::make_mut(all).spec.destinations.push(new));
    }

    async fn remove_first(&self) {
        self.destinations.send_modify(|all| Arc::make_mut(all).spec.destinations[0].removed = Some(self.now()));
        pass(1).await;
    }

    fn set(&self, receiver: &str, mood: Mood) {
        self.facts.lock().moods.insert(receiver.into(), mood);
    }

    fn received(&self, receiver: &str) -> Vec<u64> {
        self.facts.lock().received.get(receiver).cloned().unwrap_or_default()
    }

    fn losses(&self) -> Vec<String> {
        self.facts.lock().losses.iter().map(|loss| loss.message.clone()).collect()
    }

    /// A world with a leader and the destination `siem`.
    fn with_siem(mood: Mood) -> (Self, (Arc<Delivery>, tokio::task::JoinSet<()>)) {
        let world = Self::new();
        world.add("siem", 1);
        world.set("siem1", mood);
        let leader = world.lead();
        (world, leader)
    }
}

async fn pass(seconds: u64) {
    tokio::time::sleep(Duration::from_secs(seconds)).await;
}

#[tokio::test(start_paused = true)]
async fn a_new_destination_starts_at_its_creation_and_an_idle_log_makes_no_request() {
    let world = World::new();
    let _leader = world.lead();
    world.events(2).await;
    assert_eq!(world.facts.lock().requests, 0);
    world.add("siem", 1);
    pass(86_400).await;
    assert_eq!(world.facts.lock().requests, 1, "one read and no write");
    world.events(2).await;
    pass(86_400).await;
    assert_eq!((world.received("siem1"), world.facts.lock().requests), (vec![3, 4], 4));
}

#[tokio::test(start_paused = true)]
async fn an_event_of_a_replica_whose_clock_is_behind_is_delivered() {
    let (world, _leader) = World::with_siem(Mood::Accepts);
    world.append(&Entry::gap("id", "any event", world.now()));
    world.append(&Entry::gap("id", "dated before the destination", Timestamp::from_secs(1)));
    pass(1).await;
    assert_eq!(world.received("siem1"), [1, 2]);
}

#[tokio::test(start_paused = true)]
async fn short_leaderships_repeat_no_event() {
    let (world, first) = World::with_siem(Mood::Accepts);
    drop(first);
    for _ in 0..3 {
        let _leader = world.lead();
        world.events(1).await;
        pass(3).await;
    }
    assert_eq!(world.received("siem1"), [1, 2, 3]);
}

#[tokio::test(start_paused = true)]
async fn a_new_leader_of_an_idle_log_delivers_what_is_pending_and_resolves_the_notification() {
    let (world, (first, task)) = World::with_siem(Mood::Accepts);
    world.events(1).await;
    world.set("siem1", Mood::Fails);
    world.events(2).await;
    world.events(1).await;
    pass(3600).await;
    let attempts = world.facts.lock().attempts.clone();
    assert!(attempts.len() < 30 && attempts[1..].iter().all(|batch| *batch == [2, 3]), "retries back off and stay the same: {attempts:?}");
    first.until_attempted().await;
    let progress = first.progress().remove(0).2;
    assert_eq!((progress.error.as_deref(), progress.oldest.is_some(), first.behind()), (Some("down"), true, vec!["siem".to_owned()]));
    drop(task);
    world.set("siem1", Mood::Accepts);
    let (second, _task) = world.lead();
    second.until_delivered(Duration::from_secs(30)).await;
    assert_eq!((world.received("siem1"), world.facts.lock().notifications.clone()), (vec![1, 2, 3, 4], vec![true, false]));
}

#[tokio::test(start_paused = true)]
async fn a_wait_past_its_limit_outlasts_the_bucket_and_gives_up_only_a_destination_that_is_down() {
    let (world, (leader, _task)) = World::with_siem(Mood::Accepts);
    world.add("dead", 1);
    world.set("dead1", Mood::Fails);
    world.facts.lock().is_unreadable = true;
    world.events(2).await;
    let outage = async {
        pass(100).await;
        world.facts.lock().is_unreadable = false;
    };
    let waiting = async {
        leader.until_delivered(Duration::from_secs(30)).await;
        (leader.behind(), world.received("siem1"))
    };
    let (outcome, ()) = tokio::join!(tokio::time::timeout(Duration::from_secs(3600), waiting), outage);
    assert_eq!(outcome.unwrap(), (vec!["dead".to_owned()], vec![1, 2]));
}

#[tokio::test(start_paused = true)]
async fn the_notification_fires_after_two_minutes_whatever_the_back_off() {
    let (world, _leader) = World::with_siem(Mood::Accepts);
    world.events(1).await;
    world.set("siem1", Mood::Fails);
    let failed = Instant::now();
    world.events(1).await;
    for (seconds, expected) in [(119, vec![]), (121, vec![true])] {
        tokio::time::sleep_until(failed + Duration::from_secs(seconds)).await;
        assert_eq!(world.facts.lock().notifications, expected, "after {seconds} s");
    }
}

#[tokio::test(start_paused = true)]
async fn a_destination_that_hangs_holds_up_no_other() {
    let (world, _leader) = World::with_siem(Mood::Hangs);
    world.add("other", 1);
    world.events(1).await;
    world.events(1).await;
    assert_eq!(world.received("other1"), [1, 2]);
}

#[tokio::test(start_paused = true)]
async fn gaps_about_destinations_that_reject_everything_do_not_feed_themselves() {
    let (world, _leader) = World::with_siem(Mood::Rejects);
    world.add("other", 1);
    world.set("other1", Mood::Rejects);
    world.events(3).await;
    pass(3600).await;
    assert_eq!((world.losses().len(), world.facts.lock().lines.len()), (2, 5));
}

#[tokio::test(start_paused = true)]
async fn a_request_that_is_too_large_is_split() {
    let (world, _leader) = World::with_siem(Mood::AcceptsAtMost(2));
    world.events(9).await;
    assert_eq!((world.received("siem1"), world.losses().len()), ((1..=9).collect(), 0));
}

#[tokio::test(start_paused = true)]
async fn events_that_expire_undelivered_are_a_gap() {
    let (world, _leader) = World::with_siem(Mood::Fails);
    world.events(3).await;
    world.facts.lock().expired = 2;
    world.set("siem1", Mood::Accepts);
    pass(60).await;
    assert_eq!(world.losses(), ["destination siem: events 1 to 2 left the log before they were delivered"]);
    assert_eq!(world.received("siem1"), [3, 4]);
}

#[tokio::test(start_paused = true)]
async fn a_removed_destination_receives_what_came_before_for_an_hour() {
    for (down_for, received, losses) in [(3000, vec![1, 2], 0), (4000, vec![], 1)] {
        let (world, (leader, _task)) = World::with_siem(Mood::Fails);
        world.events(2).await;
        world.remove_first().await;
        world.events(1).await;
        pass(down_for).await;
        world.set("siem1", Mood::Accepts);
        pass(3600).await;
        world.events(1).await;
        assert_eq!((world.received("siem1"), world.losses().len(), leader.progress().len()), (received, losses, 0));
    }
}

#[tokio::test(start_paused = true)]
async fn a_mended_destination_receives_the_backlog() {
    let (world, _leader) = World::with_siem(Mood::Accepts);
    world.events(1).await;
    world.set("siem1", Mood::Fails);
    world.events(1).await;
    world.add("siem", 2);
    world.remove_first().await;
    world.events(1).await;
    pass(7200).await;
    assert_eq!((world.received("siem2"), world.losses().len()), (vec![2, 3], 0));
}

#[tokio::test(start_paused = true)]
async fn the_last_events_of_a_deleted_account_are_delivered_for_an_hour() {
    let (world, _leader) = World::with_siem(Mood::Accepts);
    world.events(1).await;
    world.destinations.send_replace(Arc::default());
    world.events(1).await;
    pass(3600).await;
    world.events(1).await;
    assert_eq!(world.received("siem1"), [1, 2]);
}

#[tokio::test(start_paused = true)]
async fn batches_shrink_for_a_slow_receiver_and_grow_when_it_is_quick_again() {
    let (world, _leader) = World::with_siem(Mood::Slow(10));
    world.events(1000).await;
    pass(200).await;
    assert_eq!((world.received("siem1"), world.losses()), (Vec::from_iter(1..=1000), Vec::new()));
    assert!(world.facts.lock().notifications.is_empty());

    world.set("siem1", Mood::Accepts);
    world.events(2000).await;
    assert_eq!(world.received("siem1").len(), 3000);
    assert!(world.facts.lock().attempts.iter().any(|batch| batch[0] > 1000 && batch.len() > 400));
}
