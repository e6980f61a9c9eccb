"""Installs what the suite expects of a cluster with volume snapshots: their CRDs and controller.

The manifests are those of kubernetes-csi/external-snapshotter. Each test deploys its own driver.
"""

import json
import re
import subprocess
from pathlib import Path
from typing import Any

VARIABLE = "E2E_SNAPSHOTTER"
# Makes the suite deploy the hostpath driver with group snapshots.
SUITE_ENVIRONMENT = {"CSI_PROW_ENABLE_GROUP_SNAPSHOT": "true"}
# The suite finds the controller's metrics by this name and port.
NAME = "volume-snapshot-controller"
ARGUMENTS = ["--http-endpoint=:9102", "--feature-gates=CSIVolumeGroupSnapshot=true"]


def are_needed(test: str) -> bool:
    return re.search(r"\[Feature:(VolumeSnapshotDataSource|volumegroupsnapshot)\]", test) is not None


def install(checkout: Path) -> None:
    manifests = checkout / "deploy/kubernetes/snapshot-controller"
    kubectl("create", f"--kustomize={checkout}/client/config/crd")
    kubectl("create", f"--filename={manifests}/rbac-snapshot-controller.yaml")
    deployment = json.loads(kubectl("create", f"--filename={manifests}/setup-snapshot-controller.yaml", "--dry-run=client", "--output=json"))
    kubectl("create", "--filename=-", stdin=json.dumps(adapted(deployment)))
    # Kubernetes 1.35 does not serve these policies.
    if "mutatingadmissionpolicies" in kubectl("api-resources", "--output=name"):
        kubectl("create", f"--filename={Path(__file__).with_name('loaded-snapshotter.yaml')}")
    kubectl("rollout", "status", f"deployment/{NAME}", "--namespace=kube-system", "--timeout=5m")


def adapted(deployment: dict[str, Any]) -> dict[str, Any]:
    deployment["metadata"]["name"] = NAME
    # The suite reads the metrics of any one pod, and only the leader has them.
    deployment["spec"]["replicas"] = 1
    deployment["spec"]["template"]["spec"]["containers"][0]["args"] += ARGUMENTS
    return deployment


def kubectl(*arguments: str, stdin: str = "") -> str:
    return subprocess.run(["kubectl", *arguments], input=stdin, stdout=subprocess.PIPE, text=True, check=True).stdout
