//! EndpointSlice: some of the addresses behind a Service. A service has as many slices as it needs.

mod backup;
mod columns;
mod validate;

use k8s_openapi::api::discovery::v1::EndpointSlice;

use crate::prelude::*;
use crate::warnings;

pub struct EndpointSliceKind;

impl TypedKind for EndpointSliceKind {
    type Object = EndpointSlice;

    const INFO: KindInfo =
        KindInfo { generation: true, ..KindInfo::namespaced("discovery.k8s.io", "v1", "EndpointSlice", "endpointslices", "endpointslice") };
    const STRATEGY: Strategy = Strategy {
        metadata_on_update: MetadataCheck::Create,
        warnings: Some(warnings::network::endpoint_slice),
        backup: Some(backup::RULES),
        ..Strategy::DEFAULT
    };

    fn default(object: &mut EndpointSlice) {
        for port in object.ports.iter_mut().flatten() {
            port.name.get_or_insert_default();
            port.protocol.get_or_insert_with(|| "TCP".to_owned());
        }
    }

    fn prepare_create(object: &mut EndpointSlice, cx: &RequestContext<'_>) -> Verdict {
        drop_topology(object);
        validate::create(object, cx.minor).into()
    }

    fn prepare_update(new: &mut EndpointSlice, old: &EndpointSlice, cx: &RequestContext<'_>) -> Verdict {
        if new.endpoints != old.endpoints {
            drop_topology(new);
        }
        validate::update(new, old, cx.minor).into()
    }

    /// Labels count too: they say whose endpoints these are.
    fn spec_changed(new: &EndpointSlice, old: &EndpointSlice) -> Option<bool> {
        let same = new.endpoints == old.endpoints
            && validation::same(&new.ports, &old.ports)
            && new.address_type == old.address_type
            && validation::same(&new.metadata.labels, &old.metadata.labels);
        Some(!same)
    }

    const COLUMNS: &'static [Column] = columns::COLUMNS;

    fn cells(object: &EndpointSlice, _: Timestamp) -> Vec<Value> {
        columns::cells(object)
    }
}

/// The v1 API ignores writes to `deprecatedTopology`.
fn drop_topology(slice: &mut EndpointSlice) {
    for endpoint in slice.endpoints.iter_mut().flatten() {
        endpoint.deprecated_topology = None;
    }
}
