//! PodCertificateRequest: a kubelet asks a signer for the certificate of a pod's `podCertificate` volume.
//!
//! ```text
//! created by the pod's node -> issued, denied or failed through `status`, once -> deleted 15 minutes after its creation
//! ```
//!
//! The spec is immutable. Admission checks that the node runs the pod, and that the signer has the verb `sign` on its name.

pub mod reconcile;
mod status;
mod types;
mod validate;

pub use types::{DENIED, FAILED, ISSUED, PodCertificateRequest, PodCertificateRequestSpec, PodCertificateRequestStatus};
use wheelhouse_meta::object::ObjectMeta;

use super::names::DEFAULT_EXPIRATION_SECONDS;
use crate::framework::import::Import;
use crate::prelude::*;
use crate::status_metadata;

pub struct PodCertificateRequestKind;

impl TypedKind for PodCertificateRequestKind {
    type Object = PodCertificateRequest;

    const INFO: KindInfo = KindInfo {
        subresources: &[subresource::STATUS],
        unconditional_update: false,
        ..KindInfo::namespaced("certificates.k8s.io", "v1", "PodCertificateRequest", "podcertificaterequests", "podcertificaterequest")
    };
    const GATE: Option<Gate> = Some(Gate::PodCertificateRequest);
    const STRATEGY: Strategy = Strategy {
        backup: Some(
            Backup::new(Meaning::External, Rank::Configuration).except(made_by_kubelet).imported_as(&Import { skip: skip_import, ..Import::DEFAULT }),
        ),
        ..Strategy::DEFAULT
    };

    fn default(object: &mut PodCertificateRequest) {
        object.spec.max_expiration_seconds.get_or_insert(DEFAULT_EXPIRATION_SECONDS);
    }

    fn prepare_create(object: &mut PodCertificateRequest, _: &RequestContext<'_>) -> Verdict {
        object.status = Some(PodCertificateRequestStatus::default());
        validate::spec(&object.spec).into()
    }

    fn prepare_update(new: &mut PodCertificateRequest, old: &PodCertificateRequest, cx: &RequestContext<'_>) -> Verdict {
        match restore_other_part!(new, old, cx) {
            Part::Spec => validate::unchanged(&new.spec, &old.spec).into(),
            Part::Status => {
                status_metadata::restore(&mut new.metadata, &old.metadata);
                status::validate(new, old, cx.now).into()
            }
        }
    }

    const COLUMNS: &'static [Column] = &[
        table::NAME,
        table::text("PodName", "The pod that mounts the certificate."),
        table::text("ServiceAccountName", "The pod's service account."),
        table::text("NodeName", "The pod's node."),
        table::text("SignerName", "Requested signer."),
        table::text("State", "Pending, Issued, Denied or Failed."),
        table::text("UnverifiedUserAnnotations", "What the pod's author passes to the signer."),
    ];

    fn cells(object: &PodCertificateRequest, _: Timestamp) -> Vec<Value> {
        let spec = &object.spec;
        vec![
            spec.pod_name.as_str().into(),
            spec.service_account_name.as_str().into(),
            spec.node_name.as_str().into(),
            spec.signer_name.as_str().into(),
            object.outcome().map_or("Pending", |condition| condition.type_.as_str()).into(),
            table::pairs(spec.unverified_user_annotations.as_ref()),
        ]
    }

    const SELECTABLE: &'static [&'static str] = &["spec.nodeName", "spec.podName", "spec.signerName"];

    fn selectable_fields(object: &PodCertificateRequest) -> Vec<(&'static str, String)> {
        let spec = &object.spec;
        vec![("spec.nodeName", spec.node_name.clone()), ("spec.podName", spec.pod_name.clone()), ("spec.signerName", spec.signer_name.clone())]
    }
}

/// A kubelet names the pod as the owner of its request, though not as the controller.
fn made_by_kubelet(request: &ObjectMeta) -> Option<Meaning> {
    request.owner_references.iter().any(|owner| owner.api_version == "v1" && owner.kind == "Pod").then_some(Meaning::FollowsPod)
}

fn skip_import(request: &Value) -> Option<&'static str> {
    let is_old = request["spec"]["stubPKCS10Request"].as_str().is_none_or(str::is_empty);
    is_old.then_some("PodCertificateRequests of kubelets before 1.36, which have no form in v1")
}
