//! Which of a plan's events are true once its writes have run.

use std::collections::BTreeMap;

use crate::plan::{EventNote, EventType, Operation};

/// Normal events that report a decision. Kubernetes records them before it writes.
const DECISIONS: [&str; 4] = ["SucceededDaemonPod", "Suspended", "Resumed", "TaintManagerEviction"];

/// `undone` are the operations that failed or were skipped.
pub(super) fn select<'e>(events: &'e [EventNote], all: &[Operation], undone: &[&Operation]) -> Vec<&'e EventNote> {
    let succeeded = |is_kind: fn(&Operation) -> bool| all.iter().any(is_kind) && !undone.iter().copied().any(is_kind);
    // By name: whether all writes of the object succeeded.
    let mut written: BTreeMap<&str, bool> = BTreeMap::new();
    if !undone.is_empty() {
        written.extend(all.iter().map(|operation| (operation.name(), true)));
        written.extend(undone.iter().map(|operation| (operation.name(), false)));
    }
    let is_true = |event: &&EventNote| match (event.kind_of_event, event.reason.as_str()) {
        // These quote the previous plan's failure, which may be that of another kind of write.
        (EventType::Warning, "FailedCreate") => !succeeded(Operation::is_create),
        (EventType::Warning, "FailedDelete") => !succeeded(Operation::is_delete),
        (EventType::Warning, _) => true,
        (EventType::Normal, _) => undone.is_empty() || DECISIONS.contains(&event.reason.as_str()) || is_done(event, &written),
    };
    events.iter().filter(is_true).collect()
}

/// A normal event reports the write of the first other object that its message names. If it names
/// none, `Successful…` reports the writes of all other objects, and any other reason its subject's.
fn is_done(event: &EventNote, written: &BTreeMap<&str, bool>) -> bool {
    let subject: &str = &event.key.name;
    let words = || event.message.split(' ').filter(|word| *word != subject);
    let of_claim =
        |pod: &str| written.iter().filter(|(name, _)| name.strip_suffix(pod).is_some_and(|rest| rest.ends_with('-'))).map(|(_, done)| done).min();
    // A StatefulSet reports the update of a claim as one of its pod.
    let named = words().find_map(|word| written.get(word)).or_else(|| words().filter(|_| event.reason == "SuccessfulUpdate").find_map(of_claim));
    match named {
        Some(done) => *done,
        None if event.reason.starts_with("Successful") => written.len() > 1 && written.iter().all(|(name, done)| *done || *name == subject),
        None => written.get(subject) == Some(&true),
    }
}
