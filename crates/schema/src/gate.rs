//! Kubernetes' feature gates, and which of them each minor turns on.
//!
//! Tenants cannot set gates, so a gate's value is its default in the cluster's minor. A gate that Kubernetes has not introduced yet is off,
//! and one that it has removed keeps its last default. A few gates are our own, for changes that Kubernetes made without one;
//! `tools/schema/minors` lists them.

use std::fmt;

use crate::Minor;

macro_rules! gates {
    ($($name:ident = $on:expr,)*) => {
        /// A feature gate, by Kubernetes' own name. [`Minor::has`](crate::Minor::has) says whether it is on.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Gate {
            $($name,)*
        }

        pub(super) const ALL: &[Gate] = &[$(Gate::$name,)*];
        pub(super) const NAMES: &[&str] = &[$(stringify!($name),)*];
        pub(super) const ON: &[[bool; crate::Minor::COUNT]] = &[$($on,)*];
    };
}

#[cfg(test)]
mod manual;
mod table;

pub use table::Gate;

impl Gate {
    /// In alphabetical order.
    pub fn all() -> impl Iterator<Item = Self> + Clone {
        table::ALL.iter().copied()
    }

    /// `StrictIPCIDRValidation`
    pub const fn name(self) -> &'static str {
        table::NAMES[self as usize]
    }

    pub fn from_name(name: &str) -> Option<Self> {
        Self::all().find(|gate| gate.name() == name)
    }
}

impl Minor {
    /// Whether the gate is on in this minor.
    #[inline]
    pub const fn has(self, gate: Gate) -> bool {
        table::ON[gate as usize][self.index()]
    }
}

impl fmt::Display for Gate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn first_on(gate: Gate) -> Option<u32> {
        Minor::all().find(|minor| minor.has(gate)).map(Minor::number)
    }

    #[test]
    fn a_gate_is_on_from_the_minor_that_turned_it_on() {
        assert_eq!(first_on(Gate::StrictIPCIDRValidation), Some(36));
        assert_eq!(first_on(Gate::PodCertificateRequest), Some(37));
        assert_eq!(first_on(Gate::ContainerStopSignals), None);
    }

    #[test]
    fn a_gate_that_a_minor_does_not_list_follows_its_history() {
        assert!(Minor::all().all(|minor| minor.has(Gate::HonorPVReclaimPolicy)), "removed in 1.36");
        assert!(Minor::all().all(|minor| minor.has(Gate::AllowServiceExternalIPs)), "added in 1.36 for what was always so");
        assert_eq!(first_on(Gate::ResourceHealthStatusMessage), Some(36));
    }

    #[test]
    fn gates_are_found_by_name() {
        assert!(Gate::all().all(|gate| Gate::from_name(gate.name()) == Some(gate)));
        assert_eq!(Gate::from_name("MinimumKubeletVersion"), None, "one of OpenShift's");
    }
}
