//! Sends the records to a cluster that waits for them. Every request can be repeated, so an election or a restart only delays the import.

use std::time::{Duration, Instant};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use wheelhouse_base::limits::MAX_VALUE_BYTES;
use wheelhouse_base::{Backoff, Revision};
use wheelhouse_tenant_client::{Api, ApiError};
use wheelhouse_tenant_types::{ImportAttempt, ImportBatch, ImportRecord, ImportReport, ImportStart};

use super::source::Source;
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

/// One attempt to import a cluster.
pub struct Upload<'a> {
    api: &'a Api,
    name: &'a str,
    attempt: ImportAttempt,
}

impl<'a> Upload<'a> {
    /// Waits for the cluster's replicas, and discards what an earlier attempt has sent.
    pub async fn start(api: &'a Api, name: &'a str, revision: Revision) -> Result<Self, CliError> {
        let request = ImportStart { revision };
        Ok(Self { api, name, attempt: retry(|| api.start_import(name, &request)).await?.value })
    }

    pub async fn send(&self, source: &Source) -> Result<ImportReport, CliError> {
        let (mut report, batches) = plan(source);
        let total: usize = batches.iter().map(Vec::len).sum();
        let mut progress = Progress::default();
        let mut sent = 0;
        for batch in batches {
            progress.say(&format!("cluster {}: {} % of {total} records sent", self.name, sent * 100 / total));
            let records = batch.iter().map(|(key, value)| ImportRecord { key: (*key).clone(), value: STANDARD.encode(value) }).collect();
            let request = ImportBatch { attempt: self.attempt.attempt.clone(), records };
            let answer = retry(|| self.api.import_objects(self.name, &request)).await;
            add(&mut report, answer.inspect_err(|_| progress.end())?.value);
            sent += batch.len();
        }
        progress.finish(true);
        Ok(report)
    }

    /// Opens the cluster to clients.
    pub async fn finish(self) -> Result<(), CliError> {
        match retry(|| self.api.finish_import(self.name, &self.attempt)).await {
            // A retry after a lost response finds the import closed.
            Err(error) if error.code() != 410 => Err(error.into()),
            _ => Ok(()),
        }
    }
}

async fn retry<T, F: Future<Output = Result<T, ApiError>>>(call: impl Fn() -> F) -> Result<T, ApiError> {
    let (started, mut pause) = (Instant::now(), RETRY.first);
    loop {
        match call().await {
            Err(error) if error.may_pass() && started.elapsed() < RETRY_TIMEOUT => tokio::time::sleep(pause).await,
            answer => return answer,
        }
        pause = RETRY.after(pause);
    }
}

/// The batches in the order in which a cluster needs them, and a report on the records that are not sent.
pub fn plan(source: &Source) -> (ImportReport, Vec<Vec<Record<'_>>>) {
    let mut report = ImportReport::default();
    if source.foreign_keys > 0 {
        report.skipped.insert("keys outside /registry/".to_owned(), source.foreign_keys);
    }
    let (fitting, too_large): (Vec<Record<'_>>, Vec<_>) = source.records.iter().partition(|record| size(record) <= MAX_VALUE_BYTES);
    report.invalid.extend(too_large.into_iter().map(|(key, _)| (key.clone(), format!("it is larger than {MAX_VALUE_BYTES} bytes"))));
    let (first, rest): (Vec<Record<'_>>, Vec<_>) = fitting.iter().partition(|(key, _)| FIRST.iter().any(|prefix| key.starts_with(prefix)));
    let planned = batches(&first).chain(batches(&rest)).map(<[_]>::to_vec).collect();
    (report, planned)
}

/// Adds a cluster's report on one batch.
pub fn add(report: &mut ImportReport, batch: ImportReport) {
    report.imported += batch.imported;
    for (reason, count) in batch.skipped {
        *report.skipped.entry(reason).or_default() += count;
    }
    report.invalid.extend(batch.invalid);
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
