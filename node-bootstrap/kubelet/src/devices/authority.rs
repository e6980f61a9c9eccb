//! Makes the `:authority` of gRPC clients on Unix sockets acceptable to `h2`.
//!
//! grpc-go and gRPC's C core send the socket's path there, plain or percent-encoded. `h2` resets such a stream before a service sees it, and
//! has no option to allow it. So this reader overwrites every literal `:authority` value with as many `x` as it has bytes on the wire.
//!
//! No length changes, so nothing is buffered or decoded. A Huffman-coded value becomes shorter than the client believes. The server's HPACK
//! table then evicts later than the client's, which is harmless: indexes count from the newest entry (RFC 7541, section 2.3.3).

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, ReadBuf};

const PREFACE_LENGTH: usize = 24;
const HEADERS: u8 = 0x1;
const CONTINUATION: u8 = 0x9;
const PADDED: u8 = 0x8;
const PRIORITY: u8 = 0x20;
const PRIORITY_LENGTH: usize = 5;
const AUTHORITY: &[u8] = b":authority";
/// The position of `:authority` in HPACK's static table.
const AUTHORITY_INDEX: u8 = 1;
/// Marks a Huffman-coded string, an indexed field, and an integer that continues.
const HIGH_BIT: u8 = 0x80;

/// The client's half of an HTTP/2 connection.
pub struct AnyAuthority<R> {
    reader: R,
    frames: Frames,
}

impl<R> AnyAuthority<R> {
    pub fn new(reader: R) -> Self {
        Self { reader, frames: Frames::default() }
    }
}

impl<R: AsyncRead + Unpin> AsyncRead for AnyAuthority<R> {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let start = buffer.filled().len();
        ready!(Pin::new(&mut self.reader).poll_read(context, buffer))?;
        for byte in &mut buffer.filled_mut()[start..] {
            self.frames.step(byte);
        }
        Poll::Ready(Ok(()))
    }
}

/// Finds the header blocks in a stream of frames (RFC 9113, section 6.2). Malformed frames are left for `h2` to refuse.
#[derive(Default)]
struct Frames {
    /// Bytes read of the connection preface.
    preface: usize,
    header: [u8; 9],
    /// Bytes read of the current frame, including its header.
    position: usize,
    padding: usize,
    field: Field,
}

impl Frames {
    fn step(&mut self, byte: &mut u8) {
        if self.preface < PREFACE_LENGTH {
            self.preface += 1;
            return;
        }
        match self.position.checked_sub(self.header.len()) {
            None => self.header[self.position] = *byte,
            Some(offset) => self.payload(offset, byte),
        }
        self.position += 1;
        if self.position == self.header.len() + self.length() {
            self.position = 0;
            self.padding = 0;
        }
    }

    fn length(&self) -> usize {
        self.header[..3].iter().fold(0, |length, byte| (length << 8) | usize::from(*byte))
    }

    fn payload(&mut self, offset: usize, byte: &mut u8) {
        let flags = match self.header[3] {
            HEADERS => self.header[4],
            CONTINUATION => 0,
            _ => return,
        };
        let padded = flags & PADDED != 0;
        if padded && offset == 0 {
            self.padding = usize::from(*byte);
        }
        let start = usize::from(padded) + if flags & PRIORITY == 0 { 0 } else { PRIORITY_LENGTH };
        if offset >= start && offset + self.padding < self.length() {
            self.field = self.field.step(byte);
        }
    }
}

