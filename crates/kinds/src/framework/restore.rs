//! A kind's part in a restore of objects, which writes past objects into a running cluster.
//!
//! ```text
//! missing:  adapt --> inherit, if replacing --> reconnect --> casualties --> create --> describe_create
//! existing: adapt --> casualties --> update --> describe_update
//! ```
//!
//! The hooks are pure, and `live` is the present object of the same name. A note tells the user how
//! a restored object differs from what it was.

use serde_json::Value;

use super::backup::remove;
use super::cluster_state::ApiResult;
use super::deletion::Propagation;
use super::kind::KindInfo;
use super::refill::Refiller;
pub use super::status::has_condition;

/// Where a kind departs from the generic restore.
#[derive(Clone, Copy)]
pub struct Restore {
    /// Whether a past object had ended, so that it does not return.
    pub has_ended: Option<fn(&Value) -> bool>,
    /// A kind, and the annotation that names an object of it which must return first.
    pub follows: Option<(&'static KindInfo, &'static str)>,
    /// A kind whose objects a controller deletes after a write, although they have no owner.
    pub collects: Option<(&'static KindInfo, Collects)>,
    /// Kinds, and the fields of the spec that name an object of them which admission looks up.
    pub prerequisites: &'static [(&'static KindInfo, &'static str)],
    /// It fails without its controller: it would run pods that no controller updates or stops.
    pub needs_controller: bool,
    /// Its controller scales and renumbers it, so a controlled one returns only if it is missing.
    pub records_rollout: bool,
    /// A new object gets its old status.
    pub keeps_status: bool,
    /// The name of the object that a controller creates as soon as a namespace returns.
    pub placeholder: Option<&'static str>,
    /// How to delete an object whose immutable fields differ. `None` if that would destroy data.
    pub replacement: Option<Propagation>,
    /// A condition of a new object that the restore waits for, and the note if it does not come.
    pub awaits: Option<(&'static str, &'static str)>,
    /// Whether the object runs pods that mount the claim of this name.
    pub mounts: fn(object: &Value, claim: &str) -> bool,
    /// Set for a kind that stands for data.
    pub missing_data: Option<FindMissingData>,
    /// Set if that data has copies.
    pub refiller: Option<&'static Refiller>,
    /// Whether `live` counts as `past`, although it has another uid.
    pub is_continued: Option<fn(past: &Value, live: &Value) -> bool>,
    pub adapt: Adapt,
    /// Takes fields from the object that was deleted to make room.
    pub inherit: fn(object: &mut Value, replaced: &Value),
    /// Lets an object that is about to be created find what it was bound to.
    pub reconnect: fn(object: &mut Value, now: &dyn Present) -> Reconnection,
    /// Finds what a controller will delete once the object is written.
    pub casualties: fn(object: &Value, live: Option<&Value>, now: &dyn Present) -> Vec<Casualty>,
    /// Returns the notes for a new object.
    pub describe_create: fn(past: &Value, created: &Value, is_dry_run: bool) -> Vec<String>,
    /// Returns the notes for an existing object.
    pub describe_update: fn(past: &Value, live: &Value, updated: &Value) -> Vec<String>,
}

/// Makes a past object fit the present. Returns a note, or why the object cannot return.
pub type Adapt = fn(object: &mut Value, live: Option<&Value>, now: &dyn Present) -> ApiResult<Option<String>>;

/// Whether a write takes the object `name` of its namespace along. `after` is `None` for a deletion.
pub type Collects = fn(before: &Value, after: Option<&Value>, name: &str) -> bool;

impl Restore {
    pub(crate) const DEFAULT: Self = Self {
        has_ended: None,
        follows: None,
        collects: None,
        prerequisites: &[],
        needs_controller: false,
        records_rollout: false,
        keeps_status: false,
        placeholder: None,
        replacement: Some(Propagation::Orphan),
        awaits: None,
        mounts: |_, _| false,
        missing_data: None,
        refiller: None,
        is_continued: None,
        adapt: |_, _, _| Ok(None),
        inherit: |_, _| {},
        reconnect: |_, _| Reconnection::default(),
        casualties: |_, _, _| Vec::new(),
        describe_create: |_, _, _| Vec::new(),
        describe_update: |_, _, _| Vec::new(),
    };

