//! Continues the caller's trace at the server, and at the endpoint before it.
//!
//! The server reads the `traceparent` header. The endpoint sees only TLS handshakes, so a sampled request gets a connection of its own, whose
//! ClientHello offers the same value as an ALPN protocol. No server selects it.

use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use http::{HeaderValue, Request, Response};

use crate::{ResponseBody, Transport, TransportError};

/// Starts the ALPN protocol that carries a `traceparent`.
const ALPN_PREFIX: &str = "traceparent/";

/// On a sampled request: the protocol to offer.
#[derive(Clone)]
pub(crate) struct SampledProtocol(pub Vec<u8>);

/// Makes `request` a child of the span that `traceparent` names.
pub fn continue_trace(request: &mut Request<Bytes>, traceparent: Option<String>) {
    let Some(text) = traceparent else { return };
    let Ok(value) = HeaderValue::from_str(&text) else { return };
    request.headers_mut().insert("traceparent", value);
    let flags = text.rsplit('-').next().and_then(|flags| u8::from_str_radix(flags, 16).ok());
    if flags.is_some_and(|flags| flags & 1 == 1) {
        request.extensions_mut().insert(SampledProtocol(format!("{ALPN_PREFIX}{text}").into_bytes()));
    }
}

pub(crate) struct Traced {
    pub transport: Arc<dyn Transport>,
    pub current: fn() -> Option<String>,
}

#[async_trait]
impl Transport for Traced {
    async fn send(&self, mut request: Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
        continue_trace(&mut request, (self.current)());
        self.transport.send(request).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_sampled_request_asks_for_its_own_connection() {
        for (flags, is_sampled) in [("00", false), ("01", true), ("02", false), ("03", true)] {
            let parent = format!("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-{flags}");
            let mut request = Request::new(Bytes::new());
            continue_trace(&mut request, Some(parent.clone()));
            assert_eq!(request.headers()["traceparent"], parent);
            assert_eq!(request.extensions().get::<SampledProtocol>().is_some(), is_sampled);
        }
    }
}
