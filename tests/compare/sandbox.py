"""The network namespace in which both servers run.

A stock kube-apiserver resolves and dials the webhooks and APIServices that it is given, so it must have no route out.
"""

import os
import socket
import subprocess
import sys
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from typing import NoReturn


class SetupError(Exception):
    """The comparison cannot start or continue."""


def enter(arguments: list[str]) -> NoReturn:
    """Restarts this program in a new network namespace, with a new PID namespace for its children.

    The program itself stays outside the PID namespace and keeps its process ID, so signals reach it as usual.
    """
    user = [] if os.geteuid() == 0 else ["--map-root-user"]
    command = ["unshare", *user, "--net", "--pid", sys.executable, "-m", str(__package__)]
    os.execvp(command[0], [*command, "--in-namespace", *arguments])


def require_loopback_only(interfaces: Iterable[str]) -> None:
    """Raises SetupError if there is any interface but loopback."""
    if others := sorted(set(interfaces) - {"lo"}):
        raise SetupError(f"refusing to run: the network namespace has interfaces besides loopback: {', '.join(others)}")


@contextmanager
def prepared() -> Iterator[None]:
    """Checks the current network namespace, starts the PID namespace's init process, and brings loopback up."""
    require_loopback_only(name for _, name in socket.if_nameindex())
    # The first child is init. It exits when its pipe closes, however this program ends, and the kernel then kills the servers.
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as init:
        try:
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
            yield
        finally:
            # Init cannot finish until all servers are reaped, including one whose start was interrupted by a signal.
            init.kill()
            with suppress(ChildProcessError):
                while True:
                    os.wait()
