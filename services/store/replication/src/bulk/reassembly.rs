//! Puts fragments together again. Pure.

use std::collections::HashMap;
use std::time::Duration;

use bytes::Bytes;
use tokio::time::Instant;
use wheelhouse_base::HostName;
use wheelhouse_rocks::codec::{DecodeError, Reader};

use crate::transport::MAX_FRAME_BYTES;

/// A sender does not report that it has cancelled a frame, so one without a fragment for this long is dropped.
const ABANDONED_AFTER: Duration = Duration::from_secs(60);

/// The incomplete frames, by sender and transfer id.
#[derive(Default)]
pub struct Reassembly(HashMap<(HostName, u64), (Vec<u8>, Instant)>);

impl Reassembly {
    /// Returns the frame that `fragment` completes. Fails if an earlier fragment was lost with its connection.
    pub fn add(&mut self, from: &HostName, fragment: Bytes, now: Instant) -> Result<Option<Bytes>, DecodeError> {
        if fragment.is_empty() {
            return Ok(None);
        }
        let mut r = Reader::new(fragment);
        let key = (from.clone(), r.u64()?);
        let (size, offset) = (r.u64()?, r.u64()?);
        let bytes = r.rest();
        let mut frame = self.0.remove(&key).map(|(frame, _)| frame).unwrap_or_default();
        if size > MAX_FRAME_BYTES as u64 || offset != frame.len() as u64 || offset + bytes.len() as u64 > size {
            return Err(DecodeError::Invalid("fragment does not continue its frame"));
        }
        frame.reserve_exact((size - offset) as usize);
        frame.extend_from_slice(&bytes);
        if frame.len() as u64 == size {
            return Ok(Some(frame.into()));
        }
        self.0.insert(key, (frame, now));
        Ok(None)
    }

    pub fn drop_abandoned(&mut self, now: Instant) {
        self.0.retain(|_, (_, continued)| now < *continued + ABANDONED_AFTER);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frames_interleave_and_one_with_a_gap_is_refused() {
        let (mut frames, from, now) = (Reassembly::default(), "a".parse().unwrap(), Instant::now());
        let mut add = |fragment: &'static [u8]| frames.add(&from, Bytes::from_static(fragment), now);
        assert_eq!([add(b"\x01\x04\x00ab"), add(b"\x02\x03\x00x"), add(b"\x03\x02\x00y")], [Ok(None), Ok(None), Ok(None)]);
        assert_eq!(add(b"\x01\x04\x02cd"), Ok(Some("abcd".into())));
        assert!(add(b"\x02\x03\x02z").is_err());
        assert!(add(b"\x04\x01\x00too long").is_err());
        assert_eq!(frames.0.len(), 1);
        frames.drop_abandoned(now + ABANDONED_AFTER);
        assert!(frames.0.is_empty());
    }
}
