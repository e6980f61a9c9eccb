//! Carries status fields that are newer than the typed structs past a kind's hooks.

use serde_json::Value;
use wheelhouse_schema::{Gate, Minor};

/// A gate, the JSON pointer of an object or of a list of objects in the status, and the name of the field that these have with the gate.
pub type LaterField = (Gate, &'static str, &'static str);

/// The values of an object's later fields, each with the pointer of the object that holds it.
pub(super) struct LaterFields(Vec<(String, &'static str, Value)>);

impl LaterFields {
    pub(super) fn read(object: &Value, fields: &[LaterField], minor: Minor) -> Self {
        let mut found = Vec::new();
        for &(_, parent, name) in fields.iter().filter(|(gate, ..)| minor.has(*gate)) {
            match object.pointer(parent) {
                Some(Value::Array(items)) => {
                    let values = items.iter().enumerate().filter_map(|(index, item)| Some((index, item.get(name)?)));
                    found.extend(values.map(|(index, value)| (format!("{parent}/{index}"), name, value.clone())));
                }
                Some(holder) => found.extend(holder.get(name).map(|value| (parent.to_owned(), name, value.clone()))),
                None => {}
            }
        }
        Self(found)
    }

    /// Skips the values whose holder a hook has removed. A hook must not reorder the holders.
    pub(super) fn restore(self, object: &mut Value) {
        for (holder, name, value) in self.0 {
            if let Some(Value::Object(fields)) = object.pointer_mut(&holder) {
                fields.insert(name.to_owned(), value);
            }
        }
    }
}