    /// Its deletion destroys data.
    pub(crate) const IRREPLACEABLE: Self = Self { replacement: None, ..Self::DEFAULT };

    /// A replacement deletes its dependents, which would otherwise stay next to the new ones.
    pub(crate) const CASCADING: Self = Self { replacement: Some(Propagation::Background), ..Self::DEFAULT };

    /// A workload that is replaced together with its pods.
    pub(crate) const WORKLOAD: Self = Self { needs_controller: true, mounts: template_mounts, ..Self::CASCADING };
}

/// The result of [`Restore::missing_data`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MissingData {
    /// The data cannot return.
    Gone,
    /// The data may exist, but the object is missing or stands for other data.
    Detached,
    /// The object waits for its old data, which may not exist.
    Unknown,
}

/// Whether the spec of a pod has a volume for the claim.
pub(crate) fn pod_mounts(pod: &Value, claim: &str) -> bool {
    pod["spec"]["volumes"].as_array().into_iter().flatten().any(|volume| volume["persistentVolumeClaim"]["claimName"] == claim)
}

/// [`Restore::mounts`] of a kind with a pod template.
pub(crate) fn template_mounts(workload: &Value, claim: &str) -> bool {
    workload["spec"]["replicas"] != 0 && pod_mounts(&workload["spec"]["template"], claim)
}

/// The result of [`Restore::reconnect`].
#[derive(Default)]
pub struct Reconnection {
    pub note: Option<String>,
    /// Another object to update first.
    pub update: Option<(&'static KindInfo, Value)>,
}

/// An object in the namespace of a restored one that is deleted as a consequence.
pub struct Casualty {
    pub kind: &'static KindInfo,
    pub name: String,
    pub note: String,
    /// Another object to update first, so that no data is lost.
    pub update: Option<(&'static KindInfo, Value)>,
}

/// The cluster that an object returns to. `namespace` is ignored for a cluster-scoped kind.
pub trait Present {
    /// `None` if the object is missing or unreadable.
    fn get(&self, kind: &KindInfo, namespace: &str, name: &str) -> Option<Value>;

    /// The names that start with `prefix`.
    fn names(&self, kind: &KindInfo, namespace: &str, prefix: &str) -> Vec<String>;

    /// Whether the restore is only a preview.
    fn is_dry_run(&self) -> bool;

    /// Reads only the metadata. `None` if the object is missing.
    fn uid_of(&self, kind: &KindInfo, namespace: &str, name: &str) -> Option<String>;

    /// Whether a dry run would have created the object by now.
    fn is_assumed(&self, kind: &KindInfo, namespace: &str, name: &str) -> bool;

    /// Whether the store has this key outside the objects, such as an allocator's reservation.
    fn is_reserved(&self, key: &str) -> bool;

    /// Whether the restore undoes one request.
    fn is_undo(&self) -> bool;

    /// Whether the user allows to delete and create an object whose immutable fields differ.
    fn may_replace(&self) -> bool;

    /// Whether the user accepts objects whose data is gone.
    fn accepts_loss(&self) -> bool;
}

/// Gives a field of `map` the value that it has in `live`, or removes it.
pub fn keep(map: &mut Value, live: &Value, field: &str) {
    match live.get(field) {
        Some(value) => map[field] = value.clone(),
        None => remove(map, "", &[field]),
    }
}

/// [`keep`] for annotations. Leaves no empty map.
pub fn keep_annotations(object: &mut Value, live: &Value, names: &[&str]) {
    let mut annotations = object["metadata"]["annotations"].take();
    for name in names {
        keep(&mut annotations, &live["metadata"]["annotations"], name);
    }
    match annotations.as_object() {
        Some(map) if !map.is_empty() => object["metadata"]["annotations"] = annotations,
        _ => remove(object, "/metadata", &["annotations"]),
    }
}

/// Returns why a past object does not have its data now.
pub type FindMissingData = fn(past: &Value, now: &dyn Present) -> Option<MissingData>;
