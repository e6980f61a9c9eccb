//! Webhooks: an `EventList` as kube-apiserver's audit webhook sends it, or a message for Slack. Signed as in Standard Webhooks, scheme `v1`.

use async_trait::async_trait;
use aws_lc_rs::hmac;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::{HeaderMap, HeaderValue};
use serde_json::json;
use wheelhouse_base::{Clock, SystemClock, Timestamp};
use wheelhouse_kinds::fleet::destinations::Format;

use super::https::outcome;
use super::{Endpoint, Failure, Invalid, Sink, range};
use crate::event::{Event, Source};

/// Together these keep a message short enough for Slack to show it whole.
const SLACK_EVENTS: usize = 10;
const SLACK_MESSAGE_CHARS: usize = 300;

pub(crate) struct Webhook {
    endpoint: Endpoint,
    is_slack: bool,
    key: Option<hmac::Key>,
}

impl Webhook {
    /// Without a secret, requests have no signature.
    pub fn new(endpoint: Endpoint, format: Format, secret: &str) -> Result<Self, Invalid> {
        let invalid =
            || Invalid::new("webhook.secret", "must be whsec_ and 24 to 64 bytes in base64, as from: echo whsec_$(openssl rand -base64 32)");
        let key = if secret.is_empty() { None } else { Some(signing_key(secret).ok_or_else(invalid)?) };
        Ok(Self { endpoint, is_slack: format == Format::Slack, key })
    }
}

#[async_trait]
impl Sink for Webhook {
    fn max_events(&self) -> usize {
        if self.is_slack { SLACK_EVENTS } else { usize::MAX }
    }

    async fn send(&self, source: &Source, events: &[Event]) -> Result<(), Failure> {
        let body = if self.is_slack { slack_message(events) } else { event_list(events) };
        let headers = headers(self.key.as_ref(), source, events, SystemClock.now(), &body);
        outcome(&self.endpoint.post(headers, body).await?)
    }
}

fn signing_key(secret: &str) -> Option<hmac::Key> {
    let bytes = STANDARD.decode(secret.strip_prefix("whsec_")?).ok()?;
    (24..=64).contains(&bytes.len()).then(|| hmac::Key::new(hmac::HMAC_SHA256, &bytes))
}

/// A retry has the same id and a new time.
fn headers(key: Option<&hmac::Key>, source: &Source, events: &[Event], now: Timestamp, body: &str) -> HeaderMap {
    let (first, last) = range(events);
    let (id, time) = (format!("msg_{}_{first}_{last}", source.log), now.as_secs().to_string());
    let signature = key.map(|key| format!("v1,{}", STANDARD.encode(hmac::sign(key, format!("{id}.{time}.{body}").as_bytes()))));
    let mut headers = HeaderMap::new();
    for (name, value) in [("webhook-id", Some(id)), ("webhook-timestamp", Some(time)), ("webhook-signature", signature)] {
        if let Some(value) = value.and_then(|value| HeaderValue::try_from(value).ok()) {
            headers.insert(name, value);
        }
    }
    headers
}

fn event_list(events: &[Event]) -> String {
    let items: Vec<&str> = events.iter().map(|event| event.json.as_str()).collect();
    format!(r#"{{"kind":"EventList","apiVersion":"audit.k8s.io/v1","metadata":{{}},"items":[{}]}}"#, items.join(","))
}

/// One line for each notification.
fn slack_message(events: &[Event]) -> String {
    let line = |Event { marks, .. }: &Event| {
        let title: Vec<&str> = [&marks.notification, &marks.state].into_iter().filter_map(Option::as_deref).collect();
        let title = if title.is_empty() { "Wheelhouse".to_owned() } else { title.join(" ") };
        let cluster = marks.cluster.as_ref().map(|name| format!(" ({name})")).unwrap_or_default();
        let message: String = marks.message.as_deref().unwrap_or_default().chars().take(SLACK_MESSAGE_CHARS).collect();
        format!("{title}{cluster}: {}", message.replace(char::is_control, " "))
    };
    let text = events.iter().map(line).collect::<Vec<_>>().join("\n");
    // Messages quote names that users chose. In Slack, `<!channel>` is a mention and `<url|text>` a link.
    json!({"text": text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;"), "mrkdwn": false}).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::event::tests::{NOON, event, notification, source};

    /// The signature is what `Webhook.sign` of the npm package `standardwebhooks` returns.
    #[test]
    fn the_signature_is_that_of_standard_webhooks() {
        let events =
            [(7, "get"), (8, "list")].map(|(sequence, verb)| Event { json: json!({"verb": verb}).to_string(), ..event(sequence, &notification("")) });
        let key = signing_key("whsec_MDEyMzQ1Njc4OWFiY2RlZmdoaWprbG1ub3BxcnN0dXY=");
        let signed = headers(key.as_ref(), &source(None), &events, NOON, &event_list(&events));
        assert_eq!(signed["webhook-id"], "msg_c1_7_8");
        assert_eq!(signed["webhook-timestamp"], "1700000000");
        assert_eq!(signed["webhook-signature"], "v1,Xhy9IN4PW06D1GjTi2jHI2AezLYyN8h/dIYLCxAWw1E=");
        assert!(!headers(None, &source(None), &events, NOON, "").contains_key("webhook-signature"));
    }

    #[test]
    fn a_secret_needs_its_prefix_and_24_bytes() {
        for secret in ["MDEyMzQ1Njc4OWFiY2RlZmdoaWprbG1ub3BxcnN0dXY=", "whsec_c2hvcnQ=", "whsec_not base64"] {
            assert!(signing_key(secret).is_none(), "{secret}");
        }
    }

    #[test]
    fn a_name_in_a_slack_message_is_neither_a_mention_nor_a_line() {
        let message: serde_json::Value = serde_json::from_str(&slack_message(&[event(1, &notification("<!channel>\na & b"))])).unwrap();
        assert_eq!(message["text"], "ClusterDown firing (shop): &lt;!channel&gt; a &amp; b");
    }
}
