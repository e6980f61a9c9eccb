//! Ingress: HTTP from outside, by host and path, to services. Some controller of the tenant's makes it so.

mod columns;
mod validate;

pub use validate::reference;

use k8s_openapi::api::networking::v1::{Ingress, IngressStatus};

use crate::core::service::lenient;
use crate::framework::external_addresses;
use crate::framework::warnings::Field;
use crate::prelude::*;
use crate::warnings;

pub struct IngressKind;

/// How the class was named before there was a field for it.
const CLASS_ANNOTATION: &str = "kubernetes.io/ingress.class";

impl TypedKind for IngressKind {
    type Object = Ingress;

    const INFO: KindInfo = KindInfo {
        short_names: &["ing"],
        subresources: &[subresource::STATUS],
        generation: true,
        ..KindInfo::namespaced("networking.k8s.io", "v1", "Ingress", "ingresses", "ingress")
    };
    const STRATEGY: Strategy = Strategy {
        metadata_on_update: MetadataCheck::Both,
        warnings: Some(warnings::network::ingress),
        status_warnings: Some(warnings::network::load_balancer_status),
        etcd_folder: Some("ingress"),
        backup: Some(Backup::intent(Rank::Configuration).detached_by(external_addresses::forget).portable_by(external_addresses::forget)),
        ..Strategy::DEFAULT
    };

    fn gated_rules(object: &Value, minor: Minor) -> Vec<GatedError> {
        if minor.has(Gate::RelaxedServiceNameValidation) {
            return Vec::new();
        }
        let patterns = ["spec.defaultBackend.service.name", "spec.rules[].http.paths[].backend.service.name"];
        lenient::names_with_digit(patterns.into_iter().flat_map(|pattern| Field::root(object).select(pattern)))
    }

    fn prepare_create(object: &mut Ingress, cx: &RequestContext<'_>) -> Verdict {
        object.status = Some(IngressStatus::default());
        validate::create(object, cx).into()
    }

    fn prepare_update(new: &mut Ingress, old: &Ingress, cx: &RequestContext<'_>) -> Verdict {
        match restore_other_part!(new, old, cx) {
            Part::Spec => validate::update(new, cx).into(),
            Part::Status => validate::status(new).into(),
        }
    }

    const COLUMNS: &'static [Column] = columns::COLUMNS;

    fn cells(object: &Ingress, _: Timestamp) -> Vec<Value> {
        columns::cells(object)
    }
}
