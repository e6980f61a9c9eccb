//! Prometheus metrics, as text. Small on purpose: counters, gauges and histograms with a bounded number of series.
//!
//! A series that has a `cluster` label belongs to that cluster and goes with it ([`Metrics::drop_cluster`]). A family takes at most
//! [`MAX_SERIES`] series; beyond that the numbers still count, into one series that is not exported, and `wheelhouse_metrics_dropped_series` says so.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::fmt::{Display, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

/// Series of one family. Two thousand clusters with ten series each fit.
pub const MAX_SERIES: usize = 20_000;

/// The label by which series belong to clusters.
const CLUSTER: &str = "cluster";

/// What is kept of a cluster's own labels in the text of its host: a few values each, whatever the cluster's users do.
const KEPT: [&str; 9] = ["verb", "code", "request_kind", "priority_level", "reason", "execute", "result", "queue", "account"];

/// Every metric of a process. Clones share it.
#[derive(Clone, Default)]
pub struct Metrics(Arc<Mutex<Families>>);

#[derive(Default)]
struct Families {
    by_name: BTreeMap<&'static str, Family>,
    dropped: u64,
    overflow: Option<(usize, Fold)>,
}

/// Takes a label and its value, and returns the value that an overflow series has instead.
pub type Fold = for<'a> fn(&'static str, &'a str) -> &'a str;

struct Family {
    help: &'static str,
    /// Sorted by labels, so that borrowed labels find a series without an allocation.
    series: Vec<(Labels, Series)>,
}

