//! What a cluster's archive holds, from one listing, and which pieces lead to a moment. Pure.

use std::collections::BTreeMap;

use wheelhouse_base::{Moment, Point, Revision, Span, Timestamp};

use crate::Listed;
use crate::names::{Base, Name, RunId, Segment};

#[derive(Clone, Debug, Default)]
pub struct Catalog {
    /// Oldest first: by founding, then by the time at which they end. A deposed leader's late run therefore does not count as the newest.
    pub(crate) runs: Vec<Run>,
    /// With the bucket's time of their upload.
    pub(crate) parts: Vec<(Base, usize, Timestamp)>,
}

#[derive(Clone, Debug)]
pub(crate) struct Run {
    pub id: RunId,
    /// By revision.
    pub bases: Vec<Base>,
    /// By first revision, with their size in the bucket. They may overlap.
    pub segments: Vec<(Segment, u64)>,
    /// By first time. They may overlap. See [`Name::Gap`].
    pub gaps: Vec<Segment>,
    /// See [`Name::Idle`].
    pub idle: Vec<Base>,
}

/// A base, and the segments to replay on it. The last one may reach beyond the moment.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Route {
    pub base: Base,
    pub segments: Vec<Segment>,
}

/// Whether the state at `moment` includes the change at `point`.
pub(crate) fn includes(moment: Moment, point: Point) -> bool {
    match moment {
        Moment::Latest => true,
        Moment::Time(time) => point.time <= time,
        Moment::Revision(revision) => point.revision <= revision,
    }
}

impl Catalog {
    pub(crate) fn of_listing(folder: &str, listed: &[Listed]) -> Self {
        let name = |name: &str| Name::parse(name.strip_prefix(folder)?.strip_prefix('/')?);
        Self::new(listed.iter().filter_map(|object| Some((name(&object.name)?, object.bytes, object.written))))
    }

    /// From each object's name, size and time of upload.
    pub(crate) fn new(objects: impl IntoIterator<Item = (Name, u64, Timestamp)>) -> Self {
        let (mut runs, mut parts) = (BTreeMap::new(), Vec::new());
        let empty = |id| Run { id, bases: Vec::new(), segments: Vec::new(), gaps: Vec::new(), idle: Vec::new() };
        for (name, bytes, written) in objects {
            match name {
                Name::Index(base) => runs.entry(base.run).or_insert(empty(base.run)).bases.push(base),
                Name::Segment(segment) => runs.entry(segment.run).or_insert(empty(segment.run)).segments.push((segment, bytes)),
                Name::Gap(gap) => runs.entry(gap.run).or_insert(empty(gap.run)).gaps.push(gap),
                Name::Idle(idle) => runs.entry(idle.run).or_insert(empty(idle.run)).idle.push(idle),
                Name::Part(base, number) => parts.push((base, number, written)),
            }
        }
        let mut runs: Vec<Run> = runs.into_values().collect();
        for run in &mut runs {
            run.bases.sort_by_key(|base| base.at.revision);
            run.gaps.sort_by_key(|gap| gap.first.time);
            run.segments.sort_by_key(|(segment, _)| (segment.first.revision, std::cmp::Reverse(segment.last.revision)));
        }
        runs.sort_by_cached_key(|run| (run.id.founded, run.end().time, run.end().revision));
        Self { runs, parts }
    }

    /// The periods that can be restored, oldest first.
    pub fn spans(&self) -> Vec<Span> {
        self.runs.iter().flat_map(Run::periods).collect()
    }

    /// The last archived change. A run that has no base yet does not count.
    pub fn end(&self) -> Option<Point> {
        self.runs.iter().rfind(|run| !run.bases.is_empty()).map(Run::end)
    }

    /// The revision at which the newest group was founded, or 0.
    pub fn founding(&self) -> Revision {
        self.runs.last().map_or(0, |run| run.id.founded)
    }

    pub fn reaches(&self, revision: Revision) -> bool {
        self.route(Moment::Revision(revision)).is_some()
    }

    /// Replaces a moment at or after the end with the end's revision, so that a damaged last piece is an error and not an older state.
    pub(crate) fn pin(&self, moment: Moment) -> Moment {
        match (moment, self.end()) {
            (Moment::Latest | Moment::Time(_), Some(end)) if includes(moment, end) => Moment::Revision(end.revision),
            _ => moment,
        }
    }

    /// `moment` is [pinned](Self::pin).
    pub(crate) fn route(&self, moment: Moment) -> Option<Route> {
        self.runs.iter().rev().find_map(|run| run.route(moment))
    }

