"""The command line. Exits with 0 if all differences are intended, 1 if not, and 2 if the comparison failed."""

# Peer: kube-apiserver (kubernetes-server): Its answers are compared with those of Wheelhouse

import argparse
import itertools
import json
import math
import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path

from . import admission, catalog, controllers, families, generate, inputs, intended, packing, round_trip, sandbox, servers
from .case import Case, Verb
from .client import Client, Request
from .report import Report
from .run import Run
from .sandbox import SetupError
from .tree import Json


def main() -> int:
    options = _parser().parse_args()
    # Like Ctrl-C, unwinds the stack: that prints and writes the report, and stops the servers.
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    try:
        programs = _programs(options.ours)
        bases = catalog.bases(options.kinds)
        saved = _saved_cases(options.replay, bases) if options.replay else None
        if not options.in_namespace:
            sandbox.enter(sys.argv[1:])
        if options.inputs is not None:
            with servers.running(programs, our_flags=inputs.OUR_FLAGS) as (stock, ours):
                return inputs.compare(stock, ours, options.inputs)
        if options.admission:
            with servers.running(programs, admission.STOCK_FLAGS, our_flags=admission.OUR_FLAGS, oldest=admission.OLDEST_MINOR) as (stock, ours):
                return admission.compare(stock, ours, bases)
        if options.controllers:
            count = controllers.DEFAULT_CASES if options.cases is None and options.seconds is None else options.cases
            seeds = itertools.islice(itertools.count(options.seed), count)
            with servers.running(programs, controllers.STOCK_FLAGS, ",".join(controllers.NAMES), controllers.OUR_FLAGS) as (stock, ours):
                return controllers.compare(stock, ours, seeds, math.inf if options.seconds is None else options.seconds)
        if options.packing:
            both = servers.running(programs, (), packing.CONTROLLERS, packing.OUR_FLAGS, fallback=packing.OUR_MINOR, scheduler_profile=packing.PROFILE)
            with both as (stock, ours):
                return packing.compare(stock, ours, range(options.seed, options.seed + (options.cases or packing.DEFAULT_CASES)))
        is_dual = options.dual_stack or options.families
        with servers.running(programs, families.STOCK_FLAGS if is_dual else (), our_flags=families.OUR_FLAGS if is_dual else ()) as (stock, ours):
            if options.families:
                count = families.DEFAULT_CASES if options.cases is None and options.seconds is None else options.cases
                return families.compare(stock, ours, itertools.islice(itertools.count(options.seed), count), options.seconds or math.inf)
            if options.protobuf:
                return round_trip.compare(stock, ours, programs.ours, bases, options.fixtures)
            return _compare(stock, ours, bases, saved, options)
    except (SetupError, OSError, subprocess.CalledProcessError) as error:
        print(f"compare: {error}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        return 130


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="compare", description="Compare Wheelhouse with the kube-apiserver in WHEELHOUSE_KUBE_APISERVER.")
    parser.add_argument("--ours", required=True, metavar="PROGRAM", help="the `local` example of wheelhouse-apiserver")
    parser.add_argument("--seconds", type=float, help="generate cases for this long (default: one pass over all fields)")
    parser.add_argument("--cases", type=_count, metavar="N", help="stop after N cases, which are the same on every machine")
    parser.add_argument("--seed", type=int, default=1, help="selects values, verbs and order (default: 1)")
    parser.add_argument("--skip", type=_count, default=0, metavar="N", help="start after the first N cases, to continue an earlier run")
    parser.add_argument("--kinds", type=lambda text: text.split(","), default=[], help="for example Service,Node (default: all)")
    parser.add_argument("--shrink", type=int, default=40, metavar="N", help="attempts to reduce each reproduction (default: 40)")
    parser.add_argument("--report", type=Path, metavar="FILE", help="also write the unexplained differences as JSON")
    parser.add_argument("--replay", type=Path, metavar="FILE", help="play only the cases of an earlier JSON report")
    parser.add_argument("--fixtures", type=Path, metavar="FOLDER", help="with --protobuf, also check k8s.io/api/testdata/HEAD of Wheelhouse's minor")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--protobuf", action="store_true", help="send every field through protobuf in both directions instead")
    mode.add_argument("--inputs", nargs="*", choices=list(inputs.PARTS), help="compare which spellings and certificates are accepted instead")
    mode.add_argument("--controllers", action="store_true", help="compare controllers instead; a case is the sequence of one seed, from --seed on")
    mode.add_argument("--packing", action="store_true", help="compare where both schedulers place a pod with MostAllocated instead")
    mode.add_argument("--dual-stack", action="store_true", help="give both servers an IPv6 range for Services too")
    mode.add_argument("--families", action="store_true", help="compare Services' IP families and addresses on dual-stack servers instead")
    mode.add_argument("--admission", action="store_true", help="compare requests under admission policies and webhooks instead")
    parser.add_argument("--in-namespace", action="store_true", help=argparse.SUPPRESS)
    return parser


