"""Starts etcd, the stock kube-apiserver and Wheelhouse's API server, configured alike."""

import base64
import json
import os
import re
import ssl
import subprocess
import tempfile
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from . import sandbox
from .client import Client, wait_for
from .tree import Json

# The network namespace is private, so fixed ports cannot collide.
OUR_PORT = 24600
STOCK_PORT = 24601
ETCD_URL = "http://127.0.0.1:24602"
ETCD_PEER_URL = "http://127.0.0.1:24603"

# Wheelhouse runs the stock server's minor if it offers that, and otherwise its default.
OLDEST_MINOR = 35
DEFAULT_MINOR = 36

# Feature gates that change the API, are off by default in 1.34, and are on by default in 1.36. They bring an older server closer to 1.36.
GATES = (
    "ContainerRestartRules",
    "DeploymentReplicaSetTerminatingReplicas",
    "DRAConsumableCapacity",
    "DRADeviceBindingConditions",
    "DRADeviceTaints",
    "DRAExtendedResource",
    "DRAPartitionableDevices",
    "EnvFiles",
    "HostnameOverride",
    "HPAConfigurableTolerance",
    "ImageVolume",
    "MutableCSINodeAllocatableCount",
    "RelaxedServiceNameValidation",
    "ResourceHealthStatus",
    "StrictIPCIDRValidation",
)

# Fewer garbage collections, and no threads that spin while they look for work.
_FRUGAL_GO = {"GOGC": "400", "GOMAXPROCS": "1"}


@dataclass(frozen=True)
class Programs:
    etcd: str
    stock: str
    ours: str


@contextmanager
def running(
    programs: Programs,
    stock_flags: Iterable[str] = (),
    controllers: str = "",
    our_flags: Iterable[str] = (),
    oldest: int = OLDEST_MINOR,
    fallback: int = DEFAULT_MINOR,
    scheduler_profile: Json = None,
) -> Iterator[tuple[Client, Client]]:
    """Yields clients for the stock server and for ours. Both authenticate with the same certificate, and run the comma-separated `controllers`.

    Ours has the stock server's minor, or `fallback` if that is below `oldest`.
    """
    with sandbox.prepared(), tempfile.TemporaryDirectory(prefix="wheelhouse-compare-") as name, ExitStack() as stack:
        folder = Path(name)
        stock_minor = minor_of_program(programs.stock)
        our_minor = stock_minor if stock_minor >= oldest else fallback
        gates = [] if our_minor == stock_minor else ["--feature-gates=" + ",".join(f"{gate}=true" for gate in GATES)]
        processes = _Processes(folder, stack, _FRUGAL_GO if controllers else {})
        processes.start("etcd", _etcd_command(programs.etcd, folder))

        kubeconfig = folder / "kubeconfig"
        flags = ["--listen", f"127.0.0.1:{OUR_PORT}", "--kubeconfig", str(kubeconfig), "--controllers", controllers]
        processes.start("wheelhouse", [programs.ours, "--version", f"v1.{our_minor}", *flags, *our_flags])
        processes.wait("Wheelhouse to start", lambda: kubeconfig.exists() and "current-context" in kubeconfig.read_text())
        for key, data in re.findall(r"([a-z-]+)-data: (\S+)", kubeconfig.read_text()):
            (folder / key).write_bytes(base64.b64decode(data))

        processes.start("kube-apiserver", [*_stock_command(programs.stock, folder), *gates, *stock_flags])
        processes.wait("kube-apiserver's certificate", (folder / "apiserver.key").exists)
        stock = Client("kube-apiserver", STOCK_PORT, _tls(folder, "apiserver.crt"))
        processes.wait("kube-apiserver to start", lambda: stock.get("/readyz").ok)
        if controllers:
            processes.start("kube-controller-manager", [*_manager_command(programs.stock, folder, controllers), *gates])
            # With the gates it would wait for alpha APIs that are not served.
            scheduler = [str(Path(programs.stock).with_name("kube-scheduler")), f"--kubeconfig={folder}/stock.kubeconfig"]
            if scheduler_profile:
                scheduler.append(f"--config={_scheduler_config(folder, scheduler_profile)}")
            processes.start("kube-scheduler", [*scheduler, "--leader-elect=false", "--secure-port=0", "--kube-api-qps=-1"])
        yield stock, Client("Wheelhouse", OUR_PORT, _tls(folder, "certificate-authority"))


