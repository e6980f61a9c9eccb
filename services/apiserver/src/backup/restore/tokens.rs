//! Makes a restored token Secret fit its present ServiceAccount, so that the token controller does not delete it.

use serde_json::Value;
use wheelhouse_kinds::core::secret::account_token::{LAST_USED_LABEL, UID_ANNOTATION, account_name, account_uid};
use wheelhouse_meta::Status;
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::Snapshot;

use super::Restorer;
use crate::backup::state::Stored;
use crate::request::Answer;

impl Restorer<'_> {
    /// Returns a note if the token of that moment does not return. Fails if the account does not exist.
    pub(super) fn resolve_account(&self, secret: &mut Value, live: Option<&Value>, snapshot: &Snapshot) -> Answer<Option<String>> {
        let Some(name) = account_name(secret) else { return Ok(None) };
        if self.is_assumed("", "serviceaccounts", secret.namespace(), name) {
            return Ok(None);
        }
        let account = self.types.find("", "serviceaccounts").and_then(|of| Stored::find(of, snapshot, secret.namespace(), name));
        let Some(account) = account.and_then(|account| account.decode()) else {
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
            return Ok(None);
        }
        secret["metadata"]["annotations"][UID_ANNOTATION] = account.uid().into();
        if let Some(data) = secret.get_mut("data").and_then(Value::as_object_mut) {
            data.remove("token");
        }
        Ok(Some("its ServiceAccount has a new uid, so it gets a new token".to_owned()))
    }
}
