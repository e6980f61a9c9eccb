//! The operators that clusters can install, as their CustomResourceDefinitions.

use anyhow::{Result, ensure};
use rand::SeedableRng;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use serde_json::Value;
use wheelhouse_client::Client;

use crate::clusters::definitions;

/// The operators of one cluster.
pub const CHOSEN: usize = 5;
const GENERATED_OPERATORS: usize = 2 * CHOSEN;
const GENERATED_DEFINITIONS: usize = 20;

pub struct Catalog {
    operators: Vec<Vec<Value>>,
    is_generated: bool,
}

impl Catalog {
    /// An operator is one of the files that the environment names. Without files, it has generated definitions, whose fields take the
    /// descriptions of the server's core kinds in turn.
    pub async fn read(server: &Client) -> Result<Self> {
        if let Some(operators) = definitions::of_files()? {
            ensure!(operators.iter().any(|operator| !operator.is_empty()), "the files have no definitions");
            return Ok(Self { operators, is_generated: false });
        }
        let mut texts = Vec::new();
        for_each_description(&mut server.read("/openapi/v3/api/v1").await?, &mut |text| texts.push(text.clone()));
        ensure!(!texts.is_empty(), "the server's OpenAPI document has no descriptions");
        let mut texts = texts.iter().cycle();
        let mut all = definitions::items(crate::elections::definitions::list(GENERATED_OPERATORS * GENERATED_DEFINITIONS));
        for definition in &mut all {
            describe(&mut definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"], &mut texts);
        }
        Ok(Self { operators: all.chunks(GENERATED_DEFINITIONS).map(<[_]>::to_vec).collect(), is_generated: true })
    }

    /// The definitions of clusters that all have the same operators.
    pub fn common(&self) -> Vec<Value> {
        if self.is_generated { self.operators[..CHOSEN].concat() } else { self.operators.concat() }
    }

    /// The definitions of a cluster that makes its own choice.
    pub fn choice(&self, cluster: usize) -> Vec<Value> {
        self.operators.sample(&mut StdRng::seed_from_u64(cluster as u64), CHOSEN).flatten().cloned().collect()
    }
}

/// Changes every description, so that no other cluster has it.
pub fn make_distinct(definitions: &mut [Value], cluster: usize) {
    for definition in definitions {
        for_each_description(definition, &mut |text| text.insert_str(0, &format!("{cluster} ")));
    }
}

fn for_each_description(value: &mut Value, visit: &mut impl FnMut(&mut String)) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(|item| for_each_description(item, visit)),
        Value::Object(fields) => {
            for (name, field) in fields {
                match field {
                    Value::String(text) if name == "description" => visit(text),
                    _ => for_each_description(field, visit),
                }
            }
        }
        _ => {}
    }
}

fn describe<'a>(schema: &mut Value, texts: &mut impl Iterator<Item = &'a String>) {
    if let Some(items) = schema.get_mut("items") {
        describe(items, texts);
    }
    for field in schema.get_mut("properties").and_then(Value::as_object_mut).into_iter().flat_map(|fields| fields.values_mut()) {
        field["description"] = texts.next().cloned().into();
        describe(field, texts);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn every_field_gets_a_description_which_differs_between_clusters() {
        let mut schemas = [json!({"properties": {"description": {"items": {"properties": {"name": {}}}}}})];
        describe(&mut schemas[0], &mut ["a".to_owned(), "b".to_owned()].iter());
        make_distinct(&mut schemas, 7);
        let field = json!({"description": "7 a", "items": {"properties": {"name": {"description": "7 b"}}}});
        assert_eq!(schemas[0], json!({"properties": {"description": field}}));
    }
}
