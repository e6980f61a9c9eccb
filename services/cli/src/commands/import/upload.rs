//! Sends the records to a cluster that waits for them. Every request can be repeated, so an election or a restart only delays the import.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use serde_json::{Value, json};
use wheelhouse_base::limits::MAX_VALUE_BYTES;
use wheelhouse_base::{Backoff, Revision};
use wheelhouse_tenant_client::ApiError;

use super::source::Source;
use crate::api::Api;
use crate::error::CliError;
use crate::output::Progress;

/// A batch ends before either limit, unless it has a single record. The server takes 1,000 records and 3 MiB.
const BATCH_RECORDS: usize = 500;
const BATCH_BYTES: usize = 512 * 1024;

/// The server needs these to translate custom resources and Services, so they go in earlier batches.
const FIRST: [&str; 3] = ["/registry/apiextensions.k8s.io/", "/registry/ipaddresses/", "/registry/servicecidrs/"];

const RETRY: Backoff = Backoff { first: Duration::from_millis(100), max: Duration::from_secs(2) };
/// How long one request is retried.
const RETRY_TIMEOUT: Duration = Duration::from_secs(120);

type Record<'a> = (&'a String, &'a Bytes);

/// What became of the snapshot's records.
#[derive(Default)]
pub struct Report {
    pub imported: u64,
    /// Counts by reason.
    pub skipped: BTreeMap<String, u64>,
    /// Messages by key.
    pub invalid: BTreeMap<String, String>,
}

/// One attempt to import a cluster.
pub struct Upload<'a> {
    api: &'a Api,
    name: &'a str,
    attempt: Value,
}

impl<'a> Upload<'a> {
    /// Waits for the cluster's replicas, and discards what an earlier attempt has sent.
    pub async fn start(api: &'a Api, name: &'a str, revision: Revision) -> Result<Self, CliError> {
        let upload = Self { api, name, attempt: Value::Null };
        let attempt = upload.post("start", &json!({"revision": revision})).await?["attempt"].take();
        Ok(Self { attempt, ..upload })
    }

    pub async fn send(&self, source: &Source) -> Result<Report, CliError> {
        let (mut report, batches) = plan(source);
        let total: usize = batches.iter().map(Vec::len).sum();
        let mut progress = Progress::default();
        let mut sent = 0;
        for batch in batches {
            progress.say(&format!("cluster {}: {} % of {total} records sent", self.name, sent * 100 / total));
            let records: Vec<Value> = batch.iter().map(|(key, value)| json!({"key": key, "value": STANDARD.encode(value)})).collect();
            let answer = self.post("objects", &json!({"attempt": self.attempt, "records": records})).await;
            report.add(&answer.inspect_err(|_| progress.end())?);
            sent += batch.len();
        }
        progress.finish(true);
        Ok(report)
    }

    /// Opens the cluster to clients.
    pub async fn finish(self) -> Result<(), CliError> {
        match self.post("finish", &json!({"attempt": self.attempt})).await {
            // A retry after a lost response finds the import closed.
            Err(error) if error.code() != 410 => Err(error.into()),
            _ => Ok(()),
        }
    }

    async fn post(&self, step: &str, body: &Value) -> Result<Value, ApiError> {
        let (started, mut pause) = (Instant::now(), RETRY.first);
        loop {
            match self.api.post(&format!("/v1/clusters/{}/import/{step}", self.name), body).await {
                Err(error) if error.may_pass() && started.elapsed() < RETRY_TIMEOUT => tokio::time::sleep(pause).await,
                answer => return answer,
            }
            pause = RETRY.after(pause);
        }
    }
}

/// The batches in the order in which a cluster needs them, and a report on the records that are not sent.
pub fn plan(source: &Source) -> (Report, Vec<Vec<Record<'_>>>) {
    let mut report = Report::default();
    if source.foreign_keys > 0 {
        report.skipped.insert("keys outside /registry/".to_owned(), source.foreign_keys as u64);
    }
    let (fitting, too_large): (Vec<Record<'_>>, Vec<_>) = source.records.iter().partition(|record| size(record) <= MAX_VALUE_BYTES);
    report.invalid.extend(too_large.into_iter().map(|(key, _)| (key.clone(), format!("it is larger than {MAX_VALUE_BYTES} bytes"))));
    let (first, rest): (Vec<Record<'_>>, Vec<_>) = fitting.iter().partition(|(key, _)| FIRST.iter().any(|prefix| key.starts_with(prefix)));
    let planned = batches(&first).chain(batches(&rest)).map(<[_]>::to_vec).collect();
    (report, planned)
}

impl Report {
    /// Adds a cluster's report on one batch.
    pub fn add(&mut self, batch: &Value) {
        let entries = |field: &str| batch[field].as_object().into_iter().flatten();
        self.imported += batch["imported"].as_u64().unwrap_or(0);
        for (reason, count) in entries("skipped") {
            *self.skipped.entry(reason.clone()).or_default() += count.as_u64().unwrap_or(0);
        }
        self.invalid.extend(entries("invalid").map(|(key, message)| (key.clone(), message.as_str().unwrap_or_default().to_owned())));
    }
}

fn size((key, value): &Record<'_>) -> usize {
    key.len() + value.len()
}

fn batches<'r, 'a>(mut records: &'r [Record<'a>]) -> impl Iterator<Item = &'r [Record<'a>]> {
    std::iter::from_fn(move || {
        let mut bytes = 0;
        let fitting = records.iter().take(BATCH_RECORDS).take_while(|record| {
            bytes += size(record);
            bytes <= BATCH_BYTES
        });
        let count = fitting.count().max(1);
        records.split_off(..count)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn batches_are_bounded_and_a_large_record_goes_alone() {
        let (key, small, large) = (String::new(), Bytes::from("x"), Bytes::from(vec![0; BATCH_BYTES + 1]));
        let mut records = vec![(&key, &small); BATCH_RECORDS + 3];
        records[BATCH_RECORDS + 1].1 = &large;
        assert_eq!(batches(&records).map(<[_]>::len).collect::<Vec<_>>(), [BATCH_RECORDS, 1, 1, 1]);
        assert_eq!(batches(&[]).count(), 0);
    }
}
