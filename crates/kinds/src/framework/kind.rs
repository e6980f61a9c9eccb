//! Per-kind hooks of the generic registry: defaults, validation, strategy and table columns.
//!
//! ```text
//! request body -> decode, prune -> default -> admission (mutating) -> prepare_create | prepare_update -> admission (validating) -> store
//! stored object -> row, selectable_fields
//! ```
//!
//! The registry works on `serde_json::Value`; a built-in kind works on its typed struct. [`TypedKind`] is what a built-in kind's folder
//! implements, [`Typed`] adapts it to [`Kind`], and a custom resource implements [`Kind`] directly.

use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::sync::OnceLock;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use wheelhouse_base::Timestamp;
use wheelhouse_meta::field::{ErrorList, FieldError, Path};
use wheelhouse_meta::object::Object as _;
use wheelhouse_schema::{Gate, Minor, Schema, catalog_of, gated, struct_catalog};

pub use super::gates::{Dropping, GatedError, Prepared};
pub use super::info::{Action, KindInfo, Scope, Subresource, Verb};
pub use super::later_fields::LaterField;
use super::later_fields::LaterFields;
use super::managed_fields::{self, ManagedFields};
use super::scale::ScalePaths;
use super::status_template::StatusTemplate;
use super::strategy::Strategy;
use super::{conversion, gates, overwrite, ratchet, semantic, typed, warnings};

/// What may stand as `metadata.name`, and with a trailing dash removed as `metadata.generateName`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum NameRule {
    /// A DNS-1123 subdomain: most kinds.
    #[default]
    Subdomain,
    /// The same rule with the newer text about length, and not for `generateName`: replication controllers, device classes.
    SubdomainBytes,
    /// A DNS-1123 label: namespaces, stateful sets.
    Label,
    /// A DNS-1035 label: services.
    Label1035,
    /// Anything that fits one segment of a URL path: the RBAC kinds.
    PathSegment,
    /// The kind's own validation says: [`Kind::prepare_create`] reports bad names. The registry then only requires that they fit into a URL.
    Own,
}

/// A further group and version under which the same stored objects are served. The functions work in place on the decoded object and also
/// set `apiVersion` and `kind`.
#[derive(Clone, Copy, Debug)]
pub struct OtherVersion {
    pub group: &'static str,
    pub version: &'static str,
    /// Defaults of this version; they run before `to_stored`, which is followed by no other defaults.
    pub default: fn(&mut Value),
    pub to_stored: fn(&mut Value),
    pub from_stored: fn(&mut Value),
    /// This version's field selectors and the stored version's names for them.
    pub selectable: &'static [(&'static str, &'static str)],
}

/// One table column (`meta.k8s.io/v1 TableColumnDefinition`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Column {
    pub name: &'static str,
    /// `string`, `integer`, `number`, `boolean` or `date`.
    pub kind: &'static str,
    /// `name` for the name column, else empty.
    pub format: &'static str,
    pub description: &'static str,
    /// 0 shows always, above 0 only with `-o wide`.
    pub priority: i32,
}

/// Who sent the request.
#[derive(Clone, Copy, Debug, Default)]
pub struct Requester<'a> {
    pub name: &'a str,
    /// Empty where the authenticator knows none.
    pub uid: &'a str,
    pub groups: &'a [String],
    pub extra: Option<&'a BTreeMap<String, Vec<String>>>,
}

/// What validation may look at beside the object: facts of the request, never the store.
#[derive(Clone, Copy, Debug, Default)]
pub struct RequestContext<'a> {
    pub now: Timestamp,
    /// The minor that the kind is served in, set by [`Typed`].
    pub minor: Minor,
    /// `None` only where no request stands behind a preparation.
    pub user: Option<Requester<'a>>,
    /// Randomness for names that the kind itself makes.
    pub seed: u64,
    /// Empty for the object itself.
    pub subresource: &'a str,
    /// Group and version under which the request came in; they differ from the stored ones where a kind has several versions.
    pub group: &'a str,
    pub version: &'a str,
    /// The object as it came, set by [`Typed`] for the few rules that tell an unset list or struct from an empty one.
    pub raw: Option<&'a Value>,
}

