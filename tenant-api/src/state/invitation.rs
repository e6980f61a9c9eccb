//! Decides which sign-ups need an invitation code.
//!
//! Without a flag, all do, except on a service that only this machine reaches. A proxy can publish a loopback listener without the tenant API's
//! knowledge, so even there a request needs the code if it names another host or was forwarded.

use std::convert::Infallible;
use std::net::IpAddr;

use aws_lc_rs::constant_time::verify_slices_are_equal;
use axum::extract::FromRequestParts;
use axum::http::StatusCode;
use axum::http::header::HOST;
use axum::http::request::Parts;
use axum::http::uri::Authority;
use wheelhouse_pki::SealingKey;
use wheelhouse_tenant_types::invitation::generated_code;

use super::{App, operator_key};
use crate::config::Config;
use crate::problem::Problem;
use crate::serve::ServerName;

/// Reverse proxies add at least one of these.
const FORWARDING_HEADERS: [&str; 6] = ["forwarded", "via", "x-forwarded-for", "x-forwarded-host", "x-forwarded-proto", "x-real-ip"];

/// Who may sign up.
pub enum SignUpPolicy {
    /// Every client.
    Open,
    /// Clients on this machine, and those with this code.
    LocalOrInvited(String),
    /// Clients with this code.
    Invited(String),
}

impl SignUpPolicy {
    pub(crate) fn new(config: &Config, operator_key: &SealingKey) -> Self {
        // An empty value counts as unset, as in an environment file.
        match config.invitation.as_deref().map(str::trim).filter(|code| !code.is_empty()) {
            Some(code) => Self::Invited(code.to_owned()),
            None if config.open_sign_up => Self::Open,
            None if is_local_only(config) => Self::LocalOrInvited(generated_code(operator_key.as_bytes())),
            None => Self::Invited(generated_code(operator_key.as_bytes())),
        }
    }

    /// The policy of a tenant API that starts with these flags. Reads its operator key.
    pub fn load(config: &Config) -> anyhow::Result<Self> {
        Ok(Self::new(config, &operator_key::read(&config.operator_key)?))
    }

    /// The code that every client needs, if there is one.
    pub fn required_code(&self) -> Option<&str> {
        match self {
            Self::Invited(code) => Some(code),
            Self::Open | Self::LocalOrInvited(_) => None,
        }
    }

    fn invitation_for(&self, request: &Parts) -> Invitation {
        Invitation(match self {
            Self::LocalOrInvited(code) if is_forwarded(request) => Some(code.clone()),
            _ => self.required_code().map(str::to_owned),
        })
    }
}

/// The code that a request needs in order to sign up, if it needs one.
pub struct Invitation(Option<String>);

impl Invitation {
    pub(crate) fn is_required(&self) -> bool {
        self.0.is_some()
    }

    /// Fails with 403 if a code is required, and `given` is not that code.
    pub(crate) fn check(&self, given: Option<&str>) -> Result<(), Problem> {
        let given = given.unwrap_or_default().trim();
        if self.0.as_ref().is_none_or(|code| verify_slices_are_equal(code.as_bytes(), given.as_bytes()).is_ok()) {
            return Ok(());
        }
        let detail = "the invitation code is missing or wrong; ask the operator for one (CLI: `wheelhouse signup --invitation CODE`)";
        Err(Problem::new(StatusCode::FORBIDDEN, "invitation-required", "An invitation is required", detail))
    }
}

impl FromRequestParts<App> for Invitation {
    type Rejection = Infallible;

    async fn from_request_parts(request: &mut Parts, app: &App) -> Result<Self, Infallible> {
        Ok(app.sign_up.invitation_for(request))
    }
}

/// Whether no flag says that other machines reach this API. Without a public URL, the endpoint's address tells where tenants are.
fn is_local_only(config: &Config) -> bool {
    let public = config.public_url.as_deref().and_then(|url| url.strip_prefix("https://")).unwrap_or(&config.endpoint);
    config.listen.ip().is_loopback() && config.proxy_protocol_from.is_empty() && is_loopback(public)
}

