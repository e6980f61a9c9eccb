//! The audit annotations that say which webhook changed an object, and which failed open.
//!
//! Values have their keys in Kubernetes' order, because readers compare them as strings.

use serde_json::{Value, json};
use wheelhouse_access::admission::webhooks::Hook;

use crate::audit::PATCH_PREFIX;
use crate::security::AuditTrail;

/// One call of a webhook.
#[derive(Clone, Copy)]
pub(super) struct Invocation<'a> {
    pub trail: &'a AuditTrail,
    pub hook: &'a Hook,
    pub is_reinvocation: bool,
    /// Among all mutating webhooks, or among the validating ones that match.
    pub index: usize,
}

impl Invocation<'_> {
    pub fn mutated(self, is_changed: bool) {
        self.annotate("mutation.webhook.admission.k8s.io/", format!(r#"{{{},"mutated":{is_changed}}}"#, self.names()));
    }

    pub fn patched(self, patch: &[u8]) {
        let patch: Value = serde_json::from_slice(patch).unwrap_or_default();
        self.annotate(PATCH_PREFIX, format!(r#"{{{},"patch":{patch},"patchType":"JSONPatch"}}"#, self.names()));
    }

    pub fn failed_open(self) {
        let phase = if self.hook.mutating { "mutation" } else { "validating" };
        self.annotate(&format!("failed-open.{phase}.webhook.admission.k8s.io/"), self.hook.name.clone());
    }

    fn names(self) -> String {
        format!(r#""configuration":{},"webhook":{}"#, json!(self.hook.configuration), json!(self.hook.name))
    }

    fn annotate(self, prefix: &str, value: String) {
        let key = format!("{prefix}round_{}_index_{}", u8::from(self.is_reinvocation), self.index);
        self.trail.admitted([(key, value)].into());
    }
}
