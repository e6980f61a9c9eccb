"""Builds the test binaries with Cargo, and lists their tests."""

import json
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any


@dataclass(frozen=True)
class Binary:
    # As nextest spells it: `PACKAGE`, `PACKAGE::SUITE` or `PACKAGE::bin/PROGRAM`.
    id: str
    program: Path
    # The package's folder, in which its tests run.
    folder: Path

    @property
    def package(self) -> str:
        return self.id.partition("::")[0]


@dataclass(frozen=True)
class Test:
    binary: Binary
    name: str
    is_ignored: bool = False

    def __str__(self) -> str:
        return f"{self.binary.id} {self.name}"


def selection(excluded: list[str]) -> list[str]:
    """Cargo's arguments. `--tests` leaves out the examples, which take a quarter of the compile time."""
    return ["--workspace", "--tests", *(f"--exclude={package}" for package in excluded)]


def build(metadata: dict[str, Any], excluded: list[str]) -> list[Binary]:
    """Prints a line for each binary that it compiles, and the errors. Warnings are left to tools/lint."""
    packages = {package["id"]: package for package in metadata["packages"] if package["source"] is None and package["name"] not in excluded}
    total = sum(target["test"] for package in packages.values() for target in package["targets"])
    command = ["cargo", "test", "--no-run", "--quiet", "--release", "--locked", "--message-format=json", *selection(excluded)]
    binaries: list[Binary] = []
    started = time.monotonic()
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as cargo:
        for message in map(json.loads, cargo.stdout or ()):
            if message["reason"] == "compiler-message" and message["message"]["level"].startswith("error"):
                print(message["message"]["rendered"], end="", file=sys.stderr)
            if message["reason"] == "compiler-artifact" and message["profile"]["test"]:
                binaries.append(_binary(packages[message["package_id"]], message))
                if not message["fresh"]:
                    minutes, seconds = divmod(int(time.monotonic() - started), 60)
                    print(f"    {minutes:2}:{seconds:02}  {len(binaries)} of {total} test binaries: {binaries[-1].id}", flush=True)
    if cargo.returncode != 0:
        sys.exit("the tests do not compile")
    return sorted(binaries, key=lambda binary: binary.id)


def _binary(package: dict[str, Any], artifact: dict[str, Any]) -> Binary:
    target = artifact["target"]
    suffix = {"test": f"::{target['name']}", "bin": f"::bin/{target['name']}"}.get(target["kind"][0], "")
    return Binary(package["name"] + suffix, Path(artifact["executable"]), Path(package["manifest_path"]).parent)


def tests(binary: Binary) -> list[Test]:
    def names(*flags: str) -> list[str]:
        listed = subprocess.check_output([binary.program, "--list", "--format=terse", *flags], cwd=binary.folder, text=True)
        return [line.removesuffix(": test") for line in listed.splitlines() if line.endswith(": test")]

    ignored = set(names("--ignored"))
    return [Test(binary, name, name in ignored) for name in names()]
