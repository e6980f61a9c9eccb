//! The loopback listener to which the browser returns with an authorization code (RFC 8252, section 7.3).
//!
//! Every local process and every web page can reach the port, so a request without this login's `state` is refused and does not end the wait.

use std::collections::BTreeMap;
use std::io;
use std::net::Ipv4Addr;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use wheelhouse_runtime::accept;

const PATH: &str = "/callback";
/// Of a request's head. The browser sends the cookies of every program on 127.0.0.1.
const MAX_HEAD_BYTES: u64 = 256 * 1024;
/// Browsers open spare connections and leave them idle.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const MAX_CONNECTIONS: usize = 64;

/// The authorization code, or the reason why the service refused.
pub type Response = Result<String, String>;

pub struct Callback {
    listener: TcpListener,
}

impl Callback {
    /// Port 0 selects a free one.
    pub async fn listen(port: u16) -> io::Result<Self> {
        Ok(Self { listener: TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await? })
    }

    pub fn url(&self) -> io::Result<String> {
        Ok(format!("http://{}{PATH}", self.listener.local_addr()?))
    }

    /// Waits for the first request that has `state`. `issuer` is the service that the browser was sent to.
    pub async fn receive(self, state: &str, issuer: &str) -> io::Result<Response> {
        let mut connections = FuturesUnordered::new();
        loop {
            tokio::select! {
                (stream, _) = accept::next(|| self.listener.accept()), if connections.len() < MAX_CONNECTIONS => {
                    connections.push(tokio::time::timeout(REQUEST_TIMEOUT, serve(stream, state, issuer)));
                }
                Some(served) = connections.next() => {
                    if let Ok(Ok(Some(response))) = served {
                        return Ok(response);
                    }
                }
            }
        }
    }
}

async fn serve(mut stream: TcpStream, state: &str, issuer: &str) -> io::Result<Option<Response>> {
    let mut lines = BufReader::new((&mut stream).take(MAX_HEAD_BYTES)).split(b'\n');
    let request_line = lines.next_segment().await?.unwrap_or_default();
    // Closing with unread headers would reset the connection before the browser shows the page.
    while lines.next_segment().await?.is_some_and(|line| !line.trim_ascii().is_empty()) {}
    let response = parse(&String::from_utf8_lossy(&request_line), state, issuer);
    let (status, page) = match response {
        Some(Ok(_)) => ("200 OK", "Wheelhouse has received your login. Close this tab and return to the terminal.\n"),
        Some(Err(_)) => ("200 OK", "The login failed. The terminal shows the reason.\n"),
        None => ("404 Not Found", "This address does not belong to the running login.\n"),
    };
    let headers = "Content-Type: text/plain; charset=utf-8\r\nCache-Control: no-store\r\nConnection: close";
    // The code is valid even if the browser has left.
    let _ = stream.write_all(format!("HTTP/1.1 {status}\r\n{headers}\r\nContent-Length: {}\r\n\r\n{page}", page.len()).as_bytes()).await;
    Ok(response)
}

/// Reads an authorization response (RFC 6749, section 4.1.2). `None` if the request is not one for this login.
fn parse(request_line: &str, state: &str, issuer: &str) -> Option<Response> {
    let query = request_line.strip_prefix("GET ")?.split(' ').next()?.strip_prefix(PATH)?.strip_prefix('?')?;
    let parameters: BTreeMap<_, _> = form_urlencoded::parse(query.as_bytes()).collect();
    let parameter = |name: &str| parameters.get(name).map(ToString::to_string);
    if parameter("state")? != state {
        return None;
    }
    // RFC 9207: another service's code must not be sent to this one.
    if parameter("iss").as_deref() != Some(issuer) {
        return Some(Err(format!("the response does not come from {issuer}")));
    }
    match parameter("error") {
        Some(error) => Some(Err(parameter("error_description").unwrap_or(error))),
        None => parameter("code").map(Ok),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_response_with_the_state_counts() {
        let response = |target: &str| parse(&format!("GET {target} HTTP/1.1\r"), "s", "x");
        assert_eq!(response("/callback?code=a%2Bb&state=s&iss=x"), Some(Ok("a+b".into())));
        assert_eq!(response("/callback?state=s&iss=x&error=access_denied&error_description=not+a+member"), Some(Err("not a member".into())));
        assert_eq!(response("/callback?state=s&iss=x&error=access_denied&code=a"), Some(Err("access_denied".into())));
        assert_eq!(response("/callback?state=s&iss=y&code=a"), Some(Err("the response does not come from x".into())));
        for target in
            ["/callback?code=a", "/callback?code=a&state=t", "/callback?error=x", "/callback?state=s&iss=x", "/other?code=a&state=s", "/", ""]
        {
            assert_eq!(response(target), None, "{target}");
        }
    }

    #[tokio::test]
    async fn idle_connections_and_stray_requests_do_not_end_the_wait() {
        let callback = Callback::listen(0).await.unwrap();
        let address = callback.listener.local_addr().unwrap();
        let browser = async {
            let _idle = TcpStream::connect(address).await.unwrap();
            for (target, status) in [("/favicon.ico", 404), ("/callback?code=forged&state=t", 404), ("/callback?code=c&state=s&iss=x", 200)] {
                let mut stream = TcpStream::connect(address).await.unwrap();
                stream.write_all(format!("GET {target} HTTP/1.1\r\nHost: x\r\n\r\n").as_bytes()).await.unwrap();
                let mut page = String::new();
                stream.read_to_string(&mut page).await.unwrap();
                assert!(page.starts_with(&format!("HTTP/1.1 {status} ")), "{page}");
            }
        };
        let (received, ()) = tokio::join!(callback.receive("s", "x"), browser);
        assert_eq!(received.unwrap(), Ok("c".into()));
    }
}
