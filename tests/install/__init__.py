"""Tests of the release files, outside the checkout. `make test-all` runs them after the build."""
