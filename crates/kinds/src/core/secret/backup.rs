//! Secrets in a backup: intent, except the cluster's own credentials.

use serde_json::Value;
use wheelhouse_meta::object::ObjectMeta;

use super::account_token::UID_ANNOTATION;
use super::{bootstrap_token, types};
use crate::framework::backup::{Backup, Meaning, Rank, remove};

pub const RULES: Backup = Backup::intent(Rank::Configuration).except(credential).detached_by(remove_token).portable_by(remove_token);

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
