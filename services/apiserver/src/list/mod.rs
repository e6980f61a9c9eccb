//! Lists.
//!
//! ```text
//! options -> revision rules -> Records at one revision -> page (a limited list) or range -> pieces, written as the client reads
//! ```
//!
//! An unlimited list never exists as a whole: a cursor walks the snapshot and writes about 64 KiB at a time. A limited one picks its
//! records first, because its metadata, which comes first, says whether there are more.
//!
//! A large list that is asked for repeatedly with gzip is joined from cached [`runs`].
//!
//! A list whose snapshot keeps too many old versions in memory loses it, and its response is [aborted](crate::respond::abort).

mod cache;
mod cursor;
mod json;
pub mod labels;
pub mod literal;
pub mod options;
mod protobuf;
mod repeats;
mod runs;
pub mod token;
mod yaml;

use std::sync::Arc;

use bytes::Bytes;
use http::HeaderMap;
use wheelhouse_base::Revision;
use wheelhouse_meta::Status;
use wheelhouse_mvcc::{Footprint, KeyRange, KeyValue, command::prefix_end};

use crate::body::Body;
use crate::encode::{Form, ListTail};
use crate::request::Answer;
use crate::request::media::{Encoding, View};
use crate::request::query::Query;
use crate::respond::abort::Abort;
use crate::respond::{Reply, json_layout};
use crate::server::ApiServer;
use crate::storage::{ExactError, Records, bytes_of};
use crate::{compress, conversion, transit};

pub(crate) use cache::ListCache;
use options::{ListOptions, Match, Selection};
use token::Continue;

/// Records that are converted before the next ones are looked at; client-go's pages are as long.
const CONVERTED_AT_ONCE: usize = 500;

type Pieces = Box<dyn Iterator<Item = Bytes> + Send>;

/// What is listed: the records of one resource, in one namespace or all.
pub struct Scope<'a> {
    pub form: &'a Form,
    /// Empty for all namespaces.
    pub namespace: &'a str,
}

/// The records that a list answers with.
pub struct Page {
    pub revision: Revision,
    pub selected: Selected,
    pub tail: ListTail,
    /// Of the snapshot that the records belong to; `None` if only this page holds them.
    pub footprint: Option<Footprint>,
}

#[expect(clippy::large_enum_variant, reason = "there is one of these per list, never a collection of them")]
pub enum Selected {
    /// Everything in a range of a snapshot that the selection matches.
    Range {
        records: Records,
        start: Bytes,
        end: Bytes,
        selection: Selection,
    },
    Picked(Vec<Arc<KeyValue>>),
}

/// Answers a list.
pub async fn list(server: &ApiServer, scope: &Scope<'_>, options: ListOptions, query: &Query, headers: &HeaderMap) -> Answer<Reply> {
    if let View::Partial { .. } = scope.form.media.view {
        let message = format!("you requested PartialObjectMetadata, but the requested object is a list ({})", scope.form.resource.go_type(true));
        return Err(Status::not_acceptable_because(message).into());
    }
    let is_later_page = !options.continue_token.is_empty();
    let mut page = select(server, scope, options).await?;
    let form = scope.form.clone();
    let user_agent = || headers.get(http::header::USER_AGENT).and_then(|value| value.to_str().ok()).unwrap_or("");
    if compress::accepts_gzip(headers) && runs::suit(&form, &page) && !json_layout::is_pretty(query, user_agent()) {
        let asked = (form.resource.index, form.media, scope.namespace, query.text("labelSelector"), query.text("fieldSelector"));
        if server.storage.list_cache.repeats.note(asked, is_later_page)
            && let Some(frame) = runs::frame(server, &form, &mut page).await?
        {
            let (content_type, own_bytes, footprint) = (form.media.encoding.media_type(), page.own_bytes(), page.footprint.clone());
            let pieces = Box::new(runs::pieces(server, form, page, frame));
            let mut reply = pinned_reply(server, content_type, pieces, own_bytes, footprint);
            reply.headers.extend(compress::HEADERS);
            return Ok(reply);
        }
    }
    respond(server, form, page).await
}

