//! Which watches a change wakes. A watch subscribes to the narrowest topic that covers it, and an event has up to four kinds of topics:
//!
//! | Topic | Example |
//! |---|---|
//! | The resource | `/registry/core/pods/` |
//! | The namespace | `/registry/core/pods/default/` |
//! | The key | `/registry/core/pods/default/web` |
//! | The value of a [`Member`], before and after the change | `/registry/core/pods/`, a zero byte, `node-1` |
//!
//! A topic may cover more than its watch wants, so two topics that happen to be equal only cause a needless wake-up.

use memchr::memchr;
use memchr::memmem::Finder;
use wheelhouse_mvcc::command::TO_THE_LAST_KEY;
use wheelhouse_mvcc::{Event, KeyRange, prefix_end};

/// The name of a string member of stored JSON, at any depth. Finding it parses nothing, so it is cheap enough for the applier.
#[derive(Debug)]
pub struct Member(Finder<'static>);

impl Member {
    pub fn new(name: &str) -> Self {
        Self(Finder::new(&format!("\"{name}\"")).into_owned())
    }

    /// Whether [`values`](Self::values) finds `value`: JSON must spell it without escapes, and an empty string is usually left out.
    pub fn can_find(value: &str) -> bool {
        !value.is_empty() && value.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.' | b'_' | b':'))
    }

    /// The strings that members of this name have in `json`. It may yield others too.
    pub fn values<'a>(&'a self, json: &'a [u8]) -> impl Iterator<Item = &'a [u8]> {
        self.0.find_iter(json).filter_map(move |at| {
            let after_colon = json[at + self.0.needle().len()..].trim_ascii_start().strip_prefix(b":")?;
            let string = after_colon.trim_ascii_start().strip_prefix(b"\"")?;
            Some(&string[..memchr(b'"', string)?])
        })
    }

    pub(crate) fn values_in<'a>(&'a self, event: &'a Event) -> impl Iterator<Item = &'a [u8]> {
        [&event.kv].into_iter().chain(&event.prev).flat_map(|record| self.values(&record.value))
    }
}

/// Narrows a watch to changes of records in which a member has or had a value. The value must pass [`Member::can_find`].
#[derive(Clone, Debug)]
pub struct Mention {
    pub member: &'static Member,
    pub value: String,
}

/// What one watch wants.
#[derive(Debug)]
pub(crate) struct Interest {
    pub(crate) range: KeyRange,
    pub(crate) mention: Option<Mention>,
}

impl Interest {
    pub(crate) fn covers(&self, event: &Event) -> bool {
        let is_mentioned = |mention: &Mention| mention.member.values_in(event).any(|value| value == mention.value.as_bytes());
        self.range.contains(&event.kv.key) && self.mention.as_ref().is_none_or(is_mentioned)
    }
}

/// The first three segments of a key, `/registry/<group>/<resource>/`; empty if it has fewer.
pub(crate) fn resource_of(key: &[u8]) -> &[u8] {
    segments(key, 3)
}

/// The first four segments of a key; empty if it has fewer.
pub(crate) fn namespace_of(key: &[u8]) -> &[u8] {
    segments(key, 4)
}

pub(crate) fn of_value(resource: &[u8], value: &[u8]) -> Vec<u8> {
    [resource, b"\0", value].concat()
}

/// The resource that holds every key of `range`; empty if none does.
pub(crate) fn resource_of_range(range: &KeyRange) -> &[u8] {
    Some(resource_of(&range.start)).filter(|resource| is_within(range, resource)).unwrap_or_default()
}

/// The key or the namespace that holds every key of `range`.
pub(crate) fn narrow_of_range(range: &KeyRange) -> Option<&[u8]> {
    if range.end.is_none() {
        return Some(&range.start);
    }
    Some(namespace_of(&range.start)).filter(|namespace| is_within(range, namespace))
}

fn segments(key: &[u8], count: usize) -> &[u8] {
    if key.first() != Some(&b'/') {
        return b"";
    }
    memchr::memchr_iter(b'/', key).nth(count).map_or(b"", |last| &key[..=last])
}

/// `range` starts with `prefix`.
fn is_within(range: &KeyRange, prefix: &[u8]) -> bool {
    !prefix.is_empty() && range.end.as_ref().is_none_or(|end| end != TO_THE_LAST_KEY && *end <= prefix_end(prefix))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_is_found_at_any_depth_and_not_inside_strings() {
        let member = Member::new("nodeName");
        let json = br#""labels":{"nodeName":"a"},"note":"{\"nodeName\":\"b\"}"},"spec":{"f:nodeName":{},"x":"nodeName","nodeName" : "c"}}"#;
        assert_eq!(member.values(json).collect::<Vec<_>>(), [b"a", b"c"]);
        assert_eq!(member.values(br#""nodeName":"cut"#).count(), 0);
    }

    #[test]
    fn a_range_gets_the_narrowest_topic_that_holds_it() {
        let topics = |range: KeyRange| {
            let string = |topic: &[u8]| String::from_utf8_lossy(topic).into_owned();
            (string(resource_of_range(&range)), narrow_of_range(&range).map(string))
        };
        let pods = "/registry/core/pods/";
        assert_eq!(topics(KeyRange::prefix(pods)), (pods.into(), None));
        assert_eq!(topics(KeyRange::prefix("/registry/core/pods/a")), (pods.into(), None));
        assert_eq!(topics(KeyRange::prefix("/registry/core/pods/a/b")), (pods.into(), Some("/registry/core/pods/a/".into())));
        assert_eq!(topics(KeyRange::key("/registry/core/pods/a/b")), (pods.into(), Some("/registry/core/pods/a/b".into())));
        assert_eq!(topics(KeyRange::prefix("/registry/core/")), (String::new(), None));
        let across = KeyRange { start: "/registry/core/pods/a/".into(), end: Some("/registry/core/pods/c/".into()) };
        assert_eq!(topics(across), (pods.into(), None));
    }
}
