//! The flags of the public issuer.

use std::net::SocketAddr;
use std::path::PathBuf;

use axum::http::Uri;

// A doc comment here would replace the description of the command.
#[derive(Clone, Debug, clap::Args)]
pub struct IssuerFlags {
    /// Publish the keys of clusters' service-account tokens below this URL, such as `https://issuer.example.com`. It becomes part of the tokens
    /// of new clusters, so keep the name for good.
    #[arg(long, env = "WHEELHOUSE_ISSUER_URL", value_name = "URL", value_parser = base_url)]
    pub issuer_url: Option<String>,
    /// Address to serve --issuer-url on. It expects no PROXY header.
    #[arg(long, env = "WHEELHOUSE_ISSUER_LISTEN", default_value = "127.0.0.1:7444")]
    pub issuer_listen: SocketAddr,
    /// PEM certificate chain for --issuer-url, of a CA that verifiers trust. Defaults to --tls-cert. Reloaded when it changes.
    #[arg(long, env = "WHEELHOUSE_ISSUER_CERT", value_name = "FILE", requires = "issuer_key")]
    pub issuer_cert: Option<PathBuf>,
    /// PEM private key of --issuer-cert.
    #[arg(long, env = "WHEELHOUSE_ISSUER_KEY", value_name = "FILE", requires = "issuer_cert")]
    pub issuer_key: Option<PathBuf>,
}

/// Verifiers compare issuers as strings, so the URL gets one spelling.
fn base_url(text: &str) -> Result<String, String> {
    origin(text)
        .filter(|_| text.trim_end_matches('/').matches('/').count() == 2 && !text.contains(['?', '#', '@']))
        .ok_or_else(|| "expected https://HOST or https://HOST:PORT, without a path".to_owned())
}

/// `https://host[:port]` in lower case, without the default port.
pub fn origin(url: &str) -> Option<String> {
    let url = url.parse::<Uri>().ok().filter(|url| url.scheme_str() == Some("https"))?;
    let host = url.host().filter(|host| !host.is_empty())?.trim_end_matches('.').to_ascii_lowercase();
    Some(url.port_u16().filter(|port| *port != 443).map_or_else(|| format!("https://{host}"), |port| format!("https://{host}:{port}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn base_url_has_one_spelling_and_no_path() {
        assert_eq!(base_url("https://Issuer.Example.com:443/").as_deref(), Ok("https://issuer.example.com"));
        assert_eq!(base_url("https://[::1]:7444").as_deref(), Ok("https://[::1]:7444"));
        for bad in ["", "issuer.example.com", "http://a.test", "https://a.test/oidc", "https://a.test?x", "https://user@a.test", "https://"] {
            assert!(base_url(bad).is_err(), "{bad}");
        }
        assert_eq!(origin("https://ISSUER.example.com.:443/a/c-aaaaaaaaaa").as_deref(), Some("https://issuer.example.com"));
    }
}
