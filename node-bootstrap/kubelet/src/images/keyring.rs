//! Registry logins in Docker's format, and the rules by which Kubernetes matches them to images.

use std::collections::BTreeMap;

use aws_lc_rs::digest::{SHA256, digest};
use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use k8s_openapi::api::core::v1::Secret;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::cri::api::AuthConfig;

/// One way to authenticate a pull. The default is anonymous.
#[derive(Clone, Default)]
pub struct Credential {
    pub auth: Option<AuthConfig>,
    /// For a pull secret, the hash of the login and the Secret's uid: a copy or a rotated version has the same rights. For a login
    /// that a provider derived from a token, the service account. Empty otherwise.
    pub proofs: Vec<String>,
}

#[derive(Clone, Default, Deserialize)]
#[serde(default)]
pub(super) struct Login {
    #[serde(alias = "Username")]
    username: Option<String>,
    #[serde(alias = "Password")]
    password: Option<String>,
    auth: Option<String>,
    identitytoken: Option<String>,
    registrytoken: Option<String>,
}

impl Login {
    pub(super) fn has_password(&self, password: &str) -> bool {
        auth_config(self.clone()).is_some_and(|auth| auth.password == password)
    }
}

/// Logins by image pattern.
pub(super) type Logins = BTreeMap<String, Login>;

#[derive(Deserialize)]
struct DockerConfig {
    auths: Option<Logins>,
}

/// The credentials that a pull secret has for the image, the most specific first.
pub fn from_secret(secret: &Secret, image: &str) -> Result<Vec<Credential>, String> {
    let data = |key: &str| secret.data.as_ref()?.get(key);
    let mut credentials = match (data(".dockerconfigjson"), data(".dockercfg")) {
        (Some(config), _) => from_docker_config(&config.0, image)?,
        (None, Some(logins)) => select(&parse(&logins.0)?, image)?,
        (None, None) => return Err("the key .dockerconfigjson is missing".to_owned()),
    };
    for credential in &mut credentials {
        credential.proofs = credential.auth.iter().map(fingerprint).chain(secret.metadata.uid.clone()).collect();
    }
    Ok(credentials)
}

pub(super) fn from_docker_config(bytes: &[u8], image: &str) -> Result<Vec<Credential>, String> {
    select(&parse::<DockerConfig>(bytes)?.auths.unwrap_or_default(), image)
}

/// The error has only a position, because serde's message can quote a password and ends up in events.
pub(super) fn parse<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    serde_json::from_str(&wheelhouse_base::text::decode(bytes).map_err(|error| error.to_string())?)
        .map_err(|error| format!("unexpected content at line {}, column {}; expected UTF-8 JSON", error.line(), error.column()))
}

pub(super) fn select(logins: &Logins, image: &str) -> Result<Vec<Credential>, String> {
    let mut found: Vec<_> = logins.iter().filter(|(pattern, _)| matches(pattern, image)).collect();
    // Reverse order puts a longer path before its prefix, and a name before a wildcard.
    found.sort_by_key(|(pattern, _)| std::cmp::Reverse(split_pattern(pattern)));
    let credential = |(pattern, login): (&String, &Login)| {
        let auth = auth_config(login.clone()).ok_or_else(|| format!("the auth field for {pattern} is not base64 of user:password"))?;
        Ok(Credential { auth: Some(auth), proofs: Vec::new() })
    };
    found.into_iter().map(credential).collect()
}

/// Leaves `server_address` empty: containerd drops the login unless that is a URL of the exact host it contacts.
fn auth_config(login: Login) -> Option<AuthConfig> {
    let (username, password) = match login.auth.filter(|auth| !auth.is_empty()) {
        Some(encoded) => {
            let decoded = String::from_utf8(STANDARD_NO_PAD.decode(encoded.replace(['=', '\r', '\n'], "")).ok()?).ok()?;
            decoded.split_once(':').map(|(user, password)| (user.to_owned(), password.to_owned()))?
        }
        None => (login.username.unwrap_or_default(), login.password.unwrap_or_default()),
    };
    let identity_token = login.identitytoken.unwrap_or_default();
    Some(AuthConfig { username, password, identity_token, registry_token: login.registrytoken.unwrap_or_default(), ..AuthConfig::default() })
}

