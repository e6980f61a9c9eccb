//! A pod's volumes: what each consists of (pure) and bringing it to disk.
//!
//! ```text
//! volume --plan--> Plan: a directory, memory, a host path, or files      files --atomic::write--> visible all at once
//! ```
//!
//! Files lie in a directory named by time that `..data` points to; what a container opens are links through `..data`. An update writes a new directory
//! and moves the link, so that a reader sees all old or all new files (KEP-independent behaviour that applications rely on). All but ConfigMaps' lie in
//! memory: secrets and tokens never reach the disk.

pub mod atomic;
pub mod block;
pub mod claim_record;
pub mod claims;
mod huge_pages;
pub mod local;
mod local_device;
mod local_mount;
pub mod mounts;
pub(crate) mod nested;
pub(crate) mod nfs;
pub mod ownership;
pub mod payload;
mod prepare;
pub mod sub_path;
pub mod trash;
mod unsupported;

pub use prepare::{VolumeError, Volumes, image_place, part_place, projected_place, remove_mount_points, remove_orphan, tear_down, unmount_sub_paths};
