"""Runs Kubernetes' end-to-end tests on a new cluster, in namespaces that reach no other host. Needs root.

E2E_TEST is the path of e2e.test, and E2E_IMAGES a folder with archives (*.tar) of its images. Results, logs and the table go to REPORT_DIR,
by default e2e-report. Exits with 1 if a test fails without a rule in selection.toml, or did not run.
The tests of volume snapshots run if E2E_SNAPSHOTTER is a checkout of kubernetes-csi/external-snapshotter.
"""

import argparse
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
import uuid
from pathlib import Path

from . import results, schedule, snapshots, table
from .results import Result
from .selection import RULES, Selection, is_conformance, is_serial
from .suite import Suite

NODES = 3
# In every request and response between the tests' pods. The nodes' own traffic uses TLS.
MARKER = "HTTP/1."
# Nodes remove unused images once less than 15 % of their disk is available. A run needs a few per cent more.
MIN_AVAILABLE = 0.2
REPORT = Path(os.environ.get("REPORT_DIR", "e2e-report")).absolute()
RESULTS = REPORT / "results.jsonl"


def shard(text: str) -> tuple[int, int]:
    found = re.fullmatch(r"(\d+)/(\d+)", text)
    if not found or not 1 <= int(found[1]) <= int(found[2]):
        raise argparse.ArgumentTypeError("expected I/N with I from 1 to N, such as 1/2")
    return int(found[1]) - 1, int(found[2])


def positive(text: str) -> int:
    if not text.isdecimal() or int(text) == 0:
        raise argparse.ArgumentTypeError("expected a number above 0")
    return int(text)


def pattern(text: str) -> re.Pattern[str]:
    try:
        return re.compile(text)
    except re.error as error:
        raise argparse.ArgumentTypeError(f"invalid regular expression: {error}") from error


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="make e2e ARGS=", description=__doc__)
    cluster = parser.add_mutually_exclusive_group()
    cluster.add_argument("--vm", action="store_true", help="run the tests of resizes and pod-level resources, on the node of `make vm-test`")
    cluster.add_argument("--version", metavar="V", help="the cluster's Kubernetes version, which must be that of E2E_TEST (default: v1.36)")
    parser.add_argument("--conformance", action="store_true", help="run the conformance tests instead of the others")
    parser.add_argument("--dual-stack", action="store_true", help="on a dual-stack cluster, with the tests that need one")
    parser.add_argument("--mesh", action="store_true", help="with encryption and two nodes behind NAT; fails if plain HTTP shows on an uplink")
    parser.add_argument("--focus", type=pattern, default=re.compile(""), metavar="REGEX", help="only the selected tests whose name matches")
    parser.add_argument("--only", choices=("parallel", "serial"), help="only the tests that share a cluster, or that need it alone")
    parser.add_argument("--shard", type=shard, default=(0, 1), metavar="I/N", help="one of N parts, for runs side by side")
    parser.add_argument("--resume", action="store_true", help="leave out the tests that have passed or skipped themselves in REPORT_DIR")
    parser.add_argument("--procs", type=positive, default=8, metavar="N", help="tests at once (default: 8)")
    parser.add_argument("--batch", type=positive, default=schedule.BATCH, metavar="N", help="tests in one process (default: %(default)s)")
    parser.add_argument("--timeout", type=positive, default=1200, metavar="SECONDS", help="for one batch of tests (default: 1200)")
    parser.add_argument("--minutes", type=positive, metavar="N", help="start no batch after this time")
    parser.add_argument("--list", action="store_true", help="print the tests and run none")
    # The file with the tests to run. Set when this program calls itself inside the cluster's namespaces.
    parser.add_argument("--inside", type=Path, help=argparse.SUPPRESS)
    return parser.parse_args()


def required(variable: str, meaning: str) -> Path:
    path = Path(os.environ.get(variable) or sys.exit(f"set {variable} to {meaning}; see docs/contributing/conformance.md"))
    return path.absolute() if path.exists() else sys.exit(f"{variable} names {path}, which does not exist")


def snapshotter() -> Path | None:
    return required(snapshots.VARIABLE, "a checkout of external-snapshotter") if os.environ.get(snapshots.VARIABLE) else None


def choose(names: list[str], selection: Selection, arguments: argparse.Namespace) -> list[str]:
    names = [name for name in names if is_conformance(name) == arguments.conformance and not selection.why_left_out(name)]
    names = [name for name in names if arguments.focus.search(name) and arguments.only in (None, "serial" if is_serial(name) else "parallel")]
    if not snapshotter() and any(map(snapshots.are_needed, names)):
        print(f"warning: the tests of volume snapshots do not run without {snapshots.VARIABLE}", file=sys.stderr)
        names = [name for name in names if not snapshots.are_needed(name)]
    return schedule.shard(names, *arguments.shard)


