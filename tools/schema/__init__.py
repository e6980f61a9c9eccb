"""Generates the tables of crates/schema from Kubernetes' sources. `make next-minor` runs it."""
