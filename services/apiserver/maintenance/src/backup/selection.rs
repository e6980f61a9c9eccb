//! Which objects a request is about: a namespace, and kinds or single objects as kubectl names them (`deployments`, `deploy/web`).

use std::collections::BTreeSet;
use std::sync::Arc;

use wheelhouse_access::Answer;
use wheelhouse_meta::Status;
use wheelhouse_meta::validation::dns1123_label;
use wheelhouse_mvcc::KeyRange;
use wheelhouse_objects::query::Query;

use super::types::{ObjectType, Types};

/// Each term is compared with every kind of the cluster.
const MAX_KINDS: usize = 200;

pub struct Selection {
    /// Empty for all namespaces.
    namespace: String,
    /// In lower case. Empty for all kinds.
    terms: Vec<String>,
    /// For each term, the one object that it names, if it does.
    names: Vec<Option<String>>,
    /// Kinds that are never selected, so that they are not even read.
    skips: fn(&ObjectType) -> bool,
}

impl Selection {
    /// Each of `kinds` may be a comma-separated list.
    pub fn new<'a>(namespace: &str, kinds: impl Iterator<Item = &'a str>) -> Answer<Self> {
        if let Some(why) = dns1123_label(namespace).first().filter(|_| !namespace.is_empty()) {
            return Err(Status::bad_request(format!("invalid namespace {namespace:?}: {why}")).into());
        }
        let split = |term: &str| match term.split_once('/') {
            Some((kind, name)) => (kind.to_lowercase(), Some(name.to_owned())),
            None => (term.to_lowercase(), None),
        };
        let (terms, names): (Vec<String>, Vec<Option<String>>) =
            kinds.flat_map(|list| list.split(',')).take(MAX_KINDS + 1).map(|term| split(term.trim())).unzip();
        if terms.len() > MAX_KINDS {
            return Err(Status::bad_request(format!("at most {MAX_KINDS} kinds can be named")).into());
        }
        if terms.iter().any(String::is_empty) {
            return Err(Status::bad_request("a kind must not be empty").into());
        }
        if let Some(name) = names.iter().flatten().find(|name| name.is_empty() || name.contains('/')) {
            return Err(Status::bad_request(format!("invalid object name {name:?}: expected KIND or KIND/NAME")).into());
        }
        Ok(Self { namespace: namespace.to_owned(), terms, names, skips: |_| false })
    }

    pub fn from_query(query: &Query) -> Answer<Self> {
        Self::new(query.text("namespace"), query.all("kind"))
    }

    #[must_use]
    pub fn skipping(self, skips: fn(&ObjectType) -> bool) -> Self {
        Self { skips, ..self }
    }

    pub fn namespace(&self) -> &str {
        &self.namespace
    }

    pub fn is_everything(&self) -> bool {
        self.namespace.is_empty() && self.terms.is_empty()
    }

    /// Whether a custom resource could be selected. A built-in kind hides custom ones of its name, as it does in kubectl.
    pub fn needs_definitions(&self, builtin: &Types) -> bool {
        self.terms.is_empty() || !self.terms.iter().all(|term| builtin.iter().any(|known| known.is_named(term)))
    }

    /// Refuses a term that names nothing in any of these states, and a namespaced object without its namespace.
    pub fn check(&self, states: &[&Types]) -> Answer<()> {
        for (term, name) in self.terms.iter().zip(&self.names).filter(|_| self.namespace.is_empty()) {
            if let Some(name) = name
                && states.iter().flat_map(|types| resolve(term, types)).any(|known| known.namespaced)
            {
                return Err(Status::bad_request(format!("{term}/{name} needs a namespace")).into());
            }
        }
        match self.terms.iter().find(|term| states.iter().all(|types| resolve(term, types).is_empty())) {
            Some(term) => Err(Status::bad_request(format!("the cluster has no kind {term:?}, and had none at that moment")).into()),
            None => Ok(()),
        }
    }

    /// The kinds that the terms name one by one, skipped ones included.
    pub fn named<'t>(&self, types: &'t Types) -> impl Iterator<Item = &'t Arc<ObjectType>> {
        types.iter().filter(|known| self.terms.iter().any(|term| known.is_named(term)))
    }

    /// The selected keys of each kind. As in kubectl, the namespace does not narrow a cluster-scoped kind that is named.
    pub fn ranges(&self, types: &Types) -> Vec<(Arc<ObjectType>, KeyRange)> {
        let mut named: Vec<(&Arc<ObjectType>, Option<&str>)> = Vec::new();
        for (term, name) in self.terms.iter().zip(&self.names) {
            named.extend(resolve(term, types).into_iter().map(|known| (known, name.as_deref())));
        }
        let mut ranges = Vec::new();
        for known in types.iter().filter(|known| !(self.skips)(known)) {
            let names: BTreeSet<Option<&str>> = named.iter().filter(|(other, _)| Arc::ptr_eq(known, other)).map(|(_, name)| *name).collect();
            if self.terms.is_empty() || names.contains(&None) {
                ranges.extend(self.range(known).map(|range| (Arc::clone(known), range)));
            } else {
                ranges.extend(names.into_iter().flatten().map(|name| (Arc::clone(known), KeyRange::key(known.key(&self.namespace, name)))));
            }
        }
        ranges
    }

    fn range(&self, of: &ObjectType) -> Option<KeyRange> {
        if self.namespace.is_empty() {
            Some(KeyRange::prefix(of.prefix.clone()))
        } else if of.namespaced {
            Some(KeyRange::prefix(of.key(&self.namespace, "")))
        } else if of.is_namespace() {
            Some(KeyRange::key(of.key("", &self.namespace)))
        } else {
            (!self.terms.is_empty()).then(|| KeyRange::prefix(of.prefix.clone()))
        }
    }
}

