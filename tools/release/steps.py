"""The steps of the release check, shortest first. Each confirms that its tests ran, because an empty selection also exits with 0."""

import os
import re
import shutil
import sys
from functools import partial
from pathlib import Path
from xml.etree import ElementTree

from package.release import CHECKOUT, identify, output
from package.versions import releases

from .install import install
from .service import path_with_kubectl
from .step import CannotRun, Failed, Run, Step


def all_steps() -> list[Step]:
    soaks = [Step(f"soak-{part}", partial(soak, part)) for part in soak_parts() if part != "upgrade"]
    builds = [Step("packages", packages), Step("install", install, builds_checkout=False), Step("upgrade", upgrade)]
    return [*builds, Step("tests", tests), Step("conformance", conformance), *soaks]


def packages(run: Run) -> None:
    """Builds the files to publish, and runs the package tests on them: clean Debian roots, a cluster with two nodes, kubectl."""
    require_root()
    candidate = run.candidate
    dist = candidate.folder / "dist"
    run.command("make", "setup")
    # Files of an earlier build would not be in the checksums.
    for folder in (CHECKOUT / "dist", dist):
        shutil.rmtree(folder, ignore_errors=True)
    run.command("make", "package", variables={"WHEELHOUSE_RELEASE": candidate.version})
    # They have a release's number before they have passed, so they do not stay in the checkout.
    shutil.move(CHECKOUT / "dist", dist)
    packaged = output("dpkg-deb", "--field", dist / "wheelhouse.deb", "Version")
    commit = identify(dist / "bin")[1]
    if packaged != candidate.version or not candidate.commit.startswith(commit):
        raise Failed(f"the package has version {packaged} and commit {commit}")
    variables = {"WHEELHOUSE_DIST": str(dist), "PYTHONPATH": f"{CHECKOUT}/tools:{CHECKOUT}/tests", "PATH": path_with_kubectl()}
    printed = run.command(sys.executable, "-m", "unittest", "--verbose", "install.test_packages", variables=variables)
    if not re.search(r"^Ran [1-9]\d* tests? .*\n\nOK$", printed, re.MULTILINE):
        raise Failed("a package test was skipped")


def upgrade(run: Run) -> None:
    require_passed_test(run.command("make", "upgrade-test", f"BASE={list(releases())[-1]}"))


def tests(run: Run) -> None:
    require_root()
    run.command("make", "setup")
    require_passed_test(run.command("tools/ci/report", "--strict", "make", "test-all"))


def conformance(run: Run) -> None:
    suite = Path(os.environ.get("E2E_TEST", "")).absolute()
    if not suite.is_file():
        raise CannotRun("set E2E_TEST to the path of e2e.test; see docs/contributing/conformance.md")
    require_root()
    arguments = ["--machines", "3", "--procs", "7" if suite.with_name("ginkgo").is_file() else "1"]
    if images := os.environ.get("E2E_IMAGES"):
        arguments += ["--images", str(Path(images).absolute())]
    report = run.candidate.folder / "conformance-report"
    shutil.rmtree(report, ignore_errors=True)
    run.command("make", "build")
    run.command(CHECKOUT / "tools/conformance", *arguments, variables={"E2E_TEST": str(suite), "REPORT_DIR": str(report)})
    print(f"{conformance_passes(report)} conformance tests passed")


def conformance_passes(report: Path) -> int:
    """Counts the conformance tests in the JUnit reports. Fails unless each of them passed."""
    cases = [case for file in report.glob("junit*.xml") for case in ElementTree.parse(file).iter("testcase")]
    cases = [case for case in cases if "[Conformance]" in case.get("name", "")]
    others = [case for case in cases if any(child.tag in ("skipped", "failure", "error") for child in case)]
    if others or not cases:
        raise Failed(f"{len(cases) - len(others)} of {len(cases)} conformance tests passed; see {report}")
    return len(cases)


def soak_parts() -> list[str]:
    """The parts that `tools/soak` runs by default. Each is a step, so that a stop loses one part and not three hours."""
    default = re.search(r"^\[ \$# -gt 0 \] \|\| set -- ([a-z0-9 -]+)$", (CHECKOUT / "tools/soak").read_text(), re.MULTILINE)
    if default is None:
        raise SystemExit(f"cannot find the default parts in tools/soak; update soak_parts in {__file__}")
    return default[1].split()


def soak(part: str, run: Run) -> None:
    require_root()
    run.command("make", "setup")
    # As `make soak`, but a test that skips itself fails the part, as it does in CI.
    require_passed_test(run.command("tools/ci/report", "--strict", "tools/soak", part))


def require_root() -> None:
    if os.geteuid() != 0:
        raise CannotRun("needs root")


def require_passed_test(printed: str) -> None:
    """Reads the summary of `cargo test`, nextest or Schemathesis."""
    if not re.search(r"(test result: ok\.|tests? run:|generated,) [1-9]\d* passed", printed):
        raise Failed("no test ran")
