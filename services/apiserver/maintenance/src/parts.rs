//! What an API server gives to its maintenance, in place of itself, and what it gets back.

use std::sync::Arc;

use bytes::Bytes;
use futures::stream::BoxStream;
use serde::Serialize;
use wheelhouse_access::Answer;
use wheelhouse_base::Clock;
use wheelhouse_meta::Status;
use wheelhouse_mvcc::Snapshot;
use wheelhouse_objects::resource::{Catalogue, Resource};
use wheelhouse_objects::version::minor_of;
use wheelhouse_runtime::cpu::CpuShare;
use wheelhouse_schema::Minor;
use wheelhouse_store::Store;

/// One replica of a cluster.
#[derive(Clone, Copy)]
pub struct Cluster<'a> {
    pub store: &'a dyn Store,
    pub catalogues: &'a dyn Catalogues,
    pub clock: &'a dyn Clock,
    pub cpu: &'a CpuShare,
}

/// The built-in kinds of each minor.
pub trait Catalogues: Sync {
    fn of(&self, minor: Minor) -> &Catalogue;

    /// The stored kinds that `to` has and `from` lacks.
    fn kinds_added(&self, from: Minor, to: Minor) -> Vec<&Resource> {
        let from = self.of(from);
        self.of(to).stored_kinds().map(Arc::as_ref).filter(|new| from.stored(new.info().group, new.info().plural).is_none()).collect()
    }
}

/// The response of a route.
pub enum Reply {
    Json(Vec<u8>),
    /// JSON in pieces, which are encoded when the client asks for them.
    Stream(BoxStream<'static, Bytes>),
    UnknownPath,
}

impl<'a> Cluster<'a> {
    pub(crate) fn catalogue_of(self, state: &Snapshot) -> Answer<&'a Catalogue> {
        Ok(self.catalogues.of(minor_of(state)?))
    }
}

impl Reply {
    pub(crate) fn json(body: &impl Serialize) -> Answer<Self> {
        Ok(Self::Json(serde_json::to_vec(body).map_err(Status::internal_error)?))
    }
}
