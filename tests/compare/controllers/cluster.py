"""One side of the comparison: sends steps, waits for the controllers, and reads the result."""

import time
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

from ..case import MERGE_PATCH
from ..client import Client, Request, wait_for
from ..tree import Json
from . import kubelet, snapshot
from .sequences import NAME, NODES, Step, workload
from .snapshot import Snapshot

# The Job and EndpointSlice controllers batch changes for a second. It also gives each step its own creationTimestamp.
QUIET_SECONDS = 1.5

# Owners come before their dependents.
_RESOURCES = {
    "Deployment": ("apis/apps/v1", "deployments"),
    "ReplicaSet": ("apis/apps/v1", "replicasets"),
    "StatefulSet": ("apis/apps/v1", "statefulsets"),
    "DaemonSet": ("apis/apps/v1", "daemonsets"),
    "Job": ("apis/batch/v1", "jobs"),
    "Service": ("api/v1", "services"),
    "PodDisruptionBudget": ("apis/policy/v1", "poddisruptionbudgets"),
    "ControllerRevision": ("apis/apps/v1", "controllerrevisions"),
    "EndpointSlice": ("apis/discovery.k8s.io/v1", "endpointslices"),
    "Endpoints": ("api/v1", "endpoints"),
    "Pod": ("api/v1", "pods"),
    "PersistentVolumeClaim": ("api/v1", "persistentvolumeclaims"),
    "Event": ("api/v1", "events"),
}


@dataclass
class _Namespace:
    # Kept after a revision is deleted, because events still name it.
    hashes: dict[str, str] = field(default_factory=dict)
    pods: list[Json] = field(default_factory=list)
    # The status codes of the last step.
    codes: list[int] = field(default_factory=list)


class Cluster:
    def __init__(self, client: Client) -> None:
        self._client = client
        self._namespaces: dict[str, _Namespace] = {}
        for name in NODES:
            labels = {"kubernetes.io/hostname": name}
            client.require(Request("POST", "/api/v1/nodes", {"metadata": {"name": name, "labels": labels}}))
            client.require(Request("PATCH", f"/api/v1/nodes/{name}", {"spec": {"taints": None}}, MERGE_PATCH))
        self.probe()

    def open(self, namespace: str) -> None:
        self._client.require(Request("POST", "/api/v1/namespaces", {"metadata": {"name": namespace}}))
        self._client.require(Request("POST", f"/api/v1/namespaces/{namespace}/serviceaccounts", {"metadata": {"name": "default"}}))
        self._namespaces[namespace] = _Namespace()

    def clear(self, namespace: str) -> None:
        for kind in _RESOURCES:
            self._client.require(Request("DELETE", _collection(kind, namespace), {"gracePeriodSeconds": 0, "propagationPolicy": "Background"}))
        del self._namespaces[namespace]

    def play(self, namespace: str, step: Step) -> None:
        state = self._namespaces[namespace]
        collection = _collection(step.kind, namespace)
        if step.kind == "Pod":
            requests = kubelet.requests(step, state.pods, time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()))
        elif step.verb == "create":
            requests = [Request("POST", collection, step.value)]
        elif step.verb == "patch":
            requests = [Request("PATCH", f"{collection}/{NAME}", step.value, MERGE_PATCH)]
        else:
            requests = [Request("DELETE", f"{collection}/{NAME}", step.value)]
        state.codes = [self._client.send(request).code for request in requests]

    def read(self, namespaces: Iterable[str]) -> dict[str, Snapshot]:
        objects: dict[str, list[Json]] = {namespace: [] for namespace in namespaces}
        for kind, (group, plural) in _RESOURCES.items():
            for one in self._client.require(Request("GET", f"/{group}/{plural}"))["items"]:
                objects.get(one["metadata"]["namespace"], []).append(one | {"kind": kind})
        snapshots = {}
        for namespace, items in objects.items():
            state = self._namespaces[namespace]
            state.hashes |= snapshot.hashes(items)
            snapshots[namespace] = taken = snapshot.take(items, state.hashes)
            taken.objects["Response", "to the step"] = {"codes": state.codes}
            state.pods = taken.pods
        return snapshots

    def probe(self) -> None:
        """Waits until the controllers have reconciled and collected a new object, so that a stalled process does not pass for an idle one."""
        collection = _collection("ReplicaSet", "default")
        path = f"{collection}/probe"
        self._client.require(Request("POST", collection, {"metadata": {"name": "probe"}, "spec": workload("ReplicaSet") | {"replicas": 0}}))
        wait_for(f"the controllers of {self._client.name}", lambda: "observedGeneration" in self._client.require(Request("GET", path))["status"])
        self._client.require(Request("DELETE", path, {"propagationPolicy": "Foreground"}))
        wait_for(f"the garbage collector of {self._client.name}", lambda: self._client.get(path).code == 404)

    def revision(self) -> str:
        return str(self._client.require(Request("GET", "/api/v1/nodes?limit=1"))["metadata"]["resourceVersion"])


def settle(clusters: Sequence[Cluster]) -> None:
    """Waits until the controllers of each side have answered a probe and then written nothing for QUIET_SECONDS."""
    for cluster in clusters:
        cluster.probe()
    first_seen: dict[tuple[Cluster, str], float] = {}
    busy = set(clusters)

    def quiet() -> bool:
        for cluster in list(busy):
            asked = time.monotonic()
            if asked - first_seen.setdefault((cluster, cluster.revision()), time.monotonic()) >= QUIET_SECONDS:
                busy.remove(cluster)
        return not busy

    wait_for("the controllers to stop writing", quiet)


def _collection(kind: str, namespace: str) -> str:
    group, plural = _RESOURCES[kind]
    return f"/{group}/namespaces/{namespace}/{plural}"