def minor_of_program(program: str) -> int:
    """Returns the minor that kube-apiserver will report at /version. Both servers need it for their flags, before either runs."""
    printed = subprocess.run([program, "--version"], capture_output=True, text=True, check=True).stdout
    if not (found := re.search(r"\bv1\.(\d+)\.", printed)):
        raise sandbox.SetupError(f"{program} --version prints no version such as v1.35.6: {printed.strip()}")
    return int(found[1])


class _Processes:
    def __init__(self, folder: Path, stack: ExitStack, defaults: dict[str, str]) -> None:
        self._environment = {**defaults, **os.environ}
        self._folder = folder
        self._stack = stack
        self._started: dict[str, subprocess.Popen[bytes]] = {}

    def start(self, name: str, command: list[str]) -> None:
        with (self._folder / f"{name}.log").open("wb") as log:
            process = self._stack.enter_context(subprocess.Popen(command, stdout=log, stderr=log, env=self._environment))
        self._stack.callback(process.kill)
        self._started[name] = process

    def wait(self, what: str, condition: Callable[[], bool]) -> None:
        """Waits for the condition, and fails at once if a process exits."""

        def ready() -> bool:
            for name, process in self._started.items():
                if process.poll() is not None:
                    log = (self._folder / f"{name}.log").read_text(errors="replace")
                    raise sandbox.SetupError(f"{name} exited with status {process.returncode}:\n{log[-2000:]}")
            return condition()

        wait_for(what, ready)


def _tls(folder: Path, authority: str) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(folder / authority)
    context.load_cert_chain(folder / "client-certificate", folder / "client-key")
    return context


def _etcd_command(program: str, folder: Path) -> list[str]:
    return [
        program,
        f"--data-dir={folder}/etcd",
        "--unsafe-no-fsync",
        f"--listen-client-urls={ETCD_URL}",
        f"--advertise-client-urls={ETCD_URL}",
        f"--listen-peer-urls={ETCD_PEER_URL}",
    ]


def _manager_command(apiserver: str, folder: Path, controllers: str) -> list[str]:
    """Writes a kubeconfig, and returns the command for the kube-controller-manager next to `apiserver`."""
    kubeconfig = {
        "clusters": [{"name": "stock", "cluster": {"server": f"https://127.0.0.1:{STOCK_PORT}", "certificate-authority": "apiserver.crt"}}],
        "users": [{"name": "admin", "user": {"client-certificate": "client-certificate", "client-key": "client-key"}}],
        "contexts": [{"name": "stock", "context": {"cluster": "stock", "user": "admin"}}],
        "current-context": "stock",
    }
    (folder / "stock.kubeconfig").write_text(json.dumps(kubeconfig))
    return [
        str(Path(apiserver).with_name("kube-controller-manager")),
        f"--kubeconfig={folder}/stock.kubeconfig",
        f"--controllers={controllers}",
        "--leader-elect=false",
        "--secure-port=0",
        "--kube-api-qps=1000",
        "--kube-api-burst=1000",
        # It also delays the first run for a new autoscaler.
        "--horizontal-pod-autoscaler-sync-period=7s",
    ]


def _scheduler_config(folder: Path, profile: Json) -> Path:
    """With this file, kube-scheduler ignores the flags of its connection."""
    config = {"clientConnection": {"kubeconfig": f"{folder}/stock.kubeconfig", "qps": -1}, "profiles": [profile]}
    file = folder / "scheduler.json"
    file.write_text(json.dumps({"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration", **config}))
    return file


def _stock_command(program: str, folder: Path) -> list[str]:
    return [
        program,
        f"--etcd-servers={ETCD_URL}",
        f"--cert-dir={folder}",
        f"--secure-port={STOCK_PORT}",
        "--bind-address=127.0.0.1",
        "--advertise-address=127.0.0.1",
        "--endpoint-reconciler-type=none",
        f"--client-ca-file={folder}/certificate-authority",
        "--authorization-mode=Node,RBAC",
        "--allow-privileged",
        # Without the cache a read follows a write at once, so the answers do not depend on timing.
        "--watch-cache=false",
        "--service-cluster-ip-range=10.96.0.0/16",
        "--service-account-issuer=https://kubernetes.default.svc",
        f"--service-account-key-file={folder}/apiserver.key",
        f"--service-account-signing-key-file={folder}/apiserver.key",
    ]
