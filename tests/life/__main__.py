"""Plays machines' lives against built programs, as root. A seed fixes the steps, but not their timing."""

import argparse
import os
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from . import site, story
from .life import Programs

_INSIDE = "WHEELHOUSE_LIFE_IS_ISOLATED"


def _seeds(text: str) -> range:
    first, _, end = text.partition("..")
    return range(int(first), int(end or int(first) + 1))


def _arguments() -> argparse.Namespace:
    def path(text: str) -> Path:
        return Path(text).resolve(strict=True)

    steps = f"traits: {', '.join(story.TRAITS)}. events: {', '.join(story.EVENTS)}."
    parser = argparse.ArgumentParser(prog="python3 -m life", description=__doc__, epilog=steps)
    parser.add_argument("programs", type=path, help="directory with the programs")
    parser.add_argument("stories", type=story.parse, nargs="*", metavar="STORY", help="traits and events, separated by commas")
    parser.add_argument("--seeds", type=_seeds, default=range(0), metavar="FIRST..END", help="draw a story from each seed")
    parser.add_argument("--agent", type=path, help="test this wheelhouse-node instead of the built one")
    parser.add_argument("--older-agent", type=path, help="an earlier release's wheelhouse-node, for rollback_and_upgrade")
    parser.add_argument("--older-nft", type=path, help="an nft such as 1.0.2, for older_nft")
    parser.add_argument("--daemons", type=path, help="unpacked packages of systemd and NetworkManager; see tests/life/daemons.py")
    parser.add_argument("--always-tunnel", action="store_true", help="join all machines with this flag")
    parser.add_argument("--mesh", action="store_true", help="in a dual-stack cluster that requires encryption, with machines behind NAT")
    parser.add_argument("--parallel", type=int, default=4, help="machines at once (default: 4)")
    arguments = parser.parse_intermixed_args()
    if not arguments.stories and not arguments.seeds:
        parser.error("name a story, or pass --seeds")
    if os.geteuid() != 0:
        parser.error("nodes run containers; run this as root")
    return arguments


def main() -> int:
    arguments = _arguments()
    if _INSIDE not in os.environ:
        os.execve("tools/isolate", ["tools/isolate", sys.executable, "-m", "life", *sys.argv[1:]], {**os.environ, _INSIDE: "1"})
    programs = Programs(arguments.agent or arguments.programs / "wheelhouse-node", arguments.older_agent, arguments.older_nft, arguments.daemons)
    stories = {f"story-{number}": told for number, told in enumerate(arguments.stories)}
    stories |= {f"seed-{seed}": story.draw(seed, arguments.mesh) for seed in arguments.seeds}
    flags = ["--always-tunnel"] if arguments.always_tunnel else []
    with tempfile.TemporaryDirectory(prefix="life-") as folder, site.running(arguments.programs, Path(folder), flags, arguments.mesh) as shared:

        def holds(name: str) -> bool:
            started = time.monotonic()
            failure = story.play(shared, programs, name, stories[name])
            print(f"{name} {stories[name]} ({time.monotonic() - started:.0f} s): {'FAILED at ' + failure if failure else 'ok'}", flush=True)
            return failure is None

        witnesses = story.start_witnesses(shared, programs)
        try:
            with ThreadPoolExecutor(arguments.parallel) as pool:
                held = sum(pool.map(holds, stories))
        finally:
            for witness in witnesses:
                witness.destroy()
    print(f"{held} of {len(stories)} lives hold")
    return 0 if held == len(stories) else 1


if __name__ == "__main__":
    sys.exit(main())
