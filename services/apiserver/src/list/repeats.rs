//! Notices lists that clients ask for again and again. Only those are worth [caching](super::runs).

use std::collections::HashMap;
use std::hash::{BuildHasher, Hash, RandomState};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// A list counts as repeated within this time, which is the longest that the cache keeps an unused entry.
const REPEAT_WITHIN: Duration = Duration::from_secs(60);

/// Size at which the table starts over. It then takes 33 KB.
const MAX_LISTS: usize = 896;

/// The large lists that one replica has answered lately, by hash. A collision only caches a list too early.
#[derive(Default)]
pub struct Repeats {
    lists: Mutex<HashMap<u64, Listed>>,
    hasher: RandomState,
}

struct Listed {
    at: Instant,
    was_repeated: bool,
}

impl Repeats {
    /// Notes a list, and returns whether it repeats a recent one. A later page counts as its first page did.
    pub fn note(&self, list: impl Hash, is_later_page: bool) -> bool {
        let (id, now) = (self.hasher.hash_one(list), Instant::now());
        let mut lists = self.lists.lock();
        let recent = lists.get(&id).filter(|listed| now.saturating_duration_since(listed.at) <= REPEAT_WITHIN);
        let was_repeated = recent.is_some_and(|listed| listed.was_repeated || !is_later_page);
        if lists.len() >= MAX_LISTS {
            lists.clear();
        }
        lists.insert(id, Listed { at: now, was_repeated });
        was_repeated
    }

    pub fn clear(&self) {
        *self.lists.lock() = HashMap::new();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_a_recent_first_page_makes_a_list_repeated() {
        let repeats = Repeats::default();
        let pages = |list| [false, true, true].map(|is_later_page| repeats.note(list, is_later_page));
        assert_eq!([pages("a"), pages("b"), pages("a")], [[false; 3], [false; 3], [true; 3]]);
        tokio::time::advance(2 * REPEAT_WITHIN).await;
        assert_eq!(pages("a"), [false; 3]);
    }

    #[test]
    fn the_table_is_bounded() {
        let repeats = Repeats::default();
        (0..3 * MAX_LISTS).for_each(|list| assert!(!repeats.note(list, false)));
        assert!(repeats.lists.lock().len() <= MAX_LISTS);
    }
}
