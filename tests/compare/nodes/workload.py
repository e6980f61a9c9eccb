"""What a dashboard would show: a busy Deployment with a volume and probes, a crashing pod, and one that is killed at its memory limit."""

import http.client
import ssl
from functools import partial

from ..client import wait_for
from ..tree import Json
from . import image, view
from .api import Api
from .case import FOLDER, NAMESPACE, claim, persistent_volume, with_namespace
from .site import Node

KUBELET_PORT = 10250
CLAIM = "data"
BUSY = "busy"


def namespace(node: Node) -> str:
    return f"{node.name.removeprefix('node-')}-99999"


def start(api: Api, nodes: tuple[Node, Node]) -> None:
    """Returns once each pod has shown its behaviour."""
    for node in nodes:
        own = namespace(node)
        api.create({"kind": "Namespace", "metadata": {"name": own}})
        (node.root / FOLDER.replace(NAMESPACE, own)[1:]).mkdir(parents=True)
        for one in with_namespace(_objects(node), own):
            api.create(one, own)
    for node in nodes:
        wait_for(f"the pods of {node.name}", partial(_has_settled, api, node))


def token(api: Api) -> str:
    """Returns the token of an account that may read everything."""
    api.create({"kind": "ServiceAccount", "metadata": {"name": "owner"}}, "default")
    binding = {"roleRef": {"kind": "ClusterRole", "name": "cluster-admin"}, "subjects": [{"kind": "ServiceAccount", "name": "owner", "namespace": "default"}]}
    api.create({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding", "metadata": {"name": "owner"}, **binding})
    return str(api.call("POST", "/api/v1/namespaces/default/serviceaccounts/owner/token", {"spec": {}})["status"]["token"])


def get(node: Node, bearer: str, path: str) -> tuple[int, str, str]:
    """Asks the kubelet as kube-prometheus does, without checking its certificate. Returns the status, the media type and the body."""
    tls = ssl.create_default_context()
    tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
    connection = http.client.HTTPSConnection(node.address, KUBELET_PORT, timeout=60, context=tls)
    try:
        connection.request("GET", path, headers={"Authorization": f"Bearer {bearer}"})
        response = connection.getresponse()
        return response.status, response.headers.get_content_type(), response.read().decode(errors="replace")
    finally:
        connection.close()


def _objects(node: Node) -> list[Json]:
    def workload(name: str, *options: str, **container: Json) -> Json:
        resources = {"requests": {"cpu": "20m", "memory": "16Mi"}, "limits": {"cpu": "50m", "memory": "32Mi"}}
        main = {"name": "main", "image": image.ROOT, "command": ["/reporter", name, *options], "resources": resources, **container}
        volumes = [{"name": CLAIM, "persistentVolumeClaim": {"claimName": CLAIM}}] if "volumeMounts" in container else []
        template = {"metadata": {"labels": {"app": name}}, "spec": {"nodeName": node.name, "containers": [main], "volumes": volumes}}
        spec = {"selector": {"matchLabels": {"app": name}}, "template": template}
        return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": spec}

    probes = {kind: {"httpGet": {"port": 8080}, "periodSeconds": 2, "timeoutSeconds": 10} for kind in ("readinessProbe", "livenessProbe")}
    return [
        persistent_volume(CLAIM, {"local": {"path": FOLDER}}),
        claim(CLAIM),
        workload(BUSY, "listen=8080", "busy=/data/file", volumeMounts=[{"name": CLAIM, "mountPath": "/data"}], **probes),
        workload("crashing", "say=crash", "code=1"),
        workload("greedy", "greedy"),
    ]


def _has_settled(api: Api, node: Node) -> bool:
    mains = {pod["metadata"]["labels"]["app"]: view.statuses(pod).get("main", {}) for pod in list(api.pods[namespace(node)].values())}
    ended = {name: one.get("lastState", {}).get("terminated", {}).get("exitCode") for name, one in mains.items()}
    return bool(mains.get(BUSY, {}).get("ready") and ended.get("crashing") == 1 and ended.get("greedy") == 137)
