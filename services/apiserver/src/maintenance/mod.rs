//! Connects an API server to [`wheelhouse_maintenance`]: its routes, the writes of a restore, and the functions that the host calls.

pub mod etcd_snapshot;
pub mod scrape;
pub mod version;
mod writer;

use std::sync::Arc;

use bytes::Bytes;
use http::Method;
use wheelhouse_kinds::core::service::ranges::DEFAULT_RANGE;
use wheelhouse_maintenance::{self as maintenance, backup, import};
use wheelhouse_objects::resource::Catalogue;
use wheelhouse_objects::stored;

use crate::body::Body;
use crate::request::query::Query;
use crate::request::{Answer, media};
use crate::respond::{Reply, page_not_found};
use crate::server::ApiServer;
pub use writer::Writer;

pub async fn backup(writer: Writer<'_>, catalogue: &Catalogue, method: &Method, path: &str, query: &Query, body: &Bytes) -> Answer<Reply> {
    let Writer { server, warnings, .. } = writer;
    let past = server.past().map(Arc::as_ref);
    let request = backup::Request { cluster: server.cluster(), catalogue, past, memory: server.transit(), query, body, warnings, registry: &writer };
    backup::serve(request, method, path).await.map(Reply::from)
}

pub async fn import(server: &ApiServer, catalogue: &Catalogue, method: &Method, path: &str, body: &Bytes) -> Answer<Reply> {
    let services = &server.config.services;
    let target = import::Target { catalogue, services, definition_limit: server.definition_limit(), now: server.clock.now() };
    // The allocator needs it for imported Services, and the bootstrap runs only afterwards.
    let range = server.ipv6_ranges().zip(catalogue.stored("networking.k8s.io", "servicecidrs")).map(|(ranges, resource)| {
        let object = crate::bootstrap::dual_stack_range(services, ranges.services, target.now);
        (resource.key("", DEFAULT_RANGE), stored::encode(&object))
    });
    import::serve(server.cluster(), target, range, method, path, body).await.map(Reply::from)
}

impl From<maintenance::Reply> for Reply {
    fn from(reply: maintenance::Reply) -> Self {
        match reply {
            maintenance::Reply::Json(json) => Self::ok(media::JSON, json),
            maintenance::Reply::Stream(pieces) => Self::ok(media::JSON, Body::stream(pieces)),
            maintenance::Reply::UnknownPath => page_not_found(),
        }
    }
}
