//! A reading, printed as one line of JSON.

use std::time::Duration;

use serde_json::json;

use crate::peers::Missing;

/// What was measured. A figure with a peer carries the same reading of the peer from the same run, and how many times better or worse ours is.
pub struct Figure {
    name: String,
    value: f64,
    unit: String,
    target: Option<&'static str>,
    peer: Option<(String, f64)>,
    floor: Option<f64>,
    /// Whether less is better.
    is_cost: bool,
    note: Option<String>,
}

impl Figure {
    pub fn new(name: impl Into<String>, value: f64, unit: &str) -> Self {
        Self { name: name.into(), value, unit: unit.to_owned(), target: None, peer: None, floor: None, is_cost: false, note: None }
    }

    /// In milliseconds.
    pub fn time(name: impl Into<String>, value: Duration) -> Self {
        Self::new(name, value.as_secs_f64() * 1e3, "ms")
    }

    /// What the design asks for, in the figure's unit, e.g. `<= 500`.
    pub fn target(self, target: &'static str) -> Self {
        Self { target: Some(target), ..self }
    }

    pub fn peer(self, name: impl Into<String>, value: f64) -> Self {
        Self { peer: Some((name.into(), value)), ..self }
    }

    /// The same reading of a server that only returns prepared bytes.
    pub fn floor(self, floor: Option<f64>) -> Self {
        Self { floor, ..self }
    }

    /// Names the environment variable that would give the figure its peer.
    pub fn without_peer(self, variable: &'static str) -> Self {
        self.note(Some(Missing(variable).to_string()))
    }

    pub fn note(self, note: Option<String>) -> Self {
        Self { note, ..self }
    }

    /// Adds `times_less`, the inverse of `ratio`, for a figure where less is better.
    pub fn cost(self) -> Self {
        Self { is_cost: true, ..self }
    }

    pub fn value(&self) -> f64 {
        self.value
    }

    pub fn print(self) {
        let mut line = json!({"name": self.name, "value": rounded(self.value), "unit": self.unit});
        if let Some(target) = self.target {
            line["target"] = json!(target);
        }
        if let Some((name, value)) = self.peer {
            line["peer"] = json!({"name": name, "value": rounded(value)});
            line["ratio"] = json!(rounded(self.value / value));
            if self.is_cost {
                line["times_less"] = json!(rounded(value / self.value));
            }
        }
        if let Some(floor) = self.floor {
            line["floor"] = json!(rounded(floor));
            line["times_floor"] = json!(rounded(self.value / floor));
        }
        if let Some(note) = self.note {
            line["note"] = json!(note);
        }
        println!("{line}");
    }
}

/// Two decimals: no reading here is steadier than that.
fn rounded(value: f64) -> f64 {
    (value * 100.0).round() / 100.0
}

/// The smallest value that `percent` of the values do not exceed; zero when there are none.
pub fn percentile(values: &[Duration], percent: usize) -> Duration {
    let mut sorted = values.to_vec();
    sorted.sort_unstable();
    let rank = (sorted.len() * percent).div_ceil(100).saturating_sub(1);
    sorted.get(rank).copied().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_are_values_that_were_measured() {
        let values: Vec<_> = (1..=10).rev().map(Duration::from_millis).collect();
        assert_eq!(percentile(&values, 50), Duration::from_millis(5));
        assert_eq!(percentile(&values, 99), Duration::from_millis(10));
        assert_eq!(percentile(&[], 50), Duration::ZERO);
    }
}
