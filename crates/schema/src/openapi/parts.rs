//! Documents of custom resources, assembled from one rendered part for each resource.
//!
//! A part does not depend on other resources, so it can be cached until its own definition changes and shared between clusters.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde_json::Value;

use super::{Addition, Content, Documents, Resource, group_version_path, v2, v3};

/// One custom resource's entries in the v3 document of its group and version, as JSON text by key.
#[derive(Debug)]
pub struct V3Part {
    info: String,
    paths: Vec<(String, String)>,
    schemas: Vec<(String, String)>,
}

impl V3Part {
    /// The document of all `parts`, which must belong to one group and version. `None` if there are none.
    pub fn join(parts: &[&Self]) -> Option<Bytes> {
        let info = &parts.first()?.info;
        let mut pieces = vec![r#"{"components":{"schemas":{"#];
        pieces.extend(join_members(parts.iter().flat_map(|part| &part.schemas)));
        pieces.extend([r#"}},"info":"#, info.as_str(), r#","openapi":"3.0.0","paths":{"#]);
        pieces.extend(join_members(parts.iter().flat_map(|part| &part.paths)));
        pieces.push("}}");
        Some(pieces.concat().into())
    }
}

impl Documents {
    /// Renders a custom resource for `/openapi/v3/apis/<group>/<version>`.
    pub fn v3_part(&self, resource: Resource) -> V3Part {
        let content = Content::GroupVersion { group: resource.group.clone(), version: resource.version.clone() };
        let document = v3::render(self.minor, &self.version, &[resource], &content);
        V3Part { info: document["info"].to_string(), paths: members(&document["paths"]), schemas: members(&document["components"]["schemas"]) }
    }

    /// Renders `/openapi/v3/apis/<group>` for a group of custom resources.
    pub fn v3_group(&self, group: &str) -> Bytes {
        v3::render(self.minor, &self.version, &[], &Content::Group(group.to_owned())).to_string().into()
    }

    /// Renders what a custom resource adds to `/openapi/v2`. As in Kubernetes, the discovery paths of its group are not described.
    pub fn v2_part(&self, resource: Resource) -> Addition {
        let discovery = format!("/{}/", group_version_path(&resource.group, &resource.version));
        Addition::new(v2::render(self.minor, &self.version, &[resource]), |path| path.starts_with(&discovery) && path != discovery, self)
    }
}

fn members(object: &Value) -> Vec<(String, String)> {
    object.as_object().into_iter().flatten().map(|(key, value)| (key.clone(), format!("{}:{value}", Value::from(key.as_str())))).collect()
}

/// Sorted by key and without duplicates: every part has its own copy of `ObjectMeta`.
fn join_members<'a>(members: impl Iterator<Item = &'a (String, String)>) -> impl Iterator<Item = &'a str> {
    let by_key: BTreeMap<&str, &str> = members.map(|(key, text)| (key.as_str(), text.as_str())).collect();
    by_key.into_values().flat_map(|member| [",", member]).skip(1)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn joined_parts_equal_the_document_rendered_at_once() {
        let resources = ["Cat", "Dog"].map(|kind| Resource {
            group: "pets.example.com".into(),
            version: "v1".into(),
            kind: kind.into(),
            plural: kind.to_lowercase() + "s",
            namespaced: true,
            verbs: vec!["get".into(), "list".into(), "delete".into()],
            subresources: Vec::new(),
            schema: None,
            props: Some(json!({"type": "object", "description": kind})),
        });
        let whole = Documents::of(crate::Minor::UNRECORDED, resources.to_vec());
        let parts = resources.map(|resource| whole.v3_part(resource));
        assert_eq!(V3Part::join(&parts.each_ref()).unwrap(), whole.v3("apis/pets.example.com/v1").unwrap().json);
        assert_eq!(whole.v3_group("pets.example.com"), whole.v3("apis/pets.example.com").unwrap().json);
    }
}
