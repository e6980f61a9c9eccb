"""Plays a case on both nodes, step by step."""

import itertools
import re
import threading
import time
from collections import defaultdict
from contextlib import ExitStack
from dataclasses import dataclass, field

from ..tree import Json
from . import findings, view
from .api import Api
from .case import containers
from .findings import Finding
from .journal import Receiver
from .side import Side
from .site import Node

STEPS = {step.__name__: step for step in (Side.start, Side.second, Side.change, Side.debug, Side.resize, Side.upgrade, Side.restart, Side.delete)}
_POLL_SECONDS = 0.5
# Both sides are compared once nothing has happened for this long. The kubelet polls its runtime each second.
_QUIET_SECONDS = 1.5
# A difference counts once nothing has happened for this long.
_LASTING_SECONDS = 12
_STEP_SECONDS = 120


@dataclass
class Outcome:
    found: list[Finding] = field(default_factory=list)
    steps: int = 0
    # Whether the main containers ran on both nodes.
    ran: bool = False


class Player:
    def __init__(self, api: Api, stock: Node, ours: Node) -> None:
        self._api = api
        self._nodes = [(node, Receiver(node.root)) for node in (stock, ours)]
        self._rules = findings.load()
        self._numbers = itertools.count()
        self._ports: defaultdict[int, threading.Lock] = defaultdict(threading.Lock)

    def play(self, case: Json, last_step: str = "delete") -> Outcome:
        """Returns each difference with the first step that shows it. Threads may call this together."""
        number, outcome = next(self._numbers), Outcome()
        stock, ours = sides = [Side(self._api, node, receiver, number, case) for node, receiver in self._nodes]
        with ExitStack() as stack:
            for port in _host_ports(case["pod"]):
                stack.enter_context(self._ports[port])
            for side in sides:
                stack.callback(side.close)
            for name, step in STEPS.items():
                if name in ("start", "delete") or (name in ("change", *case) and outcome.ran):
                    for side in sides:
                        step(side)
                    outcome.found += self._settled(name, case, stock, ours, {one.field for one in outcome.found})
                    outcome.steps += 1
                    outcome.ran |= all(view.is_running(side.pod) for side in sides)
                if name == last_step:
                    break
        return outcome

    def _settled(self, step: str, case: Json, stock: Side, ours: Side, known: set[str]) -> list[Finding]:
        started = changed = time.monotonic()
        progress, quiet = None, _QUIET_SECONDS
        # The kubelet can miss these until its next periodic sync. The built-in node gets no help.
        may_resync = step in ("change", "resize")
        while True:
            time.sleep(_POLL_SECONDS)
            now = time.monotonic()
            if (current := (stock.progress(), ours.progress())) != progress:
                progress, changed, quiet = current, now, _QUIET_SECONDS
            is_late = now - started > _STEP_SECONDS
            if is_late or (now - changed >= quiet and stock.is_at_rest() and ours.is_at_rest()):
                found = [one for one in findings.unexplained(step, case, (stock.look(), ours.look()), self._rules) if one.field not in known]
                if not found or is_late or quiet >= _LASTING_SECONDS:
                    return found
                if may_resync and quiet > _QUIET_SECONDS:
                    stock.resync(step)
                    may_resync = False
                quiet *= 2


def _host_ports(pod: Json) -> list[int]:
    ports = {port["hostPort"] for one in containers(pod) for port in one.get("ports") or [] if port.get("hostPort")}
    return sorted(ports.union(map(int, re.findall(r"listen=(\d+)", str(pod))) if pod["spec"].get("hostNetwork") else []))
