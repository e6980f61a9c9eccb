//! What a request holds outside its body, and the small languages inside objects.

use http::header::{ACCEPT, CONTENT_TYPE};
use http::{HeaderMap, HeaderValue, Method};
use proptest::prelude::*;
use wheelhouse_apiserver::parsers::media;
use wheelhouse_objects::path::RequestInfo;
use wheelhouse_objects::query::{Query, parse_revision};

use crate::Target;
use crate::inputs::soup;
use crate::parsers::{cel, quantities, selectors};

const PATH_WORDS: &str = "/namespaces/a¦/watch¦/proxy¦/pods¦/status¦/exec¦/a¦/..¦%2F¦%c3%a9";
const QUERY_WORDS: &str = "watch=true&¦limit=5&¦resourceVersion=7&¦fieldSelector=metadata.name%3Da&¦a+b=%00&";
const MEDIA_WORDS: &str = "application/json¦application/yaml¦application/vnd.kubernetes.protobuf¦*/*¦,¦;q=0.5¦;as=Table;g=meta.k8s.io;v=v1";

pub const TARGETS: &[Target] = &[
    Target {
        name: "path-and-query",
        seeds: || {
            texts(("/api/v1|/apis/apps/v1", soup(PATH_WORDS, 5), soup(QUERY_WORDS, 3)).prop_map(|(api, path, query)| format!("{api}{path}?{query}")))
        },
        check: |bytes| check_uri(&String::from_utf8_lossy(bytes)),
    },
    Target { name: "media-types", seeds: || texts(soup(MEDIA_WORDS, 5)), check: check_media_types },
    Target {
        name: "label-selector",
        seeds: || texts(soup(selectors::LABEL_WORDS, 8)),
        check: |bytes| selectors::check_labels(&String::from_utf8_lossy(bytes)),
    },
    Target {
        name: "field-selector",
        seeds: || texts(soup(selectors::FIELD_WORDS, 8)),
        check: |bytes| selectors::check_fields(&String::from_utf8_lossy(bytes)),
    },
    Target {
        name: "quantity",
        seeds: || texts(quantities::amounts().prop_map(|(text, _)| text)),
        check: |bytes| quantities::check(&String::from_utf8_lossy(bytes)),
    },
    Target { name: "cel", seeds: || texts(cel::expressions()), check: |bytes| cel::check_and_evaluate(&String::from_utf8_lossy(bytes)) },
];

pub fn texts(strategy: impl Strategy<Value = String> + 'static) -> BoxedStrategy<Vec<u8>> {
    strategy.prop_map(String::into_bytes).boxed()
}

/// Authorization and routing see the same object.
fn check_uri(uri: &str) -> Result<(), TestCaseError> {
    let (path, query) = uri.split_once('?').unwrap_or((uri, ""));
    let query = Query::parse(query);
    for (name, value) in query.pairs() {
        prop_assert!(query.all(name).any(|found| found == value));
        let _ = (query.flag(name), query.integer(name), parse_revision(value));
    }
    for method in [Method::GET, Method::POST, Method::DELETE] {
        let info = RequestInfo::parse(&method, path, &query);
        prop_assert!(info.path_name().is_empty() || info.path_name() == info.name);
        prop_assert!(info.object_namespace().is_empty() || info.object_namespace() == info.namespace);
        prop_assert_eq!(info.resource.as_str(), info.parts.first().map_or("", String::as_str));
        prop_assert!([&info.version, &info.namespace, &info.resource, &info.name, &info.subresource].iter().all(|segment| !segment.contains('/')));
    }
    Ok(())
}

/// Any header gives an encoding or an error, and protobuf only where it is served.
fn check_media_types(bytes: &[u8]) -> Result<(), TestCaseError> {
    let Ok(value) = HeaderValue::from_bytes(bytes) else { return Ok(()) };
    let headers = HeaderMap::from_iter([(ACCEPT, value.clone()), (CONTENT_TYPE, value)]);
    let _ =
        (media::negotiate(&headers, true), media::negotiate_stream(&headers, true), media::negotiate_error(&headers), media::body_encoding(&headers));
    prop_assert!(!media::negotiate_without_protobuf(&headers).is_ok_and(|media| media.encoding == media::Encoding::Protobuf));
    Ok(())
}
