//! Files for machines: a systemd unit, and cloud-init user data.

use crate::args::Place;
use crate::layout::Layout;

/// A unit for a node with these directories. Containers and containerd run on when the agent stops.
pub fn systemd(place: &Place) -> String {
    let program = std::env::current_exe().unwrap_or_else(|_| "/usr/local/bin/wheelhouse-node".into());
    format!(
        "[Unit]\nDescription=Wheelhouse node\nAfter=network-online.target remote-fs.target containerd.service crio.service\n\
         Wants=network-online.target\nRequiresMountsFor={} {}\n\n[Service]\n\
         ExecStart={} run --state-dir {} --run-dir {}\nRestart=always\nRestartSec=2\nTimeoutStopSec=630\nKillMode=process\nDelegate=yes\n\
         OOMScoreAdjust=-999\nLimitNOFILE=1048576\nLimitNPROC=infinity\nLimitCORE=infinity\nMemorySwapMax=0\nTasksMax=infinity\n\n[Install]\nWantedBy=multi-user.target\n",
        place.state_dir.display(),
        Layout::new(place).kubelet_root().display(),
        program.display(),
        place.state_dir.display(),
        place.run_dir.display(),
    )
}

/// What a new virtual machine is given; the words in capitals come from `wheelhouse node-token create`. Node groups fill in the same template.
pub fn cloud_init() -> &'static str {
    include_str!("cloud-init.yaml")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_units_protect_the_agent_from_the_oom_killer_and_lift_its_limits() {
        let printed = systemd(&Place { state_dir: "/s".into(), run_dir: "/r".into() });
        let packaged = include_str!("../../../tools/package/systemd/wheelhouse-node.service");
        for setting in ["OOMScoreAdjust=-999", "LimitNPROC=infinity", "LimitCORE=infinity", "KillMode=process", "TimeoutStopSec=630"] {
            assert!([printed.as_str(), packaged].iter().all(|unit| unit.lines().any(|line| line == setting)), "{setting}");
        }
    }
}