/// What the next byte of a header block is (RFC 7541, section 6).
#[derive(Clone, Copy, Default)]
enum Field {
    #[default]
    Start,
    /// The rest of a long index or table size.
    Index {
        has_value: bool,
    },
    Length(Part),
    /// The rest of a string's length, seven bits at a time.
    LongLength {
        part: Part,
        length: usize,
        shift: u32,
    },
    Text {
        part: Part,
        left: usize,
    },
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Part {
    /// A literal name that equals `:authority` so far.
    AuthorityName,
    AuthorityValue,
    OtherName,
    OtherValue,
}

impl Field {
    fn step(self, byte: &mut u8) -> Self {
        match self {
            Self::Start => Self::start(*byte),
            Self::Index { .. } if *byte & HIGH_BIT != 0 => self,
            Self::Index { has_value: true } => Self::Length(Part::OtherValue),
            Self::Index { has_value: false } => Self::Start,
            Self::Length(mut part) => {
                match part {
                    Part::AuthorityValue => *byte &= !HIGH_BIT,
                    Part::AuthorityName if usize::from(*byte) != AUTHORITY.len() => part = Part::OtherName,
                    _ => {}
                }
                match usize::from(*byte & !HIGH_BIT) {
                    length @ 127 => Self::LongLength { part, length, shift: 0 },
                    length => Self::text(part, length),
                }
            }
            Self::LongLength { part, length, shift } => {
                let length = length.saturating_add(usize::from(*byte & !HIGH_BIT).checked_shl(shift).unwrap_or(usize::MAX));
                if *byte & HIGH_BIT == 0 { Self::text(part, length) } else { Self::LongLength { part, length, shift: shift.saturating_add(7) } }
            }
            Self::Text { mut part, left } => {
                match part {
                    Part::AuthorityValue => *byte = b'x',
                    Part::AuthorityName if *byte != AUTHORITY[AUTHORITY.len() - left] => part = Part::OtherName,
                    _ => {}
                }
                Self::text(part, left - 1)
            }
        }
    }

    fn start(byte: u8) -> Self {
        let (mask, has_value) = match byte {
            0x80.. => (0x7f, false), // An indexed field.
            0x40.. => (0x3f, true),  // A literal that enters the table.
            0x20.. => (0x1f, false), // A new table size.
            _ => (0x0f, true),       // A literal that does not.
        };
        match byte & mask {
            index if index == mask => Self::Index { has_value },
            _ if !has_value => Self::Start,
            0 => Self::Length(Part::AuthorityName),
            AUTHORITY_INDEX => Self::Length(Part::AuthorityValue),
            _ => Self::Length(Part::OtherValue),
        }
    }

    fn text(part: Part, left: usize) -> Self {
        match part {
            _ if left > 0 => Self::Text { part, left },
            Part::AuthorityName => Self::Length(Part::AuthorityValue),
            Part::OtherName => Self::Length(Part::OtherValue),
            Part::AuthorityValue | Part::OtherValue => Self::Start,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(kind: u8, flags: u8, payload: &[u8]) -> Vec<u8> {
        let length = u32::try_from(payload.len()).unwrap().to_be_bytes();
        [&length[1..], &[kind, flags, 0, 0, 0, 1], payload].concat()
    }

    fn rewritten(frames: &[u8]) -> Vec<u8> {
        let mut bytes = [b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", frames].concat();
        let mut state = Frames::default();
        bytes.iter_mut().for_each(|byte| state.step(byte));
        bytes.split_off(PREFACE_LENGTH)
    }

    #[test]
    fn only_authority_values_change() {
        let long = |fill: u8| [&[0x7f, 0x81, 0x01][..], &[fill; 256]].concat();
        let cases: [(&[u8], &[u8]); 5] = [
            (b"\x83\x41\x04/a/b\x44\x02/p", b"\x83\x41\x04xxxx\x44\x02/p"),
            (b"\x3f\xe1\x1f\x01\x82\xf1\xe3\xbe", b"\x3f\xe1\x1f\x01\x02xx\xbe"),
            (b"\x40\x0a:authority\x03%2F\x40\x0auser-agent\x01/", b"\x40\x0a:authority\x03xxx\x40\x0auser-agent\x01/"),
            (b"\x0f\x01\x03\x41\x01/\xff\x41\x41\x01/", b"\x0f\x01\x03\x41\x01/\xff\x41\x41\x01x"),
            (&[&[0x41][..], &long(b'/'), &[0x44], &long(b'/')].concat(), &[&[0x41][..], &long(b'x'), &[0x44], &long(b'/')].concat()),
        ];
        for (sent, expected) in cases {
            assert_eq!(rewritten(&frame(HEADERS, 0, sent)), frame(HEADERS, 0, expected));
        }
    }

    #[test]
    fn padding_priority_and_data_are_skipped_and_continuations_followed() {
        let frames = |first: u8, second: u8| {
            let headers = frame(HEADERS, PADDED | PRIORITY, &[2, 0x41, 1, 0, 0, 0, 0x41, 2, first, 0, 0]);
            [frame(0x4, 0, &[]), headers, frame(CONTINUATION, 0x4, &[second]), frame(0x0, 0, b"\x41\x01/")].concat()
        };
        assert_eq!(rewritten(&frames(b'/', b'%')), frames(b'x', b'x'));
    }
}
