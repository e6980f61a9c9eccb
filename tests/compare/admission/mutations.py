"""Writes under mutating policies and the built-in plugins. Each case has a namespace of its own."""

from collections.abc import Iterator
from dataclasses import dataclass

from ..client import Client, Request, wait_for
from ..normalize import normalize
from ..tree import Json
from . import policies

ZONE = "topology.kubernetes.io/zone"
SIDECAR = "Object{spec: Object.spec{containers: [Object.spec.containers{name: 'side', image: 'side'}]}}"
TYPO = "Object{spec: Object.spec{hostnme: 'a'}}"


def _pod(name: str, **spec: Json) -> dict[str, Json]:
    return {"metadata": {"name": name, "labels": {ZONE: "own"}}, "spec": {"containers": [{"name": "app", "image": "app"}], **spec}}


def _label(value: str) -> str:
    return "Object{metadata: Object.metadata{labels: {'seen': " + value + "}}}"


CREATE = Request("POST", "/api/v1/{}/pods", _pod("new"))


@dataclass(frozen=True)
class Case:
    # CEL expressions. Without any, the case has no policy.
    mutations: tuple[str, ...]
    resource: str = "pods"
    # Paths have `{}` for the namespace.
    request: Request = CREATE
    # The object to compare, if it is not the response.
    result: str = ""
    failure_policy: str = "Fail"
    reinvocation: str = "Never"


BIND = Request("POST", "/api/v1/{}/pods/a/binding", {"metadata": {"name": "a"}, "target": {"kind": "Node", "name": "zoned"}})
COUNT = _label("object.metadata.labels[?'seen'].orValue('') + 'x'")
WIDGET = {"apiVersion": "example.test/v1", "kind": "Widget", "metadata": {"name": "a"}, "spec": {"size": 1, "parts": [{"name": "front"}]}}
CASES = {
    "sidecar": Case((SIDECAR,)),
    "no-null": Case((_label("string(has(object.spec.initContainers))"),)),
    "atomic": Case(("Object{spec: Object.spec{tolerations: [Object.spec.tolerations{key: 'spot', operator: 'Exists'}]}}",)),
    "nested-atomic": Case(("Object{spec: Object.spec{containers: [Object.spec.containers{name: 'app', args: ['a']}]}}",)),
    "unknown-field": Case((TYPO,)),
    "ignored-failure": Case((COUNT, TYPO, SIDECAR), failure_policy="Ignore"),
    "defaults-between": Case((SIDECAR, _label("object.spec.containers[1].imagePullPolicy"))),
    "once": Case((COUNT,)),
    "again": Case((COUNT,), reinvocation="IfNeeded"),
    "custom": Case(
        ("Object{spec: Object.spec{parts: [Object.spec.parts{name: 'back'}]}}",), "widgets", Request("POST", "/apis/example.test/v1/{}/widgets", WIDGET)
    ),
    "token": Case(
        ("[JSONPatch{op: 'replace', path: '/spec/expirationSeconds', value: 600}]",),
        "serviceaccounts/token",
        Request("POST", "/api/v1/{}/serviceaccounts/default/token", {"spec": {"expirationSeconds": 86400}}),
    ),
    "bound": Case((), request=BIND, result="/api/v1/{}/pods/a"),
    "binding": Case((_label("object.target.name"),), "pods/binding", BIND, "/api/v1/{}/pods/a"),
    "created-on-a-node": Case((), request=Request("POST", "/api/v1/{}/pods", _pod("new", nodeName="zoned"))),
}


def play(client: Client) -> Iterator[tuple[str, Json]]:
    """Yields each case with the labels and the spec of its result, or with its refusal."""
    client.require(Request("POST", "/api/v1/nodes", {"metadata": {"name": "zoned", "labels": {ZONE: "z", "topology.kubernetes.io/region": "r"}}}))
    for name, case in (CASES | {"last": Case((COUNT,))}).items():
        _prepare(client, name, case)
    probe = Request("POST", "/api/v1/namespaces/last/pods?dryRun=All", _pod("new"))
    wait_for(f"{client.name} to apply the policies", lambda: b'"seen"' in client.send(probe).content)
    for name, case in CASES.items():
        yield f"mutation {name}", _result(client, f"namespaces/{name}", case)


def _prepare(client: Client, name: str, case: Case) -> None:
    namespace = f"/api/v1/namespaces/{name}"
    client.require(Request("POST", "/api/v1/namespaces", {"metadata": {"name": name}}))
    client.require(Request("POST", f"{namespace}/serviceaccounts", {"metadata": {"name": "default"}}))
    limits = [{"type": "Container", "default": {"cpu": "1"}}]
    client.require(Request("POST", f"{namespace}/limitranges", {"metadata": {"name": "a"}, "spec": {"limits": limits}}))
    if case.result:
        client.require(Request("POST", f"{namespace}/pods", _pod("a")))
        client.require(Request("PATCH", f"{namespace}/pods/a/status", {"status": {"nominatedNodeName": "other"}}, "application/merge-patch+json"))
    if case.mutations:
        spec = {
            "matchConstraints": policies.matching(case.resource, "CREATE"),
            "failurePolicy": case.failure_policy,
            "reinvocationPolicy": case.reinvocation,
            "mutations": [_mutation(expression) for expression in case.mutations],
        }
        selector = {"matchLabels": {"kubernetes.io/metadata.name": name}}
        policies.install(client, "mutating", name, spec, {"matchResources": {"namespaceSelector": selector}})


def _mutation(expression: str) -> Json:
    patch_type, field = ("JSONPatch", "jsonPatch") if expression.startswith("[") else ("ApplyConfiguration", "applyConfiguration")
    return {"patchType": patch_type, field: {"expression": expression}}


def _result(client: Client, namespace: str, case: Case) -> Json:
    path = case.request.path.format(namespace)
    # kube-apiserver loads the schemas for mutations every five seconds.
    wait_for(f"{client.name} to know the schema", lambda: client.send(Request("POST", f"{path}?dryRun=All", case.request.body)).code != 503, 60)
    response = client.send(Request("POST", path, case.request.body))
    if not response.ok:
        return [response.code, *(response.json().get(field) for field in ("reason", "message", "details"))]
    result = normalize(client.get(case.result.format(namespace)).json() if case.result else response.json())
    return [result["metadata"].get("labels"), result["spec"], result.get("status", {}).get("nominatedNodeName")]
