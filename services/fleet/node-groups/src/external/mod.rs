//! The provider `driver.NAME`: a program of the operator lists, creates and deletes the machines.
//!
//! ```text
//! Controller ─▶ Driver ─▶ `list`, shared by all groups ─┐
//!                 ├─▶ `create`, in the background       ├─▶ Program: `PROGRAM VERB`, JSON in and out
//!                 └─▶ `delete`, `stop`, `start`, too ───┘
//! ```
//!
//! A machine's name follows from its group and ordinal, and the program stores a note with it. So a
//! new controller needs no state. A `create` never outlives its controller, and is never resumed:
//! the program lists what it left as incomplete, and the planner deletes that through the gate.
//!
//! A wrong `list` would make the planner launch every machine again. It is rejected if it lacks a
//! machine that has just been created. `verify.rs` compares it with the cluster.

mod calls;
mod check;
mod creation;
mod inventory;
mod program;
mod protocol;
mod provider;
#[cfg(test)]
mod tests;
pub(crate) mod verify;

pub use check::check;
pub use program::Program;
pub use protocol::Description;
#[cfg(test)]
pub(crate) use protocol::name_prefix;
pub use provider::{Driver, Options};
