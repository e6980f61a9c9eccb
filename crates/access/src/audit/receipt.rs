//! The author of a write, which commits in the write's own transaction.
//!
//! ```text
//! format: 1 | nonce | replica | time | audit id | user | impersonated user | verb | version | subresource | address | issuer
//!         u8   u64      u64     i64    '-------------------- each a length in one byte, then UTF-8 ---------------------'
//! ```
//!
//! Older builds wrote a random number in hexadecimal, which has no author. Each build compares only the receipts that it wrote itself.

use wheelhouse_base::{Revision, Timestamp};

use super::{Entry, EntryStatus, ObjectRef, annotation, cut};
use crate::user::User;

const FORMAT: u8 = 1;

/// The longest strings, in the order of the format. With them a receipt has 511 bytes.
const LIMITS: [usize; 8] = [36, 130, 130, 16, 19, 32, 45, 70];

/// Who made a write. Strings that are too long are cut.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Receipt<'a> {
    /// Random. One request may commit many transactions, and each needs a value of its own.
    pub nonce: u64,
    /// The replica that owes the request an audit event; 0 if the policy asks for none.
    pub replica: u64,
    pub time: Timestamp,
    pub audit_id: &'a str,
    pub user: &'a str,
    /// Empty without impersonation.
    pub impersonated: &'a str,
    pub verb: &'a str,
    /// The API version of the request, without its group.
    pub version: &'a str,
    pub subresource: &'a str,
    /// Empty for a request from inside the process.
    pub address: &'a str,
    /// The key or person that obtained the user's kubeconfig, if its certificate names one.
    pub issued_by: &'a str,
}

impl<'a> Receipt<'a> {
    /// Every receipt replaces the one before it, so only the history of this key matters.
    pub const KEY: &'static str = "/registry/writes/receipt";

    /// The start of the group in a kubeconfig's certificate that ends with [`issued_by`](Self::issued_by).
    pub const ISSUED_BY_GROUP: &'static str = "wheelhouse:issued-by:";

    pub fn encode(&self) -> Vec<u8> {
        let texts = [self.audit_id, self.user, self.impersonated, self.verb, self.version, self.subresource, self.address, self.issued_by];
        let texts: [&str; 8] = std::array::from_fn(|index| cut(texts[index], LIMITS[index]));
        // Exact, because the store's history keeps the allocation.
        let mut value = Vec::with_capacity(1 + 3 * 8 + texts.iter().map(|text| 1 + text.len()).sum::<usize>());
        value.push(FORMAT);
        for number in [self.nonce.to_le_bytes(), self.replica.to_le_bytes(), self.time.as_micros().to_le_bytes()] {
            value.extend_from_slice(&number);
        }
        for text in texts {
            value.push(text.len() as u8);
            value.extend_from_slice(text.as_bytes());
        }
        value
    }

    /// `None` for a value without an author.
    pub fn parse(value: &'a [u8]) -> Option<Self> {
        let (nonce, rest) = value.strip_prefix(&[FORMAT])?.split_first_chunk::<8>()?;
        let (replica, rest) = rest.split_first_chunk::<8>()?;
        let (time, mut rest) = rest.split_first_chunk::<8>()?;
        let mut texts = [""; 8];
        for text in &mut texts {
            let (length, after) = rest.split_first()?;
            let (bytes, after) = after.split_at_checked(usize::from(*length))?;
            *text = std::str::from_utf8(bytes).ok()?;
            rest = after;
        }
        let [audit_id, user, impersonated, verb, version, subresource, address, issued_by] = texts;
        let (nonce, replica) = (u64::from_le_bytes(*nonce), u64::from_le_bytes(*replica));
        let time = Timestamp::from_micros(i64::from_le_bytes(*time));
        Some(Self { nonce, replica, time, audit_id, user, impersonated, verb, version, subresource, address, issued_by })
    }

