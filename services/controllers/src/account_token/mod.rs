//! `serviceaccount-token-controller`: fills token Secrets, deletes those whose ServiceAccount is gone, and removes a deleted one from its
//! account's `secrets`.
//!
//! It selects Secrets by their metadata and reads them with [`Record::value`], which caches nothing, so no Secret stays decoded.
//! It signs in `reconcile`, because signing needs no I/O. A key rotation restarts the replica, and so this controller.

mod cleaner;
#[cfg(test)]
mod tests;
mod tracking;

use std::time::Duration;

use k8s_openapi::ByteString;
use serde_json::{Value, json};
use wheelhouse_access::token::{Issuer, SignatureError};
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::core::secret::account_token::{NAME_ANNOTATION, UID_ANNOTATION, account_name, account_uid};
use wheelhouse_kinds::plan::{DeleteOptions, Operation, Plan};
use wheelhouse_kinds::reconciler::{Context, Reconciler, Trigger};
use wheelhouse_kinds::view::{Key, ObjectChange, Record, ResourceName, View};

pub use cleaner::LegacyTokenCleaner;
pub use tracking::TrackingController;

const SECRETS: ResourceName = ResourceName::new("", "secrets");
const ACCOUNTS: ResourceName = ResourceName::new("", "serviceaccounts");

/// How long a new Secret waits for its account. Covers a manifest that lists the Secret first.
const ACCOUNT_GRACE: Duration = Duration::from_secs(5);

/// Keyed by the Secret. A deleted Secret also has the key `<secret>/<account>`, because the view no longer knows its type or account.
/// If the leader changes before that key is reconciled, the account keeps the reference.
pub struct TokenController {
    /// PEM of the cluster's CAs.
    pub ca: String,
    pub issuer: Issuer,
}

impl Reconciler for TokenController {
    type Memory = ();

    fn name(&self) -> &'static str {
        Self::NAME
    }

    fn acts_as(&self) -> Option<&'static str> {
        Some("system:kube-controller-manager")
    }

    fn triggers(&self) -> Vec<Trigger> {
        vec![Trigger { resource: SECRETS, keys: secret_changed }, Trigger { resource: ACCOUNTS, keys: account_changed }]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, (): &mut ()) -> Plan {
        if let Some((secret, account)) = key.name.split_once('/') {
            return Plan { operations: Vec::from_iter(drop_reference(view, &key.namespace, secret, account)), ..Plan::default() };
        }
        let Some(record) = view.record(&SECRETS, key).filter(|record| !record.deleting()) else { return Plan::default() };
        let secret = record.value();
        if account_name(&secret).is_none() {
            return Plan::default();
        }
        match account_of(view, key, &secret) {
            Some(account) => Plan { operations: Vec::from_iter(self.fill(key, secret, account)), ..Plan::default() },
            None => delete_orphan(record, &secret, cx.now),
        }
    }
}

impl TokenController {
    pub const NAME: &'static str = "serviceaccount-token-controller";

    fn fill(&self, key: &Key, mut secret: Value, account: &Record) -> Option<Operation> {
        // The update would be refused, and its retries would keep the cluster awake.
        if secret["immutable"] == true {
            return None;
        }
        let mut fields = Vec::new();
        if data(&secret, "ca.crt") != self.ca {
            fields.push(("ca.crt", self.ca.clone()));
        }
        if data(&secret, "namespace").is_empty() {
            fields.push(("namespace", key.namespace.to_string()));
        }
        // Unlike Kubernetes, this replaces a token whose key the cluster does not have: tenants do not control when keys are retired.
        let token = data(&secret, "token");
        if token.is_empty() || matches!(self.issuer.verify(&token), Err(SignatureError::UnknownKey | SignatureError::Forged)) {
            let id = ["uid", "resourceVersion"].map(|field| secret["metadata"][field].as_str().unwrap_or_default()).join("-");
            match self.issuer.sign_for_secret(&key.namespace, &key.name, &account.key.name, account.uid(), &id) {
                Ok(token) => fields.push(("token", token)),
                Err(error) => tracing::error!(secret = %key, %error, "failed to sign a service-account token"),
            }
        }
        if fields.is_empty() {
            return None;
        }
        for (name, value) in fields {
            secret["data"][name] = json!(ByteString(value.into_bytes()));
        }
        secret["metadata"]["annotations"][UID_ANNOTATION] = account.uid().into();
        Some(Operation::Update { resource: SECRETS, subresource: "", object: secret })
    }
}

