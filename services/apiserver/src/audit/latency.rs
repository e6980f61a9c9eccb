//! Where a slow request spent its time, as kube-apiserver's annotations `apiserver.latency.k8s.io/*`.

use std::collections::BTreeMap;
use std::time::Duration;

use wheelhouse_meta::duration::GoDuration;

/// Only slower requests are annotated. Kubernetes' value.
const THRESHOLD: Duration = Duration::from_millis(500);

/// The annotations' names, in the order of [`Layer`].
const NAMES: [&str; 7] = ["authentication", "impersonation", "apf-queue-wait", "authorization", "mutating-webhook", "validating-webhook", "etcd"];

/// A step of a request that is timed.
#[derive(Clone, Copy)]
pub(crate) enum Layer {
    Authentication,
    Impersonation,
    Queue,
    Authorization,
    MutatingWebhook,
    ValidatingWebhook,
    Store,
    /// The wait for room in the audit log. It has no annotation, so it comes last.
    AuditLog,
}

/// One request's nanoseconds in each [`Layer`].
#[derive(Default)]
pub(crate) struct Latencies([i64; Layer::AuditLog as usize + 1]);

impl Latencies {
    pub fn add(&mut self, layer: Layer, took: Duration) {
        self.0[layer as usize] += nanoseconds(took);
    }

    /// The time in queues and admission webhooks, which the latency SLI leaves out.
    pub fn waited(&self) -> Duration {
        let waits = [Layer::Queue, Layer::MutatingWebhook, Layer::ValidatingWebhook, Layer::AuditLog];
        Duration::from_nanos(waits.into_iter().map(|layer| self.0[layer as usize].unsigned_abs()).sum())
    }

    /// Adds `total` and each layer that the request reached, if the request was slow.
    pub fn annotate(&self, total: Duration, annotations: &mut BTreeMap<String, String>) {
        if total <= THRESHOLD {
            return;
        }
        for (name, took) in NAMES.into_iter().zip(self.0).chain([("total", nanoseconds(total))]).filter(|(_, took)| *took > 0) {
            annotations.insert(format!("apiserver.latency.k8s.io/{name}"), GoDuration(took).to_string());
        }
    }
}

fn nanoseconds(duration: Duration) -> i64 {
    i64::try_from(duration.as_nanos()).unwrap_or(i64::MAX)
}
