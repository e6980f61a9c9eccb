//! The tenant API as resources use it: what passes is waited out for a while, and what does not is explained to a person.

use std::time::{Duration, Instant};

use jiff::Timestamp;
use wheelhouse_base::Backoff;
use wheelhouse_kinds::fleet::cluster::settings::duration;
use wheelhouse_tenant_client::{ApiError, Reply};
use wheelhouse_tenant_types::{Cluster, ClusterState};

use crate::framework::validate::invalid;
use crate::framework::{Context, Diagnostic, Path};

/// How long one call is repeated.
#[derive(Clone, Copy, Debug)]
pub struct Patience {
    /// While nobody answers, or an answer breaks off.
    pub away: Duration,
    /// While the service answers that it cannot just now, and when to ask again.
    pub asked: Duration,
}

/// For questions: it covers a restart, and a person who got the address wrong still hears soon.
pub const SHORT: Patience = Patience { away: Duration::from_secs(5), asked: Duration::from_secs(60) };

/// For what changes something: things are made by the hundred.
pub const LONG: Patience = Patience { away: Duration::from_secs(60), asked: Duration::from_secs(60) };

/// How long to wait for something to be done, where the configuration says nothing: a cluster on an idle service takes half a second.
pub const DEFAULT_TIMEOUT: Duration = Duration::from_secs(300);

/// For how long after a creation a repetition takes over what an unfinished apply made. Whoever comes later most likely means something else by that
/// name.
const TAKE_OVER: Duration = Duration::from_secs(3600);

/// Pauses between repetitions: the first, doubling up to the last.
const PAUSE: Backoff = Backoff { first: Duration::from_millis(200), max: Duration::from_secs(2) };

/// Why a call came to nothing.
#[derive(Debug)]
pub enum CallError {
    Api(ApiError),
    /// A person interrupted Terraform.
    Interrupted,
}

impl CallError {
    pub fn code(&self) -> u16 {
        match self {
            CallError::Api(error) => error.code(),
            CallError::Interrupted => 0,
        }
    }
}

impl Patience {
    /// How long to wait before the next try, after `waited` so far; `None` when the error stands.
    fn wait(self, error: &ApiError, waited: Duration, pause: Duration) -> Option<Duration> {
        let (wanted, limit) = match error {
            ApiError::Refused { code: 429 | 502 | 503, retry_after: Some(seconds), .. } => (Duration::from_secs(*seconds).max(pause), self.asked),
            _ => (pause, self.away),
        };
        (error.may_pass() && waited + wanted <= limit).then_some(wanted)
    }
}

/// Repeats a call that may be repeated until it succeeds, is refused for good, or patience ends.
pub async fn patiently<T, F>(cx: &Context, patience: Patience, call: impl Fn() -> F) -> Result<T, CallError>
where
    F: Future<Output = Result<T, ApiError>>,
{
    let (started, mut pause) = (Instant::now(), PAUSE.first);
    let mut stop = cx.stop.clone();
    loop {
        let error = match stop.or(call()).await {
            None => return Err(CallError::Interrupted),
            Some(Ok(done)) => return Ok(done),
            Some(Err(error)) => error,
        };
        let Some(wanted) = patience.wait(&error, started.elapsed(), pause) else { return Err(CallError::Api(error)) };
        tracing::debug!(%error, "request failed; retrying");
        if stop.or(tokio::time::sleep(wanted)).await.is_none() {
            return Err(CallError::Interrupted);
        }
        pause = PAUSE.after(pause);
    }
}

/// Repeats a `follow_…` call of the client over whatever passes, until `clock` runs out. `call` receives the time that is left.
pub async fn follow<T, F>(cx: &Context, clock: Clock, call: impl Fn(Duration) -> F) -> Result<T, CallError>
where
    F: Future<Output = Result<T, ApiError>>,
{
    let to_the_end = Patience { away: clock.left(), asked: clock.left() };
    let followed = patiently(cx, to_the_end, || call(clock.left())).await;
    followed.map_err(|error| match error {
        // The whole of the time that was allowed, and not what was left of it.
        CallError::Api(ApiError::TimedOut { what, .. }) => CallError::Api(ApiError::TimedOut { what, seconds: clock.limit.as_secs() }),
        error => error,
    })
}