fn delete_orphan(record: &Record, secret: &Value, now: Timestamp) -> Plan {
    let created = secret["metadata"]["creationTimestamp"].as_str().and_then(wheelhouse_meta::time::parse);
    let deadline = created.map(|created| created.plus(ACCOUNT_GRACE));
    if account_uid(secret).is_none() && deadline.is_some_and(|deadline| now < deadline) {
        return Plan { requeue_at: deadline, ..Plan::default() };
    }
    // The uid is not enough: a restored Secret has its old one.
    let options = DeleteOptions { uid: record.meta.uid.clone(), resource_version: record.meta.resource_version.clone(), ..DeleteOptions::default() };
    Plan { operations: vec![Operation::Delete { resource: SECRETS, key: record.key.clone(), options }], ..Plan::default() }
}

fn drop_reference(view: &View, namespace: &str, secret: &str, account: &str) -> Option<Operation> {
    if view.record(&SECRETS, &Key::new(namespace, secret)).is_some() {
        return None;
    }
    let mut object = view.record(&ACCOUNTS, &Key::new(namespace, account))?.value();
    let references = object.get_mut("secrets")?.as_array_mut()?;
    let before = references.len();
    references.retain(|reference| reference["name"] != secret);
    if references.len() == before {
        return None;
    }
    Some(Operation::Update { resource: ACCOUNTS, subresource: "", object })
}

fn secret_changed(view: &View, change: &ObjectChange) -> Vec<Key> {
    let key = &change.reference.key;
    let latest = change.new.as_deref().or(change.old.as_deref());
    let Some(record) = latest.filter(|record| annotated_account(record).is_some()) else { return Vec::new() };
    let mut keys = vec![key.clone()];
    if change.new.is_none()
        && let Some(account) = account_of(view, key, &record.value())
    {
        keys.push(Key::new(key.namespace.clone(), format!("{}/{}", key.name, account.key.name)));
    }
    keys
}

/// The Secrets of an account that was deleted or replaced. A new account triggers nothing, because every account is new when the controllers
/// start, and a Secret that waits for one has a timer.
fn account_changed(view: &View, change: &ObjectChange) -> Vec<Key> {
    let Some(old) = &change.old else { return Vec::new() };
    if change.new.as_ref().is_some_and(|new| new.uid() == old.uid()) {
        return Vec::new();
    }
    let secrets = view.records(&SECRETS, Some(&*old.key.namespace));
    secrets.filter(|secret| annotated_account(secret) == Some(&*old.key.name)).map(|secret| secret.key.clone()).collect()
}

/// Reads only the metadata, so the Secret may be of any type.
fn annotated_account(secret: &Record) -> Option<&str> {
    secret.meta.annotations.as_ref()?.get(NAME_ANNOTATION).map(String::as_str)
}

fn account_of<'a>(view: &'a View, key: &Key, secret: &Value) -> Option<&'a Record> {
    let account = view.record(&ACCOUNTS, &Key::new(key.namespace.clone(), account_name(secret)?))?;
    account_uid(secret).is_none_or(|uid| uid == account.uid()).then_some(&**account)
}

/// Empty if the Secret does not have the key.
fn data(secret: &Value, name: &str) -> String {
    let bytes = serde_json::from_value::<ByteString>(secret["data"][name].clone());
    bytes.map(|bytes| String::from_utf8_lossy(&bytes.0).into_owned()).unwrap_or_default()
}
