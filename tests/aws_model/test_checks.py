"""The model's pure checks. These tests open no connection."""

import json
import unittest

from . import iam, isolation, s3
from .iam import Permission
from .support import Failure

LOOPBACK = "METADATA_URL='http://127.0.0.1:8169'\n"


class Isolation(unittest.TestCase):
    def test_user_data_needs_exactly_one_loopback_metadata_url(self):
        isolation.check_user_data(LOOPBACK)
        for user_data in ("", "METADATA_URL=''", "METADATA_URL='http://127.0.0.1.invalid'", LOOPBACK * 2, LOOPBACK + "# 169.254."):
            with self.subTest(user_data), self.assertRaises(Failure):
                isolation.check_user_data(user_data)

    def test_an_archive_must_use_the_models_metadata_service(self) -> None:
        with self.assertRaises(Failure):
            isolation.check_user_data(LOOPBACK + "WHEELHOUSE_ARCHIVE=s3://a")

    def test_a_default_route_is_refused(self):
        isolation.check_routes(json.dumps([{"dst": isolation.NETWORK}]))
        with self.assertRaises(Failure):
            isolation.check_routes(json.dumps([{"dst": "default"}, {"dst": isolation.NETWORK}]))


class Policies(unittest.TestCase):
    def test_a_call_needs_an_allow_and_no_deny(self):
        statements = [{"actions": ["s3:Get*"], "resources": ["a/*"]}, {"effect": "Deny", "actions": ["*"], "resources": ["a/secret"]}]
        self.assertTrue(iam.allows(statements, Permission("s3:GetObject", "a/b")))
        for action, resource in (("s3:PutObject", "a/b"), ("s3:GetObject", "b/b"), ("s3:GetObject", "a/secret")):
            self.assertFalse(iam.allows(statements, Permission(action, resource)))

    def test_each_s3_call_needs_its_own_permissions(self) -> None:
        def needed(method: str, target: str, body: bytes = b"") -> list[str]:
            return [" ".join(permission) for permission in s3.permissions(s3.Request(method, target, {}, body), "key")]

        self.assertEqual(needed("PUT", "/b/a%20b"), ["s3:PutObject arn:aws:s3:::b/a b", "kms:GenerateDataKey key"])
        self.assertEqual(needed("GET", "/b/a"), ["s3:GetObject arn:aws:s3:::b/a", "kms:Decrypt key"])
        self.assertEqual(needed("GET", "/b?list-type=2&prefix=a"), ["s3:ListBucket arn:aws:s3:::b"])
        self.assertEqual(needed("POST", "/b?delete", b"<Delete><Object><Key>a</Key></Object></Delete>"), ["s3:DeleteObject arn:aws:s3:::b/a"])
        self.assertEqual(needed("DELETE", "/b/a?versionId=1"), ["s3:UnknownToTheModel DELETE /b/a?versionId=1"])

    def test_a_condition_is_refused_instead_of_ignored(self):
        with self.assertRaises(Failure):
            iam.allows([{"actions": ["*"], "resources": ["*"], "condition": [{}]}], Permission("s3:GetObject", "a"))
