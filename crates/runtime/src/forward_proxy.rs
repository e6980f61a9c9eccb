//! Tunnels through a company's HTTP proxy with CONNECT (RFC 9110, 9.3.6).
//!
//! The URL and the list of exceptions mean what `HTTPS_PROXY` and `NO_PROXY` mean to Go's
//! `golang.org/x/net/http/httpproxy`, so that kubectl and its plugin take the same route.

use std::net::IpAddr;
use std::{fmt, io};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::Uri;
use percent_encoding::percent_decode_str;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use wheelhouse_base::cidr;

/// A proxy's response to CONNECT has a few short headers.
const MAX_HEAD_BYTES: usize = 16 * 1024;

/// A proxy, and the hosts that are reached without it.
#[derive(Clone)]
pub struct ForwardProxy {
    address: String,
    /// `user:password` in base64.
    credentials: Option<String>,
    /// Separated by commas.
    exceptions: String,
}

/// It does not quote the URL, which may contain a password.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("a proxy's URL must have the form http://[USER:PASSWORD@]HOST[:PORT]")]
pub struct InvalidProxy;

impl ForwardProxy {
    /// `None` for an empty URL. A URL without a scheme is an HTTP URL.
    pub fn parse(url: &str, exceptions: &str) -> Result<Option<Self>, InvalidProxy> {
        let url = url.trim();
        if url.is_empty() {
            return Ok(None);
        }
        let (scheme, rest) = url.split_once("://").unwrap_or(("http", url));
        let (user, rest) = rest.rsplit_once('@').map_or((None, rest), |(user, rest)| (Some(user), rest));
        let parsed: Uri = format!("http://{rest}").parse().map_err(|_| InvalidProxy)?;
        let authority = parsed.authority().filter(|authority| !authority.host().is_empty()).ok_or(InvalidProxy)?;
        if !scheme.eq_ignore_ascii_case("http") || (authority.port_u16().is_none() && authority.as_str() != authority.host()) {
            return Err(InvalidProxy);
        }
        let credentials = user.map(|user| {
            let colon = (!user.contains(':')).then_some(b':');
            STANDARD.encode(percent_decode_str(user).chain(colon).collect::<Vec<u8>>())
        });
        let address = format!("{}:{}", authority.host(), authority.port_u16().unwrap_or(80));
        Ok(Some(Self { address, credentials, exceptions: exceptions.to_owned() }))
    }

    /// The proxy's `host:port`.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// Whether no exception matches. Names are compared, and not resolved.
    pub fn serves(&self, host: &str, port: u16) -> bool {
        !is_excepted(&self.exceptions, host, port)
    }

    /// Turns a connection to the proxy into one to `target`, a `host:port`. Set a deadline around it.
    pub async fn tunnel(&self, mut stream: TcpStream, target: &str) -> io::Result<TcpStream> {
        if !target.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(io::Error::new(io::ErrorKind::InvalidInput, "invalid host name"));
        }
        let authorization = self.credentials.as_ref().map(|basic| format!("Proxy-Authorization: Basic {basic}\r\n")).unwrap_or_default();
        let request = format!("CONNECT {target} HTTP/1.1\r\nHost: {target}\r\n{authorization}\r\n");
        stream.write_all(request.as_bytes()).await?;
        // Unbuffered, because the bytes after the head are the target's.
        let mut head = Vec::new();
        while !head.ends_with(b"\n\r\n") && !head.ends_with(b"\n\n") {
            if head.len() == MAX_HEAD_BYTES {
                return Err(io::Error::other("the proxy's response is too long"));
            }
            head.push(stream.read_u8().await?);
        }
        let head = String::from_utf8_lossy(&head);
        match head.strip_prefix("HTTP/").and_then(|rest| rest.split_whitespace().nth(1)?.parse::<u16>().ok()) {
            Some(200..300) => Ok(stream),
            Some(status @ (401 | 407)) => Err(io::Error::other(format!("the proxy needs a valid user and password in its URL (status {status})"))),
            Some(status) => Err(io::Error::other(format!("the proxy answered CONNECT {target} with status {status}"))),
            None => Err(io::Error::other("the proxy's response is not HTTP")),
        }
    }
}

impl fmt::Debug for ForwardProxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ForwardProxy({})", self.address)
    }
}

/// Whether a list in the form of `NO_PROXY` covers the host.
pub fn is_excepted(exceptions: &str, host: &str, port: u16) -> bool {
    let host = host.trim_matches(['[', ']']).to_ascii_lowercase();
    exceptions.to_ascii_lowercase().split(',').any(|exception| covers(exception.trim(), &host, port))
}

fn covers(exception: &str, host: &str, port: u16) -> bool {
    if exception == "*" {
        return true;
    }
    let with_port = exception.rsplit_once(':').filter(|(name, _)| name.ends_with(']') || !name.contains(':'));
    let (name, only_port) = with_port.unwrap_or((exception, ""));
    if name.is_empty() || (!only_port.is_empty() && only_port != port.to_string()) {
        return false;
    }
    if let Ok(ip) = host.parse::<IpAddr>() {
        return cidr::parse_or_address(name.trim_matches(['[', ']'])).is_some_and(|network| network.contains(&ip.to_canonical()));
    }
    let domain = name.strip_prefix("*.").or_else(|| name.strip_prefix('.')).unwrap_or(name);
    host == name || host.strip_suffix(domain).is_some_and(|labels| labels.ends_with('.'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exceptions_match_as_in_go() {
        for (exceptions, direct, proxied) in [
            ("", "", "a.test 10.0.0.1"),
            ("b.test, *", "a.test 10.0.0.1", ""),
            ("A.test", "a.test x.A.test", "xa.test test"),
            (".a.test,*.b.test", "x.a.test x.b.test", "a.test b.test"),
            ("a.test:443,b.test:80,:443", "a.test", "b.test"),
            ("10.0.0.0/8,192.0.2.1:443,192.0.2.2:80", "10.1.2.3 192.0.2.1", "192.0.2.2 a.test"),
            ("fd00::/64,fd01::1,[fd02::1]:443,[fd03::1]:80", "[fd00::7] [fd01::1] fd02::1", "[fd03::1]"),
        ] {
            let proxy = ForwardProxy::parse("proxy.test", exceptions).unwrap().unwrap();
            assert!(direct.split_whitespace().all(|host| !proxy.serves(host, 443)), "{exceptions}");
            assert!(proxied.split_whitespace().all(|host| proxy.serves(host, 443)), "{exceptions}");
        }
    }

    #[test]
    fn a_url_gives_the_address_and_credentials_that_are_never_shown() {
        let proxy = ForwardProxy::parse("HTTP://a%5Cb:p%40ss@[fd00::1]:3128/", "").unwrap().unwrap();
        assert_eq!(proxy.credentials, Some(STANDARD.encode(r"a\b:p@ss")));
        assert_eq!(format!("{proxy:?}"), "ForwardProxy([fd00::1]:3128)");
        assert_eq!(ForwardProxy::parse("proxy.test", "").unwrap().unwrap().address(), "proxy.test:80");
        assert!(ForwardProxy::parse(" ", "").unwrap().is_none());
        for url in ["socks5://proxy.test", "https://proxy.test", "http://", "proxy.test:70000", "a b"] {
            assert!(ForwardProxy::parse(url, "").is_err(), "{url}");
        }
    }
}
