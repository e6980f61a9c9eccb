"""What all machines share: a service with one cluster, a LAN with two resolvers, and an untouched node whose pod the others call."""

import contextlib
import itertools
import json
import os
import subprocess
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, TypeVar

import launcher
from release.service import Service, path_with_kubectl

GATEWAY = "198.18.0.1"
# Only this one knows the domain `moved.example`.
SECOND_RESOLVER = "198.18.0.2"
LINK_LOCAL_RESOLVER = "fe80::53"
IMAGE = "wheelhouse.local/demo:1"
# Ends a wait that hangs; it is not a performance target.
TIMEOUT_SECONDS = 120
POLL_SECONDS = 0.5
_PROXY = "127.0.0.1:8001"

Json = Any
T = TypeVar("T")


class Violation(Exception):
    """A rule of the model does not hold."""


def until(what: str | Callable[[], str], condition: Callable[[], T | None], seconds: float = TIMEOUT_SECONDS) -> T:
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise Violation(f"not within {seconds:.0f} s: {what if isinstance(what, str) else what()}")
        time.sleep(POLL_SECONDS)
    return result


def shell(script: str) -> str:
    return subprocess.run(["sh", "-ec", script], check=True, stdout=subprocess.PIPE, text=True).stdout


def dnsmasq(domain: str) -> list[str]:
    """With its defaults, and one address for every name in `domain`."""
    return ["dnsmasq", "--keep-in-foreground", "--user=root", "--pid-file", f"--address=/{domain}/192.0.2.53"]


@dataclass
class Site:
    folder: Path
    # The arguments of `wheelhouse-node` that join the cluster.
    join: list[str]
    # The cluster is dual-stack and requires encryption. A second witness is behind NAT.
    has_mesh: bool = False
    nats: Iterator[int] = field(default_factory=itertools.count)
    numbers: Iterator[int] = field(default_factory=lambda: itertools.count(256))

    def new_address(self) -> str:
        number = next(self.numbers)
        return f"198.18.{number // 200}.{number % 200 + 10}"

    def text(self, method: str, path: str, body: Json = None) -> str | None:
        """`None` for an object or a log that is not there."""
        data = None if body is None else json.dumps(body).encode()
        media = "application/merge-patch+json" if method == "PATCH" else "application/json"
        request = urllib.request.Request(f"http://{_PROXY}/api/v1/{path}", data, {"Content-Type": media}, method=method)
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=TIMEOUT_SECONDS) as response:
                return str(response.read().decode())
        except urllib.error.HTTPError as error:
            if error.code == 404 or path.endswith("/log"):
                return None
            raise Violation(f"{method} {path}: {error.read().decode()}") from error

    def get(self, path: str) -> Json:
        return json.loads(self.text("GET", path) or "{}")

    def create_pod(self, name: str, node: str, script: str, container: Json = None, **spec: Json) -> str:
        """Returns the pod's path."""
        containers = [{"name": "main", "image": IMAGE, "command": ["sh", "-c", script], **(container or {})}]
        spec = {"nodeName": node, "terminationGracePeriodSeconds": 0, "containers": containers, **spec}
        self.text("POST", "namespaces/default/pods", {"metadata": {"name": name, "labels": {"app": name}}, "spec": spec})
        return f"namespaces/default/pods/{name}"

    def phase(self, pod: str) -> str:
        return str(self.get(pod).get("status", {}).get("phase"))


@contextlib.contextmanager
def _started(command: list[str], variables: dict[str, str] | None = None) -> Iterator[subprocess.Popen[bytes]]:
    with subprocess.Popen(command, env=variables, stdout=subprocess.PIPE) as process:
        try:
            yield process
        finally:
            process.kill()


@contextlib.contextmanager
def running(programs: Path, folder: Path, flags: list[str], has_mesh: bool = False) -> Iterator[Site]:
    """Changes the network, so it runs only inside tools/isolate. Every machine joins with `flags`."""
    shell(f"""ip link add lan up address 02:00:00:00:00:01 type bridge
        ip address add {GATEWAY}/16 dev lan; ip address add {SECOND_RESOLVER}/16 dev lan; ip address add {LINK_LOCAL_RESOLVER}/64 dev lan nodad
        tools/demo-image {IMAGE} >{folder}/image.tar""")
    variables = {**os.environ, "HOME": str(folder), "XDG_CONFIG_HOME": str(folder / ".config"), "PATH": path_with_kubectl()}
    resolver = [*dnsmasq("outside.example"), "--no-resolv", "--bind-interfaces"]
    with contextlib.ExitStack() as stack:
        stack.enter_context(_started([*resolver, f"--listen-address={GATEWAY},{LINK_LOCAL_RESOLVER}"]))
        stack.enter_context(_started([*resolver, f"--listen-address={SECOND_RESOLVER}", "--address=/moved.example/192.0.2.53"]))
        stack.enter_context(launcher.up(programs / "wheelhouse", folder, variables, "--data-dir=data", f"--advertise={GATEWAY}"))
        service = Service(programs, folder, variables)
        service.wheelhouse("signup", "--name=life", "--email=life@example.org")
        service.create_cluster("life")
        if has_mesh:
            service.wheelhouse("cluster", "settings", "life", "podEncryption=required", "ipv6CIDRs=fd12:3456:789a::/49,fd12:3456:789a:8000::/112")
        proxy = stack.enter_context(_started(["kubectl", f"--kubeconfig={folder}/life.kubeconfig", "proxy"], variables))
        if proxy.stdout is None or _PROXY.encode() not in proxy.stdout.readline():
            raise Violation("kubectl proxy did not start")
        command = json.loads(service.wheelhouse("node-token", "create", "life", "--output=json"))["joinCommand"]
        yield Site(folder, [*command.split()[1:], *flags], has_mesh)
