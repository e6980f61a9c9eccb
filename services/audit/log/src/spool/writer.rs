//! Carries out a spool's steps on its disk, and reads its files back.

use std::io::{self, ErrorKind};
use std::time::Duration;

use bytes::Bytes;
use tokio::time::{Instant, sleep, timeout_at};
use wheelhouse_archive::{Envelope, push_sized, read_sized};
use wheelhouse_runtime::ignore_not_found;

use super::Shared;
use super::state::{File, Queued, Step, Taken, marker_name, parse_marker};
use crate::Cause;
use crate::block::Times;
use crate::record::Record;

const RETRY_AFTER: Duration = Duration::from_secs(1);

impl Shared {
    /// Takes over what an earlier process has left.
    pub(super) async fn recover(&self) -> io::Result<()> {
        let listed = self.disk.list().await?;
        let mut files: Vec<File> = listed.iter().filter_map(|(name, length)| File::parse(name, *length)).collect();
        files.sort();
        let marker = listed.iter().filter_map(|(name, _)| parse_marker(name)).min();
        let mut latest = marker.unwrap_or_default();
        if marker.is_some()
            && let Some(file) = files.iter_mut().rfind(|file| file.length > 0)
        {
            // The loss is reported from the last event on, so that event must not be lost later.
            self.disk.sync(&file.name()).await?;
            let records = self.decode(*file, 0, self.disk.read(&file.name(), 0, file.length).await?);
            file.length = records.last().map_or(0, |(position, _)| position - file.position(0));
            for (_, record) in records {
                if let Record::Block(block) = record {
                    latest = latest.max(block.times.latest);
                }
            }
        }
        let (mut state, now) = (self.state.lock(), self.clock.now());
        state.acknowledged = files.iter().map(|file| file.acknowledged).max().unwrap_or_default();
        for file in files {
            if file.bytes_after(state.acknowledged) > 0 {
                state.waiting.push_back((file.position(file.length), file.created()));
            }
            state.stream = file.stream;
            state.files.push_back(file);
        }
        state.marker = marker;
        if marker.is_some() {
            // If the clock has gone back, either time may be the wrong one.
            state.push(Record::Loss(Cause::Crash, Times { earliest: latest.min(now), latest: latest.max(now) }));
        }
        Ok(())
    }

    /// Returns `true` when the spool is closed, and empty or told to stop. Returns `false` if the disk fails while it stops.
    pub(super) async fn write_all(&self) -> bool {
        let mut was_failing = false;
        loop {
            let step = self.state.lock().next_step(Instant::now(), self.clock.now());
            let outcome = match step {
                Step::Done => {
                    self.changed.notify_waiters();
                    return true;
                }
                Step::Wait(deadline) => {
                    match deadline {
                        Some(deadline) => timeout_at(deadline, self.work.notified()).await.unwrap_or_default(),
                        None => self.work.notified().await,
                    }
                    continue;
                }
                Step::Remove(name) => {
                    // What is left is sent again after a restart, and stored once.
                    if let Err(error) = self.disk.remove(&name).await {
                        tracing::warn!(log = %self.log, %error, "failed to delete a file of the audit spool");
                    }
                    continue;
                }
                Step::Open(time) => self.disk.create(&marker_name(time)).await.map(|()| {
                    let mut state = self.state.lock();
                    (state.marker, state.wants_open) = (Some(time), false);
                }),
                Step::Close(time) => {
                    let removed = ignore_not_found(self.disk.remove(&marker_name(time)).await);
                    let mut state = self.state.lock();
                    state.is_closing = false;
                    if removed.is_err() {
                        (state.marker, state.wants_open, state.wants_close) = (Some(time), false, true);
                    }
                    removed
                }
                Step::Create(file) => self.disk.create(&file.name()).await.map(|()| self.state.lock().created(file)),
                Step::Write(file, taken) => self.write(file, taken).await,
                Step::Sync(file) => {
                    let synced = self.disk.sync(&file.name()).await;
                    let mut state = self.state.lock();
                    // In one step, so that no caller takes a failed sync for a success.
                    state.disk_error = synced.as_ref().err().map(|error| error.kind().to_string());
                    state.sync_ended(synced.is_ok());
                    synced
                }
            };
            // Tenants see the error, so it names no path.
            let error = outcome.as_ref().err().map(|error| error.kind().to_string());
            let is_news = std::mem::replace(&mut was_failing, error.is_some()) != error.is_some();
            self.state.lock().disk_error = error;
            self.changed.notify_waiters();
            if let Err(error) = outcome {
                if is_news {
                    tracing::error!(log = %self.log, %error, "failed to write the audit spool; retrying");
                }
                if self.state.lock().is_stopping {
                    return false;
                }
                sleep(RETRY_AFTER).await;
            }
        }
    }

    /// The records from `offset` on with their positions, up to the first that is torn or damaged.
    pub(super) fn decode(&self, file: File, offset: u64, mut bytes: Bytes) -> Vec<(u64, Record)> {
        let (envelope, end) = (Envelope::new(&(self.keys)()), offset + bytes.len() as u64);
        let next = || {
            let name = self.record_name(file, end - bytes.len() as u64);
            let mut body = envelope.decrypt(&name, &read_sized(&mut bytes)?).ok()?;
            Some((file.position(end - bytes.len() as u64), Record::decode(&mut body)?))
        };
        std::iter::from_fn(next).collect()
    }

    async fn write(&self, file: File, mut taken: Taken) -> io::Result<()> {
        let bytes = self.encode(file, &mut taken.queued);
        let length = bytes.len() as u64;
        let written = self.disk.write(&file.name(), file.length, bytes).await;
        let mut state = self.state.lock();
        match &written {
            Ok(()) => state.wrote(&taken, length, Instant::now(), self.clock.now()),
            Err(error) => {
                // The retry overwrites a part that was written. In another file, that part would be stored twice.
                state.is_appendable &= error.kind() != ErrorKind::NotFound;
                state.failed_to_write(taken, Instant::now());
            }
        }
        written
    }

    /// Drafts become records, so that a retry writes the same ones.
    fn encode(&self, file: File, queued: &mut [Queued]) -> Bytes {
        let (envelope, mut out) = (Envelope::new(&(self.keys)()), Vec::new());
        for entry in queued {
            let record = match entry {
                Queued::Draft(draft) => Record::Block(draft.finish()),
                Queued::Record(record) => record.clone(),
            };
            let mut body = Vec::with_capacity(record.bytes());
            record.encode(&mut body);
            let encrypted = envelope.encrypt(&self.record_name(file, file.length + out.len() as u64), &body);
            push_sized(&mut out, |out| out.extend_from_slice(&encrypted));
            *entry = Queued::Record(record);
        }
        out.into()
    }

    /// Binds a record to its log and its place.
    fn record_name(&self, file: File, offset: u64) -> String {
        format!("spool/{}/{}/{}", self.log, file.stream, file.position(offset))
    }
}