/// The cluster that a name or an id stands for. The id of a cluster is unknown until it is made, so a reference to it waits for that, where one to the
/// name, which is known from the beginning, does not.
pub async fn cluster(cx: &Context, name_or_id: &str) -> Result<Cluster, CallError> {
    Ok(patiently(cx, SHORT, || cx.api.cluster_by_name_or_id(name_or_id)).await?.value)
}

/// Reads something that may not exist.
pub async fn find<T, F>(cx: &Context, call: impl Fn() -> F) -> Result<Option<T>, CallError>
where
    F: Future<Output = Result<Reply<T>, ApiError>>,
{
    match patiently(cx, SHORT, call).await {
        Ok(found) => Ok(Some(found.value)),
        Err(error) if error.code() == 404 => Ok(None),
        Err(error) => Err(error),
    }
}

/// Deletes something. What is already gone counts as deleted.
pub async fn remove<F>(cx: &Context, patience: Patience, summary: &str, call: impl Fn() -> F) -> Result<(), Vec<Diagnostic>>
where
    F: Future<Output = Result<(), ApiError>>,
{
    match patiently(cx, patience, call).await {
        Err(error) if error.code() != 404 => Err(explain(cx, summary, error)),
        _ => Ok(()),
    }
}

/// The cluster of a node group or token. `None` if it is deleted, or if another cluster has its name. An older state has no `id`.
pub async fn parent(cx: &Context, name: &str, id: Option<&str>) -> Result<Option<Cluster>, CallError> {
    let cluster = find(cx, || cx.api.cluster(name)).await?;
    Ok(cluster.filter(|cluster| cluster.state != ClusterState::Deleting && id.is_none_or(|id| id == cluster.id)))
}

/// Fails at once for a suspended cluster. The tenant API's own refusal would not name Terraform's remedy.
pub fn running(cluster: &Cluster) -> Result<(), CallError> {
    if !cluster.suspended {
        return Ok(());
    }
    let advice = format!("Run `wheelhouse cluster resume {}`, or apply `suspended = false` with `-target`", cluster.name);
    Err(CallError::Api(ApiError::Answer(format!("The cluster is suspended. {advice}"))))
}

/// The items of a collection. `what` names them in errors.
pub async fn list<T, F>(cx: &Context, what: &str, call: impl Fn() -> F) -> Result<Vec<T>, Vec<Diagnostic>>
where
    F: Future<Output = Result<Vec<Reply<T>>, ApiError>>,
{
    let items = patiently(cx, SHORT, call).await.map_err(|error| explain(cx, &format!("Failed to list {what}"), error))?;
    Ok(items.into_iter().map(|item| item.value).collect())
}

/// Whether an unfinished apply may have just asked for what was created at this time.
pub fn is_fresh(created_at: Option<&str>, now: Timestamp) -> bool {
    let created = created_at.and_then(|text| text.parse::<Timestamp>().ok());
    created.is_some_and(|created| now.as_second() - created.as_second() <= TAKE_OVER.as_secs() as i64)
}

/// How long something may take, from when it began.
#[derive(Clone, Copy)]
pub struct Clock {
    started: Instant,
    limit: Duration,
}

impl Clock {
    /// `timeout` as the configuration has it.
    pub fn start(timeout: Option<&str>) -> Self {
        Self { started: Instant::now(), limit: timeout.and_then(duration).unwrap_or(DEFAULT_TIMEOUT) }
    }

    pub fn left(self) -> Duration {
        self.limit.saturating_sub(self.started.elapsed())
    }

    /// For one call on the way: a service that asks to come back later has all the time that there is.
    pub fn patience(self) -> Patience {
        Patience { away: LONG.away.min(self.left()), asked: self.left() }
    }
}

/// [`explain`] for an error that the attribute `name` has caused.
pub(crate) fn explain_at(cx: &Context, name: &str, summary: &str, error: CallError) -> Vec<Diagnostic> {
    explain(cx, summary, error).into_iter().map(|diagnostic| diagnostic.at(Path::attribute(name))).collect()
}

