//! An audit log as its delivery uses it.

use std::sync::{Arc, Weak};
use std::time::Duration;

use async_trait::async_trait;
use tokio::time::timeout;
use wheelhouse_access::audit::{Entry, annotation};
use wheelhouse_archive::ArchiveError;
use wheelhouse_audit_log::{Limit, Query};
use wheelhouse_base::Timestamp;
use wheelhouse_delivery::{DESTINATION, FAILING, Log, Loss, Outlet, Page, Reader};
use wheelhouse_kinds::fleet::destinations::{Destination, Secrets};

use super::failing::Verdict;
use crate::{HostAudit, Leading, Subject, append_to_account};

/// The log's record of the destinations' positions.
const POSITIONS: &str = "positions";

/// Delivery waits for a Gap or a notification to reach the account's spool.
const APPEND_TIMEOUT: Duration = Duration::from_secs(10);

/// It needs no replica, so it can outlive a deleted cluster.
#[derive(Clone)]
pub(super) struct HostedLog {
    pub host: Arc<HostAudit>,
    pub subject: Subject,
    log: wheelhouse_audit_log::Log,
    leading: Weak<Leading>,
}

struct LogReader(wheelhouse_audit_log::Reader);

impl HostedLog {
    pub fn of(leading: &Arc<Leading>, subject: &Subject) -> Self {
        Self { host: Arc::clone(&leading.host), subject: subject.clone(), log: leading.log_of(&subject.owner), leading: Arc::downgrade(leading) }
    }

    pub fn of_deleted(host: &Arc<HostAudit>, subject: Subject, log: wheelhouse_audit_log::Log) -> Self {
        Self { host: Arc::clone(host), subject, log, leading: Weak::new() }
    }

    /// For a cluster whose own log takes no more events.
    pub async fn record_in_account(&self, loss: &Loss) -> Result<(), String> {
        let cluster = self.subject.cluster.iter();
        self.append_to_account(cluster.fold(gap(loss, self.host.now()), |gap, name| gap.annotated(annotation::CLUSTER, name.as_str()))).await
    }

    async fn append_to_account(&self, entry: Entry) -> Result<(), String> {
        match timeout(APPEND_TIMEOUT, append_to_account(&self.host, self.subject.account(), &entry)).await {
            Ok(Ok(())) => Ok(()),
            _ => Err("failed to write to the account's audit log".to_owned()),
        }
    }
}

#[async_trait]
impl Log for HostedLog {
    fn reader(&self) -> Box<dyn Reader> {
        Box::new(LogReader(self.log.reader()))
    }

    async fn load_positions(&self) -> Result<Option<Vec<u8>>, String> {
        match self.log.get_record(POSITIONS).await {
            // Without positions, events are only repeated.
            Err(ArchiveError::Damaged { .. }) => Ok(None),
            record => Ok(record.map_err(unreadable)?.map(|bytes| bytes.to_vec())),
        }
    }

    async fn save_positions(&self, positions: Vec<u8>) -> Result<(), String> {
        self.log.put_record(POSITIONS, &positions).await.map_err(|error| error.to_string())
    }

    async fn record(&self, loss: &Loss) -> Result<(), String> {
        let Some(leading) = self.leading.upgrade() else { return self.record_in_account(loss).await };
        // Without a deadline: the Gap is uploaded together with a segment of any size, and each retry would store it again.
        let appended = leading.append_to(&self.subject.owner, &[gap(loss, self.host.now())]).await;
        appended.map_err(|_| "failed to write a Gap to the audit log".to_owned())
    }

    async fn notify(&self, destination: &str, is_firing: bool, message: &str) -> Result<(), String> {
        let (sent, key, now) = (&self.host.deliveries.failing, format!("{}/{destination}", self.subject.namespace), self.host.now());
        match sent.claim(&key, is_firing, now) {
            Verdict::Known => Ok(()),
            Verdict::TooSoon => Err("the notification was resolved a moment ago".to_owned()),
            Verdict::Send => {
                let entry =
                    Entry::notification(&uuid::Uuid::new_v4().to_string(), FAILING, is_firing, message, now).annotated(DESTINATION, destination);
                self.append_to_account(entry).await.inspect_err(|_| sent.release(&key))
            }
        }
    }

    fn outlet(&self, destination: &Destination) -> Result<Arc<Outlet>, String> {
        let secrets = secrets(&self.host, &self.subject.namespace, destination)?;
        let outlets = self.host.outlets().ok_or("the service has no archive")?;
        outlets.get(&self.subject.namespace, destination, &secrets).map_err(|invalid| invalid.to_string())
    }
}

#[async_trait]
impl Reader for LogReader {
    async fn page(&mut self, after: u64, since: Timestamp, bytes: usize) -> Result<Page, String> {
        let query = Query { from: Some(since), ..Query::default() };
        let page = self.0.page(&query, after, Limit { events: usize::MAX, bytes }).await.map_err(unreadable)?;
        Ok(Page {
            expired: page.missing.filter(|_| !page.is_jump).map(|missing| (missing.first, missing.last)),
            lines: page.events.into_iter().map(|event| (event.sequence, event.line)).collect(),
            after: page.after,
            is_last: page.at_end,
        })
    }
}

pub(super) fn secrets(host: &HostAudit, namespace: &str, destination: &Destination) -> Result<Secrets, String> {
    let secrets = destination.open(namespace, &host.service.operator_key.get());
    secrets.map_err(|_| "a host failed to decrypt the destination's secrets; replace the destination, or ask the operator".to_owned())
}

fn gap(loss: &Loss, now: Timestamp) -> Entry {
    let gap = Entry::gap(&uuid::Uuid::new_v4().to_string(), &loss.message, now).annotated(DESTINATION, loss.destination.as_str());
    loss.events.iter().fold(gap, |gap, events| gap.annotated(annotation::LOST, events.to_string()))
}

fn unreadable(error: impl std::fmt::Display) -> String {
    format!("failed to read the audit log: {error}")
}