    /// Rebuilds the event of the write that committed at `revision`. `key` is the object's key in the store.
    pub fn to_entry(&self, key: &str, revision: Revision) -> Entry {
        let named = |name: &str| User { name: name.to_owned(), ..User::default() };
        let groups = (!self.issued_by.is_empty()).then(|| [Self::ISSUED_BY_GROUP, self.issued_by].concat()).into_iter().collect();
        let object_ref = self.object(key);
        let entry = Entry {
            request_uri: object_ref.as_ref().map(path).unwrap_or_default(),
            impersonated_user: (!self.impersonated.is_empty()).then(|| named(self.impersonated)),
            source_ips: (!self.address.is_empty()).then(|| self.address.to_owned()).into_iter().collect(),
            object_ref,
            response_status: Some(EntryStatus::new(if self.verb == "create" { 201 } else { 200 })),
            ..Entry::new(self.audit_id, User { groups, ..named(self.user) }, self.verb, self.time)
        };
        entry
            .annotated(annotation::RECOVERED, "true")
            .annotated(annotation::REVISION, revision.saturating_sub(1).to_string())
            .annotated(annotation::COMMITTED, revision.to_string())
    }

    /// Reads `/registry/<group>/<resource>/[<namespace>/]<name>`.
    fn object(&self, key: &str) -> Option<ObjectRef> {
        let (group, rest) = key.strip_prefix("/registry/")?.split_once('/')?;
        let (resource, rest) = rest.split_once('/')?;
        let (namespace, name) = rest.split_once('/').unwrap_or(("", rest));
        Some(ObjectRef {
            resource: resource.to_owned(),
            namespace: namespace.to_owned(),
            name: name.to_owned(),
            api_group: if group == "core" { String::new() } else { group.to_owned() },
            api_version: self.version.to_owned(),
            subresource: self.subresource.to_owned(),
        })
    }
}

fn path(object: &ObjectRef) -> String {
    let ObjectRef { resource, namespace, name, api_group, api_version, subresource } = object;
    let root = if api_group.is_empty() { "api" } else { "apis" };
    let scope = if namespace.is_empty() { "" } else { "namespaces" };
    let segments: [&str; 8] = [root, api_group, api_version, scope, namespace, resource, name, subresource];
    segments.into_iter().filter(|segment| !segment.is_empty()).flat_map(|segment| ["/", segment]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn eviction() -> Receipt<'static> {
        Receipt {
            nonce: 7,
            replica: 2,
            time: Timestamp::from_secs(9),
            audit_id: "11111111-1111-1111-1111-111111111111",
            user: "jane",
            impersonated: "joe",
            verb: "create",
            version: "v1",
            subresource: "eviction",
            address: "10.0.0.1",
            issued_by: "key:k1",
        }
    }

    #[test]
    fn receipt_reads_back_and_an_older_or_cut_value_has_no_author() {
        let value = eviction().encode();
        assert_eq!(Receipt::parse(&value), Some(eviction()));
        assert!((0..value.len()).all(|length| Receipt::parse(&value[..length]).is_none()));
        assert_eq!(Receipt::parse(b"1f3a9c0b77d2e645"), None);
    }

    #[test]
    fn long_strings_are_cut_between_characters_and_the_nonce_stays() {
        let long = "€".repeat(400);
        let text = long.as_str();
        let receipt =
            Receipt { audit_id: text, user: text, impersonated: text, verb: text, version: text, subresource: text, address: text, ..eviction() };
        let value = Receipt { issued_by: text, ..receipt }.encode();
        assert!(value.len() <= 512, "{}", value.len());
        assert_eq!(Receipt::parse(&value).map(|read| (read.nonce, read.user.chars().count())), Some((7, 43)));
    }

    #[test]
    fn rebuilt_event_names_author_object_and_the_revision_before() {
        let entry = eviction().to_entry("/registry/core/pods/shop/web", 40);
        assert_eq!(entry.request_uri, "/api/v1/namespaces/shop/pods/web/eviction");
        assert_eq!((entry.user.name.as_str(), entry.impersonated_user.unwrap().name.as_str()), ("jane", "joe"));
        assert_eq!((entry.annotations[annotation::REVISION].as_str(), entry.annotations[annotation::COMMITTED].as_str()), ("39", "40"));
        let role = Receipt { subresource: "", ..eviction() }.to_entry("/registry/rbac.authorization.k8s.io/clusterroles/view", 40);
        assert_eq!(role.request_uri, "/apis/rbac.authorization.k8s.io/v1/clusterroles/view");
    }
}
