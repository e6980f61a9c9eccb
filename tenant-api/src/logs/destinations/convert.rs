//! Converts between a destination as it is sent, stored and shown. Pure.

use std::collections::BTreeMap;

use wheelhouse_base::rfc3339;
use wheelhouse_base::text::trim;
use wheelhouse_kinds::fleet::destinations::{Destination as Stored, Format, Otlp, S3, Secrets, Topic, Webhook};
use wheelhouse_runtime::egress::https_url;
use wheelhouse_tenant_types::{Destination, DestinationRequest, OtlpTarget, S3Target, WebhookTarget};

use crate::problem::Problem;

/// The entry without its id and times, and the secrets that are still to be sealed. The host that sends the test event checks the rest.
pub fn stored(request: DestinationRequest) -> Result<(Stored, Secrets), Problem> {
    let DestinationRequest { name, send, clusters, account, webhook, s3, otlp } = request;
    let owned = |text: &str| trim(text).to_owned();
    let clusters = clusters.unwrap_or_else(|| vec!["*".to_owned()]);
    let mut entry = Stored { name, clusters, account: account.unwrap_or(true), ..Stored::default() };
    let mut secrets = Secrets::default();
    if let Some(webhook) = webhook {
        let format = match webhook.format.as_str() {
            "" | "EventList" => Format::EventList,
            "Slack" => Format::Slack,
            _ => return Err(Problem::invalid("webhook.format", "must be EventList or Slack")),
        };
        let (url, ca) = endpoint("webhook", &webhook.url, &webhook.ca, webhook.headers, &mut secrets)?;
        secrets.secret = owned(&webhook.secret);
        entry.webhook = Some(Webhook { url, ca, format });
    }
    if let Some(otlp) = otlp {
        let (url, ca) = endpoint("otlp", &otlp.url, &otlp.ca, otlp.headers, &mut secrets)?;
        entry.otlp = Some(Otlp { url, ca });
    }
    if let Some(s3) = s3 {
        secrets.secret_access_key = owned(&s3.secret_access_key);
        entry.s3 =
            Some(S3 { url: owned(&s3.url), region: owned(&s3.region), endpoint: owned(&s3.endpoint), access_key_id: owned(&s3.access_key_id) });
    }
    entry.header_names = secrets.headers.keys().cloned().collect();
    entry.send = topics(send, entry.webhook.as_ref().is_some_and(|webhook| webhook.format == Format::Slack))?;
    Problem::unless_empty(&entry.validate())?;
    Ok((entry, secrets))
}

/// Puts the URL and the headers into the secrets. Returns the URL's origin and the certificates, which may be shown.
fn endpoint(section: &str, url: &str, ca: &str, headers: BTreeMap<String, String>, secrets: &mut Secrets) -> Result<(String, String), Problem> {
    let parsed = https_url(trim(url)).map_err(|error| Problem::invalid(&format!("{section}.url"), error.to_string()))?;
    if ca.contains("PRIVATE KEY") {
        return Err(Problem::invalid(&format!("{section}.ca"), "must be certificates in PEM, and no private key"));
    }
    secrets.url = trim(url).to_owned();
    secrets.headers = headers.into_iter().map(|(name, value)| (name, trim(&value).to_owned())).collect();
    Ok((format!("https://{}", parsed.authority().map_or("", |authority| authority.as_str())), trim(ca).to_owned()))
}

fn topics(names: Option<Vec<String>>, is_slack: bool) -> Result<Vec<Topic>, Problem> {
    let Some(names) = names else { return Ok(if is_slack { vec![Topic::Notifications] } else { vec![Topic::Audit, Topic::Notifications] }) };
    let topic = |name: &String| match name.as_str() {
        "notifications" => Ok(Topic::Notifications),
        "audit" if is_slack => Err(Problem::invalid("send", "the format Slack takes only notifications")),
        "audit" => Ok(Topic::Audit),
        _ => Err(Problem::invalid("send", "must be audit, notifications or both")),
    };
    let mut topics = names.iter().map(topic).collect::<Result<Vec<_>, _>>()?;
    topics.sort_unstable();
    topics.dedup();
    Ok(topics)
}

/// Without a status.
pub fn public(entry: &Stored) -> Destination {
    let Stored { name, since, send, clusters, account, webhook, s3, otlp, header_names, .. } = entry.clone();
    let format_name = |format| if format == Format::Slack { "Slack" } else { "EventList" };
    Destination {
        name,
        send: send.into_iter().map(|topic| if topic == Topic::Audit { "audit" } else { "notifications" }).map(str::to_owned).collect(),
        clusters,
        account,
        webhook: webhook.map(|Webhook { url, ca, format }| WebhookTarget {
            url,
            ca,
            header_names: header_names.clone(),
            format: format_name(format).to_owned(),
        }),
        s3: s3.map(|S3 { url, region, endpoint, access_key_id }| S3Target { url, region, endpoint, access_key_id }),
        otlp: otlp.map(|Otlp { url, ca }| OtlpTarget { url, ca, header_names }),
        updated: rfc3339(since),
        status: None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    fn read(mut request: Value) -> Result<(Stored, Secrets), Problem> {
        request["name"] = json!("siem");
        stored(from_value(request).unwrap())
    }

    #[test]
    fn path_query_and_header_values_are_secrets() {
        let webhook = json!({"url": " https://a.test:8443/hunter2?k=hunter2\r\n", "headers": {"Authorization": "hunter2\n"}, "secret": "hunter2"});
        let (entry, secrets) = read(json!({"webhook": webhook})).unwrap();
        assert_eq!((secrets.url.as_str(), secrets.headers["Authorization"].as_str()), ("https://a.test:8443/hunter2?k=hunter2", "hunter2"));
        assert!(!json!(entry).to_string().contains("hunter2"));
        let shown = public(&entry);
        assert_eq!((shown.target(), shown.send.len(), shown.account), (("Webhook", "https://a.test:8443"), 2, true));
    }

    #[test]
    fn a_mistake_names_its_field() {
        let url = "https://a.test";
        for (request, field) in [
            (json!({}), "webhook"),
            (json!({"webhook": {"url": url}, "otlp": {"url": url}}), "otlp"),
            (json!({"webhook": {"url": "http://a.test"}}), "webhook.url"),
            (json!({"otlp": {"url": url, "ca": "-----BEGIN PRIVATE KEY-----"}}), "otlp.ca"),
            (json!({"webhook": {"url": url, "format": "slack"}}), "webhook.format"),
            (json!({"webhook": {"url": url, "format": "Slack"}, "send": ["audit"]}), "send"),
            (json!({"webhook": {"url": url}, "send": []}), "send"),
            (json!({"webhook": {"url": url}, "clusters": [], "account": false}), "clusters"),
        ] {
            assert_eq!(read(request).unwrap_err().errors[0].field, field);
        }
    }
}