/// Errors refuse the write (422); warnings go into `Warning` headers, but only if nothing else refuses the write either.
#[derive(Clone, Debug, Default)]
pub struct Verdict {
    pub errors: ErrorList,
    pub warnings: Vec<String>,
}

/// A kind as the generic registry sees it. All methods are pure.
pub trait Kind: Send + Sync + 'static {
    fn info(&self) -> &KindInfo;

    /// Where the kind departs from the generic write path.
    fn strategy(&self) -> &Strategy {
        &Strategy::DEFAULT
    }

    fn name_rule(&self) -> NameRule {
        NameRule::default()
    }

    /// The schema of the stored version. Built-in kinds have theirs in the table; the fleet's kinds and custom resources bring their own.
    fn schema(&self) -> Option<Schema> {
        let info = self.info();
        struct_catalog().kind(info.group, info.version, info.kind).map(|kind| kind.schema.clone())
    }

    /// The gate without which the kind is not served.
    fn gate(&self) -> Option<Gate> {
        None
    }

    /// What a stored object uses that the older `minor` lacks: fields and values, each with its gate and its dotted path. The status and
    /// values that are only defaults do not count.
    fn gates_in_use(&self, object: &Value, minor: Minor) -> Vec<(Gate, String)> {
        let schema = if self.is_custom() { None } else { self.schema() };
        schema.map(|schema| gates::fields_in_use(object, &schema, minor)).unwrap_or_default()
    }

    /// Served beside [`KindInfo::version`]; empty for nearly every kind.
    fn other_versions(&self) -> &[OtherVersion] {
        &[]
    }

    /// Defaults of the served version; idempotent. Runs on every decoded request body and never on stored objects.
    fn default(&self, object: &mut Value);

    /// Clears what a creator may not set (status), sets what the server sets, and validates. Object metadata is validated by the registry,
    /// which has also filled it already: a generated name is final, uid and creation time are set.
    fn prepare_create(&self, object: &mut Value, cx: &RequestContext<'_>) -> Verdict;

    /// Restores from `old` what this request may not touch (status on the object itself, everything else on `status`), and validates.
    /// The registry raises the generation when [`Kind::spec_changed`] says so.
    fn prepare_update(&self, new: &mut Value, old: &Value, cx: &RequestContext<'_>) -> Verdict;

    /// [`Kind::prepare_update`], or without `old` [`Kind::prepare_create`], that also tells what the next minor would refuse.
    fn prepare_write(&self, new: &mut Value, old: Option<&Value>, cx: &RequestContext<'_>) -> Prepared {
        match old {
            Some(old) => self.prepare_update(new, old, cx).into(),
            None => self.prepare_create(new, cx).into(),
        }
    }

    /// The errors of an object that exists already: those of an update that changes nothing, before ratcheting.
    fn validate_stored(&self, object: &Value, cx: &RequestContext<'_>) -> ErrorList {
        self.prepare_update(&mut object.clone(), object, cx).errors
    }

    /// Whether [`Kind::prepare_update`] leaves `metadata.managedFields` as it is. Otherwise the registry restores it from a copy.
    fn keeps_managed_fields(&self) -> bool {
        false
    }

    /// The stored object plus the fields that Kubernetes stores but hides on reading, if it can have any. A PUT omits them, and so ends their
    /// ownership.
    fn with_hidden_fields(&self, object: &Value) -> Option<Value> {
        let _ = object;
        None
    }

    /// Whether `metadata.generation` rises: by default any difference outside `metadata` and `status`. Not to be asked for a write of `status`,
    /// since for some kinds a change of annotations counts.
    fn spec_changed(&self, new: &Value, old: &Value) -> bool {
        differs_outside_metadata_and_status(new, old)
    }

    /// Columns of its table; the first is the name.
    fn columns(&self) -> &[Column];

    /// One cell per column. There may be more, which are cut off wherever the columns are named.
    fn row(&self, object: &Value, now: Timestamp) -> Vec<Value>;

    /// Whether an object of that version converts to this one by a change of `apiVersion` alone.
    fn is_equivalent_to(&self, _api_version: &str) -> bool {
        false
    }

    /// [`Kind::row`] from the object's JSON. `None` if the caller must build a tree.
    fn row_from_json(&self, _json: &[u8], _now: Timestamp) -> Option<Vec<Value>> {
        None
    }

    /// Field selectors beyond `metadata.name` and `metadata.namespace`, with this object's values.
    fn selectable_fields(&self, object: &Value) -> Vec<(&'static str, String)> {
        let _ = object;
        Vec::new()
    }

    /// The names that [`Kind::selectable_fields`] may return; any other is `field label not supported`.
    fn selectable_names(&self) -> &[&'static str] {
        &[]
    }

    /// Annotations that upstream keeps as fields of its own, so that partial metadata, which it makes from its internal form, lacks them.
    fn annotations_from_fields(&self) -> &[&'static str] {
        &[]
    }

    /// How long a finished deletion may take by default (`DeleteOptions.gracePeriodSeconds` unset); `None` deletes at once.
    fn grace_period(&self, object: &Value) -> Option<i64> {
        let _ = object;
        None
    }

    /// Whether a cluster defined the kind for itself. Its objects have no protobuf form and no strategic merge, and items of its lists carry their type.
    fn is_custom(&self) -> bool {
        false
    }

    /// Brings an object that was read from the store up to what the kind is now, in the version that it lies in. Built-in kinds store complete
    /// objects.
    fn complete(&self, object: &mut Value) {
        let _ = object;
    }

    /// From the served version of a custom resource to the one that it is stored in. Built-in kinds have [`OtherVersion`].
    fn to_stored(&self, object: &mut Value) {
        let _ = object;
    }

    /// The way back, from whatever version the object lies in.
    fn to_served(&self, object: &mut Value) {
        let _ = object;
    }

    /// Who converts between the versions of a custom resource, if an apiVersion is not all that differs.
    fn conversion(&self) -> Option<&conversion::Webhook> {
        None
    }

    /// Where the replica counts of a custom resource's `scale` are; built-in kinds keep them where all of them do.
    fn scale(&self) -> Option<&ScalePaths> {
        None
    }

    /// The `openAPIV3Schema` of a custom resource, for documents.
    fn props(&self) -> Option<&Value> {
        None
    }

    /// What every answer in this version warns of.
    fn deprecation(&self) -> Option<&str> {
        self.strategy().deprecation
    }
}

/// A built-in kind's own logic on its typed struct. Every method has upstream's most common behaviour as its default.
///
/// The structs that the hooks of a write receive may lack `metadata.managed_fields`, which belongs to the registry.
pub trait TypedKind: Send + Sync + 'static {
    type Object: Serialize + DeserializeOwned + k8s_openapi::Metadata<Ty = ObjectMeta>;
    const INFO: KindInfo;
    const STRATEGY: Strategy = Strategy::DEFAULT;
    const NAME_RULE: NameRule = NameRule::Subdomain;
    /// JSON pointers of required structs whose absence must outlive the typed struct, which has no way to be without them.
    const NULLABLE: &'static [&'static str] = &[];
    const OTHER_VERSIONS: &'static [OtherVersion] = &[];
    /// See [`Kind::gate`].
    const GATE: Option<Gate> = None;
    const DROPPING: Dropping = Dropping::First;
    /// Status fields that some minor has and [`TypedKind::Object`] lacks. They are kept as they came.
    const LATER_FIELDS: &'static [LaterField] = &[];
    /// The gates with which [`TypedKind::gated_defaults`] sets more than before. Stored objects are not defaulted when they are read, so while one
    /// of these is on, an update is compared with the defaulted stored object.
    const DEFAULTING_GATES: &'static [Gate] = &[];

    /// For a kind whose [`TypedKind::STRATEGY`] depends on a gate.
    fn strategy_in(minor: Minor) -> &'static Strategy {
        let _ = minor;
        &Self::STRATEGY
    }

    /// See [`Kind::schema`]; `None` takes it from the table of built-in types.
    fn schema() -> Option<Schema> {
        None
    }

    fn default(object: &mut Self::Object) {
        let _ = object;
    }

    /// The defaults that depend on a gate. They are set after those of [`TypedKind::default`].
    fn gated_defaults(object: &mut Self::Object, minor: Minor) {
        let _ = (object, minor);
    }

    /// Errors about values that a gate allows or forbids. Rules that apply neither to `minor` nor to the next
    /// may be skipped. Unlike the errors of the other hooks, these also tell [`Kind::gates_in_use`] what stands in the way of a rollback.
    fn gated_rules(object: &Value, minor: Minor) -> Vec<GatedError> {
        let _ = (object, minor);
        Vec::new()
    }

    fn prepare_create(object: &mut Self::Object, cx: &RequestContext<'_>) -> Verdict;

    /// By default, the rules of a create: for a kind that has no status and no immutable field.
    fn prepare_update(new: &mut Self::Object, _old: &Self::Object, cx: &RequestContext<'_>) -> Verdict {
        Self::prepare_create(new, cx)
    }

    /// See [`Kind::with_hidden_fields`].
    fn with_hidden_fields(object: &Value) -> Option<Value> {
        let _ = object;
        None
    }

    /// See [`Kind::spec_changed`]; `None` leaves it to the comparison of everything outside metadata and status.
    fn spec_changed(new: &Self::Object, old: &Self::Object) -> Option<bool> {
        let _ = (new, old);
        None
    }

    /// Skips [`TypedKind::spec_changed`], and with it two decodings in each update. For a large kind that does not override it.
    const SPEC_CHANGED_BY_VALUE: bool = false;

    /// Answers [`TypedKind::spec_changed`] without the typed structs, where the values leave no doubt.
    fn spec_changed_from_values(new: &Value, old: &Value) -> Option<bool> {
        let _ = (new, old);
        None
    }

    /// Whether the hooks of a write to `status` work without `spec.template`.
    const STATUS_IGNORES_TEMPLATE: bool = false;

    const COLUMNS: &'static [Column] = &[super::table::NAME, super::table::CREATED_AT];

    /// One for each of [`TypedKind::COLUMNS`], but for the name, the age and the time of creation, which [`TypedKind::row`] fills.
    fn cells(_: &Self::Object, _: Timestamp) -> Vec<Value> {
        Vec::new()
    }

    /// Only a kind that shows one of those three in its own way overrides this.
    fn row(object: &Self::Object, now: Timestamp) -> Vec<Value> {
        super::table::row(Self::COLUMNS, k8s_openapi::Metadata::metadata(object), Self::cells(object, now), now)
    }

    const SELECTABLE: &'static [&'static str] = &[];

    /// For a kind whose [`TypedKind::SELECTABLE`] depends on a gate.
    fn selectable_in(minor: Minor) -> &'static [&'static str] {
        let _ = minor;
        Self::SELECTABLE
    }

    fn selectable_fields(object: &Self::Object) -> Vec<(&'static str, String)> {
        let _ = object;
        Vec::new()
    }

    /// The same without the typed struct, for kinds that are selected often: a watch asks this of every event. `None` leaves it to
    /// [`TypedKind::selectable_fields`].
    fn selectable_from_value(object: &Value) -> Option<Vec<(&'static str, String)>> {
        let _ = object;
        None
    }

    /// See [`Kind::annotations_from_fields`].
    const ANNOTATIONS_FROM_FIELDS: &'static [&'static str] = &[];

    fn grace_period(object: &Self::Object) -> Option<i64> {
        let _ = object;
        None
    }
}

