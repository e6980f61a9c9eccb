//! A bounded list of the tokens that are used up. Pure.
//!
//! An entry stays until its token has expired. A full list drops the oldest entry of the API key that has the most, and from then on refuses all
//! tokens of that key that are as old. So a token never works twice, and a busy key only outdates its own pages.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use wheelhouse_base::Timestamp;

use crate::console::session::LIFE;

/// Each change writes the whole list, which then has about 25 KiB.
const MAX_ENTRIES: usize = 128;
/// Beyond this many keys with a floor, the lowest floor applies to all keys.
const MAX_FLOORS: usize = 128;
/// Of all sealed results together: two of the largest reports.
const MAX_RESULT_BYTES: usize = 256 << 10;
/// Another process may still accept a token that has expired by this one's clock.
const CLOCK_SKEW: Duration = Duration::from_secs(300);

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Used {
    entries: Vec<Entry>,
    /// By key: its tokens that were issued up to then are refused.
    floors: BTreeMap<String, Timestamp>,
    /// The same for all keys.
    floor: Option<Timestamp>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Entry {
    /// A digest of the token.
    pub id: String,
    /// The id of the API key whose session had the token.
    pub key: String,
    pub issued: Timestamp,
    pub used: Timestamp,
    /// A digest of the request.
    pub request: String,
    /// `None` while the request runs, and if its process has died.
    pub ending: Option<Ending>,
    pub result: Option<Kept>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Ending {
    Redirect(String),
    /// The request may have taken effect.
    Failure,
}

/// What the page after a form shows.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Kept {
    pub sealed: String,
    pub is_secret: bool,
    pub until: Timestamp,
}

impl Used {
    pub fn find(&self, id: &str) -> Option<&Entry> {
        self.entries.iter().find(|entry| entry.id == id)
    }

    /// Whether the list may have dropped a token that this key got at that time.
    pub fn has_forgotten(&self, key: &str, issued: Timestamp) -> bool {
        Some(issued) <= self.floors.get(key).copied().max(self.floor)
    }

    pub fn add(&mut self, entry: Entry) {
        if self.entries.len() >= MAX_ENTRIES {
            self.make_room();
        }
        self.entries.push(entry);
    }

    /// Makes a token usable again.
    pub fn release(&mut self, id: &str) {
        self.entries.retain(|entry| entry.id != id);
    }

    /// Older reports make room for the result, and then older secrets.
    pub fn end(&mut self, id: &str, ending: Ending, result: Option<Kept>) {
        if let Some(entry) = self.entries.iter_mut().find(|entry| entry.id == id) {
            entry.ending = Some(ending);
            entry.result = result;
        }
        let mut results: Vec<&mut Option<Kept>> = self.entries.iter_mut().map(|entry| &mut entry.result).collect();
        results.sort_by_key(|result| result.as_ref().map(|kept| (kept.is_secret, kept.until)));
        let mut bytes = 0;
        for result in results.into_iter().rev() {
            bytes += result.as_ref().map_or(0, |kept| kept.sealed.len());
            result.take_if(|_| bytes > MAX_RESULT_BYTES);
        }
    }

    pub fn drop_result(&mut self, id: &str) {
        self.entries.iter_mut().filter(|entry| entry.id == id).for_each(|entry| entry.result = None);
    }

    pub fn drop_expired(&mut self, now: Timestamp) {
        let counts = |issued: Timestamp| now < issued.plus(LIFE + CLOCK_SKEW);
        self.entries.retain(|entry| counts(entry.issued));
        self.floors.retain(|_, floor| counts(*floor));
        self.floor = self.floor.filter(|floor| counts(*floor));
        for entry in &mut self.entries {
            entry.result.take_if(|kept| kept.until <= now);
        }
    }

    fn make_room(&mut self) {
        let count = |key: &str| self.entries.iter().filter(|entry| entry.key == key).count();
        let oldest = self.entries.iter().enumerate().min_by_key(|(_, entry)| (std::cmp::Reverse(count(&entry.key)), entry.issued));
        let Some((index, _)) = oldest else { return };
        let Entry { key, issued, .. } = self.entries.remove(index);
        let floor = self.floors.entry(key).or_insert(issued);
        *floor = issued.max(*floor);
        if self.floors.len() > MAX_FLOORS {
            let lowest = self.floors.values().min().copied();
            self.floors.retain(|_, floor| Some(*floor) > lowest);
            self.floor = self.floor.max(lowest);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: usize) -> Timestamp {
        Timestamp::from_secs(second as i64)
    }

    fn entry(key: &str, second: usize) -> Entry {
        Entry { id: format!("{key}-{second}"), key: key.to_owned(), issued: at(second), ..Entry::default() }
    }

    fn is_refused(used: &Used, entry: &Entry) -> bool {
        used.find(&entry.id).is_some() || used.has_forgotten(&entry.key, entry.issued)
    }

    #[test]
    fn a_full_list_stays_bounded_and_refuses_every_used_token() {
        for keys in [1, 7, 1000] {
            // The pages are not submitted in the order in which they were opened.
            let all: Vec<Entry> = (0..1000).map(|n| entry(&format!("k{}", n % keys), n + n % 5 * 40)).collect();
            let mut used = Used::default();
            all.iter().for_each(|entry| used.add(entry.clone()));
            assert!(used.entries.len() == MAX_ENTRIES && used.floors.len() <= MAX_FLOORS, "{keys} keys");
            assert!(all.iter().all(|entry| is_refused(&used, entry)) && !is_refused(&used, &entry("k0", 2000)), "{keys} keys");
        }
    }

    #[test]
    fn a_busy_key_outdates_only_its_own_pages() {
        let mut used = Used::default();
        used.add(entry("owner", 5));
        (10..500).for_each(|second| used.add(entry("viewer", second)));
        assert!(used.find("owner-5").is_some());
        assert_eq!(["owner", "viewer"].map(|key| used.has_forgotten(key, at(1))), [false, true]);
    }

    #[test]
    fn entries_and_floors_outlive_their_tokens_and_then_go() {
        let mut used = Used::default();
        (0..=MAX_ENTRIES).for_each(|second| used.add(entry("k", second)));
        used.drop_expired(at(0).plus(LIFE));
        assert!(is_refused(&used, &entry("k", 0)) && is_refused(&used, &entry("k", 1)));
        used.drop_expired(at(MAX_ENTRIES).plus(LIFE + CLOCK_SKEW));
        assert_eq!(used, Used::default());
    }

    #[test]
    fn old_reports_make_room_before_secrets_and_all_results_expire() {
        let mut used = Used::default();
        for second in 0..3 {
            let kept = Kept { sealed: "x".repeat(MAX_RESULT_BYTES / 2), is_secret: second == 0, until: at(100 + second) };
            used.add(entry("k", second));
            used.end(&format!("k-{second}"), Ending::Redirect("/".into()), Some(kept));
        }
        let results = |used: &Used| used.entries.iter().map(|entry| entry.result.is_some()).collect::<Vec<_>>();
        assert_eq!(results(&used), [true, false, true]);
        used.drop_expired(at(100));
        assert_eq!(results(&used), [false, false, true]);
    }
}
