//! The registry's kind for CustomResourceDefinition, which keeps schemas out of the typed struct.
//!
//! Schemas are nearly all of a definition, and their typed form takes about a kilobyte for each property. So each hook detaches them,
//! converts only the rest, and validates them as the JSON that they already are.

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use serde_json::{Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_meta::field::{ErrorList, FieldError, Path};
use wheelhouse_schema::{Gate, Minor, Schema, gated, normalise};

use super::{CustomResourceDefinitionKind, Definition, columns};
use crate::apiextensions::customresource::scalars;
use crate::framework::gates;
use crate::framework::strategy::Strategy;
use crate::kind::{Column, Kind, KindInfo, Prepared, RequestContext, Typed, TypedKind, Verdict};
use crate::typed;

const SCHEMA: &str = "/schema/openAPIV3Schema";

/// Behaves as `Typed<CustomResourceDefinitionKind>` does.
pub struct DetachedSchemas {
    minor: Minor,
    typed: Typed<CustomResourceDefinitionKind>,
}

impl Kind for DetachedSchemas {
    fn info(&self) -> &KindInfo {
        &CustomResourceDefinitionKind::INFO
    }

    fn strategy(&self) -> &Strategy {
        self.typed.strategy()
    }

    fn schema(&self) -> Option<Schema> {
        self.typed.schema()
    }

    fn default(&self, object: &mut Value) {
        if let (Some(spec), Some(schema)) = (object.get_mut("spec"), self.schema().as_ref().and_then(|schema| schema.child("spec"))) {
            normalise(spec, schema);
        }
        with_schemas_detached(object, |outline, _| self.typed.default(outline));
    }

    fn prepare_create(&self, object: &mut Value, cx: &RequestContext<'_>) -> Verdict {
        self.prepare_write(object, None, cx).verdict
    }

    fn prepare_update(&self, new: &mut Value, old: &Value, cx: &RequestContext<'_>) -> Verdict {
        self.prepare_write(new, Some(old), cx).verdict
    }

    fn prepare_write(&self, new: &mut Value, old: Option<&Value>, cx: &RequestContext<'_>) -> Prepared {
        // Kubernetes keeps disabled fields in a write to the status.
        if let Some(schema) = self.schema().filter(|_| cx.subresource != "status") {
            gated::drop_disabled(new, old, &schema, self.minor);
        }
        let verdict = match old {
            Some(old) => self.update(new, old, cx),
            None => self.prepare(new, |object, schemas| super::prepare_create(object, schemas, self.minor)),
        };
        gates::settle(verdict.unwrap_or_else(internal_error), Vec::new(), scalars::gate_of, self.minor)
    }

    fn columns(&self) -> &[Column] {
        if self.minor.has(Gate::CRDTableColumns) { columns::COLUMNS } else { CustomResourceDefinitionKind::COLUMNS }
    }

    fn row(&self, object: &Value, now: Timestamp) -> Vec<Value> {
        if self.minor.has(Gate::CRDTableColumns) {
            return columns::row(object);
        }
        self.typed.row(&outline(object), now)
    }
}

impl DetachedSchemas {
    pub const fn of(minor: Minor) -> Self {
        Self { minor, typed: Typed::of(minor) }
    }

    fn update(&self, new: &mut Value, old: &Value, cx: &RequestContext<'_>) -> serde_json::Result<Verdict> {
        if cx.subresource == "status" && new["spec"] != old["spec"] {
            new["spec"] = old["spec"].clone();
        }
        typed::from_value(&outline(old)).and_then(|object| {
            let old = Definition { object: &object, schemas: &schemas(old), minor: self.minor };
            self.prepare(new, |new, schemas| super::prepare_update(new, schemas, old, cx))
        })
    }

    fn prepare(&self, object: &mut Value, hook: impl FnOnce(&mut CustomResourceDefinition, &[&Value]) -> Verdict) -> serde_json::Result<Verdict> {
        with_schemas_detached(object, |outline, schemas| {
            let mut typed = typed::from_value(outline)?;
            let verdict = hook(&mut typed, schemas);
            *outline = serde_json::to_value(&typed)?;
            if let Some(schema) = self.schema() {
                normalise(outline, &schema);
            }
            Ok(verdict)
        })
    }
}

fn internal_error(error: serde_json::Error) -> Verdict {
    ErrorList::from(vec![FieldError::internal(&Path::root(), error)]).into()
}

/// The schema of each version; null where it is missing.
pub fn schemas(definition: &Value) -> Vec<&Value> {
    definition["spec"]["versions"].as_array().into_iter().flatten().map(|version| &version["schema"]["openAPIV3Schema"]).collect()
}

/// Calls `edit` while the definition's schemas are replaced with empty ones. It must not add, remove or reorder versions.
fn with_schemas_detached<T>(definition: &mut Value, edit: impl FnOnce(&mut Value, &[&Value]) -> T) -> T {
    let schemas: Vec<Value> = schema_slots(definition).map(|slot| slot.map(|slot| std::mem::replace(slot, json!({}))).unwrap_or_default()).collect();
    let result = edit(definition, &schemas.iter().collect::<Vec<_>>());
    for (slot, schema) in schema_slots(definition).zip(schemas) {
        if let Some(slot) = slot {
            *slot = schema;
        }
    }
    result
}

fn schema_slots(definition: &mut Value) -> impl Iterator<Item = Option<&mut Value>> {
    let versions = definition.pointer_mut("/spec/versions").and_then(Value::as_array_mut).into_iter().flatten();
    versions.map(|version| version.pointer_mut(SCHEMA).filter(|schema| schema.is_object()))
}

/// Copies a definition with empty schemas.
fn outline(value: &Value) -> Value {
    let field = |name: &str, value: &Value| if name == "openAPIV3Schema" && value.is_object() { json!({}) } else { outline(value) };
    match value {
        Value::Object(fields) => Value::Object(fields.iter().map(|(name, value)| (name.clone(), field(name, value))).collect()),
        Value::Array(items) => items.iter().map(outline).collect(),
        scalar => scalar.clone(),
    }
}
