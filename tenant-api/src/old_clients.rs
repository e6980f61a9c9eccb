//! Refuses a CLI or a Terraform provider that is older than the previous release.
//!
//! The `User-Agent` tells their release. The CLI sent no version up to 0.5.0, so a CLI without one is served. The provider sent none up
//! to 0.2.0, and those releases replace a cluster whose Kubernetes version has changed.

use axum::extract::Request;
use axum::http::header::USER_AGENT;
use axum::http::{HeaderMap, StatusCode};
use axum::middleware::Next;
use axum::response::Response;
use wheelhouse_base::release::Release;

use crate::problem::Problem;

const CLI: &str = "wheelhouse-cli";
const PROVIDER: &str = "terraform-provider-wheelhouse";

/// Middleware for all routes.
pub async fn refuse(request: Request, next: Next) -> Result<Response, Problem> {
    check(request.headers().get(USER_AGENT).and_then(|agent| agent.to_str().ok()).unwrap_or_default())?;
    Ok(next.run(request).await)
}

/// Removes the cluster's path from a server URL, or from the one in a kubeconfig, for a CLI without a version. Its `--by-path` would add a second.
pub(crate) fn adapt_server_url(headers: &HeaderMap, text: &mut String) {
    if headers.get(USER_AGENT).is_some_and(|agent| agent == CLI)
        && let Some((before, id)) = text.split_once("/clusters/c-")
    {
        *text = format!("{before}{}", id.trim_start_matches(|c: char| c.is_ascii_alphanumeric()));
    }
}

/// Fails with 400, because old providers act on other codes: they take a 404 for a deleted object, and a 409 for a taken name.
fn check(user_agent: &str) -> Result<(), Problem> {
    let (program, version) = match user_agent.split_once('/') {
        Some((program @ (CLI | PROVIDER), version)) if Release::parse(version).is_some_and(|release| release < Release::PREVIOUS) => {
            (program, version)
        }
        None if user_agent == PROVIDER => (PROVIDER, "0.2.0 or older"),
        _ => return Ok(()),
    };
    let (oldest, newest) = (Release::PREVIOUS, Release::CURRENT);
    let detail = format!("{program} {version} is too old for this service, which needs {oldest} or later; install release {newest} of it");
    Err(Problem::new(StatusCode::BAD_REQUEST, "client-too-old", "The client is too old", detail))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_older_program_is_refused_with_its_version_and_the_remedy() {
        let (oldest, newest) = (Release::PREVIOUS, Release::CURRENT);
        for (user_agent, named) in [
            ("terraform-provider-wheelhouse", "terraform-provider-wheelhouse 0.2.0 or older"),
            ("terraform-provider-wheelhouse/0.3.0", "terraform-provider-wheelhouse 0.3.0"),
            ("terraform-provider-wheelhouse/0.4.0", "terraform-provider-wheelhouse 0.4.0"),
            ("wheelhouse-cli/0.4.9", "wheelhouse-cli 0.4.9"),
        ] {
            let problem = check(user_agent).unwrap_err();
            let expected = format!("{named} is too old for this service, which needs {oldest} or later; install release {newest} of it");
            assert_eq!((problem.status.as_u16(), problem.detail), (400, expected));
        }
    }

    #[test]
    fn only_a_cli_without_a_version_gets_a_url_without_the_path() {
        let issued = "server: \"https://a:6443/clusters/c-abcdefg234\"\n";
        for (user_agent, expected) in [("wheelhouse-cli", "server: \"https://a:6443\"\n"), ("wheelhouse-cli/0.6.0", issued), ("curl/8", issued)] {
            let mut text = issued.to_owned();
            adapt_server_url(&HeaderMap::from_iter([(USER_AGENT, user_agent.parse().unwrap())]), &mut text);
            assert_eq!(text, expected, "{user_agent}");
        }
    }

    #[test]
    fn the_previous_release_newer_ones_and_other_programs_are_served() {
        let [previous, current] = [Release::PREVIOUS, Release::CURRENT].map(|release| format!("{PROVIDER}/{release}"));
        for user_agent in [&previous, &current, "wheelhouse-cli", "wheelhouse-cli/10.0.0", "wheelhouse-cli/dev", "curl/0.1.0", ""] {
            assert_eq!(check(user_agent), Ok(()), "{user_agent}");
        }
    }
}
