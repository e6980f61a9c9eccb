//! Tells heartbeats from changes that a backup must not wait with.

use wheelhouse_archive::Urgency;
use wheelhouse_fleet::capacity::MACHINE;
use wheelhouse_mvcc::{Event, EventKind};
use wheelhouse_schema::scan::{Scanner, Token};

/// Written by the readiness probe, and by a clone in its source. Once it is archived, so are all earlier changes.
const PROOF: &[u8] = b"/registry/core/configmaps/kube-system/wheelhouse-proof";

/// Records that only accompany other writes, or that count usage.
const BOOKKEEPING: [&[u8]; 3] =
    [b"/registry/writes/", wheelhouse_maintenance::usage_history::KEY_PREFIX.as_bytes(), wheelhouse_objects::version::REFUSALS_KEY.as_bytes()];

const LEASES: &[u8] = b"/registry/coordination.k8s.io/leases/";

/// Objects whose status is rewritten with nothing but new times.
const REPORTERS: [&[u8]; 2] = [b"/registry/core/nodes/", b"/registry/fleet.wheelhouse.dev/hosts/"];

/// The paths of those times and of a host's measurements, without the indexes of lists.
const TIMES: [&[&[u8]]; 4] = [
    &[b"metadata", b"managedFields", b"time"],
    &[b"status", b"conditions", b"lastHeartbeatTime"],
    &[b"status", b"lastHeartbeat"],
    &[b"metadata", b"annotations", MACHINE.key.as_bytes()],
];

pub fn of(event: &Event) -> Urgency {
    let key = &event.kv.key[..];
    let is_under = |prefixes: &[&[u8]]| prefixes.iter().any(|prefix| key.starts_with(prefix));
    let replaced = event.prev.as_ref().filter(|_| event.kind == EventKind::Put);
    match replaced {
        _ if key == PROOF => Urgency::Immediate,
        _ if is_under(&BOOKKEEPING) => Urgency::Heartbeat,
        Some(_) if key.starts_with(LEASES) => Urgency::Heartbeat,
        Some(old) if is_under(&REPORTERS) && without_times(&old.value) == without_times(&event.kv.value) => Urgency::Heartbeat,
        _ => Urgency::Normal,
    }
}

/// The pieces of a stored value around its [`TIMES`]. Scanning takes a fraction of the time of parsing a Node.
fn without_times(value: &[u8]) -> Vec<&[u8]> {
    // The last key of each open map. A stored value begins inside its metadata.
    let mut path: Vec<&[u8]> = vec![b"metadata", b""];
    let mut pieces = Vec::new();
    let mut start = 0;
    let mut json = Scanner::new(value);
    while let Some(token) = json.token() {
        match token {
            Token::Mark(b'{') => path.push(b""),
            Token::Mark(b'}') => _ = path.pop(),
            Token::String(key) if json.eat(b':') => {
                path.pop();
                path.push(key);
            }
            Token::String(time) if TIMES.iter().any(|times| **times == path[..]) => {
                let end = json.position() - 1;
                pieces.push(&value[start..end - time.len()]);
                start = end;
            }
            _ => {}
        }
    }
    pieces.push(&value[start..]);
    pieces
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use wheelhouse_mvcc::{Command, State, Txn};
    use wheelhouse_objects::stored;

    use super::*;

    fn urgency(key: &'static str, before: Option<&str>, after: &str) -> Urgency {
        let mut state = State::new();
        let mut put = |value: &str| state.apply(&Command::Txn { txn: Txn::default().put(key, value.to_owned()), fence: None }, 1).batch.unwrap();
        before.map(&mut put);
        of(&put(after).events[0])
    }

    #[test]
    fn node_update_is_a_heartbeat_only_if_nothing_but_times_changed() {
        let texts = json!({"a": "\\\"}", "lastHeartbeatTime": "1", "time": "1"});
        let node = json!({
            "metadata": {"annotations": texts, "labels": texts, "managedFields": [{"fieldsV1": {"f:status": {}}, "time": "1"}]},
            "status": {"capacity": texts, "conditions": [{"lastHeartbeatTime": "1", "status": "True"}], "lastHeartbeat": "1"},
        });
        let encode = |object: &Value| String::from_utf8(stored::encode(object).to_vec()).unwrap();
        for (pointer, expected) in [
            ("/metadata/managedFields/0/time", Urgency::Heartbeat),
            ("/status/conditions/0/lastHeartbeatTime", Urgency::Heartbeat),
            ("/status/lastHeartbeat", Urgency::Heartbeat),
            ("/status/conditions/0/status", Urgency::Normal),
            ("/metadata/labels/time", Urgency::Normal),
            ("/metadata/annotations/lastHeartbeatTime", Urgency::Normal),
            ("/status/capacity/time", Urgency::Normal),
        ] {
            let mut changed = node.clone();
            *changed.pointer_mut(pointer).unwrap() = "22".into();
            assert_eq!(urgency("/registry/core/nodes/a", Some(&encode(&node)), &encode(&changed)), expected, "{pointer}");
        }
        assert_eq!(urgency("/registry/core/nodes/a", None, &encode(&node)), Urgency::Normal);
    }

    #[test]
    fn new_measurements_of_a_host_are_a_heartbeat() {
        let host = |memory: u64, is_cordoned: bool| {
            let metadata = json!({"annotations": {MACHINE.key: json!({"memoryBytes": memory}).to_string()}});
            String::from_utf8(stored::encode(&json!({"metadata": metadata, "spec": {"unschedulable": is_cordoned}})).to_vec()).unwrap()
        };
        let after = |is_cordoned| urgency("/registry/fleet.wheelhouse.dev/hosts/a", Some(&host(9, false)), &host(10, is_cordoned));
        assert_eq!([false, true].map(after), [Urgency::Heartbeat, Urgency::Normal]);
    }

    #[test]
    fn only_the_renewal_of_a_lease_is_a_heartbeat() {
        let lease = "/registry/coordination.k8s.io/leases/kube-node-lease/a";
        assert_eq!((urgency(lease, Some("1"), "2"), urgency(lease, None, "2")), (Urgency::Heartbeat, Urgency::Normal));
        assert_eq!(urgency("/registry/core/configmaps/a/b", Some(r#""time":"1""#), r#""time":"2""#), Urgency::Normal);
    }
}
