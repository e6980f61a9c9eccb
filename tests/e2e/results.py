"""The results of tests, as one JSON line each. Runs append to the file, also side by side, and a test's last line counts."""

import json
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any, Literal

Status = Literal["passed", "failed", "skipped"]

MESSAGE_LENGTH = 300


@dataclass(frozen=True)
class Result:
    name: str
    status: Status
    message: str = ""
    seconds: float = 0
    log: str = ""


def name_of(spec: dict[str, Any]) -> str:
    return " ".join([*(spec["ContainerHierarchyTexts"] or []), spec["LeafNodeText"]])


def of_report(specs: list[dict[str, Any]], log: str) -> list[Result]:
    """The tests that started, from Ginkgo's `SpecReports`. Ginkgo also calls the others skipped, but gives no reason."""
    results = []
    for spec in specs:
        message = " ".join(spec.get("Failure", {}).get("Message", "").split())[:MESSAGE_LENGTH]
        state = spec["State"]
        if spec["LeafNodeType"] == "It" and (state not in ("skipped", "pending") or message):
            status: Status = state if state in ("passed", "skipped") else "failed"
            results.append(Result(name_of(spec), status, message, round(spec["RunTime"] / 1e9, 1), log))
    return results


def append(file: Path, result: Result) -> None:
    with file.open("a") as lines:
        lines.write(json.dumps(asdict(result)) + "\n")


def read(file: Path) -> list[Result]:
    return [Result(**json.loads(line)) for line in file.read_text().splitlines()] if file.exists() else []


def latest(results: list[Result]) -> dict[str, Result]:
    return {result.name: result for result in results}
