//! Calls a cluster's admission webhooks.
//!
//! ```text
//! mutate:   own plugins -> each mutating hook in turn -> changed? own plugins again, and hooks that ask for it, once more
//! validate: own plugins -> all validating hooks at once
//!              '--> call.rs: a Service through its pod's tunnel, or a URL that is not private
//! ```
//!
//! What concerns a hook and what its answer means is decided in `wheelhouse_access::admission::webhooks`. A hook is sent objects in the version that its
//! rules name, which with `matchPolicy: Equivalent` may be another than the request's.

pub(crate) mod audit;
pub mod call;
pub(crate) mod pool;
mod wire;

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::Value;
use wheelhouse_access::admission::Plugin;
use wheelhouse_access::admission::server::{Matched, Server};
use wheelhouse_access::admission::webhooks::{Answered, Hook, Refusal, Seen, hooks};
use wheelhouse_access::admission::{Notes, Request};
use wheelhouse_meta::Status;
use wheelhouse_meta::apply::Managed;
use wheelhouse_meta::object::Object;
use wheelhouse_meta::patch::json_patch;

use self::audit::Invocation;
use crate::audit::latency::Layer;
use crate::registry::Call;
use crate::registry::surroundings::Surroundings;
use crate::request::Answer;
use crate::security::derived::{Derived, View};

/// Every webhook of the cluster, configurations by name.
#[derive(Default)]
pub struct Webhooks {
    mutating: BTreeMap<String, Vec<Arc<Hook>>>,
    validating: BTreeMap<String, Vec<Arc<Hook>>>,
}

impl Derived for Webhooks {
    const PREFIX: &'static str = "/registry/admissionregistration.k8s.io/";

    fn put(&mut self, key: &str, object: Option<Value>) {
        self.delete(key);
        let Some(object) = object else { return };
        let shared = |mutating: bool| hooks(&object, mutating).into_iter().map(Arc::new).collect::<Vec<_>>();
        match key.split_once('/') {
            Some(("mutatingwebhookconfigurations", name)) => drop(self.mutating.insert(name.to_owned(), shared(true))),
            Some(("validatingwebhookconfigurations", name)) => drop(self.validating.insert(name.to_owned(), shared(false))),
            _ => {}
        }
    }

    fn delete(&mut self, key: &str) {
        match key.split_once('/') {
            Some(("mutatingwebhookconfigurations", name)) => drop(self.mutating.remove(name)),
            Some(("validatingwebhookconfigurations", name)) => drop(self.validating.remove(name)),
            _ => {}
        }
    }
}

impl Webhooks {
    fn of(view: &View<Self>, call: &Call<'_>, mutating: bool) -> Vec<Arc<Hook>> {
        if !call.server.security.runs(if mutating { Plugin::MutatingAdmissionWebhook } else { Plugin::ValidatingAdmissionWebhook }) {
            return Vec::new();
        }
        let all = view.current(&**call.server.store());
        let all = if mutating { &all.mutating } else { &all.validating };
        all.values().flatten().cloned().collect()
    }
}

/// An admission that hooks are asked about.
#[derive(Clone, Copy)]
pub struct Admission<'a> {
    pub call: &'a Call<'a>,
    pub request: &'a Request<'a>,
    pub surroundings: &'a Surroundings<'a>,
}

/// Which hooks see an object for the second time: those that asked for it and were called before the object changed.
struct Reinvocation {
    called: Vec<bool>,
    wanted: Vec<bool>,
}

impl Reinvocation {
    fn changed(&mut self) {
        for (called, wanted) in self.called.iter_mut().zip(&mut self.wanted) {
            *wanted |= std::mem::take(called);
        }
    }
}