    /// Forgets the pieces that turned out to be damaged.
    pub(crate) fn without(mut self, damaged: &[Name]) -> Self {
        for run in &mut self.runs {
            run.bases.retain(|base| !damaged.iter().any(|name| matches!(name, Name::Index(other) | Name::Part(other, _) if other == base)));
            run.segments.retain(|(segment, _)| !damaged.contains(&Name::Segment(*segment)));
        }
        self
    }
}

impl Run {
    pub(crate) fn end(&self) -> Point {
        let ends = self.bases.iter().map(|base| base.at).chain(self.segments.iter().map(|(segment, _)| segment.last));
        ends.max_by_key(|point| (point.revision, point.time)).unwrap_or_default()
    }

    /// The fewest segments that continue `revision` without a hole.
    pub(crate) fn chain(&self, mut revision: Revision) -> Vec<(Segment, u64)> {
        let (mut chain, mut rest) = (Vec::new(), self.segments.iter().peekable());
        loop {
            let candidates = std::iter::from_fn(|| rest.next_if(|(segment, _)| segment.first.revision <= revision + 1));
            match candidates.max_by_key(|(segment, _)| segment.last.revision) {
                Some(best) if best.0.last.revision > revision => {
                    revision = best.0.last.revision;
                    chain.push(*best);
                }
                _ => return chain,
            }
        }
    }

    /// The last time at which the state at `end` is known to have been the cluster's.
    pub(crate) fn lasts_until(&self, end: Point) -> Timestamp {
        self.idle.iter().filter(|idle| idle.at.revision == end.revision).map(|idle| idle.at.time).fold(end.time, Timestamp::max)
    }

    /// The spans with their idle time, cut at the gaps. A gap hides only times: its revisions belong to the period after it, or else to the last one.
    ///
    /// A gap may reach beyond its span, because its segment never arrived, or another leader uploaded the same revisions with earlier times.
    fn periods(&self) -> Vec<Span> {
        let mut periods = Vec::new();
        for span in self.spans() {
            let earlier_periods = periods.len();
            let (mut from, to) = (span.from, Point { time: self.lasts_until(span.to), ..span.to });
            for gap in self.gaps.iter().filter(|gap| gap.last.time > span.from.time && gap.first.time < to.time) {
                if gap.first.time >= from.time {
                    periods.push(Span { from, to: Point { revision: gap.first.revision.clamp(from.revision, to.revision), ..gap.first } });
                    from.revision = (gap.first.revision + 1).clamp(from.revision, to.revision);
                }
                from.time = from.time.max(gap.last.time);
            }
            match periods[earlier_periods..].last_mut() {
                _ if from.time <= to.time => periods.push(Span { from, to }),
                Some(last) => last.to.revision = to.revision,
                None => periods.push(Span { from: span.from, to: Point { time: span.from.time, ..to } }),
            }
        }
        periods
    }

    /// The revisions that can be replayed. One pass over both lists: a tenant decides how many objects its own bucket has.
    pub(crate) fn spans(&self) -> Vec<Span> {
        let (mut spans, mut segments) = (Vec::<Span>::new(), self.segments.iter().map(|(segment, _)| segment).peekable());
        for base in &self.bases {
            if spans.last().is_some_and(|span| span.to.revision >= base.at.revision) {
                continue;
            }
            let mut to = base.at;
            while let Some(segment) = segments.next_if(|segment| segment.first.revision <= to.revision + 1) {
                if segment.last.revision > to.revision {
                    to = segment.last;
                }
            }
            spans.push(Span { from: base.at, to });
        }
        spans
    }

