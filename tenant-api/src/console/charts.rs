//! Usage graphs as SVG. The plot stretches to its card, so labels are HTML and keep their size.

use maud::{Markup, html};

use crate::clusters::usage::{DAY_MINUTES, History, NodeTotals, Sample};

/// The selectable ranges: label and minutes.
pub const RANGES: [(&str, i64); 3] = [("1h", 60), ("6h", 360), ("24h", DAY_MINUTES)];
/// About one point for every two pixels. A longer range shows averages.
const MAX_POINTS: i64 = 180;

struct Metric {
    title: &'static str,
    class: &'static str,
    /// `None` leaves a gap.
    value: fn(Sample) -> Option<u32>,
    allocatable: fn(NodeTotals) -> Option<u32>,
    format: fn(f64) -> String,
    /// The top of the axis for a peak.
    ceiling: fn(f64) -> f64,
    /// Replaces a plot without values.
    no_data: &'static str,
}

const NO_NODES: &str = "No node has reported in this range";
const NO_REQUESTS: &str = "No requests in this range";
const NO_SAMPLES: &str = "Not measured in this range";

/// The other metrics of the control plane differ from this one in a few fields.
const REQUESTS: Metric = Metric {
    title: "API requests",
    class: "requests",
    value: |sample| Some(sample.requests),
    allocatable: |_| None,
    format: per_minute,
    ceiling: round_up,
    no_data: NO_REQUESTS,
};

const METRICS: [Metric; 8] = [
    Metric {
        title: "CPU",
        class: "cpu",
        value: |sample| Some(sample.nodes?.cpu),
        allocatable: |nodes| Some(nodes.cpu_allocatable),
        format: |millicores| if millicores == 1000.0 { "1 core".into() } else { format!("{} cores", (millicores / 10.0).round() / 100.0) },
        ceiling: round_up,
        no_data: NO_NODES,
    },
    Metric {
        title: "Memory",
        class: "memory",
        value: |sample| Some(sample.nodes?.memory),
        allocatable: |nodes| Some(nodes.memory_allocatable),
        format: mebibytes,
        ceiling: power_of_two,
        no_data: NO_NODES,
    },
    REQUESTS,
    Metric {
        title: "API latency, 99th percentile",
        value: |sample| sample.api.latency_micros,
        format: |micros| {
            if micros < 1e6 { format!("{} ms", (micros / 100.0).round() / 10.0) } else { format!("{} s", (micros / 1e5).round() / 10.0) }
        },
        ..REQUESTS
    },
    Metric { title: "Server errors (5xx)", class: "failures", value: |sample| Some(sample.api.errors), ..REQUESTS },
    Metric { title: "Throttled requests (429)", class: "failures", value: |sample| Some(sample.api.throttled), ..REQUESTS },
    Metric {
        title: "Pods waiting for a node",
        class: "cpu",
        value: |sample| Some(sample.api.levels?.pending_pods),
        format: |pods| format!("{pods:.0}"),
        no_data: NO_SAMPLES,
        ..REQUESTS
    },
    Metric {
        title: "Stored objects",
        class: "memory",
        value: |sample| Some(sample.api.levels?.stored_kib),
        format: |kib| if kib < 10_240.0 { format!("{kib:.0} KiB") } else { mebibytes(kib / 1024.0) },
        ceiling: power_of_two,
        no_data: NO_SAMPLES,
        ..REQUESTS
    },
];

fn per_minute(count: f64) -> String {
    if count < 10_000.0 { format!("{count:.0}/min") } else { format!("{:.0}k/min", count / 1000.0) }
}

fn mebibytes(mib: f64) -> String {
    if mib < 1024.0 { format!("{mib:.0} MiB") } else { format!("{} GiB", (mib / 102.4).round() / 10.0) }
}

fn power_of_two(peak: f64) -> f64 {
    peak.max(64.0).log2().ceil().exp2()
}

/// The graphs. They end before the minute `now`, which is still incomplete.
pub fn charts(history: &History, now: i64, range: (&str, i64)) -> Markup {
    html! { div.charts { @for metric in &METRICS { (chart(metric, history, now, range)) } } }
}

