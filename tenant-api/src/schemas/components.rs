//! The document's named schemas: what utoipa derives from `wheelhouse-tenant-types`, in the plain form that client generators read best.

use serde_json::{Map, Value, json};
use utoipa::ToSchema;
use utoipa::openapi::{RefOr, Schema};

/// A schema with its name.
pub type Named = (String, RefOr<Schema>);

/// Adds the schema of `T`, and those that it refers to.
pub fn add<T: ToSchema>(schemas: &mut Vec<Named>) {
    schemas.push((T::name().into_owned(), T::schema()));
    T::schemas(schemas);
}

/// `components.schemas`.
pub fn of<'a>(schemas: impl IntoIterator<Item = &'a Named>) -> Value {
    let derived: Value = schemas.into_iter().map(|(name, schema)| (name.clone(), tidy(json!(schema)))).collect();
    let named = derived.as_object().into_iter().flatten();
    let mut schemas: Value = named.map(|(name, schema)| (name.clone(), merge_flattened(schema, &derived))).collect();
    // A new group has the fields of a patch, but no machines yet.
    if let Some(fields) = schemas["NodeGroupRequest"]["properties"].as_object_mut() {
        fields.remove("removeInstances");
    }
    schemas
}

/// What `schema` describes apart from null, with a reference followed.
pub fn resolve<'a>(schema: &'a Value, schemas: &'a Value) -> &'a Value {
    let schema = schema["oneOf"].get(0).unwrap_or(schema);
    schema["$ref"].as_str().and_then(|target| target.rsplit('/').next()).map_or(schema, |name| &schemas[name])
}

fn tidy(schema: Value) -> Value {
    let Value::Object(mut schema) = schema else { return schema };
    // utoipa publishes the zero values with which a client fills in an older server's response. They are not defaults of the API.
    schema.remove("default");
    schema.remove("propertyNames");
    for (keyword, value) in &mut schema {
        match (keyword.as_str(), value) {
            ("description", Value::String(text)) => *text = text.replace('\n', " "),
            ("properties", Value::Object(fields)) => fields.values_mut().for_each(|field| *field = tidy(field.take())),
            ("oneOf" | "allOf", Value::Array(parts)) => parts.iter_mut().for_each(|part| *part = tidy(part.take())),
            ("items" | "additionalProperties", inner) => *inner = tidy(inner.take()),
            _ => {}
        }
    }
    // A reference that may be null has the field's description on its first branch.
    let first = schema.get_mut("oneOf").and_then(|branches| branches.get_mut(0)?.as_object_mut());
    if let Some(description) = first.and_then(|branch| branch.remove("description")) {
        schema.insert("description".into(), description);
    }
    Value::Object(schema)
}

/// Turns the `allOf` of a struct with a flattened field into one object. In an `allOf`, a part that refuses unknown fields refuses the others'.
fn merge_flattened(schema: &Value, schemas: &Value) -> Value {
    let Some(parts) = schema["allOf"].as_array() else { return schema.clone() };
    let parts: Vec<Value> = parts.iter().map(|part| merge_flattened(resolve(part, schemas), schemas)).collect();
    let fields: Map<String, Value> = parts.iter().filter_map(|part| part["properties"].as_object().cloned()).flatten().collect();
    let required: Vec<&Value> = parts.iter().filter_map(|part| part["required"].as_array()).flatten().collect();
    let mut merged = json!({"type": "object", "description": schema["description"], "properties": fields, "required": required});
    if parts.iter().any(|part| part["additionalProperties"] == false) {
        merged["additionalProperties"] = false.into();
    }
    merged
}
