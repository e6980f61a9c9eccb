//! Translates custom resources, which have the same keys and the same JSON in kube-apiserver's etcd.
//!
//! They are not validated against their schemas: those may have changed since the last write, and kube-apiserver serves such objects too.

use bytes::Bytes;
use serde_json::Value;
use wheelhouse_meta::field::Path;
use wheelhouse_meta::object::Object;
use wheelhouse_meta::validation::{NameFormat, object_meta_create};
use wheelhouse_objects::definition::Definition;
use wheelhouse_objects::stored;
use wheelhouse_schema::{FieldValidation, Schema, decode, decode_value, struct_catalog};

/// The value to store for an object. `path` is the end of its key.
pub fn translate(definition: &Definition, path: &str, json: &[u8]) -> Result<Bytes, String> {
    let mut object = decode(json, &Schema::Any, FieldValidation::Ignore).map_err(|error| error.to_string())?.value;
    let is_defined = definition.versions.iter().any(|version| object["apiVersion"] == format!("{}/{}", definition.group, version.name));
    if !is_defined || object["kind"] != definition.names.kind {
        return Err(format!("its definition does not have the kind {} in version {}", object["kind"], object["apiVersion"]));
    }
    let metadata = decode_value(object["metadata"].take(), &struct_catalog().object_meta(), FieldValidation::Ignore);
    object["metadata"] = metadata.map_err(|error| error.to_string())?.value;
    check_identity(&object, path)?;
    let errors = object_meta_create(&object["metadata"], definition.scope == "Namespaced", NameFormat::Dns1123Subdomain, &Path::new("metadata"));
    match errors.into_iter().next() {
        Some(error) => Err(error.to_string()),
        None => Ok(stored::encode_versioned(&object)),
    }
}

/// Checks that an object has a uid, and the namespace and name of its key.
pub fn check_identity(object: &Value, path: &str) -> Result<(), String> {
    if path.split_once('/').unwrap_or(("", path)) != (object.namespace(), object.name()) || path.starts_with('/') {
        return Err("its namespace and name differ from its key".to_owned());
    }
    if object.uid().is_empty() { Err("it has no uid".to_owned()) } else { Ok(()) }
}
