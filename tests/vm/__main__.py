"""Boots the machine, and runs the checks once for each cgroup driver."""

import argparse
import os
import shutil
import subprocess
import sys
import time
import traceback
from collections.abc import Callable
from pathlib import Path

from . import checks
from .guest import Guest, boot, kvm_works
from .node import Node, cluster, kubeconfig_by_name, output

SHUTDOWN = "--shutdown-grace-period=60 --shutdown-grace-period-critical-pods=10"
JOIN_FLAGS = {
    "cgroupfs": SHUTDOWN,
    "systemd": f"{SHUTDOWN} --cgroup-driver=systemd --swap-behavior=LimitedSwap --system-reserved=memory=128Mi",
}
# The check of swap depends on the first. A command may run many pods at once.
CHECKS_MEMORY_MIB = 1024
COMMAND_MEMORY_MIB = 4096


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tools/suites/vm-test", description=__doc__)
    for name in ("--work", "--image", "--programs"):
        parser.add_argument(name, type=Path, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--containerd", type=int, choices=(1, 2), default=2, help="the major version of containerd (default: 2)")
    parser.add_argument("--runtime", type=Path, metavar="DIR", help="programs that replace Debian's containerd, its shim, ctr or runc")
    parser.add_argument("--driver", choices=JOIN_FLAGS, help="test only this cgroup driver")
    parser.add_argument("--only", default="", metavar="WORD", help="run only the checks with this word in their name")
    parser.add_argument("--emulate", action="store_true", help="do not use KVM")
    parser.add_argument("--archives", type=Path, metavar="DIR", help="archives (*.tar) of more images for the node")
    parser.add_argument("command", nargs="*", help="run this instead of the checks, with the cluster's KUBECONFIG and by default the driver systemd")
    return parser.parse_args()


def passes(check: Callable[[Node], None], node: Node) -> bool:
    started = time.monotonic()
    try:
        check(node)
    except (AssertionError, TimeoutError, KeyError):
        print(f"FAILED {check.__name__}\n{traceback.format_exc()}{output('kubectl', 'get', 'pods,events')[-3000:]}")
        print(node.log(), flush=True)
        return False
    finally:
        output("kubectl", "delete", "pods", "--all")
    print(f"ok {check.__name__} ({time.monotonic() - started:.0f} s)", flush=True)
    return True


def join(guest: Guest, join_command: str, driver: str, flags: str) -> Node:
    node = Node(guest, join_command, flags)
    info = node.status["nodeInfo"]
    print(f"Linux {info['kernelVersion']}, {info['containerRuntimeVersion']}, cgroup driver {driver}", flush=True)
    return node


def run_checks(guest: Guest, join_command: str, drivers: list[str], only: str) -> int:
    guest.run("fallocate -l 1G /swap; chmod 600 /swap; mkswap /swap; swapon /swap")
    results: list[bool] = []
    for driver in drivers:
        node = join(guest, join_command, driver, JOIN_FLAGS[driver])
        is_containerd_1 = node.status["nodeInfo"]["containerRuntimeVersion"].startswith("containerd://1.")
        chosen = checks.FOR_EVERY_RUNTIME + ([] if is_containerd_1 else checks.FOR_CONTAINERD_2)
        chosen += (checks.FOR_ONE_DRIVER if driver == drivers[-1] else []) + checks.LAST
        # The next driver needs a machine that has left.
        results += [passes(check, node) for check in chosen if only in check.__name__ or check is chosen[-1]]
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    return int(not all(results))


def gather_files(arguments: argparse.Namespace) -> Path:
    """The folder with the machine's programs and images."""
    files: Path = arguments.work / "files"
    (files / "bin").mkdir(parents=True)
    for archive in [arguments.work / "demo.tar", *(arguments.archives.glob("*.tar") if arguments.archives else [])]:
        shutil.copy(archive, files)
    runtime = arguments.runtime or (arguments.image / "containerd-2" if arguments.containerd == 2 else None)
    for program in [arguments.programs / "wheelhouse-node", *(runtime.iterdir() if runtime else [])]:
        shutil.copy(program, files / "bin")
    return files


def main() -> int:
    arguments = parse_arguments()
    work: Path = arguments.work
    drivers = [arguments.driver] if arguments.driver else list(JOIN_FLAGS)
    memory_mib = COMMAND_MEMORY_MIB if arguments.command else CHECKS_MEMORY_MIB
    with boot(arguments.image, gather_files(arguments), work, arguments.emulate, memory_mib) as guest, cluster(work) as join_command:
        guest.run("cp /mnt/bin/* /usr/local/sbin")
        if not arguments.command:
            return run_checks(guest, join_command, drivers, arguments.only)
        if arguments.emulate or not kvm_works():
            guest.exempt_from_cpu_limits()
        join(guest, join_command, drivers[-1], f"--cgroup-driver={drivers[-1]}")
        return subprocess.run(arguments.command, env=os.environ | {"KUBECONFIG": str(kubeconfig_by_name(work))}, check=False).returncode


if __name__ == "__main__":
    sys.exit(main())
