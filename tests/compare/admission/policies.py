"""Creates a policy with its binding."""

from ..client import Client, Request
from ..tree import Json

GROUP = "/apis/admissionregistration.k8s.io"


def install(client: Client, family: str, name: str, spec: dict[str, Json], binding: dict[str, Json]) -> None:
    """`family` is `validating` or `mutating`. kube-apiserver applies the policy up to a second later."""
    version = "v1" if client.get(f"{GROUP}/v1/{family}admissionpolicies").ok else "v1beta1"
    for plural, content in (("policies", spec), ("policybindings", {"policyName": name, **binding})):
        client.require(Request("POST", f"{GROUP}/{version}/{family}admission{plural}", {"metadata": {"name": name}, "spec": content}))


def matching(resource: str, *operations: str) -> dict[str, Json]:
    return {"resourceRules": [{"apiGroups": ["*"], "apiVersions": ["*"], "operations": operations, "resources": [resource]}]}