/// What a person is told. `summary` says what did not happen, e.g. `Failed to create cluster demo`.
pub fn explain(cx: &Context, summary: &str, error: CallError) -> Vec<Diagnostic> {
    let error = match error {
        CallError::Interrupted => return vec![Diagnostic::error(summary, "Terraform was interrupted. Apply again to continue.")],
        CallError::Api(error) => error,
    };
    let address = cx.api.address();
    match error {
        ApiError::Refused { code: 401, problem, .. } => vec![Diagnostic::error(
            "Invalid API key",
            format!(
                "The tenant API at {address} returned: {}. Set `api_key` in the provider block or WHEELHOUSE_API_KEY to a valid key; \
                 `wheelhouse api-key create` creates one.",
                problem.detail
            ),
        )],
        ApiError::Refused { problem, .. } if !problem.errors.is_empty() => problem
            .errors
            .iter()
            .map(|field| {
                // An upgrade's `to` is the cluster's `version`.
                let path = Path::of_field(if field.field == "to" { "version" } else { &field.field });
                Diagnostic { detail: format!("{path}: {}.", field.message), ..invalid(path, "") }
            })
            .collect(),
        ApiError::Refused { problem, .. } => vec![Diagnostic::error(summary, format!("The tenant API returned: {}.", problem.detail))],
        ApiError::Unreachable { reason, .. } => vec![Diagnostic::error(
            "Failed to connect to the tenant API",
            format!(
                "{summary}: cannot connect to {address}: {reason}. Check that the service is running, and check `endpoint` and `ca` in the provider block (or \
                 WHEELHOUSE_ENDPOINT and WHEELHOUSE_CA)."
            ),
        )],
        ApiError::Slow { seconds, .. } => {
            vec![Diagnostic::error("The tenant API timed out", format!("{summary}: no response from {address} within {seconds} s."))]
        }
        ApiError::TimedOut { what, seconds } => vec![Diagnostic::error(
            summary,
            format!("Timed out: {what} after {seconds} s. The operation continues in the background. Set `timeouts` to wait longer."),
        )],
        other => vec![Diagnostic::error(summary, format!("{other}."))],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_is_fresh_is_taken_over() {
        let now: Timestamp = "2026-12-01T12:00:00Z".parse().unwrap();
        assert!(is_fresh(Some("2026-12-01T11:30:00Z"), now));
        assert!(is_fresh(Some("2026-12-01T12:00:30Z"), now), "the service's clock is a little ahead");
        assert!(!is_fresh(Some("2026-12-01T10:30:00Z"), now));
        assert!(!is_fresh(None, now));
    }

    #[test]
    fn a_service_that_says_when_to_come_back_is_waited_for_longer_than_one_that_is_away() {
        let refused = |code, retry_after| ApiError::Refused { code, problem: Default::default(), retry_after };
        let away = ApiError::Unreachable { address: String::new(), reason: String::new(), sent: false };
        let (pause, seconds) = (PAUSE.first, Duration::from_secs);
        for code in [429, 502, 503] {
            assert_eq!(SHORT.wait(&refused(code, Some(2)), seconds(30), pause), Some(seconds(2)), "{code}");
            assert_eq!(SHORT.wait(&refused(code, Some(2)), seconds(59), pause), None, "{code}: not for ever");
        }
        assert_eq!(SHORT.wait(&refused(503, None), seconds(30), pause), None, "it does not say when");
        assert_eq!(SHORT.wait(&away, seconds(3), pause), Some(pause));
        assert_eq!(SHORT.wait(&away, seconds(30), pause), None);
        assert_eq!(SHORT.wait(&refused(422, Some(2)), seconds(0), pause), None, "refused for good");
        assert!(Clock::start(Some("2s")).patience().wait(&refused(503, Some(5)), seconds(0), pause).is_none(), "the timeout is the configuration's");
    }

    #[test]
    fn timeouts_have_a_default() {
        assert!(Clock::start(None).left() > Duration::from_secs(290));
        assert!(Clock::start(Some("90s")).left() <= Duration::from_secs(90));
    }
}
