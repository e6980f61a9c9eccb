//! Delivers the events of audit logs to an account's destinations: webhooks, Slack, S3 and OTLP.
//!
//! ```text
//! Log ─read after a position─▶ Event (selected, labelled) ─batch─▶ Outlet ─▶ the tenant's receiver
//!  ▲                                                                 │
//!  └── the position, and a Gap for what is lost for good ◀── Delivery ◀┘
//! ```
//!
//! A log's leader runs one [`Delivery`]. It sends to each destination in order and at least once, and has no timer while nothing is pending.
//! The log is the only queue, so a destination that is away costs no memory. A host has one [`Outlet`] for each destination, which bounds the
//! calls and the memory of all logs that send to it. No error quotes a receiver's response.

mod driver;
mod event;
mod outlet;
mod sink;

pub use driver::{Delivery, Log, Loss, Page, Progress, Reader};
pub use event::{DESTINATION, FAILING, Source};
pub use outlet::{Outlet, Outlets};
pub use sink::Invalid;
