//! Which hosts live: one failure detector per pair of hosts, as a pure machine over the time and what arrives.
//!
//! ```text
//! beat = incarnation | the receiver's incarnation, if it was heard of late | newest loss seen of the receiver | losses (number, replica) ...
//!      | hosts that the sender should reach and does not
//! ```
//!
//! Every host sends a beat to each host that it shares a group with. A link is *up* while both directions work: the other host is heard, and says
//! that it hears this process. So a cut in one direction ends the link for both, and neither waits for answers that cannot come.
//!
//! A host that is silent for [`LATE`] while its kernel acknowledges our beats is only *late*: its process is starved or paused, and elections would
//! add to the load. Its link stays up for [`SILENCE`] to [`MAX_SILENCE`], depending on how irregular its beats were. [`Why`] lists the reasons for
//! which a link goes down.
//!
//! A replica that ends on a living host is a *loss*. Losses are numbered and repeated in every beat until the receiver has said that it saw them, so
//! a lost beat loses nothing. They matter only to links that are up: a host that was down takes every group of the other one as lost anyway.
//!
//! Beats also tell whom their sender does not reach, mostly nobody: so a leader knows whether somebody else is better placed (`hand_over`).
//!
//! What this detector says is never needed for safety, only for speed and for rest: elections begin sooner by it, and parked groups (`parking`) rely
//! on it to be woken.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use bytes::Bytes;
use tokio::time::Instant;
use wheelhouse_base::{HostName, ReplicaId};
use wheelhouse_rocks::GroupId;
use wheelhouse_rocks::codec::{DecodeError, Reader, Writer};

use crate::advert::Advert;

/// Between two beats. Five small messages a second between two hosts, however many groups they share.
pub const BEAT: Duration = Duration::from_millis(200);

/// A host that is silent for so long is late, or down if its kernel is silent too: four beats lost and some delay.
const LATE: Duration = Duration::from_secs(1);

/// A late host is down after `GAP_FACTOR` times the longest recent gap between its beats, within these limits.
pub const SILENCE: Duration = Duration::from_secs(2);
pub const MAX_SILENCE: Duration = Duration::from_secs(5);
const GAP_FACTOR: u32 = 4;

/// This process has stalled if it sent no beat for so long: three intervals.
const STALL: Duration = Duration::from_millis(600);

/// How long a stall of this process, or a gap between another host's beats, counts as recent.
pub const STALL_MEMORY: Duration = Duration::from_secs(30);

/// Losses in one beat at most; more follow in the next ones.
const LOSSES_PER_BEAT: usize = 512;

/// How long a loss is remembered, for promises of the lost replica that are still on their way. Longer than any call takes.
const LOSS_MEMORY: Duration = Duration::from_secs(10);

/// Why a link went down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Why {
    /// Its process sends nothing.
    Silent,
    /// It is silent, and its kernel does not acknowledge beats.
    Unreachable,
    /// The other host lives and does not hear this one.
    Deaf,
    Restarted,
    /// Nobody listens at its address.
    Refused,
}

/// What has changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    Up {
        host: HostName,
    },
    /// Its beats are overdue, but the link stays up.
    Late {
        host: HostName,
    },
    Down {
        host: HostName,
        why: Why,
    },
    /// A replica ended on a host that lives.
    Lost {
        host: HostName,
        group: GroupId,
    },
}

/// One liveness message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Beat {
    incarnation: u64,
    /// The incarnation of the receiver, if the sender hears it.
    hears: Option<u64>,
    /// The newest loss that the sender has seen of the receiver.
    seen: u64,
    losses: Vec<(u64, GroupId)>,
    /// Hosts that share a group with the sender and that it has no link with.
    unreached: BTreeSet<HostName>,
}

impl Beat {
    pub fn write(&self, w: &mut Writer) {
        w.u64(self.incarnation);
        w.bool(self.hears.is_some());
        self.hears.into_iter().for_each(|incarnation| w.u64(incarnation));
        w.u64(self.seen);
        w.u64(self.losses.len() as u64);
        for (number, group) in &self.losses {
            w.u64(*number);
            w.bytes(group.cluster.as_str().as_bytes());
            w.u64(group.replica.0);
        }
        w.u64(self.unreached.len() as u64);
        self.unreached.iter().for_each(|host| w.bytes(host.as_str().as_bytes()));
    }

