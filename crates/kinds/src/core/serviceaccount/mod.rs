//! ServiceAccount: an identity for pods. Tokens are asked for at `token`; the API server signs them.

pub mod reconcile;

use k8s_openapi::api::core::v1::{ObjectReference, ServiceAccount};
use wheelhouse_meta::object::Object;

use crate::framework::restore::Restore;
use crate::kind::Verb;
use crate::prelude::*;
use crate::warnings;

pub struct ServiceAccountKind;

impl TypedKind for ServiceAccountKind {
    type Object = ServiceAccount;

    const INFO: KindInfo = KindInfo {
        short_names: &["sa"],
        subresources: &[Subresource {
            name: "token",
            body: Some(("authentication.k8s.io", "v1", "TokenRequest")),
            verbs: &[Verb::Create],
            action: Action::Token,
        }],
        ..KindInfo::namespaced("", "v1", "ServiceAccount", "serviceaccounts", "serviceaccount")
    };
    const STRATEGY: Strategy = Strategy {
        metadata_on_update: MetadataCheck::Both,
        warnings: Some(warnings::service_account),
        backup: Some(Backup::intent(Rank::Account).restored_as(&RESTORE)),
        ..Strategy::DEFAULT
    };

    fn prepare_create(object: &mut ServiceAccount, _: &RequestContext<'_>) -> Verdict {
        keep_names_only(object);
        Verdict::default()
    }

    const COLUMNS: &'static [Column] = &[table::NAME, table::AGE];
}

/// Secrets are always of the account's own namespace, so of a reference only the name counts.
fn keep_names_only(object: &mut ServiceAccount) {
    for secret in object.secrets.iter_mut().flatten() {
        *secret = ObjectReference { name: secret.name.take(), ..ObjectReference::default() };
    }
}

const RESTORE: Restore = Restore { placeholder: Some("default"), describe_update: describe_new_uid, ..Restore::DEFAULT };

fn describe_new_uid(past: &Value, live: &Value, _: &Value) -> Vec<String> {
    Vec::from_iter((live.uid() != past.uid()).then(|| "it has a new uid, so its tokens of that moment stay invalid".to_owned()))
}
