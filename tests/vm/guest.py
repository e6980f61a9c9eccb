"""A QEMU machine, driven through systemd's debug shell on its second serial port."""

import base64
import contextlib
import os
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import TypeVar

T = TypeVar("T")

# Ends a test that hangs. Emulation without KVM is about ten times slower than the machine.
TIMEOUT_SECONDS = 600
POLL_SECONDS = 2

HOST_ADDRESS = "198.18.0.1"
ADDRESS = "198.18.0.2"
HUGE_PAGES = 8
KERNEL_ARGUMENTS = [
    *("root=/dev/vda", "rw", "console=ttyS0", "quiet", "net.ifnames=0", "systemd.debug_shell=ttyS1", "systemd.hostname=vm", f"hugepages={HUGE_PAGES}"),
    f"systemd.default_timeout_start_sec={TIMEOUT_SECONDS}",
    # These only cost time under emulation. The node starts its own containerd.
    *("mitigations=off", "cryptomgr.notests", "fsck.mode=skip", "norandmaps", "init_on_alloc=0", "tsc=reliable", "nowatchdog"),
    *(f"systemd.mask=systemd-{unit}.service" for unit in ("udev-trigger", "journal-flush", "journal-catalog-update", "binfmt", "sysusers")),
    *(f"systemd.mask={unit}" for unit in ("containerd.service", "getty.target", "timers.target", "e2scrub_reap.service", "ldconfig.service")),
]

# Replaces the interactive shell. Scripts and their output travel in base64, one line each.
COMMAND_LOOP = (
    "stty raw -echo; echo RE''ADY; while read -r script; do "
    'output=$(bash -euo pipefail -c "$(echo "$script" | base64 -d)" 2>&1 </dev/null); '
    'echo "$? $(echo "$output" | base64 -w0)"; done\n'
)

# Some of the kernel's threads refuse.
REAL_TIME = """
import os
for pid in filter(str.isdigit, os.listdir("/proc")):
    try:
        os.sched_setscheduler(int(pid), os.SCHED_RR, os.sched_param(1))
    except OSError:
        pass
"""


def until(what: str, condition: Callable[[], T | None]) -> T:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not (value := condition()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"timed out waiting until {what}")
        time.sleep(POLL_SECONDS)
    return value


def kvm_works() -> bool:
    # Some sandboxes have a /dev/kvm without hardware support, which cannot boot Debian's kernel.
    return os.path.exists("/dev/kvm") and bool({"vmx", "svm"} & set(Path("/proc/cpuinfo").read_text().split()))


class Guest:
    def __init__(self, serial: socket.socket) -> None:
        self.serial = serial

    def _read_until(self, end: bytes) -> bytes:
        received = b""
        while not received.endswith(end):
            byte = self.serial.recv(1)
            if not byte:
                raise ConnectionError("QEMU has exited")
            received += byte
        return received

    def await_boot(self) -> None:
        self._read_until(b"# ")
        self.serial.sendall(COMMAND_LOOP.encode())
        self._read_until(b"READY\n")
        self.run(f"""
            modprobe virtio_net
            ip link set eth0 up
            ip address add {ADDRESS}/24 dev eth0
            ip route add default via {HOST_ADDRESS}
            echo nameserver {HOST_ADDRESS} > /etc/resolv.conf
            echo 127.0.0.1 localhost vm > /etc/hosts
            systemctl start multi-user.target
            # They would run at each reload, and this machine needs none.
            rm -f /usr/lib/systemd/system-generators/*
        """)

    def attempt(self, script: str) -> tuple[int, str]:
        self.serial.sendall(base64.b64encode(script.encode()) + b"\n")
        status, output = self._read_until(b"\n").split()
        return int(status), base64.b64decode(output).decode(errors="replace").strip()

    def run(self, script: str) -> str:
        """Runs a script that must succeed, and returns its output."""
        status, output = self.attempt(script)
        assert status == 0, f"{script}\n{output}"
        return output

    def exempt_from_cpu_limits(self) -> None:
        """Makes all processes, and so their children, real-time ones, which `cpu.max` does not throttle.

        Under emulation, a container with a limit of 20m would take minutes to start.
        """
        self.run(f"echo 20 > /proc/sys/kernel/sched_rr_timeslice_ms; python3 -Sc '{REAL_TIME}'")

    def reboot(self) -> None:
        self.run("systemctl reboot")


@contextlib.contextmanager
def boot(image: Path, files: Path, work: Path, emulate: bool, memory_mib: int) -> Iterator[Guest]:
    """Boots from a throwaway copy of the image, with `files` in /mnt. The caller's network namespace gets the other end of its link."""
    subprocess.run(["mke2fs", "-q", "-t", "ext4", "-d", files, work / "files.disk", "1G"], check=True, stdout=subprocess.DEVNULL)
    links = f"link set lo up\ntuntap add tap0 mode tap\naddress add {HOST_ADDRESS}/24 dev tap0\nlink set tap0 up\n"
    subprocess.run(["ip", "-batch", "-"], input=links, text=True, check=True)
    has_kvm = not emulate and kvm_works()
    ours, theirs = socket.socketpair()
    command = [
        *("qemu-system-x86_64", "-nodefaults", "-display", "none", "-m", str(memory_mib), *(("-accel", "kvm", "-cpu", "host") if has_kvm else ("-accel", "tcg"))),
        *("-kernel", f"{image}/kernel", "-initrd", f"{image}/initrd", "-append", " ".join(KERNEL_ARGUMENTS)),
        *("-drive", f"file={image}/disk,format=raw,if=virtio,snapshot=on", "-drive", f"file={work}/files.disk,format=raw,if=virtio,readonly=on"),
        *("-netdev", "tap,id=link,ifname=tap0,script=no,downscript=no", "-device", "virtio-net-pci,netdev=link"),
        *("-serial", f"file:{work}/console.log", "-chardev", f"socket,id=shell,fd={theirs.fileno()}", "-serial", "chardev:shell"),
    ]
    with ours, subprocess.Popen(command, pass_fds=[theirs.fileno()], stdin=subprocess.DEVNULL) as qemu:
        theirs.close()
        ours.settimeout(TIMEOUT_SECONDS)
        try:
            guest = Guest(ours)
            guest.await_boot()
            guest.run("mount -o ro /dev/vdb /mnt")
            yield guest
        except (TimeoutError, ConnectionError):
            print(f"console:\n{(work / 'console.log').read_text(errors='replace')[-3000:]}")
            raise
        finally:
            qemu.kill()
