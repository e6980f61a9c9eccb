"""Fills a new service with the data that tests/released/README.md describes."""

import json
import shutil
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

from . import node
from .service import Service, until

KINDS = "all,configmaps,secrets,persistentvolumeclaims,gadgets"
MANIFESTS = Path(__file__).with_name("sample.yaml")
GADGET = {"apiVersion": "example.com/v1", "kind": "Gadget", "metadata": {"name": "one", "namespace": "apps"}, "spec": {"size": 1}}
POLICY = {
    "apiVersion": "audit.k8s.io/v1",
    "kind": "Policy",
    "rules": [{"level": "Request", "resources": [{"group": "", "resources": ["configmaps"]}]}, {"level": "Metadata"}],
}
SETTINGS = (
    "autoUpgrade=agents",
    "eventTTL=2h",
    "machineMaxAge=30d",
    "maintenanceWindow=Sat 02:00-06:00 Europe/Berlin",
    "podEncryption=preferred",
    "schedulerScoring=MostAllocated",
)
# Three of the Deployment, one of the StatefulSet and one of the Job.
PODS = 5
# Without a pod, only the annotation selects a node.
SELECTED = {"volume.kubernetes.io/selected-node": node.NAME}
CLAIM = {
    "apiVersion": "v1",
    "kind": "PersistentVolumeClaim",
    "metadata": {"name": "files", "annotations": SELECTED},
    "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}},
}


def fill(service: Service) -> None:
    service.wheelhouse("signup", "--name", "keep", "--email", "keep@example.com")
    service.create_cluster("shop")
    service.kubectl("shop", "apply", "--filename", str(MANIFESTS))
    service.kubectl("shop", "wait", "--for=condition=Established", "customresourcedefinition/gadgets.example.com")
    service.kubectl("shop", "create", "--filename=-", text=json.dumps(GADGET))
    until("the workloads have their pods", lambda: len(service.kubectl("shop", "get", "pods", "--namespace=apps", "--output=name").split()) == PODS)
    # A revocation fails for clusters that are suspended or have an address list, so it comes before those.
    add_revoked_token(service)

    # Creating a cluster on each side keeps the moment apart from both writes.
    service.create_cluster("asleep")
    (service.folder / "moment").write_text(datetime.now(UTC).isoformat().replace("+00:00", "Z") + "\n")
    service.wheelhouse("cluster", "create", "copy", "--from", "shop", "--wait")
    service.kubectl("shop", "patch", "configmap/settings", "--namespace=apps", '--patch={"data": {"v": "2"}}')

    service.kubectl("asleep", "create", "configmap", "kept")
    service.wheelhouse("cluster", "suspend", "asleep")
    shop = json.loads(service.wheelhouse("cluster", "get", "shop", "--output=json"))["id"]
    service.wheelhouse("key", "rotate", shop, "data", "--wait", "--kubeconfig=data/system.kubeconfig")
    service.wheelhouse("cluster", "get", "shop", "--wait")
    add_upgraded_cluster(service)
    with node.joined(service, "shop", "node") as volumes:
        add_settings(service)
        add_deleted_volume(service, volumes)
    add_cluster_with_settings(service)
    key = json.loads(service.wheelhouse("api-key", "create", "--role=viewer", "--output=json"))["key"]
    (service.folder / "viewer.key").write_text(f"{key}\n")
    for verb in ("create", "delete"):
        service.kubectl("shop", verb, "configmap", "audited")
    until("the deletion is in the audit log", lambda: "audited" in service.wheelhouse("cluster", "audit", "shop", "--verb=delete"))
    (service.folder / "objects.txt").write_text(objects(service))


def add_upgraded_cluster(service: Service) -> None:
    service.wheelhouse("cluster", "create", "newer", "--version=v1.36", "--wait")
    service.wheelhouse("cluster", "upgrade", "newer", "--to=v1.37")
    service.wheelhouse("cluster", "add-pod-cidr", "newer", "10.60.0.0/16")
    service.wheelhouse("cluster", "allow", "newer", "203.0.113.0/24")
    (service.folder / "policy.yaml").write_text(json.dumps(POLICY))
    service.wheelhouse("cluster", "audit-policy", "newer", "--file=policy.yaml")


