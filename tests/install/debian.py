"""A cached, minimal Debian root. Its apt cache holds the packages' dependencies, downloaded but not installed, so tests need no network."""

import fcntl
import hashlib
import os
import platform
import shutil
import subprocess
from pathlib import Path

CACHE = Path(os.environ.get("WHEELHOUSE_CACHE") or Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "wheelhouse"))


def output(*command: str | Path) -> str:
    result = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
    if result.returncode != 0:
        raise RuntimeError(f"{command} failed:\n{result.stdout}")
    return result.stdout.strip()


def configured_mirror(suite: str) -> str:
    targets = output("apt-get", "indextargets", "--no-release-info", "--format", "$(REPO_URI)", f"Release: {suite}", "Component: main").split()
    if not targets:
        raise RuntimeError(f"apt has no source for {suite} main")
    # Vendors' repositories may use the same suite and component.
    official = output("apt-get", "indextargets", "--format", "$(REPO_URI)", f"Codename: {suite}", "Origin: Debian").split()
    mirror = (official or targets)[0]
    if mirror.startswith("mirror+file:"):
        lines = Path(mirror.removeprefix("mirror+file:")).read_text().splitlines()
        return next(line.split()[0] for line in lines if line.strip() and not line.startswith("#"))
    return mirror


def bootstrap(root: Path, suite: str, mirror: str) -> None:
    proxy = output("apt-config", "dump", "--format", "%v%n", "Acquire::http::Proxy").partition("\n")[0]
    environment = [f"http_proxy={proxy}"] if "://" in proxy else []
    # With its own mount namespace, an interrupted debootstrap leaves nothing mounted.
    output("env", *environment, "unshare", "--mount", "debootstrap", "--variant=minbase", suite, root, mirror)
    for package in root.glob("var/cache/apt/archives/*.deb"):
        package.unlink()
    (root / "etc/dpkg/dpkg.cfg.d/no-fsync").write_text("force-unsafe-io\n")


def download(root: Path, dependencies: str) -> None:
    """Uses this machine's apt, which knows how to reach the mirror, on the root's sources, state and cache."""
    paths = {
        "Etc::SourceList": "etc/apt/sources.list",
        "Etc::SourceParts": "etc/apt/sources.list.d",
        "State": "var/lib/apt",
        "State::status": "var/lib/dpkg/status",
        "Cache": "var/cache/apt",
    }
    apt = ["apt-get", "-qq", "-oAPT::Sandbox::User=root", *(f"-oDir::{key}={root / path}" for key, path in paths.items())]
    output(*apt, "update")
    output(*apt, "satisfy", "--download-only", "--install-recommends", dependencies)


def cached_root(dependencies: str) -> Path:
    """The same release as this machine, because the programs link its C library. Copy it before use."""
    # For the machine that runs the join script. The packages recommend restic.
    dependencies += ", systemd, curl, restic"
    suite = platform.freedesktop_os_release()["VERSION_CODENAME"]
    mirror = configured_mirror(suite)
    root = CACHE / f"debian-{suite}-{hashlib.sha256(mirror.encode()).hexdigest()[:12]}"
    CACHE.mkdir(parents=True, exist_ok=True)
    with (CACHE / "debian.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not root.exists():
            print(f"creating a Debian root in {root}, once for this machine", flush=True)
            partial = CACHE / "debian-partial"
            shutil.rmtree(partial, ignore_errors=True)
            bootstrap(partial, suite, mirror)
            partial.rename(root)
        stamp = root / "var/cache/downloaded"
        if not stamp.exists() or stamp.read_text() != dependencies:
            download(root, dependencies)
            stamp.write_text(dependencies)
    return root
