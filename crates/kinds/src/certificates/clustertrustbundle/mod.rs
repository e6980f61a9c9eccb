//! ClusterTrustBundle: CA certificates that pods mount, by the bundle's name or by its signer and labels.
//!
//! Writing a bundle that names a signer needs the verb `attest` on that signer, which admission checks.

pub mod reconcile;
mod types;
mod validate;

pub use types::{ClusterTrustBundle, ClusterTrustBundleSpec};

use crate::prelude::*;

pub struct ClusterTrustBundleKind;

impl TypedKind for ClusterTrustBundleKind {
    type Object = ClusterTrustBundle;

    const INFO: KindInfo = KindInfo {
        unconditional_update: false,
        ..KindInfo::cluster("certificates.k8s.io", "v1", "ClusterTrustBundle", "clustertrustbundles", "clustertrustbundle")
    };
    const GATE: Option<Gate> = Some(Gate::ClusterTrustBundle);
    const STRATEGY: Strategy = Strategy {
        backup: Some(Backup::intent(Rank::Cluster).except(|bundle| reconcile::is_published(&bundle.name).then_some(Meaning::Identity))),
        ..Strategy::DEFAULT
    };

    /// The name starts with the signer's.
    const NAME_RULE: NameRule = NameRule::Own;

    fn prepare_create(object: &mut ClusterTrustBundle, _: &RequestContext<'_>) -> Verdict {
        validate::bundle(object, None).into()
    }

    fn prepare_update(new: &mut ClusterTrustBundle, old: &ClusterTrustBundle, _: &RequestContext<'_>) -> Verdict {
        validate::bundle(new, Some(old)).into()
    }

    const COLUMNS: &'static [Column] = &[table::NAME, table::text("SignerName", "The signer that the certificates belong to, if any.")];

    fn cells(object: &ClusterTrustBundle, _: Timestamp) -> Vec<Value> {
        vec![table::or_none(text(&object.spec.signer_name))]
    }

    const SELECTABLE: &'static [&'static str] = &["spec.signerName"];

    fn selectable_fields(object: &ClusterTrustBundle) -> Vec<(&'static str, String)> {
        vec![("spec.signerName", text(&object.spec.signer_name).to_owned())]
    }
}
