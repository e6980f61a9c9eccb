//! A host's clients of destinations. All logs that send to one destination share its client and its limit, and share nothing with another.

use std::sync::Arc;

use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use wheelhouse_access::audit::Entry;
use wheelhouse_archive::{TenantBucket, TenantBucketError};
use wheelhouse_kinds::fleet::destinations::{Destination, Secrets};
use wheelhouse_runtime::WeakTable;
use wheelhouse_runtime::egress::Egress;

use crate::event::{Event, Source};
use crate::sink::{Endpoint, Invalid, Otlp, S3, Sink, Webhook};

/// Logs that read for a destination and send to it at once. As many as the egress lets one owner call, so no call waits there.
const TURNS: usize = 4;

/// One destination's client.
pub struct Outlet {
    pub(crate) sink: Box<dyn Sink>,
    /// Taken before a log is read, so logs that wait hold no events.
    pub(crate) turns: Semaphore,
}

impl Outlet {
    pub(crate) fn new(sink: Box<dyn Sink>) -> Self {
        Self { sink, turns: Semaphore::new(TURNS) }
    }
}

/// Opens outlets, and keeps those that are in use.
pub struct Outlets {
    egress: Egress,
    /// The S3 endpoints that the operator allows.
    s3_endpoints: Vec<String>,
    runtime: Handle,
    open: WeakTable<String, Outlet>,
}

impl Outlets {
    /// Requests to S3 run on `runtime`.
    pub fn new(egress: Egress, s3_endpoints: Vec<String>, runtime: Handle) -> Self {
        Self { egress, s3_endpoints, runtime, open: WeakTable::default() }
    }

    /// The outlet of one generation of a destination of the account with this namespace.
    pub fn get(&self, namespace: &str, destination: &Destination, secrets: &Secrets) -> Result<Arc<Outlet>, Invalid> {
        let key = format!("{namespace}/{}/{}", destination.id, destination.generation);
        if let Some(outlet) = self.open.get(&key) {
            return Ok(outlet);
        }
        // Without the lock, because it may read the system's certificates.
        let new = Outlet::new(self.sink(key.clone(), destination, secrets)?);
        Ok(self.open.share(&key, new))
    }

    /// Sends one event that is in no log. It must have annotations.
    pub async fn test(&self, namespace: &str, destination: &Destination, secrets: &Secrets, entry: &Entry) -> Result<(), Invalid> {
        let sink = self.sink(format!("{namespace}/test"), destination, secrets)?;
        let field = if destination.s3.is_some() {
            "s3.url"
        } else if destination.otlp.is_some() {
            "otlp.url"
        } else {
            "webhook.url"
        };
        let source = Source { log: "test".into(), cluster: None };
        // The time stands in for a sequence number, so that each test has its own webhook id and object.
        let event = Event::parse(entry.time.as_micros().unsigned_abs(), &entry.to_line(), &source);
        let event = event.ok_or_else(|| Invalid::new(field, "failed to encode the test event"))?;
        sink.send(&source, &[event]).await.map_err(|failure| Invalid::new(field, format!("the test event was not accepted: {failure}")))
    }

    fn sink(&self, owner: String, destination: &Destination, secrets: &Secrets) -> Result<Box<dyn Sink>, Invalid> {
        let endpoint = |section: &str, ca: &str| Endpoint::new(&self.egress, owner, section, ca, secrets);
        if let Some(webhook) = &destination.webhook {
            return Ok(Box::new(Webhook::new(endpoint("webhook", &webhook.ca)?, webhook.format, &secrets.secret)?));
        }
        if let Some(otlp) = &destination.otlp {
            return Ok(Box::new(Otlp::new(endpoint("otlp", &otlp.ca)?)));
        }
        let s3 = destination.s3.as_ref().ok_or_else(|| Invalid::new("webhook", "this host does not know the destination's protocol"))?;
        let bucket = TenantBucket {
            url: &s3.url,
            region: &s3.region,
            endpoint: &s3.endpoint,
            access_key_id: &s3.access_key_id,
            secret_access_key: &secrets.secret_access_key,
        };
        let objects = bucket.objects(&self.s3_endpoints, self.runtime.clone()).map_err(|error| {
            let field = match error {
                TenantBucketError::Url | TenantBucketError::Client => "s3.url",
                TenantBucketError::Region => "s3.region",
                TenantBucketError::Credentials => "s3.accessKeyID",
                TenantBucketError::Endpoint => "s3.endpoint",
            };
            Invalid::new(field, error)
        })?;
        Ok(Box::new(S3(objects)))
    }
}