/// Adapts a [`TypedKind`] to [`Kind`]. The value must already be pruned to the kind's schema, so a conversion cannot fail for shape; where it
/// does (a value the typed struct refuses), the error is reported as an internal field error and never panics.
pub struct Typed<T> {
    minor: Minor,
    schemas: OnceLock<Schemas>,
    kind: PhantomData<fn() -> T>,
}

/// Both are `None` for a kind that is not one of Kubernetes.
#[derive(Clone, Copy)]
struct Schemas {
    served: Option<&'static Schema>,
    /// The one that the typed struct follows: that of `k8s-openapi`'s version, if it has the kind.
    of_struct: Option<&'static Schema>,
}

impl<T: TypedKind> Typed<T> {
    pub const fn of(minor: Minor) -> Self {
        Self { minor, schemas: OnceLock::new(), kind: PhantomData }
    }

    fn schemas(&self) -> Schemas {
        *self.schemas.get_or_init(|| {
            let [served, of_struct] = [catalog_of(self.minor), struct_catalog()]
                .map(|types| types.kind(T::INFO.group, T::INFO.version, T::INFO.kind).map(|kind| &kind.schema));
            Schemas { served, of_struct: of_struct.or(served) }
        })
    }

    fn drop_disabled(&self, new: &mut Value, old: Option<&Value>) {
        if let Some(schema) = self.schemas().served {
            gated::drop_disabled(new, old, schema, self.minor);
        }
    }

