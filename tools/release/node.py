"""A node's agent, for the sample's volumes. It changes the network's rules, so it runs only inside tools/isolate."""

import contextlib
import json
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

from .service import Service, until
from .step import Failed

NAME = "keeper"
# tools/isolate gives the loopback interface this address.
ADDRESS = "192.0.2.2"
# containerd and the agent's mounts end with these namespaces.
UNSHARE = ("unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc")


@contextlib.contextmanager
def joined(service: Service, cluster: str, folder: str) -> Iterator[Path]:
    """Yields the directory of the node's volumes, which is all that stays of its files. A taint keeps pods away."""
    state = service.folder / folder
    state.mkdir()
    cgroup = service.folder.name
    join = json.loads(service.wheelhouse("node-token", "create", cluster, "--ttl=24h", "--output=json"))["joinCommand"].split()[1:]
    join += [f"--node-name={NAME}", f"--node-ip={ADDRESS}", "--taints=sample=true:NoSchedule", "--disk-reserve=1", f"--cgroup-root=/{cgroup}"]
    join += [f"--state-dir={state}", f"--run-dir={state / 'run'}", f"--log-dir={state / 'logs'}"]
    log = state / "agent.log"
    with log.open("w") as file:
        command = [*UNSHARE, str(service.programs / "wheelhouse-node"), *join]
        agent = subprocess.Popen(command, env=service.variables, stdin=subprocess.DEVNULL, stdout=file, stderr=file)
    try:
        until("the node is ready", lambda: " Ready " in service.kubectl(cluster, "get", "nodes") or agent.poll() is not None)
        if agent.poll() is not None:
            raise Failed(f"wheelhouse-node exited: {log.read_text().strip()}")
        yield state / "volumes"
    finally:
        agent.kill()
        agent.wait()
        until("the node's cgroups are removed", lambda: remove_cgroups(cgroup))
    for path in set(state.iterdir()) - {state / "volumes"}:
        if path.is_dir() and not path.is_symlink():
            shutil.rmtree(path)
        else:
            path.unlink()


def remove_cgroups(name: str) -> bool:
    """Fails while one of them has a process."""
    roots = [root for pattern in (name, f"*/{name}") for root in Path("/sys/fs/cgroup").glob(pattern)]
    try:
        # Version 1 links some controllers' directories to others.
        for group in sorted({group.resolve() for root in roots for group in root.glob("**")}, reverse=True):
            group.rmdir()
    except OSError:
        return False
    return True