/// Lets the mutating hooks change `object`, which is of the version that the registry works in, after this server's own plugins have. There is
/// none for deletions, which hooks can only refuse.
pub async fn mutate(admission: Admission<'_>, mut object: Option<&mut Value>) -> Answer<()> {
    let hooks = Webhooks::of(&admission.call.server.extensions.webhooks, admission.call, true);
    let by_policy = admission.surroundings.is_mutated_by_policy();
    if hooks.is_empty() && !by_policy {
        return Ok(());
    }
    let mut reinvocation = Reinvocation { called: vec![false; hooks.len()], wanted: vec![false; hooks.len()] };
    // Boxed, because every write moves this future and few call a webhook.
    let changed = Box::pin(round(admission, &hooks, &mut reinvocation, false, object.as_deref_mut())).await?;
    let Some(object) = object.filter(|_| changed || by_policy) else { return Ok(()) };
    admission.surroundings.begin_again();
    let before = object.clone();
    admission.call.admit_by_own_plugins(admission.request, admission.surroundings, object).await?;
    if *object != before {
        reinvocation.changed();
    }
    Box::pin(round(admission, &hooks, &mut reinvocation, true, Some(object))).await.map(|_| ())
}

/// Asks the hooks one after the other, the second time only those that are wanted again. Tells whether one of them changed the object.
async fn round(
    admission: Admission<'_>,
    hooks: &[Arc<Hook>],
    reinvocation: &mut Reinvocation,
    again: bool,
    mut object: Option<&mut Value>,
) -> Answer<bool> {
    let mut changed = false;
    for (at, hook) in hooks.iter().enumerate() {
        if again && !reinvocation.wanted[at] {
            continue;
        }
        let Some(asked) = Asked::of(admission, hook, object.as_deref()).await? else { continue };
        let _waiting = admission.call.trail.timer(Layer::MutatingWebhook);
        let invocation = Invocation { trail: admission.call.trail, hook, is_reinvocation: again, index: at };
        let new = asked.change(admission, invocation).await.map(|new| new.filter(|new| Some(new) != object.as_deref()));
        invocation.mutated(matches!(new, Ok(Some(_))));
        if let (Some(new), Some(object)) = (new?, object.as_deref_mut()) {
            *object = new;
            changed = true;
            reinvocation.changed();
        }
        reinvocation.called[at] = hook.is_reinvoked();
    }
    Ok(changed)
}

/// Undoes a change that made `managedFields` unreadable, and returns Kubernetes' warning. A webhook
/// with outdated types drops the parts that it does not know.
fn restore_managed_fields(new: &mut Value, old: &Value) -> Option<String> {
    let before = old["metadata"]["managedFields"].as_array();
    let after = new["metadata"]["managedFields"].as_array().filter(|after| Some(*after) != before)?;
    let error = Managed::decode(after).err()?;
    match before {
        Some(entries) => new.metadata_mut().insert("managedFields".into(), entries.clone().into()),
        None => new.metadata_mut().remove("managedFields"),
    };
    Some(format!(
        ".metadata.managedFields was in an invalid state after admission; this could be caused by an outdated mutating admission controller; \
         please fix your requests: {error}"
    ))
}

/// Asks every validating hook; the first refusal in their order counts.
pub async fn validate(admission: Admission<'_>, object: Option<&Value>) -> Answer<()> {
    let hooks = Webhooks::of(&admission.call.server.extensions.webhooks, admission.call, false);
    let mut concerned = Vec::new();
    for hook in &hooks {
        concerned.extend(Box::pin(Asked::of(admission, hook, object)).await?);
    }
    let asking = concerned.iter().enumerate().map(|(index, asked)| async move {
        match asked.ask(admission).await {
            Ok(_) => Ok(()),
            Err(Refusal::Denied(status)) => Err(status),
            Err(Refusal::Failed(why)) => {
                asked.passed_over(&why, Invocation { trail: admission.call.trail, hook: asked.hook, is_reinvocation: false, index })
            }
        }
    });
    let _waiting = (!concerned.is_empty()).then(|| admission.call.trail.timer(Layer::ValidatingWebhook));
    futures::future::join_all(asking).await.into_iter().collect()
}

/// A hook whose business a request is, and the objects as it sees them.
struct Asked<'h> {
    hook: &'h Hook,
    matched: Matched,
    object: Option<Value>,
    old: Option<Value>,
}

