//! Reads the `kubeVersion` of a Helm release from its Secret.
//!
//! ```text
//! data.release --base64--> --base64--> --gunzip--> {"name":…,"info":{…},"chart":{"metadata":{"kubeVersion":…},"templates":…},…}
//! ```

use std::fmt;
use std::io::Read;

use base64::engine::general_purpose::STANDARD;
use base64::read::DecoderReader;
use flate2::read::GzDecoder;
use serde::Deserializer;
use serde::de::{DeserializeSeed, IgnoredAny, MapAccess, Visitor};
use wheelhouse_objects::{partial, stored};

/// Only this much of a release is decompressed. The chart's metadata follows the release's notes, and precedes everything large.
const MAX_PREFIX_BYTES: u64 = 256 * 1024;

/// The name of a deployed release and its chart's constraint. `None` for any other stored Secret.
pub fn kube_version(secret: &[u8]) -> Option<(String, String)> {
    let mut labels = stored::labels(secret);
    if labels.get("owner")? != "helm" || labels.get("status")? != "deployed" {
        return None;
    }
    let secret = partial::decode(secret, &["data.release"])?;
    let release = DecoderReader::new(DecoderReader::new(secret["data"]["release"].as_str()?.as_bytes(), &STANDARD), &STANDARD);
    let mut json = Vec::new();
    // Both errors mean that the text ends early, and what precedes the end still counts.
    let _ = GzDecoder::new(release).take(MAX_PREFIX_BYTES).read_to_end(&mut json);
    let mut found = None;
    let _ = Find { path: &["chart", "metadata", "kubeVersion"], found: &mut found }.deserialize(&mut serde_json::Deserializer::from_slice(&json));
    Some((labels.remove("name")?, found?))
}

/// Notes the string at a path while the JSON is read, so that the JSON need not be complete.
struct Find<'a> {
    path: &'a [&'a str],
    found: &'a mut Option<String>,
}

impl<'de> DeserializeSeed<'de> for Find<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_map(self)
    }
}

impl<'de> Visitor<'de> for Find<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<(), A::Error> {
        while let Some(key) = entries.next_key::<String>()? {
            match self.path {
                [last] if key == *last => *self.found = entries.next_value()?,
                [first, rest @ ..] if key == *first => entries.next_value_seed(Find { path: rest, found: &mut *self.found })?,
                _ => _ = entries.next_value::<IgnoredAny>()?,
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use base64::Engine;
    use flate2::Compression;
    use flate2::write::GzEncoder;
    use serde_json::json;

    use super::*;

    fn read(status: &str, release: &str) -> Option<(String, String)> {
        let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
        gzip.write_all(release.as_bytes()).unwrap();
        let data = STANDARD.encode(STANDARD.encode(gzip.finish().unwrap()));
        let labels = json!({"owner": "helm", "status": status, "name": "shop"});
        kube_version(&stored::encode(&json!({"metadata": {"name": "a", "labels": labels}, "data": {"release": data}})))
    }

    #[test]
    fn only_the_start_of_a_deployed_release_is_read() {
        let (chart, padding) = (r#""chart": {"metadata": {"kubeVersion": "<1.37"}}"#, format!(r#""padding":"{}""#, "a".repeat(1 << 20)));
        assert_eq!(read("deployed", &format!("{{{chart},{padding}}}")), Some(("shop".to_owned(), "<1.37".to_owned())));
        assert_eq!(read("deployed", &format!("{{{padding},{chart}}}")), None);
        assert_eq!(read("superseded", &format!("{{{chart}}}")), None);
        assert_eq!(read("deployed", "[1"), None);
    }
}
