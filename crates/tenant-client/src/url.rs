//! Paths. What a user typed becomes one segment, and never syntax.

use wheelhouse_meta::uri::escape;
use wheelhouse_tenant_types::Problem;

use crate::ApiError;

/// The longest name of a Kubernetes object.
const MAX_NAME: usize = 253;

/// The path of the `what` called `name` in `collection`.
///
/// A name that no object can have is a 404 without a request. Escaping is not enough for those: an empty name selects the collection, and
/// proxies resolve `..` and `%2F`.
pub fn item(collection: &str, what: &str, name: &str) -> Result<String, ApiError> {
    if matches!(name, "" | "." | "..") || name.contains(['/', '%']) || name.len() > MAX_NAME {
        let problem = Problem { detail: format!("{what} {name:?} not found"), ..Problem::default() };
        return Err(ApiError::Refused { code: 404, problem: Box::new(problem), retry_after: None });
    }
    Ok(format!("{collection}/{}", escape(name)))
}

#[cfg(test)]
mod tests {
    use wheelhouse_tenant_types::url::with_query;

    use super::*;

    #[test]
    fn a_name_is_one_segment_or_not_found() {
        let path = |name: &str| item("/c", "cluster", name).map_err(|error| error.code());
        for (name, expected) in
            [("eu.a-1", "/c/eu.a-1"), ("c1#", "/c/c1%23"), ("c1 ", "/c/c1%20"), ("a?b=c", "/c/a%3Fb%3Dc"), ("ü\n", "/c/%C3%BC%0A")]
        {
            assert_eq!(path(name), Ok(expected.to_owned()));
        }
        for name in ["", ".", "..", "a/b", "../api-keys", "%2e%2e", &"a".repeat(254)] {
            assert_eq!(path(name), Err(404), "{name:?}");
        }
    }

    #[test]
    fn a_value_cannot_add_a_parameter() {
        assert_eq!(with_query("/p", &[("namespace", "a&kind=b"), ("at", "+01:00")]), "/p?namespace=a%26kind%3Db&at=%2B01%3A00");
    }
}
