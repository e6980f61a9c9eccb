//! Answers a read of a log, on any replica and from the bucket alone.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep_until, timeout};
use wheelhouse_archive::ArchiveError;
use wheelhouse_audit_log::{Limit, Log, Stored};
use wheelhouse_meta::Status;
use wheelhouse_runtime::WeakTable;

use crate::Owner;
use crate::query::{Direction, Read};

/// Of one log on one replica.
const PAGES_AT_ONCE: usize = 2;
const MAX_FOLLOWERS: usize = 16;

/// How long a read waits for its turn.
const QUEUE_TIMEOUT: Duration = Duration::from_secs(5);

/// With the longest wait, still shorter than the API server's timeout.
const PAGE_TIMEOUT: Duration = Duration::from_secs(20);

/// A page ends early after this time. Its downloads double in each round, so the last round takes about as long as all before it.
const PAGE_TIME: Duration = Duration::from_secs(5);

const PAGE_BYTES: usize = 4 << 20;

/// Between two polls of the bucket by a reader at the log's end.
const FOLLOW_PAUSE: Duration = Duration::from_millis(500);

/// The limits of the logs that are being read. Each log has its own, so that one account cannot keep another from reading.
#[derive(Default)]
pub(super) struct Gates(WeakTable<Owner, Gate>);

pub(super) struct Gate {
    /// A follower does not hold one while it waits.
    pages: Semaphore,
    followers: Semaphore,
}

impl Gates {
    pub fn of(&self, owner: &Owner) -> Arc<Gate> {
        self.0.share(owner, Gate { pages: Semaphore::new(PAGES_AT_ONCE), followers: Semaphore::new(MAX_FOLLOWERS) })
    }
}

impl Gate {
    /// Returns an `EventList` with the cursors.
    pub async fn read(&self, log: &Log, read: &Read) -> Result<Vec<u8>, Box<Status>> {
        let (mut reader, limit) = (log.reader().within(PAGE_TIME), Limit { events: read.events, bytes: PAGE_BYTES });
        let (mut after, wait) = match read.direction {
            Direction::After { sequence, wait } => (sequence, wait),
            Direction::Before { sequence } => {
                let page = self.in_turn(log, reader.page_before(&read.query, sequence, limit)).await?;
                return Ok(list(
                    &page.events,
                    &format!(r#""after":{},"before":{},"more":{},"expired":false"#, page.last, page.before, !page.at_start),
                ));
            }
        };
        let (deadline, mut follower, mut is_expired) = (Instant::now() + wait, None, false);
        loop {
            let page = self.in_turn(log, reader.page(&read.query, after, limit)).await?;
            is_expired |= after > 0 && page.missing.as_ref().is_some_and(|missing| missing.expired);
            if !page.events.is_empty() || !page.at_end || Instant::now() >= deadline {
                return Ok(list(&page.events, &format!(r#""after":{},"more":{},"expired":{is_expired}"#, page.after, !page.at_end)));
            }
            if follower.is_none() {
                follower = Some(self.followers.try_acquire().map_err(|_| too_many(format!("{MAX_FOLLOWERS} clients already follow this log")))?);
            }
            after = page.after;
            sleep_until(deadline.min(Instant::now() + FOLLOW_PAUSE)).await;
        }
    }

    async fn in_turn<T>(&self, log: &Log, page: impl Future<Output = Result<T, ArchiveError>>) -> Result<T, Box<Status>> {
        let turn = timeout(QUEUE_TIMEOUT, self.pages.acquire()).await;
        let _turn = turn.map_err(|_| too_many(format!("{PAGES_AT_ONCE} searches of this log are already running")))?;
        let error = match timeout(PAGE_TIMEOUT, page).await {
            Ok(Ok(page)) => return Ok(page),
            Ok(Err(error)) => error.detailed(),
            Err(elapsed) => elapsed.to_string(),
        };
        tracing::warn!(log = %log.id(), error, "failed to read an audit log");
        Err(Box::new(Status::service_unavailable("failed to read the audit log from the service's bucket; try again later")))
    }
}

fn too_many(cause: String) -> Box<Status> {
    Box::new(Status::too_many_requests(format!("{cause}; try again later"), 2))
}

/// `cursors` are members of a JSON object.
fn list(events: &[Stored], cursors: &str) -> Vec<u8> {
    let mut body = format!(r#"{{"kind":"EventList","apiVersion":"audit.k8s.io/v1","metadata":{{}},{cursors},"items":["#).into_bytes();
    body.reserve(events.iter().map(|event| event.line.len() + 1).sum::<usize>() + 2);
    for (index, event) in events.iter().enumerate() {
        if index > 0 {
            body.push(b',');
        }
        body.extend_from_slice(&event.line);
    }
    body.extend_from_slice(b"]}");
    body
}
