//! A block: some events of one replica, compressed together, with a header by which a search can skip them.

use std::sync::LazyLock;

use bytes::{Buf, BufMut, Bytes};
use memchr::memmem::Finder;
use wheelhouse_archive::{push_sized, read_sized};
use wheelhouse_base::{Timestamp, fnv};

use crate::Event;

/// A block takes no further event from this size on. LZ4 looks no further back.
const BLOCK_BYTES: usize = 64 << 10;

/// Bounds what a reader allocates for a block.
const MAX_BLOCK_BYTES: usize = 16 << 20;

/// Most blocks hold the few events of 20 ms, which alone would hardly compress. Part of the format: never change it.
pub(crate) const DICTIONARY: &[u8] = concat!(
    r#""verb":"delete","verb":"patch","verb":"watch","verb":"list","verb":"create","stage":"ResponseStarted","subresource":"status","#,
    r#""apiGroup":"apps","resource":"configmaps","status":"Failure","message":"","reason":"Forbidden","impersonatedUser":{"#,
    r#""wheelhouse.dev/committed-revision":"","wheelhouse.dev/revision":"","username":"system:node:","groups":["system:nodes","#,
    r#""system:authenticated"],"userAgent":"kubelet/v1.36.0 (linux/amd64) kubernetes/","system:masters","wheelhouse:issued-by:key:"#,
    r#"{"kind":"Event","apiVersion":"audit.k8s.io/v1","level":"Metadata","auditID":"","stage":"ResponseComplete","#,
    r#""requestURI":"/api/v1/namespaces/default/pods/","verb":"get","user":{"username":"system:serviceaccount:kube-system:","uid":"","#,
    r#""groups":["system:serviceaccounts","system:serviceaccounts:kube-system","system:authenticated"],"#,
    r#""extra":{"authentication.kubernetes.io/credential-id":["JTI="],"authentication.kubernetes.io/node-name":[""],"#,
    r#""authentication.kubernetes.io/node-uid":[""],"authentication.kubernetes.io/pod-name":[""],"#,
    r#""authentication.kubernetes.io/pod-uid":[""]}},"sourceIPs":["10.0.0.1"],"userAgent":"kubectl/v1.36.0 (linux/amd64) kubernetes/","#,
    r#""objectRef":{"resource":"pods","namespace":"default","name":"","apiVersion":"v1"},"responseStatus":{"metadata":{},"code":200},"#,
    r#""requestReceivedTimestamp":"2027-01-01T00:00:00.000000Z","stageTimestamp":"2027-01-01T00:00:00.000000Z","#,
    r#""annotations":{"authorization.k8s.io/decision":"allow","authorization.k8s.io/reason":"RBAC: allowed by ClusterRoleBinding \"\" "#,
    r#"of ClusterRole \"\" to ServiceAccount \"\" to Group \"system:"}}"#,
)
.as_bytes();

