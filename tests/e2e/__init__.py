"""Kubernetes' end-to-end tests against a cluster with three nodes in three zones. docs/conformance.md says how to run them."""
