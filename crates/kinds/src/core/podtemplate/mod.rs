//! PodTemplate: a template of pods on its own, for whoever refers to it.

use k8s_openapi::api::core::v1::PodTemplate;

use crate::apps::workload;
use crate::core::pod::template;
use crate::prelude::*;
use crate::warnings;

pub struct PodTemplateKind;

impl TypedKind for PodTemplateKind {
    type Object = PodTemplate;

    const INFO: KindInfo = KindInfo { generation: true, ..KindInfo::namespaced("", "v1", "PodTemplate", "podtemplates", "podtemplate") };
    const STRATEGY: Strategy =
        Strategy { warnings: Some(warnings::workload::pod_template), backup: Some(Backup::intent(Rank::Configuration)), ..Strategy::DEFAULT };

    fn default(object: &mut PodTemplate) {
        template::apply_defaults(object.template.get_or_insert_default());
    }

    fn gated_rules(object: &Value, minor: Minor) -> Vec<GatedError> {
        crate::core::pod::gated::template(object, "template", minor)
    }

    fn prepare_create(object: &mut PodTemplate, _: &RequestContext<'_>) -> Verdict {
        validate(object).into()
    }

    const COLUMNS: &'static [Column] = &[
        table::NAME,
        table::text("Containers", "Names of the containers."),
        table::text("Images", "Images of the containers."),
        table::text("Pod Labels", "Labels of the pods."),
    ];

    fn cells(object: &PodTemplate, _: Timestamp) -> Vec<Value> {
        let (containers, images) = workload::containers_and_images(object.template.as_ref());
        let labels = object.template.as_ref().and_then(|t| t.metadata.as_ref()).and_then(|m| m.labels.as_ref());
        vec![containers, images, table::pairs(labels)]
    }
}

fn validate(object: &PodTemplate) -> ErrorList {
    let mut errors = ErrorList::new();
    template::validate(&object.template.clone().unwrap_or_default(), &Path::new("template"), &mut errors);
    errors
}
