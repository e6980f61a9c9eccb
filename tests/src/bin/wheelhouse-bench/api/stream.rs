//! One watch: splits the stream into events without decoding them, and resumes like an informer when the server ends it.

use std::io::BufRead;

use anyhow::{Context, Result, ensure};
use http_body_util::BodyExt;
use hyper::body::Incoming;
use serde_json::Value;

use super::client::{Client, Format, read};
use super::protobuf;

/// Protobuf events start with their length, in big-endian order.
const LENGTH_PREFIX: usize = 4;

pub struct Watch {
    client: Client,
    worker: usize,
    /// With the query, but without a resourceVersion.
    path: String,
    from: String,
    body: Incoming,
    events: Splitter,
    /// How often the server ended the stream. kube-apiserver does so when a watcher falls behind.
    pub resumes: u64,
}

impl Watch {
    /// Starts at the resourceVersion `from`. If that is empty, the existing objects come first.
    pub async fn start(client: &Client, worker: usize, path: &str, from: &str, format: Format) -> Result<Self> {
        let body = open(client, worker, path, from, format).await?;
        Ok(Self { client: client.clone(), worker, path: path.to_owned(), from: from.to_owned(), body, events: Splitter::new(format), resumes: 0 })
    }

    /// Waits for more of the stream, and calls `each` with every event that it completes.
    pub async fn receive(&mut self, each: impl FnMut(&[u8])) -> Result<()> {
        match self.body.frame().await.transpose().context("a watch failed")? {
            Some(frame) => self.events.feed(frame.data_ref().map_or(&[], |data| data), each),
            None => {
                let from = self.version()?;
                self.body = open(&self.client, self.worker, &self.path, &from, self.events.format).await?;
                self.events.partial.clear();
                self.resumes += 1;
            }
        }
        Ok(())
    }

    /// The resourceVersion of the last event. Fails if that is an error, such as 410 Gone.
    pub fn version(&self) -> Result<String> {
        let last = self.events.last.as_slice();
        if last.is_empty() {
            return Ok(self.from.clone());
        }
        let version = match self.events.format {
            Format::Json => {
                let event: Value = serde_json::from_slice(last).context("invalid watch event")?;
                event["object"]["metadata"]["resourceVersion"].as_str().filter(|_| event["type"] != "ERROR").map(str::to_owned)
            }
            Format::Protobuf => protobuf::event_version(&last[LENGTH_PREFIX..])
                .filter(|(kind, _)| *kind != b"ERROR")
                .map(|(_, version)| String::from_utf8_lossy(version).into_owned()),
        };
        version.with_context(|| format!("a watch ended with {}", String::from_utf8_lossy(last).trim_end()))
    }
}

async fn open(client: &Client, worker: usize, path: &str, from: &str, format: Format) -> Result<Incoming> {
    let version = if from.is_empty() { String::new() } else { format!("&resourceVersion={from}") };
    client.get(worker, &format!("{path}{version}"), format).await
}

/// The resourceVersion from which a watch of `collection` receives only new events.
pub async fn current_version(client: &Client, collection: &str) -> Result<String> {
    let list: Value = serde_json::from_slice(&read(client.get(0, &format!("{collection}?limit=1"), Format::Json).await?).await?)?;
    let version = list["metadata"]["resourceVersion"].as_str().unwrap_or_default();
    ensure!(!version.is_empty(), "the list of {collection} has no resourceVersion");
    Ok(version.to_owned())
}

/// The decimal number after the first `marker` in an event. Works in both formats, because both carry strings unchanged.
pub fn number_after(event: &[u8], marker: &str) -> Option<u64> {
    let start = event.windows(marker.len()).position(|window| window == marker.as_bytes())? + marker.len();
    let digits = event[start..].iter().take_while(|byte| byte.is_ascii_digit()).count();
    str::from_utf8(&event[start..start + digits]).ok()?.parse().ok()
}

struct Splitter {
    format: Format,
    /// The start of an event whose end has not arrived.
    partial: Vec<u8>,
    /// The last complete event.
    last: Vec<u8>,
}

impl Splitter {
    fn new(format: Format) -> Self {
        Self { format, partial: Vec::new(), last: Vec::new() }
    }

    fn feed(&mut self, chunk: &[u8], mut each: impl FnMut(&[u8])) {
        let mut joined = std::mem::take(&mut self.partial);
        let mut rest = if joined.is_empty() {
            chunk
        } else {
            joined.extend_from_slice(chunk);
            &joined
        };
        let mut last = None;
        while let Some(event) = self.event_length(rest).and_then(|length| rest.split_off(..length)) {
            each(event);
            last = Some(event);
        }
        if let Some(last) = last {
            last.clone_into(&mut self.last);
        }
        self.partial = rest.to_vec();
    }

    fn event_length(&self, bytes: &[u8]) -> Option<usize> {
        let mut reader = bytes;
        match self.format {
            // `skip_until` searches a word at a time.
            Format::Json => reader.skip_until(b'\n').ok().filter(|length| bytes[..*length].ends_with(b"\n")),
            Format::Protobuf => Some(LENGTH_PREFIX + u32::from_be_bytes(*bytes.first_chunk()?) as usize),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_are_the_same_for_every_chunk_size() {
        let json: [&[u8]; 3] = [b"{\"a\":1}\n", b"{}\n", b"{\"b\":\"\\n\"}\n"];
        let protobuf: [&[u8]; 3] = [b"\0\0\0\x02\n\n", b"\0\0\0\0", b"\0\0\0\x05hello"];
        for (format, events) in [(Format::Json, json), (Format::Protobuf, protobuf)] {
            let stream = events.concat();
            for size in 1..=stream.len() {
                let (mut splitter, mut found) = (Splitter::new(format), Vec::new());
                stream.chunks(size).for_each(|chunk| splitter.feed(chunk, |event| found.push(event.to_vec())));
                assert_eq!(found, events, "{format:?} in chunks of {size}");
                assert_eq!(splitter.last, events[2]);
            }
        }
    }
}
