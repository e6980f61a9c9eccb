//! ResourceSlice: devices that a driver has on one node or on several. A pool of devices is one or more slices of one generation.

mod device;
mod validate;

use k8s_openapi::api::resource::v1::ResourceSlice;

use super::GROUP;
use crate::prelude::*;
use crate::warnings;

pub struct ResourceSliceKind;

impl TypedKind for ResourceSliceKind {
    type Object = ResourceSlice;

    const INFO: KindInfo = KindInfo { generation: true, ..KindInfo::cluster(GROUP, "v1", "ResourceSlice", "resourceslices", "resourceslice") };
    const STRATEGY: Strategy = Strategy { warnings: Some(warnings::resource_slice), backup: Some(Backup::OBSERVATION), ..Strategy::DEFAULT };
    const DROPPING: Dropping = Dropping::AfterGeneration;

    fn prepare_create(object: &mut ResourceSlice, cx: &RequestContext<'_>) -> Verdict {
        complete(object, cx);
        validate::slice(object, None).into()
    }

    fn prepare_update(new: &mut ResourceSlice, old: &ResourceSlice, cx: &RequestContext<'_>) -> Verdict {
        complete(new, cx);
        validate::slice(new, Some(old)).into()
    }

    const COLUMNS: &'static [Column] = &[
        table::NAME,
        table::text("Node", "The one node that has the devices."),
        table::text("Driver", "Driver that publishes the devices."),
        table::text("Pool", "The pool that they belong to."),
        table::AGE,
    ];

    fn cells(object: &ResourceSlice, _: Timestamp) -> Vec<Value> {
        let spec = &object.spec;
        let (node, driver, pool) = (text(&spec.node_name), spec.driver.as_str(), spec.pool.name.as_str());
        vec![node.into(), driver.into(), pool.into()]
    }

    const SELECTABLE: &'static [&'static str] = &["spec.nodeName", "spec.driver"];

    fn selectable_in(minor: Minor) -> &'static [&'static str] {
        if minor.has(Gate::ResourceSlicePoolSelector) { &["spec.nodeName", "spec.driver", "spec.pool.name"] } else { Self::SELECTABLE }
    }

    fn selectable_fields(object: &ResourceSlice) -> Vec<(&'static str, String)> {
        let spec = &object.spec;
        vec![("spec.nodeName", text(&spec.node_name).to_owned()), ("spec.driver", spec.driver.clone()), ("spec.pool.name", spec.pool.name.clone())]
    }
}

/// Taints are dated from when they came.
fn complete(object: &mut ResourceSlice, cx: &RequestContext<'_>) {
    for device in object.spec.devices.iter_mut().flatten() {
        for taint in device.taints.iter_mut().flatten().filter(|t| t.time_added.is_none()) {
            taint.time_added = validation::time(cx.now);
        }
    }
}
