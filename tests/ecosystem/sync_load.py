"""The benchmark's cell `argo_cd`: Argo CD syncs applications to the cluster of a kubeconfig.

usage: python3 -m ecosystem.sync_load APPLICATIONS KUBECONFIG

Like tests/load, it reads the names of steps and reports each as a line of JSON. Argo CD runs as
processes of this machine, because the benchmark's clusters have no nodes.
"""

import json
import shutil
import socket
import sys
import tempfile
import time
from contextlib import ExitStack, redirect_stdout
from pathlib import Path
from typing import Any

from .operators import argo_cd
from .service import Service, installed, resource

# Its sync shows that Argo CD has started, and has read the whole cluster.
_FIRST = "first"


def main() -> None:
    names = [f"shop-{number}" for number in range(int(sys.argv[1]))]
    with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        work = Path(folder)
        shutil.copy(sys.argv[2], work / "shop.kubeconfig")
        service = Service(work, work, stack)
        for step in map(str.strip, sys.stdin):
            started = time.monotonic()
            with redirect_stdout(sys.stderr):
                {"prepare": _prepare, "sync": _sync}[step](service, names)
            result = {"step": step, "operations": len(names), "seconds": time.monotonic() - started}
            print(json.dumps(result | dict.fromkeys(("p50", "p99", "bytes", "failures"), 0)), flush=True)


def _prepare(service: Service, names: list[str]) -> None:
    service.run("git", "init", "repository")
    for name in (_FIRST, *names):
        folder = service.work / "repository" / name
        folder.mkdir()
        for one in _objects(name):
            (folder / f"{one['kind']}.json").write_text(json.dumps(one))
    argo_cd.commit_all(service, "applications")
    service.kubectl("create namespace argocd")
    service.kubectl("config set-context --current --namespace=argocd")
    service.apply(*(one for one in argo_cd.manifests(service) if one["kind"] in ("CustomResourceDefinition", "ConfigMap", "Secret")))
    service.wait_for_definitions()
    service.apply(*argo_cd.in_namespace(argo_cd.PROJECT))
    _start(service)
    _sync(service, [_FIRST])


def _start(service: Service) -> None:
    redis, repositories = _free_ports()
    service.start("redis", installed("redis"), "--bind", "127.0.0.1", "--port", redis, "--save", "")
    parts = {
        "repo-server": ("--address=127.0.0.1", "--metrics-address=127.0.0.1", f"--port={repositories}"),
        "application-controller": (f"--repo-server=127.0.0.1:{repositories}",),
    }
    settings = {"ARGOCD_FAKE_IN_CLUSTER": "true", "ARGOCD_GPG_ENABLED": "false", "TMPDIR": str(service.work)}
    settings |= {"ARGOCD_PLUGINSOCKFILEPATH": str(service.work), "ARGOCD_ASK_PASS_SOCK": str(service.work / "ask-pass")}
    for part, flags in parts.items():
        arguments = (f"--redis=127.0.0.1:{redis}", "--metrics-port=0", *flags)
        service.start(part, installed("argocd"), *arguments, ARGOCD_BINARY_NAME=f"argocd-{part}", **settings)
        # After a failed call, the controller would wait minutes before the next.
        service.until("the repository server listens", lambda: "is listening" in (service.work / "repo-server.log").read_text())
    # Polling the applications would add to the servers' CPU time.
    state = '{.metadata.name} {.status.sync.status} {.status.operationState.phase} {.status.resources[*].status}{"\\n"}'
    service.start("states", "kubectl", "get", "applications", "--watch", f"--output=jsonpath={state}")


def _sync(service: Service, names: list[str]) -> None:
    applications = (argo_cd.application(name, (service.work / "repository").as_uri(), "in-cluster") for name in names)
    service.kubectl("create --validate=false --filename=-", stdin="\n".join(map(json.dumps, applications)))
    wanted = {f"{name} Synced Succeeded" + " Synced" * len(_objects(name)) for name in names}
    service.until("the applications are synced", lambda: wanted <= set((service.work / "states.log").read_text().splitlines()))


def _objects(name: str) -> list[Any]:
    labels = {"app": name}
    container = {"name": "web", "image": "registry.example.com/web:1", "ports": [{"containerPort": 80}], "envFrom": [{"configMapRef": {"name": name}}]}
    template = {"metadata": {"labels": labels}, "spec": {"serviceAccountName": name, "containers": [container]}}
    return [
        {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": name}},
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": {f"SETTING_{number}": name for number in range(12)}},
        resource("v1", "Service", name, selector=labels, ports=[{"port": 80}]),
        # Paused, so that no pods are created.
        resource("apps/v1", "Deployment", name, paused=True, selector={"matchLabels": labels}, template=template),
    ]


def _free_ports() -> tuple[str, str]:
    with socket.create_server(("127.0.0.1", 0)) as one, socket.create_server(("127.0.0.1", 0)) as other:
        return str(one.getsockname()[1]), str(other.getsockname()[1])


if __name__ == "__main__":
    main()
