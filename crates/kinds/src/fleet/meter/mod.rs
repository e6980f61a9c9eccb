//! Meter: what one account used in one month. In `wheelhouse-system`, so that it outlives the account; named `<tenant>.<month>`.
//!
//! A row has a cluster's levels, which have held since `since`, and its totals until then. One conditional write adds level times duration, moves
//! `since` and sets the new levels, so no leader counts a second twice. A reader adds the open interval, so an idle account needs no write.

mod month;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use wheelhouse_base::Timestamp;
use wheelhouse_meta::field::{FieldError, Path};
use wheelhouse_schema::Schema;

use super::api_key::NoStatus;
use super::object::{Object, resource};
use super::schema::{atomic_list, int, int_map, object, string, structure};
use super::{GROUP, SYSTEM_NAMESPACE, VERSION, info};
use crate::kind::{Column, KindInfo, RequestContext, TypedKind, Verdict};
use crate::table;

pub use month::Month;

pub type Meter = Object<MeterSpec, NoStatus>;

resource!(Meter, "Meter", "meters", k8s_openapi::NamespaceResourceScope);

pub const PLURAL: &str = "meters";

/// On every Meter, with its month.
pub const MONTH_LABEL: &str = "fleet.wheelhouse.dev/month";

/// Whole months that a Meter is kept after its own.
pub const KEPT_MONTHS: i32 = 13;

/// Clusters with a row of their own, at about 300 bytes each. Later ones share the row [`OTHERS`], so the account's sum stays right.
pub const MAX_ROWS: usize = 2000;
/// The name of the row without an id. No cluster can have it.
pub const OTHERS: &str = "(others)";

/// The names of levels and totals.
pub mod level {
    pub const RUNNING_REPLICAS: &str = "runningReplicas";
    pub const SUSPENDED_REPLICAS: &str = "suspendedReplicas";
    pub const STORED_GIB: &str = "storedGiB";
    pub const ARCHIVED_GIB: &str = "archivedGiB";
    pub const AUDIT_GIB: &str = "auditGiB";
    /// Followed by an instance type.
    pub const NODES_PREFIX: &str = "nodes/";
}

/// Numbers by the names in [`level`]. Zeros are left out.
pub type Amounts = BTreeMap<String, u64>;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct MeterSpec {
    pub tenant: String,
    /// The tenant's, for the bill of a deleted one.
    pub display_name: String,
    pub email: String,
    pub month: Month,
    /// A whole second of the month, or its end.
    pub since: Timestamp,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rows: Vec<Row>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Row {
    /// The cluster's id.
    pub id: String,
    pub name: String,
    /// Empty for a deleted cluster.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub levels: Amounts,
    /// Level times seconds.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub totals: Amounts,
}

impl Meter {
    pub fn object_name(tenant: &str, month: Month) -> String {
        format!("{tenant}.{month}")
    }

    /// The object to create.
    pub fn of(spec: MeterSpec) -> Self {
        let mut meter = Self::new("Meter", SYSTEM_NAMESPACE, &Self::object_name(&spec.tenant, spec.month), spec);
        meter.metadata.labels = Some(BTreeMap::from([(MONTH_LABEL.to_owned(), meter.spec.month.to_string())]));
        meter
    }
}

impl MeterSpec {
    /// Adds the open interval to the totals, up to `now` or the end of the month. A clock that is behind `since` adds nothing.
    pub fn settle(&mut self, now: Timestamp) {
        let until = Timestamp::from_secs(now.min(self.month.end()).as_secs()).max(self.since);
        let seconds = until.since(self.since).as_secs();
        self.since = until;
        for row in self.rows.iter_mut().filter(|_| seconds > 0) {
            for (name, level) in &row.levels {
                add(&mut row.totals, name, level.saturating_mul(seconds));
            }
        }
    }

    /// Sets the levels from `since` on to those of `clusters`, and closes all other rows. Call [`MeterSpec::settle`] first.
    pub fn set_levels(&mut self, clusters: Vec<Row>) {
        let mut rows: BTreeMap<String, Row> = self.rows.drain(..).map(|row| (row.id.clone(), Row { levels: Amounts::new(), ..row })).collect();
        for cluster in clusters.into_iter().filter(|cluster| !cluster.levels.is_empty()) {
            let has_room = rows.len() < MAX_ROWS || rows.contains_key(&cluster.id);
            let (id, name) = if has_room { (cluster.id, cluster.name) } else { (String::new(), OTHERS.to_owned()) };
            let row = rows.entry(id.clone()).or_insert_with(|| Row { id, ..Row::default() });
            row.name = name;
            for (name, level) in &cluster.levels {
                add(&mut row.levels, name, *level);
            }
        }
        self.rows = rows.into_values().collect();
    }

    /// Whether anything is still being counted.
    pub fn is_open(&self) -> bool {
        self.rows.iter().any(|row| !row.levels.is_empty())
    }

    /// The next month's meter at its first second, with the open rows.
    #[must_use]
    pub fn carried_over(&self) -> Self {
        let rows = self.rows.iter().filter(|row| !row.levels.is_empty()).map(|row| Row { totals: Amounts::new(), ..row.clone() }).collect();
        Self { month: self.month.plus(1), since: self.month.end(), rows, ..self.clone() }
    }
}

/// Adds to one of `amounts`, and creates no zero.
pub fn add(amounts: &mut Amounts, name: &str, amount: u64) {
    if amount > 0 {
        let sum = amounts.entry(name.to_owned()).or_default();
        // The schema's integers are signed.
        *sum = sum.saturating_add(amount).min(i64::MAX.unsigned_abs());
    }
}

pub struct MeterKind;

impl TypedKind for MeterKind {
    type Object = Meter;

    const INFO: KindInfo = KindInfo { subresources: &[], ..info(KindInfo::namespaced(GROUP, VERSION, "Meter", PLURAL, "meter")) };

    fn schema() -> Option<Schema> {
        let row = structure([("id", string()), ("name", string()), ("levels", int_map()), ("totals", int_map())]);
        let spec = structure([
            ("tenant", string()),
            ("displayName", string()),
            ("email", string()),
            ("month", string()),
            ("since", int()),
            ("rows", atomic_list(row)),
        ]);
        Some(object(spec, None))
    }

    fn prepare_create(meter: &mut Meter, _: &RequestContext<'_>) -> Verdict {
        meter.clear_status();
        let (spec, mut verdict) = (&meter.spec, Verdict::default());
        let name = Meter::object_name(&spec.tenant, spec.month);
        if meter.name() != name {
            verdict.errors.push(FieldError::invalid(&Path::new("metadata.name"), meter.name(), format!("must be {name:?}")));
        }
        if !(spec.month.start()..=spec.month.end()).contains(&spec.since) {
            verdict.errors.push(FieldError::invalid(&Path::new("spec.since"), spec.since.as_micros(), "must be within spec.month"));
        }
        verdict
    }

    fn prepare_update(new: &mut Meter, _: &Meter, cx: &RequestContext<'_>) -> Verdict {
        Self::prepare_create(new, cx)
    }

    const COLUMNS: &'static [Column] = &[table::NAME, table::integer("Clusters", "Number of rows."), table::AGE];

    fn cells(meter: &Meter, _: Timestamp) -> Vec<Value> {
        vec![meter.spec.rows.len().into()]
    }
}
