"""Runs tests in batches, each batch in one process of the suite.

A process takes seconds to start, so quick tests share one. A crash or a hang then costs a batch, whose tests are repeated one by one.
"""

import zlib
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from .results import Result
from .selection import is_serial

BATCH = 6
# A slow test takes the place of so many others in a batch.
SLOW_WEIGHT = 4

Runner = Callable[[list[str]], list[Result]]


def shard(names: list[str], index: int, count: int) -> list[str]:
    """A test's shard depends only on its name, so shards that start at different times do not overlap."""
    return [name for name in names if zlib.crc32(name.encode()) % count == index]


def batches(names: list[str], size: int = BATCH) -> list[list[str]]:
    """Slow tests come first, so that none ends the run late. Tests are mixed, because neighbours are equally heavy."""
    mixed = sorted(names, key=lambda name: zlib.crc32(name[::-1].encode()))
    quick = [name for name in mixed if "[Slow]" not in name]
    slow = [name for name in mixed if "[Slow]" in name]
    groups = ((slow, max(1, size // SLOW_WEIGHT)), (quick, size))
    return [group[at : at + step] for group, step in groups for at in range(0, len(group), step)]


def run(names: list[str], processes: int, runner: Runner, record: Callable[[Result], None], may_start: Callable[[], bool], size: int = BATCH) -> None:
    """Runs the serial tests after all others, one at a time."""

    def run_batch(batch: list[str]) -> None:
        if not may_start():
            return
        found = runner(batch)
        if not found and len(batch) == 1:
            found = [Result(batch[0], "failed", "the suite ended without a result")]
        for result in found:
            record(result)
        for name in batch:
            if all(result.name != name for result in found):
                run_batch([name])

    for serial, workers in ((False, processes), (True, 1)):
        with ThreadPoolExecutor(workers) as pool:
            list(pool.map(run_batch, batches([name for name in names if is_serial(name) == serial], size)))
