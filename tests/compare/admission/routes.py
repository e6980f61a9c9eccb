"""Sends a request to every write route of the base kinds, under a policy and webhooks for `*/*` that report what they see as warnings.

The routes come from each server's discovery, so a new subresource is compared without a change here, or fails for lack of a body.
"""

import re
from collections.abc import Iterable, Iterator

from ..client import Client, Request, wait_for
from ..generate import Subject
from ..normalize import SERVER_WRITES_STATUS
from ..tree import Json
from . import policies

MERGE_PATCH = "application/merge-patch+json"
REPORTS = (
    "request.operation + ' ' + request.resource.resource + '/' + request.?subResource.orValue('') + ' in ' + request.?namespace.orValue('none')",
    "'kind ' + request.kind.group + '/' + request.kind.version + ' ' + request.kind.kind",
    "'object ' + (object == null ? 'none' : object.apiVersion + ' ' + object.kind + ' ' + object.?metadata.?name.orValue('unnamed'))",
    "'old ' + (oldObject == null ? 'none' : oldObject.apiVersion + ' ' + oldObject.kind)",
    "request.kind.kind == 'TokenRequest' ? 'audience ' + object.spec.audiences[0] : 'no token'",
)
REPORTERS = {"policy", "mutating", "validating"}
# The fields of the bodies that are posted to subresources, by kind.
POSTED: dict[str, dict[str, Json]] = {
    "Binding": {"apiVersion": "v1", "target": {"name": "node"}},
    "Eviction": {"apiVersion": "policy/v1"},
    "TokenRequest": {"apiVersion": "authentication.k8s.io/v1"},
}


def play(client: Client, subjects: Iterable[Subject]) -> Iterator[tuple[str, Json]]:
    """Yields each request with the reports of the policy, and of the webhooks, which must be installed."""
    validations = [{"expression": "false", "messageExpression": f"string({report})"} for report in REPORTS]
    spec = {"matchConstraints": policies.matching("*/*", "*"), "validations": validations}
    policies.install(client, "validating", "report", spec, {"validationActions": ["Warn"]})
    probe = Request("POST", "/api/v1/namespaces?dryRun=All", {"metadata": {"name": "probe"}})
    wait_for(f"{client.name} to apply the policy and the webhooks", lambda: {report.split()[0] for report in _reports(client, probe)} == REPORTERS)
    for subject in subjects:
        for request in _requests(client, subject):
            yield f"{request.method} {request.path}", _reports(client, request)


def _reports(client: Client, request: Request) -> list[str]:
    """Each report begins with one of `REPORTERS`."""
    texts = (warning.partition('"')[2].removesuffix('"') for warning in client.send(request).warnings)
    reports = (re.sub(".*binding 'report':", "policy", text) for text in texts)
    return sorted({report for report in reports if report.split()[0] in REPORTERS})


def _requests(client: Client, subject: Subject) -> Iterator[Request]:
    """Each request is sent before the next one is built."""
    collection, base = subject.resource.collection, subject.base
    yield Request("POST", collection, base)
    if not subject.resource.stored:
        return
    name = base["metadata"]["name"]
    plural = collection.rpartition("/")[2]
    for entry in client.require(Request("GET", "/api/v1" if base["apiVersion"] == "v1" else f"/apis/{base['apiVersion']}"))["resources"]:
        if entry["name"].partition("/")[0] != plural:
            continue
        path = f"{collection}/{name}{entry['name'].removeprefix(plural)}"
        if entry["kind"].endswith("Options"):
            # A stream is admitted before its target is looked up.
            yield Request("POST", path.replace(f"{collection}/{name}", f"{collection}/missing"))
        elif "patch" in entry["verbs"]:
            yield Request("PATCH", f"{path}?dryRun=All", {}, MERGE_PATCH)
        elif "create" in entry["verbs"]:
            yield Request("POST", f"{path}?dryRun=All", {"kind": entry["kind"], "metadata": {"name": name}, **POSTED[entry["kind"]]})
        if "update" in entry["verbs"] and base["kind"] not in SERVER_WRITES_STATUS and not entry["kind"].endswith("Options"):
            current = client.require(Request("GET", path if "get" in entry["verbs"] else f"{collection}/{name}"))
            yield Request("PUT", f"{path}?dryRun=All", current)
    if base["kind"] == "Pod":
        yield Request("POST", f"{collection.removesuffix(plural)}bindings?dryRun=All", {"metadata": {"name": name}, **POSTED["Binding"]})
        yield Request("POST", f"{collection}/missing/eviction", {"kind": "Eviction", "metadata": {"name": "missing"}, **POSTED["Eviction"]})
    yield Request("DELETE", f"{collection}?dryRun=All&fieldSelector=metadata.name%3D{name}")
    yield Request("DELETE", f"{collection}/{name}")
