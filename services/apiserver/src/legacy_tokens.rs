//! Records the use of token Secrets: a label on the Secret, an audit annotation, a counter, and a warning for auto-generated ones.
//!
//! The request that first uses a token on a day writes the label and waits for it. Nothing is written for a token that is not used.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use serde_json::{Value, json};
use wheelhouse_access::User;
use wheelhouse_access::authn::legacy_use::LegacyUse;
use wheelhouse_base::Timestamp;
use wheelhouse_client::{Client, Identity, PatchKind};
use wheelhouse_kinds::core::secret::account_token::LAST_USED_LABEL;

use crate::connection::InProcess;
use crate::security::AuditTrail;
use crate::server::ApiServer;

/// The pause after a failed write of the label. The write precedes flow control, so a webhook that refuses it must not run for every request.
const RETRY_AFTER: Duration = Duration::from_secs(60);

/// When the writes that are in flight or have failed began, by the uid of the Secret.
#[derive(Default)]
pub struct LabelWrites(Mutex<HashMap<String, Timestamp>>);

impl LabelWrites {
    fn try_begin(&self, uid: &str, now: Timestamp) -> bool {
        let mut writes = self.0.lock();
        writes.retain(|_, began| now < began.plus(RETRY_AFTER));
        !writes.contains_key(uid) && writes.insert(uid.to_owned(), now).is_none()
    }
}

/// False if the result of authentication rules out a token Secret. Other service-account tokens have an id in `extra`.
pub fn may_be_used(user: Option<&User>) -> bool {
    user.is_none_or(|user| user.extra.is_empty() && user.name.starts_with("system:serviceaccount:"))
}

/// Does nothing for another kind of token. A failure does not fail the request.
pub async fn track(server: &Arc<ApiServer>, token: &str, warnings: &Mutex<Vec<String>>, trail: &AuditTrail) {
    let Some(used) = server.security.legacy_use(token) else { return };
    warnings.lock().extend(used.warning().map(str::to_owned));
    trail.annotated([used.audit_annotation()].into());
    server.metrics.legacy_token_used(used.class);

    let LegacyUse { namespace, secret, secret_uid, last_used: Some(date), .. } = used else { return };
    if !server.writes.token_labels.try_begin(&secret_uid, server.clock.now()) {
        return;
    }
    let client = Client::new(Arc::new(InProcess(Arc::clone(server)))).user_agent("kube-apiserver").identity(Identity::loopback());
    let patch = json!({"metadata": {"uid": secret_uid, "labels": {LAST_USED_LABEL: date}}});
    match client.api("", "v1", "secrets", &namespace).patch::<Value>(&secret, "", PatchKind::Merge, "", &patch).await {
        Ok(_) => drop(server.writes.token_labels.0.lock().remove(&secret_uid)),
        Err(error) => tracing::info!(namespace, secret, %error, "failed to label a token Secret with its last use"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failed_write_is_retried_once_a_minute_for_each_secret() {
        let writes = LabelWrites::default();
        let begun = [("a", 0), ("a", 59), ("b", 59), ("a", 60)].map(|(uid, at)| writes.try_begin(uid, Timestamp::from_secs(at)));
        assert_eq!(begun, [true, false, true, true]);
    }
}
