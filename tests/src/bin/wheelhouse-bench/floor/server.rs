//! A server that only returns prepared bytes, with the hosts' TLS, HTTP/2 and gathered writes.
//!
//! The request header `Floor` controls it:
//!
//! | Value | Effect |
//! |---|---|
//! | None | Reads the body, and returns the response for this path and query, or an empty one |
//! | `response` | Stores the body and its content headers as that response |
//! | `events` | Stores the body as the events |
//! | `watch` | Opens a stream |
//! | `deliver` | As without the header, and also sends the events to every stream |

use std::collections::HashMap;
use std::convert::Infallible;
use std::path::Path;
use std::sync::Arc;

use anyhow::Result;
use bytes::Bytes;
use http::header::{CONTENT_ENCODING, CONTENT_TYPE};
use http::{HeaderMap, HeaderValue, Request, Response, Uri};
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::body::{Frame, Incoming};
use hyper::server::conn::http2;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{RwLock, watch};
use tokio_rustls::TlsAcceptor;
use wheelhouse_runtime::boxed;
use wheelhouse_runtime::gather::cork;
use wheelhouse_runtime::tls::{CertificateSlot, api_server_config};

/// As in the API server.
const MAX_STREAMS: u32 = 500;

#[derive(Default)]
struct Prepared {
    responses: RwLock<HashMap<Uri, (HeaderMap, Bytes)>>,
    events: watch::Sender<Bytes>,
}

/// Runs until the process is killed. `files` has `tls.crt` and `tls.key`.
pub async fn serve(address: &str, files: &Path) -> Result<()> {
    let read = |name| std::fs::read_to_string(files.join(name));
    let tls = TlsAcceptor::from(api_server_config(CertificateSlot::from_pem(&read("tls.crt")?, &read("tls.key")?)?, &[b"h2"])?);
    let listener = TcpListener::bind(address).await?;
    let prepared = Arc::new(Prepared::default());
    loop {
        let (stream, _) = listener.accept().await?;
        // The client reports a connection that fails.
        tokio::spawn(serve_connection(stream, tls.clone(), Arc::clone(&prepared)));
    }
}

async fn serve_connection(stream: TcpStream, tls: TlsAcceptor, prepared: Arc<Prepared>) -> Result<()> {
    stream.set_nodelay(true)?;
    let (stream, cork) = cork(boxed::tls_stream(tls.accept(stream).await?.into()), true);
    let service = service_fn(move |request| respond(Arc::clone(&prepared), request));
    let connection = http2::Builder::new(TokioExecutor::new()).max_concurrent_streams(MAX_STREAMS).serve_connection(TokioIo::new(stream), service);
    Ok(cork.drive(connection).await??)
}

async fn respond(prepared: Arc<Prepared>, request: Request<Incoming>) -> hyper::Result<Response<UnsyncBoxBody<Bytes, Infallible>>> {
    let (head, body) = request.into_parts();
    let body = body.collect().await?.to_bytes();
    match head.headers.get("floor").map(HeaderValue::as_bytes) {
        Some(b"response") => {
            let content = head.headers.iter().filter(|(name, _)| [CONTENT_TYPE, CONTENT_ENCODING].contains(name));
            let headers: HeaderMap = content.map(|(name, value)| (name.clone(), value.clone())).collect();
            prepared.responses.write().await.insert(head.uri, (headers, body));
            return Ok(Response::default());
        }
        Some(b"events") => {
            prepared.events.send_if_modified(|events| {
                *events = body;
                false
            });
        }
        Some(b"watch") => {
            let deliveries = futures::stream::unfold(prepared.events.subscribe(), |mut events| async move {
                events.changed().await.ok()?;
                let frame = Frame::data(Bytes::clone(&events.borrow()));
                Some((Ok::<_, Infallible>(frame), events))
            });
            return Ok(Response::new(StreamBody::new(deliveries).boxed_unsync()));
        }
        Some(b"deliver") => prepared.events.send_modify(|_| {}),
        _ => {}
    }
    let (headers, body) = prepared.responses.read().await.get(&head.uri).cloned().unwrap_or_default();
    let mut response = Response::new(Full::new(body).boxed_unsync());
    *response.headers_mut() = headers;
    Ok(response)
}
