//! The one check before a machine is terminated. Pure, apart from [`Cleared::terminate`].
//!
//! Terminating a machine erases its disk. It takes a [`Cleared`], which only `check` creates.
//! `clippy.toml` forbids every other call of [`Provider::terminate`].

use std::time::Duration;

use crate::provider::{Provider, ProviderError};

/// How long a controller must itself have seen a retention as expired. A host that boots with its
/// clock far ahead has this long to correct it.
pub(crate) const EXPIRY_DELAY: Duration = Duration::from_secs(3600);

/// What the user has asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Consent {
    /// Nothing that covers all the machine's volumes: a roll, a repair, an autoscaler or the
    /// provider chose the machine, or the group has more machines than its size.
    None,
    /// A recorded request gave up its volumes, or its cluster is deleted.
    Removal,
    /// Its cluster has expired, which gives up all that no copy covers.
    Expiry,
    /// The removal, and the retention has expired or the user has discarded the machine.
    Erasure,
}

/// Whether a machine's volumes have the copy that they must get before it goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LastCopy {
    /// They have it, or no copy can cover them.
    Settled,
    Due,
    /// It is due, and the machine's node is not ready.
    Unreachable,
}

/// What is known of a machine.
pub(crate) struct Facts {
    pub is_ours: bool,
    /// Whether [data](crate::data) is on its disk. `None` if that is unknown.
    pub holds_claims: Option<bool>,
    pub consent: Consent,
    pub last_copy: LastCopy,
    /// The provider can stop it, and note until when.
    pub can_retain: bool,
}

#[derive(Debug, PartialEq)]
pub(crate) enum Verdict {
    Terminate(Cleared),
    /// Stop it, and keep its disk for some days.
    Retain,
    AwaitLastCopy,
    Refuse,
}

/// A machine that may be terminated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cleared(String);

pub(crate) fn check(instance: &str, facts: &Facts) -> Verdict {
    let may_hold_claims = facts.holds_claims != Some(false);
    match facts.consent {
        _ if !facts.is_ours => Verdict::Refuse,
        Consent::None if may_hold_claims => Verdict::Refuse,
        Consent::Removal | Consent::Expiry if facts.last_copy == LastCopy::Due => Verdict::AwaitLastCopy,
        // Its last writes are nowhere else.
        Consent::Removal if facts.last_copy == LastCopy::Unreachable && !facts.can_retain => Verdict::AwaitLastCopy,
        Consent::Removal if may_hold_claims && facts.can_retain => Verdict::Retain,
        _ => Verdict::Terminate(Cleared(instance.to_owned())),
    }
}

impl Cleared {
    /// The provider's ID of the machine.
    pub fn id(&self) -> &str {
        &self.0
    }

    /// Terminates the machine.
    #[allow(clippy::disallowed_methods, reason = "this is the gate")]
    pub async fn terminate(&self, provider: &dyn Provider) -> Result<(), ProviderError> {
        provider.terminate(&self.0).await
    }
}
