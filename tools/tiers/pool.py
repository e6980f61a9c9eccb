"""Runs tests without nextest, in the way that .config/nextest.toml does: one process each, with a time limit, and never twice."""

import contextlib
import os
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor, as_completed
from dataclasses import dataclass
from pathlib import Path

from .binaries import Test

ISOLATE = Path(__file__).resolve().parents[1] / "isolate"
# The binaries whose tests start a service or a machine.
ISOLATED = ("wheelhouse-tests::control_plane", "wheelhouse-tests::nodes", "wheelhouse-local::machines")
# Services mostly wait, so more of them run than there are cores.
SERVICES_AT_ONCE = 3
LIMIT_SECONDS = 600.0
SECONDS_BETWEEN_LINES = 15


@dataclass(frozen=True)
class Result:
    test: str
    seconds: float
    # The test's output, if it failed.
    failure: str | None = None


class Pool:
    def __init__(self, limit_seconds: float = LIMIT_SECONDS) -> None:
        self._limit_seconds = limit_seconds
        self._running: set[int] = set()

    def run(self, tests: list[Test]) -> list[Result]:
        """Prints how far it is, and at the end the output of each failure."""
        results: list[Result] = []
        started = printed = time.monotonic()
        for result in self._results(tests):
            results.append(result)
            if result.failure is not None:
                print(f"FAILED after {result.seconds:.1f} s: {result.test}", flush=True)
            if (now := time.monotonic()) - printed >= SECONDS_BETWEEN_LINES:
                printed = now
                minutes, seconds = divmod(int(now - started), 60)
                print(f"    {minutes:2}:{seconds:02}  {len(results)} of {len(tests)} tests", flush=True)
        failed = [result for result in results if result.failure is not None]
        for result in failed:
            print(f"\n---- {result.test} ----\n{result.failure}")
        print(*(f"FAILED: {result.test}" for result in failed), f"{len(results) - len(failed)} passed, {len(failed)} failed", sep="\n", flush=True)
        return results

    def _results(self, tests: list[Test]) -> Iterator[Result]:
        services = [test for test in tests if test.binary.id in ISOLATED]
        others = [test for test in tests if test.binary.id not in ISOLATED]
        cores = len(os.sched_getaffinity(0))
        if os.geteuid() == 0:
            yield from self._side_by_side((services, SERVICES_AT_ONCE), (others, cores))
        else:
            # Without namespaces, a service would compete with other tests for ports.
            yield from self._side_by_side((others, cores + 1))
            yield from self._side_by_side((services, 1))

    def _side_by_side(self, *queues: tuple[list[Test], int]) -> Iterator[Result]:
        """Each queue has its tests, and the number that run at once."""
        executors = [ThreadPoolExecutor(at_once) for _, at_once in queues]
        try:
            futures: list[Future[Result]] = []
            for executor, (tests, _) in zip(executors, queues, strict=True):
                futures += [executor.submit(self._run_one, test) for test in tests]
            yield from (future.result() for future in as_completed(futures))
        finally:
            # Ctrl-C does not reach the tests, which have process groups of their own.
            for executor in executors:
                executor.shutdown(wait=False, cancel_futures=True)
            for group in self._running.copy():
                # `wheelhouse up` needs the chance to stop its hosts, which are not in that group.
                _kill(group, signal.SIGTERM)

    def _run_one(self, test: Test) -> Result:
        wrapper = [ISOLATE] if test.binary.id in ISOLATED else []
        command = [*map(str, wrapper), str(test.binary.program), "--exact", test.name, "--nocapture"]
        # `wheelhouse_test_support::skip` reads the name.
        variables = os.environ | {"CARGO_MANIFEST_DIR": str(test.binary.folder), "NEXTEST_TEST_NAME": test.name}
        started = time.monotonic()
        # Not a pipe, which a process that outlives the test would keep open.
        with tempfile.TemporaryFile("w+", errors="replace") as log:
            process = subprocess.Popen(command, cwd=test.binary.folder, env=variables, stdin=subprocess.DEVNULL, stdout=log, stderr=log, process_group=0)
            self._running.add(process.pid)
            try:
                ending = f"exit status {process.wait(self._limit_seconds)}"
            except subprocess.TimeoutExpired:
                ending = f"killed after {self._limit_seconds:g} s"
                _kill(process.pid, signal.SIGKILL)
                process.wait()
            self._running.discard(process.pid)
            log.seek(0)
            return Result(str(test), time.monotonic() - started, None if process.returncode == 0 else f"{log.read()}{ending}")


def _kill(group: int, how: signal.Signals) -> None:
    with contextlib.suppress(ProcessLookupError):
        os.killpg(group, how)
