//! What a listing says about a log: which objects to read, to merge and to delete. Pure.

use std::cmp::Reverse;
use std::time::Duration;

use wheelhouse_archive::{Listed, shortened};
use wheelhouse_base::Timestamp;

use crate::block::Times;
use crate::segment::{Name, Object, Place};

const KEPT_FOR: Duration = Duration::from_secs(30 * 86_400);

/// The byte limit never cuts newer events, so that a flood cannot push out the evidence before it.
const NEVER_CUT_WITHIN: Duration = Duration::from_secs(86_400);

/// Merged segments stay for longer than a listing may lag, or a reader may cache it.
pub(crate) const MERGED_STAY_FOR: Duration = Duration::from_secs(30 * 60);

/// A reader downloads whole objects.
const MERGED_BYTES: u64 = 8 << 20;

/// A merged object expires as a whole, so it must not span much time.
const MERGED_SPAN: Duration = Duration::from_secs(86_400);

#[derive(Clone, Copy, Debug)]
pub(crate) struct Piece {
    pub object: Object,
    pub bytes: u64,
    /// By the bucket's clock. `None` for a segment that was not listed, and may not exist.
    pub written: Option<Timestamp>,
    /// The sequence after its last event, and its times. For a segment, they are only in its body and its successor's name.
    pub extent: Option<(u64, Times)>,
}

pub(crate) struct Catalog {
    /// What readers read, in order.
    pub pieces: Vec<Piece>,
    /// What a merged object replaces, with the time when that was written.
    replaced: Vec<(Object, Option<Timestamp>)>,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Expiry {
    /// Oldest first.
    pub expired: Vec<Object>,
    pub bytes: u64,
}

impl Piece {
    pub(crate) fn unlisted(name: Name) -> Self {
        Self { object: Object::Segment(name), bytes: 0, written: None, extent: None }
    }

    pub(crate) fn first(&self) -> u64 {
        self.object.place().sequence
    }

    pub(crate) fn stored(&self) -> Timestamp {
        if let Object::Merged(merged) = self.object { merged.stored } else { self.written.unwrap_or_default() }
    }

    fn merged_until(&self) -> Option<Place> {
        if let Object::Merged(merged) = self.object { Some(merged.to) } else { None }
    }
}

impl Catalog {
    pub(crate) fn of_listing(folder: &str, listing: &[Listed]) -> Self {
        let piece = |listed: &Listed| {
            let object = Object::parse(listed.name.strip_prefix(folder)?.strip_prefix('/')?)?;
            let extent = if let Object::Merged(merged) = object { Some((merged.to.sequence, merged.times)) } else { None };
            Some(Piece { object, bytes: listed.bytes, written: Some(listed.written), extent })
        };
        let mut listed: Vec<Piece> = listing.iter().filter_map(piece).collect();
        listed.sort_by_key(|piece| (piece.object.place(), Reverse(piece.merged_until())));
        let (mut pieces, mut replaced) = (Vec::<Piece>::new(), Vec::new());
        for piece in listed {
            let place = piece.object.place();
            if let Some(last) = pieces.last_mut() {
                if last.merged_until().is_some_and(|until| piece.merged_until().map_or(place < until, |own| own <= until)) {
                    replaced.push((piece.object, last.written));
                    continue;
                }
                if let (Object::Segment(before), Object::Segment(name)) = (last.object, piece.object)
                    && place.number.checked_sub(1) == Some(before.place.number)
                {
                    last.extent = Some((place.sequence, name.previous));
                }
            }
            pieces.push(piece);
        }
        Self { pieces, replaced }
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.pieces.iter().map(|piece| piece.bytes).sum()
    }

    /// Series of consecutive segments. The newest is in none, because nothing names its end: the next leader starts from it.
    pub(crate) fn merge_groups(&self) -> Vec<&[Piece]> {
        let is_closed = |piece: &Piece| matches!(piece.object, Object::Segment(_)) && piece.extent.is_some();
        let (mut groups, mut rest) = (Vec::new(), &self.pieces[..]);
        while let Some(start) = rest.first() {
            let mut bytes = 0;
            let fits = |piece: &&Piece| {
                bytes += piece.bytes;
                is_closed(piece) && bytes <= MERGED_BYTES && piece.stored().since(start.stored()) <= shortened(MERGED_SPAN)
            };
            let (group, after) = rest.split_at(rest.iter().take_while(fits).count().max(1));
            groups.extend((group.len() > 1).then_some(group));
            rest = after;
        }
        groups
    }

