//! Discovery and OpenAPI documents: constants of a [`Catalogue`], built once and shared by every cluster that serves it.

pub mod aggregated;
pub mod extra;
mod gzipped;
pub mod legacy;
mod order;
pub mod swagger;

use std::borrow::Cow;
use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http::HeaderMap;
use http::header::{ETAG, HeaderName, HeaderValue, IF_NONE_MATCH};
use http::{StatusCode, header};
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Value, json};
use wheelhouse_heap::uncharged;
use wheelhouse_kinds::registry::Entry;
use wheelhouse_kinds::{Group, Scope};
use wheelhouse_meta::Status;
use wheelhouse_objects::resource::{Catalogue, Resource};
use wheelhouse_schema::{Gate, Minor, catalog_of, openapi};

use crate::body::Body;
use crate::custom::CustomResources;
use crate::discovery::aggregated::Builtin;
use crate::discovery::extra::{ExtraGroup, ExtraGroups};
use crate::discovery::gzipped::Gzipped;
use crate::discovery::order::Order;
use crate::discovery::swagger::{Deflated, Swagger};
use crate::encode::encode_value;
use crate::request::media::{self, Encoding, JSON, PROTOBUF};
use crate::request::{Answer, query::Query};
use crate::respond::Reply;

pub use order::Listed;

pub struct Documents {
    /// `/api`, `/api/v1` and `/apis/<g>/<v>`.
    legacy: Vec<(String, Value)>,
    groups: Vec<Group>,
    /// Without the core group.
    builtin: Vec<Builtin>,
    aggregated_core: Aggregated,
    aggregated_groups: Aggregated,
    openapi: openapi::Documents,
    gzipped: Gzipped,
    swagger: Swagger,
    /// Every path that `/` lists.
    pub paths: Vec<String>,
}

/// An aggregated document. Upstream 1.36 serves v2 only.
#[derive(Clone)]
struct Aggregated {
    v2: Bytes,
    etag: String,
}

impl Documents {
    pub fn new(catalogue: &Catalogue) -> Self {
        let legacy = legacy::documents(catalogue);
        let mut paths: Vec<String> = legacy.iter().map(|(path, _)| path.clone()).collect();
        let (core, builtin) = Builtin::all(catalogue);
        let document = |groups: &[Builtin]| Aggregated::new(&groups.iter().map(Builtin::listed).collect::<Vec<_>>());
        paths.extend(builtin.iter().map(|group| format!("/apis/{}", group.listed().name)));
        paths.extend(
            [
                "/.well-known/openid-configuration",
                "/apis",
                "/healthz",
                "/livez",
                "/metrics",
                "/metrics/slis",
                "/openapi/v2",
                "/openapi/v3",
                "/openid/v1/jwks",
                "/readyz",
                "/version",
            ]
            .map(str::to_owned),
        );
        let minor = catalogue.minor();
        let zpages = [("/flagz", Gate::ComponentFlagz), ("/statusz", Gate::ComponentStatusz)];
        paths.extend(zpages.into_iter().filter(|(_, gate)| minor.has(*gate)).map(|(path, _)| path.to_owned()));
        paths.sort();
        Self {
            aggregated_core: document(&core),
            aggregated_groups: document(&builtin),
            openapi: openapi::Documents::of(minor, openapi_resources(catalogue)),
            gzipped: Gzipped::default(),
            swagger: Swagger::default(),
            groups: catalogue.registry.groups(),
            builtin,
            legacy,
            paths,
        }
    }