    fn has_disabled(&self, object: &Value) -> bool {
        self.schemas().served.is_some_and(|schema| !gated::in_use(object, schema, self.minor).is_empty())
    }

    /// Whether objects that an older minor has stored may lack defaults.
    fn has_later_defaults(&self) -> bool {
        T::DEFAULTING_GATES.iter().any(|gate| self.minor.has(*gate))
    }

    fn defaulted(&self, object: &Value) -> Value {
        let mut object = object.clone();
        self.default(&mut object);
        object
    }

    fn spec_differs(&self, new: &Value, old: &Value) -> bool {
        let old = &*semantic::comparable(self.minor, &T::INFO, new, old, "");
        if let Some(changed) = T::spec_changed_from_values(new, old) {
            return changed;
        }
        let typed = if T::SPEC_CHANGED_BY_VALUE { None } else { Self::read_stored(new).ok().zip(Self::read_stored(old).ok()) };
        typed.and_then(|(new, old)| T::spec_changed(&new, &old)).unwrap_or_else(|| differs_outside_metadata_and_status(new, old))
    }

    fn read(object: &Value) -> Result<T::Object, Verdict> {
        typed::from_value(object).map_err(|error| Verdict::from(ErrorList::from(vec![FieldError::internal(&Path::root(), error)])))
    }

