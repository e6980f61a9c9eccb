//! The authorization code flow with PKCE (RFC 7636), against the tenant API. The CLI never talks to the company's provider.

use std::process::Stdio;
use std::time::Duration;

use wheelhouse_tenant_api::draw::Draw;
use wheelhouse_tenant_types::oauth::{CLIENT_ID, Metadata, TokenRequest, challenge_of};
use wheelhouse_tenant_types::url::with_query;

use super::callback::Callback;
use crate::error::CliError;
use crate::output::{self, printable};

/// For a password and a second factor.
const TIMEOUT: Duration = Duration::from_secs(300);
/// 260 random bits, and within the 43 to 128 characters of a verifier.
const SECRET_LENGTH: usize = 52;

/// Has the user log in, and returns the request that redeems the code. Writes nothing to standard output, which kubectl may be reading.
pub async fn authorize(server: &Metadata, account: &str, port: u16, open_browser: bool) -> Result<TokenRequest, CliError> {
    // The address is given to another program, which would also open files and take options.
    if !server.authorization_endpoint.starts_with("https://") {
        return Err(CliError::Failed(format!("the service's login address {:?} is not an https URL", server.authorization_endpoint)));
    }
    let failed = |error| CliError::Failed(format!("cannot listen for the browser on 127.0.0.1:{port}: {error}"));
    let callback = Callback::listen(port).await.map_err(failed)?;
    let redirect_uri = callback.url().map_err(failed)?;
    let state = Draw::fresh().id(SECRET_LENGTH);
    let verifier = Draw::fresh().id(SECRET_LENGTH);
    let parameters = [
        ("response_type", "code".to_owned()),
        ("client_id", CLIENT_ID.to_owned()),
        ("account", account.to_owned()),
        ("redirect_uri", redirect_uri.clone()),
        ("state", state.clone()),
        ("code_challenge", challenge_of(&verifier)),
        ("code_challenge_method", "S256".to_owned()),
    ];
    let url = with_query(&server.authorization_endpoint, &parameters);
    output::hint("To log in, open this address in a browser on this machine:");
    eprintln!("{}", printable(&url));
    if open_browser {
        open(&url);
    }
    let received = tokio::time::timeout(TIMEOUT, callback.receive(&state, &server.issuer)).await;
    let received = received.map_err(|_| CliError::Failed(format!("the login was not finished within {} minutes", TIMEOUT.as_secs() / 60)))?;
    let code = received.map_err(failed)?.map_err(|reason| CliError::Refused { code: 403, detail: format!("the login was refused: {reason}") })?;
    Ok(TokenRequest::of_code(&code, &verifier, &redirect_uri))
}

/// A failure is ignored, because the address is printed too.
fn open(url: &str) {
    let default = if cfg!(target_os = "macos") { "open" } else { "xdg-open" };
    let program = std::env::var_os("BROWSER").filter(|program| !program.is_empty()).unwrap_or_else(|| default.into());
    // In its own process group, so that Ctrl-C does not close the browser.
    let _ = tokio::process::Command::new(program).arg(url).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).process_group(0).spawn();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_address_that_is_not_https_is_not_opened() {
        let server = Metadata { authorization_endpoint: "--version".into(), ..Metadata::default() };
        assert!(authorize(&server, "a", 0, false).await.is_err_and(|error| error.to_string().ends_with("is not an https URL")));
    }
}
