//! Calls between hosts, without their transport.

use std::fmt::Display;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use http::StatusCode;
use wheelhouse_base::{ClusterId, HostName};

/// The way to the service's hosts, including this one.
#[async_trait]
pub trait Peers: Send + Sync {
    /// Calls `host` once.
    async fn call(&self, host: &HostName, path: &'static str, cluster: &ClusterId, body: Bytes, timeout: Duration) -> Result<Bytes, CallError>;
}

/// A request, as its handler receives it.
#[derive(Clone, Debug)]
pub struct Call {
    /// The caller, from its certificate.
    pub from: HostName,
    pub cluster: ClusterId,
    pub body: Bytes,
}

/// A handler's negative answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{reason} ({status})")]
pub struct Refusal {
    /// An error status other than 501, which means that the path is unknown.
    pub status: StatusCode,
    pub reason: String,
}

impl Refusal {
    pub fn new(status: StatusCode, reason: impl Display) -> Self {
        Self { status, reason: reason.to_string() }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    #[error("the host refused the call: {0}")]
    Refused(Refusal),
    /// The handler may have run.
    #[error("failed to reach the host: {0}")]
    Unreachable(String),
    /// The handler may have run.
    #[error("the host did not answer in time")]
    TimedOut,
}

impl From<Refusal> for CallError {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(refusal)
    }
}
