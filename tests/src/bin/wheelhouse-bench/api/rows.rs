//! The table of rows: the names of their figures. Their loads are in `tests/load/api.go`.

pub struct Row {
    /// Its name in `WHEELHOUSE_API_ROWS` and in the figures `cpu_per_NAME`, `NAME_p50` and `NAME_p99`.
    pub name: &'static str,
    /// The name of its throughput figure.
    pub rate: &'static str,
    pub load: Load,
}

#[derive(Clone, Copy)]
pub enum Load {
    Create,
    Get,
    Patch,
    List,
    Watch,
    WatchStart,
    Pods,
}

/// `pods` is last: its nodes never renew their leases, so the node controller starts to work on them a minute later.
pub static ROWS: [Row; 13] = [
    Row { name: "create", rate: "api_creates", load: Load::Create },
    Row { name: "get", rate: "api_gets", load: Load::Get },
    Row { name: "patch", rate: "api_merge_patches", load: Load::Patch },
    Row { name: "get_lone", rate: "api_lone_gets", load: Load::Get },
    Row { name: "patch_lone", rate: "api_lone_merge_patches", load: Load::Patch },
    Row { name: "list", rate: "api_list", load: Load::List },
    Row { name: "list_protobuf", rate: "api_list_protobuf", load: Load::List },
    Row { name: "list_pods", rate: "api_list_pods", load: Load::List },
    Row { name: "watch_100", rate: "watch_events_100_watchers", load: Load::Watch },
    Row { name: "watch_500", rate: "watch_events_500_watchers", load: Load::Watch },
    Row { name: "watch_protobuf", rate: "watch_events_protobuf", load: Load::Watch },
    Row { name: "watch_start", rate: "watch_start_events", load: Load::WatchStart },
    Row { name: "pods", rate: "api_pods_bound", load: Load::Pods },
];

impl Load {
    /// Whether the client can repeat it against the floor.
    pub fn has_floor(self) -> bool {
        !matches!(self, Self::List | Self::Pods)
    }

    /// The unit of the CPU figure.
    pub fn cpu_unit(self) -> &'static str {
        match self {
            Self::Create | Self::Get | Self::Patch => "us over all servers, per request",
            Self::List => "us over all servers, per list",
            Self::Watch | Self::WatchStart => "us over all servers, per delivered event",
            Self::Pods => "us over all servers, per bound pod",
        }
    }
}
