//! Which objects no restore needs any more. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use wheelhouse_base::Timestamp;

use crate::Catalog;
use crate::names::{Base, Name};

const DAY: Duration = Duration::from_secs(86_400);

/// How long backups are kept. A cluster's latest state is kept however old it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retention {
    /// Days of which every moment can be restored.
    pub days: u32,
    /// Days of which one state each is kept.
    pub daily_days: u32,
}

impl Default for Retention {
    fn default() -> Self {
        Self { days: 7, daily_days: 30 }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Expiry {
    /// Indexes come before parts, so that an interrupted deletion leaves no base with holes.
    pub expired: Vec<Name>,
    /// The bases that take over from the expired objects. They must be read back first.
    pub anchors: Vec<Base>,
}

impl Retention {
    /// Everything gets one more day than promised, so that a restore or an upload that is under way loses nothing.
    pub(crate) fn expire(self, catalog: &Catalog, now: Timestamp) -> Expiry {
        let is_older = |time: Timestamp, days: u32| now.since(time) > crate::shortened(DAY * days.saturating_add(1));
        let newest = catalog.runs.iter().rfind(|run| !run.bases.is_empty()).map(|run| run.id);
        let (mut expiry, mut old_bases) = (Expiry::default(), Vec::<Base>::new());
        for run in &catalog.runs {
            let is_over = is_older(run.lasts_until(run.end()), self.days) && Some(run.id) != newest;
            let anchor = run.bases.iter().rfind(|base| is_older(base.at.time, self.days)).filter(|_| !is_over);
            let needed_after = if is_over { u64::MAX } else { anchor.map_or(0, |base| base.at.revision) };
            old_bases.extend(run.bases.iter().filter(|base| base.at.revision < needed_after));
            let segments = run.segments.iter().filter(|(segment, _)| segment.last.revision <= needed_after);
            expiry.expired.extend(segments.map(|(segment, _)| Name::Segment(*segment)));
            expiry.expired.extend(run.gaps.iter().filter(|gap| gap.last.revision <= needed_after).copied().map(Name::Gap));
            expiry.expired.extend(run.idle.iter().filter(|_| is_over).copied().map(Name::Idle));
            expiry.anchors.extend(anchor.or(run.bases.first().filter(|_| Some(run.id) == newest)));
        }
        let day = |base: &Base| base.at.time.as_secs().div_euclid(86_400);
        let last_of_day: BTreeMap<i64, Base> = old_bases.iter().map(|base| (day(base), *base)).collect();
        old_bases.retain(|base| is_older(base.at.time, self.daily_days) || last_of_day[&day(base)] != *base);
        expiry.expired.extend(old_bases.iter().copied().map(Name::Index));

        // Parts without an index are left from an upload or a deletion that was interrupted.
        let expired: BTreeSet<_> = old_bases.iter().map(Base::key).collect();
        let indexed: BTreeSet<_> = catalog.runs.iter().flat_map(|run| &run.bases).map(Base::key).collect();
        // An upload over a slow link can take days, so all its parts stay while one of them is recent.
        let recent: BTreeSet<_> = catalog.parts.iter().filter(|(.., written)| !is_older(*written, 0)).map(|(base, ..)| base.key()).collect();
        let is_expired = |key| expired.contains(&key) || (!indexed.contains(&key) && !recent.contains(&key));
        let parts = catalog.parts.iter().filter(|(base, ..)| is_expired(base.key()));
        expiry.expired.extend(parts.map(|(base, number, _)| Name::Part(*base, *number)));
        expiry
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalog::tests::{catalog, day};

    fn expired(text: &str, today: u64) -> String {
        let word = |name: &Name| match name {
            Name::Segment(segment) | Name::Gap(segment) => format!("{}-{}", segment.first.revision, segment.last.revision),
            Name::Index(base) | Name::Part(base, _) | Name::Idle(base) => base.at.revision.to_string(),
        };
        Retention::default().expire(&catalog(text), day(today)).expired.iter().map(word).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn log_is_kept_from_the_last_base_before_the_window() {
        let archive = "1 2-20 20 21-40 40 41-45 45 46-50";
        assert_eq!(expired(archive, 9), "");
        assert_eq!(expired(archive, 50), "2-20 21-40 1");
        assert_eq!(expired(archive, 55), "2-20 21-40 41-45 1 20");
    }

    #[test]
    fn run_is_kept_while_its_idle_time_is_within_the_window() {
        assert_eq!(expired("1 2-5 2?4 5@40 | 41", 45), "");
        assert_eq!(expired("1 2-5 2?4 5@40 | 41", 50), "2-5 2-4 5 1");
    }

    #[test]
    fn parts_without_an_index_stay_until_their_upload_has_stopped_for_a_day() {
        let base = catalog("1").runs[0].bases[0];
        let uploading = Catalog::new([(Name::Part(base, 0), 1, day(1)), (Name::Part(base, 1), 1, day(5))]);
        assert_eq!([5, 7].map(|today| Retention::default().expire(&uploading, day(today)).expired.len()), [0, 2]);
    }

    #[test]
    fn latest_state_never_expires() {
        assert_eq!(expired("1 2-5", 9_999), "");
        assert_eq!(expired("1 2-5 | 8 9-10 | 12-13", 9_999), "2-5 12-13 1");
    }
}
