"""What a trial plays. A case is JSON, so that it can be shrunk, printed and replayed:

    pod      the pod
    objects  what it refers to
    second   a pod that starts later, on the same volumes
    debug    an ephemeral container
    resize   new resources for the first container
    upgrade  a new image for it
    restart  the name of a container that exits

Only `pod` is required. Each side puts its own namespace in the place of NAMESPACE.
"""

import json
import os
import stat
from pathlib import Path

from ..tree import Json

NAMESPACE = "<namespace>"
# The case's own folder on its node. `populate` fills it.
FOLDER = f"/srv/{NAMESPACE}"
SECCOMP_PROFILE = "profiles/allow.json"
CLUSTER_OBJECTS: list[Json] = [
    {"apiVersion": "node.k8s.io/v1", "kind": "RuntimeClass", "metadata": {"name": name}, "handler": "runc", **more}
    for name, more in (("plain", {}), ("heavy", {"overhead": {"podFixed": {"cpu": "10m", "memory": "8Mi"}}}))
]


def with_namespace(value: Json, namespace: str) -> Json:
    return json.loads(json.dumps(value).replace(NAMESPACE, namespace))


def containers(pod: Json) -> list[Json]:
    return [one for role in ("initContainers", "containers", "ephemeralContainers") for one in pod["spec"].get(role) or []]


def reporter(container: str, *options: str) -> list[str]:
    return ["/reporter", f"{NAMESPACE}/{container}", *options]


def claim_spec(name: str) -> Json:
    return {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}, "storageClassName": "", "volumeName": f"{NAMESPACE}-{name}"}


def claim(name: str) -> Json:
    return {"kind": "PersistentVolumeClaim", "metadata": {"name": name}, "spec": claim_spec(name)}


def persistent_volume(name: str, source: Json) -> Json:
    affinity = {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/os", "operator": "Exists"}]}]}}
    spec = {"accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"}, "nodeAffinity": affinity, **source}
    return {"kind": "PersistentVolume", "metadata": {"name": f"{NAMESPACE}-{name}"}, "spec": spec}


def populate(folder: Path) -> None:
    """Creates what a used volume may hold."""
    (folder / "sub").mkdir(parents=True, mode=0o750)
    for name, mode in (("app.conf", 0o600), ("sub/tool", 0o4755)):
        (folder / name).write_text(name)
        os.chown(folder / name, 1000, 1000)
        (folder / name).chmod(mode)
    os.mknod(folder / "socket", stat.S_IFSOCK | 0o600)
    (folder / "link").symlink_to("sub")
