//! The plain-HTTP port of a process: `/metrics`, `/healthz` and the like. GET only, one answer a connection.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use http::header::{CONTENT_TYPE, HeaderValue};
use http::{Method, Request, Response, StatusCode};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;

use crate::{Stop, Tasks, accept};

/// A scraper's request line and headers fit easily.
const MAX_HEAD: usize = 8 * 1024;

/// Time for a whole exchange.
const EXCHANGE: Duration = Duration::from_secs(5);

/// A handful of scrapers and probes; more wait.
const MAX_CONNECTIONS: usize = 32;

/// An answer: status code and text.
pub struct Page {
    pub status: u16,
    pub body: String,
}

impl Page {
    pub fn ok(body: impl Into<String>) -> Self {
        Self { status: 200, body: body.into() }
    }

    pub fn unavailable(body: impl Into<String>) -> Self {
        Self { status: 503, body: body.into() }
    }
}

/// Answers paths until stopped. `None` from `page` is a 404.
pub fn serve(tasks: &Tasks, listener: TcpListener, page: impl Fn(&str) -> Option<Page> + Send + Sync + 'static) {
    let (page, connections, inner) = (Arc::new(page), Arc::new(Semaphore::new(MAX_CONNECTIONS)), tasks.clone());
    let mut stop: Stop = tasks.stop_signal();
    tasks.spawn("status-server", async move {
        loop {
            let Ok(permit) = Arc::clone(&connections).acquire_owned().await else { return };
            let Some((stream, _)) = stop.or(accept::next(|| listener.accept())).await else { return };
            let page = Arc::clone(&page);
            inner.spawn("status-request", async move {
                let _permit = permit;
                // A client that leaves or dawdles is its own loss.
                let _ = tokio::time::timeout(EXCHANGE, answer(stream, &*page)).await;
            });
        }
    });
}

async fn answer(stream: TcpStream, page: &impl Fn(&str) -> Option<Page>) -> hyper::Result<()> {
    let respond = |request: Request<Incoming>| {
        let Page { status, body } = match *request.method() {
            Method::GET => page(request.uri().path()).unwrap_or_else(|| Page { status: 404, body: "not found\n".to_owned() }),
            _ => Page { status: 405, body: "only GET is served here\n".to_owned() },
        };
        let mut response = Response::new(body);
        *response.status_mut() = StatusCode::from_u16(status).unwrap_or(StatusCode::SERVICE_UNAVAILABLE);
        response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("text/plain; version=0.0.4; charset=utf-8"));
        std::future::ready(Ok::<_, Infallible>(response))
    };
    let mut http = http1::Builder::new();
    http.keep_alive(false).half_close(true).title_case_headers(true).max_buf_size(MAX_HEAD);
    http.serve_connection(TokioIo::new(stream), service_fn(respond)).await
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    async fn get(address: std::net::SocketAddr, request: &str) -> String {
        let mut stream = TcpStream::connect(address).await.unwrap();
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await.unwrap();
        answer
    }

    #[tokio::test]
    async fn known_paths_are_answered() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let tasks = Tasks::new("test");
        serve(&tasks, listener, |path| (path == "/healthz").then(|| Page::ok("ok")));
        assert!(get(address, "GET /healthz?verbose HTTP/1.1\r\n\r\n").await.ends_with("\r\n\r\nok"));
        assert!(get(address, "GET /other HTTP/1.1\r\n\r\n").await.starts_with("HTTP/1.1 404 "));
        assert!(get(address, "POST /healthz HTTP/1.1\r\n\r\n").await.starts_with("HTTP/1.1 405 "));
        tasks.stop(Duration::from_secs(1)).await;
        assert_eq!(tasks.running(), 0);
    }
}
