"""Compares the IP families and cluster IPs of Services on two dual-stack servers. A case creates one Service, updates it a few times and deletes it."""

import ipaddress
import json
import re
import time
from collections.abc import Iterable
from random import Random

from .case import MERGE_PATCH
from .client import Client, Request, Response
from .tree import Json

IPV6_RANGE = "fd00:96::/112"
STOCK_FLAGS = (f"--service-cluster-ip-range=10.96.0.0/16,{IPV6_RANGE}",)
OUR_FLAGS = ("--ipv6-services", IPV6_RANGE)
DEFAULT_CASES = 500

SERVICES = "/api/v1/namespaces/default/services"
IP_ADDRESSES = "/apis/networking.k8s.io/v1/ipaddresses"
_FIELDS = ("type", "clusterIP", "clusterIPs", "ipFamilies", "ipFamilyPolicy")
_UPDATES = 4
_PRINTED = 20
# A difference counts if it shows this often, because the repair loop of kube-apiserver can briefly hold or free an address.
_REPLAYS = 3
# Both servers allocate above these, so a chosen address is free. The Service `kubernetes` has the first of the invalid ones.
_CHOSEN = ("10.96.0.20", "10.96.0.21", "fd00:96::20", "fd00:96::21")
_INVALID = ("10.96.0.1", "fd00:96::", "FD00:96:0::22", "None", "")
_FAMILIES = (["IPv4"], ["IPv6"], ["IPv4", "IPv6"], ["IPv6", "IPv4"], ["IPv6", "IPv6"])
_POLICIES = ("SingleStack", "PreferDualStack", "RequireDualStack")
# Stands for the address that the server has given the Service at this index.
_OWN = ("own-0", "own-1")


def _edit(random: Random, is_update: bool) -> Json:
    """Some fields of a spec. `None` removes one."""
    edit: Json = {}
    if random.random() < 0.6:
        edit["ipFamilyPolicy"] = random.choice((*_POLICIES, *_POLICIES, None))
    if random.random() < 0.5:
        edit["ipFamilies"] = random.choice((*_FAMILIES, None))
    if random.random() < 0.4:
        pool = (*_CHOSEN, *_CHOSEN, *_INVALID, *(_OWN * 2 if is_update else ()))
        first = _OWN[0] if is_update and random.random() < 0.7 else random.choice(pool)
        edit["clusterIP"], edit["clusterIPs"] = random.choice([(first, [first]), (first, [first, random.choice(pool)]), (first, None), (None, None)])
    elif random.random() < 0.2:
        edit["clusterIP"] = "None" if not is_update else None
    if random.random() < 0.25:
        edit["type"] = random.choice(("ClusterIP", "NodePort", "ExternalName"))
        edit["externalName"] = "example.org" if edit["type"] == "ExternalName" else None
    if random.random() < 0.3:
        edit["selector"] = random.choice(({"app": "a"}, None))
    return edit


def _with_own(value: Json, own: list[str]) -> Json:
    if isinstance(value, list):
        return [_with_own(item, own) for item in value]
    if value in _OWN:
        index = _OWN.index(value)
        return own[index] if index < len(own) else _CHOSEN[2 * index]
    return value


def _hide_allocated(text: str) -> str:
    def family(found: re.Match[str]) -> str:
        address = ipaddress.ip_address(found[0])
        return f"allocated-IPv{address.version}" if int(address) % 65536 > 256 else found[0]

    return re.sub(r"10\.96\.\d+\.\d+|fd00:96::[0-9a-f]{1,4}", family, text)


def _outcome(response: Response) -> str:
    body = response.json()
    if response.ok:
        shown = {field: body["spec"].get(field) for field in _FIELDS}
    else:
        # The values in a message may include addresses that the refused request would have got.
        shown = {"causes": [(cause.get("field"), cause["message"].rpartition(": ")[2]) for cause in body.get("details", {}).get("causes", [])]}
    return _hide_allocated(f"{response.code} {json.dumps(shown)}")


