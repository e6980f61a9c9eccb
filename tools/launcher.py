"""Runs `wheelhouse up` for the suites and the release tools."""

import contextlib
import subprocess
import time
from collections.abc import Iterator, Mapping
from pathlib import Path

# Ends a wait that hangs; it is not a performance target.
TIMEOUT_SECONDS = 180
POLL_SECONDS = 0.1
# Build machines' disks are often nearly full.
SMALL_RESERVE = {"WHEELHOUSE_DISK_RESERVE_MIB": "64"}
# Keeps the offered minors from expiring.
FIXED_DATE = {"WHEELHOUSE_VERSIONS_AS_OF": "2026-12-01"}


class NotUp(subprocess.SubprocessError):
    """The service exited or did not come up in time. The message has its output."""


def start(program: str | Path, folder: Path, environment: Mapping[str, str], *flags: str) -> subprocess.Popen[bytes]:
    """Starts the service in `folder`, with its output in `up.log` there, and returns once it is up."""
    log = folder / "up.log"
    variables = {**environment, **SMALL_RESERVE}
    command = [program.absolute() if isinstance(program, Path) else program, "up", *flags]
    with log.open("w") as file:
        process = subprocess.Popen(command, cwd=folder, env=variables, stdin=subprocess.DEVNULL, stdout=file, stderr=file)
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while "Wheelhouse is up" not in log.read_text():
        if process.poll() is not None or time.monotonic() > deadline:
            process.terminate()
            raise NotUp(f"wheelhouse up did not start:\n{log.read_text()[-4000:]}")
        time.sleep(POLL_SECONDS)
    return process


@contextlib.contextmanager
def up(program: str | Path, folder: Path, environment: Mapping[str, str], *flags: str) -> Iterator[subprocess.Popen[bytes]]:
    """Like `start`, and stops the service after the block."""
    process = start(program, folder, environment, *flags)
    try:
        yield process
    finally:
        process.terminate()
        process.wait(TIMEOUT_SECONDS)
