"""One case on one node: its steps, and what can be seen of it."""

import json
import os
import re
import shutil
import signal
import socket
from contextlib import suppress

from ..client import wait_for
from ..tree import Json
from . import journal, process, view
from .api import Api, collection
from .case import FOLDER, NAMESPACE, containers, populate, with_namespace
from .site import Node


class Side:
    def __init__(self, api: Api, node: Node, receiver: journal.Receiver, number: int, case: Json) -> None:
        self._api, self._node, self._receiver = api, node, receiver
        self._namespace = f"{node.name.removeprefix('node-')}-{number:05}"
        self._path = f"/api/v1/namespaces/{self._namespace}"
        self._folder = FOLDER.replace(NAMESPACE, self._namespace)
        self._case = with_namespace(case, self._namespace)
        self._name = self._case["pod"]["metadata"]["name"]
        self._objects: list[Json] = []
        # Each pod as the last write returned it.
        self._written: dict[str, Json] = {}
        self._entries: list[tuple[str, str]] = []
        self._pids: dict[str, int] = {}
        self._init_containers: dict[str, Json] = {}
        # The name and ID of the container that is to exit.
        self._exiting: tuple[str, str] | None = None
        self._is_deleted = False

    @property
    def pod(self) -> Json:
        return self._pods[self._name]

    @property
    def _pods(self) -> dict[str, Json]:
        return dict(self._api.pods[self._namespace])

    def start(self) -> None:
        self._receiver.listeners[self._namespace] = self._hear
        self._api.create({"kind": "Namespace", "metadata": {"name": self._namespace}})
        for folder in set(re.findall(rf"{self._folder}/[\w-]+", json.dumps(self._case))):
            populate(self._node.root / folder[1:])
        if (account := self._case["pod"]["spec"].get("serviceAccountName") or "default") != "default":
            self._api.create({"kind": "ServiceAccount", "metadata": {"name": account}}, self._namespace)
        for one in self._case.get("objects", []):
            self._objects.append(self._api.create(one, self._namespace))
        defaults = (f"{self._path}/serviceaccounts/default", f"{self._path}/configmaps/kube-root-ca.crt")
        wait_for("the namespace's own objects", lambda: all(self._api.call("GET", path) for path in defaults))
        self._run(self._case["pod"])

    def second(self) -> None:
        self._run(self._case["second"])

    def change(self) -> None:
        """Changes every ConfigMap and Secret, and then the pod, so that its node syncs it at once."""
        data = {"app.conf": "bmV3", "added": "bmV3", "1.odd": None, ".hidden": None}
        for kind in ("ConfigMap", "Secret"):
            self._api.create({"kind": kind, "metadata": {"name": "late"}, "data": {"KEY": "bGF0ZQ=="}}, self._namespace)
            for one in self._objects:
                if one["kind"] == kind and not one.get("immutable"):
                    self._api.call("PATCH", f"{collection(one, self._namespace)}/{one['metadata']['name']}", {"data": data})
        self._patch("", {"metadata": {"labels": {"added": "yes"}, "annotations": {"note": "changed"}}})

    def debug(self) -> None:
        self._case["debug"].setdefault("volumeMounts", []).append(journal.MOUNT)
        self._patch("/ephemeralcontainers", {"spec": {"ephemeralContainers": [self._case["debug"]]}})

    def resize(self) -> None:
        self._patch("/resize", {"spec": {"containers": [{"name": self.pod["spec"]["containers"][0]["name"], "resources": self._case["resize"]}]}})

    def upgrade(self) -> None:
        name = self.pod["spec"]["containers"][0]["name"]
        self._exiting = (name, view.statuses(self.pod)[name]["containerID"])
        self._patch("", {"spec": {"containers": [{"name": name, "image": self._case["upgrade"]}]}})

    def restart(self) -> None:
        name = self._case["restart"]
        with suppress(KeyError, ProcessLookupError):
            exiting = (name, view.statuses(self.pod)[name]["containerID"])
            os.kill(self._pids[name], signal.SIGUSR2)
            self._exiting = exiting

    def delete(self) -> None:
        self._is_deleted = True
        for name in self._written:
            self._api.call("DELETE", f"{self._path}/pods/{name}")

    def resync(self, step: str) -> None:
        """Makes the node sync the pod now, as it would within about a minute."""
        self._patch("", {"metadata": {"annotations": {"compare/resync": step}}})

    def close(self) -> None:
        self.delete()
        wait_for(f"the pods of {self._namespace} to go", self.is_at_rest)
        self._receiver.listeners.pop(self._namespace, None)
        self._api.call("DELETE", self._path)
        for one in self._objects:
            if one["kind"] == "PersistentVolume":
                self._api.call("DELETE", f"{collection(one, '')}/{one['metadata']['name']}")
        shutil.rmtree(self._node.root / self._folder[1:], ignore_errors=True)

    def is_at_rest(self) -> bool:
        """Whether the node has acted on the last step."""
        pods = self._pods
        if any(name not in pods or _version(pods[name]) < _version(written) for name, written in self._written.items()):
            return False
        if self._is_deleted:
            return all(pod["gone"] for pod in pods.values())
        if self._exiting:
            one = view.statuses(self.pod)[self._exiting[0]]
            if one.get("containerID") == self._exiting[1] and "running" in one["state"]:
                return False
        return all(view.is_at_rest(pod, set(self._events(name))) for name, pod in pods.items())

    def progress(self) -> object:
        """A value that changes when something new happens, and is cheap to get."""
        return [(_version(pod), len(self._events(name))) for name, pod in self._pods.items()], len(set(self._entries)), len(self._all_events())

    def look(self) -> Json:
        seen = dict(self._init_containers)
        for name, pid in dict(self._pids).items():
            with suppress(OSError):
                seen[name] = process.read(pid, self._listed(name))
        found = {"processes": seen, "journal": journal.summary(list(self._entries), _stop_order(self.pod)), "ports": self._ports()}
        for name, pod in self._pods.items():
            found["pod" if name == self._name else name] = {**view.status(pod), "events": view.whole_events(self._all_events(), name)}
        return view.normalized(found)

    def _run(self, pod: Json) -> None:
        """Creates a pod, and binds it once its claims are bound."""
        name, spec = pod["metadata"]["name"], pod["spec"]
        spec |= {"schedulerName": "none", "volumes": [*(spec.get("volumes") or []), journal.VOLUME]}
        for one in containers(pod):
            one["volumeMounts"] = [*(one.get("volumeMounts") or []), journal.MOUNT]
        self._written[name] = self._api.create({"kind": "Pod", **pod}, self._namespace)
        claims = [f"{name}-{one['name']}" for one in spec["volumes"] if "ephemeral" in one]
        claims += [one["persistentVolumeClaim"]["claimName"] for one in spec["volumes"] if "persistentVolumeClaim" in one]
        wait_for(f"the claims {claims}", lambda: all(map(self._is_bound, claims)))
        binding = {"apiVersion": "v1", "kind": "Binding", "metadata": {"name": name}, "target": {"name": self._node.name}}
        self._api.call("POST", f"{self._path}/pods/{name}/binding", binding)

    def _is_bound(self, name: str) -> bool:
        claim = self._api.call("GET", f"{self._path}/persistentvolumeclaims/{name}")
        return bool(claim and claim["status"]["phase"] == "Bound")

    def _patch(self, subresource: str, patch: Json) -> None:
        self._written[self._name] = self._api.call("PATCH", f"{self._path}/pods/{self._name}{subresource}", patch)

    def _hear(self, container: str, message: str, pid: int) -> None:
        self._entries.append((container, message))
        if message != "start":
            return
        self._pids[container] = pid
        if any(one["name"] == container and "restartPolicy" not in one for one in self._written[self._name]["spec"].get("initContainers", [])):
            with suppress(OSError):
                self._init_containers[container] = process.read(self._pids.pop(container), self._listed(container))
                os.kill(pid, signal.SIGUSR1)

    def _listed(self, container: str) -> list[str]:
        """The container's mounts, except those of the node's own folders."""
        paths = []
        for pod in list(self._written.values()):
            foreign = {one["name"] for one in pod["spec"]["volumes"] if "hostPath" in one and not one["hostPath"]["path"].startswith(self._folder)}
            for one in containers(pod):
                if one["name"] == container:
                    paths += [one["terminationMessagePath"], *(mount["mountPath"] for mount in one["volumeMounts"] if mount["name"] not in foreign)]
        return paths

    def _events(self, pod: str) -> dict[str, str]:
        return view.reasons_of(self._all_events(), pod)

    def _all_events(self) -> list[Json]:
        return list(self._api.events[self._namespace].values())

    def _ports(self) -> dict[str, bool]:
        """Whether each host port and node port accepts connections."""
        ports = {f"host {port['hostPort']}": port["hostPort"] for one in containers(self.pod) for port in one.get("ports", []) if "hostPort" in port}
        ports |= {f"node {one['metadata']['name']}": one["spec"]["ports"][0]["nodePort"] for one in self._objects if one["kind"] == "Service"}
        found = dict.fromkeys(ports, False)
        for name, port in ports.items():
            with suppress(OSError), socket.create_connection((self._node.address, port), timeout=1):
                found[name] = True
        return found


def _version(pod: Json) -> int:
    return int(pod["metadata"]["resourceVersion"])


def _stop_order(pod: Json) -> dict[str, set[str]]:
    """For each sidecar, the containers that exit before it. At the end of the grace period there is no order."""
    if "stubborn" in str(pod["spec"]):
        return {}
    sidecars = [one["name"] for one in pod["spec"].get("initContainers", []) if "restartPolicy" in one]
    return {name: {*sidecars[index + 1 :], *(one["name"] for one in pod["spec"]["containers"])} for index, name in enumerate(sidecars)}
