//! Compares a pod's cost in a large cluster with its cost in a small one.
//!
//! The baseline is the median of all the shape's runs of size 1, before and after the large run. A second figure corrects each run for the
//! machine's speed, as the [reference task](crate::reference) shows it.

use std::time::Duration;

use super::runs::Run;
use crate::figure::{Figure, percentile};

/// What one phase of a run took.
pub struct Cost {
    pub run: Run,
    pub phase: &'static str,
    /// For each pod.
    pub cpu: Duration,
    pub reference: Duration,
}

#[derive(Default)]
pub struct Growth(Vec<Cost>);

impl Growth {
    pub fn add(&mut self, cost: Cost) {
        self.0.push(cost);
    }

    /// Two for each phase of a larger run whose shape also ran at size 1.
    pub fn figures(&self) -> impl Iterator<Item = Figure> {
        self.0.iter().filter(|large| large.run.size > 1).flat_map(|large| {
            let as_measured = self.figure(large, "growth", |small| small.cpu);
            let at_equal_speed =
                self.figure(large, "growth_at_equal_speed", |small| small.cpu.mul_f64(large.reference.div_duration_f64(small.reference)));
            as_measured.into_iter().chain(at_equal_speed)
        })
    }

    fn figure(&self, large: &Cost, name: &str, cpu_of: impl Fn(&Cost) -> Duration) -> Option<Figure> {
        let Cost { run, phase, cpu, .. } = *large;
        let small: Vec<_> = self.0.iter().filter(|cost| (cost.run.shape, cost.run.size, cost.phase) == (run.shape, 1, phase)).map(cpu_of).collect();
        let baseline = (!small.is_empty()).then(|| percentile(&small, 50))?;
        let figure =
            Figure::new(format!("life_{}_{phase}_{name}", run.name()), cpu.div_duration_f64(baseline), "times the CPU time per pod of size 1");
        Some(figure.target(if run.size <= 5 { "<= 1.3" } else { "<= 1.6" }).note(Some(format!("against the median of {small:.2?}"))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Takes each run's name, phase, CPU time and reference time.
    fn growth(costs: &[(&str, &'static str, u64, u64)]) -> Vec<f64> {
        let mut growth = Growth::default();
        for &(run, phase, cpu, reference) in costs {
            growth.add(Cost { run: Run::parse(run).unwrap(), phase, cpu: Duration::from_secs(cpu), reference: Duration::from_secs(reference) });
        }
        growth.figures().map(|figure| figure.value()).collect()
    }

    #[test]
    fn the_baseline_is_the_median_of_the_same_shape_and_phase_before_and_after() {
        let before = [("30x1", "start", 9, 1), ("30x1", "roll", 1, 1), ("3x1", "start", 1, 1)];
        let large = [("30x5", "start", 6, 1), ("flatx5", "start", 6, 1)];
        assert_eq!(growth(&[&before[..], &large, &[("30x1", "start", 3, 1), ("30x1", "start", 4, 1)]].concat()), [1.5, 1.5]);
    }

    #[test]
    fn a_machine_at_half_speed_doubles_only_the_first_figure() {
        assert_eq!(growth(&[("30x1", "start", 4, 1), ("30x5", "start", 10, 2)]), [2.5, 1.25]);
    }
}
