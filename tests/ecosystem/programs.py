"""The programs, and what each needs."""

from collections.abc import Callable
from dataclasses import dataclass

from . import clients, workloads
from .operators import argo_cd, cluster_api, cluster_autoscaler, kube_state_metrics, prometheus_operator, tekton
from .service import Address, Service


@dataclass(frozen=True)
class Program:
    run: Callable[[Service], None]
    # Rows of tools/peers.txt.
    peers: str
    # The packages whose versions the page shows. Without any, it shows the checkout's.
    packages: str
    job: str
    address: Address = Address.OWN
    needs_root: bool = False
    needs_checkout: bool = False


def _operator(run: Callable[[Service], None], job: str, peers: str = "", address: Address = Address.OWN, packages: str = "") -> Program:
    return Program(run, peers, packages, job, address, needs_root=True, needs_checkout=True)


_WATCH = "sees a ConfigMap created, patched and deleted"
PROGRAMS = {
    "java": Program(clients.java, "spark", "fabric8", f"An informer {_WATCH}"),
    "python": Program(clients.python, "python-clients", "kubernetes kubernetes-asyncio kr8s lightkube pykube-ng", f"Each one's watch {_WATCH}"),
    "javascript": Program(clients.javascript, "javascript-client", "@kubernetes/client-node", f"An informer {_WATCH}"),
    "ruby": Program(clients.ruby, "", "ruby-kubeclient", f"A watch {_WATCH}"),
    "rust": Program(clients.rust, "rust-client", "kube", f"A watcher {_WATCH}"),
    "kubectl": Program(clients.kubectl, "", "kubernetes-client", "Tells apart two clusters at one address", Address.SHARED),
    "ansible": Program(clients.ansible, "ansible", "ansible", "Applies a Deployment, finds no change, scales and deletes it"),
    "terraform": Program(
        clients.terraform,
        "terraform helm-mirror",
        "terraform provider-kubernetes provider-helm",
        "Creates, updates and destroys a resource, a manifest and a release; the plan in between is empty",
    ),
    "patroni": Program(workloads.patroni, "patroni postgresql", "patroni", "Replicates between two pods and fails over", needs_root=True),
    "spark": Program(
        workloads.spark, "spark", "pyspark", "A driver in a pod starts executors in pods, which compute a sum. Each requests 0.1 cores", needs_root=True
    ),
    "argo-cd": _operator(
        argo_cd.run, "Syncs, prunes and heals in two clusters at one address", "argocd redis", Address.ADVERTISED, "argocd-cli"
    ),
    "kube-state-metrics": _operator(kube_state_metrics.run, "Watches its default kinds without an error, and reports changes"),
    "tekton": _operator(tekton.run, "Passes a result through a pipeline of two pods. Its webhooks default, deny and convert"),
    "prometheus-operator": _operator(
        prometheus_operator.run, "Starts a Prometheus that finds a target and evaluates a rule. Its webhooks mutate and deny", "prometheus"
    ),
    "cluster-api": _operator(
        cluster_api.run,
        "Matches a Machine to its node, scales, and deletes a Cluster. Its webhooks default, deny and convert. The test is the provider",
        address=Address.ADVERTISED,
    ),
    "cluster-autoscaler": _operator(
        cluster_autoscaler.run,
        "Adds a node for a pending pod, and removes it once it is empty. Drains no node. The delays before a removal are 10 s",
        "helm",
        Address.ADVERTISED,
    ),
}
