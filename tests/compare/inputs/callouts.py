"""What the API server reads from admission webhooks, conversion webhooks and aggregated servers."""

import base64
import json
import re
from collections.abc import Iterator
from urllib.parse import parse_qs, unquote

from ..case import MERGE_PATCH
from ..client import Client, Request, Response, wait_for
from ..tree import Json
from . import spellings
from .certificates import generate
from .peer import ADDRESS, PORT, SERVICE, Peer
from .requests import REFUSED, WIDGET, WIDGETS, Outcomes, outcome
from .responder import UID, response

GROUP = "peer.example.test"
# IDs, and digests of certificates.
_VARYING = re.compile(r"[0-9a-f]{8}-[0-9a-f-]{27}|[0-9a-f]{64}")
_PATCH = base64.b64encode(b'[{"op":"add","path":"/spec/size","value":20}] ').decode()


def _review(version: str = "v1", **fields: Json) -> Json:
    return {"apiVersion": f"admission.k8s.io/{version}", "kind": "AdmissionReview", "response": {"uid": UID, "allowed": True, **fields}}


def _reply(document: Json) -> bytes:
    return response(json.dumps(document).encode())


def _replies(document: Json) -> Iterator[tuple[str, bytes]]:
    yield from ((name, response(text)) for name, text in spellings.documents(document))
    yield from spellings.http_responses(json.dumps(document).encode())


def _webhook(name: str, config: Json, version: str = "v1") -> Json:
    """Returns a webhook for the Widgets that have its name as a label."""
    return {
        "name": f"{name}.example.test",
        "clientConfig": config,
        "rules": [{"apiGroups": ["example.test"], "apiVersions": ["v1"], "resources": ["widgets"], "operations": ["CREATE"]}],
        "objectSelector": {"matchLabels": {"webhook": name}},
        "sideEffects": "None",
        "admissionReviewVersions": [version],
    }


def _register(client: Client, peer: Peer, phase: str, webhooks: list[Json]) -> bool:
    """Waits until the server calls the webhooks. Returns False if it refuses them."""
    name = webhooks[0]["objectSelector"]["matchLabels"]["webhook"]
    path = f"/apis/admissionregistration.k8s.io/v1/{phase}webhookconfigurations"
    if not client.send(Request("POST", path, {"metadata": {"name": name}, "webhooks": webhooks})).ok:
        return False
    peer.answer(_reply(_review(allowed=False)))
    wait_for(f"{client.name} to call the webhook {name}", lambda: not _trigger(client, name).ok)
    return True


def _trigger(client: Client, name: str) -> Response:
    return client.send(Request("POST", f"{WIDGETS}?dryRun=All", WIDGET | {"metadata": {"name": "b", "labels": {"webhook": name}}}))


def _verdict(answer: Response) -> Json:
    """Tells a webhook's denial from a failed call, which a failure policy may ignore."""
    if answer.ok:
        return {"spec": answer.json()["spec"], "warnings": answer.warnings}
    status = answer.json()
    return {name: status.get(name) for name in ("code", "message", "reason")} if "denied the request" in status["message"] else REFUSED


def admission(client: Client, peer: Peer) -> Outcomes:
    for version in ("v1", "v1beta1"):
        mutation = _review(version, patchType="JSONPatch", patch=_PATCH, warnings=["a"], auditAnnotations={"a": "b"})
        denial = _review(version, allowed=False, status={"code": 409, "message": "a", "reason": "Mine"})
        patches = [json.dumps(text).encode() for text in (_PATCH.rstrip("="), _PATCH[:-3] + "B==", f"{_PATCH[:8]}\r\n{_PATCH[8:]}\n")]
        for phase, document, field, values in (
            ("mutating", mutation, ("response", "patch"), patches),
            ("validating", denial, ("response", "status", "message"), spellings.STRINGS),
        ):
            name = f"{phase}-{version}"
            _register(client, peer, phase, [_webhook(name, peer.client_config(), version)])
            yield from _headers(f"{name} webhook", peer)
            spelled = ((f"{field[-1]} = {value!r}", response(spellings.with_value(document, field, value))) for value in values)
            for case, reply in (*_replies(document), *spelled):
                peer.answer(reply)
                yield f"{name} webhook: {case}", _verdict(_trigger(client, name))
    for patch in spellings.json_patches():
        peer.answer(_reply(_review(patchType="JSONPatch", patch=base64.b64encode(patch).decode())))
        yield f"webhook's json-patch: {patch[:120]!r}", _verdict(_trigger(client, "mutating-v1"))


def addresses(client: Client, peer: Peer) -> Outcomes:
    origins = (f"HTTPS://{ADDRESS}:{PORT}", f"https://{ADDRESS}:0{PORT}", f"https://a@{ADDRESS}:{PORT}", f" https://{ADDRESS}:{PORT}")
    places: list[Json] = [{"url": url} for url in (*origins, *(f"https://{ADDRESS}:{PORT}{path}" for path in spellings.URL_PATHS))]
    places += [{"service": SERVICE | {"path": path}} for path in spellings.URL_PATHS]
    for number, place in enumerate(places):
        name = f"address-{number}"
        is_valid = _register(client, peer, "validating", [_webhook(name, {"caBundle": peer.client_config()["caBundle"], **place})])
        yield f"webhook's address: {place}", (is_valid and peer.target()) or REFUSED


