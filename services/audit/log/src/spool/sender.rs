//! Sends a spool's records to the leader, and asks until they are in the bucket.
//!
//! A record may be sent before it is synced, because no position is used again after a power cut.
//! After a failure, batches are empty until one is answered without an error. So an outage of the bucket moves no events, and they do not
//! pile up in the leaders' memory. A batch that fails halves the size of the next, so a slow link carries a backlog in small parts.

use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};
use wheelhouse_base::Backoff;
use wheelhouse_runtime::ignore_not_found;

use super::Shared;
use super::state::{File, MAX_EVENT_BYTES, State};
use crate::Cause;
use crate::block::Times;
use crate::record::Record;
use crate::wire::{Batch, Reply, transfer_time};

/// Larger than any record.
const BATCH_BYTES: u64 = 2 * MAX_EVENT_BYTES as u64;

/// A batch is smaller only if the spool has no more. One record may be larger.
const MIN_BATCH_BYTES: u64 = 32 << 10;

/// A batch that is answered within this time doubles the size of the next.
const QUICK: Duration = Duration::from_secs(1);

/// Without the [`transfer_time`].
const SEND_TIMEOUT: Duration = Duration::from_secs(10);

/// While a caller waits for the spool to be empty.
const HURRIED: Backoff = Backoff { first: Duration::from_millis(20), max: Duration::from_millis(500) };

/// About a minute. A quarantined replica may wait for weeks, if its cluster is suspended.
const HURRIED_SENDS: u32 = 128;

impl Shared {
    /// Never returns.
    pub(super) async fn send_all(&self) {
        let paced = Backoff { first: self.timing.send_every, max: 4 * self.timing.send_every };
        let (mut cursor, mut failures, mut hurried, mut max_bytes) = (0, 0, 0, BATCH_BYTES);
        loop {
            self.until(State::has_unacknowledged).await;
            let is_probe = failures > 0;
            let began = Instant::now();
            let outcome = self.send(cursor, if is_probe { 0 } else { max_bytes }).await;
            max_bytes = match &outcome {
                Ok(_) if !is_probe && began.elapsed() < QUICK => BATCH_BYTES.min(2 * max_bytes),
                Err(_) if !is_probe => MIN_BATCH_BYTES.max(max_bytes / 2),
                _ => max_bytes,
            };
            let is_draining = {
                let mut state = self.state.lock();
                state.link_error = outcome.as_ref().map_or_else(|error| Some(error.clone()), |(reply, _)| reply.error.clone());
                failures = if state.link_error.is_some() { failures + 1 } else { 0 };
                if let Ok((reply, _)) = &outcome {
                    state.acknowledge(reply.stored);
                }
                state.draining > 0
            };
            self.work.notify_one();
            self.changed.notify_waiters();
            if let Ok((reply, has_more)) = outcome {
                let from = std::mem::replace(&mut cursor, reply.received);
                if failures == 0 && (is_probe || (has_more && cursor > from)) {
                    continue;
                }
            }
            hurried = if is_draining { hurried + 1 } else { 0 };
            if is_draining {
                sleep(if hurried < HURRIED_SENDS { HURRIED.delay(hurried / 4) } else { paced.delay(failures) }).await;
            } else {
                let _ = timeout(paced.delay(failures), self.until(|state| state.draining > 0)).await;
            }
        }
    }

    /// Returns the reply, and whether the spool has more to send. With `max_bytes` 0, the batch is empty.
    async fn send(&self, cursor: u64, max_bytes: u64) -> Result<(Reply, bool), String> {
        let (mut batch, files) = {
            let state = self.state.lock();
            let (stream, acknowledged, from) = (state.stream, state.acknowledged, cursor.max(state.acknowledged));
            let cut_now = state.draining > 0;
            let batch = Batch { replica: self.replica.clone(), stream, acknowledged, from, cut_now, has_more: false, records: Vec::new() };
            (batch, state.files.iter().copied().filter(|file| file.bytes_after(from) > 0).collect::<Vec<_>>())
        };
        let mut bytes = 0;
        for file in files {
            let unsent = file.bytes_after(batch.from);
            if max_bytes == 0 || (bytes > 0 && bytes + unsent > max_bytes) {
                batch.has_more = true;
                break;
            }
            let records = self.read(file, file.length - unsent, max_bytes).await;
            let records = records.map_err(|error| format!("failed to read the audit spool: {}", error.kind()))?;
            batch.has_more = records.last().is_some_and(|(position, _)| *position < file.position(file.length));
            batch.records.extend(records);
            bytes += unsent;
            if batch.has_more {
                break;
            }
        }
        let body = batch.encode();
        let reply =
            timeout(SEND_TIMEOUT + transfer_time(body.len()), self.link.send(body)).await.map_err(|_| "the leader did not answer".to_owned())??;
        Ok((Reply::decode(reply).ok_or("the leader's reply is malformed, or from a newer build")?, batch.has_more))
    }

    /// At least one record. If the first is unreadable, a loss stands for the rest of the file.
    async fn read(&self, file: File, offset: u64, max_bytes: u64) -> std::io::Result<Vec<(u64, Record)>> {
        let (name, rest) = (file.name(), file.length - offset);
        let mut records = self.decode(file, offset, ignore_not_found(self.disk.read(&name, offset, max_bytes.min(rest)).await)?);
        if records.is_empty() && max_bytes < BATCH_BYTES {
            records = self.decode(file, offset, ignore_not_found(self.disk.read(&name, offset, BATCH_BYTES.min(rest)).await)?);
            records.truncate(1);
        }
        if records.is_empty() {
            let now = self.clock.now();
            records.push((file.position(file.length), Record::Loss(Cause::Damaged, Times { earliest: file.created().min(now), latest: now })));
        }
        Ok(records)
    }
}
