//! The few words that every part of Wheelhouse shares: identifiers, revisions and the clock.
//!
//! Nothing here decides anything. A type lives in this crate only when two crates that do not depend on each other must agree on it.

mod as_text;
mod backoff;
pub mod cidr;
mod clock;
mod compressed;
pub mod document;
pub mod fnv;
mod ids;
pub mod limits;
mod moment;
pub mod phrases;
pub mod release;
pub mod routes;
pub mod text;
pub mod tunnel;

pub use backoff::Backoff;
pub use clock::{Clock, ManualClock, SystemClock, Timestamp};
pub use compressed::Compressed;
pub use ids::{ClusterId, HostName, InvalidId, ReplicaId, Revision, Term};
pub use moment::{InvalidMoment, Moment, Point, Span, rfc3339};
