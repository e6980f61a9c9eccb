//! A hash that is the same in every process of one build.

use wheelhouse_base::fnv;

use super::{Content, Resource};
use crate::Minor;

/// FNV-1a with 64 bits, twice with different starts. It only has to tell versions of our own documents apart.
#[derive(Clone)]
struct Hasher([u64; 2]);

const OFFSETS: [u64; 2] = [fnv::OFFSET64, 0x6c62_272e_07bb_0142];

impl Hasher {
    fn new() -> Hasher {
        Hasher(OFFSETS)
    }

    fn update(&mut self, bytes: &[u8]) {
        for half in &mut self.0 {
            // The separator keeps two parts from running together.
            *half = fnv::extend64(*half, bytes.iter().copied().chain([0xff]));
        }
    }

    fn finish(&self) -> String {
        format!("{:016X}{:016X}", self.0[0], self.0[1])
    }
}

pub(super) fn of_bytes(bytes: &[u8]) -> String {
    let mut hasher = Hasher::new();
    hasher.update(bytes);
    hasher.finish()
}

/// What every document of this build is made from, taken in once.
pub(super) struct Base(Hasher);

impl Base {
    pub(super) fn new(minor: Minor, version: &str) -> Base {
        let mut hasher = Hasher::new();
        hasher.update(version.as_bytes());
        hasher.update(env!("CARGO_PKG_VERSION").as_bytes());
        hasher.update(crate::load::TYPES.as_bytes());
        hasher.update(super::descriptions::PACKED);
        hasher.update(super::fleet::DESCRIPTIONS.as_bytes());
        if minor != Minor::UNRECORDED {
            hasher.update(crate::load::MINORS.as_bytes());
            hasher.update(super::descriptions::PACKED_MINORS);
        }
        Base(hasher)
    }

    /// The hash of one v3 document: the base, its place and the resources in it.
    pub(super) fn document(&self, path: &str, resources: &[Resource], content: &Content) -> String {
        let mut hasher = self.0.clone();
        hasher.update(path.as_bytes());
        if let Content::GroupVersion { group, version } = content {
            for resource in resources.iter().filter(|r| r.group == *group && r.version == *version) {
                hasher.update(format!("{resource:?}").as_bytes());
            }
        }
        hasher.finish()
    }
}