def add_cluster_with_settings(service: Service) -> None:
    """Settings, a window, a reservation, and the copy of a volume whose node is gone."""
    service.wheelhouse("cluster", "create", "later", "--dual-stack", "--set=volumeBackups=6h", "--wait")
    (service.folder / "later.kubeconfig").write_text(service.wheelhouse("cluster", "kubeconfig", "later"))
    with node.joined(service, "later", "lost-node") as volumes:
        claim = CLAIM | {"metadata": {"name": "data-db-0", "annotations": SELECTED}}
        service.kubectl("later", "create", "--filename=-", text=json.dumps(claim))
        service.kubectl("later", "wait", "--for=jsonpath={.status.phase}=Bound", "persistentvolumeclaim/data-db-0", "--timeout=3m")
        (volumes / service.kubectl("later", "get", "persistentvolumeclaim/data-db-0", "--output=jsonpath={.spec.volumeName}") / "table").write_text("rows\n")
        service.wheelhouse("cluster", "backup-volumes", "later", "--wait")
    shutil.rmtree(volumes.parent)
    service.kubectl("later", "delete", "node", node.NAME)
    service.wheelhouse("cluster", "settings", "later", *SETTINGS)
    rows = service.wheelhouse("cluster", "settings", "later").splitlines()[1:]
    (service.folder / "later.settings").write_text("".join(" ".join(row.split()[:2]) + "\n" for row in rows))
    account = json.loads(service.wheelhouse("account", "show", "--output=json"))["id"]
    service.kubectl("data/system", "annotate", "cluster/later", f"--namespace=tenant-{account}", "settings.fleet.wheelhouse.dev/reservedMemory=128Mi")


def add_revoked_token(service: Service) -> None:
    """Two tokens of one service account: the owner's, and one that is revoked with the key that created it."""
    service.kubectl("shop", "create", "serviceaccount", "robot")
    key = json.loads(service.wheelhouse("api-key", "create", "--role=admin", "--output=json"))
    admin = replace(service, variables=service.variables | {"WHEELHOUSE_API_KEY": key["key"]})
    for name, creator in (("revoked-token", admin), ("valid-token", service)):
        kubeconfig = service.folder / f"{name}.kubeconfig"
        kubeconfig.write_text(creator.wheelhouse("cluster", "kubeconfig", "shop"))
        token = creator.kubectl(name, "create", "token", "robot", "--duration=720h").strip()
        service.kubectl(name, "config", "unset", "users")
        service.kubectl(name, "config", "set-credentials", "robot", f"--token={token}")
        service.kubectl(name, "config", "set-context", "--current", "--user=robot")
        service.kubectl(name, "auth", "whoami")
    service.wheelhouse("member", "remove", f"--user=key:{key['id']}", "--revoke")


def add_settings(service: Service) -> None:
    """One setting that the Cluster's spec has a field for, and one that an annotation holds."""
    service.wheelhouse("cluster", "settings", "shop", "deletionProtection=true")
    service.wheelhouse("cluster", "upgrade", "shop", "--agents")
    clusters = json.loads(service.kubectl("data/system", "get", "clusters", "--all-namespaces", "--output=json"))["items"]
    [shop] = [cluster["metadata"] for cluster in clusters if cluster["metadata"]["name"] == "shop"]
    (service.folder / "agent-upgrade.json").write_text(shop["annotations"]["settings.fleet.wheelhouse.dev/agentUpgrade"])


def add_deleted_volume(service: Service, volumes: Path) -> None:
    service.kubectl("shop", "create", "--filename=-", text=json.dumps(CLAIM))
    service.kubectl("shop", "wait", "--for=jsonpath={.status.phase}=Bound", "persistentvolumeclaim/files", "--timeout=3m")
    claims = json.loads(service.kubectl("shop", "get", "--raw=/api/v1/namespaces/default/persistentvolumeclaims"))
    volume = claims["items"][0]["spec"]["volumeName"]
    (volumes / volume / "note").write_text("kept\n")
    service.kubectl("shop", "delete", "persistentvolumeclaim/files")
    until("the volume is deleted", lambda: not service.kubectl("shop", "get", "persistentvolumes", "--output=name"))
    (service.folder / "deleted-volume.json").write_text(json.dumps({"volume": volume, "revision": claims["metadata"]["resourceVersion"]}))


def objects(service: Service) -> str:
    items = json.loads(service.kubectl("shop", "get", KINDS, "--all-namespaces", "--output=json"))["items"]
    fields = ("namespace", "name", "uid", "resourceVersion")
    return "".join(" ".join([item["kind"], *(item["metadata"][field] for field in fields)]) + "\n" for item in items)
