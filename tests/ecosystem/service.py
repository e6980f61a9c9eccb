"""A service with the cluster `shop`, and a user's shell for it."""

import json
import os
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from enum import Enum
from pathlib import Path
from typing import Any

import launcher

from .images import SHELL, Image

HERE = Path(__file__).parent
# For a command or a condition. A JVM on a busy machine needs minutes.
TIMEOUT_SECONDS = 540
# tools/isolate gives the namespace this address, which pods can reach.
MACHINE = "192.0.2.2"
API_PORT = 24701


class Address(Enum):
    """Where the clusters are served: the listen address, and more flags of `wheelhouse up`."""

    OWN = ("127.0.0.1",)
    SHARED = ("127.0.0.1", "--kubeconfig-server=path")
    ADVERTISED = ("0.0.0.0", f"--advertise={MACHINE}", "--open-sign-up")


def installed(name: str) -> Path:
    """Returns the path of a row of tools/peers.txt."""
    return Path(subprocess.check_output([HERE.parents[1] / "tools/install", name], text=True).strip())


class Service:
    def __init__(self, programs: Path, work: Path, stack: ExitStack) -> None:
        self.programs = programs
        self.work = work
        path = os.pathsep.join(map(str, (programs, installed("kubernetes-client").parent, os.environ["PATH"], "/usr/sbin")))
        self._environment = {"PATH": path, "HOME": str(work), "LANG": "C.UTF-8", "KUBECONFIG": str(work / "shop.kubeconfig")}
        self._stack = stack
        self._started: dict[str, subprocess.Popen[bytes]] = {}
        self._last_output = ""

    def run(self, *command: str | Path, stdin: str = "", check: bool = True, **environment: str) -> str:
        """Runs a command in the work folder, and returns its output. Without `check`, a failure returns its message."""
        variables = self._environment | environment
        ran = subprocess.run(command, input=stdin, env=variables, cwd=self.work, text=True, capture_output=True, timeout=TIMEOUT_SECONDS, check=False)
        self._last_output = ran.stdout[-4000:] + ran.stderr[-4000:]
        assert ran.returncode == 0 or not check, f"{command[:4]} exited with {ran.returncode}:\n{self._last_output}"
        return ran.stderr if ran.returncode else ran.stdout

    def start(self, name: str, *command: str | Path, **environment: str) -> None:
        """Runs a server until the service stops."""
        with (self.work / f"{name}.log").open("w") as log:
            process = subprocess.Popen(command, env=self._environment | environment, cwd=self.work, stdout=log, stderr=log)
        self._started[name] = self._stack.enter_context(process)
        self._stack.callback(process.terminate)

    def up(self, *flags: str) -> None:
        service = launcher.up(self.programs / "wheelhouse", self.work, self._environment | launcher.FIXED_DATE, *flags)
        self._started["up"] = self._stack.enter_context(service)

    def until(self, what: str, condition: Callable[[], object]) -> None:
        print(f"  waiting until {what}", flush=True)
        started = time.monotonic()
        while not condition():
            for name, process in self._started.items():
                assert process.poll() is None, f"{name} exited:\n{(self.work / f'{name}.log').read_text()[-4000:]}"
            waited = time.monotonic() - started
            assert waited < TIMEOUT_SECONDS, f"timed out waiting until {what}; the last command printed:\n{self._last_output}"
            time.sleep(min(0.1 + waited / 4, 5))

    def kubectl(self, words: str, *more: str | Path, stdin: str = "", check: bool = True) -> str:
        return self.run("kubectl", *words.split(), *more, stdin=stdin, check=check)

    def items(self, resources: str) -> list[Any]:
        return list(json.loads(self.kubectl(f"get {resources} --all-namespaces --output=json"))["items"])

    def apply(self, *objects: Any, cluster: str = "shop") -> None:
        self.kubectl(f"--kubeconfig={cluster}.kubeconfig apply --server-side --filename=-", stdin="\n".join(map(json.dumps, objects)))

    def wait_for_definitions(self, cluster: str = "shop") -> None:
        # `kubectl wait` fails on a definition that has no conditions yet.
        command = f"--kubeconfig={cluster}.kubeconfig wait --for=condition=Established customresourcedefinitions --all"
        self.until("the definitions are established", lambda: self.kubectl(command, check=False).endswith("condition met\n"))

    def wait_for_denial(self, invalid: Any) -> None:
        """A webhook's pod can be ready before it listens, or has registered its rules."""
        # Logs the response, because kubectl rewords one whose reason is Invalid.
        command = "create --dry-run=server --filename=- --v=8"
        self.until(
            f"a webhook denies an invalid {invalid['kind']}",
            lambda: "denied the request" in self.kubectl(command, stdin=json.dumps(invalid), check=False),
        )

    def create_cluster(self, name: str, *flags: str) -> None:
        """Writes NAME.kubeconfig as the CLI prints it with these flags."""
        self.run("wheelhouse", "cluster", "create", name, "--wait=5m")
        (self.work / f"{name}.kubeconfig").write_text(self.run("wheelhouse", "cluster", "kubeconfig", name, *flags))

    def add_node(self, *images: Image) -> None:
        folder = self.work / "data/nodes/images"
        folder.mkdir(parents=True, exist_ok=True)
        for image in (SHELL, *images):
            image.write(folder)
        self.run("wheelhouse", "node-group", "create", "shop", "ecosystem", "--provider=local", "--desired=1", "--min=1", "--max=2", "--wait=8m")


def resource(api_version: str, kind: str, name: str, /, **spec: Any) -> Any:
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, "spec": spec}


def definition(group: str, kind: str) -> Any:
    """Returns a CustomResourceDefinition whose version `v1` accepts any fields."""
    names = {"plural": f"{kind.lower()}s", "kind": kind}
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    spec = {"group": group, "scope": "Namespaced", "names": names, "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]}
    return resource("apiextensions.k8s.io/v1", "CustomResourceDefinition", f"{names['plural']}.{group}", **spec)


@contextmanager
def running(programs: Path, work: Path, address: Address) -> Iterator[Service]:
    with ExitStack() as stack:
        service = Service(programs, work, stack)
        listen, *flags = address.value
        flags += [f"--endpoint-listen={listen}:24700", f"--api-listen={listen}:{API_PORT}", "--host-port=24710"]
        service.up(f"--data-dir={work}/data", *flags)
        api = (f"--endpoint=https://127.0.0.1:{API_PORT}", f"--ca={work}/data/api/ca.crt")
        service.run("wheelhouse", *api, "signup", "--name=acme", "--email=ops@example.com")
        service.create_cluster("shop")
        yield service
