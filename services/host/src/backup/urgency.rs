//! Tells heartbeats from changes that a backup must not wait with.

use wheelhouse_archive::Urgency;
use wheelhouse_mvcc::{Event, EventKind};

/// Written by the readiness probe, and by a clone in its source. Once it is archived, so are all earlier changes.
const PROOF: &[u8] = b"/registry/core/configmaps/kube-system/wheelhouse-proof";

/// Records that only accompany other writes, or that count usage.
const BOOKKEEPING: [&[u8]; 2] = [b"/registry/writes/", wheelhouse_apiserver::usage_history::KEY_PREFIX.as_bytes()];

const LEASES: &[u8] = b"/registry/coordination.k8s.io/leases/";

/// Objects whose status is rewritten with nothing but new times.
const REPORTERS: [&[u8]; 2] = [b"/registry/core/nodes/", b"/registry/fleet.wheelhouse.dev/hosts/"];

/// The fields of those times. `time` is in the managed fields.
const TIME_FIELDS: [&[u8]; 3] = [b"lastHeartbeatTime", b"lastHeartbeat", b"time"];

pub fn of(event: &Event) -> Urgency {
    let key = &event.kv.key[..];
    let is_under = |prefixes: &[&[u8]]| prefixes.iter().any(|prefix| key.starts_with(prefix));
    let replaced = event.prev.as_ref().filter(|_| event.kind == EventKind::Put);
    match replaced {
        _ if key == PROOF => Urgency::Immediate,
        _ if is_under(&BOOKKEEPING) => Urgency::Heartbeat,
        Some(_) if key.starts_with(LEASES) => Urgency::Heartbeat,
        Some(old) if is_under(&REPORTERS) && without_times(&old.value).eq(without_times(&event.kv.value)) => Urgency::Heartbeat,
        _ => Urgency::Normal,
    }
}

/// The pieces of JSON between its quotes, without the values of [`TIME_FIELDS`]. That takes a fraction of the time of parsing a Node.
fn without_times(json: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut previous: [&[u8]; 2] = [b"", b""];
    json.split(|byte| *byte == b'"').filter(move |piece| {
        let is_time = previous[1] == b":" && TIME_FIELDS.contains(&previous[0]);
        previous = [previous[1], piece];
        !is_time
    })
}

#[cfg(test)]
mod tests {
    use wheelhouse_mvcc::{Command, State, Txn};

    use super::*;

    fn urgency(key: &'static str, before: Option<&'static str>, after: &'static str) -> Urgency {
        let mut state = State::new();
        let mut put = |value| state.apply(&Command::Txn { txn: Txn::default().put(key, value), fence: None }, 1).batch.unwrap();
        before.map(&mut put);
        of(&put(after).events[0])
    }

    #[test]
    fn node_update_is_a_heartbeat_only_if_nothing_but_times_changed() {
        let (node, ready) = ("/registry/core/nodes/a", r#""time":"1"}],"status":{"lastHeartbeatTime":"1","status":"True"}}"#);
        assert_eq!(urgency(node, Some(ready), r#""time":"2"}],"status":{"lastHeartbeatTime":"2","status":"True"}}"#), Urgency::Heartbeat);
        assert_eq!(urgency(node, Some(ready), r#""time":"2"}],"status":{"lastHeartbeatTime":"2","status":"False"}}"#), Urgency::Normal);
        assert_eq!(urgency(node, None, ready), Urgency::Normal);
    }

    #[test]
    fn only_the_renewal_of_a_lease_is_a_heartbeat() {
        let lease = "/registry/coordination.k8s.io/leases/kube-node-lease/a";
        assert_eq!((urgency(lease, Some("1"), "2"), urgency(lease, None, "2")), (Urgency::Heartbeat, Urgency::Normal));
        assert_eq!(urgency("/registry/core/configmaps/a/b", Some(r#""time":"1""#), r#""time":"2""#), Urgency::Normal);
    }
}