/// Chooses the revision and the records.
pub async fn select(server: &ApiServer, scope: &Scope<'_>, options: ListOptions) -> Answer<Page> {
    let storage = &server.storage;
    let prefix: Bytes = scope.form.resource.key_prefix(scope.namespace).into();
    let range = narrowed(scope, &options.selection, &prefix);
    let end = range.end.clone().unwrap_or_else(|| next_key(&range.start));
    if !options.continue_token.is_empty() {
        return resume(server, scope, &prefix, end, options).await;
    }
    let revision = options.revision().map_err(|why| Status::bad_request(format!("invalid resource version: {why}")))?;
    let exact = match (options.version_match, revision) {
        (Some(Match::Exact), Some(revision)) => Some(revision),
        // A limit with a version and no word on how to match it has always meant that version.
        (None, Some(revision)) if revision > 0 && options.limit > 0 => Some(revision),
        _ => None,
    };
    let records = match (exact, revision) {
        (Some(revision), _) => match storage.exactly(revision, server.cpu()).await {
            Ok(records) => records,
            Err(ExactError::Compacted) => return Err(Status::resource_expired(wheelhouse_meta::status::RESOURCE_VERSION_TOO_OLD).into()),
            Err(ExactError::Other(status)) => return Err(status),
        },
        (None, None) => Records::Snapshot(storage.linearizable().await?),
        (None, Some(0)) => Records::Snapshot(storage.any()?),
        (None, Some(revision)) => Records::Snapshot(storage.at_least(revision).await?),
    };
    // A list from whatever is at hand is answered whole, as upstream's cache does.
    let limit = if revision == Some(0) && options.version_match.is_none() { 0 } else { options.limit };
    page(server, scope, records, &prefix, range.start, end, limit, options.selection).await
}

/// A later page.
async fn resume(server: &ApiServer, scope: &Scope<'_>, prefix: &Bytes, end: Bytes, options: ListOptions) -> Answer<Page> {
    let storage = &server.storage;
    if !matches!(options.resource_version.as_str(), "" | "0") {
        return Err(Status::bad_request("specifying resource version is not allowed when using continue").into());
    }
    let token = Continue::decode(&options.continue_token)?;
    let start = Bytes::from([&prefix[..], token.start.as_bytes()].concat());
    let records = match token.revision {
        None => Records::Snapshot(storage.linearizable().await?),
        Some(revision) => match storage.later_page(revision, server.cpu()).await {
            Ok(records) => records,
            Err(ExactError::Compacted) => {
                let fresh = Continue { revision: None, start: token.start };
                return Err(Status::continue_expired(fresh.encode()).into());
            }
            Err(ExactError::Other(status)) => return Err(status),
        },
    };
    // As for a first page: with version 0 the rest comes whole.
    let limit = if options.resource_version == "0" { 0 } else { options.limit };
    page(server, scope, records, prefix, start, end, limit, options.selection).await
}

/// The smallest range that can hold what is selected.
fn narrowed(scope: &Scope<'_>, selection: &Selection, prefix: &Bytes) -> KeyRange {
    let resource = &scope.form.resource;
    match selection.name() {
        Some(name) if !resource.namespaced() || !scope.namespace.is_empty() => KeyRange::key(resource.key(scope.namespace, name)),
        _ => KeyRange { start: prefix.clone(), end: Some(prefix_end(prefix)) },
    }
}

#[allow(clippy::too_many_arguments, reason = "a page is cut out of a range by a limit and a selection")]
async fn page(
    server: &ApiServer,
    scope: &Scope<'_>,
    records: Records,
    prefix: &Bytes,
    start: Bytes,
    end: Bytes,
    limit: usize,
    selection: Selection,
) -> Answer<Page> {
    let revision = records.revision();
    let records = records.without_history();
    let of_node = of_node(server, &records, &KeyRange { start: start.clone(), end: Some(end.clone()) }, &selection);
    let is_converted = conversion::is_needed(&scope.form.resource);
    let footprint = records.footprint().filter(|_| !is_converted);
    let picked = if is_converted {
        pick_converted(server, scope, &records, &start, &end, limit, &selection).await?
    } else if let Some(pods) = &of_node {
        pods.iter().filter(|kv| selection.matches_record(kv)).take(if limit == 0 { usize::MAX } else { limit }).cloned().collect()
    } else if limit == 0 {
        return Ok(Page { revision, selected: Selected::Range { records, start, end, selection }, tail: ListTail::default(), footprint });
    } else {
        records.range(&start, &end).filter(|kv| selection.matches_record(kv)).take(limit).cloned().collect()
    };
    let mut tail = ListTail::default();
    if let Some(last) = picked.last().filter(|_| picked.len() == limit) {
        let next = next_key(&last.key);
        let counted = if selection.is_everything() { usize::MAX } else { 1 };
        let remaining = records.lengths(&next, &end).take(counted).count();
        if remaining > 0 {
            let start = String::from_utf8_lossy(&next[prefix.len()..]).into_owned();
            tail.continue_token = Continue { revision: Some(revision), start }.encode();
            tail.remaining = selection.is_everything().then_some(remaining);
            if let Records::Snapshot(snapshot) = &records {
                server.storage.remember(snapshot, server.transit());
            }
        }
    }
    Ok(Page { revision, selected: Selected::Picked(picked), tail, footprint })
}