/// Each occurrence of one of these leaves a mark, together with what follows it. Part of the format.
const MARKED: [&str; 7] = [r#""username":""#, r#""verb":""#, r#""namespace":""#, r#""resource":""#, r#""code":40"#, r#""forbid"#, r#""wheelhouse"#];

static FINDERS: LazyLock<[Finder<'static>; 7]> = LazyLock::new(|| MARKED.map(|key| Finder::new(key.as_bytes())));

/// The range of some events' times.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Times {
    pub earliest: Timestamp,
    pub latest: Timestamp,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Block {
    pub count: u32,
    /// Before compression.
    pub length: u32,
    pub times: Times,
    pub marks: u128,
    pub compressed: Bytes,
}

/// A block that still takes events.
pub(crate) struct Draft {
    count: u32,
    times: Times,
    lines: Vec<u8>,
}

impl Times {
    pub(crate) const NONE: Self = Self { earliest: Timestamp::from_micros(i64::MAX), latest: Timestamp::from_micros(0) };
    pub(crate) const ALL: Self = Self { earliest: Self::NONE.latest, latest: Self::NONE.earliest };

    pub(crate) fn at(time: Timestamp) -> Self {
        Self { earliest: time, latest: time }
    }

    pub(crate) fn union(self, other: Self) -> Self {
        Self { earliest: self.earliest.min(other.earliest), latest: self.latest.max(other.latest) }
    }
}

impl Draft {
    pub(crate) fn new() -> Self {
        Self { count: 0, times: Times::NONE, lines: Vec::with_capacity(BLOCK_BYTES / 8) }
    }

    pub(crate) fn is_full(&self) -> bool {
        self.lines.len() >= BLOCK_BYTES
    }

    pub(crate) fn push(&mut self, time: Timestamp, line: &[u8]) {
        self.count += 1;
        self.times = self.times.union(Times::at(time));
        self.lines.put_i64(time.as_micros());
        push_sized(&mut self.lines, |out| out.extend_from_slice(line));
    }

    pub(crate) fn finish(&self) -> Block {
        let lines = &self.lines[..];
        let found = FINDERS.iter().flat_map(|finder| finder.find_iter(lines).map(move |at| mark(&lines[at..], finder.needle().len())));
        let marks = found.fold(0, |marks, mark| marks | mark);
        let compressed = lz4_flex::block::compress_with_dict(lines, DICTIONARY).into();
        Block { count: self.count, length: lines.len() as u32, times: self.times, marks, compressed }
    }
}

impl Block {
    pub(crate) fn of(events: &[Event]) -> Vec<Self> {
        let mut events = events.iter().peekable();
        let mut blocks = Vec::new();
        while events.peek().is_some() {
            let mut draft = Draft::new();
            while let Some(event) = events.next_if(|_| !draft.is_full()) {
                draft.push(event.time, &event.line);
            }
            blocks.push(draft.finish());
        }
        blocks
    }

    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        out.put_u32(self.count);
        out.put_u32(self.length);
        out.put_i64(self.times.earliest.as_micros());
        out.put_i64(self.times.latest.as_micros());
        out.put_u128(self.marks);
        push_sized(out, |out| out.extend_from_slice(&self.compressed));
    }

    pub(crate) fn decode(body: &mut Bytes) -> Option<Self> {
        let count = body.try_get_u32().ok()?;
        let length = body.try_get_u32().ok().filter(|length| *length as usize <= MAX_BLOCK_BYTES)?;
        let times = Times { earliest: read_time(body)?, latest: read_time(body)? };
        Some(Self { count, length, times, marks: body.try_get_u128().ok()?, compressed: read_sized(body)? })
    }

    /// Decompresses into `buffer`, which a search reuses. Returns each event's time and line, or `None` for a malformed block.
    pub(crate) fn events<'a>(&self, buffer: &'a mut Vec<u8>) -> Option<Vec<(Timestamp, &'a [u8])>> {
        let length = self.length as usize;
        buffer.resize(buffer.len().max(length), 0);
        let filled = lz4_flex::block::decompress_into_with_dict(&self.compressed, &mut buffer[..length], DICTIONARY).ok()?;
        let mut rest: &'a [u8] = &buffer[..filled];
        let mut events = Vec::with_capacity((self.count as usize).min(filled));
        for _ in 0..self.count {
            let time = read_time(&mut rest)?;
            let length = rest.try_get_u32().ok()?;
            let (line, after) = rest.split_at_checked(length as usize)?;
            events.push((time, line));
            rest = after;
        }
        Some(events)
    }
}

/// The marks of every block in which `needle` occurs; none if it starts with no marked key. Its value must be complete.
pub(crate) fn marks_of(needle: &str) -> u128 {
    MARKED.iter().find(|key| needle.starts_with(**key)).map_or(0, |key| mark(needle.as_bytes(), key.len()))
}

/// Two of 128 bits, from a key and at most 64 bytes of its value.
fn mark(text: &[u8], key_length: usize) -> u128 {
    let value = text[key_length..].iter().take(64).take_while(|byte| !matches!(byte, b'"' | b',' | b'}'));
    let hash = fnv::hash64(text[..key_length].iter().chain(value).copied());
    (1 << (hash & 127)) | (1 << ((hash >> 40) & 127))
}

pub(crate) fn read_time(body: &mut impl Buf) -> Option<Timestamp> {
    body.try_get_i64().ok().map(Timestamp::from_micros)
}

pub(crate) fn push_string(out: &mut Vec<u8>, string: &str) {
    push_sized(out, |out| out.extend_from_slice(string.as_bytes()));
}

pub(crate) fn read_string(body: &mut Bytes) -> Option<String> {
    String::from_utf8(read_sized(body)?.to_vec()).ok()
}
