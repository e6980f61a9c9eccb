"""Compares requests under admission: what policies and webhooks see on every write route, and what mutations make of an object."""

import json

from .. import catalog
from ..client import Client
from ..tree import Json
from . import mutations, routes, webhooks

# On by default in 1.36.
STOCK_FLAGS = (
    "--feature-gates=MutatingAdmissionPolicy=true,PodTopologyLabelsAdmission=true,ClearingNominatedNodeNameAfterBinding=true",
    "--runtime-config=admissionregistration.k8s.io/v1beta1=true",
)
# The cases need MutatingAdmissionPolicy, which our 1.35 does not have.
OLDEST_MINOR = 36
OUR_FLAGS = ("--pod-port", str(webhooks.PORT))


def compare(stock: Client, ours: Client, bases: list[Json]) -> int:
    """Prints the differences. Returns 1 if there are any."""
    for client in (stock, ours):
        catalog.install(client, bases)
    subjects = {subject.resource.collection: subject for base in reversed(bases) if (subject := catalog.subject(stock, base))}
    expected, found = (dict(mutations.play(client)) for client in (stock, ours))
    with webhooks.running() as authority:
        webhooks.install(stock, authority, webhooks.by_url)
        webhooks.add_service(ours)
        webhooks.install(ours, authority, webhooks.by_service)
        expected.update(routes.play(stock, subjects.values()))
        found.update(routes.play(ours, subjects.values()))
    differing = [case for case in expected | found if expected.get(case) != found.get(case)]
    for case in differing:
        print(case)
        for client, results in ((stock, expected), (ours, found)):
            print(f"  {client.name:15} {json.dumps(results.get(case), sort_keys=True)}")
    print(f"{len(expected)} cases, {len(differing)} with differences")
    return int(bool(differing))