    pub fn read(bytes: Bytes) -> Result<Self, DecodeError> {
        let mut r = Reader::new(bytes);
        let incarnation = r.u64()?;
        let hears = if r.bool()? { Some(r.u64()?) } else { None };
        let seen = r.u64()?;
        let mut losses = Vec::new();
        for _ in 0..r.count()? {
            let number = r.u64()?;
            let cluster = std::str::from_utf8(&r.bytes()?).ok().and_then(|id| id.parse().ok());
            let cluster = cluster.ok_or(DecodeError::Invalid("invalid cluster ID in beat"))?;
            losses.push((number, GroupId::new(cluster, ReplicaId(r.u64()?))));
        }
        let mut unreached = BTreeSet::new();
        for _ in 0..r.count()? {
            let host = std::str::from_utf8(&r.bytes()?).ok().and_then(|name| name.parse().ok());
            unreached.insert(host.ok_or(DecodeError::Invalid("invalid host name in beat"))?);
        }
        r.finish()?;
        Ok(Self { incarnation, hears, seen, losses, unreached })
    }
}

/// One host's view of all others.
pub struct Detector {
    incarnation: u64,
    /// Hosts that share a group with this one.
    wanted: BTreeSet<HostName>,
    links: BTreeMap<HostName, Link>,
    /// Replicas that ended here and that some link may not have seen, oldest first.
    losses: VecDeque<(u64, GroupId)>,
    /// The newest loss.
    lost: u64,
    looked: Instant,
    /// When the last stall of this process ended.
    stalled: Option<Instant>,
}

#[derive(Default)]
struct Link {
    /// What is known of the other process since it was first heard.
    peer: Option<Peer>,
    up: bool,
    /// It has been up with a process of that host, and no other has taken its place.
    was_up: bool,
}

struct Peer {
    incarnation: u64,
    heard: Instant,
    /// The longest recent gap between its beats, and when it ended.
    longest_gap: (Duration, Instant),
    /// The end of the last gap between its beats that was as long as a [`STALL`].
    resumed: Option<Instant>,
    /// Reported late since its last beat.
    late: bool,
    /// Its kernel failed to acknowledge a beat since its own last beat.
    unacknowledged: bool,
    /// The newest loss seen of it.
    seen: u64,
    /// The newest loss that it has seen of this host.
    acknowledged: u64,
    recent: VecDeque<(Instant, GroupId)>,
    advert: Option<Advert>,
    /// Hosts that it does not reach.
    unreached: BTreeSet<HostName>,
}

impl Peer {
    fn new(incarnation: u64, acknowledged: u64, now: Instant) -> Self {
        Self {
            incarnation,
            heard: now,
            longest_gap: (Duration::ZERO, now),
            resumed: None,
            late: false,
            unacknowledged: false,
            seen: 0,
            acknowledged,
            recent: VecDeque::new(),
            advert: None,
            unreached: BTreeSet::new(),
        }
    }

    fn record_beat(&mut self, now: Instant) {
        let gap = now.saturating_duration_since(self.heard);
        let (longest, ended) = self.longest_gap;
        if gap >= longest || now >= ended + STALL_MEMORY {
            self.longest_gap = (gap, now);
        }
        if gap >= STALL {
            self.resumed = Some(now);
        }
        self.heard = now;
        self.late = false;
        self.unacknowledged = false;
    }

    fn silence_limit(&self) -> Duration {
        if self.unacknowledged { LATE } else { (self.longest_gap.0 * GAP_FACTOR).clamp(SILENCE, MAX_SILENCE) }
    }
}

impl Link {
    /// Marks a link that is up as late or down if its host has been silent for long enough.
    fn check_silence(&mut self, host: &HostName, now: Instant) -> Option<Verdict> {
        let peer = self.peer.as_mut().filter(|_| self.up)?;
        if now >= peer.heard + peer.silence_limit() {
            self.up = false;
            let why = if peer.unacknowledged { Why::Unreachable } else { Why::Silent };
            return Some(Verdict::Down { host: host.clone(), why });
        }
        (now >= peer.heard + LATE && !std::mem::replace(&mut peer.late, true)).then(|| Verdict::Late { host: host.clone() })
    }

    fn hears(&self, now: Instant) -> Option<&Peer> {
        self.peer.as_ref().filter(|peer| now < peer.heard + peer.silence_limit())
    }

    fn go_down(&mut self) -> bool {
        std::mem::take(&mut self.up)
    }
}

impl Detector {
    /// `incarnation` names this process; no other of this host had it.
    pub fn new(incarnation: u64, now: Instant) -> Self {
        let (wanted, links, losses) = (BTreeSet::new(), BTreeMap::new(), VecDeque::new());
        Self { incarnation, wanted, links, losses, lost: 0, looked: now, stalled: None }
    }

