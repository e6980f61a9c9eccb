//! What the account's revocations mean for one cluster's entries. Pure.

use std::borrow::Cow;
use std::sync::Arc;

use wheelhouse_access::authorizer::node::uses_secret;
use wheelhouse_base::{ClusterId, Timestamp};
use wheelhouse_kinds::fleet::AccountSettings;
use wheelhouse_kinds::fleet::account_settings::ended::secret_source;
use wheelhouse_mvcc::Snapshot;

use super::entry::{Entry, Kind, below, decode, object_at, subjects, text};

/// How many of a binding's subjects are shown.
const NAMED_SUBJECTS: usize = 5;

/// One version of the account's settings, for the cluster with this ID and name.
pub(super) struct Revocations<'a> {
    pub settings: Arc<AccountSettings>,
    pub id: &'a ClusterId,
    pub name: &'a str,
}

impl Revocations<'_> {
    pub fn is_empty(&self) -> bool {
        self.settings.spec.ended.is_empty()
    }

    /// For [`Entry::since`].
    pub fn stamp(&self) -> Option<Timestamp> {
        self.settings.spec.ended.last().map(|ended| ended.at)
    }

    /// Whether a revocation that the entry has not been checked against names one of its creators.
    pub fn concerns(&self, entry: &Entry) -> bool {
        self.settings.spec.concerns(&self.sources(entry), entry.since.unwrap_or_default())
    }

    /// Whether such a revocation ends it, unless there is a [`reason_to_keep`] it.
    pub fn reaches(&self, entry: &Entry) -> bool {
        self.settings.spec.ends(&self.sources(entry), entry.since.unwrap_or_default(), self.name)
    }

    pub fn has_ended(&self, entry: &Entry, state: &Snapshot) -> bool {
        entry.revoked || (self.reaches(entry) && reason_to_keep(entry, state).is_none())
    }

    /// A kubeconfig or a node token can also be revoked by itself.
    fn sources<'a>(&self, entry: &'a Entry) -> Cow<'a, [String]> {
        match entry.object.as_ref().and_then(|key| key.rsplit('/').next()) {
            Some(name) if matches!(entry.kind, Kind::Kubeconfig | Kind::NodeToken) => {
                entry.creators.iter().cloned().chain([secret_source(self.id, name)]).collect()
            }
            _ => Cow::Borrowed(&entry.creators),
        }
    }
}

/// Why revoking it would break a node, a pod or another person's access.
pub(super) fn reason_to_keep(entry: &Entry, state: &Snapshot) -> Option<String> {
    match entry.kind {
        Kind::Binding => {
            let binding = object_at(state, entry.object.as_ref()?);
            let mut names: Vec<&str> = subjects(&binding).iter().take(NAMED_SUBJECTS).map(|subject| text(&subject["name"])).collect();
            names.extend((subjects(&binding).len() > NAMED_SUBJECTS).then_some("and others"));
            Some(format!("gives the role {} to {}", text(&binding["roleRef"]["name"]), names.join(", ")))
        }
        Kind::TokenSecret => {
            let (namespace, name) = entry.id.split_once('/')?;
            let mut pods = below(state, &format!("/registry/core/pods/{namespace}/")).map(|record| decode(&record.value));
            let pod = pods.find(|pod| !matches!(text(&pod["status"]["phase"]), "Succeeded" | "Failed") && uses_secret(pod, name))?;
            Some(format!("pod {} uses it; to end it, move the pod to a Secret of another name, and delete this one", text(&pod["metadata"]["name"])))
        }
        _ => {
            let node = entry.node.as_ref().filter(|node| state.get(format!("/registry/core/nodes/{node}").as_bytes()).is_some())?;
            Some(format!("node {node} uses it; to end its access, delete the Node and run `wheelhouse member remove --revoke` for its creator"))
        }
    }
}