def certificates(client: Client, peer: Peer) -> Outcomes:
    identities = dict(generate(peer.issuer))
    names = {case: f"certificate-{number}" for number, case in enumerate(identities)}
    _register(client, peer, "validating", [_webhook(name, peer.client_config(identities[case])) for case, name in names.items()])
    for case, name in names.items():
        peer.answer(_reply(_review()), identities[case])
        yield f"certificate: {case}", "accepted" if _trigger(client, name).ok and peer.target() else REFUSED
    client.require(Request("DELETE", "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"))


def conversion(client: Client, peer: Peer) -> Outcomes:
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    for version in ("v1", "v1beta1"):
        group = f"{version}.example.test"
        spec = {
            "group": group,
            "scope": "Cluster",
            "names": {"plural": "gadgets", "kind": "Gadget"},
            "versions": [{"name": name, "served": True, "storage": name == "v1", "schema": schema} for name in ("v1", "v2")],
            "conversion": {"strategy": "Webhook", "webhook": {"clientConfig": peer.client_config(), "conversionReviewVersions": [version]}},
        }
        client.require(
            Request("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {"metadata": {"name": f"gadgets.{group}"}, "spec": spec})
        )
        _wait_until_served(client, f"/apis/{group}/v1/gadgets")
        gadget = {"apiVersion": f"{group}/v1", "kind": "Gadget", "metadata": {"name": "a"}, "size": 1}
        uid = client.require(Request("POST", f"/apis/{group}/v1/gadgets", gadget))["metadata"]["uid"]
        converted = gadget | {"apiVersion": f"{group}/v2", "metadata": {"name": "a", "uid": uid, "labels": {"a": "b"}}}
        answer = {"uid": UID, "result": {"status": "Success"}, "convertedObjects": [converted]}
        for case, reply in _replies({"apiVersion": f"apiextensions.k8s.io/{version}", "kind": "ConversionReview", "response": answer}):
            peer.answer(reply)
            # Wheelhouse converts each revision of an object only once.
            client.require(Request("PATCH", f"/apis/{group}/v1/gadgets/a", {"case": case}, MERGE_PATCH))
            yield f"conversion-{version} webhook: {case}", outcome(client.get(f"/apis/{group}/v2/gadgets/a"))
        yield from _headers(f"conversion-{version} webhook", peer)


def aggregation(client: Client, peer: Peer) -> Outcomes:
    spec = {"group": GROUP, "version": "v1", "groupPriorityMinimum": 1, "versionPriority": 1, **peer.client_config()}
    things = f"/apis/{GROUP}/v1/things"
    peer.answer(_reply({}))
    client.require(Request("POST", "/apis/apiregistration.k8s.io/v1/apiservices", {"metadata": {"name": f"v1.{GROUP}"}, "spec": spec}))
    _wait_until_served(client, things)
    yield from _headers("aggregated request", peer, things)
    wait_for(f"{client.name} to check the aggregated server", lambda: any(called == f"/apis/{GROUP}/v1" for _, called, _ in peer.calls()))
    checks = [headers for _, called, headers in peer.calls() if called == f"/apis/{GROUP}/v1"]
    yield "user of the aggregated server's check", [[value for name, value in checks[0] if name.lower() == key] for key in ("x-remote-user", "x-remote-group")]
    for case, reply in spellings.http_responses(b'{"a": 1}'):
        peer.answer(reply)
        answer = client.send_bytes(f"GET {things} HTTP/1.1\r\nHost: a\r\n\r\n".encode())
        yield f"aggregated server: {case}", [answer.code, answer.content.decode()] if 0 < answer.code <= 500 else REFUSED
    for rest in ("/", "/*/a", "/a%2Fb", "/a%20b", "/a:b", "?a=b+c%20d", "?b=1&a=2&b=3", "?a"):
        peer.answer(_reply({}))
        client.get(things + rest)
        path, _, query = peer.target().partition("?")
        yield f"aggregated path: {rest}", [unquote(path), parse_qs(query, keep_blank_values=True)]


def _headers(what: str, peer: Peer, target: str = "") -> Outcomes:
    """The headers of the last call whose target starts with `target`."""
    headers: dict[str, list[str]] = {}
    for name, value in [sent for _, called, sent in peer.calls() if called.startswith(target)][-1]:
        headers.setdefault(name.lower(), []).append(_VARYING.sub("*", value))
    # Each of these is an input of its own, so that a rule for it does not cover the others.
    yield from ((f"{name} of {what}", headers.pop(name, None)) for name in ("accept-encoding", "host", "x-forwarded-host"))
    yield f"headers of {what}", {name: values for name, values in headers.items() if name != "content-length"}


def _wait_until_served(client: Client, path: str) -> None:
    wait_for(f"{client.name} to serve {path}", lambda: client.get(path).ok)
