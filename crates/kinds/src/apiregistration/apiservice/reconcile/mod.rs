//! Controllers that are keyed by an APIService.

mod autoregister;
mod available_controller;

pub use autoregister::AutoRegisterController;
pub use available_controller::AvailableController;
