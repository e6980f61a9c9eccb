"""The life of a cluster, through a client that openapi-python-client generates from the served document."""

import importlib
import json
import ssl
import subprocess
import sys
from pathlib import Path
from typing import Any

from install.machine import until

from .service import Api


def generate(api: Api, work: Path) -> None:
    """Makes the package `generated` importable."""
    (work / "openapi.json").write_text(json.dumps(api.call("GET", "/openapi.json")))
    options = ["--path=openapi.json", "--output-path=generated", "--meta=none", "--fail-on-warning"]
    subprocess.run(["openapi-python-client", "generate", *options], cwd=work, check=True)
    sys.path.append(str(work))


def play(api: Api) -> None:
    clients, models = importlib.import_module("generated"), importlib.import_module("generated.models")
    connection = {"base_url": api.url, "verify_ssl": ssl.create_default_context(cafile=api.ca)}
    client = clients.Client(**connection)

    def call(operation: str, status: int, *path: str, **arguments: Any) -> Any:
        response = importlib.import_module(f"generated.api.default.{operation}").sync_detailed(*path, client=client, **arguments)
        assert response.status_code == status, f"{operation}: {response}"
        return response.parsed

    account = call("sign_up", 201, body=models.SignUp(name="Story", email="story@example.com"))
    client = clients.AuthenticatedClient(token=account.api_key.key, **connection)
    assert call("get_tenant", 200).id == account.id

    request = models.ClusterRequest(name="shop", network=models.NetworkRequest(service_cidr="10.50.0.0/16"))
    created = call("create_cluster", 202, body=request, idempotency_key="story")
    assert call("create_cluster", 202, body=request, idempotency_key="story").id == created.id
    until("the cluster is ready", lambda: call("get_cluster", 200, "shop").state == models.ClusterState.READY)
    assert [(cluster.name, cluster.network.dns) for cluster in call("list_clusters", 200, limit=1).items] == [("shop", "10.50.0.10")]

    kubeconfig = call("create_kubeconfig", 201, "shop", body=models.CredentialRequest(description="laptop"))
    assert created.server_name in kubeconfig.kubeconfig
    assert [(item.id, item.description) for item in call("list_kubeconfigs", 200, "shop").items] == [(kubeconfig.id, "laptop")]
    token = call("create_node_token", 201, "shop")
    assert token.token in token.join_command
    call("revoke_node_token", 204, "shop", token.id)

    check = call("upgrade_cluster", 200, "shop", body=models.UpgradeRequest(dry_run=True))
    assert (check.to, check.blocked) == (call("list_versions", 200).items[-1].version, False)
    assert "no upgrade" in call("roll_back_cluster", 409, "shop").detail

    problem = call("create_cluster", 422, body=models.ClusterRequest(name="Not a name"))
    assert [error.field for error in problem.errors] == ["name"]
    assert call("update_cluster", 200, "shop", body=models.ClusterPatch(deletion_protection=True)).deletion_protection
    assert "protect" in call("delete_cluster", 409, "shop").detail
    call("update_cluster", 200, "shop", body=models.ClusterPatch(deletion_protection=False))
    call("delete_cluster", 202, "shop")
    until("the cluster is gone", lambda: not call("list_clusters", 200).items)
