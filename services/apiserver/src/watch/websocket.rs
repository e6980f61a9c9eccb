//! A watch over a WebSocket, as Java's fabric8 client and browsers open it.
//!
//! It is an ordinary watch whose body is cut into one message for each event: text for JSON, and
//! binary without the length prefix for protobuf. An idle watch holds no buffer for its events.

use std::io;

use bytes::{Buf, Bytes, BytesMut};
use http::header::{HeaderValue, SEC_WEBSOCKET_PROTOCOL};
use http_body_util::BodyExt;
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufWriter};
use wheelhouse_runtime::budget::Account;
use wheelhouse_streaming::CHUNK;
use wheelhouse_streaming::websocket::frame::{decode, encode_head};
use wheelhouse_streaming::websocket::socket::pong;
use wheelhouse_streaming::websocket::{self, Frame, Opcode};

use crate::body::Body;
use crate::connect::{upgrade, websocket_accepted};
use crate::nodes::Stream;
use crate::registry::Call;
use crate::request::Answer;
use crate::request::media::Encoding;
use crate::respond::Reply;
use crate::transit::backlog::unless_stalled;

/// A client has only pings and a close to send, and no budget is charged for its frames.
const MAX_CLIENT_FRAME_BYTES: usize = 4096;

/// Close codes (RFC 6455, 7.4.1).
const NORMAL_CLOSURE: u16 = 1000;
const MESSAGE_TOO_BIG: u16 = 1009;

/// Whether the request asks for a WebSocket, on a connection that can become one.
pub fn is_asked(call: &Call<'_>) -> bool {
    websocket::is_upgrade(call.headers) && upgrade::client(call).is_ok()
}

/// Answers 101 and sends `events`, an uncompressed body whose pieces hold whole events.
pub fn switch(call: &Call<'_>, events: Body, encoding: Encoding) -> Answer<Reply> {
    let (streaming, client) = upgrade::client(call)?;
    let mut headers = websocket_accepted(call, "")?;
    // A browser needs one of its protocols back, although none changes the messages. Another of
    // them may hold its token.
    let protocol = websocket::offered(call.headers).into_iter().find(|protocol| !protocol.starts_with("base64url.bearer."));
    headers.extend(protocol.and_then(|protocol| HeaderValue::from_str(protocol).ok()).map(|protocol| (SEC_WEBSOCKET_PROTOCOL, protocol)));
    let account = call.server.transit().clone();
    upgrade::switch_client(call.server, Some(streaming), client, headers, move |client| serve(client, events, encoding, account))
}

async fn serve(mut client: impl Stream, mut events: Body, encoding: Encoding, account: Account) -> io::Result<()> {
    let mut received = BytesMut::new();
    let code = loop {
        match decode(&mut received, true).map_err(io::Error::other)? {
            Some(Frame { opcode: Opcode::Close, .. }) => break NORMAL_CLOSURE,
            Some(Frame { opcode: Opcode::Ping, payload, .. }) => send(&mut client, &[pong(payload)], &account).await?,
            Some(_) => {}
            // `decode` reserves room for the frame that it waits for.
            None if received.capacity() > MAX_CLIENT_FRAME_BYTES => break MESSAGE_TOO_BIG,
            None => tokio::select! {
                read = client.read_buf(&mut received) => if read? == 0 {
                    return Ok(());
                },
                piece = events.frame() => match piece {
                    Some(Ok(piece)) => send(&mut client, &messages(piece.into_data().unwrap_or_default(), encoding), &account).await?,
                    _ => break NORMAL_CLOSURE,
                },
            },
        }
    };
    drop((events, received));
    send(&mut client, &[Frame::close(code)], &account).await?;
    unless_stalled(&account, client.shutdown()).await
}

fn messages(mut piece: Bytes, encoding: Encoding) -> Vec<Frame> {
    let next = || match encoding {
        Encoding::Protobuf => {
            let length = piece.try_get_u32().ok()? as usize;
            Some(Frame::binary(piece.split_to(length)))
        }
        _ => {
            let length = memchr::memchr(b'\n', &piece)? + 1;
            Some(Frame { fin: true, opcode: Opcode::Text, payload: piece.split_to(length) })
        }
    };
    std::iter::from_fn(next).collect()
}

/// Small frames leave together, and large ones are not copied.
async fn send(client: &mut impl Stream, frames: &[Frame], account: &Account) -> io::Result<()> {
    let mut out = BufWriter::with_capacity(CHUNK, client);
    let mut head = BytesMut::new();
    for frame in frames {
        head.clear();
        encode_head(frame, false, &mut head);
        for bytes in std::iter::once(&head[..]).chain(frame.payload.chunks(CHUNK)) {
            unless_stalled(account, out.write_all(bytes)).await?;
        }
    }
    unless_stalled(account, out.flush()).await
}
