"""Selects the packages and tests for `make check`, `make suite` and `make quick`."""