    /// Answers a discovery path; `None` if it is not one.
    pub fn discovery(&self, path: &str, headers: &HeaderMap, custom: &CustomResources, extra: &ExtraGroups) -> Answer<Option<Reply>> {
        let trimmed = path.trim_end_matches('/');
        let order = Order { builtin: &self.groups, extra };
        let groups = || order.merge(self.builtin.iter().map(Builtin::listed).chain(custom.listed()).chain(extra.0.iter().map(ExtraGroup::listed)));
        if matches!(trimmed, "/api" | "/apis")
            && let Some(encoding) = Aggregated::negotiate(headers)
        {
            let document = match trimmed {
                "/api" => Cow::Borrowed(&self.aggregated_core),
                _ if custom.is_empty() && extra.is_empty() => Cow::Borrowed(&self.aggregated_groups),
                _ => Cow::Owned(Aggregated::new(&groups())),
            };
            return document.answer(encoding, headers).map(Some);
        }
        if trimmed == "/apis" {
            let encoding = media::negotiate(headers, false)?.encoding;
            return Ok(Some(Reply::ok(encoding.media_type(), reencode(legacy::group_list(&groups()).into(), encoding)?)));
        }
        let value = if let Some((_, builtin)) = self.legacy.iter().find(|(known, _)| known == trimmed) {
            Some(Cow::Borrowed(builtin))
        } else if let Some(name) = trimmed.strip_prefix("/apis/").filter(|rest| !rest.contains('/')) {
            groups().iter().find(|group| group.name == name).map(legacy::group).map(Cow::Owned)
        } else {
            custom.discovery(trimmed).or_else(|| extra.discovery(trimmed)).map(Cow::Owned)
        };
        let Some(value) = value else { return Ok(None) };
        let value = value.as_ref();
        let media = media::negotiate(headers, false)?;
        // Version and group lists have a protobuf form; all of them do in our table.
        Ok(Some(Reply::ok(media.encoding.media_type(), encode_value(value, media.encoding)?)))
    }

    /// What is described of the built-in kinds.
    pub fn described(&self) -> &openapi::Documents {
        &self.openapi
    }

    /// `/openapi/v2`, `/openapi/v3` and what is below it; `None` for other paths and groups that are not served.
    pub async fn openapi(&self, path: &str, query: &Query, headers: &HeaderMap, custom: &CustomResources, others: &Others) -> Option<Reply> {
        let path = path.trim_end_matches('/');
        if path == "/openapi/v2" {
            let media_type = |clause: &str| clause.split(';').next().unwrap_or("").trim().to_owned();
            let protobuf = media::accept(headers).split(',').any(|clause| openapi::V2_PROTOBUF_ACCEPTED.contains(&media_type(clause).as_str()));
            let (content_type, document) =
                uncharged(|| if protobuf { (openapi::V2_PROTOBUF_CONTENT_TYPE, self.openapi.v2_protobuf()) } else { (JSON, self.openapi.v2()) });
            let aggregated = others.swagger.as_ref().map(|addition| Deflated::new(addition, protobuf));
            let mut additions = custom.openapi_v2(&self.openapi, protobuf).await;
            additions.extend(&aggregated);
            if additions.is_empty() {
                return Some(self.gzipped.reply(content_type, document, headers));
            }
            return Some(self.swagger.reply(&self.openapi, &additions, protobuf, headers));
        }
        if path == "/openapi/v3" {
            let document = uncharged(|| self.openapi.index());
            let more: Vec<(String, Value)> = others.index.iter().cloned().chain(custom.openapi_index(&self.openapi)).collect();
            if more.is_empty() {
                return Some(hashed(JSON, &document.json, &document.hash, headers));
            }
            let index = index_with(&document.json, &more).ok()?;
            return Some(hashed(JSON, &index, &digest(&index), headers));
        }
        let below = path.strip_prefix("/openapi/v3/")?;
        let (mut reply, hash) = match uncharged(|| self.openapi.v3(below)) {
            Some(builtin) => (self.gzipped.reply(JSON, builtin, headers), builtin.hash.clone()),
            None => {
                let document = custom.openapi_v3(below, &self.openapi, |hash| has_tag(headers, hash)).await?;
                (hashed(JSON, &document.json, &document.hash, headers), document.hash)
            }
        };
        // An address that names the document's hash may be kept for ever.
        if query.first("hash").is_some_and(|named| named == hash) {
            reply = reply.with_header(header::CACHE_CONTROL, HeaderValue::from_static("public, immutable"));
        }
        Some(reply)
    }
}

