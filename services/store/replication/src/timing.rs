//! Raft's timers and the timeouts derived from them.
//!
//! The failure detector starts elections when a host or replica fails. These timers are the backstop for what it cannot see, such as a stuck
//! replica on a healthy host, so they are long enough to outlast an overload. Safety does not depend on any of them.

use std::time::Duration;

/// Interval of a leader's heartbeats. A heartbeat response that takes longer is discarded.
pub const HEARTBEAT_MILLIS: u64 = 500;

/// A follower gets no heartbeat while it has acknowledged an append that was sent this recently. The append has shown the same.
pub const APPEND_AS_HEARTBEAT_MILLIS: u64 = 450;

/// The longest that a follower hears nothing from an awake leader, which happens after the last write.
pub const LONGEST_PAUSE: Duration = Duration::from_millis(APPEND_AS_HEARTBEAT_MILLIS + HEARTBEAT_MILLIS).saturating_add(TICK_SLACK);

/// How late a tick may fire, so that a host's groups tick together. Two heartbeats are then about
/// 550 ms apart.
pub const TICK_SLACK: Duration = Duration::from_millis(50);

/// Range of the election timeout. A vote is discarded if it takes longer than the minimum, disk sync included.
pub const ELECTION_MILLIS: (u64, u64) = (1500, 2500);

/// How long a voter that heard its leader refuses pre-votes, and a leader that woke, until its quorum's acknowledgements do. Raft's own lease is as
/// long, but once a voter has given it up it does not come back in the same term.
pub const LEASE: Duration = Duration::from_millis(ELECTION_MILLIS.1);

/// Silence between a leader and its followers after which their timers may have elected another leader.
pub const QUORUM_SILENCE: Duration = Duration::from_millis(ELECTION_MILLIS.1 + ELECTION_MILLIS.0);

/// The same if the failure detector reports the other side down: its verdict and one election.
pub const QUORUM_SILENCE_WHEN_DOWN: Duration = Duration::from_millis(1400);
