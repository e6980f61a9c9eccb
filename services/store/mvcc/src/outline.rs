//! What is known of a state while its records and history are not in memory.

use std::sync::Arc;

use imbl::OrdMap;
use wheelhouse_base::Revision;

use crate::lease::Lease;
use crate::memory::MemoryUse;
use crate::snapshot::Snapshot;

/// A state's revisions, size and leases: enough to report on it and to tell when maintenance is due. The methods match [`Snapshot`]'s.
#[derive(Clone, Debug)]
pub struct Outline {
    revision: Revision,
    compacted: Revision,
    memory: MemoryUse,
    leases: OrdMap<i64, Arc<Lease>>,
}

impl Snapshot {
    pub fn outline(&self) -> Outline {
        Outline { revision: self.revision, compacted: self.compacted, memory: self.memory, leases: self.leases.clone() }
    }
}

impl Outline {
    pub fn revision(&self) -> Revision {
        self.revision
    }

    pub fn compacted(&self) -> Revision {
        self.compacted
    }

    pub fn memory(&self) -> MemoryUse {
        self.memory
    }

    pub fn lease(&self, id: i64) -> Option<&Arc<Lease>> {
        self.leases.get(&id)
    }

    pub fn leases(&self) -> impl Iterator<Item = (i64, &Arc<Lease>)> {
        self.leases.iter().map(|(id, lease)| (*id, lease))
    }
}
