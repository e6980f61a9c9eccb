//! Whose log it is: a cluster's, or an account's.

use serde_json::Value;
use wheelhouse_audit_log::LogId;
use wheelhouse_base::ClusterId;
use wheelhouse_kinds::fleet::GROUP;
use wheelhouse_mvcc::{KeyRange, KeyValue, Snapshot};
use wheelhouse_objects::stored;

/// Which of a replica's logs is meant.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Owner {
    Cluster,
    /// The log is named by the Tenant's uid, so a new account with the same id cannot read the old one's.
    Account {
        id: String,
        uid: String,
    },
}

impl Owner {
    /// The account `id`, if the system cluster has it.
    pub fn account(system: &Snapshot, id: &str) -> Option<Self> {
        Self::of_tenant(system.get(format!("/registry/{GROUP}/tenants/{id}").as_bytes())?)
    }

    pub fn accounts(system: &Snapshot) -> Vec<Self> {
        system.records(&KeyRange::prefix(format!("/registry/{GROUP}/tenants/"))).filter_map(|record| Self::of_tenant(record)).collect()
    }

    fn of_tenant(record: &KeyValue) -> Option<Self> {
        let metadata: Value = serde_json::from_slice(&stored::metadata_json(&record.value, 0)).ok()?;
        Some(Self::Account { id: metadata["name"].as_str()?.to_owned(), uid: metadata["uid"].as_str()?.to_owned() })
    }

    /// Names the spool's folder, and the log in a batch.
    pub fn name(&self) -> String {
        match self {
            Self::Cluster => "cluster".to_owned(),
            Self::Account { id, uid } => format!("{id}.{uid}"),
        }
    }

    pub fn parse(name: &str) -> Option<Self> {
        match name.rsplit_once('.') {
            Some((id, uid)) => Some(Self::Account { id: id.to_owned(), uid: uid.to_owned() }),
            None => (name == "cluster").then_some(Self::Cluster),
        }
    }

    pub fn log(&self, cluster: &ClusterId) -> LogId {
        match self {
            Self::Cluster => LogId::cluster(cluster),
            Self::Account { uid, .. } => LogId::account(uid),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn account_that_is_created_again_has_another_log() {
        let [old, new] = ["1111", "2222"].map(|uid| Owner::Account { id: "a.b".to_owned(), uid: uid.to_owned() });
        assert_ne!(old.log(&ClusterId::system()), new.log(&ClusterId::system()));
        for owner in [old, new, Owner::Cluster] {
            assert_eq!(Owner::parse(&owner.name()), Some(owner));
        }
        assert_eq!(Owner::parse("lost+found"), None);
    }
}
