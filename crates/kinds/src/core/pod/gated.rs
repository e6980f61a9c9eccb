//! Values in a pod or a pod template that a gate allows or forbids.

use crate::framework::warnings::Field;
use crate::prelude::*;

pub fn pod(object: &Value, minor: Minor) -> Vec<GatedError> {
    restart_rules(&Field::root(object), minor)
}

/// `path` is the template's, with dots.
pub fn template(object: &Value, path: &str, minor: Minor) -> Vec<GatedError> {
    let template = Field::root(object).get(path);
    let mut errors = restart_rules(&template, minor);
    // A pod has always needed the reference.
    for image in template.select("spec.volumes[].image") {
        let reference = image.get("reference");
        if reference.text().is_empty() {
            errors.push(GatedError::With(Gate::ImageVolumeReferenceInTemplates, FieldError::required(&Path::new(&reference.path), "")));
        }
    }
    errors
}

fn restart_rules(pod: &Field<'_>, minor: Minor) -> Vec<GatedError> {
    const GATE: Gate = Gate::RestartAllContainersOnContainerExits;
    if minor.has(GATE) {
        return Vec::new();
    }
    let patterns = ["spec.containers[].restartPolicyRules[].action", "spec.initContainers[].restartPolicyRules[].action"];
    let actions = patterns.into_iter().flat_map(|pattern| pod.select(pattern)).filter(|action| action.text() == "RestartAllContainers");
    actions.map(|action| GatedError::Without(GATE, FieldError::not_supported(&Path::new(&action.path), action.text(), &["Restart"]))).collect()
}