    /// Names the hosts that share a group with this one. Others are forgotten as soon as they are down.
    pub fn want(&mut self, hosts: BTreeSet<HostName>) {
        for host in &hosts {
            self.links.entry(host.clone()).or_default();
        }
        self.wanted = hosts;
        let wanted = &self.wanted;
        self.links.retain(|host, link| link.up || wanted.contains(host));
    }

    /// Who gets a beat now.
    pub fn hosts(&self) -> Vec<HostName> {
        self.links.keys().cloned().collect()
    }

    pub fn beat_for(&self, host: &HostName, now: Instant) -> Beat {
        let link = self.links.get(host);
        let peer = link.and_then(|link| link.peer.as_ref());
        let after = peer.map_or(self.lost, |peer| peer.acknowledged);
        Beat {
            incarnation: self.incarnation,
            hears: link.and_then(|link| link.hears(now)).map(|peer| peer.incarnation),
            seen: peer.map_or(0, |peer| peer.seen),
            losses: self.losses.iter().filter(|(number, _)| *number > after).take(LOSSES_PER_BEAT).cloned().collect(),
            unreached: self.wanted.iter().filter(|wanted| *wanted != host && self.alive(wanted).is_none()).cloned().collect(),
        }
    }

    /// A beat of `from` has arrived.
    pub fn heard(&mut self, now: Instant, from: &HostName, beat: Beat) -> Vec<Verdict> {
        let mut verdicts = Vec::new();
        let (mine, lost) = (self.incarnation, self.lost);
        // Beats that queued up during a stall of this process say that it was not heard. That is no fault of their sender or the link.
        let just_stalled = self.stalled_within(LATE, now);
        let link = self.links.entry(from.clone()).or_default();
        if link.peer.as_ref().is_some_and(|peer| peer.incarnation != beat.incarnation) {
            // Whatever was promised was promised by another process, also if this one came before anybody missed that.
            if link.go_down() {
                verdicts.push(Verdict::Down { host: from.clone(), why: Why::Restarted });
            }
            *link = Link::default();
        }
        let peer = link.peer.get_or_insert_with(|| Peer::new(beat.incarnation, lost, now));
        peer.record_beat(now);
        peer.unreached = beat.unreached;
        while peer.recent.front().is_some_and(|(at, _)| *at + LOSS_MEMORY <= now) {
            peer.recent.pop_front();
        }
        for (number, group) in beat.losses {
            if number > peer.seen {
                peer.seen = number;
                peer.recent.push_back((now, group.clone()));
                verdicts.push(Verdict::Lost { host: from.clone(), group });
            }
        }
        let hears_me = beat.hears == Some(mine);
        if hears_me {
            peer.acknowledged = peer.acknowledged.max(beat.seen);
        }
        match (link.up, hears_me) {
            (true, false) if !just_stalled => {
                link.up = false;
                verdicts.push(Verdict::Down { host: from.clone(), why: Why::Deaf });
            }
            (false, true) => {
                (link.up, link.was_up) = (true, true);
                verdicts.push(Verdict::Up { host: from.clone() });
            }
            _ => {}
        }
        self.forget_losses();
        verdicts
    }

    /// Called at every beat: who has fallen silent?
    pub fn look(&mut self, now: Instant) -> Vec<Verdict> {
        // If this process itself stood still, what arrived meanwhile was not read: the pause is nobody's silence.
        let late = now.saturating_duration_since(self.looked).saturating_sub(2 * BEAT);
        if now >= self.looked + STALL {
            self.stalled = Some(now);
        }
        self.looked = now;
        let mut verdicts = Vec::new();
        for (host, link) in &mut self.links {
            if let Some(peer) = &mut link.peer {
                peer.heard = (peer.heard + late).min(now);
            }
            verdicts.extend(link.check_silence(host, now));
        }
        let wanted = &self.wanted;
        self.links.retain(|host, link| link.hears(now).is_some() || wanted.contains(host));
        self.forget_losses();
        verdicts
    }

    /// Nobody listens at the host's address.
    pub fn refused(&mut self, host: &HostName) -> Vec<Verdict> {
        let Some(link) = self.links.get_mut(host) else { return Vec::new() };
        // Also if the link was not up yet: the process may already have led groups.
        if link.peer.take().is_none() {
            return Vec::new();
        }
        link.up = false;
        link.was_up = true;
        vec![Verdict::Down { host: host.clone(), why: Why::Refused }]
    }

