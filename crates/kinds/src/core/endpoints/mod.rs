//! Endpoints: the addresses behind a Service, all in one object. Superseded by EndpointSlice, which the API server says in every answer.

mod backup;
mod columns;
pub mod validate;

use k8s_openapi::api::core::v1::Endpoints;

use crate::core::pod::defaults::or_text;
use crate::prelude::*;
use crate::warnings;

pub struct EndpointsKind;

impl TypedKind for EndpointsKind {
    type Object = Endpoints;

    const INFO: KindInfo =
        KindInfo { short_names: &["ep"], create_on_update: true, ..KindInfo::namespaced("", "v1", "Endpoints", "endpoints", "endpoints") };
    const STRATEGY: Strategy = Strategy {
        metadata_on_update: MetadataCheck::Both,
        warnings: Some(warnings::network::endpoints),
        deprecation: Some("v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice"),
        etcd_folder: Some("services/endpoints"),
        backup: Some(backup::RULES),
        ..Strategy::DEFAULT
    };

    fn default(object: &mut Endpoints) {
        for port in object.subsets.iter_mut().flatten().flat_map(|s| s.ports.iter_mut().flatten()) {
            or_text(&mut port.protocol, "TCP");
        }
    }

    fn prepare_create(object: &mut Endpoints, _: &RequestContext<'_>) -> Verdict {
        validate::endpoints(object).into()
    }

    const COLUMNS: &'static [Column] = columns::COLUMNS;

    fn cells(object: &Endpoints, _: Timestamp) -> Vec<Value> {
        columns::cells(object)
    }
}
