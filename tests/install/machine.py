"""A copy of the Debian root with its own mounts, processes and network. It cannot see the checkout or reach any other network."""

import contextlib
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import TypeVar

T = TypeVar("T")

# Ends a test that hangs; it is not a performance target.
TIMEOUT_SECONDS = 300
POLL_SECONDS = 0.2

ENVIRONMENT = {
    "PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
    "HOME": "/root",
    "DEBIAN_FRONTEND": "noninteractive",
    # Build machines' disks are often nearly full.
    "WHEELHOUSE_DISK_RESERVE_MIB": "64",
    "WHEELHOUSE_NODE_DISK_RESERVE": "0",
    # A version that is deprecated adds warnings to the output.
    "WHEELHOUSE_VERSIONS_AS_OF": "2026-12-01",
}

# The first process. It exits when the test closes its input, and the kernel then ends everything else.
# runc needs a real root mount, so chroot is not enough.
INIT = """
read -r pid _ < /proc/self/stat
mount --bind "$1" "$1"; cd "$1"
mkdir dist old
mount --bind -o ro "$2" dist
mount -t proc proc proc
mount -t sysfs sysfs sys
mount --rbind /sys/fs/cgroup sys/fs/cgroup
mount --rbind /dev dev
mount -t tmpfs -o mode=755 tmpfs run
ip link set lo up
hostname "$3"
echo "127.0.0.1 localhost $3" > etc/hosts
echo "nameserver 127.0.0.1" > etc/resolv.conf
pivot_root . old
umount --lazy /old
mount --make-rshared /
echo "$pid"
cat
exit
"""


def until(what: str, condition: Callable[[], T | None]) -> T:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not (value := condition()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"timed out waiting until {what}")
        time.sleep(POLL_SECONDS)
    return value


class Machine:
    def __init__(self, root: Path, pid: int) -> None:
        self.root = root
        self.pid = pid

    def command(self, script: str) -> list[str]:
        return ["nsenter", f"--target={self.pid}", "--mount", "--pid", "--net", "--uts", "--ipc", "bash", "-euo", "pipefail", "-c", f"cd; {script}"]

    def attempt(self, script: str) -> subprocess.CompletedProcess[str]:
        command = self.command(script)
        return subprocess.run(command, env=ENVIRONMENT, input="", capture_output=True, text=True, timeout=TIMEOUT_SECONDS, check=False)

    def run(self, script: str) -> str:
        """Runs a script that must succeed, and returns its standard output."""
        result = self.attempt(script)
        assert result.returncode == 0, f"{script}\n{result.stdout}{result.stderr}"
        return result.stdout.strip()

    def retry(self, script: str) -> None:
        attempts: list[subprocess.CompletedProcess[str]] = []

        def succeeds() -> bool:
            attempts.append(self.attempt(script))
            return attempts[-1].returncode == 0

        try:
            until(f"`{script}` succeeds", succeeds)
        except TimeoutError as error:
            error.add_note(f"last attempt: {attempts[-1].stdout}{attempts[-1].stderr}")
            raise

    def run_outside(self, *command: str) -> str:
        """Runs a program of the test's own machine in this machine's network."""
        return subprocess.check_output(["nsenter", f"--target={self.pid}", "--net", *command], env=ENVIRONMENT, text=True)

    @contextlib.contextmanager
    def daemon(self, name: str, command: str, ready: str = "") -> Iterator[str]:
        """Runs `command` during the block, which starts when the output contains `ready`. Yields the output so far."""
        log = self.root / f"tmp/{name}.log"
        with log.open("w") as file:
            script = self.command(f"echo $$ > /run/{name}.pid; exec {command}")
            process = subprocess.Popen(script, env=ENVIRONMENT, stdin=subprocess.DEVNULL, stdout=file, stderr=file)
        try:
            until(f"{name} prints {ready!r}", lambda: ready in log.read_text() or process.poll() is not None)
            assert process.poll() is None, f"{name} exited"
            yield log.read_text()
        except BaseException:
            print(f"output of {name}:\n{log.read_text()[-4000:]}")
            raise
        finally:
            if process.poll() is None:
                self.attempt(f"kill $(cat /run/{name}.pid)")
            process.wait(TIMEOUT_SECONDS)


@contextlib.contextmanager
def boot(template: Path, root: Path, dist: Path) -> Iterator[Machine]:
    """Starts a machine named after `root`, with the release files in /dist."""
    subprocess.run(["cp", "--archive", "--reflink=auto", template, root], check=True)
    namespaces = ["unshare", "--fork", "--kill-child", "--mount", "--pid", "--net", "--uts", "--ipc"]
    command = [*namespaces, "bash", "-euc", INIT, "init", str(root), str(dist), root.name]
    with subprocess.Popen(command, env=ENVIRONMENT, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as init:
        assert init.stdout is not None
        yield Machine(root, int(init.stdout.readline()))


def connect(first: Machine, first_address: str, second: Machine, second_address: str) -> None:
    first.run_outside("ip", "link", "add", "eth0", "type", "veth", "peer", "name", "eth0", "netns", str(second.pid))
    for machine, address in ((first, first_address), (second, second_address)):
        machine.run_outside("ip", "address", "add", f"{address}/24", "dev", "eth0")
        machine.run_outside("ip", "link", "set", "eth0", "up")
    second.run_outside("ip", "route", "add", "default", "via", first_address)
