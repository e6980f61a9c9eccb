"""Masks what two correct servers choose differently: UIDs, versions, the time, allocations and random names."""

import json
import re
from contextlib import suppress

from .tree import Json

# Controllers inside the API server write the status of these kinds at their own pace.
SERVER_WRITES_STATUS = ("APIService", "CustomResourceDefinition", "FlowSchema")

# Generated values stay outside these patterns, so a value that a case sends is compared exactly.
_MASKS = [
    (re.compile(pattern), replacement)
    for pattern, replacement in (
        (r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "<uid>"),
        (r'(esourceVersion\\*": ?\\*")\d+', r"\1<version>"),
        (r"20(?!20)\d\d-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z", "<now>"),
        (r"10\.96\.(?!0\.77\b)\d+\.\d+", "<cluster IP>"),
        (r"fd00:96::[0-9a-f]{3,4}\b", "<second cluster IP>"),
        (r'(odePort\\*": ?|value: )(?!3007[67])3[0-2]\d{3}\b', r"\g<1>32767"),
        (r":3[0-2]\d{3}/", ":<node port>/"),
        (r"kube-api-access-\w{5}", "kube-api-access-<random>"),
        (r"0xc[0-9a-f]{9}", "<pointer>"),
        (r"(k8s\.io/[\w-]+/)?pkg/[a-z/]+\.go:\d+", "<source line>"),
    )
]


def normalize(body: Json, generated_name: str = "") -> Json:
    """Returns a response body in the form that is compared."""
    text = json.dumps(body)
    if generated_name:
        text = text.replace(json.dumps(generated_name)[1:-1], "<generated>")
    return json.loads(mask(text), object_hook=lambda node: _sort_quoted_patch(key_managed_fields(node)))


def mask(text: str) -> str:
    for pattern, replacement in _MASKS:
        text = pattern.sub(replacement, text)
    return text


def _sort_quoted_patch(cause: dict[str, Json]) -> Json:
    """Sorts the keys of the JSON object that the error for an undecodable patch quotes."""
    prefix = "Invalid value: "
    if cause.get("field") == "patch":
        message = str(cause.get("message"))
        # A strategic merge patch is quoted as a Go map, which stays as it is.
        with suppress(TypeError, ValueError):
            quoted, end = json.JSONDecoder().raw_decode(message, len(prefix))
            cause["message"] = prefix + json.dumps(normalize(json.loads(quoted)), sort_keys=True) + message[end:]
    return cause


def key_managed_fields(metadata: dict[str, Json]) -> Json:
    """Keys managedFields by manager, because their order depends on the second in which each was written."""
    entries = metadata.get("managedFields")
    if isinstance(entries, list) and all(isinstance(entry, dict) for entry in entries):
        keys = ("manager", "operation", "subresource")
        metadata["managedFields"] = {"/".join(str(entry[key]) for key in keys if key in entry): entry for entry in entries}
    return metadata