    fn route(&self, moment: Moment) -> Option<Route> {
        let base = *self.bases.iter().rfind(|base| includes(moment, base.at))?;
        let chain = self.chain(base.at.revision);
        let end = chain.last().map_or(base.at, |(segment, _)| segment.last);
        let is_reached = match moment {
            Moment::Latest => true,
            // A base is a leader's state at its time, whatever a gap says about the segments.
            Moment::Time(time) if time == base.at.time => true,
            Moment::Time(time) => time <= self.lasts_until(end) && !self.gaps.iter().any(|gap| gap.first.time < time && time < gap.last.time),
            Moment::Revision(revision) => revision <= end.revision,
        };
        let is_base = moment == Moment::Revision(base.at.revision);
        let needed = chain.into_iter().map(|(segment, _)| segment).take_while(|segment| !is_base && includes(moment, segment.first));
        is_reached.then(|| Route { base, segments: needed.collect() })
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// Revision n was made on day n. `5` is a base, `6-9` a segment, `5?8` a gap, `9@12` says that revision 9 lasted until day 12, and `|` starts another run.
    pub(crate) fn catalog(text: &str) -> Catalog {
        let runs = text.split('|').zip(0..).flat_map(|(run, random)| run.split_whitespace().map(move |word| name(random, word)));
        Catalog::new(runs.map(|name| (name, 1, Timestamp::default())))
    }

    pub(crate) fn day(day: u64) -> Timestamp {
        Timestamp::from_secs(86_400 * day as i64)
    }

    pub(crate) fn name(random: u64, word: &str) -> Name {
        let run = RunId { founded: 0, random };
        let point = |text: &str| Point { revision: text.parse().unwrap(), time: day(text.parse().unwrap()) };
        if let Some((first, last)) = word.split_once('?') {
            return Name::Gap(Segment { run, first: point(first), last: point(last) });
        }
        if let Some((revision, until)) = word.split_once('@') {
            return Name::Idle(Base { run, at: Point { time: point(until).time, ..point(revision) } });
        }
        match word.split_once('-') {
            Some((first, last)) => Name::Segment(Segment { run, first: point(first), last: point(last) }),
            None => Name::Index(Base { run, at: point(word) }),
        }
    }

    fn route(text: &str, moment: Moment) -> String {
        let catalog = catalog(text);
        let Some(route) = catalog.route(catalog.pin(moment)) else { return "none".into() };
        let segments = route.segments.iter().map(|segment| format!(" {}-{}", segment.first.revision, segment.last.revision));
        format!("{}{}", route.base.at.revision, segments.collect::<String>())
    }

    #[test]
    fn route_takes_the_newest_base_and_the_fewest_segments() {
        let archive = "1 2-3 2-5 4-8 6-7 7 9-9";
        assert_eq!(route(archive, Moment::Revision(6)), "1 2-5 4-8");
        assert_eq!(route(archive, Moment::Revision(7)), "7");
        assert_eq!(route(archive, Moment::Time(day(8))), "7 4-8");
        assert_eq!(route(archive, Moment::Time(day(100))), "7 4-8 9-9");
        assert_eq!(route(archive, Moment::Time(day(0))), "none");
        assert_eq!(route(archive, Moment::Revision(10)), "none");
    }

    #[test]
    fn hole_ends_a_span_and_the_next_base_starts_one() {
        let spans = |text| catalog(text).spans().iter().map(|span| (span.from.revision, span.to.revision)).collect::<Vec<_>>();
        assert_eq!(spans("1 2-3 6-7 7 8-9 | 20 21-22"), [(1, 3), (7, 9), (20, 22)]);
        assert_eq!(route("1 2-3 6-7 7 8-9", Moment::Time(day(4))), "none");
        assert_eq!(route("1 2-3 6-7", Moment::Latest), "none", "an older state must not pass for the latest");
    }

    #[test]
    fn gap_hides_its_times_and_keeps_its_revisions() {
        let archive = "1 2-9 3?5 3?6";
        let days = |point: Point| (point.revision, point.time.as_secs() / 86_400);
        let spans: Vec<_> = catalog(archive).spans().iter().map(|span| [days(span.from), days(span.to)]).collect();
        assert_eq!(spans, [[(1, 1), (3, 3)], [(4, 6), (9, 9)]]);
        assert_eq!([3, 4, 5, 6].map(|today| route(archive, Moment::Time(day(today)))), ["1 2-9", "none", "none", "1 2-9"]);
        assert_eq!(route(archive, Moment::Revision(4)), "1 2-9");
    }

    #[test]
    fn gap_beyond_the_last_segment_hides_no_revision_and_adds_none() {
        let days = |point: Point| (point.revision, point.time.as_secs() / 86_400);
        let periods = |text| catalog(text).spans().iter().map(|span| [days(span.from), days(span.to)]).collect::<Vec<_>>();
        assert_eq!(periods("1 2-5 3?8"), [[(1, 1), (5, 3)]]);
        assert_eq!(periods("1 2-5 5?8"), [[(1, 1), (5, 5)]]);
        assert_eq!(periods("1 2-5 5@12 7?9"), [[(1, 1), (5, 7)], [(5, 9), (5, 12)]]);
        assert_eq!(periods("4 5-6 3?8 | 20"), [[(4, 4), (6, 4)], [(20, 20), (20, 20)]]);
        assert_eq!([4, 5].map(|today| route("4 5-6 3?8 | 20", Moment::Time(day(today)))), ["4", "none"]);
    }

    #[test]
    fn idle_time_extends_only_the_state_that_it_names() {
        assert_eq!([12, 13].map(|today| route("1 2-9 9@12 | 20", Moment::Time(day(today)))), ["1 2-9", "none"]);
        assert_eq!(route("1 2-8 9@12 | 20", Moment::Time(day(10))), "none");
    }

    #[test]
    fn latest_is_in_the_run_that_ends_last_and_has_a_base() {
        assert_eq!(route("1 2-9 | 5 | 20-21", Moment::Latest), "1 2-9");
    }
}
