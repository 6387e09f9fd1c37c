#!/usr/bin/env python3
"""Runs the procedures of docs/operate/security.md."""

import example_cluster
import manual
from example_cluster import CHECK_LOG

PAGE = "docs/operate/security.md"


class Security(example_cluster.TestCase):
    def test_permissions(self):
        self.on_cluster(
            manual.script(PAGE, "Issue a certificate", "Permissions", "Client quotas", "Audit trail"),
            "vlog --as client-billing --log orders append allowed",
            "while vlog --as client-billing --log orders trim 0; do sleep 0.1; done")

    def test_renewal(self):
        self.on_cluster(
            "rm certs/node-1.*; vlog cert make certs --nodes 3",  # As if it had been due.
            manual.script(PAGE, "Renew certificates"),
            "until diff <(vlog cert show 127.0.0.1:7401) <(vlog cert show certs/node-1.crt); do sleep 0.1; done",
            CHECK_LOG)

    def test_revocation(self):
        output = self.on_cluster(
            manual.script(PAGE, "Issue a certificate"), "vlog access allow billing append orders", "cp -a certs before",
            manual.script(PAGE, "Revoke a certificate"),
            "while vlog --certs before --as client-billing logs; do sleep 0.1; done",
            "export VLOG_AS=client-billing", CHECK_LOG)
        self.assertIn("revoked", output)

    def test_replace_the_ca(self):
        self.on_cluster("cp -a certs before", manual.script(PAGE, "Replace the CA"), CHECK_LOG,
                        "cat certs/ca.crt >> before/ca.crt", "! vlog --certs before logs")

    def test_enable_tls(self):
        output = self.on_cluster(manual.script(PAGE, "Enable TLS on a running cluster"), CHECK_LOG,
                                 "while env -u VLOG_CERTS -u VLOG_AS vlog logs; do sleep 0.1; done", tls=False)
        self.assertIn("TLS is needed here", output)


if __name__ == "__main__":
    manual.main()
