//! Reading a watch: JSON events, one per line.

use std::io::{self, Read};

use bytes::{Buf, BufMut, Bytes, BytesMut};
use flate2::bufread::GzDecoder;
use http::Method;
use http::header::CONTENT_TYPE;
use http_body_util::BodyExt;
use serde::Deserialize;
use serde_json::Value;
use wheelhouse_base::limits::MAX_REQUEST_BYTES;

use crate::client::refusal;
use crate::{Client, ClientError, ResponseBody, feed};

/// The longest line that is read: the largest object, its event around it, and room for what the server adds.
const MAX_LINE_BYTES: usize = 2 * MAX_REQUEST_BYTES;

/// The largest frame of a feed, compressed or not.
const MAX_FRAME_BYTES: usize = feed::FRAME_BYTES + MAX_LINE_BYTES;

#[derive(Clone, Debug, PartialEq)]
pub enum WatchEvent {
    Added(Value),
    Modified(Value),
    /// The object as it was, at the revision of its deletion.
    Deleted(Value),
    /// Nothing that matters to this watch happened up to this resourceVersion.
    Bookmark(String),
}

/// An open watch. Dropping it closes the stream.
pub struct Watcher {
    path: String,
    body: ResponseBody,
    buffer: BytesMut,
    /// For a feed: what has arrived and is still compressed.
    frames: Option<BytesMut>,
}

#[derive(Deserialize)]
struct Line {
    #[serde(rename = "type")]
    kind: String,
    object: Value,
}

impl Watcher {
    pub(crate) fn new(path: String, body: ResponseBody) -> Self {
        Self { path, body, buffer: BytesMut::new(), frames: None }
    }

    pub(crate) async fn open(client: &Client, path: String) -> Result<Self, ClientError> {
        let response = client.send(Method::GET, &path, None, Bytes::new()).await?;
        let code = response.status();
        if !code.is_success() {
            let bytes = response.into_body().collect().await.map_err(ClientError::Body)?.to_bytes();
            return Err(refusal(Method::GET, &path, code.as_u16(), &bytes));
        }
        let is_feed = response.headers().get(CONTENT_TYPE).is_some_and(|kind| kind == feed::MEDIA_TYPE);
        Ok(Self { frames: is_feed.then(BytesMut::new), ..Self::new(path, response.into_body()) })
    }

    /// The next event; `None` when the server ended the stream, which it does regularly: watch again from the last resourceVersion.
    pub async fn next(&mut self) -> Option<Result<WatchEvent, ClientError>> {
        Some(self.next_line().await?.and_then(|line| self.parse(&line)))
    }

    pub(crate) fn is_feed(&self) -> bool {
        self.frames.is_some()
    }

    pub(crate) async fn next_line(&mut self) -> Option<Result<BytesMut, ClientError>> {
        loop {
            if let Some(end) = self.buffer.iter().position(|b| *b == b'\n') {
                let line = self.buffer.split_to(end);
                self.buffer.advance(1);
                if line.is_empty() {
                    continue;
                }
                return Some(Ok(line));
            }
            if self.buffer.len() > MAX_LINE_BYTES {
                return Some(Err(ClientError::Body("a watch event is over the size limit".into())));
            }
            match self.inflate() {
                Ok(true) => continue,
                Ok(false) => {}
                Err(error) => return Some(Err(ClientError::Body(error.into()))),
            }
            match self.body.frame().await? {
                Err(source) => return Some(Err(ClientError::Body(source))),
                Ok(frame) => {
                    if let Ok(data) = frame.into_data() {
                        self.frames.as_mut().unwrap_or(&mut self.buffer).extend_from_slice(&data);
                    }
                }
            }
        }
    }

    /// Moves the lines of a feed's next frame to the buffer. False if no complete frame has arrived.
    fn inflate(&mut self) -> io::Result<bool> {
        let too_large = || io::Error::other("a feed's frame is over the size limit");
        let Some(frames) = &mut self.frames else { return Ok(false) };
        let Some(length) = frames.first_chunk().map(|header| u32::from_be_bytes(*header) as usize) else { return Ok(false) };
        if length > MAX_FRAME_BYTES {
            return Err(too_large());
        }
        let Some(member) = frames.get(4..4 + length) else { return Ok(false) };
        let mut lines = GzDecoder::new(member).take(MAX_FRAME_BYTES as u64);
        if io::copy(&mut lines, &mut (&mut self.buffer).writer())? == MAX_FRAME_BYTES as u64 {
            return Err(too_large());
        }
        frames.advance(4 + length);
        Ok(true)
    }

    fn parse(&self, line: &[u8]) -> Result<WatchEvent, ClientError> {
        let Line { kind, object } = serde_json::from_slice(line).map_err(|source| self.undecodable(source))?;
        Ok(match kind.as_str() {
            "ADDED" => WatchEvent::Added(object),
            "MODIFIED" => WatchEvent::Modified(object),
            "DELETED" => WatchEvent::Deleted(object),
            "BOOKMARK" => WatchEvent::Bookmark(object["metadata"]["resourceVersion"].as_str().unwrap_or_default().to_owned()),
            _ => return Err(self.refusal(object.to_string().as_bytes())),
        })
    }

    pub(crate) fn undecodable(&self, source: serde_json::Error) -> ClientError {
        ClientError::Decode { method: Method::GET, path: self.path.clone(), source }
    }

    /// The error that the object of an ERROR event stands for.
    pub(crate) fn refusal(&self, status: &[u8]) -> ClientError {
        let code = serde_json::from_slice::<Value>(status).ok().and_then(|status| u16::try_from(status["code"].as_u64()?).ok());
        refusal(Method::GET, &self.path, code.unwrap_or(500), status)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::full_body;

    #[tokio::test]
    async fn events_are_read_line_by_line() {
        let text = "{\"type\":\"ADDED\",\"object\":{\"a\":1}}\n{\"type\":\"BOOKMARK\",\"object\":{\"metadata\":{\"resourceVersion\":\"7\"}}}\n\
                    {\"type\":\"ERROR\",\"object\":{\"kind\":\"Status\",\"apiVersion\":\"v1\",\"status\":\"Failure\",\"reason\":\"Expired\",\"code\":410}}\n";
        let mut watcher = Watcher::new("/x".into(), full_body(text));
        assert_eq!(watcher.next().await.unwrap().unwrap(), WatchEvent::Added(serde_json::json!({"a": 1})));
        assert_eq!(watcher.next().await.unwrap().unwrap(), WatchEvent::Bookmark("7".into()));
        assert!(watcher.next().await.unwrap().unwrap_err().is_gone());
        assert!(watcher.next().await.is_none());
    }
}
