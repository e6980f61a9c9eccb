//! A log's small named records, also in a store that refuses to replace objects.
//!
//! A record is one object. If it cannot be replaced, its new value becomes a *revision*: another object, in a folder that is named after the
//! record's content. Readers prefer the newest revision in that folder. So the next successful replacement, also an older build's, outdates
//! all revisions. A listing that lags yields an earlier value, as the write of a deposed leader does.

use std::collections::BTreeMap;

use bytes::Bytes;
use wheelhouse_archive::{ArchiveError, Listed};
use wheelhouse_base::{Clock, SystemClock, Timestamp};

use crate::Log;

const FOLDER: &str = "record";

impl Log {
    /// Stores something small next to the segments. The last writer wins. `name` consists of `a-z`, `0-9`, `.` and `-`.
    pub async fn put_record(&self, name: &str, body: &[u8]) -> Result<(), ArchiveError> {
        let (path, objects) = (self.record_path(name)?, self.bucket.objects());
        // Stores refuse a replacement with different errors, so any failure counts.
        let Err(refusal) = objects.put(&path, self.envelope().seal(&path, body)).await else { return Ok(()) };
        let Ok(Some(record)) = objects.get(&path).await else { return Err(refusal) };
        let revision = format!("{}/{:020}", revisions_folder(&path, &record), SystemClock.now().as_micros());
        objects.put(&revision, self.envelope().seal(&revision, body)).await
    }

    pub async fn get_record(&self, name: &str) -> Result<Option<Bytes>, ArchiveError> {
        let (path, objects) = (self.record_path(name)?, self.bucket.objects());
        let Some(record) = objects.get(&path).await? else { return Ok(None) };
        let revisions = objects.list(&revisions_folder(&path, &record)).await?;
        // The bucket's clock first, because those of two leaders may differ.
        if let Some(newest) = revisions.iter().max_by_key(|revision| (revision.written, &revision.name))
            && let Some(revision) = objects.get(&newest.name).await?
        {
            return self.envelope().open(&newest.name, &revision).map(Some);
        }
        self.envelope().open(&path, &record).map(Some)
    }

    fn record_path(&self, name: &str) -> Result<String, ArchiveError> {
        let is_valid =
            name.starts_with(|first: char| first != '.') && name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'.' | b'-'));
        if is_valid {
            Ok(format!("{}/{FOLDER}/{name}", self.id().folder()))
        } else {
            Err(ArchiveError::damaged(name, "is not a valid name for a record"))
        }
    }
}

/// The revisions in the listing of a log's folder that a later value has outdated, each with the time of that value.
pub(crate) fn outdated_revisions<'a>(folder: &str, listing: &'a [Listed]) -> Vec<(&'a Listed, Timestamp)> {
    let (prefix, mut by_record) = (format!("{folder}/{FOLDER}/"), BTreeMap::<&str, Vec<&Listed>>::new());
    for object in listing {
        if let Some(record) = object.name.strip_prefix(&prefix).and_then(|name| name.split('_').next()) {
            by_record.entry(record).or_default().push(object);
        }
    }
    let mut outdated = Vec::new();
    for mut values in by_record.into_values() {
        values.sort_by_key(|value| value.written);
        for revision in values.iter().filter(|value| value.name[prefix.len()..].contains('_')) {
            let later = values.get(values.partition_point(|value| value.written <= revision.written));
            outdated.extend(later.map(|later| (*revision, later.written)));
        }
    }
    outdated
}

/// An encrypted object ends in its authentication tag, which differs at each write.
fn revisions_folder(path: &str, record: &[u8]) -> String {
    let tag = record.last_chunk().copied().map_or(0, u64::from_be_bytes);
    format!("{path}_{tag:016x}")
}
