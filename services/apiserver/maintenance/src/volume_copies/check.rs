//! What a restore of objects checks before it gives a claim a copy: that the copy is whole, and that a node can download it.

use std::collections::HashMap;

use parking_lot::Mutex;
use serde_json::Value;
use wheelhouse_access::Answer;
use wheelhouse_kinds::core::persistentvolume::copies::VolumeCopy;
use wheelhouse_kinds::time::timestamp;
use wheelhouse_meta::Status;
use wheelhouse_meta::object::Object;
use wheelhouse_meta::table::age;

use super::copies;
use super::placement::{Placer, Scene};
use crate::backup::{RecallError, Request};

/// A copy and the claim that it was taken of, or why it cannot be restored.
type Found = Result<(VolumeCopy, String), String>;

/// The checks of one restore. An inner error is a refusal, for the claim's line of the report.
#[derive(Default)]
pub struct Checks {
    /// By name. Each look lists the copy's files in the bucket.
    found: Mutex<HashMap<String, Found>>,
    placer: Mutex<Option<Placer>>,
}

impl Checks {
    /// Forgets the room that a rehearsal has given away.
    pub fn start_over(&self) {
        *self.placer.lock() = None;
    }

    /// The time and the size of a whole copy.
    pub async fn describe(&self, request: &Request<'_>, name: &str) -> Answer<Result<String, String>> {
        let now = request.cluster.clock.now();
        let describe = |(copy, _): (VolumeCopy, String)| {
            format!("the copy of {}, which is {} old and has {} bytes", copy.time.0, age(Some(timestamp(&copy.time)), now), copy.bytes)
        };
        Ok(self.find(request, name).await?.map(describe))
    }

    /// Prepares the new `claim` for a copy that [`Checks::describe`] has found. Returns a warning if the claim must wait for a node, and has nothing
    /// to lose by that. A claim that was filled by hand may have the copy of another, but one that the user `names` must be its own.
    pub fn place(&self, claim: &mut Value, copy: &str, names: bool, scene: &Scene<'_>) -> Result<Option<String>, String> {
        let (copy, owner) = self.found.lock().get(copy).cloned().expect("the copy was described")?;
        if names && owner.split_once('/') != Some((claim.namespace(), claim.name())) {
            return Err(format!("that copy is of the claim {owner}"));
        }
        match self.placer.lock().get_or_insert_with(|| Placer::new(scene.now, scene.then)).place(claim, &copy, scene) {
            Ok(()) => Ok(None),
            Err(none) if none.has_working_volume => {
                Err(format!("{}; it keeps its files and its pods, so mend or add a node and repeat", none.message))
            }
            Err(none) => Ok(Some(format!("{}, so it stays Pending until one can", none.message))),
        }
    }

    async fn find(&self, request: &Request<'_>, name: &str) -> Answer<Found> {
        if let Some(found) = self.found.lock().get(name) {
            return Ok(found.clone());
        }
        let found = match copies(request)?.find(&name.parse().map_err(Status::bad_request)?).await {
            Err(RecallError::Unreachable(cause)) => Err(cause),
            found => Ok(found?),
        };
        self.found.lock().insert(name.to_owned(), found.clone());
        Ok(found)
    }
}
