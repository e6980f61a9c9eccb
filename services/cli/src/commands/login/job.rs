//! The ID token of a CI job: from `WHEELHOUSE_ID_TOKEN`, or requested from GitHub Actions.

use std::sync::Arc;
use std::time::Duration;

use http::Uri;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use serde_json::Value;
use wheelhouse_base::text::trim;
use wheelhouse_client::{Client, HttpsTransport, Target, TlsOptions};
use wheelhouse_meta::uri::escape;

use crate::error::CliError;

const TIMEOUT: Duration = Duration::from_secs(30);

/// Whether this is a job that has a token, or can request one.
pub fn is_running() -> bool {
    ["WHEELHOUSE_ID_TOKEN", "ACTIONS_ID_TOKEN_REQUEST_URL"].into_iter().any(|name| std::env::var_os(name).is_some_and(|value| !value.is_empty()))
}

pub async fn id_token(audience: &str) -> Result<String, CliError> {
    let variable = |name| std::env::var(name).ok().map(|value| trim(&value).to_owned()).filter(|value| !value.is_empty());
    if let Some(token) = variable("WHEELHOUSE_ID_TOKEN") {
        return Ok(token);
    }
    let Some((url, bearer)) = variable("ACTIONS_ID_TOKEN_REQUEST_URL").zip(variable("ACTIONS_ID_TOKEN_REQUEST_TOKEN")) else {
        return Err(CliError::Usage(format!(
            "--provider needs the token of a CI job; omit it to log in with the browser\n  \
             on GitHub, give the job `permissions: {{id-token: write}}`; elsewhere, set WHEELHOUSE_ID_TOKEN to a token with the audience {audience}"
        )));
    };
    let token = tokio::time::timeout(TIMEOUT, request(&url, &bearer, audience)).await.unwrap_or_else(|elapsed| Err(elapsed.to_string()));
    token.map_err(|reason| CliError::Failed(format!("cannot get the job's token from GitHub: {reason}")))
}

async fn request(url: &str, bearer: &str, audience: &str) -> Result<String, String> {
    let (target, path) = locate(url, audience).ok_or("ACTIONS_ID_TOKEN_REQUEST_URL is not an https URL")?;
    let transport = HttpsTransport::new(target, TlsOptions { roots: roots()?, identity: None }).map_err(|error| error.to_string())?;
    let client = Client::new(Arc::new(transport)).user_agent("wheelhouse-cli").bearer(bearer);
    let client = client.ok_or("ACTIONS_ID_TOKEN_REQUEST_TOKEN contains invalid characters")?;
    let response: Value = client.read(&path).await.map_err(|error| error.to_string())?;
    Ok(response["value"].as_str().ok_or("the response has no token")?.to_owned())
}

/// The server, and the path and query that ask it for a token for `audience`.
fn locate(url: &str, audience: &str) -> Option<(Target, String)> {
    let url = url.parse::<Uri>().ok().filter(|url| url.scheme_str() == Some("https"))?;
    let host = url.host()?;
    let target = Target { address: format!("{host}:{}", url.port_u16().unwrap_or(443)), server_name: host.trim_matches(['[', ']']).to_owned() };
    let query = url.query().map(|query| format!("{query}&")).unwrap_or_default();
    Some((target, format!("{}?{query}audience={}", url.path(), escape(audience))))
}

/// The CAs of `SSL_CERT_FILE`, or the system's. One that rustls cannot use is skipped.
fn roots() -> Result<Vec<CertificateDer<'static>>, String> {
    let pem = wheelhouse_runtime::system_authorities()?;
    Ok(CertificateDer::pem_slice_iter(pem.as_bytes()).flatten().filter(|root| rustls::RootCertStore::empty().add(root.clone()).is_ok()).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_audience_is_one_more_parameter_of_an_https_url() {
        let located = |url: &str| locate(url, "https://a:7443/b&c").map(|(target, path)| format!("{} {} {path}", target.address, target.server_name));
        let audience = "audience=https%3A%2F%2Fa%3A7443%2Fb%26c";
        assert_eq!(
            located("https://gh.test/1//idtoken/2?api-version=2.0"),
            Some(format!("gh.test:443 gh.test /1//idtoken/2?api-version=2.0&{audience}"))
        );
        assert_eq!(located("https://[::1]:8443/t"), Some(format!("[::1]:8443 ::1 /t?{audience}")));
        assert_eq!([located("http://gh.test/t"), located("/t")], [None, None]);
    }
}
