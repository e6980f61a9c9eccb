//! Sends a spool's records to the leader, and asks until they are in the bucket.
//!
//! A record may be sent before it is synced, because no position is used again after a power cut.
//! After a failure, batches are empty until one is answered without an error. So an outage of the bucket moves no events, and they do not
//! pile up in the leaders' memory.

use std::time::Duration;

use tokio::time::{sleep, timeout};
use wheelhouse_base::Backoff;
use wheelhouse_runtime::ignore_not_found;

use super::Shared;
use super::state::{File, MAX_EVENT_BYTES, State};
use crate::Cause;
use crate::block::Times;
use crate::record::Record;
use crate::wire::{Batch, Reply};

/// Larger than any record.
const BATCH_BYTES: u64 = 2 * MAX_EVENT_BYTES as u64;

const SEND_TIMEOUT: Duration = Duration::from_secs(10);

/// While a caller waits for the spool to be empty.
const HURRIED: Backoff = Backoff { first: Duration::from_millis(20), max: Duration::from_millis(500) };

/// About a minute. A quarantined replica may wait for weeks, if its cluster is suspended.
const HURRIED_SENDS: u32 = 128;

impl Shared {
    /// Never returns.
    pub(super) async fn send_all(&self) {
        let paced = Backoff { first: self.timing.send_every, max: 4 * self.timing.send_every };
        let (mut cursor, mut failures, mut hurried) = (0, 0, 0);
        loop {
            self.until(State::has_unacknowledged).await;
            let is_probe = failures > 0;
            let outcome = self.send(cursor, is_probe).await;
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

    /// Returns the reply, and whether the spool has more to send.
    async fn send(&self, cursor: u64, is_probe: bool) -> Result<(Reply, bool), String> {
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
            if is_probe || (bytes > 0 && bytes + unsent > BATCH_BYTES) {
                batch.has_more = true;
                break;
            }
            let records = self.read(file, file.length - unsent).await.map_err(|error| format!("failed to read the audit spool: {}", error.kind()))?;
            batch.has_more = records.last().is_some_and(|(position, _)| *position < file.position(file.length));
            batch.records.extend(records);
            bytes += unsent;
            if batch.has_more {
                break;
            }
        }
        let reply = timeout(SEND_TIMEOUT, self.link.send(batch.encode())).await.map_err(|_| "the leader did not answer".to_owned())??;
        Ok((Reply::decode(reply).ok_or("the leader's reply is malformed, or from a newer build")?, batch.has_more))
    }

    /// At least one record. If the first is unreadable, a loss stands for the rest of the file.
    async fn read(&self, file: File, offset: u64) -> std::io::Result<Vec<(u64, Record)>> {
        let bytes = ignore_not_found(self.disk.read(&file.name(), offset, BATCH_BYTES.min(file.length - offset)).await)?;
        let mut records = self.decode(file, offset, bytes);
        if records.is_empty() {
            let now = self.clock.now();
            records.push((file.position(file.length), Record::Loss(Cause::Damaged, Times { earliest: file.created().min(now), latest: now })));
        }
        Ok(records)
    }
}