/// The records in `range` that may match a selection of one node's pods. `None` for other selections.
pub(crate) fn of_node(server: &ApiServer, records: &Records, range: &KeyRange, selection: &Selection) -> Option<Vec<Arc<KeyValue>>> {
    let Records::Snapshot(state) = records else { return None };
    server.security.nodes.candidates(&**server.store(), state, range, selection.node()?)
}

/// Records that a webhook converts are selected by what they are afterwards, so they are converted first, some at a time. A limit of 0 is none.
async fn pick_converted(
    server: &ApiServer,
    scope: &Scope<'_>,
    records: &Records,
    start: &Bytes,
    end: &Bytes,
    limit: usize,
    selection: &Selection,
) -> Answer<Vec<Arc<KeyValue>>> {
    let (mut start, mut picked) = (start.clone(), Vec::new());
    loop {
        let some: Vec<Arc<KeyValue>> = records.range(&start, end).take(CONVERTED_AT_ONCE).cloned().collect();
        let Some(last) = some.last() else { return Ok(picked) };
        start = next_key(&last.key);
        for record in conversion::records(server, &scope.form.resource, some).await? {
            if selection.matches_record(&record) {
                picked.push(record);
                if picked.len() == limit {
                    return Ok(picked);
                }
            }
        }
    }
}

/// The first key after `key`.
pub fn next_key(key: &[u8]) -> Bytes {
    [key, b"\0"].concat().into()
}

impl Page {
    /// The bytes that the footprint does not cover.
    fn own_bytes(&self) -> usize {
        match &self.selected {
            Selected::Range { records, .. } => records.own_bytes(),
            Selected::Picked(picked) if self.footprint.is_some() => size_of_val(picked.as_slice()),
            Selected::Picked(picked) => bytes_of(picked),
        }
    }

    /// All records at once, for deletes.
    pub fn into_records(self) -> Vec<Arc<KeyValue>> {
        match self.selected {
            Selected::Picked(picked) => picked,
            Selected::Range { records, start, end, selection } => {
                records.range(&start, &end).filter(|kv| selection.matches_record(kv)).cloned().collect()
            }
        }
    }
}

/// Writes a page in the form that the client asked for.
pub async fn respond(server: &ApiServer, form: Form, page: Page) -> Answer<Reply> {
    let content_type = form.media.encoding.media_type();
    let (own_bytes, footprint) = (page.own_bytes(), page.footprint.clone());
    let (pieces, holds_page): (Pieces, bool) = match form.media.encoding {
        Encoding::Json => (Box::new(json::pieces(form, page)), true),
        Encoding::Yaml => (Box::new(yaml::pieces(form, page)), true),
        Encoding::Protobuf => {
            let (pieces, holds_page) = protobuf::pieces(server, form, page).await?;
            (Box::new(pieces), holds_page)
        }
    };
    if !holds_page {
        return Ok(Reply::ok(content_type, Body::pieces(pieces)));
    }
    Ok(pinned_reply(server, content_type, pieces, own_bytes, footprint))
}

/// Sends pieces that hold a page. The response is aborted if the server releases the page's snapshot.
fn pinned_reply(server: &ApiServer, content_type: &'static str, pieces: Pieces, own_bytes: usize, footprint: Option<Footprint>) -> Reply {
    let charge = transit::charge_records(own_bytes, server.transit());
    let mut pinned = server.storage.pin((pieces, charge), footprint, server.transit());
    let abort = Abort::default();
    let on_release = abort.clone();
    let pieces = std::iter::from_fn(move || {
        let Some(piece) = pinned.with(|(pieces, _)| pieces.next()) else {
            on_release.trigger();
            return None;
        };
        piece
    });
    Reply::ok(content_type, Body::pieces(pieces)).aborted_by(abort)
}