impl Family {
    fn find(&self, labels: &[(&'static str, &str)]) -> Result<usize, usize> {
        self.series.binary_search_by(|(known, _)| known.iter().map(|(k, v)| (*k, v.as_str())).cmp(labels.iter().copied()))
    }
}

#[derive(Clone)]
enum Series {
    Counter(Counter),
    Gauge(Gauge),
    Histogram(Histogram),
}

/// Only rises.
#[derive(Clone, Default)]
pub struct Counter(Arc<AtomicU64>);

impl Counter {
    pub fn add(&self, n: u64) {
        self.0.fetch_add(n, Ordering::Relaxed);
    }

    pub fn increment(&self) {
        self.add(1);
    }

    pub fn value(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

/// A number that goes up and down.
#[derive(Clone, Default)]
pub struct Gauge(Arc<AtomicU64>);

impl Gauge {
    pub fn set(&self, value: f64) {
        self.0.store(value.to_bits(), Ordering::Relaxed);
    }

    /// Adds what may be negative.
    pub fn add(&self, more: f64) {
        // The closure always answers, so the update always happens.
        let _ = self.0.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |bits| Some((f64::from_bits(bits) + more).to_bits()));
    }

    pub fn value(&self) -> f64 {
        f64::from_bits(self.0.load(Ordering::Relaxed))
    }
}

/// Counts by upper bounds.
#[derive(Clone)]
pub struct Histogram(Arc<HistogramCells>);

struct HistogramCells {
    bounds: &'static [f64],
    /// One for each bound and one for the rest.
    counts: Vec<AtomicU64>,
    /// Of the observed values, times [`sum_scale`].
    sum: AtomicU64,
}

/// A sum counts millionths, unless the values are so large that it would overflow.
fn sum_scale(bounds: &[f64]) -> f64 {
    if bounds.last().is_some_and(|bound| *bound >= 1e6) { 1.0 } else { 1e6 }
}

impl Histogram {
    fn new(bounds: &'static [f64]) -> Self {
        let counts = (0..=bounds.len()).map(|_| AtomicU64::new(0)).collect();
        Self(Arc::new(HistogramCells { bounds, counts, sum: AtomicU64::new(0) }))
    }

    /// Negative values count as zero.
    pub fn observe(&self, value: f64) {
        let at = self.0.bounds.iter().position(|bound| value <= *bound).unwrap_or(self.0.bounds.len());
        self.0.counts[at].fetch_add(1, Ordering::Relaxed);
        self.0.sum.fetch_add((value.max(0.0) * sum_scale(self.0.bounds)) as u64, Ordering::Relaxed);
    }
}

impl Metrics {
    /// Metrics whose families, once they have `limit` series, count each further label set in the series that `fold` turns it into.
    pub fn with_overflow(limit: usize, fold: Fold) -> Self {
        Self(Arc::new(Mutex::new(Families { overflow: Some((limit, fold)), ..Families::default() })))
    }

    pub fn counter(&self, name: &'static str, help: &'static str, labels: &[(&'static str, &str)]) -> Counter {
        match self.series(name, help, labels, || Series::Counter(Counter::default())) {
            Series::Counter(counter) => counter,
            _ => Counter::default(),
        }
    }

    pub fn gauge(&self, name: &'static str, help: &'static str, labels: &[(&'static str, &str)]) -> Gauge {
        match self.series(name, help, labels, || Series::Gauge(Gauge::default())) {
            Series::Gauge(gauge) => gauge,
            _ => Gauge::default(),
        }
    }

    /// `bounds` ascend.
    pub fn histogram(&self, name: &'static str, help: &'static str, bounds: &'static [f64], labels: &[(&'static str, &str)]) -> Histogram {
        match self.series(name, help, labels, || Series::Histogram(Histogram::new(bounds))) {
            Series::Histogram(histogram) => histogram,
            _ => Histogram::new(bounds),
        }
    }

    fn series(&self, name: &'static str, help: &'static str, labels: &[(&'static str, &str)], new: impl FnOnce() -> Series) -> Series {
        let mut families = self.0.lock();
        let overflow = families.overflow;
        let family = families.by_name.entry(name).or_insert_with(|| Family { help, series: Vec::new() });
        if let Ok(at) = family.find(labels) {
            return family.series[at].1.clone();
        }
        let fold = overflow.filter(|(limit, _)| family.series.len() >= *limit).map(|(_, fold)| fold);
        let labels: Vec<(&'static str, &str)> = labels.iter().map(|&(label, value)| (label, fold.map_or(value, |fold| fold(label, value)))).collect();
        let at = match family.find(&labels) {
            Ok(at) => return family.series[at].1.clone(),
            Err(at) => at,
        };
        let fresh = new();
        if family.series.len() < MAX_SERIES {
            family.series.insert(at, (labels.iter().map(|(k, v)| (*k, (*v).to_owned())).collect(), fresh.clone()));
        } else {
            families.dropped += 1;
        }
        fresh
    }

    /// Forgets every series of a cluster. Handles that are still held count on, unseen.
    pub fn drop_cluster(&self, cluster: &str) {
        for family in self.0.lock().by_name.values_mut() {
            family.series.retain(|(labels, _)| !labels.iter().any(|(k, v)| *k == CLUSTER && v == cluster));
        }
    }

    /// Forgets counters and histograms. Those whose handles are still held start again at zero.
    pub fn reset(&self) {
        for family in self.0.lock().by_name.values_mut() {
            family.series.retain(|(_, series)| match series {
                Series::Gauge(_) => true,
                Series::Counter(Counter(count)) => {
                    count.store(0, Ordering::Relaxed);
                    Arc::strong_count(count) > 1
                }
                Series::Histogram(Histogram(cells)) => {
                    cells.counts.iter().chain([&cells.sum]).for_each(|cell| cell.store(0, Ordering::Relaxed));
                    Arc::strong_count(cells) > 1
                }
            });
        }
    }

    /// The text exposition format, version 0.0.4.
    pub fn render(&self) -> String {
        self.render_with(&[])
    }

    /// The same with what clusters count for themselves, by name of the cluster. Of their labels those of [`KEPT`] stay, and series that differ
    /// in the others are added up.
    pub fn render_with(&self, clusters: &[(String, Metrics)]) -> String {
        let mut collection = Collection::default();
        collection.add(self, |_, _| true);
        for (cluster, metrics) in clusters {
            collection.add(metrics, |_, labels| {
                labels.retain(|(label, _)| KEPT.contains(label));
                labels.insert(0, (CLUSTER, cluster.clone()));
                true
            });
        }
        collection.render(&[])
    }
}

/// The names and values of one series' labels.
pub type Labels = Vec<(&'static str, String)>;

/// The values of several [`Metrics`] at one moment, on their way to one page.
#[derive(Default)]
pub struct Collection {
    /// Help and series, by name.
    families: BTreeMap<&'static str, (&'static str, BTreeMap<Labels, Value>)>,
    dropped: u64,
}

enum Value {
    Counter(u64),
    Total(f64),
    Gauge(f64),
    Histogram { bounds: &'static [f64], counts: Vec<u64>, sum: u64 },
}

impl Value {
    fn of(series: &Series) -> Self {
        match series {
            Series::Counter(counter) => Value::Counter(counter.value()),
            Series::Gauge(gauge) => Value::Gauge(gauge.value()),
            Series::Histogram(histogram) => Value::Histogram {
                bounds: histogram.0.bounds,
                counts: histogram.0.counts.iter().map(|count| count.load(Ordering::Relaxed)).collect(),
                sum: histogram.0.sum.load(Ordering::Relaxed),
            },
        }
    }

    /// Adds another of the same family.
    fn add(&mut self, other: Self) {
        match (self, other) {
            (Value::Counter(total), Value::Counter(more)) => *total += more,
            (Value::Gauge(total), Value::Gauge(more)) => *total += more,
            (Value::Histogram { counts, sum, .. }, Value::Histogram { counts: more, sum: more_sum, .. }) => {
                counts.iter_mut().zip(more).for_each(|(count, more)| *count += more);
                *sum += more_sum;
            }
            _ => {}
        }
    }

    fn kind(&self) -> &'static str {
        match self {
            Value::Counter(_) | Value::Total(_) => "counter",
            Value::Gauge(_) => "gauge",
            Value::Histogram { .. } => "histogram",
        }
    }
}

impl Collection {
    /// Adds the current values of `metrics`. `rewrite` gets each series' family and labels, may change the labels, and returns `false` to leave
    /// the series out. Series that end with the same labels are added up.
    pub fn add(&mut self, metrics: &Metrics, rewrite: impl Fn(&str, &mut Labels) -> bool) {
        let families = metrics.0.lock();
        self.dropped += families.dropped;
        for (name, family) in &families.by_name {
            let (_, series) = self.families.entry(name).or_insert_with(|| (family.help, BTreeMap::new()));
            for (labels, value) in &family.series {
                let mut labels = labels.clone();
                if !rewrite(name, &mut labels) {
                    continue;
                }
                let value = Value::of(value);
                match series.entry(labels) {
                    Entry::Occupied(mut there) => there.get_mut().add(value),
                    Entry::Vacant(place) => {
                        place.insert(value);
                    }
                }
            }
        }
    }

    /// Adds a counter without labels whose value is measured elsewhere, and need not be whole.
    pub fn total(&mut self, name: &'static str, help: &'static str, value: f64) {
        self.families.insert(name, (help, BTreeMap::from([(Labels::new(), Value::Total(value))])));
    }

    /// The text exposition format, with the labels `common` on every series.
    pub fn render(&self, common: &[(&str, &str)]) -> String {
        let mut page = Exposition::default();
        for (name, (help, series)) in &self.families {
            let Some(first) = series.values().next() else { continue };
            page.family(name, first.kind(), help);
            for (labels, value) in series {
                let labels: Vec<(&str, &str)> = labels.iter().map(|(label, value)| (*label, value.as_str())).chain(common.iter().copied()).collect();
                write_series(&mut page, name, &labels, value);
            }
        }
        if self.dropped > 0 {
            page.family("wheelhouse_metrics_dropped_series", "counter", "Series that are not exported because their family is full.");
            page.sample("wheelhouse_metrics_dropped_series", common, self.dropped, None);
        }
        page.0
    }
}

fn write_series(page: &mut Exposition, name: &str, labels: &[(&str, &str)], value: &Value) {
    match value {
        Value::Counter(count) => page.sample(name, labels, count, None),
        Value::Gauge(value) | Value::Total(value) => page.sample(name, labels, value, None),
        Value::Histogram { bounds, counts, sum } => {
            // Buckets are most of a page, so their labels are escaped once.
            let mut start = format!("{name}_bucket");
            open_labels(&mut start, labels);
            start.push(if labels.is_empty() { '{' } else { ',' });
            let mut total = 0;
            for (at, count) in counts.iter().enumerate() {
                total += count;
                let _ = match bounds.get(at) {
                    Some(bound) => writeln!(page.0, "{start}le=\"{bound}\"}} {total}"),
                    None => writeln!(page.0, "{start}le=\"+Inf\"}} {total}"),
                };
            }
            page.sample(&format!("{name}_sum"), labels, *sum as f64 / sum_scale(bounds), None);
            page.sample(&format!("{name}_count"), labels, total, None);
        }
    }
}

/// Writes `labels` without the closing brace.
fn open_labels(text: &mut String, labels: &[(&str, &str)]) {
    for (at, &(label, value)) in labels.iter().enumerate() {
        text.extend([if at == 0 { "{" } else { "," }, label, "=\""]);
        if value.contains(['\\', '"', '\n']) {
            text.push_str(&value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n"));
        } else {
            text.push_str(value);
        }
        text.push('"');
    }
}

/// Joins pages that this module wrote, so that each family appears once. The pages' series must differ in a label.
pub fn merge_pages<'a>(pages: impl IntoIterator<Item = &'a str>) -> String {
    let mut families: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for page in pages {
        // A label's value cannot hold a line break, so this splits only between families.
        for family in page.trim_end().strip_prefix("# HELP ").into_iter().flat_map(|page| page.split("\n# HELP ")) {
            let mut parts = family.splitn(3, '\n');
            let (Some(help), Some(kind), Some(samples)) = (parts.next(), parts.next(), parts.next()) else { continue };
            let name = help.split(' ').next().unwrap_or_default();
            families.entry(name).or_insert_with(|| vec!["# HELP ", help, "\n", kind, "\n"]).extend([samples, "\n"]);
        }
    }
    families.into_values().flatten().collect()
}

/// Writes Prometheus' text format, family by family. Use it directly for values that are measured at each scrape.
#[derive(Default)]
pub struct Exposition(pub String);

impl Exposition {
    /// Starts a family. `kind` is `counter`, `gauge` or `histogram`.
    pub fn family(&mut self, name: &str, kind: &str, help: &str) {
        // Writing to a string does not fail.
        let _ = writeln!(self.0, "# HELP {name} {help}\n# TYPE {name} {kind}");
    }

    /// Adds a sample to the last family. `millis` is the time of the measurement, since the Unix epoch.
    pub fn sample(&mut self, name: &str, labels: &[(&str, &str)], value: impl Display, millis: Option<i64>) {
        self.0.push_str(name);
        open_labels(&mut self.0, labels);
        let _ = write!(self.0, "{} {value}", if labels.is_empty() { "" } else { "}" });
        if let Some(millis) = millis {
            let _ = write!(self.0, " {millis}");
        }
        self.0.push('\n');
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_text_is_prometheus() {
        let metrics = Metrics::default();
        metrics.counter("a_total", "Things.", &[("cluster", "c-\"1")]).add(3);
        let histogram = metrics.histogram("b_seconds", "Waits.", &[0.1, 1.0], &[]);
        for value in [0.05, 0.5, 5.0] {
            histogram.observe(value);
        }
        let expected = "# HELP a_total Things.\n# TYPE a_total counter\na_total{cluster=\"c-\\\"1\"} 3\n\
            # HELP b_seconds Waits.\n# TYPE b_seconds histogram\nb_seconds_bucket{le=\"0.1\"} 1\nb_seconds_bucket{le=\"1\"} 2\n\
            b_seconds_bucket{le=\"+Inf\"} 3\nb_seconds_sum 5.55\nb_seconds_count 3\n";
        assert_eq!(metrics.render(), expected);
    }

    #[test]
    fn a_cluster_takes_its_series_along() {
        let metrics = Metrics::default();
        let held = metrics.counter("a_total", "", &[("cluster", "c-1")]);
        metrics.counter("a_total", "", &[("cluster", "c-2")]).increment();
        metrics.drop_cluster("c-1");
        held.increment();
        assert!(!metrics.render().contains("c-1") && metrics.render().contains("c-2"));
        metrics.drop_cluster("c-2");
        assert_eq!(metrics.render(), "");
    }

    #[test]
    fn a_host_tells_what_its_clusters_count() {
        let (host, cluster) = (Metrics::default(), Metrics::default());
        host.counter("a_total", "Things.", &[]).add(1);
        for resource in ["pods", "nodes"] {
            cluster.counter("a_total", "Things.", &[("verb", "GET"), ("resource", resource)]).add(2);
            cluster.histogram("b_seconds", "", &[1.0], &[("resource", resource)]).observe(0.5);
        }
        let text = host.render_with(&[("c-1".to_owned(), cluster)]);
        assert!(text.contains("a_total 1\na_total{cluster=\"c-1\",verb=\"GET\"} 4\n"), "{text}");
        assert!(text.contains("b_seconds_bucket{cluster=\"c-1\",le=\"1\"} 2\n"), "{text}");
        assert_eq!(text.matches("# TYPE a_total").count(), 1);
    }

    #[test]
    fn label_sets_past_the_limit_count_in_an_overflow_series() {
        let metrics = Metrics::with_overflow(1, |label, value| if label == "resource" { "other" } else { value });
        for resource in ["a", "b", "c", "a"] {
            metrics.counter("a_total", "", &[("verb", "GET"), ("resource", resource)]).increment();
        }
        let expected = "counter\na_total{verb=\"GET\",resource=\"a\"} 2\na_total{verb=\"GET\",resource=\"other\"} 2\n";
        assert!(metrics.render().ends_with(expected), "{}", metrics.render());
    }

    #[test]
    fn merged_pages_have_each_family_once() {
        let page = |replica: &str, names: &[&'static str]| {
            let (metrics, mut collection) = (Metrics::default(), Collection::default());
            names.iter().for_each(|name| metrics.counter(name, "Things.", &[]).increment());
            collection.add(&metrics, |_, _| true);
            collection.render(&[("replica", replica)])
        };
        let expected = "# HELP a Things.\n# TYPE a counter\na{replica=\"1\"} 1\na{replica=\"2\"} 1\n\
            # HELP b Things.\n# TYPE b counter\nb{replica=\"1\"} 1\n";
        assert_eq!(merge_pages([page("1", &["a", "b"]).as_str(), "", page("2", &["a"]).as_str()]), expected);
    }

    #[test]
    fn a_sum_of_years_does_not_overflow() {
        let metrics = Metrics::default();
        let histogram = metrics.histogram("a_seconds", "", &[3e7], &[]);
        (0..1_000_000).for_each(|_| histogram.observe(3e7));
        assert!(metrics.render().contains("a_seconds_sum 30000000000000\n"));
    }

    #[test]
    fn series_are_bounded() {
        let metrics = Metrics::default();
        for i in 0..MAX_SERIES + 5 {
            metrics.counter("a_total", "", &[("n", &i.to_string())]).increment();
        }
        assert!(metrics.render().contains("wheelhouse_metrics_dropped_series 5"));
    }
}