    /// Like [`Self::read`], but may leave out the managed fields.
    fn read_stored(object: &Value) -> Result<T::Object, Verdict> {
        managed_fields::read_without(object).map_or_else(|| Self::read(object), Ok)
    }

    /// Reads the struct, runs `hook` on it, and writes it back. `hook` also receives the object as it came.
    fn edit<R>(
        &self,
        object: &mut Value,
        stage: typed::Stage,
        hook: impl FnOnce(&mut T::Object, &Value) -> Result<R, Verdict>,
    ) -> Result<R, Verdict> {
        let schema = self.schemas().of_struct;
        let managed = ManagedFields::detach(object);
        let result = Self::read(object).and_then(|mut typed| {
            let result = hook(&mut typed, object)?;
            overwrite::write(&typed, object, schema, T::NULLABLE, stage);
            Ok(result)
        });
        managed.attach(object, schema);
        result
    }
}

impl<T: TypedKind> Kind for Typed<T> {
    fn info(&self) -> &KindInfo {
        &T::INFO
    }

    fn strategy(&self) -> &Strategy {
        T::strategy_in(self.minor)
    }

    fn name_rule(&self) -> NameRule {
        T::NAME_RULE
    }

    fn schema(&self) -> Option<Schema> {
        T::schema().or_else(|| self.schemas().served.cloned())
    }