def start_cluster(names: list[str], arguments: argparse.Namespace) -> None:
    """Starts the cluster, and this program again inside it."""
    images = required("E2E_IMAGES", "a folder with archives of the suite's images")
    if os.geteuid() != 0:
        sys.exit("make e2e needs root")
    disk = shutil.disk_usage(tempfile.gettempdir())
    if disk.free < MIN_AVAILABLE * disk.total:
        print(f"warning: only {disk.free / disk.total:.0%} of {tempfile.gettempdir()} is available; below 15%, nodes lose images", file=sys.stderr)
    (REPORT / "logs").mkdir(parents=True, exist_ok=True)
    chosen = REPORT / f"{uuid.uuid4().hex[:8]}.chosen"
    chosen.write_text(json.dumps(names))
    sandbox = [f"{os.environ['CARGO_TARGET_DIR']}/release/wheelhouse-sandbox", f"--machines={NODES}", "--own-namespaces", f"--images={images}"]
    if arguments.version:
        sandbox.append(f"--kubernetes-version={arguments.version}")
    if arguments.dual_stack:
        sandbox.append("--dual-stack")
    if arguments.mesh:
        sandbox += ["--mesh", f"--marker={MARKER}"]
    # vm-test clears the environment.
    variables = [f"{name}={os.environ[name]}" for name in ("E2E_TEST", "REPORT_DIR") if name in os.environ]
    launcher = ["tools/suites/vm-test", f"--archives={images}", "--", "env", *variables] if arguments.vm else ["tools/isolate", *sandbox, "--"]
    try:
        ran = subprocess.run([*launcher, sys.executable, "-m", "e2e", *sys.argv[1:], f"--inside={chosen}"], check=False)
    finally:
        chosen.unlink()
    if ran.returncode != 0:
        sys.exit(f"the cluster or the runner failed with status {ran.returncode}")


def run_inside(suite: Suite, arguments: argparse.Namespace) -> None:
    for number in [] if arguments.vm else range(1, NODES + 1):
        labels = ["topology.kubernetes.io/region=test", f"topology.kubernetes.io/zone=test-{number}"]
        subprocess.run(["kubectl", "label", "node", f"vm-{number}", *labels], stdout=subprocess.DEVNULL, check=True)
    chosen = json.loads(arguments.inside.read_text())
    if (checkout := snapshotter()) and any(map(snapshots.are_needed, chosen)):
        snapshots.install(checkout)
        os.environ.update(snapshots.SUITE_ENVIRONMENT)
    deadline = time.monotonic() + 60 * (arguments.minutes or float("inf"))

    def run_batch(names: list[str]) -> list[Result]:
        return suite.run(names, REPORT / "logs" / f"{uuid.uuid4().hex[:8]}.log", arguments.timeout)

    def record(result: Result) -> None:
        results.append(RESULTS, result)
        print(f"{result.status:7} {result.seconds:6.1f} s  {result.name}" + (f" ({result.log})" if result.status == "failed" else ""), flush=True)

    schedule.run(chosen, arguments.procs, run_batch, record, lambda: time.monotonic() < deadline, arguments.batch)


def main() -> int:
    arguments = parse()
    suite = Suite(required("E2E_TEST", "the e2e.test of the Kubernetes version to test"))
    if arguments.inside:
        run_inside(suite, arguments)
        return 0
    selection = Selection.parse(RULES.read_text())
    if arguments.vm:
        selection = selection.for_vm()
    elif arguments.dual_stack:
        selection = selection.for_dual_stack()
    names = suite.names() or sys.exit(f"{suite.program} lists no tests; is it Kubernetes' e2e.test?")
    chosen = choose(names, selection, arguments) or sys.exit("no selected test matches the options")
    if arguments.list:
        print(*chosen, sep="\n")
        return 0

    earlier = results.read(RESULTS)
    done = {name for name, result in results.latest(earlier).items() if arguments.resume and result.status != "failed"}
    if remaining := [name for name in chosen if name not in done]:
        start_cluster(remaining, arguments)
    recorded = results.read(RESULTS)
    latest = results.latest(recorded)
    (REPORT / "e2e-results.md").write_text(table.render(names, selection, latest))

    repeated = results.latest(recorded[len(earlier) :])
    missing = [name for name in remaining if name not in repeated]
    failed = [latest[name] for name in remaining if name in repeated and latest[name].status == "failed"]
    unexplained = [result for result in failed if not selection.why_failing(result.name)]
    for result in unexplained:
        print(f"unexplained failure: {result.name}\n  {result.message}\n  {REPORT / 'logs' / result.log}")
    passed = sum(name not in missing and latest[name].status == "passed" for name in chosen)
    print(f"{passed} of {len(chosen)} passed, {len(failed)} failed ({len(unexplained)} unexplained), {len(missing)} not run; see {REPORT}")
    return 1 if unexplained or missing else 0


sys.exit(main())
