"""Loads the base objects, finds their resources and schemas, and creates what they need on both servers."""

import json
from functools import cache, partial
from pathlib import Path

from .case import Resource
from .client import Client, Request, wait_for
from .generate import Subject
from .sandbox import SetupError
from .schema import Schema
from .tree import Json

_FOLDER = Path(__file__).parent


def bases(kinds: list[str]) -> list[Json]:
    """Returns the base objects of these kinds, or all of them if no kind is given."""
    found = [base for file in sorted(_FOLDER.glob("bases/*.json")) for base in json.loads(file.read_text())]
    known = {base["kind"] for base in found}
    if unknown := set(kinds) - known:
        raise SetupError(f"no base object for {', '.join(sorted(unknown))}; choose from {', '.join(sorted(known))}")
    return [base for base in found if not kinds or base["kind"] in kinds]


def install(client: Client, objects: list[Json]) -> None:
    """Creates the Widget definition and a namespace for each kind, so that a quota or limit affects no other kind."""
    definition = json.loads((_FOLDER / "widgets.json").read_text())
    client.require(Request("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", definition))
    for namespace in sorted({_namespace(base) for base in objects}):
        client.require(Request("POST", "/api/v1/namespaces", {"metadata": {"name": namespace}}))
        client.require(Request("POST", f"/api/v1/namespaces/{namespace}/serviceaccounts", {"metadata": {"name": "default"}}))
    for path in ("/apis/example.test/v1/widgets", "/openapi/v3/apis/example.test/v1"):
        wait_for(f"{client.name} to serve {path}", partial(_serves, client, path))


def subject(stock: Client, base: Json) -> Subject | None:
    """Looks up a base object's kind on the stock server. Returns None if that version does not serve it."""
    prefix = "/api/v1" if base["apiVersion"] == "v1" else f"/apis/{base['apiVersion']}"
    served = {entry["name"]: entry for entry in _document(stock, prefix)["resources"]}
    plural = next((name for name, entry in served.items() if entry["kind"] == base["kind"] and "/" not in name), None)
    if plural is None:
        return None
    scope = f"/namespaces/{_namespace(base)}" if served[plural]["namespaced"] else ""
    resource = Resource(base["kind"], f"{prefix}{scope}/{plural}", f"{plural}/status" in served, "get" in served[plural]["verbs"])
    definitions = _document(stock, f"/openapi/v3{prefix}")["components"]["schemas"]
    group, _, version = base["apiVersion"].rpartition("/")
    wanted = {"group": group, "version": version, "kind": base["kind"]}
    node = next(node for node in definitions.values() if wanted in node.get("x-kubernetes-group-version-kind", []))
    return Subject(resource, Schema(node, definitions), base)


def _namespace(base: Json) -> str:
    return str(base["kind"]).lower()


def _serves(client: Client, path: str) -> bool:
    return client.get(path).ok


@cache
def _document(client: Client, path: str) -> Json:
    return client.require(Request("GET", path))