/// What servers behind this one add to the documents of all groups.
#[derive(Default)]
pub struct Others {
    /// Entries of `/openapi/v3`.
    pub index: Vec<(String, Value)>,
    /// A part of `/openapi/v2`.
    pub swagger: Option<openapi::Addition>,
}

impl Aggregated {
    fn new(groups: &[Listed<'_>]) -> Self {
        let v2 = aggregated::document(groups);
        Self { etag: digest(&v2), v2: v2.into() }
    }

    /// The encoding, if the client's first acceptable clause asks for an aggregated document.
    fn negotiate(headers: &HeaderMap) -> Option<Encoding> {
        for clause in media::accept(headers).split(',') {
            let mut parts = clause.split(';').map(str::trim);
            let kind = parts.next().unwrap_or("");
            let param = |name: &str| clause.split(';').map(str::trim).find_map(|p| p.strip_prefix(name)?.strip_prefix('=')).unwrap_or("");
            let wanted = param("as") == "APIGroupDiscoveryList" && param("g") == "apidiscovery.k8s.io" && (kind == JSON || kind == PROTOBUF);
            match (wanted, param("v")) {
                (true, "v2") => return Some(if kind == JSON { Encoding::Json } else { Encoding::Protobuf }),
                // A clause that can be served in the old form ends the search.
                (false, _) if param("as").is_empty() && (kind == JSON || kind == PROTOBUF || kind == "*/*") => return None,
                _ => {}
            }
        }
        None
    }

    fn answer(&self, encoding: Encoding, headers: &HeaderMap) -> Answer<Reply> {
        if encoding == Encoding::Json {
            return Ok(self.reply("application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList", &self.v2, headers));
        }
        // Encoded for each request, because client-go asks for JSON.
        let bytes = reencode(self.v2.clone(), Encoding::Protobuf)?;
        Ok(self.reply("application/vnd.kubernetes.protobuf;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList", &bytes, headers))
    }

    fn reply(&self, content_type: &'static str, bytes: &Bytes, headers: &HeaderMap) -> Reply {
        let reply = hashed(content_type, bytes, &self.etag, headers);
        reply.with_header(header::CACHE_CONTROL, HeaderValue::from_static("public")).with_header(header::VARY, HeaderValue::from_static("Accept"))
    }
}

/// `/openapi/v3` with more entries. The built-in ones are copied as text.
fn index_with(builtin: &[u8], more: &[(String, Value)]) -> serde_json::Result<Bytes> {
    let rendered = more.iter().map(|(_, entry)| to_raw_value(entry)).collect::<Result<Vec<_>, _>>()?;
    let mut index: BTreeMap<&str, BTreeMap<&str, &RawValue>> = serde_json::from_slice(builtin)?;
    index.entry("paths").or_default().extend(more.iter().zip(&rendered).map(|((path, _), entry)| (path.as_str(), &**entry)));
    let mut out = Vec::with_capacity(2 * builtin.len());
    serde_json::to_writer(&mut out, &index)?;
    Ok(out.into())
}

/// Converts a JSON document to the encoding that the client asked for.
fn reencode(json: Bytes, encoding: Encoding) -> Answer<Bytes> {
    if encoding == Encoding::Json {
        return Ok(json);
    }
    encode_value(&serde_json::from_slice(&json).map_err(Status::internal_error)?, encoding)
}

/// A document with its entity tag; 304 when the client has it.
pub fn hashed(content_type: &'static str, bytes: &Bytes, hash: &str, headers: &HeaderMap) -> Reply {
    let tag = format!("\"{hash}\"");
    let mut reply = if has_tag(headers, hash) {
        Reply::new(StatusCode::NOT_MODIFIED, content_type, Body::empty())
    } else {
        Reply::ok(content_type, bytes.clone())
    };
    if let Ok(value) = HeaderValue::from_str(&tag) {
        reply = reply.with_header(ETAG, value);
    }
    let vary: HeaderName = header::VARY;
    reply.with_header(vary, HeaderValue::from_static("Accept-Encoding, Accept"))
}

/// Whether the client has the document of this hash.
fn has_tag(headers: &HeaderMap, hash: &str) -> bool {
    let tag = format!("\"{hash}\"");
    headers.get(IF_NONE_MATCH).and_then(|v| v.to_str().ok()).is_some_and(|sent| sent.split(',').any(|one| one.trim() == tag))
}

pub fn digest(bytes: &[u8]) -> String {
    let digest = aws_lc_rs::digest::digest(&aws_lc_rs::digest::SHA256, bytes);
    digest.as_ref().as_chunks().0.iter().map(|half| format!("{:032X}", u128::from_be_bytes(*half))).collect()
}

/// Kinds whose hash upstream still makes from an older version, which it stores or stored in its first release with the current one.
const HASHED_AS_V1BETA1: &[&str] = &["CustomResourceDefinition", "MutatingAdmissionPolicy", "MutatingAdmissionPolicyBinding"];

/// What clients compare to learn whether the stored form of a resource changed.
fn storage_version_hash(resource: &Entry) -> String {
    let info = resource.info();
    let version = if HASHED_AS_V1BETA1.contains(&info.kind) && !is_custom(resource) { "v1beta1" } else { info.version };
    let text = format!("{}/{version}/{}", info.group, info.kind);
    let digest = aws_lc_rs::digest::digest(&aws_lc_rs::digest::SHA256, text.as_bytes());
    STANDARD.encode(&digest.as_ref()[..8])
}

fn openapi_resources(catalogue: &Catalogue) -> Vec<openapi::Resource> {
    catalogue.resources().iter().map(|resource| openapi_resource(resource)).collect()
}

/// A resource as OpenAPI describes it.
fn openapi_resource(r: &Resource) -> openapi::Resource {
    // A kind that is in the table is described from there.
    let kind = r.entry.kind().filter(|_| catalog_of(r.minor).kind(r.entry.group, r.entry.version, r.info().kind).is_none());
    openapi::Resource { schema: kind.and_then(|kind| kind.schema()), props: kind.and_then(|kind| kind.props()).cloned(), ..openapi_names(&r.entry) }
}

/// The same without its schema.
pub fn openapi_names(entry: &Entry) -> openapi::Resource {
    let texts = |verbs: &[wheelhouse_kinds::Verb]| verbs.iter().map(|verb| verb.as_str().to_owned()).collect();
    let info = entry.info();
    let own = (entry.group, entry.version, info.kind);
    let subresources = info.subresources.iter().map(|sub| {
        let (group, version, kind) = sub.body.unwrap_or(own);
        openapi::Subresource { name: sub.name.into(), group: group.into(), version: version.into(), kind: kind.into(), verbs: texts(sub.verbs) }
    });
    openapi::Resource {
        group: entry.group.into(),
        version: entry.version.into(),
        kind: info.kind.into(),
        plural: info.plural.into(),
        namespaced: is_namespaced(entry),
        verbs: texts(info.verbs),
        subresources: subresources.collect(),
        schema: None,
        props: None,
    }
}

fn is_namespaced(entry: &Entry) -> bool {
    entry.info().scope == Scope::Namespaced
}

fn is_custom(entry: &Entry) -> bool {
    entry.kind().is_some_and(|kind| kind.is_custom())
}

/// The answer of `/version`.
pub fn version(minor: Minor) -> Reply {
    let (number, compatible) = (minor.number().to_string(), (minor.number() - 1).to_string());
    let body = json!({
        "major": "1", "minor": number, "emulationMajor": "1", "emulationMinor": number, "minCompatibilityMajor": "1", "minCompatibilityMinor": compatible,
        "gitVersion": minor.server_version(), "gitCommit": "", "gitTreeState": "clean", "buildDate": "2026-11-30T00:00:00Z",
        "goVersion": "", "compiler": "rustc", "platform": "linux/amd64",
    });
    Reply::ok(Encoding::Json.media_type(), body.to_string())
}
