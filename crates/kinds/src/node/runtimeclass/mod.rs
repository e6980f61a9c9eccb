//! RuntimeClass: how a node is to run a pod, and what that costs.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1::ResourceRequirements;
use k8s_openapi::api::node::v1::RuntimeClass;
use wheelhouse_meta::validation as names;

use crate::core::pod::validate::{resources, scheduling};
use crate::prelude::*;
use crate::warnings;

pub struct RuntimeClassKind;

impl TypedKind for RuntimeClassKind {
    type Object = RuntimeClass;

    const INFO: KindInfo = KindInfo {
        create_on_update: true,
        unconditional_update: false,
        ..KindInfo::cluster("node.k8s.io", "v1", "RuntimeClass", "runtimeclasses", "runtimeclass")
    };
    const STRATEGY: Strategy = Strategy {
        metadata_on_update: MetadataCheck::Both,
        warnings: Some(warnings::node_labels::runtime_class),
        backup: Some(Backup::intent(Rank::Cluster)),
        ..Strategy::DEFAULT
    };

    fn prepare_create(object: &mut RuntimeClass, _: &RequestContext<'_>) -> Verdict {
        validate(object).into()
    }

    fn prepare_update(new: &mut RuntimeClass, old: &RuntimeClass, _: &RequestContext<'_>) -> Verdict {
        let mut errors = validate(new);
        if new.handler != old.handler {
            errors.push(FieldError::immutable(&Path::new("handler"), &new.handler));
        }
        errors.into()
    }

    const COLUMNS: &'static [Column] = &[table::NAME, table::text("Handler", ""), table::AGE];

    fn cells(object: &RuntimeClass, _: Timestamp) -> Vec<Value> {
        vec![object.handler.as_str().into()]
    }
}

fn validate(object: &RuntimeClass) -> ErrorList {
    let mut errors = ErrorList::new();
    validation::required_name(&object.handler, names::dns1123_label, &Path::new("handler"), &mut errors);
    // Kubernetes validates the overhead as a container's limits, and reports it under that name.
    let limits = object.overhead.as_ref().and_then(|overhead| overhead.pod_fixed.clone());
    resources::validate(&ResourceRequirements { limits, ..ResourceRequirements::default() }, &[], &Path::new("overhead"), &mut errors);
    if let Some(scheduling) = &object.scheduling {
        let path = Path::new("scheduling");
        validation::labels(&scheduling.node_selector, &path.child("nodeSelector"), &mut errors);
        scheduling::tolerations(items(&scheduling.tolerations), &path.child("tolerations"), &mut errors);
        let mut seen = BTreeSet::new();
        for (index, one) in items(&scheduling.tolerations).iter().enumerate() {
            if !seen.insert([&one.key, &one.operator, &one.value, &one.effect].map(text)) {
                let shown = validation::untagged(one, "io.k8s.api.core.v1.Toleration");
                errors.push(FieldError::duplicate(&path.child("tolerations").index(index), shown));
            }
        }
    }
    errors
}
