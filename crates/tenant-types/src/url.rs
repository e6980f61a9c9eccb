//! Queries and forms, as the server and its clients write them.

use wheelhouse_meta::uri::escape;

/// Appends a query with escaped values to a path or a URL. Keeps a query that `url` already has (RFC 6749, 3.1).
pub fn with_query(url: &str, pairs: &[(&str, impl AsRef<str>)]) -> String {
    format!("{url}{}{}", if url.contains('?') { '&' } else { '?' }, form(pairs))
}

/// A URL of one cluster at an address that all share. `origin` is `https://host:port`; the TLS server name still selects the cluster.
pub fn of_cluster(origin: &str, cluster_id: &str) -> String {
    format!("{}/clusters/{cluster_id}", origin.trim_end_matches('/'))
}

/// The pairs as `application/x-www-form-urlencoded`.
pub fn form(pairs: &[(&str, impl AsRef<str>)]) -> String {
    let pairs: Vec<String> = pairs.iter().map(|(name, value)| format!("{name}={}", escape(value.as_ref()))).collect();
    pairs.join("&")
}
