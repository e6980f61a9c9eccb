"""Draws the steps of a life, and plays them."""

import random
import re
from dataclasses import dataclass

from . import events, mesh, traits
from .life import FAR_WITNESS, WITNESS, Life, Programs
from .machine import Machine
from .site import Site, Violation, until
from .traits import Step

_EVENTS_IN_A_LIFE = 3
_FULL_DISK_CHANCE = 0.1
_NAT_CHANCE = 0.6
TRAITS = {trait.__name__: trait for _, group in traits.GROUPS for trait in (mesh.behind_nat, *group)}
EVENTS = {event.__name__: event for event in (*events.EVENTS, *mesh.EVENTS, *events.ENDINGS)}


@dataclass(frozen=True)
class Story:
    traits: list[Step]
    events: list[Step]

    def __str__(self) -> str:
        return ",".join(step.__name__ for step in (*self.traits, *self.events))


def draw(seed: int, has_mesh: bool = False) -> Story:
    dice = random.Random(seed)
    drawn = [dice.choice(group) for chance, group in traits.GROUPS if dice.random() < chance]
    ending = [events.full_disk] if dice.random() < _FULL_DISK_CHANCE else []
    happening = dice.sample(events.EVENTS, _EVENTS_IN_A_LIFE)
    if has_mesh:
        happening[dice.randrange(_EVENTS_IN_A_LIFE)] = dice.choice(mesh.EVENTS)
        if dice.random() < _NAT_CHANCE and mesh.can_be_behind_nat(drawn):
            drawn.insert(0, mesh.behind_nat)
    return Story(drawn, [*happening, *ending])


def parse(text: str) -> Story:
    names = text.split(",")
    if unknown := [name for name in names if name not in TRAITS and name not in EVENTS]:
        raise ValueError(f"unknown step {unknown[0]}")
    return Story([TRAITS[name] for name in names if name in TRAITS], [EVENTS[name] for name in names if name in EVENTS])


def start_witnesses(site: Site, programs: Programs) -> list[Machine]:
    """They join first, so they have the first pod CIDRs."""
    witness = _start_witness(site, programs, WITNESS)
    if not site.has_mesh:
        return [witness]
    relay = {"labels": {"node-restriction.kubernetes.io/wheelhouse-relay": "true"}, "annotations": {"network.wheelhouse.dev/endpoint": f"{witness.address}:51820"}}
    site.text("PATCH", f"nodes/{WITNESS}", {"metadata": relay})
    return [witness, _start_witness(site, programs, FAR_WITNESS)]


def _start_witness(site: Site, programs: Programs, name: str) -> Machine:
    life = Life(site, programs, Machine(site, name, programs.agent))
    life.machine.boot()
    if name == FAR_WITNESS:
        mesh.behind_nat(life)
    _join(life)
    spec = {"selector": {"app": name}, "ports": [{"port": 80}], "ipFamilies": ["IPv6" if name == FAR_WITNESS else "IPv4"]}
    site.text("POST", "namespaces/default/services", {"metadata": {"name": name}, "spec": spec})
    life.until_ready()
    life.until_running(site.create_pod(name, name, "echo >/tmp/index.html; exec httpd -f -h /tmp"))
    return life.machine


def play(site: Site, programs: Programs, name: str, story: Story) -> str | None:
    """Returns the step that broke a rule, with the rule and the end of the agent's log."""
    life = Life(site, programs, Machine(site, name, programs.agent))
    step = "boot"
    try:
        life.machine.boot()
        for trait in story.traits:
            step = trait.__name__
            trait(life)
        life.machine.run(f"printf %s {life.machine.hostname} >/proc/sys/kernel/hostname")
        before, first_address = life.snapshot(), life.machine.address
        step = "join"
        if _join(life):
            life.check()
            life.database_pod = life.create_pod(life.database)
            life.until_running(life.database_pod)
            for event in story.events:
                step = event.__name__
                event(life)
                if event not in events.ENDINGS:
                    life.check()
            step = "leave"
            _leave(life)
        life.check_machine()
        after = {line.replace(life.machine.address, first_address) for line in life.snapshot()}
        if after != before:
            raise Violation(f"the machine has lost {sorted(before - after)}, and gained {sorted(after - before)}")
    except Violation as violation:
        log = (life.machine.folder / "console").read_text(errors="replace").splitlines()[-12:]
        return "\n    ".join([f"{step}: {violation}", *(line[:300] for line in log)])
    finally:
        for machine in (life.machine, *life.copies):
            machine.destroy()
        site.text("DELETE", f"nodes/{life.node}")
    return None


def _join(life: Life) -> bool:
    """Whether the machine has joined."""
    joined, said = life.machine.join("--no-start", *life.flags)
    if joined == bool(life.refusals) or not (joined or any(re.search(refusal, said) for refusal in life.refusals)):
        raise Violation(f"expected {life.refusals or 'success'}; join said: {said}")
    if joined:
        life.machine.enable()
    return joined


def _leave(life: Life) -> None:
    (life.machine.disk / "unit").unlink()
    life.machine.run("wheelhouse-node leave --force")
    until("the database has ended", lambda: not life.databases())
