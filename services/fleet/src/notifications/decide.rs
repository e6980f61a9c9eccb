//! When to send, and when to forget. Pure.

use std::time::Duration;

use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::notification::NotificationSpec;
use wheelhouse_kinds::fleet::{Notification, Tenant, tenant_of_namespace};
use wheelhouse_kinds::time::{api_time, timestamp};
use wheelhouse_kinds::view::{Key, ObjectChange, View};

use super::object_name;
use super::observe::{Finding, Kind};
use crate::names::NOTIFICATIONS;

/// The least time between two notifications of one type about one object.
pub const QUIET: Duration = Duration::from_secs(600);

/// The next step for one Notification.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Step {
    /// Nothing until an object changes.
    Idle,
    Wait(Timestamp),
    /// Send this, then record it.
    Send(NotificationSpec),
    /// Delete the record.
    Forget,
}

/// The Notifications that a change may affect. A healthy object affects none, unless `is_held` knows of a problem that has not fired yet.
pub(super) fn affected(view: &View, change: &ObjectChange, now: Timestamp, is_held: impl Fn(&Key) -> bool) -> Vec<Key> {
    let (resource, changed) = (&change.reference.resource, &change.reference.key);
    if *resource == NOTIFICATIONS {
        return vec![changed.clone()];
    }
    let kinds = Kind::ALL.into_iter().filter(|kind| kind.resource() == *resource && tenant_of_namespace(&changed.namespace).is_some());
    let key_if_affected = |kind: Kind| {
        let key = Key::new(changed.namespace.clone(), object_name(kind.name(), &changed.name));
        let has_problem = matches!(kind.observe(view, &changed.namespace, &changed.name, now).finding, Finding::Present(_) | Finding::Later(_));
        (has_problem || is_held(&key) || view.record(&NOTIFICATIONS, &key).is_some()).then_some(key)
    };
    kinds.filter_map(key_if_affected).collect()
}

/// `since` is the time from which the problem lasts, and is updated.
pub(super) fn decide(view: &View, key: &Key, now: Timestamp, since: &mut Option<Timestamp>) -> Step {
    let began = since.take();
    let last = view.get::<Notification>(&key.namespace, &key.name);
    let tenant = tenant_of_namespace(&key.namespace).and_then(|id| view.get::<Tenant>("", id));
    if tenant.is_none_or(|tenant| tenant.is_deleting()) {
        return if last.is_some() { Step::Forget } else { Step::Idle };
    }
    let quiet_until = last.as_ref().and_then(|last| last.spec.sent_at.as_ref()).map_or(now, |at| timestamp(at).plus(QUIET));
    let not_before = |at: Timestamp, step: Step| if now < at { Step::Wait(at) } else { step };
    // Hosts record what has no end, such as an operator's access.
    let Some((kind, subject)) = Kind::of_object(&key.name) else {
        return if last.is_some() { not_before(quiet_until, Step::Forget) } else { Step::Idle };
    };
    let seen = kind.observe(view, &key.namespace, subject, now);
    let sent_at = Some(api_time(now));
    let fired = last.as_ref().map(|last| &last.spec).filter(|spec| spec.firing);
    let is_news = |message: &str| fired.is_none_or(|fired| kind.is_of_setting() && (fired.message != message || fired.uid != seen.uid));
    // A warning must come before what it warns of, and end with an extension, however short the time to live is.
    let is_urgent = kind == Kind::ClusterExpiring && (fired.is_some() || matches!(seen.finding, Finding::Present(_)));
    let quiet_until = if is_urgent { now } else { quiet_until };
    match (seen.finding.clone(), fired) {
        (Finding::Later(at), Some(fired)) if kind.is_of_setting() => {
            let resolved = NotificationSpec { firing: false, message: "it was postponed".to_owned(), sent_at, ..fired.clone() };
            if at < quiet_until { Step::Wait(at) } else { not_before(quiet_until, Step::Send(resolved)) }
        }
        (Finding::Present(message), _) if is_news(&message) => {
            let held_until = since.insert(began.unwrap_or(now)).plus(kind.hold());
            let (name, object) = (kind.name().to_owned(), kind.path(subject));
            let spec = NotificationSpec { kind: name, object, uid: seen.uid.clone(), cluster: seen.cluster.clone(), firing: true, message, sent_at };
            not_before(held_until.max(quiet_until), Step::Send(spec))
        }
        (Finding::Present(_), _) | (Finding::Unknown | Finding::Later(_), Some(_)) => Step::Idle,
        (Finding::Absent(why), Some(fired)) => {
            not_before(quiet_until, Step::Send(NotificationSpec { firing: false, message: why.to_owned(), sent_at, ..fired.clone() }))
        }
        (Finding::Later(at), None) if at < quiet_until => Step::Wait(at),
        (_, None) if last.is_some() => not_before(quiet_until, Step::Forget),
        (Finding::Later(at), None) => Step::Wait(at),
        (Finding::Absent(_) | Finding::Unknown, None) => Step::Idle,
    }
}
