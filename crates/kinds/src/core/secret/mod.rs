//! Secret: sensitive data, read by pods.
//!
//! `type` never changes and says which keys must be there. `stringData` is a convenience for writers: it is folded into `data` before anything
//! looks at the object, and never stored. Once `immutable` is set, neither the data nor the flag changes again.

pub mod account_token;
mod backup;
pub mod bootstrap_token;
mod columns;
mod defaults;
pub mod reconcile;
mod strategy;
mod validate;

use k8s_openapi::api::core::v1::Secret;

use crate::prelude::*;
use crate::warnings;

pub struct SecretKind;

/// The values of `type` that the API server knows.
pub mod types {
    pub const OPAQUE: &str = "Opaque";
    pub const SERVICE_ACCOUNT_TOKEN: &str = "kubernetes.io/service-account-token";
    pub const DOCKERCFG: &str = "kubernetes.io/dockercfg";
    pub const DOCKERCONFIGJSON: &str = "kubernetes.io/dockerconfigjson";
    pub const BASIC_AUTH: &str = "kubernetes.io/basic-auth";
    pub const SSH_AUTH: &str = "kubernetes.io/ssh-auth";
    pub const TLS: &str = "kubernetes.io/tls";
}

impl TypedKind for SecretKind {
    type Object = Secret;

    const INFO: KindInfo = KindInfo::namespaced("", "v1", "Secret", "secrets", "secret");
    const STRATEGY: Strategy =
        Strategy { metadata_on_update: MetadataCheck::Both, warnings: Some(warnings::secret), backup: Some(backup::RULES), ..Strategy::DEFAULT };

    fn default(object: &mut Secret) {
        defaults::apply(object);
    }

    fn prepare_create(object: &mut Secret, _: &RequestContext<'_>) -> Verdict {
        validate::create(object).into()
    }

    fn prepare_update(new: &mut Secret, old: &Secret, _: &RequestContext<'_>) -> Verdict {
        strategy::update(new, old);
        validate::update(new, old).into()
    }

    const COLUMNS: &'static [Column] = columns::COLUMNS;

    fn cells(object: &Secret, _: Timestamp) -> Vec<Value> {
        columns::cells(object)
    }

    const SELECTABLE: &'static [&'static str] = &["type"];

    fn selectable_from_value(object: &Value) -> Option<Vec<(&'static str, String)>> {
        Some(vec![("type", validation::text_at(object, "type"))])
    }
}
