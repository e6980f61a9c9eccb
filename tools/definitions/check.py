#!/usr/bin/env python3
"""Checks that CustomResourceDefinitions work in a cluster.

Creates and re-applies each definition. In each served version it then creates an object generated from the schema, changes it, writes its
status, lists it (also as a Table), deletes it, compares the watch events and runs `kubectl explain`. At the end it deletes the definitions
that it created. A definition whose group the cluster already serves is sent as a dry run and then checked under another group, so the
objects, which hold random values, never reach a built-in resource or an installed operator.
"""

import argparse
import json
import re
import sys
from collections.abc import Callable
from itertools import islice
from pathlib import Path

from cluster import CheckError, Cluster, RefusedError, connect
from examples import Generator, Json

DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
APPLY = "?fieldManager=check-definitions&force=true"
TABLE = "application/json;as=Table;v=v1;g=meta.k8s.io"
MAX_ATTEMPTS = 400
# These errors point to the server, so the generator must not work around them.
SERVER_FAULTS = re.compile("no such overload|undeclared reference|Internal error")


def expect(what: str, found: object, wanted: object) -> None:
    if found != wanted:
        raise CheckError(f"{what}: expected {wanted!r}, got {found!r}")


def write_valid(schema: Json, seed: str, write: Callable[[Json], Json]) -> tuple[Json, Json]:
    """Generates and repairs top-level fields until `write` succeeds. Returns the fields and the response."""
    generator = Generator(seed)
    fields = generator.fields(schema)
    causes: list[Json] = []
    for _ in range(MAX_ATTEMPTS):
        try:
            return fields, write(fields)
        except RefusedError as error:
            if not error.causes or SERVER_FAULTS.search(str(error)):
                raise
            causes = [cause for cause in error.causes if "rules were not checked" not in cause["message"]]
        for path in sorted({refused_path(cause) for cause in causes}, reverse=True):
            generator.repair(fields, schema, path)
    raise CheckError(f"found no valid object in {MAX_ATTEMPTS} attempts; last errors: {causes}")


def refused_path(cause: Json) -> str:
    """Errors of `oneOf` and its relatives have the path in the message."""
    quoted = re.search(r'"([^"]*)" must (not )?validate', cause["message"])
    return f"{cause.get('field', '')}.{quoted[1] if quoted else ''}".removeprefix("<nil>")


def top_level(schema: Json, wanted: Callable[[str], bool]) -> Json:
    return schema | {"properties": {name: field for name, field in schema.get("properties", {}).items() if wanted(name)}}


def check_objects(cluster: Cluster, spec: Json, version: Json, seed: str) -> None:
    api_version = f"{spec['group']}/{version['name']}"
    namespace = "namespaces/default/" if spec["scope"] == "Namespaced" else ""
    collection = f"/apis/{api_version}/{namespace}{spec['names']['plural']}"
    schema = version["schema"]["openAPIV3Schema"]
    name = schema.get("properties", {}).get("metadata", {}).get("properties", {}).get("name", {}).get("enum", ["example"])[0]
    path = f"{collection}/{name}"
    header = {"apiVersion": api_version, "kind": spec["names"]["kind"], "metadata": {"name": name}}

    content = top_level(schema, lambda field: field not in header)
    fields, created = write_valid(content, seed, lambda fields: cluster.request("POST", f"{collection}?fieldValidation=Strict", fields | header))
    changed = cluster.request("PATCH", path + APPLY, fields | header | {"metadata": {"name": name, "labels": {"changed": "yes"}}})
    expect("spec after applying it again", changed.get("spec"), created.get("spec"))
    writes = [changed]
    if "status" in version.get("subresources", {}):
        status = top_level(schema, lambda field: field == "status")
        _, latest = write_valid(status, seed, lambda fields: cluster.request("PUT", f"{path}/status", changed | fields))
        writes += [latest] if latest != changed else []

    expect("list", cluster.request("GET", f"{collection}?labelSelector=changed")["items"], writes[-1:])
    table = cluster.request("GET", collection, accept=TABLE)
    columns = ["Name", *([column["name"] for column in version.get("additionalPrinterColumns", [])] or ["Age"])]
    expect("columns", [column["name"] for column in table["columnDefinitions"]], columns)
    expect("rows", [(row["cells"][0], len(row["cells"])) for row in table["rows"]], [(name, len(columns))])

    cluster.request("DELETE", path)
    events = list(islice(cluster.watch(collection, created), len(writes) + 1))
    expect("watch events", [event["type"] for event in events], ["MODIFIED"] * len(writes) + ["DELETED"])
    expect("watched objects", [event["object"] for event in events[:-1]], writes)


