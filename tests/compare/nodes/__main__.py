"""The command line. Exits with 0 if all differences are explained, 1 if not, and 2 if the comparison failed."""

import argparse
import json
import signal
import subprocess
import sys
from pathlib import Path

from ..sandbox import SetupError
from ..tree import Json
from . import charts, draw, isolation, owner, site
from .run import Run
from .trial import Player


def main() -> int:
    options = _parser().parse_args()
    if options.queries and not options.kube_state_metrics:
        _parser().error("--queries needs --kube-state-metrics")
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    try:
        if not options.inside:
            return isolation.rerun(sys.argv[1:])
        if not (cases := _cases(options)):
            raise SetupError("no pods to compare")
        if options.report:
            options.report.write_text("")
        agent = (options.agent or options.programs) / "wheelhouse-node"
        api, stock, ours = site.start(options.inside, options.programs, agent, options.kubernetes)
        if any(getattr(options, part) for part in owner.PARTS):
            return owner.compare(api, (stock, ours), options)
        return Run(Player(api, stock, ours), options.replays, options.shrink, options.report).play(cases, max(options.parallel, 1))
    except (SetupError, OSError, subprocess.SubprocessError) as error:
        print(f"compare: {error}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        return 130


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="compare --nodes", description="Run the same pods on a stock kubelet and on a built-in node.")
    parser.add_argument("--programs", type=Path, required=True, metavar="DIR", help="Wheelhouse's programs")
    parser.add_argument("--kubernetes", type=Path, required=True, metavar="DIR", help="kubelet and kube-proxy")
    parser.add_argument("--agent", type=Path, metavar="DIR", help="take the built-in node's wheelhouse-node from another build")
    parser.add_argument("--seed", type=int, default=1, help="the first pod's seed (default: 1)")
    parser.add_argument("--cases", type=int, default=100, metavar="N", help="how many pods to draw (default: 100)")
    source = parser.add_mutually_exclusive_group()
    source.add_argument("--seeds", type=int, nargs="+", metavar="N", help="draw the pods of these seeds only")
    source.add_argument("--charts", type=Path, metavar="DIR", help="take the pods of this Helm chart, or of the charts in this folder")
    source.add_argument("--replay", type=Path, metavar="FILE", help="take the pods of an earlier report")
    parser.add_argument("--parallel", type=int, default=8, metavar="N", help="pods at a time on each node (default: 8)")
    parser.add_argument("--replays", type=int, default=3, metavar="N", help="how often a difference must show again (default: 3)")
    parser.add_argument("--shrink", type=int, default=20, metavar="N", help="attempts to reduce each reproduction (default: 20)")
    parser.add_argument("--report", type=Path, metavar="FILE", help="also write each pod with unexplained differences as a line of JSON")
    instead = parser.add_argument_group("instead of drawn pods")
    instead.add_argument("--endpoints", action="store_true", help="compare the nodes' events, and their kubelets' endpoints and series")
    instead.add_argument("--probes", action="store_true", help="compare which of the generated servers pass a probe")
    instead.add_argument("--queries", type=Path, metavar="DIR", help="compare which queries of this checkout of kube-prometheus have data")
    instead.add_argument("--kube-state-metrics", type=Path, metavar="FILE", help="the program, which --queries needs")
    parser.add_argument("--prometheus", type=Path, help=argparse.SUPPRESS)
    parser.add_argument("--nodes", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("--inside", type=Path, help=argparse.SUPPRESS)
    return parser


def _cases(options: argparse.Namespace) -> list[tuple[str, Json]]:
    if options.charts:
        return list(charts.cases(options.charts))
    if not options.replay:
        return [(f"seed {seed}", draw.case(seed)) for seed in options.seeds or range(options.seed, options.seed + options.cases)]
    try:
        return [(line["name"], line["case"]) for line in map(json.loads, options.replay.read_text().splitlines())]
    except (KeyError, TypeError, ValueError) as error:
        raise SetupError(f"{options.replay} is not a file written by --report: {error}") from error


if __name__ == "__main__":
    sys.exit(main())
