//! Answers the health check that envtest sends to etcd. The API server keeps the objects itself.

use std::ffi::OsString;

use wheelhouse_runtime::Tasks;
use wheelhouse_runtime::status_server::{self, Page};

use super::listen;
use crate::error::CliError;

const USAGE: &str = "Usage: etcd --listen-client-urls=http://127.0.0.1:PORT";

/// Ignores all flags but `--listen-client-urls`: they tune a store that does not exist.
pub async fn serve(arguments: &[OsString]) -> Result<(), CliError> {
    if arguments.iter().any(|word| word == "--help") {
        println!("Answers /health for `wheelhouse envtest`, and stores nothing.\n\n{USAGE}");
        return Ok(());
    }
    let words = arguments.iter().filter_map(|word| word.to_str()).flat_map(|word| word.split(['=', ',']));
    let url = words.skip_while(|word| *word != "--listen-client-urls").nth(1);
    let address = url.and_then(|url| url.strip_prefix("http://")?.trim_end_matches('/').replace("localhost", "127.0.0.1").parse().ok());
    let listener = listen(address.ok_or_else(|| CliError::Usage(format!("etcd needs an HTTP address\n{USAGE}")))?).await?;
    let tasks = Tasks::new("etcd");
    status_server::serve(&tasks, listener, |path| path.starts_with("/health").then(|| Page::ok(r#"{"health":"true"}"#)));
    std::future::pending().await
}
