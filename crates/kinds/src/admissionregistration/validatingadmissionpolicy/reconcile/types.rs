//! The types of objects in the expression language.

use std::collections::BTreeMap;
use std::sync::Arc;

use wheelhouse_cel::check::{ObjectType, Type};
use wheelhouse_cel::names;
use wheelhouse_schema::{Minor, Scalar, Schema};

use crate::apiextensions::customresource::rules;
use crate::apiextensions::customresourcedefinition::Summary;
use crate::apiextensions::customresourcedefinition::reconcile::DEFINITIONS;
use crate::registry::Registry;
use crate::view::{Key, View};

/// How deep a type is followed; below that, anything may stand. Only schemas of schemas are deeper.
const MAX_DEPTH: usize = 12;

/// The kind behind a resource's name and its type; `None` for a resource that is not built in.
pub fn of_resource(minor: Minor, group: &str, version: &str, plural: &str) -> Option<(&'static str, Type)> {
    let kind = Registry::builtin(minor).resource(group, version, plural)?.info().kind;
    let known = wheelhouse_schema::catalog_of(minor).kind(group, version, kind)?;
    Some((kind, of_schema(&known.schema, 0)))
}

/// The same for a version that a CRD serves.
pub fn of_custom_resource(view: &View, group: &str, version: &str, plural: &str) -> Option<(String, Type)> {
    let record = view.record(&DEFINITIONS, &Key::cluster(format!("{plural}.{group}")))?;
    let summary = Summary::of(record)?;
    let at = summary.spec.versions.iter().position(|defined| defined.served && defined.name == version)?;
    let Type::Object(root) = rules::root_type(view.minor(), &record.value()["spec"]["versions"][at]["schema"]["openAPIV3Schema"])? else {
        return None;
    };
    // Unlike a CRD's own rules, a policy sees all of the metadata, as in any built-in kind.
    let (_, Type::Object(builtin)) = of_resource(view.minor(), "", "v1", "configmaps")? else { return None };
    let mut fields = root.fields.clone();
    fields.insert("metadata".to_owned(), builtin.fields.get("metadata")?.clone());
    let kind = summary.spec.names.kind.clone();
    Some((kind.clone(), Type::Object(Arc::new(ObjectType { name: kind, fields, open: false }))))
}

fn of_schema(schema: &Schema, depth: usize) -> Type {
    if depth >= MAX_DEPTH {
        return Type::Dyn;
    }
    match schema {
        Schema::Any | Schema::Choice(_) => Type::Dyn,
        Schema::List(list) => Type::list(of_schema(&list.items, depth + 1)),
        Schema::Map(map) => Type::map(Type::STRING, of_schema(&map.values, depth + 1)),
        Schema::Struct(of) => {
            let field = |field: &wheelhouse_schema::Field| Some((names::escape(&field.name)?, of_schema(&field.schema, depth + 1)));
            let fields: BTreeMap<String, Type> = of.fields.iter().filter_map(field).collect();
            Type::Object(Arc::new(ObjectType { name: of.definition.to_string(), fields, open: of.preserve_unknown }))
        }
        Schema::Scalar(scalar) => match scalar {
            Scalar::Bool => Type::Bool,
            Scalar::Int32 | Scalar::Int64 => Type::Int,
            Scalar::Float => Type::Double,
            Scalar::IntOrString | Scalar::RawObject | Scalar::FieldsV1 => Type::Dyn,
            Scalar::Time | Scalar::MicroTime => Type::Timestamp,
            _ => Type::STRING,
        },
    }
}
