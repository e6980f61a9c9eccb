"""What is compared of a pod's status and events, and whether the pod has come to rest."""

import json
import re

from ..tree import Json
from .case import containers

# What differs between two runs of a pod.
_VARYING = [
    (re.compile(pattern), name)
    for pattern, name in (
        (r"node-(stock|built)", "<node>"),
        (r"(stock|built)-\d{5}", "<namespace>"),
        (r"\b[0-9a-f]{64}", "<id>"),
        (r"[0-9a-f]{8}-[0-9a-f-]{27}", "<uid>"),
        (r"20\d\d-\d\d-\d\dT[\d:.]+Z", "<time>"),
        (r"10\.244\.\d+\.\d+", "<pod address>"),
        (r"198\.18\.0\.[23]\b", "<node address>"),
        (r"10\.96\.(?!0\.10?\b)\d+\.\d+", "<service address>"),
        (r"kube-api-access-\w+", "kube-api-access"),
        (r"kube-(probe|lifecycle)/1\.\d+", r"kube-\1"),
    )
]
_LISTS = ("initContainerStatuses", "containerStatuses", "ephemeralContainerStatuses")
_STARTING = ("ContainerCreating", "PodInitializing")
# On a busy machine a watch or the network's set-up fails like this, and the node retries.
_BUSY = "timed out"
_EVENT_BURST = 25
_BLOCKED = {"FailedMount", "FailedCreatePodSandBox"}


def normalized(view: Json) -> Json:
    text = json.dumps(view)
    for pattern, name in _VARYING:
        text = pattern.sub(name, text)
    return json.loads(text)


def statuses(pod: Json) -> dict[str, Json]:
    return {one["name"]: one for role in _LISTS for one in pod["status"].get(role, [])}


def status(pod: Json) -> Json:
    """The status, with its lists keyed by name."""
    rest = {field: value for field, value in pod["status"].items() if field not in _LISTS}
    rest["order"] = " ".join(statuses(pod))
    return {**rest, "conditions": {one["type"]: one for one in rest.get("conditions", [])}, "containers": statuses(pod), "gone": pod["gone"]}


def reasons_of(events: list[Json], pod: str) -> dict[str, str]:
    """The type of the node's events about a pod, by reason."""
    own = _of_kubelet(events, pod)
    limit = {"throttled": "yes"} if sum(one.get("count", 1) for one in own) >= _EVENT_BURST else {}
    return limit | {one["reason"]: one["type"] for one in own if _BUSY not in one.get("message", "")}


def whole_events(events: list[Json], name: str) -> Json:
    """The node's events about an object, by reason and field path. Counts and times depend on the machine's load."""
    whole: Json = {reason: {} for reason in reasons_of(events, name)}
    for one in _of_kubelet(events, name):
        if _BUSY not in one.get("message", ""):
            about = {key: value for key, value in one["involvedObject"].items() if key not in ("resourceVersion", "fieldPath")}
            fixed = {key: one.get(key) for key in ("type", "source", "reportingComponent", "reportingInstance", "action", "related")}
            entry = whole[one["reason"]].setdefault(one["involvedObject"].get("fieldPath", "object"), {**fixed, "about": about, "messages": ""})
            entry["messages"] = "\n".join(sorted({*entry["messages"].splitlines(), normalized(one.get("message", "")).replace("\n", " ")}))
    return whole


def _of_kubelet(events: list[Json], name: str) -> list[Json]:
    return [one for one in events if one["involvedObject"]["name"] == name and one["source"].get("component") == "kubelet"]


def is_over(pod: Json) -> bool:
    return pod["status"]["phase"] in ("Succeeded", "Failed")


def is_running(pod: Json) -> bool:
    """Whether all main containers run."""
    return all("running" in statuses(pod).get(one["name"], {}).get("state", {}) for one in pod["spec"]["containers"])


def is_at_rest(pod: Json, reasons: set[str]) -> bool:
    """Whether the pod has started, or shows why it does not. `reasons` are those of its events."""
    if is_over(pod) or reasons & _BLOCKED:
        return True
    for container in containers(pod):
        if not (one := statuses(pod).get(container["name"])) or _BUSY in str(one):
            return False
        if one["state"].get("waiting", {}).get("reason", _STARTING[0]) not in _STARTING or "StartError" in str(one):
            return True
        if "terminated" in one["state"] and _restarts(pod["spec"], container, one["state"]["terminated"]["exitCode"]):
            return False
        is_probed = "readinessProbe" in container or "startupProbe" in container
        if "waiting" in one["state"] or ("running" in one["state"] and is_probed and not one["ready"] and "Unhealthy" not in reasons):
            return False
    # The final phase follows the last exit.
    return not all("terminated" in one["state"] for one in pod["status"]["containerStatuses"])


def _restarts(spec: Json, container: Json, exit_code: int) -> bool:
    policy = spec["restartPolicy"] if container in spec["containers"] else container.get("restartPolicy")
    return bool(policy == "Always" or (policy == "OnFailure" and exit_code))
