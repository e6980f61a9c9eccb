"""Checks the tenant API against its OpenAPI document with two outside tools. `tools/openapi-test` installs them and runs this."""
