"""A service with one cluster, and the QEMU machine as its node."""

import contextlib
import json
import os
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import launcher

from .guest import HOST_ADDRESS, Guest, until

Object = dict[str, Any]

IMAGE = "wheelhouse.local/demo:1"
IDLE = "trap exit TERM; sleep 100000 & wait"


def output(*command: str, stdin: str = "") -> str:
    result = subprocess.run(command, input=stdin, capture_output=True, text=True, check=False)
    assert result.returncode == 0, f"{' '.join(command)}\n{result.stdout}{result.stderr}"
    return result.stdout.strip()


@contextlib.contextmanager
def cluster(work: Path, *flags: str) -> Iterator[str]:
    """Points kubectl at a new cluster, and yields its join command."""
    usual = ("--hosts=3", f"--data-dir={work}/service", f"--advertise={HOST_ADDRESS}")
    with launcher.up("wheelhouse", work, os.environ, *usual, *flags):
        output("wheelhouse", "signup", "--name=vm", "--email=vm@example.com")
        output("wheelhouse", "cluster", "create", "demo", "--wait=300s")
        output("wheelhouse", "cluster", "kubeconfig", "demo", "--save")
        yield json.loads(output("wheelhouse", "node-token", "create", "demo", "-o", "json"))["joinCommand"]


def kubeconfig_by_name(work: Path) -> Path:
    """Resolves the cluster's name in this mount namespace, because e2e.test ignores `tls-server-name`."""
    name = output("kubectl", "config", "view", "-o", "jsonpath={.clusters[0].cluster.tls-server-name}")
    (work / "hosts").write_text(f"127.0.0.1 localhost\n{HOST_ADDRESS} {name}\n")
    output("mount", "--bind", str(work / "hosts"), "/etc/hosts")
    kubeconfig = work / ".kube/config"
    kubeconfig.write_text(kubeconfig.read_text().replace(f"https://{HOST_ADDRESS}", f"https://{name}"))
    return kubeconfig


def wait(name: str, what: str, condition: Callable[[Object], object]) -> Object:
    """Waits until the status of an object satisfies the condition, and returns the status."""
    status: Object = {}

    def satisfying_status() -> Object | None:
        nonlocal status
        status = json.loads(output("kubectl", "get", name, "--ignore-not-found", "-o", "json") or "{}").get("status", {})
        return status if condition(status) else None

    try:
        return until(f"{name} {what}", satisfying_status)
    except TimeoutError as error:
        error.add_note(f"last status: {json.dumps(status)}")
        raise


def holds(status: Object, kind: str) -> bool:
    return any(condition["type"] == kind and condition["status"] == "True" for condition in status.get("conditions", []))


def apply(kind: str, name: str, **fields: object) -> None:
    manifest = {"apiVersion": "v1", "kind": kind, "metadata": {"name": name}, **fields}
    output("kubectl", "apply", "--validate=false", "-f", "-", stdin=json.dumps(manifest))


def execute(pod: str, script: str) -> str:
    return output("kubectl", "exec", pod, "--", "sh", "-ec", script)


def event(pod: str, words: str) -> None:
    until(f"pod {pod} has an event with {words!r}", lambda: words in output("kubectl", "get", "events", f"--field-selector=involvedObject.name={pod}"))


def create(name: str, script: str = IDLE, spec: Object | None = None, **container: object) -> None:
    containers = [{"name": "main", "image": IMAGE, "command": ["sh", "-c", script], **container}]
    defaults = {"nodeName": "vm", "restartPolicy": "Never", "automountServiceAccountToken": False, "containers": containers}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "labels": {"name": name}}, "spec": defaults | (spec or {})}
    output("kubectl", "create", "--validate=false", "-f", "-", stdin=json.dumps(pod))


def running(name: str) -> Object:
    status = wait(f"pod/{name}", "starts", lambda status: holds(status, "Ready") or status.get("phase") == "Failed")
    assert status["phase"] == "Running", status
    return status


def ended(name: str) -> Object:
    """The terminated state of the pod's container."""
    status = wait(f"pod/{name}", "ends", lambda status: status.get("phase") in ("Succeeded", "Failed"))
    return dict(status["containerStatuses"][0]["state"]["terminated"])


class Node:
    def __init__(self, guest: Guest, join_command: str, flags: str) -> None:
        self.guest = guest
        self.has_limited_swap = "LimitedSwap" in flags
        self.has_slices = "--cgroup-driver=systemd" in flags
        guest.run(f"""
            {join_command} --no-start {flags}
            mkdir -p /var/lib/wheelhouse-node/images
            cp /mnt/*.tar /var/lib/wheelhouse-node/images
            wheelhouse-node unit > /etc/systemd/system/wheelhouse-node.service
            systemctl enable --no-reload wheelhouse-node
            systemctl start wheelhouse-node
        """)
        try:
            self.status = wait("node/vm", "is ready", lambda status: holds(status, "Ready"))
        except TimeoutError:
            print(self.log())
            raise

    def log(self) -> str:
        return self.guest.run("journalctl --unit=wheelhouse-node --lines=15 --output=cat")

    def cgroup(self, pod: str) -> str:
        """The cgroup of the pod's running container."""
        container = running(pod)["containerStatuses"][0]["containerID"].partition("://")[2]
        return self.guest.run(f"find /sys/fs/cgroup -type d -name '*{container}*'")

    def read(self, path: str) -> str:
        return self.guest.run(f"cat {path}")
