"""Kubernetes' end-to-end tests against a cluster with three nodes in three zones. docs/contributing/conformance.md says how to run them."""
