"""`wheelhouse up` from given programs, with its data, profile and kubeconfigs in one folder."""

import contextlib
import subprocess
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

import launcher
from package.release import CHECKOUT, output

from .step import Failed, environment

API = "127.0.0.1:18444"
# A data directory records its ports, so tests/tests/released starts saved data with the same arguments.
FLAGS = ("--data-dir", "data", "--endpoint-listen", "127.0.0.1:18443", "--api-listen", API, "--host-port", "18500")
# Ends a wait that hangs; it is not a performance target.
TIMEOUT_SECONDS = 180
POLL_SECONDS = 0.2


def path_with_kubectl() -> str:
    return f"{environment()['PATH']}:{output(CHECKOUT / 'tools/kubectl')}"


def until(what: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            raise Failed(f"timed out waiting until {what}")
        time.sleep(POLL_SECONDS)


@dataclass(frozen=True)
class Service:
    programs: Path
    folder: Path
    variables: dict[str, str]

    def run(self, *command: str | Path, text: str = "") -> str:
        result = subprocess.run(command, cwd=self.folder, env=self.variables, input=text, capture_output=True, text=True, check=False)
        if result.returncode != 0:
            raise Failed(f"{' '.join(map(str, command))}: {result.stderr.strip()}")
        return result.stdout

    def wheelhouse(self, *arguments: str) -> str:
        return self.run(self.programs / "wheelhouse", *arguments)

    def kubectl(self, cluster: str, *arguments: str, text: str = "") -> str:
        return self.run("kubectl", f"--kubeconfig={cluster}.kubeconfig", *arguments, text=text)

    def create_cluster(self, name: str) -> None:
        self.wheelhouse("cluster", "create", name, "--wait")
        (self.folder / f"{name}.kubeconfig").write_text(self.wheelhouse("cluster", "kubeconfig", name))


@contextlib.contextmanager
def running(programs: Path, folder: Path) -> Iterator[Service]:
    home = folder / "home"
    home.mkdir()
    variables = environment() | {"HOME": str(home), "XDG_CONFIG_HOME": str(home / ".config"), "PATH": path_with_kubectl()}
    with launcher.up(programs / "wheelhouse", folder, variables, *FLAGS):
        yield Service(programs, folder, variables)