    fn gate(&self) -> Option<Gate> {
        T::GATE
    }

    fn gates_in_use(&self, object: &Value, minor: Minor) -> Vec<(Gate, String)> {
        let mut used = self.schemas().served.map(|schema| gates::fields_in_use(object, schema, minor)).unwrap_or_default();
        if !used.is_empty() && self.has_later_defaults() {
            let mut without = object.clone();
            Self::of(minor).drop_disabled(&mut without, None);
            self.default(&mut without);
            let is_default = |pointer: &str| object.pointer(pointer).is_some_and(|value| without.pointer(pointer) == Some(value));
            used.retain(|(gate, path)| !(T::DEFAULTING_GATES.contains(gate) && is_default(&format!("/{}", path.replace('.', "/")))));
        }
        used.extend(gates::values_in_use::<T>(object, minor));
        used
    }

    fn other_versions(&self) -> &[OtherVersion] {
        T::OTHER_VERSIONS
    }

    fn default(&self, object: &mut Value) {
        let later = LaterFields::read(object, T::LATER_FIELDS, self.minor);
        // The struct lacks the alpha fields of other minors. Field ownership and mutating admission see them before they are dropped.
        let Schemas { served, of_struct } = self.schemas();
        let other = served.filter(|served| of_struct.is_some_and(|own| !std::ptr::eq(*served, own)) && self.has_disabled(object));
        let sent = other.map(|schema| (object.clone(), schema));
        // A body that the struct refuses is reported by the preparation that follows.
        let _ = self.edit(object, typed::Stage::Defaulted, |typed, _| {
            T::default(typed);
            T::gated_defaults(typed, self.minor);
            Ok(())
        });
        later.restore(object);
        if let Some((sent, schema)) = sent {
            gated::restore_disabled(object, &sent, schema, self.minor);
        }
    }

    fn prepare_create(&self, object: &mut Value, cx: &RequestContext<'_>) -> Verdict {
        self.prepare_write(object, None, cx).verdict
    }

    fn prepare_update(&self, new: &mut Value, old: &Value, cx: &RequestContext<'_>) -> Verdict {
        self.prepare_write(new, Some(old), cx).verdict
    }

    fn prepare_write(&self, new: &mut Value, old: Option<&Value>, cx: &RequestContext<'_>) -> Prepared {
        let (minor, writes_status) = (self.minor, cx.subresource == "status");
        if let Some(old) = old.filter(|old| T::DROPPING == Dropping::AfterGeneration && self.has_disabled(new) && self.spec_differs(new, old)) {
            new.metadata_mut().insert("generation".into(), (old.generation() + 1).into());
        }
        if !(writes_status && T::DROPPING == Dropping::UnlessStatusWrite) {
            self.drop_disabled(new, old);
        }
        semantic::canonicalize(self.minor, &T::INFO, new, old.unwrap_or(&Value::Null));
        let stored = old.map(|old| semantic::comparable(self.minor, &T::INFO, new, old, cx.subresource));
        let stored = stored.as_deref();
        let later = LaterFields::read(old.filter(|_| !writes_status).unwrap_or(&*new), T::LATER_FIELDS, minor);
        let detached = stored.filter(|_| writes_status && T::STATUS_IGNORES_TEMPLATE).and_then(|stored| StatusTemplate::detach(new, stored));
        let prepare = |typed: &mut T::Object, raw: &Value| {
            let cx = RequestContext { raw: Some(raw), minor, ..*cx };
            let Some(stored) = stored else { return Ok(T::prepare_create(typed, &cx)) };
            let mut old = Self::read_stored(detached.as_ref().map_or(stored, |detached| &detached.stored))?;
            if self.has_later_defaults() && !writes_status {
                T::default(typed);
                T::gated_defaults(typed, minor);
                T::default(&mut old);
                T::gated_defaults(&mut old, minor);
            }
            Ok(T::prepare_update(typed, &old, &cx))
        };
        let edited = self.edit(new, typed::Stage::Stored, prepare);
        if let Some(detached) = detached {
            detached.attach(new);
        }
        let verdict = match (edited, stored) {
            (Ok(verdict), Some(stored)) => ratchet::tolerate_stored::<T>(verdict, stored, cx, minor),
            (Ok(verdict), None) => verdict,
            (Err(unreadable), _) => return unreadable.into(),
        };
        later.restore(new);
        let rules = if writes_status { Vec::new() } else { gates::broken_rules::<T>(new, old, minor) };
        let Prepared { verdict, refused_next } = gates::settle(verdict, rules, gates::gate_of, minor);
        Prepared { verdict: warnings::add(verdict, self.strategy(), new, stored, cx.subresource, minor), refused_next }
    }

