"""Plays a case on one server and records what a client sees."""

import ipaddress
from urllib.parse import quote

from . import protobuf
from .case import MERGE_PATCH, Case, Resource
from .client import Client, Request, Response, wait_for
from .differences import Observation
from .families import IP_ADDRESSES
from .normalize import SERVER_WRITES_STATUS, normalize
from .sandbox import SetupError
from .tree import ABSENT, Edit, Json, get

# How long a server's own controllers may take to write a status or finish a deletion.
# kube-apiserver delays the status of a FlowSchema that it has written often, for over a minute.
SETTLE_SECONDS = 180


class Player:
    """Holds at most one object on its server, and reuses it while cases leave it unchanged."""

    def __init__(self, client: Client, leaks_addresses: bool = False) -> None:
        self._client = client
        self._leaks_addresses = leaks_addresses
        self._held: Case | None = None
        self._stored: Json = None

    def play(self, case: Case) -> list[Observation]:
        if failure := self._prepare(case):
            return [_observe("setup", failure)]
        request = case.request(self._stored)
        real = not case.dry_run and case.resource.stored
        version = self._list_version(case.resource) if real else ""
        response = self._write(request)
        if response.code == 0:
            wait_for(f"{self._client.name} to answer again", lambda: self._client.get("/version").ok, SETTLE_SECONDS)
        steps = [_observe("write", response)]
        if real and response.ok:
            steps += self._read_back(case.resource, response.json(), version)
            self._held = None
        name = _generated_name(request, response) if case.verb.creates else ""
        return [Observation(step.step, step.code, normalize(step.body, name), step.warnings) for step in steps]

    def _prepare(self, case: Case) -> Response | None:
        """Stores the base object if the case changes one. Returns the response if the server rejects it."""
        if self._held and (case.verb.creates or self._held.base != case.base):
            self._delete(self._held.resource, self._held.base)
            self._held = None
        if self._held or case.verb.creates:
            return None
        path = case.resource.path(case.base)
        response = self._write(Request("POST", case.resource.collection, case.base))
        if not response.ok:
            return response
        if case.resource.kind in SERVER_WRITES_STATUS:
            wait_for(f"the status of {path}", lambda: _settled(self._client.get(path).json()), SETTLE_SECONDS)
            response = self._client.get(path)
        elif case.resource.has_status and "status" in case.base:
            response = self._client.send(Request("PATCH", f"{path}/status", {"status": case.base["status"]}, MERGE_PATCH))
        if not response.ok:
            self._delete(case.resource, case.base)
            return response
        self._held = case
        self._stored = response.json()
        return None

    def _write(self, request: Request) -> Response:
        """kube-apiserver's repair loop can recreate the IPAddress of a deleted Service, which then refuses later cases for minutes."""
        response = self._client.send(request)
        if self._leaks_addresses and b"provided IP is already allocated" in response.content and self._delete_leaked_addresses():
            return self._client.send(request)
        return response

    def _delete_leaked_addresses(self) -> bool:
        services = self._client.require(Request("GET", "/api/v1/services"))["items"]
        held = {str(ipaddress.ip_address(address)) for service in services for address in service["spec"].get("clusterIPs", []) if address != "None"}
        leaked = {item["metadata"]["name"] for item in self._client.require(Request("GET", IP_ADDRESSES))["items"]} - held
        for name in leaked:
            self._client.send(Request("DELETE", f"{IP_ADDRESSES}/{name}"))
        return bool(leaked)

    def _list_version(self, resource: Resource) -> str:
        return str(self._client.require(Request("GET", f"{resource.collection}?limit=1"))["metadata"]["resourceVersion"])

    def _read_back(self, resource: Resource, written: Json, version: str) -> list[Observation]:
        """Reads a written object in every form, deletes it, and replays the watch from before the write."""
        selected = f"{resource.collection}?fieldSelector=metadata.name%3D{quote(written['metadata']['name'], safe='')}"
        stored = _observe("get", self._client.get(resource.path(written)))
        listed = _observe("list", self._client.get(selected))
        binary = _observe_protobuf(self._client.get(selected, protobuf.MEDIA_TYPE))
        self._delete(resource, written)
        if resource.kind in SERVER_WRITES_STATUS:
            return [Observation("get", stored.code, {"spec": stored.body.get("spec")}), binary]
        events = self._client.watch_until_deleted(selected, version)
        watch = {"types": [event.get("type") for event in events], "first": get(events, (0, "object"))}
        return [stored, listed, binary, Observation("watch", 200, watch)]

    def _delete(self, resource: Resource, document: Json) -> None:
        """Deletes an object, and removes its finalizers because no controller runs that would."""
        path = resource.path(document)

        def gone() -> bool:
            self._client.send(Request("DELETE", f"{path}?gracePeriodSeconds=0&propagationPolicy=Background"))
            left = self._client.get(path)
            if left.code == 0:
                raise SetupError(f"{self._client.name} stopped answering while deleting {path}")
            if left.code == 404:
                return True
            if resource.kind == "Namespace":
                self._client.send(Request("PUT", f"{path}/finalize", Edit(("spec",), {}).apply(left.json())))
            self._client.send(Request("PATCH", path, {"metadata": {"finalizers": None}}, MERGE_PATCH))
            return self._client.get(path).code == 404

        wait_for(f"{self._client.name} to delete {path}", gone, SETTLE_SECONDS)


def _observe(step: str, response: Response) -> Observation:
    return Observation(step, response.code, response.json(), response.warnings)


def _observe_protobuf(response: Response) -> Observation:
    try:
        body: Json = {"names": protobuf.item_names(response.content)} if response.ok else {}
    except ValueError as error:
        body = {"unreadable": str(error)}
    return Observation("protobuf list", response.code, body)


def _settled(document: Json) -> bool:
    conditions = document.get("status", {}).get("conditions") or []
    return bool(conditions) and all(condition.get("reason") != "Installing" for condition in conditions)


def _generated_name(request: Request, response: Response) -> str:
    unset = (ABSENT, None, "")
    if get(request.body, ("metadata", "name")) not in unset or get(request.body, ("metadata", "generateName")) in unset:
        return ""
    return str(get(response.json(), ("metadata" if response.ok else "details", "name")))
