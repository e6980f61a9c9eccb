//! The objects that a binding evaluates its policy with.

use serde_json::Value;
use wheelhouse_meta::selector::LabelSelector;

use super::Failure;
use crate::admission::Request;
use crate::admission::pod::text;
use crate::lookups::Lookups;

/// Where the objects of a `paramKind` are.
pub(super) struct Source<'p> {
    api_version: &'p str,
    kind: &'p str,
    group: &'p str,
    plural: String,
    namespaced: bool,
}

/// Resolves the `paramKind` of a policy, if it has one.
pub(super) fn source<'p>(policy: &'p Value, request: &Request<'_>, lookups: &dyn Lookups) -> Result<Option<Source<'p>>, Failure> {
    let declared = &policy["spec"]["paramKind"];
    if declared.is_null() {
        return Ok(None);
    }
    let api_version = text(declared, "apiVersion");
    let (group, version) = api_version.split_once('/').unwrap_or(("", api_version));
    let kind = text(declared, "kind");
    // Stored objects show that a kind exists even if the server does not serve it yet.
    let by_convention = || {
        let stored = lookups.list(group, &plural(kind), "");
        let is_built_in = wheelhouse_schema::catalog_of(request.server.minor()).kind(group, version, kind).is_some();
        let namespaced = stored.first().map(|object| object["metadata"]["namespace"].is_string()).or(is_built_in.then_some(true))?;
        Some((plural(kind), namespaced))
    };
    match request.server.resource_of_kind(group, version, kind).or_else(by_convention) {
        Some((plural, namespaced)) => Ok(Some(Source { api_version, kind, group, plural, namespaced })),
        None => {
            Err(Failure(format!("failed to configure policy: failed to find resource referenced by paramKind: '{group}/{version}, Kind={kind}'")))
        }
    }
}

/// The parameters of a binding; one null for a policy that takes none. None at all: the binding does nothing here.
pub(super) fn of(source: Option<&Source<'_>>, binding: &Value, request: &Request<'_>, lookups: &dyn Lookups) -> Result<Vec<Value>, Failure> {
    let reference = &binding["spec"]["paramRef"];
    let Some(Source { api_version, kind, group, plural, namespaced }) = source.filter(|_| !reference.is_null()) else { return Ok(vec![Value::Null]) };
    // Unless the binding says where, parameters lie beside the object.
    let namespace = match text(reference, "namespace") {
        _ if !namespaced => "",
        "" => request.attributes.namespace(),
        namespace => namespace,
    };
    if *namespaced && namespace.is_empty() {
        let why = "cannot use namespaced paramRef in policy binding that matches cluster-scoped resources";
        return Err(Failure(format!("failed to configure binding: {why}")));
    }
    let mut found: Vec<Value> = match text(reference, "name") {
        "" => {
            let selector = LabelSelector::from_object(reference.get("selector")).map_err(|error| Failure(error.to_string()))?;
            let all = lookups.list(group, plural, namespace);
            all.into_iter().filter(|object| selector.matches(object["metadata"]["labels"].as_object())).collect()
        }
        name => Vec::from_iter(lookups.get(group, plural, namespace, name)),
    };
    if found.is_empty() && reference["parameterNotFoundAction"] == "Deny" {
        return Err(Failure("failed to configure binding: no params found for policy binding with `Deny` parameterNotFoundAction".to_owned()));
    }
    // Stored objects do not carry their type.
    for fields in found.iter_mut().filter_map(Value::as_object_mut) {
        fields.insert("apiVersion".to_owned(), Value::from(*api_version));
        fields.insert("kind".to_owned(), Value::from(*kind));
    }
    Ok(found)
}

/// The plural that a kind has by the API conventions.
fn plural(kind: &str) -> String {
    let lower = kind.to_ascii_lowercase();
    match lower.as_str() {
        "endpoints" => lower,
        _ if lower.ends_with(['s', 'x', 'z']) || lower.ends_with("ch") || lower.ends_with("sh") => format!("{lower}es"),
        _ if lower.ends_with('y') && !lower.ends_with(['a', 'e', 'o']) => format!("{}ies", &lower[..lower.len() - 1]),
        _ => format!("{lower}s"),
    }
}
