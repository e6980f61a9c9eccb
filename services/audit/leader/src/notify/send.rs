//! Writes notifications to accounts' logs: the fleet's, and this host's own.
//!
//! Every replica of a cluster can see the same occurrence. So a host first takes the ten minutes by writing the Notification, and the others wait.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use wheelhouse_access::audit::{Entry, annotation};
use wheelhouse_base::Timestamp;
use wheelhouse_client::ClientError;
use wheelhouse_fleet::notifications::{QUIET, Sink, object_name, record};
use wheelhouse_kinds::fleet::notification::{NotificationSpec, PLURAL};
use wheelhouse_kinds::fleet::{GROUP, Notification, VERSION, tenant_namespace};
use wheelhouse_kinds::time::{api_time, timestamp};
use wheelhouse_runtime::Stop;

use super::{Occurrence, Pending, Topic};
use crate::{HostAudit, append_to_account};

/// For one attempt, and until the next.
const RETRY: Duration = Duration::from_secs(10);

/// For what still waits when the host stops. Less than the grace period of its tasks.
const LAST_SEND: Duration = Duration::from_secs(1);

#[async_trait]
impl Sink for HostAudit {
    async fn send(&self, account: &str, notification: &NotificationSpec) -> Result<(), String> {
        let NotificationSpec { kind, object, cluster, firing, message, .. } = notification;
        let mut entry = Entry::notification(&uuid::Uuid::new_v4().to_string(), kind, *firing, message, self.now());
        entry.request_uri = format!("/v1/{object}");
        if !cluster.is_empty() {
            entry = entry.annotated(annotation::CLUSTER, cluster.as_str());
        }
        self.record_in_account(account, &entry).await
    }
}

impl HostAudit {
    /// Returns once the event is durable in the account's log.
    pub async fn record_in_account(&self, account: &str, entry: &Entry) -> Result<(), String> {
        append_to_account(self, account, entry).await.map_err(|error| error.to_string())
    }
}

/// Sends this host's occurrences until stopped. Runs no timer while the queue is empty.
pub(crate) async fn run(host: Arc<HostAudit>, mut stop: Stop) {
    stop.or(send_when_due(&host)).await;
    let waiting = host.notices.due(Timestamp::from_micros(i64::MAX));
    let specs: Vec<_> = waiting.iter().map(|(topic, pending)| (topic.account.as_str(), describe(topic, pending, host.now()))).collect();
    let sends: Vec<_> = specs.iter().map(|(account, spec)| host.send(account, spec)).collect();
    // The cluster's log has the events in any case.
    let _ = tokio::time::timeout(LAST_SEND, futures::future::join_all(sends)).await;
}

async fn send_when_due(host: &HostAudit) {
    loop {
        let attempts: Vec<_> = host.notices.due(host.now()).into_iter().map(|(topic, pending)| attempt(host, topic, pending)).collect();
        futures::future::join_all(attempts).await;
        let raised = host.notices.raised.notified();
        match host.notices.next_due() {
            Some(at) => _ = tokio::time::timeout(at.since(host.now()), raised).await,
            None => raised.await,
        }
    }
}

async fn attempt(host: &HostAudit, topic: Topic, pending: Pending) {
    let spec = describe(&topic, &pending, host.now());
    let mut has_turn = pending.has_turn;
    let sending = async {
        if !has_turn && let Some(at) = take_turn(host, &topic, &spec).await.map_err(|error| error.to_string())? {
            return Ok((0, at));
        }
        has_turn = true;
        host.send(&topic.account, &spec).await.map(|()| (pending.count, host.now().plus(QUIET)))
    };
    let result = tokio::time::timeout(RETRY, sending).await.unwrap_or_else(|_| Err("timed out".to_owned()));
    match result {
        Ok((sent, not_before)) => host.notices.settle(&topic, sent, not_before, false),
        Err(error) => {
            tracing::info!(account = topic.account, kind = spec.kind, %error, "failed to notify; retrying");
            host.notices.settle(&topic, 0, host.now().plus(RETRY), has_turn);
        }
    }
}

/// `None` if this host may send now; otherwise when to try again.
async fn take_turn(host: &HostAudit, topic: &Topic, spec: &NotificationSpec) -> Result<Option<Timestamp>, ClientError> {
    let (namespace, name) = (tenant_namespace(&topic.account), object_name(&spec.kind, &topic.cluster));
    let api = host.service.system.api(GROUP, VERSION, PLURAL, &namespace);
    let last: Option<Notification> = api.find(&name).await?;
    let quiet_until = last.as_ref().and_then(|last| last.spec.sent_at.as_ref()).map(|at| timestamp(at).plus(QUIET));
    if quiet_until.is_some_and(|at| at > host.now()) {
        return Ok(quiet_until);
    }
    let object = record(&namespace, &name, spec.clone(), last.as_ref());
    let stored: Result<Notification, _> = if last.is_some() { api.update(&name, "", &object).await } else { api.create(&object).await };
    match stored {
        // The account is being deleted, and its log decides.
        Err(error) if last.is_none() && matches!(error.code(), 403 | 404) => Ok(None),
        stored => stored.map(|_| None),
    }
}

fn describe(topic: &Topic, pending: &Pending, now: Timestamp) -> NotificationSpec {
    let kind = match topic.occurrence {
        Occurrence::OperatorAccess => "OperatorAccess",
        Occurrence::AuditGap => "AuditGap",
        Occurrence::KubeconfigExpiring => "KubeconfigExpiring",
    };
    let (object, mut message) = match topic.cluster.as_str() {
        "" => ("audit".to_owned(), pending.message.clone()),
        cluster => (format!("clusters/{cluster}"), format!("cluster {cluster}: {}", pending.message)),
    };
    if pending.count > 1 {
        message.push_str(&format!(" ({} times)", pending.count));
    }
    let (cluster, sent_at) = (topic.cluster.clone(), Some(api_time(now)));
    NotificationSpec { kind: kind.to_owned(), object, uid: String::new(), cluster, firing: true, message, sent_at }
}