/// The TLS server name counts too: a client chooses its headers, but `wheelhouse-endpoint --forward` routes by that name.
fn is_forwarded(request: &Parts) -> bool {
    let hosts = request.headers.get_all(HOST).iter().map(|host| host.to_str().unwrap_or_default());
    let server_name = request.extensions.get::<ServerName>().map(|name| &*name.0);
    let mut names = hosts.chain(request.uri.authority().map(Authority::as_str)).chain(server_name);
    names.any(|name| !is_loopback(name)) || FORWARDING_HEADERS.iter().any(|name| request.headers.contains_key(*name))
}

/// Takes `host` or `host:port`.
fn is_loopback(address: &str) -> bool {
    let Ok(authority) = address.parse::<Authority>() else { return false };
    let host = authority.host().trim_matches(['[', ']']);
    host.eq_ignore_ascii_case("localhost") || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
}

#[cfg(test)]
mod tests {
    use axum::http::Request;
    use axum::http::request::Builder;
    use clap::Parser;

    use super::*;

    const KEY: [u8; 32] = [7; 32];

    fn invitation(flags: &str, request: Builder) -> Invitation {
        let line = format!("api --kubeconfig=a --operator-key=b --tls-cert=c --tls-key=d {flags}");
        let policy = SignUpPolicy::new(&Config::parse_from(line.split_whitespace()), &SealingKey::from_bytes(&KEY).unwrap());
        policy.invitation_for(&request.body(()).unwrap().into_parts().0)
    }

    fn local() -> Builder {
        Request::post("/v1/tenants").header(HOST, "127.0.0.1:7443")
    }

    #[test]
    fn every_flag_that_publishes_the_api_requires_the_generated_code() {
        for flags in [
            "--listen=0.0.0.0:7443",
            "--listen=[::]:7443 --invitation=",
            "--listen=192.0.2.7:7443 --public-url=https://localhost",
            "--public-url=https://k8s.example.com",
            "--endpoint=k8s.example.com:6443",
            "--endpoint=k8s.example.com:6443 --public-url=",
            "--proxy-protocol-from=127.0.0.1",
        ] {
            assert_eq!(invitation(flags, local()).0, Some(generated_code(&KEY)), "{flags}");
        }
        for flags in ["", "--listen=[::1]:7443", "--endpoint=192.0.2.7:6443 --public-url=https://127.0.0.1:7443", "--listen=[::]:1 --open-sign-up"] {
            assert_eq!(invitation(flags, local()).0, None, "{flags}");
        }
    }

    #[test]
    fn a_forwarded_request_to_a_loopback_listener_needs_the_code() {
        for request in [
            local().header("X-Forwarded-For", "192.0.2.7"),
            local().header("Forwarded", "for=192.0.2.7"),
            local().extension(ServerName("k8s.example.com".into())),
            Request::post("/v1/tenants").header(HOST, "k8s.example.com"),
            Request::post("https://localhost.example.com/v1/tenants"),
        ] {
            assert_eq!(invitation("", request).0, Some(generated_code(&KEY)));
        }
        for request in [Request::post("https://[::1]:7443/v1/tenants"), local().extension(ServerName("localhost".into()))] {
            assert_eq!(invitation("", request).0, None);
        }
    }

    #[test]
    fn the_operators_code_replaces_the_generated_one_also_on_loopback() {
        for flags in ["--invitation=own", "--invitation=own --open-sign-up"] {
            let invitation = invitation(flags, local());
            let given =
                [Some("own"), Some(" own\n"), Some("ow"), Some(""), None, Some(&*generated_code(&KEY))].map(|code| invitation.check(code).is_ok());
            assert_eq!(given, [true, true, false, false, false, false], "{flags}");
        }
    }
}
