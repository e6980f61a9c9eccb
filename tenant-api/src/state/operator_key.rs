//! Finds the operator key after it was rotated, so that the tenant API needs no restart to decrypt bundles.

use std::path::Path;

use anyhow::Context;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;
use wheelhouse_kinds::fleet::SYSTEM_NAMESPACE;
use wheelhouse_pki::{Handover, SealingKey};

use crate::state::App;

/// Holds a handover while a rotation is in progress.
const ROTATION_SECRET: &str = "operator-key-rotation";

pub(crate) fn read(path: &Path) -> anyhow::Result<SealingKey> {
    let text = wheelhouse_runtime::files::read_text(path).with_context(|| format!("cannot read {}", path.display()))?;
    let bytes = STANDARD.decode(text.trim()).context("--operator-key is not base64; pass operator.key from a host's data directory")?;
    Ok(SealingKey::from_bytes(&bytes)?)
}

/// The key that is in the file now. During a rotation, the other key is its fallback.
pub(crate) async fn current(app: &App) -> anyhow::Result<SealingKey> {
    let secret: Option<Value> = app.system.api("", "v1", "secrets", SYSTEM_NAMESPACE).find(ROTATION_SECRET).await?;
    let held = read(&app.operator_key_file)?;
    let Some(data) = secret.as_ref().and_then(|secret| secret["data"]["handover"].as_str()) else { return Ok(held) };
    let handover: Handover = serde_json::from_slice(&STANDARD.decode(data)?)?;
    let keys = handover.open(&held).context("--operator-key is outdated")?;
    Ok(keys.new.with_fallback(&keys.old))
}
