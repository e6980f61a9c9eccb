//! The admission phases: built-in plugins and policies first, then webhooks. They take the whole request, because a webhook receives it.
//!
//! Only this module creates [`Mutated`] and [`Admitted`]. The write loop and the handlers of subresources require the latter, so code that
//! skips a phase does not compile.

use serde_json::Value;
use wheelhouse_access::admission::{self, Operation};
use wheelhouse_client::Identity;

use super::Call;
use super::own_body::BodyType;
use super::surroundings::Surroundings;
use crate::request::Answer;
use crate::webhooks::{self, Admission};
use crate::{conversion, heavy};

/// Proof that mutating admission has run.
#[derive(Clone, Copy)]
pub struct Mutated(());

/// Proof that both phases of admission have allowed the request.
#[derive(Clone, Copy)]
pub struct Admitted(());

impl Admitted {
    /// For a commit that completes an earlier, admitted one.
    pub(super) const CONTINUED: Self = Self(());
}

impl Call<'_> {
    /// False if admission sees the request's [own body](super::own_body) instead.
    pub fn admits_stored_object(&self) -> bool {
        BodyType::of(self.route).is_none()
    }

    /// Mutating admission.
    pub async fn admit_mutating(&self, operation: Operation, object: &mut Value, old: Option<&Value>, dry_run: bool) -> Answer<Mutated> {
        let attributes = self.attributes();
        let surroundings = Surroundings::of(self, operation);
        let request = surroundings.request(&attributes, old, dry_run);
        self.admit_by_own_plugins(&request, &surroundings, object).await?;
        webhooks::mutate(Admission { call: self, request: &request, surroundings: &surroundings }, Some(object)).await?;
        Ok(Mutated(()))
    }

    /// Mutating admission without webhooks.
    pub async fn admit_by_own_plugins(&self, request: &admission::Request<'_>, surroundings: &Surroundings<'_>, object: &mut Value) -> Answer<()> {
        let original = conversion::is_needed(self.resource()).then(|| object.clone());
        // Repeats only if a policy matches another version of a custom resource, which a conversion webhook must produce first.
        loop {
            let admitted = heavy::admission(self.server, heavy::MUTATING_BINDINGS, self.server.security.admit_mutating(request, object)).await;
            if !surroundings.learn().await? {
                return admitted;
            }
            if let Some(original) = &original {
                object.clone_from(original);
            }
        }
    }

    /// Validating admission.
    pub async fn admit_validating(&self, _: Mutated, operation: Operation, object: &Value, old: Option<&Value>, dry_run: bool) -> Answer<Admitted> {
        self.validate(operation, Some(object), old, dry_run).await
    }

    /// Both phases for a delete, which mutating webhooks may refuse as well.
    pub async fn admit_delete(&self, old: &Value, dry_run: bool) -> Answer<Admitted> {
        if self.is_from_definition_finalizer() {
            return Ok(Admitted(()));
        }
        self.validate(Operation::Delete, None, Some(old), dry_run).await
    }

    /// As in Kubernetes, the objects of a deleted definition are removed without admission: their
    /// operator's webhook is often gone by then. Only the leader's in-process requests have a
    /// fence, so a client cannot get here by impersonation.
    fn is_from_definition_finalizer(&self) -> bool {
        self.fence.is_some() && self.resource().is_custom() && self.user.name == Identity::loopback().user
    }

    async fn validate(&self, operation: Operation, object: Option<&Value>, old: Option<&Value>, dry_run: bool) -> Answer<Admitted> {
        let attributes = self.attributes();
        let surroundings = Surroundings::of(self, operation);
        let request = surroundings.request(&attributes, old, dry_run);
        let admission = Admission { call: self, request: &request, surroundings: &surroundings };
        if operation == Operation::Delete {
            webhooks::mutate(admission, None).await?;
        }
        // Repeats in the same rare case as `admit_by_own_plugins`.
        let (admitted, notes) = loop {
            let mut notes = admission::Notes::default();
            let phase = self.server.security.admit_validating(&request, object, &mut notes);
            let admitted = heavy::admission(self.server, heavy::VALIDATING_BINDINGS, phase).await;
            if !surroundings.learn().await? {
                break (admitted, notes);
            }
        };
        surroundings.count_pod_verdicts();
        self.trail.admitted(notes.annotations);
        self.warn(notes.warnings);
        admitted?;
        webhooks::validate(admission, object).await?;
        Ok(Admitted(()))
    }

    /// Admits a stream such as `exec`. A webhook's changes to `options` are visible to later webhooks, but do not affect the stream.
    pub async fn admit_connect(&self, mut options: Value) -> Answer<Admitted> {
        let operation = Operation::Connect;
        let attributes = self.attributes();
        let surroundings = Surroundings::of(self, operation);
        let request = surroundings.request(&attributes, None, false);
        webhooks::mutate(Admission { call: self, request: &request, surroundings: &surroundings }, Some(&mut options)).await?;
        self.validate(operation, Some(&options), None, false).await
    }
}
