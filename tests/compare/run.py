"""Plays cases on both servers and fills the report."""

import sys
import time
from collections.abc import Iterable
from functools import partial

from .case import Case
from .client import Client
from .differences import Difference, compare
from .play import Player
from .report import Report
from .sandbox import SetupError
from .shrink import shrink

PROGRESS_CASES = 5000


class Run:
    def __init__(self, stock: Client, ours: Client, report: Report) -> None:
        self._stock = Player(stock, leaks_addresses=True)
        self._ours = Player(ours)
        self._report = report

    def check_bases(self, cases: Iterable[Case]) -> None:
        """Fails if the stock server rejects a base object: its cases would all compare the same error."""
        results = [(case.resource.kind, self._stock.play(case)[0]) for case in cases]
        if errors := [f"{kind}: {result.body.get('message')}" for kind, result in results if not result.ok]:
            raise SetupError("kube-apiserver rejects base objects:\n" + "\n".join(errors))

    def play(self, cases: Iterable[Case], seconds: float) -> None:
        deadline = time.monotonic() + seconds
        for case in cases:
            known = len(self._report.findings)
            self._report.add(case, self._compare(case))
            for finding in list(self._report.findings.values())[known:]:
                print(f"new class: {finding.render()}", file=sys.stderr)
            if self._report.cases % PROGRESS_CASES == 0:
                print(f"{self._report.cases} cases, {len(self._report.findings)} classes", file=sys.stderr)
            if time.monotonic() >= deadline:
                return

    def shrink(self, attempts: int) -> None:
        for signature, finding in self._report.findings.items():
            shrink(finding.case, partial(self._adopt, signature), attempts)

    def _adopt(self, signature: str, case: Case) -> bool:
        """Makes the case the example of a class if it shows that difference."""
        difference = self._report.unexplained(case, self._compare(case)).get(signature)
        if difference:
            finding = self._report.findings[signature]
            finding.case = case
            finding.difference = difference
        return difference is not None

    def _compare(self, case: Case) -> list[Difference]:
        return compare(self._stock.play(case), self._ours.play(case))
