"""Argo CD's core installation deploys from Git to two clusters that share an address."""

import json
from pathlib import Path
from typing import Any

from ..images import Image
from ..manifests import checkout, install, parse
from ..service import MACHINE, Service, installed, resource

_API = "argoproj.io/v1alpha1"
_CLUSTERS = ("staging", "production")
PROJECT = resource(_API, "AppProject", "default", sourceRepos=["*"], destinations=[{"server": "*", "namespace": "*"}])


def run(service: Service) -> None:
    source = checkout("argo-cd")
    service.kubectl("create namespace argocd")
    install(service, manifests(service), _image(source), Image.of("library/redis", installed("redis")))
    service.run("git", "init", "repository")
    _commit(service, "first")
    service.start("git", "git", "daemon", "--export-all", f"--listen={MACHINE}", f"--base-path={service.work}")
    service.apply(*in_namespace(PROJECT))
    for cluster in _CLUSTERS:
        _add_cluster(service, cluster)
    service.until("each cluster has its own ConfigMap", lambda: _is_deployed(service, "first"))
    _commit(service, "second")
    service.kubectl("annotate applications --namespace=argocd --all argocd.argoproj.io/refresh=normal")
    service.until("the old ConfigMaps are pruned", lambda: _is_deployed(service, "second"))
    service.kubectl("--kubeconfig=staging.kubeconfig delete configmap staging-second --wait=false")
    service.until("the deleted ConfigMap is back", lambda: _is_deployed(service, "second"))


def manifests(service: Service) -> list[Any]:
    return in_namespace(*parse(service, (checkout("argo-cd") / "manifests/core-install.yaml").read_text()))


def application(name: str, repository: str, cluster: str) -> Any:
    """Returns an Application that syncs the repository's folder `name`."""
    spec = {
        "project": "default",
        "source": {"repoURL": repository, "path": name},
        "destination": {"name": cluster, "namespace": "default"},
        "syncPolicy": {"automated": {"prune": True, "selfHeal": True}},
    }
    return in_namespace(resource(_API, "Application", name, **spec))[0]


def _image(source: Path) -> Image:
    files: dict[str, Path | str] = {"/usr/local/bin/argocd": installed("argocd"), "/usr/local/bin/gpg-wrapper.sh": source / "hack/gpg-wrapper.sh"}
    files |= {f"/usr/local/bin/argocd-{part}": "argocd" for part in ("application-controller", "applicationset-controller", "repo-server")}
    files |= {path: Path(path) for path in ("/usr/bin/git", "/usr/bin/gpg", "/usr/bin/gpg-agent")}
    return Image("argoproj/argocd", files, user="999")


def in_namespace(*objects: Any) -> list[Any]:
    return [one | {"metadata": one["metadata"] | {"namespace": "argocd"}} for one in objects]


def _add_cluster(service: Service, cluster: str) -> None:
    service.create_cluster(cluster)
    secret = service.run(installed("argocd"), "admin", "cluster", "generate-spec", cluster, f"--kubeconfig={cluster}.kubeconfig", "--output=json")
    service.kubectl("create --namespace=argocd --filename=-", stdin=secret)
    service.apply(application(cluster, f"git://{MACHINE}/repository", cluster))


def _commit(service: Service, revision: str) -> None:
    for cluster in _CLUSTERS:
        folder = service.work / "repository" / cluster
        folder.mkdir(exist_ok=True)
        metadata = {"name": f"{cluster}-{revision}", "labels": {"from": "git"}}
        (folder / "map.json").write_text(json.dumps({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata}))
    commit_all(service, revision)


def commit_all(service: Service, message: str) -> None:
    service.run("git", "-C", "repository", "add", ".")
    service.run("git", "-C", "repository", "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--message", message)


def _is_deployed(service: Service, revision: str) -> bool:
    listing = "get configmaps --selector=from=git --output=name"
    return all(service.kubectl(listing, f"--kubeconfig={name}.kubeconfig") == f"configmap/{name}-{revision}\n" for name in _CLUSTERS)