def _held(client: Client) -> set[str]:
    items = client.require(Request("GET", IP_ADDRESSES))["items"]
    return {item["metadata"]["name"] for item in items if item["spec"]["parentRef"]["name"] == "families"}


def _play(client: Client, steps: list[tuple[str, Json]], is_stock: bool) -> list[str]:
    """The outcome of each step, and at the end what is wrong with the IPAddresses. A refused creation ends the case.

    kube-apiserver's repair loop deletes and recreates IPAddresses while a Service changes, so only Wheelhouse's are checked.
    """
    path, outcomes = f"{SERVICES}/families", []
    service: Json = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "families"}, "spec": {"ports": [{"port": 80}], "selector": {"app": "a"}}}
    for name in _held(client) if is_stock else ():
        client.send(Request("DELETE", f"{IP_ADDRESSES}/{name}"))
    for method, edit in steps:
        resolved = {field: _with_own(value, service["spec"].get("clusterIPs", [])) for field, value in edit.items()}
        if resolved.get("type", service["spec"].get("type")) == "ExternalName":
            # Both servers would store a lone `clusterIP`, and Kubernetes then refuses every update.
            resolved = {field: value for field, value in resolved.items() if not field.startswith("clusterIP")}
        whole = {**service, "spec": {field: value for field, value in {**service["spec"], **resolved}.items() if value is not None}}
        if method == "PATCH":
            response = client.send(Request(method, path, {"spec": resolved}, MERGE_PATCH))
        else:
            response = client.send(Request(method, SERVICES if method == "POST" else path, whole))
        outcomes.append(_outcome(response))
        if response.ok:
            service = response.json()
        elif method == "POST":
            return outcomes
    own = {str(ipaddress.ip_address(address)) for address in service["spec"].get("clusterIPs", []) if address != "None"}
    wrong = set() if is_stock else own ^ _held(client)
    client.require(Request("DELETE", path))
    leaked = set() if is_stock else _held(client)
    return [*outcomes, f"IPAddresses that are wrong: {sorted(wrong)}, and left after the deletion: {sorted(leaked)}"]


def _difference(stock: Client, ours: Client, steps: list[tuple[str, Json]]) -> str | None:
    expected, got = _play(stock, steps, True), _play(ours, steps, False)
    for index, (theirs, own) in enumerate(zip(expected, got, strict=False)):
        if theirs != own and not _differs_by_order(theirs, own):
            before = [outcome for outcome in expected[:index] if outcome.startswith("20")][-1:]
            return f"{json.dumps(steps[index : index + 1])} after {before}\n  kube-apiserver: {theirs}\n  Wheelhouse:     {own}"
    return None


def _differs_by_order(theirs: str, own: str) -> bool:
    """Both refuse, and Kubernetes for another cause, because it allocates before it validates. For a second `None` it adds an internal error."""
    is_invalid = own.startswith('422 {"causes": [["spec.clusterIPs[0]", "may not ')
    return theirs.startswith("422") and own.startswith("422") and (is_invalid or '["spec.clusterIPs", "None"]' in theirs)


def compare(stock: Client, ours: Client, seeds: Iterable[int], seconds: float) -> int:
    deadline, cases, differing = time.monotonic() + seconds, 0, 0
    for seed in seeds:
        if time.monotonic() > deadline:
            break
        random = Random(seed)
        steps = [("POST", _edit(random, False)), *((random.choice(("PUT", "PATCH")), _edit(random, True)) for _ in range(_UPDATES))]
        cases += 1
        found = [_difference(stock, ours, steps)]
        while found[-1] and len(found) < _REPLAYS:
            found.append(_difference(stock, ours, steps))
        differing += all(found)
        if found[0] and differing <= _PRINTED:
            print(f"seed {seed}{'' if all(found) else ', depends on timing'}: {found[0]}", flush=True)
    print(f"{cases} cases, of which {differing} differ")
    return 1 if differing else 0
