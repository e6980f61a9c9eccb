//! The age of a clone's files.

use wheelhouse_base::Timestamp;
use wheelhouse_kinds::core::persistentvolume::copies::{Copies, CopyId};
use wheelhouse_kinds::time::timestamp;
use wheelhouse_mvcc::Snapshot;
use wheelhouse_objects::resource::ROOT;

use super::{Record, Records};

/// When the volumes had the files of the oldest copy that a claim in `clone` waits for. `past` is the state of the source.
pub fn oldest_copy(clone: &Records, past: &Snapshot) -> Option<Timestamp> {
    let prefix = format!("{ROOT}core/persistentvolumeclaims/");
    let claims = clone.iter().filter(|(key, _)| key.starts_with(prefix.as_bytes()));
    let taken_at = |id: CopyId| {
        let volume = past.get(format!("{ROOT}core/persistentvolumes/{}", id.volume).as_bytes()).map(|record| Record::of(record).object());
        let recorded = volume.and_then(|volume| Copies::of(&volume).last).filter(|copy| copy.id == id);
        // Of a copy that the source was itself filled from, only the end of its upload is known.
        recorded.map_or(Timestamp::from_micros(id.number), |copy| timestamp(&copy.time))
    };
    claims.filter_map(|(_, claim)| CopyId::source_of(&claim.object())).map(taken_at).min()
}