    fn validate_stored(&self, object: &Value, cx: &RequestContext<'_>) -> ErrorList {
        let verdict = match (Self::read_stored(object), Self::read_stored(object)) {
            (Ok(mut unchanged), Ok(old)) => T::prepare_update(&mut unchanged, &old, &RequestContext { raw: Some(object), minor: self.minor, ..*cx }),
            (Err(unreadable), _) | (_, Err(unreadable)) => unreadable,
        };
        gates::settle(verdict, T::gated_rules(object, self.minor), gates::gate_of, self.minor).verdict.errors
    }

    fn keeps_managed_fields(&self) -> bool {
        true
    }

    fn with_hidden_fields(&self, object: &Value) -> Option<Value> {
        T::with_hidden_fields(object)
    }

    fn spec_changed(&self, new: &Value, old: &Value) -> bool {
        self.spec_differs(new, old) && (!self.has_later_defaults() || self.spec_differs(&self.defaulted(new), &self.defaulted(old)))
    }

    fn columns(&self) -> &[Column] {
        T::COLUMNS
    }

    fn row(&self, object: &Value, now: Timestamp) -> Vec<Value> {
        // A stored object always fits its struct; were it ever not to, its row is blank rather than the whole list refused.
        Self::read(object).map(|typed| T::row(&typed, now)).unwrap_or_else(|_| vec![Value::Null; T::COLUMNS.len()])
    }

    fn row_from_json(&self, json: &[u8], now: Timestamp) -> Option<Vec<Value>> {
        typed::from_slice::<T::Object>(json).as_ref().ok().map(|typed| T::row(typed, now))
    }

    fn selectable_fields(&self, object: &Value) -> Vec<(&'static str, String)> {
        if T::SELECTABLE.is_empty() {
            return Vec::new();
        }
        let quick = T::selectable_from_value(object);
        quick.unwrap_or_else(|| Self::read(object).map(|typed| T::selectable_fields(&typed)).unwrap_or_default())
    }

    fn selectable_names(&self) -> &[&'static str] {
        T::selectable_in(self.minor)
    }

    fn annotations_from_fields(&self) -> &[&'static str] {
        T::ANNOTATIONS_FROM_FIELDS
    }

    fn grace_period(&self, object: &Value) -> Option<i64> {
        Self::read_stored(object).ok().and_then(|typed| T::grace_period(&typed))
    }
}

/// The usual rule for raising the generation.
fn differs_outside_metadata_and_status(new: &Value, old: &Value) -> bool {
    let counts = |key: &&String| !matches!(key.as_str(), "metadata" | "status" | "kind" | "apiVersion");
    let (Some(new), Some(old)) = (new.as_object(), old.as_object()) else { return new != old };
    new.keys().chain(old.keys()).filter(counts).any(|key| new.get(key) != old.get(key))
}

impl From<ErrorList> for Verdict {
    fn from(errors: ErrorList) -> Self {
        Self { errors, warnings: Vec::new() }
    }
}
