//! What a cluster's maintenance window will do, and what it did.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A cluster's maintenance window.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, rename_all = "camelCase")]
pub struct Maintenance {
    /// The setting `maintenanceWindow`. Null if it is not set.
    pub window: Option<String>,
    /// Nothing starts before this time. Null unless the window is paused.
    #[schema(format = DateTime)]
    pub paused_until: Option<String>,
    /// What the next window would do if nothing changes until then.
    pub next: Option<MaintenanceRun>,
    /// What the last window did, or what the open one is doing.
    pub last: Option<MaintenanceRun>,
}

/// One time that a maintenance window is open.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, rename_all = "camelCase")]
pub struct MaintenanceRun {
    /// When the window opens.
    #[schema(format = DateTime)]
    pub opens_at: String,
    /// When this cluster's tasks start, which is in the window's first half.
    #[schema(format = DateTime)]
    pub starts_at: String,
    /// Nothing starts from this time on.
    #[schema(format = DateTime)]
    pub closes_at: String,
    /// In the order in which they run.
    pub tasks: Vec<MaintenanceTask>,
}

/// One thing that a maintenance window brings up to date.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MaintenanceTask {
    /// What it brings up to date.
    pub name: TaskName,
    /// A `Skipped` task can still start while the window is open.
    pub state: TaskState,
    /// What it does or did, or why not.
    #[serde(default)]
    pub message: String,
}

impl MaintenanceTask {
    pub fn new(name: TaskName, state: TaskState, message: impl Into<String>) -> Self {
        Self { name, state, message: message.into() }
    }
}

/// What a task brings up to date.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum TaskName {
    Agents,
    Version,
    Machines,
    /// Stands for a task of a newer server.
    #[serde(other)]
    Other,
}

impl TaskName {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Agents => "agents",
            Self::Version => "version",
            Self::Machines => "machines",
            Self::Other => "other",
        }
    }
}

/// How far a task is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub enum TaskState {
    Planned,
    Running,
    Done,
    Skipped,
    Failed,
    /// Also stands for a state of a newer server.
    #[serde(other)]
    Waiting,
}

impl TaskState {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Planned => "Planned",
            Self::Running => "Running",
            Self::Done => "Done",
            Self::Skipped => "Skipped",
            Self::Failed => "Failed",
            Self::Waiting => "Waiting",
        }
    }
}
