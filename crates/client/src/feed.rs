//! What the API server and the node agent agree on about feeds: the media type, the framing, and the fields that are sent.
//!
//! A feed is a watch of a whole resource that sends slim objects in compressed batches. Its body is a sequence of frames: a 4-byte big-endian length,
//! then a gzip member that holds watch events as JSON lines.
//!
//! A released agent relies on every path in `FEEDS`, so none may be removed.

use std::fmt;
use std::io::Write;
use std::sync::LazyLock;

use flate2::Compression;
use flate2::write::GzEncoder;
use serde::de::{DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::Value;
use serde_json::value::RawValue;

pub const MEDIA_TYPE: &str = "application/vnd.wheelhouse.feed";

/// The annotation of the bookmark that ends the initial events (KEP-3157).
pub const INITIAL_EVENTS_END: &str = "k8s.io/initial-events-end";

/// A frame ends with the event that takes it beyond this many uncompressed bytes.
pub const FRAME_BYTES: usize = 1 << 20;

/// Kept of every object.
const IDENTITY: &[&str] = &["kind", "apiVersion", "metadata.name", "metadata.namespace", "metadata.resourceVersion"];

/// Group, resource, and the paths that the agent reads. A path passes through lists, and what follows `labels.` or `annotations.` is one key.
const FEEDS: &[(&str, &str, &[&str])] = &[
    ("", "namespaces", &["metadata.labels"]),
    (
        "",
        "nodes",
        &[
            "metadata.creationTimestamp",
            "metadata.labels.network.wheelhouse.dev/site",
            "metadata.labels.node-restriction.kubernetes.io/wheelhouse-relay",
            "metadata.annotations.network.wheelhouse.dev/endpoint",
            "metadata.annotations.network.wheelhouse.dev/port",
            "metadata.annotations.network.wheelhouse.dev/public-key",
            "spec.podCIDR",
            "spec.podCIDRs",
            "spec.taints.effect",
            "spec.taints.key",
            "status.addresses",
        ],
    ),
    (
        "",
        "pods",
        &[
            "metadata.uid",
            "metadata.labels",
            "metadata.annotations.kubernetes.io/config.mirror",
            "spec.nodeName",
            "spec.hostNetwork",
            "spec.containers.ports",
            "spec.initContainers.ports",
            "status.phase",
            "status.podIP",
            "status.podIPs",
        ],
    ),
    (
        "",
        "services",
        &[
            "metadata.labels.service.kubernetes.io/service-proxy-name",
            "spec.type",
            "spec.clusterIP",
            "spec.clusterIPs",
            "spec.ports.name",
            "spec.ports.protocol",
            "spec.ports.port",
            "spec.ports.nodePort",
            "spec.externalIPs",
            "spec.externalName",
            "spec.loadBalancerSourceRanges",
            "spec.sessionAffinity",
            "spec.sessionAffinityConfig",
            "spec.internalTrafficPolicy",
            "spec.externalTrafficPolicy",
            "spec.healthCheckNodePort",
            "status.loadBalancer.ingress.ip",
            "status.loadBalancer.ingress.ipMode",
            "status.conditions",
        ],
    ),
    (
        "discovery.k8s.io",
        "endpointslices",
        &[
            "metadata.labels.kubernetes.io/service-name",
            "metadata.labels.service.kubernetes.io/headless",
            "metadata.annotations.endpoints.kubernetes.io/last-change-trigger-time",
            "addressType",
            "ports",
            "endpoints.addresses",
            "endpoints.conditions",
            "endpoints.hostname",
            "endpoints.nodeName",
            "endpoints.hints",
        ],
    ),
    ("networking.k8s.io", "networkpolicies", &["spec"]),
];

/// The fields that a feed keeps of an object, or of a part of one.
#[derive(Debug, Default)]
pub struct Fields(Vec<(&'static str, Fields)>);

impl Fields {
    /// `None` for a resource that has no feed.
    pub fn of(group: &str, version: &str, plural: &str) -> Option<&'static Self> {
        static TREES: LazyLock<Vec<Fields>> = LazyLock::new(|| FEEDS.iter().map(|(_, _, paths)| Fields::from_paths(paths)).collect());
        let index = FEEDS.iter().position(|feed| version == "v1" && feed.0 == group && feed.1 == plural)?;
        Some(&TREES[index])
    }

    /// Copies the kept fields of a JSON object, in their order. Fails if a path leads through a string, a number or a boolean.
    pub fn slim(&self, object: &[u8]) -> Result<Vec<u8>, serde_json::Error> {
        let mut out = Vec::new();
        Projection { fields: self, out: &mut out }.deserialize(&mut serde_json::Deserializer::from_slice(object))?;
        Ok(out)
    }

    /// Panics if [`Self::slim`] differs from filtering the tree. Returns whether it succeeds. For `tests/fuzz`.
    #[doc(hidden)]
    pub fn compare(&self, object: &Value) -> bool {
        let slim = self.slim(object.to_string().as_bytes()).ok();
        assert!(slim == self.filter(object).map(|kept| kept.to_string().into_bytes()), "{object}");
        slim.is_some()
    }

    fn filter(&self, value: &Value) -> Option<Value> {
        match value {
            _ if self.0.is_empty() || value.is_null() => Some(value.clone()),
            Value::Array(items) => items.iter().map(|item| self.filter(item)).collect(),
            Value::Object(members) => {
                self.0.iter().filter_map(|(name, fields)| Some(fields.filter(members.get(*name)?).map(|kept| (*name, kept)))).collect()
            }
            _ => None,
        }
    }

    fn from_paths(paths: &[&'static str]) -> Self {
        let mut root = Self::default();
        for path in IDENTITY.iter().chain(paths) {
            let is_keyed = path.starts_with("metadata.labels.") || path.starts_with("metadata.annotations.");
            path.splitn(if is_keyed { 3 } else { usize::MAX }, '.').fold(&mut root, Self::child);
        }
        root
    }

    fn child(&mut self, name: &'static str) -> &mut Self {
        let index = self.0.iter().position(|(known, _)| *known == name).unwrap_or(self.0.len());
        if index == self.0.len() {
            self.0.push((name, Self::default()));
        }
        &mut self.0[index].1
    }
}

/// Compresses event lines into one frame.
pub fn frame(lines: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(vec![0; 4], Compression::new(3));
    let mut frame = encoder.write_all(lines).and_then(|()| encoder.finish()).expect("writing to memory cannot fail");
    let length = u32::try_from(frame.len() - 4).expect("a frame holds FRAME_BYTES and one object at most");
    frame[..4].copy_from_slice(&length.to_be_bytes());
    frame.shrink_to_fit();
    frame
}

/// Writes the kept fields while it parses, without building a tree.
struct Projection<'a> {
    fields: &'a Fields,
    out: &'a mut Vec<u8>,
}

impl Projection<'_> {
    /// Replaces the comma after the last element with `bracket`.
    fn close(self, bracket: u8) {
        self.out.pop_if(|last| *last == b',');
        self.out.push(bracket);
    }
}

impl<'de> DeserializeSeed<'de> for Projection<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        if !self.fields.0.is_empty() {
            return deserializer.deserialize_any(self);
        }
        let whole: &RawValue = serde::Deserialize::deserialize(deserializer)?;
        self.out.extend_from_slice(whole.get().as_bytes());
        Ok(())
    }
}

