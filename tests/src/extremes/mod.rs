//! Generates valid objects with extreme counts, sizes and fan-outs, for every kind that has a controller.
//!
//! ```text
//! starts.rs: a small valid object --> fields.rs: what its schema has --> subject.rs: extremes that a dry run accepts --> scenario.rs
//! ```
//!
//! Nothing here lists a kind's fields, so a new field is covered as soon as the schema table has it. The test binary `extremes` plays the
//! scenarios in process, and the suite `neighbours` against real hosts. Their clusters must have the newest minor.

mod api;
mod dice;
mod fields;
mod scenario;
mod starts;
mod subject;
mod surroundings;

pub use api::{NAMESPACE, create, create_all, create_namespace, dry_run};
pub use scenario::{Scenario, serve_ordinary_deployment};
pub use starts::{controlled_resources, entry_of, starts};
pub use subject::Subject;
pub use surroundings::{in_namespace, webhook};
