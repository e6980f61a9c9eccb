//! S3: one object of compressed JSON lines for each batch. It only puts, so the tenant can lock the objects and grant nothing else.

use std::io::{self, Write};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use flate2::Compression;
use flate2::write::GzEncoder;
use wheelhouse_archive::Objects;

use super::{Failure, Sink, range};
use crate::event::{Event, Source};

/// Includes the client's own retries.
const TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) struct S3(pub Arc<dyn Objects>);

#[async_trait]
impl Sink for S3 {
    async fn send(&self, source: &Source, events: &[Event]) -> Result<(), Failure> {
        let (name, body) = (name(source, events), compress(events).map_err(Failure::temporary)?);
        match tokio::time::timeout(TIMEOUT, self.0.put(&name, body.into())).await {
            // The message has S3's error code, and nothing else of the response.
            Ok(put) => put.map_err(|error| Failure::temporary(error.to_string().replace("backup bucket", "bucket"))),
            Err(_) => Err(Failure::TimedOut { message: format!("no response within {} seconds", TIMEOUT.as_secs()) }),
        }
    }
}

/// By the first event's day in UTC. The numbers are padded, so that a listing is in order.
fn name(source: &Source, events: &[Event]) -> String {
    let (first, last) = range(events);
    let time = events.first().and_then(|event| jiff::Timestamp::from_microsecond(event.time.as_micros()).ok()).unwrap_or_default();
    format!("{}/{}/{first:012}-{last:012}.jsonl.gz", source.log, time.strftime("%Y/%m/%d"))
}

fn compress(events: &[Event]) -> io::Result<Vec<u8>> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::new(3));
    for event in events {
        encoder.write_all(event.json.as_bytes())?;
        encoder.write_all(b"\n")?;
    }
    encoder.finish()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::event::tests::{event, notification, source};

    #[test]
    fn a_batch_is_one_object_of_lines_named_by_log_day_and_range() {
        let events = [7, 9].map(|sequence| event(sequence, &notification("down")));
        assert_eq!(name(&source(None), &events), "c1/2023/11/14/000000000007-000000000009.jsonl.gz");
        let lines = io::read_to_string(flate2::read::GzDecoder::new(&compress(&events).unwrap()[..])).unwrap();
        assert_eq!(lines, format!("{}\n{}\n", events[0].json, events[1].json));
    }
}