impl<'h> Asked<'h> {
    async fn of(admission: Admission<'_>, hook: &'h Hook, object: Option<&Value>) -> Answer<Option<Self>> {
        let Admission { call, request, surroundings } = admission;
        let Some(matched) = hook.matches(request, object, &call.server.security.lookups()) else { return Ok(None) };
        if call.server.is_held() {
            call.warn([crate::server::held::skipped_webhook(&hook.name)]);
            return Ok(None);
        }
        let mut seen = [None, None];
        for (seen, object) in seen.iter_mut().zip([object, request.old]) {
            if let Some(object) = object {
                *seen = Some(surroundings.object_there(object, matched).await?);
            }
        }
        let [object, old] = seen;
        let asked = Self { hook, matched, object, old };
        let wants = || hook.wants(&asked.seen(request), &call.server.security.lookups());
        let is_wanted = if hook.has_conditions() { call.server.cpu().compute("admission", wants).await } else { wants() };
        if !is_wanted? {
            return Ok(None);
        }
        hook.check_dry_run(request)?;
        Ok(Some(asked))
    }

    fn seen<'a>(&'a self, request: &'a Request<'a>) -> Seen<'a> {
        Seen { request, matched: self.matched, object: self.object.as_ref(), old: self.old.as_ref() }
    }

    async fn ask(&self, admission: Admission<'_>) -> Result<Answered, Refusal> {
        let (call, hook) = (admission.call, self.hook);
        let uid = uuid::Uuid::new_v4().to_string();
        let review = hook.review(&self.seen(admission.request), &uid);
        let left = call::seconds_left(hook.timeout_seconds(), call.query.text("timeout"), call.server.clock.now().since(call.now));
        let answer = call::send_announcing(call.server, hook.client_config(), hook.timeout_seconds(), left, &review).await;
        let answer = answer.map_err(|error| Refusal::Failed(format!("failed to call webhook: {error}")))?;
        let mut notes = Notes::default();
        let answered = hook.read(&answer, &uid, &mut notes);
        call.trail.admitted(notes.annotations);
        call.warn(notes.warnings);
        answered
    }

    /// The object as a mutating hook wants it; `None` if it wants nothing, or if it failed and may.
    async fn change(&self, admission: Admission<'_>, invocation: Invocation<'_>) -> Answer<Option<Value>> {
        let patch = match self.ask(admission).await {
            Ok(answered) => answered.patch,
            Err(Refusal::Denied(status)) => return Err(status),
            Err(Refusal::Failed(why)) => return self.passed_over(&why, invocation).map(|()| None),
        };
        let Some(patch) = patch else { return Ok(None) };
        match wire::is_empty_patch(&patch) {
            Ok(true) => return Ok(None),
            Ok(false) => {}
            Err(why) => return self.passed_over(&format!("received undecodable patch in webhook response: {why}"), invocation).map(|()| None),
        }
        let Some(object) = &self.object else {
            let why = format!("admission webhook {:?} attempted to modify the object, which is not supported for this operation", self.hook.name);
            return Err(Status::internal_error(why).into());
        };
        // A patch that cannot be applied is no failure that a policy may pass over.
        let patched = json_patch(object, &patch).map_err(|error| Status::internal_error(error.to_string()))?;
        let mut patched = admission.surroundings.decode_mutated(patched, self.matched).map_err(Status::internal_error)?;
        admission.call.warn(restore_managed_fields(&mut patched, object));
        invocation.patched(&patch);
        admission.surroundings.object_here(patched, self.matched).await.map(Some)
    }

    fn passed_over(&self, why: &str, invocation: Invocation<'_>) -> Answer<()> {
        let hook = self.hook;
        if hook.fails_closed() {
            return Err(hook.failure(why));
        }
        invocation.failed_open();
        tracing::info!(configuration = %hook.configuration, hook = %hook.name, why, "ignored a failed webhook because its failurePolicy is Ignore");
        Ok(())
    }
}
