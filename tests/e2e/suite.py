"""Calls `e2e.test`."""

import json
import os
import re
import subprocess
import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from . import results
from .results import Result

# For the cleanup of a test that has used up its time.
GRACE_SECONDS = 60


@dataclass(frozen=True)
class Suite:
    program: Path

    def names(self) -> list[str]:
        # Without a focus, the suite hides the tests that are marked Feature or Flaky.
        specs = self.call(["--ginkgo.dry-run", "--ginkgo.focus=.", f"--kubeconfig={os.devnull}"], Path(os.devnull), timeout=600)
        return sorted({result.name for result in results.of_report(specs, "")})

    def run(self, names: list[str], log: Path, seconds: int) -> list[Result]:
        """Runs tests one after the other. Returns nothing for those that a timeout kept from starting, and nothing at all after a crash."""
        arguments = [f"--kubeconfig={os.environ['KUBECONFIG']}", "--provider=skeleton", "--disable-log-dump", "--dump-logs-on-failure=false"]
        arguments += [f"--ginkgo.focus={focus(names)}", f"--ginkgo.timeout={seconds}s", f"--ginkgo.grace-period={GRACE_SECONDS}s", "--ginkgo.v"]
        return [result for result in results.of_report(self.call(arguments, log, seconds + 3 * GRACE_SECONDS), log.name) if result.name in names]

    def call(self, arguments: list[str], log: Path, timeout: int) -> list[dict[str, Any]]:
        # The suite prefers a kubectl of its own version.
        environment = os.environ | {"PATH": f"{self.program.parent}{os.pathsep}{os.environ['PATH']}"}
        with tempfile.TemporaryDirectory() as folder, log.open("w") as output:
            report = Path(folder, "report.json")
            command = [str(self.program), *arguments, "--ginkgo.no-color", "--ginkgo.silence-skips", f"--ginkgo.json-report={report}"]
            try:
                subprocess.run(command, stdout=output, stderr=output, cwd=folder, env=environment, timeout=timeout, check=False)
            except subprocess.TimeoutExpired:
                return []
            return list(json.loads(report.read_text())[0]["SpecReports"] or []) if report.exists() else []


def focus(names: list[str]) -> str:
    """A regular expression for exactly these tests. Ginkgo matches it against the suite's title, a space and the name."""
    # A container without a text leaves two spaces in the name, but one in what Ginkgo matches.
    patterns = ("  ?".join(map(re.escape, name.split("  "))) for name in names)
    return f"^Kubernetes e2e suite ({'|'.join(patterns)})$"