    /// The newest segment stays however old it is, so that sequences continue.
    pub(crate) fn expire(&self, max_bytes: u64, now: Timestamp) -> Expiry {
        let replaced = self.replaced.iter().filter(|(_, since)| since.unwrap_or_default().plus(shortened(MERGED_STAY_FOR)) <= now);
        let mut expired: Vec<Object> = replaced.map(|(object, _)| *object).collect();
        let mut bytes = self.bytes();
        for (piece, _) in self.deadlines(max_bytes).take_while(|(_, due)| *due <= now) {
            expired.push(piece.object);
            bytes -= piece.bytes;
        }
        Expiry { expired, bytes }
    }

    /// When [`Self::expire`] will find more than it does now, unless the log grows.
    pub(crate) fn next_expiry(&self, max_bytes: u64, now: Timestamp) -> Option<Timestamp> {
        let replaced = self.replaced.iter().map(|(_, since)| since.unwrap_or_default().plus(shortened(MERGED_STAY_FOR))).filter(|due| *due > now);
        replaced.chain(self.deadlines(max_bytes).map(|(_, due)| due).find(|due| *due > now)).min()
    }

    /// When each piece expires, once those before it have.
    fn deadlines(&self, max_bytes: u64) -> impl Iterator<Item = (&Piece, Timestamp)> {
        let mut bytes = self.bytes();
        self.pieces[..self.pieces.len().saturating_sub(1)].iter().map(move |piece| {
            let kept = piece.stored().plus(if bytes > max_bytes { NEVER_CUT_WITHIN } else { shortened(KEPT_FOR) });
            bytes -= piece.bytes;
            // A merged object must not go before the segments that it replaces.
            (piece, piece.merged_until().and(piece.written).map_or(kept, |written| kept.max(written.plus(shortened(MERGED_STAY_FOR)))))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::segment::Merged;

    const HOUR: i64 = 3600;
    const DAY: i64 = 24 * HOUR;

    fn place(number: u64) -> Place {
        Place { sequence: 1 + 10 * number, number }
    }

    fn segment(number: u64) -> Object {
        Object::Segment(Name { place: place(number), previous: Times::ALL })
    }

    fn merged(from: u64, to: u64) -> Object {
        Object::Merged(Merged { from: place(from), to: place(to), times: Times::ALL, stored: Timestamp::from_secs(0) })
    }

    /// Each object has 3 MiB.
    fn catalog(objects: &[(Object, i64)]) -> Catalog {
        let listed = |(object, at): &(Object, i64)| Listed { name: format!("log/{object}"), bytes: 3 << 20, written: Timestamp::from_secs(*at) };
        Catalog::of_listing("log", &objects.iter().rev().map(listed).collect::<Vec<_>>())
    }

    #[test]
    fn byte_limit_spares_the_last_day_and_age_spares_the_newest_segment() {
        let catalog = catalog(&[(segment(0), 0), (segment(1), DAY), (segment(2), 2 * DAY), (segment(3), 2 * DAY)]);
        let expired = |max_bytes, now| catalog.expire(max_bytes, Timestamp::from_secs(now)).expired.len();
        assert_eq!([expired(0, DAY - 1), expired(0, 2 * DAY + HOUR), expired(9 << 20, 9 * DAY)], [0, 2, 1]);
        assert_eq!([expired(u64::MAX, 30 * DAY - 1), expired(u64::MAX, 30 * DAY), expired(0, 99 * DAY)], [0, 1, 3]);
        let expiry = catalog.expire(u64::MAX, Timestamp::from_secs(30 * DAY));
        assert_eq!(expiry, Expiry { expired: vec![segment(0)], bytes: 9 << 20 });
    }

    #[test]
    fn merged_object_hides_what_it_replaces_which_is_deleted_later() {
        let catalog = catalog(&[(segment(0), 0), (merged(0, 2), HOUR), (merged(0, 3), HOUR), (segment(2), 0), (segment(3), 0)]);
        assert_eq!(catalog.pieces.iter().map(|piece| piece.object).collect::<Vec<_>>(), [merged(0, 3), segment(3)]);
        let expired = |now| catalog.expire(u64::MAX, Timestamp::from_secs(now)).expired;
        assert_eq!((expired(HOUR + 60), expired(2 * HOUR)), (vec![], vec![merged(0, 2), segment(0), segment(2)]));
    }

    #[test]
    fn merge_stops_at_its_size_at_an_unlisted_segment_and_before_the_newest() {
        let catalog = catalog(&[0, 1, 2, 3, 5, 6, 7].map(|number| (segment(number), 0)));
        let numbers = |group: &[Piece]| group.iter().map(|piece| piece.object.place().number).collect::<Vec<_>>();
        assert_eq!(catalog.merge_groups().into_iter().map(numbers).collect::<Vec<_>>(), [[0, 1], [5, 6]]);
    }
}
