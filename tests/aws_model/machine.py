"""An EC2 instance: Debian's systemd in a container, with a root volume and an instance store that survive a reboot."""

import os
import shutil
import signal
import subprocess
import uuid
from dataclasses import dataclass
from pathlib import Path

from . import isolation, metadata
from .support import TIMEOUT_SECONDS, check, run, until

PROGRAMS = "/opt/programs"
# Sparse. A host refuses writes when less than 1 GiB is free.
DISK_BYTES = 4 << 30
SYSTEM_PATH = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin"
# Debian's own background work only costs time here.
MASKED = ("containerd.service", "console-getty.service", "apt-daily.timer", "apt-daily-upgrade.timer", "ldconfig.service")


@dataclass
class Site:
    """What all machines share."""

    work: Path
    image: Path
    programs: Path
    cgroup: Path


class Machine:
    def __init__(self, site: Site, number: int, role: str, user_data: str) -> None:
        isolation.check_user_data(user_data)
        self.site = site
        self.id = f"i-{number:08x}"
        self.address = f"10.40.0.{10 + number}"
        self.folder = site.work / self.id
        self.root = self.folder / "root"
        self.metadata = {"instance-id": self.id, "local-ipv4": self.address, "autoscaling/target-lifecycle-state": "InService"}
        self.metadata |= metadata.role_credentials(role)
        self.namespace = isolation.attach(self.id, self.address)
        metadata.serve(self.namespace, self.metadata)
        self.create_root(role, user_data)
        self.disk = self.create_instance_store()
        self.boot()

    def create_root(self, role: str, user_data: str) -> None:
        shutil.copytree(Path(__file__).parent / "image", self.folder / "upper")
        for name in ("root", "work"):
            (self.folder / name).mkdir()
        layers = f"lowerdir={self.site.image},upperdir={self.folder}/upper,workdir={self.folder}/work,volatile"
        run("mount", "-t", "overlay", "-o", layers, "overlay", self.root)
        files = {
            "etc/hosts": isolation.HOSTS_FILE,
            "etc/resolv.conf": "",
            "etc/apt/sources.list": "",
            "etc/machine-id": uuid.uuid4().hex + "\n",
            "etc/model-ca.crt": (self.site.work / "ca.crt").read_text(),
            "etc/systemd/system.conf.d/role.conf": f"[Manager]\nDefaultEnvironment=AWS_ACCESS_KEY_ID={role} AWS_SECRET_ACCESS_KEY=model\n",
            "var/lib/user-data": user_data,
        }
        for path, content in files.items():
            # A link in the image could point at a file of the real machine.
            (self.root / path).unlink(missing_ok=True)
            (self.root / path).write_text(content)
        (self.root / "var/lib/user-data").chmod(0o700)
        units = self.root / "etc/systemd/system"
        (units / "multi-user.target.wants/user-data.service").symlink_to("../user-data.service")
        for unit in MASKED:
            (units / unit).symlink_to("/dev/null")

    def create_instance_store(self) -> str:
        with (self.folder / "disk").open("wb") as file:
            file.truncate(DISK_BYTES)
        device = run("losetup", "--find", "--show", self.folder / "disk")
        # Detaching an open device takes effect at the last close, so the kernel frees it however this process exits.
        os.open(device, os.O_RDONLY)
        run("losetup", "--detach", device)
        return device

    def boot(self) -> None:
        self.cgroup = self.site.cgroup / uuid.uuid4().hex
        self.cgroup.mkdir(parents=True)
        command = [
            *("sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', str(self.cgroup)),
            *("systemd-nspawn", "--boot", "--register=no", "--keep-unit", "--console=read-only", "--resolv-conf=off", "--link-journal=no"),
            f"--directory={self.root}",
            f"--machine={self.id}",
            "--capability=CAP_NET_ADMIN",
            # A virtual machine has no filter of system calls. A restarted endpoint takes its socket with this one.
            "--system-call-filter=pidfd_getfd",
            f"--network-namespace-path={self.namespace}",
            f"--bind={self.disk}:/dev/nvme1n1",
            f"--bind-ro={self.site.programs}:{PROGRAMS}",
        ]
        with (self.folder / "console").open("a") as console:
            self.container = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=console, stderr=console)
        self.init = until(f"{self.id} boots", self.find_init)

    def find_init(self) -> int | None:
        if self.container.poll() is not None:
            raise RuntimeError(f"{self.id} failed to boot: {(self.folder / 'console').read_text()}")
        return min(map(int, (self.cgroup / "payload/init.scope/cgroup.procs").read_text().split()), default=None)

    def shut_down(self) -> None:
        self.container.terminate()
        self.container.wait(TIMEOUT_SECONDS)

    def cut_power(self) -> None:
        if self.container.poll() is None:
            os.kill(self.init, signal.SIGKILL)
            self.container.wait(TIMEOUT_SECONDS)

    def run(self, *command: str) -> str:
        """Runs a command as an operator who has logged in."""
        return run("nsenter", f"--target={self.init}", "--all", "env", "-i", SYSTEM_PATH, "HOME=/root", "AWS_EC2_METADATA_DISABLED=true", *command)

    def show(self, unit: str, name: str) -> str:
        return self.run("systemctl", "show", "--value", f"--property={name}", unit)

    def fire(self, timer: str) -> None:
        """Skips the wait for a recurring timer."""
        check(self.show(timer, "ActiveState") == "active", f"{timer} is not active on {self.id}")
        check("OnUnitActive" in self.show(timer, "TimersMonotonic"), f"{timer} does not recur")
        self.run("systemctl", "restart", "--no-block", self.show(timer, "Unit"))

    def journal(self, *options: str) -> str:
        return run("journalctl", f"--directory={self.root}/var/log/journal", "--no-pager", "--no-hostname", *options)