def check_explain(cluster: Cluster, spec: Json, version: Json) -> None:
    text = cluster.kubectl("explain", spec["names"]["plural"], "--recursive", f"--api-version={spec['group']}/{version['name']}")
    fields = version["schema"]["openAPIV3Schema"].get("properties", {})
    names = {spec["names"]["kind"], *fields, *fields.get("spec", {}).get("properties", {})}
    expect("names missing from kubectl explain", names - set(text.split()), set())


def is_established(definition: Json) -> bool:
    return any((c["type"], c["status"]) == ("Established", "True") for c in definition["status"].get("conditions") or [])


def check_definition(cluster: Cluster, definition: Json, created: Json, seed: str) -> None:
    expect("established", any(event["type"] == "MODIFIED" and is_established(event["object"]) for event in cluster.watch(DEFINITIONS, created)), True)
    applied = cluster.request("PATCH", f"{DEFINITIONS}/{created['metadata']['name']}{APPLY}", definition)
    expect("generation after applying the definition again", applied["metadata"]["generation"], 1)
    spec = created["spec"]
    for version in (version for version in spec["versions"] if version["served"]):
        # Other versions would need the operator's conversion webhook.
        if version["storage"] or spec["conversion"]["strategy"] == "None":
            check_objects(cluster, spec, version, seed)
        check_explain(cluster, spec, version)


def isolated(cluster: Cluster, definition: Json, served_groups: set[str]) -> Json:
    """The definition, moved to another group if its own is in use."""
    if definition["spec"]["group"] not in served_groups:
        return definition
    name = definition["metadata"]["name"]
    cluster.request("PATCH", f"{DEFINITIONS}/{name}{APPLY}&dryRun=All", definition)
    return definition | {"metadata": {"name": f"{name}.test"}, "spec": definition["spec"] | {"group": f"{definition['spec']['group']}.test"}}


def check_all(cluster: Cluster, definitions: list[Json], seed: str) -> int:
    """Returns how many definitions work. All are created first, because kubectl caches discovery."""
    installed: list[tuple[Json, Json]] = []
    served_groups = {group["name"] for group in cluster.request("GET", "/apis")["groups"]}
    passed = 0
    try:
        for definition in definitions:
            try:
                sent = isolated(cluster, definition, served_groups)
                installed.append((sent, cluster.request("POST", DEFINITIONS, sent)))
            except CheckError as error:
                print(f"FAIL {definition['metadata']['name']}: {error}", flush=True)
        for definition, created in installed:
            try:
                check_definition(cluster, definition, created, seed)
            except CheckError as error:
                print(f"FAIL {definition['metadata']['name']}: {error}", flush=True)
            else:
                print(f"ok   {definition['metadata']['name']}", flush=True)
                passed += 1
    finally:
        for _, created in installed:
            cluster.request("DELETE", f"{DEFINITIONS}/{created['metadata']['name']}")
    return passed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kubeconfig", required=True)
    parser.add_argument("--seed", default="1", help="seed of the generated objects")
    parser.add_argument("--only", default="", metavar="REGEX", help="check only the definitions whose name matches")
    parser.add_argument("files", nargs="+", type=Path, metavar="FILE", help="JSON: a definition or a List")
    arguments = parser.parse_args()
    try:
        documents = [json.loads(file.read_text()) for file in arguments.files]
        items = [item for document in documents for item in document.get("items", [document]) if item.get("kind") == "CustomResourceDefinition"]
        definitions = [item for item in items if re.search(arguments.only, item["metadata"]["name"])]
        with connect(arguments.kubeconfig) as cluster:
            passed = check_all(cluster, definitions, arguments.seed)
    except (CheckError, OSError, ValueError, re.error) as error:
        print(f"error: {error}", file=sys.stderr)
        return 2
    print(f"{passed} of {len(definitions)} definitions work")
    return 0 if definitions and passed == len(definitions) else 1


if __name__ == "__main__":
    sys.exit(main())
