//! How far each destination has got in one log. A position that is lost or old only repeats events.

use serde::{Deserialize, Serialize};
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::destinations::Destination;

use crate::event::Source;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Position {
    /// The sequence number up to which nothing is owed. `None` until the log has been read up to `since`.
    pub after: Option<u64>,
    /// Delivery starts at the first event from this time on.
    pub since: Timestamp,
    /// Whether `DestinationFailing` fires, so that the next leader resolves it.
    pub is_failing: bool,
}

/// With the id and the generation of their destinations.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Positions(Vec<(String, u32, Position)>);

impl Positions {
    pub fn set(&mut self, destination: &Destination, position: Position) {
        self.0.retain(|(id, generation, _)| (id, *generation) != (&destination.id, destination.generation));
        self.0.push((destination.id.clone(), destination.generation, position));
    }

    /// Where a destination continues. A changed one takes over from its previous generation, so that a mended URL receives the backlog.
    pub fn start(&self, destination: &Destination, listed: &[Destination], source: &Source) -> Position {
        if let Some(own) = self.get(&destination.id, destination.generation) {
            return own;
        }
        let previous = destination.generation.checked_sub(1).and_then(|generation| {
            self.get(&destination.id, generation).or_else(|| {
                let previous = listed.iter().find(|other| other.id == destination.id && other.generation == generation && source.feeds(other))?;
                Some(self.start(previous, listed, source))
            })
        });
        previous.map_or(Position { since: destination.since, ..Position::default() }, |position| Position { is_failing: false, ..position })
    }

    /// Drops the positions that no listed destination can continue from.
    pub fn retain_for(&mut self, listed: &[Destination]) {
        self.0.retain(|(id, generation, _)| listed.iter().any(|other| other.id == *id && other.generation <= generation.saturating_add(1)));
    }

    fn get(&self, wanted_id: &str, wanted_generation: u32) -> Option<Position> {
        self.0.iter().find(|(id, generation, _)| id == wanted_id && *generation == wanted_generation).map(|(_, _, position)| *position)
    }
}
