//! `storagemigration.k8s.io/v1`.

pub mod storageversionmigration;
