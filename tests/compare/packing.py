"""Compares `schedulerScoring=MostAllocated` with kube-scheduler's: each seed draws partly filled nodes, and a pod that both schedulers place."""

from collections.abc import Iterable
from random import Random

from .client import Client, Request, wait_for
from .tree import Json

CONTROLLERS = "serviceaccount-controller"
OUR_FLAGS = ("--scheduler", "--scoring", "MostAllocated")
# 1.36 has changed the score for balanced use.
OUR_MINOR = 35
PROFILE = {"pluginConfig": [{"name": "NodeResourcesFit", "args": {"scoringStrategy": {"type": "MostAllocated"}}}]}
DEFAULT_CASES = 100
_PODS = "/api/v1/namespaces/default/pods"
_NODES = 6
# Both break ties at random. So a difference counts only if no node is chosen by both in this many attempts.
_ATTEMPTS = 30


def compare(stock: Client, ours: Client, seeds: Iterable[int]) -> int:
    """Prints each seed on which the schedulers choose different nodes. Returns 1 if there is one."""
    for client in (stock, ours):
        _wait_for_account(client)
    played = differing = 0
    for seed in seeds:
        nodes, residents, pod = _draw(seed)
        for client in (stock, ours):
            for path, objects in (("/api/v1/nodes", nodes), (_PODS, residents)):
                for one in objects:
                    client.require(Request("POST", path, one))
        chosen: tuple[set[str], set[str]] = (set(), set())
        for attempt in range(_ATTEMPTS):
            for client, own in zip((stock, ours), chosen):
                own.add(_place(client, f"pod-{seed}-{attempt}", pod))
            if chosen[0] & chosen[1]:
                break
        else:
            differing += 1
            print(f"seed {seed}: kube-scheduler chose {sorted(chosen[0])}, and Wheelhouse {sorted(chosen[1])}", flush=True)
        played += 1
        for client in (stock, ours):
            client.require(Request("DELETE", _PODS, {"gracePeriodSeconds": 0}))
            client.require(Request("DELETE", "/api/v1/nodes"))
    print(f"{played} pods placed, {differing} on different nodes")
    return int(differing > 0)


def _wait_for_account(client: Client) -> None:
    wait_for("the default account", lambda: client.get("/api/v1/namespaces/default/serviceaccounts/default").ok)


def _draw(seed: int) -> tuple[list[Json], list[Json], Json]:
    """Returns nodes, their pods, and the spec of a pod that fits on each."""
    random = Random(seed)

    def spec(milli_cpu: int, mebibytes: int) -> Json:
        # Scoring assumes a default for an absent request.
        requests = {name: amount for name, amount in (("cpu", f"{milli_cpu}m"), ("memory", f"{mebibytes}Mi")) if random.random() > 0.15}
        return {"containers": [{"name": "c", "image": "i", "resources": {"requests": requests}}], "tolerations": [{"operator": "Exists"}]}

    nodes, residents = [], []
    for name in (f"node-{seed}-{number}" for number in range(_NODES)):
        milli_cpu, mebibytes = random.choice((2, 4, 8, 16)) * 1000, random.choice((4, 8, 16, 64)) * 1024
        room = {"cpu": f"{milli_cpu}m", "memory": f"{mebibytes}Mi", "pods": "110"}
        nodes.append({"metadata": {"name": name, "labels": {"seed": str(seed)}}, "status": {"allocatable": room}})
        for number in range(random.randrange(4)):
            own = spec(random.randrange(1, milli_cpu // 4), random.randrange(1, mebibytes // 4))
            residents.append({"metadata": {"name": f"{name}-{number}"}, "spec": {**own, "nodeName": name}})
    return nodes, residents, {**spec(random.randrange(1, 500), random.randrange(1, 1024)), "nodeSelector": {"seed": str(seed)}}


def _place(client: Client, name: str, spec: Json) -> str:
    """Returns the node that a new pod gets, and deletes the pod."""
    client.require(Request("POST", _PODS, {"metadata": {"name": name}, "spec": spec}))
    wait_for(f"{client.name} to place {name}", lambda: "nodeName" in client.require(Request("GET", f"{_PODS}/{name}"))["spec"])
    return str(client.require(Request("DELETE", f"{_PODS}/{name}", {"gracePeriodSeconds": 0}))["spec"]["nodeName"])
