//! The kinds that one state of a cluster has: the built-in ones, and those of its own definitions.
//!
//! The API server's `CustomResources` cannot describe a past state: it interns names for the life of the process, and leaves out versions that are not served.

use std::collections::BTreeMap;
use std::sync::Arc;

use wheelhouse_kinds::KindInfo;
use wheelhouse_kinds::backup::{self, Backup, Rank};
use wheelhouse_mvcc::{KeyRange, Snapshot};
use wheelhouse_objects::definition::{self, Definition};
use wheelhouse_objects::resource::{Catalogue, ROOT, Resource, api_version};

/// A stored kind.
pub struct ObjectType {
    pub group: String,
    pub kind: String,
    pub plural: String,
    /// Of the storage version.
    pub api_version: String,
    pub namespaced: bool,
    /// `/registry/apps/deployments/`
    pub prefix: String,
    /// `None` for a custom resource.
    pub builtin: Option<Arc<Resource>>,
    pub backup: Backup,
    /// The singular and the short names.
    aliases: Vec<String>,
    categories: Vec<String>,
    /// The groups and versions that serve it.
    served: Vec<(String, String)>,
}

impl ObjectType {
    /// Whether its objects are the namespaces that others are in.
    pub fn is_namespace(&self) -> bool {
        self.backup.rank == Rank::Namespace
    }

    /// `namespace` is ignored for a cluster-scoped kind.
    pub fn key(&self, namespace: &str, name: &str) -> String {
        if self.namespaced { format!("{}{namespace}/{name}", self.prefix) } else { format!("{}{name}", self.prefix) }
    }

    /// Whether kubectl resolves `term`, in lower case, to this kind: `deploy`, `deployments.apps`, `deployment.v1.apps`.
    pub fn is_named(&self, term: &str) -> bool {
        let (name, qualifier) = term.split_once('.').unwrap_or((term, ""));
        let is_served_by = |(group, version): &(String, String)| {
            qualifier == group || qualifier.split_once('.') == Some((version, group)) || (group.is_empty() && qualifier == version)
        };
        (name == self.plural || name.eq_ignore_ascii_case(&self.kind) || self.aliases.iter().any(|alias| alias == name))
            && (qualifier.is_empty() || self.served.iter().any(is_served_by))
    }

    pub fn is_in_category(&self, category: &str) -> bool {
        self.categories.iter().any(|known| known == category)
    }

    fn builtin(resource: &Arc<Resource>, catalogue: &Catalogue) -> Self {
        let info = resource.info();
        let versions = catalogue.resources().iter().filter(|other| other.storage_index == resource.storage_index);
        Self {
            group: info.group.to_owned(),
            kind: info.kind.to_owned(),
            plural: info.plural.to_owned(),
            api_version: resource.stored_api_version.clone(),
            namespaced: resource.namespaced(),
            prefix: resource.key_prefix(""),
            builtin: Some(Arc::clone(resource)),
            backup: resource.backup(),
            aliases: info.short_names.iter().chain([&info.singular]).map(ToString::to_string).collect(),
            categories: info.categories.iter().map(ToString::to_string).collect(),
            served: versions.map(|other| (other.entry.group.to_owned(), other.entry.version.to_owned())).collect(),
        }
    }

    fn custom(definition: Definition) -> Option<Self> {
        let api_version = api_version(&definition.group, definition.storage_version()?);
        let Definition { group, scope, names, versions } = definition;
        Some(Self {
            api_version,
            namespaced: scope == "Namespaced",
            prefix: format!("{ROOT}{group}/{}/", names.plural),
            builtin: None,
            backup: backup::of(&group, &names.plural),
            aliases: names.short_names.into_iter().flatten().chain(names.singular).collect(),
            categories: names.categories.unwrap_or_default(),
            served: versions.into_iter().map(|version| (group.clone(), version.name)).collect(),
            kind: names.kind,
            plural: names.plural,
            group,
        })
    }
}

/// By key prefix.
#[derive(Clone)]
pub struct Types(BTreeMap<String, Arc<ObjectType>>);

impl Types {
    pub fn builtin(catalogue: &Catalogue) -> Self {
        Self(catalogue.stored_kinds().map(|resource| (resource.key_prefix(""), Arc::new(ObjectType::builtin(resource, catalogue)))).collect())
    }

    /// Adds the kinds that `state` defines. A kind that is already known stays as it is.
    #[must_use]
    pub fn with_definitions(mut self, state: &Snapshot) -> Self {
        let definitions = state.records(&KeyRange::prefix(definition::PREFIX));
        for custom in definitions.filter_map(|record| ObjectType::custom(Definition::parse(&record.value)?)) {
            self.0.entry(custom.prefix.clone()).or_insert_with(|| Arc::new(custom));
        }
        self
    }

    pub fn iter(&self) -> impl Iterator<Item = &Arc<ObjectType>> {
        self.0.values()
    }

    pub fn find(&self, kind: &KindInfo) -> Option<&Arc<ObjectType>> {
        self.iter().find(|known| known.group == kind.group && known.plural == kind.plural)
    }

    pub fn namespaces(&self) -> Option<&Arc<ObjectType>> {
        self.iter().find(|known| known.is_namespace())
    }

    /// The kind whose objects define the custom kinds.
    pub fn definitions(&self) -> Option<&Arc<ObjectType>> {
        self.0.get(definition::PREFIX)
    }

    /// The kind that an owner reference names.
    pub fn by_kind(&self, api_version: &str, kind: &str) -> Option<&Arc<ObjectType>> {
        let group = api_version.split_once('/').map_or("", |(group, _)| group);
        self.iter().find(|known| known.kind == kind && known.group == group)
    }
}
