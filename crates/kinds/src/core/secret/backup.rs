//! Secrets in a backup: intent, except the cluster's own credentials.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;
use wheelhouse_meta::Status;
use wheelhouse_meta::object::{Object, ObjectMeta};

use super::account_token::{LAST_USED_LABEL, NAME_ANNOTATION, UID_ANNOTATION, account_name, account_uid, replace_token, withdrawal_key};
use super::{bootstrap_token, types};
use crate::core::serviceaccount::ServiceAccountKind;
use crate::framework::backup::{Backup, Meaning, Rank, remove};
use crate::framework::cluster_state::ApiResult;
use crate::framework::import::Import;
use crate::framework::restore::{Present, Restore};
use crate::kind::TypedKind;

pub const RULES: Backup = Backup::intent(Rank::Configuration)
    .except(credential)
    .detached_by(remove_token)
    .portable_by(remove_token)
    .restored_as(&RESTORE)
    .imported_as(&IMPORT);

/// An owner can delay a token's account, and a Secret that came first would be deleted.
const RESTORE: Restore = Restore { follows: Some((&ServiceAccountKind::INFO, NAME_ANNOTATION)), adapt: resolve_account, ..Restore::DEFAULT };

const IMPORT: Import = Import { keeps_credential: is_foreign_node_token, ..Import::DEFAULT };

/// The Secrets that keep kubeconfigs and node tokens valid, and the one that opens the tenant's own bucket.
fn credential(secret: &ObjectMeta) -> Option<Meaning> {
    let name = &secret.name;
    let is_credential = name.starts_with("wheelhouse-credential-") || name.starts_with(bootstrap_token::NAME_PREFIX);
    (secret.namespace == "kube-system" && (is_credential || name == "wheelhouse-backup-bucket")).then_some(Meaning::Credential)
}

/// A stored service-account token opens the cluster that signed it.
fn remove_token(secret: &mut Value) {
    if secret["type"] == types::SERVICE_ACCOUNT_TOKEN {
        remove(secret, "", &["data"]);
        remove(secret, "/metadata/annotations", &[UID_ANNOTATION]);
    }
}

/// Makes a token Secret fit its present account, so that the token controller does not delete it.
///
/// Returns a note if the token of that moment does not return. Fails if the account does not exist.
fn resolve_account(secret: &mut Value, live: Option<&Value>, now: &dyn Present) -> ApiResult<Option<String>> {
    let Some(name) = account_name(secret) else { return Ok(None) };
    if now.is_assumed(&ServiceAccountKind::INFO, secret.namespace(), name) {
        return Ok(drop_withdrawn_token(secret, now));
    }
    let Some(account) = now.get(&ServiceAccountKind::INFO, secret.namespace(), name) else {
        return Err(Status::plain(format!("its ServiceAccount {name:?} does not exist; restore that too")).into());
    };

    // Clients may be using the present token.
    if let Some(live) = live.filter(|live| account_uid(live) == Some(account.uid()) && live["data"]["token"].is_string()) {
        let differs = secret["data"]["token"] != live["data"]["token"];
        for key in ["ca.crt", "namespace", "token"] {
            if let Some(value) = live["data"].get(key) {
                secret["data"][key] = value.clone();
            }
        }
        if let Some(date) = live["metadata"]["labels"].get(LAST_USED_LABEL) {
            secret["metadata"]["labels"][LAST_USED_LABEL] = date.clone();
        }
        secret["metadata"]["annotations"][UID_ANNOTATION] = account.uid().into();
        return Ok(differs.then(|| "it keeps its present token".to_owned()));
    }
    if account_uid(secret).is_none_or(|uid| uid == account.uid()) {
        return Ok(drop_withdrawn_token(secret, now));
    }
    secret["metadata"]["annotations"][UID_ANNOTATION] = account.uid().into();
    if let Some(data) = secret.get_mut("data").and_then(Value::as_object_mut) {
        data.remove("token");
    }
    Ok(Some("its ServiceAccount has a new uid, so it gets a new token".to_owned()))
}

/// Only the undo of its deletion brings a withdrawn token back.
fn drop_withdrawn_token(secret: &mut Value, now: &dyn Present) -> Option<String> {
    withdrawal_key(secret).filter(|key| now.is_reserved(key))?;
    if now.is_undo() {
        return Some("its old token works again; delete the Secret if that was to revoke it".to_owned());
    }
    replace_token(secret, &Value::Null);
    Some("its token was deleted, so it gets a new one".to_owned())
}

/// kubeadm's tokens move with the cluster's CA, because machines that are yet to start may hold them.
fn is_foreign_node_token(secret: &Value) -> bool {
    let groups = STANDARD.decode(secret["data"]["auth-extra-groups"].as_str().unwrap_or_default()).unwrap_or_default();
    secret["type"] == bootstrap_token::TYPE && groups != bootstrap_token::NODE_BOOTSTRAPPERS.as_bytes()
}
