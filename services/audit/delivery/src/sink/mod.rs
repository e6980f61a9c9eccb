//! The protocols of destinations. Each sends one batch in one request, and classifies a failure.

mod https;
mod otlp;
mod otlp_protobuf;
mod s3;
mod webhook;

use std::time::Duration;

use async_trait::async_trait;
use serde::{Deserialize, Serialize};

pub(crate) use https::Endpoint;
pub(crate) use otlp::Otlp;
pub(crate) use s3::S3;
pub(crate) use webhook::Webhook;

use crate::event::{Event, Source};

#[async_trait]
pub(crate) trait Sink: Send + Sync {
    /// The most events of one request.
    fn max_events(&self) -> usize {
        usize::MAX
    }

    /// Sends one or more events, within a time limit.
    async fn send(&self, source: &Source, events: &[Event]) -> Result<(), Failure>;
}

/// Why a batch was not accepted. The messages are for the tenant.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Failure {
    #[error("{message}")]
    Temporary { message: String, retry_after: Duration },
    /// The receiver may be down, or the batch too large for its link.
    #[error("{message}")]
    TimedOut { message: String },
    #[error("the server answered with status 413, request too large")]
    TooLarge,
    /// The batch must not be sent again.
    #[error("{message}")]
    Rejected { message: String, events: u64 },
}

impl Failure {
    pub fn temporary(message: impl ToString) -> Self {
        Self::Temporary { message: message.to_string(), retry_after: Duration::ZERO }
    }
}

/// What is wrong with a destination, for the tenant. It quotes no secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("{field}: {message}")]
pub struct Invalid {
    /// As in the tenant API, such as `webhook.url`.
    pub field: String,
    pub message: String,
}

impl Invalid {
    pub fn new(field: impl Into<String>, message: impl ToString) -> Self {
        Self { field: field.into(), message: message.to_string() }
    }
}

/// The sequence numbers of a batch's first and last event.
fn range(events: &[Event]) -> (u64, u64) {
    let sequence = |event: Option<&Event>| event.map_or(0, |event| event.sequence);
    (sequence(events.first()), sequence(events.last()))
}
