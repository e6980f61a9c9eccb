//! The shapes and sizes of part `life`.

use anyhow::{Context, Result};

/// Names runs, separated by commas, such as `30x1,30x5`.
const VARIABLE: &str = "WHEELHOUSE_LIFE_RUNS";

/// Each large run has three small ones around it. `30x25` would add 20 minutes.
const DEFAULT: &str = "30x1,30x1,30x5,30x1,3x1,3x1,3x5,3x1,1000x1,1000x1,1000x5,1000x1,flatx1,flatx1,flatx5,flatx1";

/// Of size 1.
const NODES: u32 = 200;
const PODS: u32 = 6000;

/// Name, pods of a Deployment, namespaces.
const SHAPES: [(&str, u32, u32); 4] = [("30", 30, 10), ("3", 3, 10), ("1000", 1000, 10), ("flat", 30, 1)];

/// Kubernetes' documented maximum.
const FULL_SIZE: u32 = 25;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Run {
    pub shape: &'static str,
    pub size: u32,
    replicas: u32,
    namespaces: u32,
}

impl Run {
    pub fn from_environment() -> Result<Vec<Self>> {
        let names = std::env::var(VARIABLE).ok().filter(|names| !names.is_empty()).unwrap_or_else(|| DEFAULT.to_owned());
        let unknown = |name| format!("unknown run {name:?} in {VARIABLE}; write SHAPExSIZE, with 30, 3, 1000 or flat and 1 to {FULL_SIZE}");
        names.split(',').map(|name| Self::parse(name.trim()).with_context(|| unknown(name))).collect()
    }

    pub fn parse(name: &str) -> Option<Self> {
        let (shape, size) = name.split_once('x')?;
        let (shape, replicas, namespaces) = SHAPES.into_iter().find(|(known, ..)| *known == shape)?;
        Some(Self { shape, size: size.parse().ok().filter(|size| (1..=FULL_SIZE).contains(size))?, replicas, namespaces })
    }

    pub fn name(self) -> String {
        format!("{}x{}", self.shape, self.size)
    }

    pub fn nodes(self) -> u32 {
        NODES * self.size
    }

    /// Kubernetes runs only the smallest size of the first shape.
    pub fn has_peer(self) -> bool {
        (self.shape, self.size) == (SHAPES[0].0, 1)
    }

    /// The larger sizes of the first shape also measure latencies and the loss of the leader.
    pub fn has_trials(self) -> bool {
        self.shape == SHAPES[0].0 && self.size > 1
    }

    pub fn flags(self) -> Vec<String> {
        let flags = [("nodes", self.nodes()), ("pods", PODS * self.size), ("replicas", self.replicas), ("namespaces", self.namespaces)];
        let timeout = format!("-timeout={}m", 10 + 2 * self.size);
        flags.into_iter().map(|(name, value)| format!("-{name}={value}")).chain([timeout]).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_runs_parse_and_others_are_refused() {
        assert_eq!(DEFAULT.split(',').map(|name| Run::parse(name).unwrap().name()).collect::<Vec<_>>().join(","), DEFAULT);
        assert_eq!(Run::parse("30x25").unwrap().flags()[..2], ["-nodes=5000", "-pods=150000"]);
        assert_eq!(["30", "30x0", "30x26", "31x1"].map(Run::parse), [None; 4]);
    }
}
