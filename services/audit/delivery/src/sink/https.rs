//! A tenant's URL with its CA and headers. Every call passes the egress filter again, because a name's addresses may change.

use std::time::{Duration, SystemTime};

use bytes::Bytes;
use http::header::{CONTENT_TYPE, RETRY_AFTER};
use http::{HeaderMap, HeaderName, HeaderValue, Response, StatusCode};
use wheelhouse_kinds::fleet::destinations::Secrets;
use wheelhouse_runtime::egress::{Egress, EgressError, Target, https_url};
use wheelhouse_runtime::tls;

use super::{Failure, Invalid};

/// Headers that frame the request, or that the service sets. So are all that start with `content-` or `webhook-`.
const RESERVED: [&str; 10] = ["accept", "connection", "expect", "host", "keep-alive", "te", "trailer", "transfer-encoding", "upgrade", "user-agent"];

/// The one `Content-Type` that a tenant may set, and only for OTLP.
const PROTOBUF: &str = "application/x-protobuf";

pub(crate) struct Endpoint {
    egress: Egress,
    /// Whose permits the calls take. It is not the account, whose logins must not wait for a destination that hangs.
    owner: String,
    pub(super) url: String,
    ca: String,
    headers: HeaderMap,
}

impl Endpoint {
    /// `section` is the destination's field, for errors.
    pub fn new(egress: &Egress, owner: String, section: &str, ca: &str, secrets: &Secrets) -> Result<Self, Invalid> {
        let invalid = |field: &str, message: String| Invalid::new(format!("{section}.{field}"), message);
        https_url(&secrets.url).map_err(|error| invalid("url", error.to_string()))?;
        if !ca.is_empty() && tls::roots(ca).is_err() {
            return Err(invalid("ca", "must be certificates in PEM".into()));
        }
        let mut headers = HeaderMap::new();
        for (name, value) in &secrets.headers {
            // What is not a name may be a whole header with its secret.
            let name =
                HeaderName::try_from(name.as_str()).map_err(|_| invalid("headers", "a name has characters that HTTP does not allow".into()))?;
            if section == "otlp" && name == CONTENT_TYPE && value == PROTOBUF {
                headers.insert(name, HeaderValue::from_static(PROTOBUF));
                continue;
            }
            if RESERVED.contains(&name.as_str()) || ["content-", "webhook-"].iter().any(|prefix| name.as_str().starts_with(prefix)) {
                return Err(invalid("headers", format!("{name} is set by the service")));
            }
            let mut value = HeaderValue::from_str(value).map_err(|_| invalid("headers", format!("the value of {name} has a control character")))?;
            value.set_sensitive(true);
            headers.append(name, value);
        }
        headers.entry(CONTENT_TYPE).or_insert(HeaderValue::from_static("application/json"));
        Ok(Self { egress: egress.clone(), owner, url: secrets.url.clone(), ca: ca.to_owned(), headers })
    }

    pub(super) fn takes_protobuf(&self) -> bool {
        self.headers[CONTENT_TYPE] == PROTOBUF
    }

    /// Returns a response of any status.
    pub(super) async fn post(&self, mut headers: HeaderMap, body: impl Into<Bytes>) -> Result<Response<Option<Bytes>>, Failure> {
        headers.extend(self.headers.clone());
        let target = Target { account: &self.owner, url: &self.url, authority: &self.ca };
        self.egress.post(target, headers, body.into()).await.map_err(|error| {
            let message = error.to_string();
            if matches!(error, EgressError::Timeout) {
                return Failure::TimedOut { message };
            }
            let remedy = if message.contains("UnknownIssuer") { "; set ca to the server's CA certificate, in PEM" } else { "" };
            Failure::temporary(message + remedy)
        })
    }
}

/// Any 2xx is a success. All else but a 413 is retried: a wrong token or a missing route is mended sooner than the log expires.
pub(super) fn outcome<T>(response: &Response<T>) -> Result<(), Failure> {
    let error = match response.status() {
        status if status.is_success() => return Ok(()),
        StatusCode::PAYLOAD_TOO_LARGE => return Err(Failure::TooLarge),
        status if status.is_redirection() => EgressError::Redirect(status.as_u16()),
        status => EgressError::Status(status.as_u16()),
    };
    let retry_after = response.headers().get(RETRY_AFTER).and_then(|value| delay(value.to_str().ok()?));
    Err(Failure::Temporary { message: error.to_string(), retry_after: retry_after.unwrap_or_default() })
}

/// `Retry-After` is a number of seconds or a date.
fn delay(text: &str) -> Option<Duration> {
    text.parse().ok().map(Duration::from_secs).or_else(|| httpdate::parse_http_date(text).ok()?.duration_since(SystemTime::now()).ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bad_url_ca_or_header_is_named_without_its_secret() {
        let refusal = |url: &str, ca: &str, name: &str, value: &str| {
            let secrets = Secrets { url: url.into(), headers: [(name.to_owned(), value.to_owned())].into(), ..Secrets::default() };
            let refusal = Endpoint::new(&Egress::default(), String::new(), "webhook", ca, &secrets).err()?;
            assert!(!refusal.message.contains("hunter2"), "{refusal}");
            Some(refusal.field)
        };
        assert_eq!(refusal("https://a.test/b", "", "Authorization", "Bearer hunter2"), None);
        assert_eq!(refusal("http://a.test/hunter2", "", "a", "b").as_deref(), Some("webhook.url"));
        assert_eq!(refusal("https://a.test", "hunter2", "a", "b").as_deref(), Some("webhook.ca"));
        for (name, value) in [("Host", "a"), ("Content-Length", "0"), ("webhook-id", "a"), ("Token: hunter2", ""), ("a", "hunter2\r\nb: c")] {
            assert_eq!(refusal("https://a.test", "", name, value).as_deref(), Some("webhook.headers"), "{name}");
        }
    }

    #[test]
    fn only_an_otlp_destination_can_ask_for_protobuf() {
        let takes_protobuf = |section: &str, name: &str, value: &str| {
            let secrets = Secrets { url: "https://a.test".into(), headers: [(name.to_owned(), value.to_owned())].into(), ..Secrets::default() };
            Endpoint::new(&Egress::default(), String::new(), section, "", &secrets).ok().map(|endpoint| endpoint.takes_protobuf())
        };
        assert_eq!([takes_protobuf("otlp", "Content-Type", PROTOBUF), takes_protobuf("otlp", "a", "b")], [Some(true), Some(false)]);
        assert_eq!([takes_protobuf("webhook", "Content-Type", PROTOBUF), takes_protobuf("otlp", "Content-Type", "text/plain")], [None; 2]);
    }

    #[test]
    fn only_2xx_succeeds_and_retry_after_is_read() {
        let of = |status: u16| outcome(&Response::builder().status(status).header(RETRY_AFTER, "7").body(()).unwrap());
        assert_eq!([of(200), of(204), of(413)], [Ok(()), Ok(()), Err(Failure::TooLarge)]);
        for status in [302, 401, 429, 500] {
            assert!(matches!(of(status), Err(Failure::Temporary { retry_after, .. }) if retry_after.as_secs() == 7), "{status}");
        }
        let date = httpdate::fmt_http_date(SystemTime::now() + Duration::from_secs(3600));
        assert!(delay(&date).is_some() && delay("soon").is_none());
    }
}
