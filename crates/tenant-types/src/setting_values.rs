//! A cluster's settings by name. Their schema is derived from their definitions.

use std::collections::BTreeMap;

use aws_lc_rs::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::openapi::schema::SchemaType;
use utoipa::openapi::{ArrayBuilder, ObjectBuilder, RefOr, Schema, Type};
use wheelhouse_kinds::fleet::cluster::settings::table::IPV6_CIDRS;
use wheelhouse_kinds::fleet::cluster::settings::{Ipv6Cidrs, Setting, SettingType, Shape};

/// All settings in a response, and those to change in a request.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SettingValues {
    pub values: BTreeMap<String, Value>,
}

impl SettingValues {
    /// Sets `ipv6CIDRs` to unique local ranges that follow from a random `seed`, unless it has ranges already.
    pub fn make_dual_stack(&mut self, seed: &[u8]) {
        let hash = digest(&SHA256, seed);
        let value = self.values.entry(IPV6_CIDRS.setting.name.to_owned()).or_default();
        if value.is_null() || Setting::text(value).is_empty() {
            *value = Ipv6Cidrs::unique_local(std::array::from_fn(|index| hash.as_ref()[index])).to_json();
        }
    }
}

impl<Name: Into<String>> FromIterator<(Name, Value)> for SettingValues {
    fn from_iter<I: IntoIterator<Item = (Name, Value)>>(values: I) -> Self {
        Self { values: values.into_iter().map(|(name, value)| (name.into(), value)).collect() }
    }
}

impl utoipa::PartialSchema for SettingValues {
    fn schema() -> RefOr<Schema> {
        let object = ObjectBuilder::new().description(Some("A cluster's settings. A request changes only those that it names, and null resets one."));
        Schema::Object(Setting::all_public().fold(object, |object, setting| object.property(setting.name, schema_of(setting))).build()).into()
    }
}

impl utoipa::ToSchema for SettingValues {}

fn schema_of(setting: &Setting) -> Schema {
    let default = if setting.default.is_empty() { String::new() } else { format!(" Defaults to `{}`.", setting.default) };
    let description = Some(format!("{}{default}", setting.description));
    let or_null = |name| SchemaType::from_iter([name, Type::Null]);
    let scalar = match setting.shape {
        Shape::Switch => Type::Boolean,
        Shape::Number => Type::Integer,
        _ => Type::String,
    };
    if setting.shape == Shape::List {
        let list = ArrayBuilder::new().schema_type(or_null(Type::Array)).items(ObjectBuilder::new().schema_type(scalar));
        Schema::Array(list.description(description).build())
    } else {
        Schema::Object(ObjectBuilder::new().schema_type(or_null(scalar)).description(description).build())
    }
}
