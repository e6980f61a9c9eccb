//! Keeps a workload's pod template out of the typed structs during a write to its status.
//!
//! The template is most of the object. Such a write cannot change it, and no rule of a status reads it.

use serde_json::Value;

/// The template of the new object while a kind works on the rest of it.
pub(super) struct StatusTemplate {
    template: Value,
    /// The stored object without its template and its managed fields.
    pub stored: Value,
}

impl StatusTemplate {
    /// Returns `None` if the templates differ. The kind then restores the stored one.
    pub(super) fn detach(new: &mut Value, stored: &Value) -> Option<Self> {
        let fields = stored.as_object().filter(|_| new["spec"]["template"] == stored["spec"]["template"])?;
        let template = new.get_mut("spec")?.as_object_mut()?.remove("template")?;
        let copy = |name: &str, part: &Value| match name {
            "metadata" => without(part, "managedFields"),
            "spec" => without(part, "template"),
            _ => part.clone(),
        };
        Some(Self { template, stored: fields.iter().map(|(name, part)| (name.clone(), copy(name, part))).collect() })
    }

    pub(super) fn attach(self, new: &mut Value) {
        new["spec"]["template"] = self.template;
    }
}

fn without(object: &Value, left_out: &str) -> Value {
    object.as_object().into_iter().flatten().filter(|(name, _)| *name != left_out).map(|(name, field)| (name.clone(), field.clone())).collect()
}