    /// The host's kernel did not acknowledge a beat.
    pub fn unacknowledged(&mut self, now: Instant, host: &HostName) -> Vec<Verdict> {
        let Some(link) = self.links.get_mut(host) else { return Vec::new() };
        if let Some(peer) = &mut link.peer {
            peer.unacknowledged = true;
        }
        link.check_silence(host, now).into_iter().collect()
    }

    /// Whether a stall of this process ended less than `time` ago.
    pub fn stalled_within(&self, time: Duration, now: Instant) -> bool {
        now >= self.looked + STALL || self.stalled.is_some_and(|ended| now < ended + time)
    }

    /// The last time at which messages of `host` were held up, by a stall of this process or on the way. `now` while that lasts.
    pub fn last_interruption(&self, host: &HostName, now: Instant) -> Option<Instant> {
        match self.links.get(host).and_then(|link| link.peer.as_ref()) {
            Some(peer) if now < peer.heard.min(self.looked) + STALL => peer.resumed.max(self.stalled),
            _ => Some(now),
        }
    }

    /// Whether `host` is late or down.
    pub fn is_unresponsive(&self, host: &HostName) -> bool {
        self.is_down(host) || self.links.get(host).and_then(|link| link.peer.as_ref()).is_some_and(|peer| peer.late)
    }

    /// A replica has ended here while this host lives on.
    pub fn lose(&mut self, group: GroupId) {
        self.lost += 1;
        self.losses.push_back((self.lost, group));
        self.forget_losses();
    }

    pub fn incarnation(&self) -> u64 {
        self.incarnation
    }

    /// Keeps an advert for as long as its sender's process is known.
    pub fn record_advert(&mut self, from: &HostName, advert: Advert) {
        if let Some(peer) = self.links.get_mut(from).and_then(|link| link.peer.as_mut())
            && peer.incarnation == advert.incarnation
        {
            peer.advert = Some(advert);
        }
    }

    /// The advert of `host` while the link to it is up.
    pub fn advert(&self, host: &HostName) -> Option<Advert> {
        self.links.get(host).filter(|link| link.up)?.peer.as_ref()?.advert
    }

    /// The incarnation of `host` while the link to it is up.
    pub fn alive(&self, host: &HostName) -> Option<u64> {
        self.links.get(host).filter(|link| link.up).and_then(|link| link.peer.as_ref()).map(|peer| peer.incarnation)
    }

    /// The link to `host` was up and broke. A host that was never heard is not known to be down.
    pub fn is_down(&self, host: &HostName) -> bool {
        self.links.get(host).is_some_and(|link| link.was_up && !link.up)
    }

    /// Whether `other` reaches each of `hosts` that this one reaches, and one more.
    pub fn outreaches(&self, other: &HostName, hosts: &BTreeSet<HostName>) -> bool {
        let Some(peer) = self.links.get(other).filter(|link| link.up).and_then(|link| link.peer.as_ref()) else { return false };
        let (theirs, ours) = (|host: &&HostName| *host == other || !peer.unreached.contains(*host), |host: &&HostName| self.alive(host).is_some());
        hosts.iter().filter(ours).all(|host| theirs(&host)) && hosts.iter().any(|host| theirs(&host) && !ours(&host))
    }

    /// Whether `host` has lost the replica of late.
    pub fn has_lost(&self, host: &HostName, group: &GroupId) -> bool {
        let peer = self.links.get(host).and_then(|link| link.peer.as_ref());
        peer.is_some_and(|peer| peer.recent.iter().any(|(_, lost)| lost == group))
    }

