//! Keeps a copy of the tenant API's CA in the system cluster, so that the backups contain it.
//!
//! Members' profiles, CI jobs and the verifiers of the public issuer trust that CA, and must keep
//! working after a recovery.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};
use wheelhouse_client::{Client, PatchKind};

use super::layout::Layout;
use super::{LOOK, START_LIMIT};
use crate::error::CliError;
use crate::files::write_private;
use crate::retry;

const NAMESPACE: &str = "kube-system";
const SECRET: &str = "wheelhouse-up-api-ca";

/// The files in `api/`, and the keys of the Secret.
const FILES: [&str; 2] = ["ca.key", "ca.crt"];

const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY: Duration = Duration::from_secs(5);

/// Returns once the system cluster has the CA.
pub async fn save(layout: &Layout) -> Result<(), CliError> {
    let mut secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": SECRET}});
    for name in FILES {
        let path = layout.path("api").join(name);
        secret["stringData"][name] = std::fs::read_to_string(&path).map_err(|error| CliError::file(&path, error))?.into();
    }
    let system = layout.system()?;
    let secrets = system.api("", "v1", "secrets", NAMESPACE);
    loop {
        let attempt = async {
            match secrets.create::<Value>(&secret).await {
                Err(error) if error.is_already_exists() => secrets.patch::<Value>(SECRET, "", PatchKind::Merge, "", &secret).await,
                created => created,
            }
        };
        if let Ok(Ok(_)) = timeout(REQUEST_TIMEOUT, attempt).await {
            return Ok(());
        }
        sleep(RETRY).await;
    }
}

/// Writes the CA of a recovered service, unless its files have survived. The backups of releases
/// up to 0.3.0 do not have it.
pub async fn recover(layout: &Layout) -> Result<(), CliError> {
    let folder = layout.path("api");
    if FILES.iter().all(|name| folder.join(name).exists()) {
        return Ok(());
    }
    let Some(secret) = fetch(&layout.system()?).await? else {
        eprintln!("warning: the backups do not have the tenant API's CA; give the new {} to its clients", folder.join("ca.crt").display());
        return Ok(());
    };
    std::fs::create_dir_all(&folder).map_err(|error| CliError::file(&folder, error))?;
    for name in FILES {
        let pem = secret["data"][name].as_str().and_then(|data| STANDARD.decode(data).ok());
        let pem = pem.ok_or_else(|| CliError::Failed(format!("the Secret {NAMESPACE}/{SECRET} has no {name}")))?;
        write_private(&folder.join(name), &String::from_utf8_lossy(&pem))?;
    }
    Ok(())
}

/// Waits for the system cluster, which refuses requests until it has loaded its backup.
async fn fetch(system: &Client) -> Result<Option<Value>, CliError> {
    let secrets = system.api("", "v1", "secrets", NAMESPACE);
    let find = || async {
        let response = timeout(REQUEST_TIMEOUT, secrets.find::<Value>(SECRET)).await;
        response.map_err(|elapsed| elapsed.to_string()).and_then(|found| found.map_err(|error| error.to_string()))
    };
    let found = retry::within(START_LIMIT, LOOK, find, |_| true).await;
    found.map_err(|cause| CliError::Failed(format!("failed to read the tenant API's CA from the recovered service: {cause}")))
}
