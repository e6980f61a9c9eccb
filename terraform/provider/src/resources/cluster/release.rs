//! Ends the hold of a clone, and names what that starts.

use wheelhouse_tenant_types::{ReleaseItem, ReleaseRequest};

use crate::framework::{Change, Context, Diagnostic, Value};
use crate::service::{CallError, LONG, patiently};

/// The objects that one warning names.
const MAX_NAMED: usize = 40;

/// For the plan of a clone that exists and is held.
pub async fn review(cx: &Context, change: &Change) -> Option<Diagnostic> {
    let releases = *change.prior.get("held") == Value::Bool(true) && *change.planned.get("held") == Value::Bool(false);
    let name = change.prior.get("name").text().filter(|_| releases && change.replace.is_empty())?;
    warning(cx, name, *change.planned.get("resume_jobs") == Value::Bool(true)).await
}

/// `is_new` means that no plan could list the objects.
pub async fn send(cx: &Context, name: &str, resume_jobs: bool, is_new: bool) -> Result<(), CallError> {
    if is_new && let Some(warning) = warning(cx, name, resume_jobs).await {
        cx.warn(warning);
    }
    let request = ReleaseRequest { resume_jobs };
    patiently(cx, LONG, || cx.api.release(name, &request)).await.map(drop)
}

/// A failed request does not fail the plan.
async fn warning(cx: &Context, name: &str, resume_jobs: bool) -> Option<Diagnostic> {
    let items = cx.api.release_plan(name).await.ok()?.value.items;
    let line = |item: &ReleaseItem| format!("{} {}", item.path(), item.fate(resume_jobs));
    let more = (items.len() > MAX_NAMED).then(|| format!("and {} more", items.len() - MAX_NAMED));
    let lines: Vec<String> = items.iter().take(MAX_NAMED).map(line).chain(more).collect();
    (!lines.is_empty()).then(|| Diagnostic::warning(format!("Released cluster {name} acts with its source's Secrets"), lines.join("\n")))
}
