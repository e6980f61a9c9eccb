//! Format levels let different builds share a group: a replica writes only what its readers have advertised that they decode.
//!
//! A log entry needs the group's level, the lowest among voters and learners. A member that is down counts as the previous release, because it
//! may come back with that. The service's level cannot decide this, because a cluster must work while the system cluster is down.

use wheelhouse_mvcc::Command;

use crate::group::Group;
use crate::membership::Member;

/// A build decodes everything up to its level.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FormatLevel(pub u8);

impl FormatLevel {
    /// The level of the previous release.
    pub const BASE: Self = Self(3);
    /// This build's level.
    pub const CURRENT: Self = Self(3);

    /// The match is exhaustive, so that a new command does not compile without a level.
    fn required_by(command: &Command) -> Self {
        match command {
            Command::Txn { txn: _, fence: _ }
            | Command::Compact { revision: _ }
            | Command::LeaseGrant { id: _, ttl_secs: _ }
            | Command::LeaseRevoke { id: _ }
            | Command::LeaseRenew { id: _ }
            | Command::Rebase { revision: _ } => Self::BASE,
        }
    }
}

impl Group {
    /// The highest level that all members decode.
    pub fn format_level(&self) -> FormatLevel {
        self.members().iter().map(|member| self.advertised_level(member)).min().unwrap_or(FormatLevel::BASE)
    }

    pub fn all_members_decode(&self, command: &Command) -> bool {
        let required = FormatLevel::required_by(command);
        required == FormatLevel::BASE || required <= self.format_level()
    }

    fn advertised_level(&self, member: &Member) -> FormatLevel {
        if member.replica == self.id.replica {
            return FormatLevel::CURRENT;
        }
        self.peers.advert(&member.host).map_or(FormatLevel::BASE, |advert| advert.level)
    }
}
