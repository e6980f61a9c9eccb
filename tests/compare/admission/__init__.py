"""Compares requests under admission policies: what a policy sees on every write route, and what mutations make of an object."""

import json

from .. import catalog
from ..client import Client
from ..tree import Json
from . import mutations, routes

# On by default in 1.36.
STOCK_FLAGS = (
    "--feature-gates=MutatingAdmissionPolicy=true,PodTopologyLabelsAdmission=true,ClearingNominatedNodeNameAfterBinding=true",
    "--runtime-config=admissionregistration.k8s.io/v1beta1=true",
)


def compare(stock: Client, ours: Client, bases: list[Json]) -> int:
    """Prints the differences. Returns 1 if there are any."""
    for client in (stock, ours):
        catalog.install(client, bases)
    subjects = {subject.resource.collection: subject for base in reversed(bases) if (subject := catalog.subject(stock, base))}
    expected, found = (dict(mutations.play(client)) | dict(routes.play(client, subjects.values())) for client in (stock, ours))
    differing = [case for case in expected | found if expected.get(case) != found.get(case)]
    for case in differing:
        print(case)
        for client, results in ((stock, expected), (ours, found)):
            print(f"  {client.name:15} {json.dumps(results.get(case), sort_keys=True)}")
    print(f"{len(expected)} cases, {len(differing)} with differences")
    return int(bool(differing))
