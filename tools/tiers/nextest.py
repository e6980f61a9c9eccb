"""Runs tests with nextest, whose settings order them and keep some apart."""

import itertools
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

from .binaries import Test
from .pool import Result

# nextest keeps its reports in the checkout, wherever the build products are.
REPORT = Path("target/nextest/junit.xml")


def describe(selection: list[str]) -> str:
    """The binaries that Cargo has built. With this, nextest does not call Cargo, which another build may have locked."""
    command = ["tools/nextest", "list", *selection, "--list-type=binaries-only", "--message-format=json"]
    listed = subprocess.run(command, capture_output=True, text=True, check=False)
    return listed.stdout if listed.returncode == 0 else sys.exit(listed.stderr)


def filterset(tests: list[Test]) -> str:
    binaries = itertools.groupby(tests, lambda test: test.binary.id)
    return " | ".join(f"binary_id(={binary}) & ({' | '.join(f'test(={test.name})' for test in own)})" for binary, own in binaries)


def run(tests: list[Test]) -> list[Result]:
    """A test that did not run has failed."""
    REPORT.unlink(missing_ok=True)
    subprocess.run(["tools/nextest", "run", f"--filterset={filterset(tests)}"], check=False)
    reported = {result.test: result for result in results(REPORT.read_text())} if REPORT.exists() else {}
    return [reported.get(str(test), Result(str(test), 0, "did not run")) for test in tests]


def results(junit: str) -> list[Result]:
    found: list[Result] = []
    for case in ElementTree.fromstring(junit).iter("testcase"):
        failure = next((child.tag for child in case if child.tag in ("failure", "error", "skipped")), None)
        found.append(Result(f"{case.get('classname')} {case.get('name')}", float(case.get("time", "0")), failure))
    return found