fn fingerprint(auth: &AuthConfig) -> String {
    STANDARD_NO_PAD.encode(digest(&SHA256, &prost::Message::encode_to_vec(auth)))
}

/// The image's registry and path without tag or digest: `docker.io/library/nginx` for `nginx:1`.
pub(super) fn repository(image: &str) -> String {
    let name = image.split('@').next().unwrap_or_default();
    let name = name.rsplit_once(':').filter(|(_, tag)| !tag.contains('/')).map_or(name, |(name, _)| name);
    let is_host = |first: &str| first.contains(['.', ':']) || first == "localhost" || first.contains(char::is_uppercase);
    let (host, path) = name.split_once('/').filter(|(first, _)| is_host(first)).unwrap_or(("docker.io", name));
    match canonical_host(host) {
        "docker.io" if !path.contains('/') => format!("docker.io/library/{path}"),
        host => format!("{host}/{path}"),
    }
}

fn canonical_host(host: &str) -> &str {
    if host == "index.docker.io" { "docker.io" } else { host }
}

fn split_pattern(pattern: &str) -> (&str, &str) {
    let pattern = pattern.trim_start_matches("https://").trim_start_matches("http://");
    let (host, path) = pattern.split_once('/').unwrap_or((pattern, ""));
    let (first, rest) = path.split_once('/').unwrap_or((path, ""));
    (canonical_host(host), if matches!(first, "v1" | "v2") { rest } else { path })
}

/// Each label of the pattern's host is a glob, the ports are equal, and the pattern's path is a prefix.
pub(super) fn matches(pattern: &str, image: &str) -> bool {
    let repository = repository(image);
    let (authority, path) = repository.split_once('/').unwrap_or_default();
    let (wanted_authority, prefix) = split_pattern(pattern);
    let [(host, port), (wanted_host, wanted_port)] = [authority, wanted_authority].map(|both| both.rsplit_once(':').unwrap_or((both, "")));
    port == wanted_port
        && path.starts_with(prefix)
        && host.split('.').count() == wanted_host.split('.').count()
        && wanted_host.split('.').zip(host.split('.')).all(|(pattern, label)| glob(pattern, label))
}

fn glob(pattern: &str, label: &str) -> bool {
    let Some((first, rest)) = pattern.split_once('*') else { return pattern == label };
    let (middle, last) = rest.rsplit_once('*').unwrap_or(("", rest));
    let inner = label.strip_prefix(first).and_then(|label| label.strip_suffix(last));
    inner.and_then(|inner| middle.split('*').try_fold(inner, |rest, part| Some(rest.split_once(part)?.1))).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_match_by_label_port_and_path() {
        for (pattern, image, expected) in [
            ("https://index.docker.io/v1/", "nginx:1", true),
            ("docker.io/library", "index.docker.io/nginx@sha256:0", true),
            ("http://10.0.0.1:5000", "10.0.0.1:5000/app", true),
            ("*.dkr.ecr.*.amazonaws.com", "1.dkr.ecr.eu-west-1.amazonaws.com/app:1", true),
            ("*-docker.pkg.dev", "europe-docker.pkg.dev/p/app", true),
            ("*.example", "a.b.example/app", false),
            ("r.*", "r.example:5000/app", false),
            ("r.example", "r.example.org/app", false),
            ("r.example/team/", "r.example/team2/app", false),
        ] {
            assert_eq!(matches(pattern, image), expected, "{pattern} {image}");
        }
    }

    #[test]
    fn most_specific_login_comes_first_and_has_no_server_address() {
        let config = concat!("\u{feff}", r#"{"auths": {"https://r.example": {"auth": "dTpwOg=="}, "r.example/team": {"username": "t"}, "x": {}}}"#);
        let found = from_docker_config(config.as_bytes(), "r.example/team/app:1").unwrap();
        let auths: Vec<_> =
            found.into_iter().filter_map(|found| found.auth).map(|auth| [auth.username, auth.password, auth.server_address]).collect();
        assert_eq!(auths, [["t", "", ""], ["u", "p:", ""]]);
    }

    #[test]
    fn parse_error_does_not_quote_the_content() {
        let error = from_docker_config(br#"{"auths": {"r.example": "hunter2"}}"#, "r.example/app").err().unwrap();
        assert_eq!(error, "unexpected content at line 1, column 33; expected UTF-8 JSON");
    }
}