impl<'de> Visitor<'de> for Projection<'_> {
    type Value = ();

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object or a list")
    }

    fn visit_unit<E>(self) -> Result<(), E> {
        self.out.extend_from_slice(b"null");
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<(), A::Error> {
        self.out.push(b'[');
        while list.next_element_seed(Projection { fields: self.fields, out: self.out })?.is_some() {
            self.out.push(b',');
        }
        self.close(b']');
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        self.out.push(b'{');
        // Kept names need no escapes, so keys are compared as they are written.
        while let Some(key) = map.next_key::<&RawValue>()? {
            let name = key.get().trim_matches('"');
            let Some((_, fields)) = self.fields.0.iter().find(|(kept, _)| *kept == name) else {
                map.next_value::<IgnoredAny>()?;
                continue;
            };
            self.out.extend_from_slice(key.get().as_bytes());
            self.out.push(b':');
            map.next_value_seed(Projection { fields, out: self.out })?;
            self.out.push(b',');
        }
        self.close(b'}');
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_listed_paths_are_kept_also_inside_lists() {
        let whole = r#"{"metadata":{"name":"a","annotations":{"x\"y":"z","kubernetes.io/config.mirror":"m"},"managedFields":[{}]},
            "spec":{"containers":[{"name":"c"},{"ports":[{"containerPort":1}]}],"initContainers":[]},"status":null}"#;
        let slim = r#"{"metadata":{"name":"a","annotations":{"kubernetes.io/config.mirror":"m"}},"spec":{"containers":[{},{"ports":[{"containerPort":1}]}],"initContainers":[]},"status":null}"#;
        let pods = Fields::of("", "v1", "pods").unwrap();
        assert_eq!(String::from_utf8(pods.slim(whole.as_bytes()).unwrap()).unwrap(), slim);
        assert!(pods.compare(&serde_json::from_str(whole).unwrap()));
        assert!(pods.slim(br#"{"spec":7}"#).is_err());
        assert!(Fields::of("", "v1", "secrets").is_none());
    }
}