/// Built-in kinds of that name, or else custom ones, or else the members of a category such as `all`.
fn resolve<'t>(term: &str, types: &'t Types) -> Vec<&'t Arc<ObjectType>> {
    let (builtin, custom): (Vec<_>, Vec<_>) = types.iter().filter(|known| known.is_named(term)).partition(|known| known.builtin.is_some());
    let in_category = || types.iter().filter(|known| known.is_in_category(term)).collect();
    [builtin, custom].into_iter().find(|found| !found.is_empty()).unwrap_or_else(in_category)
}

#[cfg(test)]
mod tests {
    use wheelhouse_kinds::registry::{Profile, Registry};
    use wheelhouse_objects::resource::Catalogue;

    use super::*;

    #[test]
    fn kinds_resolve_as_in_kubectl() {
        let types = Types::builtin(&Catalogue::new(Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED)));
        let prefixes = |kinds: &str| -> Vec<_> {
            let selection = Selection::new("web", [kinds].into_iter()).expect("a valid selection");
            selection.ranges(&types).into_iter().map(|(_, range)| range.start).collect()
        };
        for term in ["deployments", "deploy", "Deployment", "deployments.apps", "deployment.v1.apps", "deploy, deployments"] {
            assert_eq!(prefixes(term), ["/registry/apps/deployments/web/"], "{term}");
        }
        assert_eq!(prefixes("events.events.k8s.io"), ["/registry/core/events/web/"]);
        assert_eq!(prefixes("ns,pv"), ["/registry/core/namespaces/web", "/registry/core/persistentvolumes/"]);
        assert!(prefixes("all").iter().any(|prefix| prefix == "/registry/core/services/web/"));
        assert_eq!(prefixes("deploy/a,deployments/a,clusterroles/Ab"), prefixes("clusterroles/Ab,deploy/a"));
        assert_eq!(prefixes("deploy/b,deploy/a"), ["/registry/apps/deployments/web/a", "/registry/apps/deployments/web/b"]);
        assert_eq!(prefixes("deploy/a,deploy"), ["/registry/apps/deployments/web/"]);
        assert!(prefixes("deployments.batch").is_empty());
    }
}