def _count(text: str) -> int:
    if not text.isdecimal():
        raise argparse.ArgumentTypeError(f"{text} is not a number of cases")
    return int(text)


def _programs(ours: str) -> servers.Programs:
    stock = shutil.which(os.environ.get("WHEELHOUSE_KUBE_APISERVER", ""))
    if not stock:
        raise SetupError("kube-apiserver not found; set WHEELHOUSE_KUBE_APISERVER to its path")
    search = os.pathsep.join([str(Path(stock).parent), *os.get_exec_path()])
    etcd = shutil.which(os.environ.get("WHEELHOUSE_ETCD", "etcd"), path=search)
    if not etcd:
        raise SetupError("etcd not found next to kube-apiserver or on PATH; set WHEELHOUSE_ETCD to its path")
    return servers.Programs(etcd, stock, ours)


def _saved_cases(file: Path, bases: list[Json]) -> list[Case]:
    try:
        cases = {str(finding["case"]): Case.from_json(finding["case"]) for finding in json.loads(file.read_text())}
    except (KeyError, TypeError, ValueError) as error:
        raise SetupError(f"{file} is not a file written by --report: {error}") from error
    kinds = {base["kind"] for base in bases}
    selected = (case for case in cases.values() if case.resource.kind in kinds)
    return sorted(selected, key=lambda case: (str(case.base), not case.verb.creates))


def _compare(stock: Client, ours: Client, bases: list[Json], saved: list[Case] | None, options: argparse.Namespace) -> int:
    version = stock.require(Request("GET", "/version"))
    print(f"kube-apiserver {version['gitVersion']}, Wheelhouse v1.{ours.minor()}, seed {options.seed}")
    for client in (stock, ours):
        catalog.install(client, bases)
    report = Report(intended.load(stock.minor(), ours.minor()))
    run = Run(stock, ours, report)
    cases = _generated_cases(stock, run, bases, options) if saved is None else saved
    try:
        run.play(itertools.islice(cases, options.cases), math.inf if options.seconds is None else options.seconds)
        run.shrink(options.shrink)
    finally:
        print(report.render())
        if options.report:
            options.report.write_text(json.dumps(report.to_json(), indent=1))
    return 1 if report.findings else 0


def _generated_cases(stock: Client, run: Run, bases: list[Json], options: argparse.Namespace) -> Iterable[Case]:
    subjects = []
    for base in bases:
        if subject := catalog.subject(stock, base):
            subjects.append(subject)
        else:
            print(f"skipped: kube-apiserver does not serve {base['apiVersion']} {base['kind']}")
    if not subjects:
        raise SetupError("kube-apiserver serves none of the selected kinds")
    run.check_bases(Case(one.resource, one.base, verb=Verb.UPDATE if one.resource.stored else Verb.CREATE) for one in subjects)
    passes = range(1) if options.seconds is None else itertools.count()
    return generate.cases(subjects, options.seed, passes, options.skip)


if __name__ == "__main__":
    sys.exit(main())
