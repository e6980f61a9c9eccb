//! CoreDNS's series of requests and responses, so that its dashboards and alerts work with this server.

use std::collections::HashMap;
use std::time::Duration;

use hickory_proto::op::ResponseCode;
use hickory_proto::rr::RecordType;
use parking_lot::Mutex;
use wheelhouse_runtime::metrics::{Counter, Histogram, Metrics};

/// The server block of kubeadm's Corefile.
const SERVER: (&str, &str) = ("server", "dns://:53");
const ZONE: (&str, &str) = ("zone", ".");
/// CoreDNS's buckets.
const SECONDS: &[f64] = &[0.00025, 0.0005, 0.001, 0.002, 0.004, 0.008, 0.016, 0.032, 0.064, 0.128, 0.256, 0.512, 1.024, 2.048, 4.096, 8.192];

/// A protocol, a record type and a response code. Each has few values, whatever clients and other servers send.
type Labels = (&'static str, &'static str, &'static str);

pub struct QueryMetrics {
    metrics: Metrics,
    /// A lookup in the registry would cost more than an answer from the zone.
    known: Mutex<HashMap<Labels, (Counter, Counter, Histogram)>>,
}

impl QueryMetrics {
    pub fn new(metrics: &Metrics) -> Self {
        Self { metrics: metrics.clone(), known: Mutex::default() }
    }

    /// `protocol` is `udp` or `tcp`.
    pub fn record(&self, protocol: &'static str, kind: Option<RecordType>, code: ResponseCode, took: Duration) {
        let (kind, code) = (type_label(kind), code_label(code));
        let mut known = self.known.lock();
        let (requests, responses, duration) = known.entry((protocol, kind, code)).or_insert_with(|| {
            let request = [("family", "1"), ("proto", protocol), SERVER, ("type", kind), ZONE];
            (
                self.metrics.counter("coredns_dns_requests_total", "Answered DNS queries.", &request),
                self.metrics.counter("coredns_dns_responses_total", "DNS responses by code.", &[("rcode", code), SERVER, ZONE]),
                self.metrics.histogram("coredns_dns_request_duration_seconds", "Time to answer a DNS query.", SECONDS, &[SERVER, ZONE]),
            )
        });
        requests.increment();
        responses.increment();
        duration.observe(took.as_secs_f64());
    }
}

fn type_label(kind: Option<RecordType>) -> &'static str {
    use RecordType::{A, AAAA, ANY, CNAME, HTTPS, MX, NS, PTR, SOA, SRV, TXT};
    kind.filter(|kind| [A, AAAA, ANY, CNAME, HTTPS, MX, NS, PTR, SOA, SRV, TXT].contains(kind)).map_or("other", Into::into)
}

fn code_label(code: ResponseCode) -> &'static str {
    match code {
        ResponseCode::NoError => "NOERROR",
        ResponseCode::FormErr => "FORMERR",
        ResponseCode::ServFail => "SERVFAIL",
        ResponseCode::NXDomain => "NXDOMAIN",
        ResponseCode::NotImp => "NOTIMP",
        ResponseCode::Refused => "REFUSED",
        _ => "other",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn queries_are_counted_under_the_labels_of_coredns() {
        let metrics = Metrics::default();
        let queries = QueryMetrics::new(&metrics);
        for (kind, code) in
            [(RecordType::A, ResponseCode::NoError), (RecordType::A, ResponseCode::NXDomain), (RecordType::Unknown(999), ResponseCode::NXDomain)]
        {
            queries.record("udp", Some(kind), code, Duration::from_millis(3));
        }
        let page = metrics.render();
        for line in [
            r#"coredns_dns_requests_total{family="1",proto="udp",server="dns://:53",type="A",zone="."} 2"#,
            r#"coredns_dns_requests_total{family="1",proto="udp",server="dns://:53",type="other",zone="."} 1"#,
            r#"coredns_dns_responses_total{rcode="NXDOMAIN",server="dns://:53",zone="."} 2"#,
            r#"coredns_dns_request_duration_seconds_count{server="dns://:53",zone="."} 3"#,
        ] {
            assert!(page.contains(line), "{line} is not in {page}");
        }
    }
}
