//! The way to the API server, whose certificate can be exchanged under running clients.

use std::sync::{Arc, Mutex, PoisonError};

use arc_swap::ArcSwap;
use async_trait::async_trait;
use bytes::Bytes;
use wheelhouse_client::{Client, HttpsTransport, ResponseBody, Target, TlsOptions, Transport, TransportError};

#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    #[error("the file does not contain a PEM certificate and key")]
    Pem,
    #[error("invalid certificate or key")]
    Tls(#[from] rustls::Error),
}

/// Connects as whoever the newest certificate says.
pub struct NodeTransport {
    target: Target,
    /// PEM of the trusted CAs, and of the certificate with its key.
    credentials: Mutex<(String, String)>,
    current: ArcSwap<HttpsTransport>,
}

fn https(target: &Target, ca: &str, identity: Option<&str>) -> Result<HttpsTransport, IdentityError> {
    Ok(HttpsTransport::new(target.clone(), TlsOptions::from_pem(ca, identity).ok_or(IdentityError::Pem)?)?)
}

impl NodeTransport {
    /// `identity` is PEM: certificate and key.
    pub fn new(target: Target, ca: String, identity: &str) -> Result<Arc<Self>, IdentityError> {
        let current = ArcSwap::from_pointee(https(&target, &ca, Some(identity))?);
        Ok(Arc::new(Self { target, credentials: Mutex::new((ca, identity.to_owned())), current }))
    }

    /// New requests show the new certificate; watches end with their connection and come back by themselves.
    pub fn replace(&self, identity: &str) -> Result<(), IdentityError> {
        self.reconnect(None, Some(identity))
    }

    /// New requests trust these CAs (PEM).
    pub fn trust(&self, ca: &str) -> Result<(), IdentityError> {
        self.reconnect(Some(ca), None)
    }

    fn reconnect(&self, ca: Option<&str>, identity: Option<&str>) -> Result<(), IdentityError> {
        let mut credentials = self.credentials.lock().unwrap_or_else(PoisonError::into_inner);
        let (ca, identity) = (ca.unwrap_or(&credentials.0).to_owned(), identity.unwrap_or(&credentials.1).to_owned());
        self.current.store(Arc::new(https(&self.target, &ca, Some(&identity))?));
        *credentials = (ca, identity);
        Ok(())
    }
}

#[async_trait]
impl Transport for NodeTransport {
    async fn send(&self, request: http::Request<Bytes>) -> Result<http::Response<ResponseBody>, TransportError> {
        self.current.load_full().send(request).await
    }
}

/// A client that shows no certificate, for the token.
pub fn anonymous(target: Target, ca: &str) -> Result<Client, IdentityError> {
    Ok(Client::new(Arc::new(https(&target, ca, None)?)).user_agent("wheelhouse-node"))
}