    fn forget_losses(&mut self) {
        let up = self.links.values().filter(|link| link.up).filter_map(|link| link.peer.as_ref());
        let seen_by_all = up.map(|peer| peer.acknowledged).min().unwrap_or(self.lost);
        while self.losses.front().is_some_and(|(number, _)| *number <= seen_by_all) {
            self.losses.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use wheelhouse_base::ClusterId;

    use super::*;

    fn host(name: &str) -> HostName {
        name.parse().unwrap()
    }

    fn group(n: u64) -> GroupId {
        GroupId::new(ClusterId::from_random(n), ReplicaId(1))
    }

    /// Two hosts; a beat each way, unless that direction is cut.
    struct Pair {
        a: Detector,
        b: Detector,
        now: Instant,
    }

    impl Pair {
        fn new() -> Self {
            let now = Instant::now();
            let mut pair = Self { a: Detector::new(1, now), b: Detector::new(2, now), now };
            pair.a.want(BTreeSet::from([host("b")]));
            pair.b.want(BTreeSet::from([host("a")]));
            pair
        }

        /// What `a` and `b` conclude in one turn.
        fn turn(&mut self, to_b: bool, to_a: bool) -> (Vec<Verdict>, Vec<Verdict>) {
            self.now += BEAT;
            let now = self.now;
            let (mut at_a, mut at_b) = (self.a.look(now), self.b.look(now));
            let (from_a, from_b) = (through(&self.a.beat_for(&host("b"), now)), through(&self.b.beat_for(&host("a"), now)));
            if to_b {
                at_b.extend(self.b.heard(now, &host("a"), from_a));
            }
            if to_a {
                at_a.extend(self.a.heard(now, &host("b"), from_b));
            }
            (at_a, at_b)
        }

        fn up(mut self) -> Self {
            for _ in 0..3 {
                self.turn(true, true);
            }
            assert_eq!((self.a.alive(&host("b")), self.b.alive(&host("a"))), (Some(2), Some(1)));
            self
        }

        fn until_down(&mut self, to_b: bool, to_a: bool) -> (Duration, Vec<Verdict>, Vec<Verdict>) {
            let began = self.now;
            let mut all = (Vec::new(), Vec::new());
            while self.a.alive(&host("b")).is_some() || self.b.alive(&host("a")).is_some() {
                let (at_a, at_b) = self.turn(to_b, to_a);
                all.0.extend(at_a);
                all.1.extend(at_b);
            }
            (self.now - began, all.0, all.1)
        }
    }

    fn through(beat: &Beat) -> Beat {
        let mut w = Writer::default();
        beat.write(&mut w);
        Beat::read(w.finish()).unwrap()
    }

    fn down(name: &str, why: Why) -> Vec<Verdict> {
        vec![Verdict::Down { host: host(name), why }]
    }

    fn late_then_silent(name: &str) -> Vec<Verdict> {
        [vec![Verdict::Late { host: host(name) }], down(name, Why::Silent)].concat()
    }

    #[test]
    fn a_late_host_is_down_only_if_its_kernel_is_silent_too() {
        let mut pair = Pair::new().up();
        assert_eq!(pair.a.unacknowledged(pair.now, &host("b")), [], "its beats still arrive");
        pair.turn(true, true);
        let verdicts: Vec<_> = (0..6).flat_map(|_| pair.turn(true, false).0).collect();
        assert_eq!(verdicts, [Verdict::Late { host: host("b") }]);
        assert!(pair.a.is_unresponsive(&host("b")) && !pair.a.is_down(&host("b")));
        assert_eq!(pair.a.unacknowledged(pair.now, &host("b")), down("b", Why::Unreachable));
    }

    #[test]
    fn the_silence_limit_follows_recent_gaps() {
        for (missed, regular, limit) in [(0, 1, SILENCE), (3, 1, 16 * BEAT), (8, 1, MAX_SILENCE), (8, 160, SILENCE)] {
            let mut pair = Pair::new().up();
            for turn in 0..missed + regular {
                pair.turn(turn >= missed, turn >= missed);
            }
            assert_eq!(pair.until_down(false, false).0, limit, "{missed} beats missed, then {regular} on time");
        }
    }

    #[test]
    fn not_being_heard_during_an_own_stall_keeps_the_link_up() {
        let mut pair = Pair::new().up();
        pair.now += 2 * SILENCE;
        let queued = pair.b.beat_for(&host("a"), pair.now);
        assert_eq!(queued.hears, None);
        assert_eq!(pair.a.heard(pair.now, &host("b"), queued.clone()), []);
        for turn in 0..=5 {
            let now = pair.now + turn * BEAT;
            assert_eq!(pair.a.look(now), []);
            let expected = if turn < 5 { Vec::new() } else { down("b", Why::Deaf) };
            assert_eq!(pair.a.heard(now, &host("b"), queued.clone()), expected);
        }
    }

    #[test]
    fn a_cut_in_either_direction_ends_the_link_for_both() {
        let (took, at_a, at_b) = Pair::new().up().until_down(false, false);
        assert_eq!((at_a, at_b), (late_then_silent("b"), late_then_silent("a")));
        assert!(took <= SILENCE + BEAT, "{took:?}");
        let mut pair = Pair::new().up();
        let (took, at_a, at_b) = pair.until_down(true, false);
        assert_eq!((at_a, at_b), (late_then_silent("b"), down("a", Why::Deaf)));
        assert!(took <= SILENCE + 2 * BEAT, "{took:?}");
        assert!(pair.a.is_down(&host("b")) && !pair.a.is_down(&host("c")));
        pair.turn(true, true);
        let (at_a, at_b) = pair.turn(true, true);
        assert!(at_a.contains(&Verdict::Up { host: host("b") }) || pair.a.alive(&host("b")).is_some());
        assert!(at_b.contains(&Verdict::Up { host: host("a") }) || pair.b.alive(&host("a")).is_some());
    }

    #[test]
    fn a_process_that_is_gone_or_another_one_is_known_at_once() {
        let mut pair = Pair::new().up();
        assert_eq!(pair.a.refused(&host("b")), down("b", Why::Refused));
        assert_eq!(pair.a.refused(&host("b")), []);
        let mut pair = Pair::new().up();
        pair.b = Detector::new(3, pair.now);
        let (at_a, _) = pair.turn(true, true);
        assert_eq!(at_a, down("b", Why::Restarted));
        pair.turn(true, true);
        assert_eq!(pair.a.alive(&host("b")), Some(3));
    }

    #[test]
    fn losses_arrive_once_whatever_is_lost_on_the_way_and_are_forgotten_then() {
        let mut pair = Pair::new().up();
        pair.a.lose(group(7));
        pair.turn(false, true);
        let (_, at_b) = pair.turn(true, true);
        assert_eq!(at_b, [Verdict::Lost { host: host("a"), group: group(7) }]);
        assert!(pair.b.has_lost(&host("a"), &group(7)) && !pair.b.has_lost(&host("a"), &group(8)));
        for _ in 0..60 {
            let (_, at_b) = pair.turn(true, true);
            assert_eq!(at_b, []);
        }
        assert!(pair.a.losses.is_empty());
        assert!(!pair.b.has_lost(&host("a"), &group(7)), "only of late");
        // Nobody to tell: nothing is kept.
        let mut alone = Detector::new(1, pair.now);
        alone.lose(group(1));
        assert!(alone.losses.is_empty());
    }

    #[test]
    fn an_interruption_ends_with_the_silence_or_the_own_pause() {
        let mut pair = Pair::new().up();
        let last = |pair: &Pair| pair.a.last_interruption(&host("b"), pair.now);
        assert_eq!(last(&pair), None);
        (0..3).for_each(|_| drop(pair.turn(true, false)));
        assert_eq!(last(&pair), Some(pair.now));
        (0..2).for_each(|_| drop(pair.turn(true, true)));
        assert_eq!(last(&pair), Some(pair.now - BEAT));
        pair.now += STALL;
        assert_eq!(last(&pair), Some(pair.now), "before the detector has looked");
        (0..2).for_each(|_| drop(pair.turn(true, true)));
        assert_eq!(last(&pair), Some(pair.now - BEAT));
    }

    #[test]
    fn a_pause_of_this_process_is_nobodys_silence() {
        let mut pair = Pair::new().up();
        let resumed = pair.now + Duration::from_secs(5);
        assert_eq!(pair.a.look(resumed), []);
        assert_eq!(pair.a.look(resumed + BEAT), []);
        let silent = (2..11).flat_map(|n| pair.a.look(resumed + n * BEAT)).collect::<Vec<_>>();
        assert_eq!(silent, late_then_silent("b"), "but real silence is");
    }

    #[test]
    fn who_reaches_more_is_known() {
        let mut pair = Pair::new().up();
        let all = BTreeSet::from([host("b"), host("c")]);
        pair.a.want(all.clone());
        pair.turn(true, true);
        assert!(pair.a.outreaches(&host("b"), &all), "b misses nobody");
        assert!(!pair.a.outreaches(&host("c"), &all), "c is out of reach itself");
        pair.b.want(BTreeSet::from([host("a"), host("c")]));
        pair.turn(true, true);
        assert!(!pair.a.outreaches(&host("b"), &all), "nobody reaches c");
        assert!(!pair.a.outreaches(&host("b"), &BTreeSet::from([host("b")])), "everybody is in reach");
    }

    #[test]
    fn hosts_that_share_nothing_any_more_are_forgotten() {
        let mut pair = Pair::new().up();
        pair.a.want(BTreeSet::new());
        assert_eq!(pair.a.hosts(), [host("b")], "it answers while it is heard");
        for _ in 0..11 {
            pair.turn(false, false);
        }
        assert!(pair.a.hosts().is_empty());
    }
}