fn chart(metric: &Metric, history: &History, now: i64, (label, minutes): (&str, i64)) -> Markup {
    let format = metric.format;
    let step = (minutes / MAX_POINTS).max(1);
    let points: Vec<Option<f64>> = (now - minutes..now).step_by(step as usize).map(|start| average(metric, history, start..start + step)).collect();
    let latest = history.get(&(now - 1)).copied().unwrap_or_default();
    let labels: Vec<String> = points.iter().map(|point| point.map_or_else(|| "No data".into(), format)).collect();
    html! {
        figure.chart.(metric.class) {
            figcaption {
                span.label { (metric.title) }
                span.reading {
                    b { ((metric.value)(latest).map_or_else(|| "–".into(), |value| format(value.into()))) }
                    @if let Some(allocatable) = latest.nodes.and_then(metric.allocatable) { " of " (format(allocatable.into())) }
                }
            }
            @if let Some(peak) = points.iter().flatten().copied().reduce(f64::max) {
                @let top = (metric.ceiling)(peak);
                @let (line, area) = paths(&points, top);
                @let right = points.len() - 1;
                div.plot data-start=(now - minutes) data-step=(step) data-values=(labels.join("|")) {
                    div.axis { span { (format(top)) } span.tip {} }
                    svg viewBox={ "0 0 " (right) " 100" } preserveAspectRatio="none" role="img"
                        aria-label={ (metric.title) " over the last " (label) ", peak " (format(peak)) } {
                        path.grid d={ "M0 0H" (right) "M0 50H" (right) "M0 100H" (right) } {}
                        path.area d=(area) {}
                        path.line d=(line) {}
                        path.cursor {}
                    }
                    div.axis { span { (label) " ago" } span { "now" } }
                }
            } @else { p.no-data { (metric.no_data) } }
        }
    }
}

fn average(metric: &Metric, history: &History, minutes: std::ops::Range<i64>) -> Option<f64> {
    let values: Vec<f64> = minutes.filter_map(|minute| (metric.value)(history.get(&minute).copied().unwrap_or_default())).map(f64::from).collect();
    (!values.is_empty()).then(|| values.iter().sum::<f64>() / values.len() as f64)
}

/// The line and the area below it. A run repeats its first point, so that a single sample shows as a dot.
fn paths(points: &[Option<f64>], top: f64) -> (String, String) {
    let known: Vec<(usize, f64)> = points.iter().enumerate().filter_map(|(x, value)| Some((x, 100.0 - (*value)? / top * 100.0))).collect();
    let runs = known.chunk_by(|a, b| a.0 + 1 == b.0).map(|run| {
        let segments: String = run.iter().map(|(x, y)| format!("L{x} {y:.1}")).collect();
        let (x, y) = run[0];
        (format!("M{x} {y:.1}{segments}"), format!("M{x} 100{segments}V100Z"))
    });
    runs.unzip()
}

/// Rounds up to one significant digit, and at least to 10.
fn round_up(peak: f64) -> f64 {
    let power = 10_f64.powf(peak.max(10.0).log10().floor());
    (peak / power).ceil().max(1.0) * power
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clusters::usage::{ApiFigures, Levels};

    #[test]
    fn missing_samples_leave_a_gap() {
        assert_eq!(paths(&[Some(0.0), Some(5.0), None, Some(10.0)], 10.0).0, "M0 100.0L0 100.0L1 50.0M3 0.0L3 0.0");
    }

    #[test]
    fn captions_show_the_last_complete_minute() {
        let nodes = Some(NodeTotals { cpu: 250, cpu_allocatable: 4000, memory: 1536, memory_allocatable: 8192 });
        let levels = Some(Levels { pending_pods: 7, stored_kib: 340 });
        let api = ApiFigures { latency_micros: Some(12_340), errors: 2, throttled: 3, levels };
        let history = History::from([(9999, Sample { requests: 80, nodes, api }), (10_000, Sample { requests: 1, ..Sample::default() })]);
        let page = charts(&history, 10_000, RANGES[2]).into_string();
        let of_api = ["<b>12.3 ms</b>", "<b>2/min</b>", "<b>3/min</b>", "<b>7</b>", "<b>340 KiB</b>"];
        for expected in ["<b>0.25 cores</b> of 4 cores", "<b>1.5 GiB</b> of 8 GiB", "<b>80/min</b>", "peak 10/min"].into_iter().chain(of_api) {
            assert!(page.contains(expected), "{expected}: {page}");
        }
    }

    #[test]
    fn axes_end_at_round_numbers() {
        assert_eq!([0.0, 10.0, 11.0, 480.0, 501.0].map(round_up), [10.0, 10.0, 20.0, 500.0, 600.0]);
    }
}
