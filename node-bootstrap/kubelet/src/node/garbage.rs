//! Garbage on the node: images that nobody uses when the disk fills up. Pure; containers and sandboxes are collected pod by pod by their life cycle.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use wheelhouse_base::Timestamp;

use super::machine::Space;
use crate::cri::Image;

/// Upstream's `--image-gc-high-threshold` and `--image-gc-low-threshold`, in per cent of the disk.
pub const HIGH: u64 = 85;
const LOW: u64 = 80;
/// `--minimum-image-ttl-duration`: an image that was just pulled is about to be used.
pub const LEAST_AGE: Duration = Duration::from_secs(120);

/// When images were seen and used.
#[derive(Clone, Debug, Default)]
pub struct Known(BTreeMap<String, Times>);

#[derive(Clone, Copy, Debug)]
struct Times {
    first_seen: Timestamp,
    last_used: Timestamp,
}

impl Known {
    /// Takes in what is there and what is used, by image id.
    pub fn note(&mut self, images: &[Image], used: &BTreeSet<String>, now: Timestamp) {
        self.0.retain(|id, _| images.iter().any(|image| image.id == *id));
        for image in images {
            let times = self.0.entry(image.id.clone()).or_insert(Times { first_seen: now, last_used: Timestamp::from_secs(0) });
            if used.contains(&image.id) {
                times.last_used = now;
            }
        }
    }

    /// Images that have been unused for longer than `max_age`, counted from when this agent first saw them at the earliest.
    pub fn expired(&self, images: &[Image], used: &BTreeSet<String>, max_age: Duration, now: Timestamp) -> Vec<String> {
        let is_old = |image: &Image| self.0.get(&image.id).is_some_and(|times| now.since(times.last_used.max(times.first_seen)) > max_age);
        images.iter().filter(|image| is_removable(image, used) && is_old(image)).map(|image| image.id.clone()).collect()
    }

    /// Images to remove, least recently used first, until the disk is below the low threshold. If `pressed`, all unused images, however
    /// young: the alternative is to evict pods.
    pub fn surplus(&self, images: &[Image], used: &BTreeSet<String>, disk: Space, pressed: bool, now: Timestamp) -> Vec<String> {
        let taken = disk.size.saturating_sub(disk.available);
        if disk.size == 0 || (!pressed && taken < disk.size / 100 * HIGH) {
            return Vec::new();
        }
        let mut to_free = if pressed { u64::MAX } else { taken.saturating_sub(disk.size / 100 * LOW) };
        let mut unused: Vec<(&Image, &Times)> = images
            .iter()
            .filter(|image| is_removable(image, used))
            .filter_map(|image| self.0.get(&image.id).map(|times| (image, times)))
            .filter(|(_, times)| pressed || now.since(times.first_seen) >= LEAST_AGE)
            .collect();
        unused.sort_by_key(|(_, times)| (times.last_used, times.first_seen));
        let mut surplus = Vec::new();
        for (image, _) in unused {
            if to_free == 0 {
                break;
            }
            to_free = to_free.saturating_sub(image.size);
            surplus.push(image.id.clone());
        }
        surplus
    }
}

fn is_removable(image: &Image, used: &BTreeSet<String>) -> bool {
    !used.contains(&image.id) && !image.pinned && !is_pause(image)
}

/// Every sandbox needs it, and it cannot be pulled where there is no registry.
pub(crate) fn is_pause(image: &Image) -> bool {
    image.tags.iter().any(|tag| tag.contains("/pause:"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn image(id: &str, tag: &str) -> Image {
        Image { id: id.into(), tags: vec![tag.into()], digests: Vec::new(), size: 40, user: Default::default(), pinned: false }
    }

    #[test]
    fn the_least_recently_used_go_until_there_is_room() {
        let images = [image("a", "a:1"), image("b", "b:1"), image("c", "c:1"), image("p", "x/pause:1")];
        let mut known = Known::default();
        known.note(&images, &["a".to_owned()].into(), Timestamp::from_secs(100));
        known.note(&images, &["b".to_owned()].into(), Timestamp::from_secs(200));
        let used = BTreeSet::from(["c".to_owned()]);
        let at = Timestamp::from_secs(1000);
        let surplus = |available: u64, pressed: bool, now: Timestamp| {
            known.surplus(&images, &used, Space { size: 1000, available, ..Space::default() }, pressed, now)
        };
        assert!(surplus(200, false, at).is_empty(), "80 % are taken");
        assert_eq!(surplus(140, false, at), ["a", "b"], "60 to free take two of 40");
        assert_eq!(surplus(200, true, at), ["a", "b"], "all that nobody uses");
        assert!(surplus(100, false, Timestamp::from_secs(150)).is_empty(), "too young");
        assert_eq!(surplus(50, true, Timestamp::from_secs(150)), ["a", "b"], "age does not protect under pressure");
    }

    #[test]
    fn an_image_expires_once_it_was_unused_for_the_maximum_age() {
        let pinned = Image { pinned: true, ..image("pinned", "pinned:1") };
        let images = [image("never", "a:1"), image("once", "b:1"), image("still", "c:1"), image("p", "x/pause:1"), pinned];
        let mut known = Known::default();
        known.note(&images, &BTreeSet::new(), Timestamp::from_secs(1000));
        known.note(&images, &["once".to_owned()].into(), Timestamp::from_secs(1200));
        let expired = |now| known.expired(&images, &["still".to_owned()].into(), Duration::from_secs(300), Timestamp::from_secs(now));
        assert!(expired(1300).is_empty());
        assert_eq!(expired(1301), ["never"]);
        assert_eq!(expired(1501), ["never", "once"]);
    }
}
