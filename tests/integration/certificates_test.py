#!/usr/bin/env python3
"""Certificates over their lifetime, the audit trail, and partial views:
tests/integration/certificates_test.py BUILD_DIR [TEST...]"""

import json
import os
import pathlib
import re
import shutil
import subprocess

import fixture
from tls_rig import HTTPS, Rig
from fixture import poll

KINDS = ("sequencer", "raft", "paxos")


def openssl(*arguments: str) -> str:
    return subprocess.run(["openssl", *arguments], capture_output=True, text=True, check=True).stdout


def add_to(path: str, other: str) -> None:
    with open(path, "a") as file:
        file.write(pathlib.Path(other).read_text())


class Nodes(Rig):
    def led_by_node_1(self, *flags: str) -> None:
        self.secure(3, *flags)
        self.await_output("3 of 3 voters serve", "status")
        for kind in KINDS:
            self.vlog("create", kind, "--kind", kind, "--sequencer", "1")
            self.vlog("--log", kind, "append", "one")

    def check_logs_go_on(self) -> None:
        for kind in KINDS:
            self.vlog("--log", kind, "append", "two")
            self.assertEqual(self.vlog("--log", kind, "read").split()[-2:], ["one", "two"])

    def await_readiness(self, code: int, text: str) -> None:
        def look() -> bool:
            status, body = self.nodes[0].get("/readyz")
            return status == code and text in body
        poll(look, lambda: self.nodes[0].get("/readyz"))

    def await_revocations_on_node_1(self) -> None:
        """A node can be cut off before it learns why. One that applies a revocation knows the earlier ones."""
        self.vlog("cert", "client", "witness")
        self.vlog("access", "revoke", self.path("certs", "client-witness.crt"))

        def refused() -> bool:
            self.attempt("--as", "witness", "logs", VLOG_CLUSTER="127.0.0.1:%d" % self.nodes[0].rpc_port)
            return "msg=refuses name=client/witness" in self.nodes[0].log()
        poll(refused, self.nodes[0].log)

    def expire_node_1(self) -> None:
        self.issue(self.path("certs", "node-1"), "node/1", ends_in=5)
        self.reload()
        self.nodes[0].await_log("uses a new certificate")

    def test_an_expired_leader_serves_during_the_grace(self) -> None:
        self.led_by_node_1()
        self.expire_node_1()
        self.await_readiness(200, "ok, but the certificate of node/1 expired at")
        self.check_logs_go_on()
        self.assertIn("node 1: the certificate of node/1 expired at", self.vlog("status"))

    def test_an_expired_leader_is_replaced_after_the_grace(self) -> None:
        self.led_by_node_1("--tls-grace", "0")
        self.expire_node_1()
        self.await_readiness(503, "expired at")
        self.check_logs_go_on()
        self.assertIn("2 of 3 voters serve", self.vlog("status"))
        self.vlog("cert", "make", self.certs)
        self.reload()
        self.await_readiness(200, "ok\n")
        self.await_output("3 of 3 voters serve", "status")

    def test_a_revoked_leader_is_replaced(self) -> None:
        self.led_by_node_1()
        self.vlog("access", "revoke", self.path("certs", "node-1.crt"))
        self.await_readiness(503, "was revoked")
        self.check_logs_go_on()
        self.assertRegex(self.vlog("status"), "(?s)2 of 3 voters serve.*was revoked")
        for ending in ("crt", "key"):
            shutil.copy(self.path("certs", "node-1." + ending), self.path("revoked." + ending))
        self.vlog("cert", "client", "node/1", "--replace")
        self.reload()
        self.await_readiness(200, "ok\n")
        self.await_output("3 of 3 voters serve", "status")
        self.await_revocations_on_node_1()
        for ending in ("crt", "key"):
            shutil.copy(self.path("revoked." + ending), self.path("certs", "node-1." + ending))
        self.reload()
        self.await_readiness(200, "the new certificate is not used")
        self.assertIn("3 of 3 voters serve", self.vlog("status"))

    def test_a_leader_whose_new_ca_the_others_do_not_trust_is_replaced(self) -> None:
        self.led_by_node_1()
        shutil.copytree(self.certs, self.path("own"))
        arguments = self.nodes[0].process.args[1:]
        self.nodes[0].stop()
        self.nodes[0].start(*arguments, "--tls-dir", self.path("own"))
        self.await_output("3 of 3 voters serve", "status")
        for kind in KINDS:
            self.vlog("--log", kind, "reconfigure", "--sequencer", "1")
        self.vlog("cert", "make", self.path("new"), "--cluster-id", self.cluster, "--nodes", "1")
        add_to(self.path("own", "ca.crt"), self.path("new", "ca.crt"))
        for name in ("node-1.crt", "node-1.key"):
            shutil.copy(self.path("new", name), self.path("own", name))
        self.reload()
        self.await_readiness(503, "cannot reach a majority because of certificate errors")
        self.check_logs_go_on()

    def test_a_reload_keeps_the_old_certificate_if_the_new_one_is_unusable(self) -> None:
        node = self.secure(1)
        shown = ("cert", "show", "127.0.0.1:%d" % node.rpc_port)
        before = self.vlog(*shown)
        pair = self.path("certs", "node-1")
        self.issue(pair, "node/1", extension="extendedKeyUsage=serverAuth")
        self.reload()
        self.await_readiness(200, "extended key usage")
        self.issue(pair, "node/1", digest="sha1")
        self.reload()
        self.await_readiness(200, "use SHA-256")
        self.assertEqual(self.vlog(*shown), before)
        node.stop()
        self.issue(pair, "node/2")
        node.start()
        self.assertEqual(node.wait(), 2)
        self.assertIn("is for node/2, but node.id is 1", node.log())

    def test_a_reload_does_not_turn_tls_off_when_the_section_is_lost(self) -> None:
        node = self.secure(1)
        config = pathlib.Path(self.path("nodes.toml"))
        config.write_text(config.read_text().split("[tls]")[0])
        self.reload()
        node.await_log('msg="changed settings need a restart" settings=tls.dir')
        self.assertIn("tls.dir is missing", self.vlog("status"))
        self.assertIn("TLS is needed", self.attempt("logs", VLOG_CERTS="")[1])

    def test_the_files_of_a_kubernetes_secret_work(self) -> None:
        self.prepare(1)
        for secret, pair in (("node", "node-1"), ("app", "operator-ann")):
            os.mkdir(self.path(secret))
            for source, target in (("ca.crt", "ca.crt"), (pair + ".crt", "tls.crt"),
                                   (pair + ".key", "tls.key")):
                shutil.copy(self.path("certs", source), self.path(secret, target))
                os.chmod(self.path(secret, target), 0o644)
        self.launch("--tls-dir", self.path("node"))
        self.vlog("--certs", self.path("app"), "append", "x")
        self.assertEqual(self.attempt("tail", VLOG_CERTS=self.path("app"), VLOG_AS=""), (0, "1\n"))
        self.vlog("--certs", self.path("app"), "--as", "bob", "tail", code=1)


class Authorities(Rig):
    def test_a_renewed_ca_counts_behind_its_expired_predecessor(self) -> None:
        self.prepare(1)
        ca = self.path("certs", "ca.crt")
        openssl("x509", "-in", ca, "-signkey", self.path("certs", "ca.key"), "-days", "-1",
                "-set_serial", "5", "-out", self.path("both"))
        add_to(self.path("both"), ca)
        os.replace(self.path("both"), ca)
        self.launch()
        self.vlog("append", "x")
        self.assertEqual(self.nodes[0].status()["tls"]["problems"], [])

    def test_cert_make_renews_an_expired_ca(self) -> None:
        self.prepare(1)
        ca = self.path("certs", "ca.crt")
        openssl("x509", "-in", ca, "-signkey", self.path("certs", "ca.key"), "-days", "-1",
                "-out", ca)
        self.assertIn("renewed the CA", self.vlog("cert", "make", self.certs))
        self.assertNotIn("renewed the CA", self.vlog("cert", "make", self.certs))
        self.launch()

    def test_connections_end_when_their_ca_is_removed(self) -> None:
        node = self.secure(1)
        shutil.copytree(self.certs, self.path("old"))
        self.vlog("cert", "make", self.path("new"), "--cluster-id", self.cluster, "--nodes", "1")
        with subprocess.Popen([fixture.VLOG, "--certs", self.path("old"), "append", "--acks",
                               "--lines", "-"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              stderr=subprocess.DEVNULL, env=self.variables(), bufsize=0) as writer:
            self.addCleanup(writer.kill)
            assert writer.stdin and writer.stdout
            writer.stdin.write(b"before\n")
            self.assertEqual(writer.stdout.readline(), b"0\n")
            shutil.copytree(self.path("new"), self.certs, dirs_exist_ok=True)
            self.reload()
            node.await_log("uses a new certificate")
            poll(lambda: node.status()["rpc"]["connections"] == 0, node.status)
            writer.stdin.write(b"after\n")
            self.assertEqual(self.vlog("read"), "before\n")
            writer.kill()


class Revocations(Rig):
    def company(self) -> None:
        """Clients a and b of a second root CA, and c of its intermediate with the serial of a."""
        self.prepare(1)
        root = self.path("root")
        openssl("req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", root + ".key",
                "-out", root + ".crt", "-subj", "/CN=Root", "-days", "900")
        add_to(self.path("certs", "ca.crt"), root + ".crt")
        self.issue(self.path("certs", "client-a"), "client/a", ca=root, serial="0A1B2C")
        self.issue(self.path("certs", "client-b"), "client/b", ca=root, serial="0D0E0F")
        self.issue(self.path("mid"), "ca/mid", ca=root, extension="basicConstraints=critical,CA:TRUE")
        self.issue(self.path("certs", "client-c"), "client/c", ca=self.path("mid"), serial="0A1B2C")
        add_to(self.path("certs", "client-c.crt"), self.path("mid.crt"))
        self.launch()

    def test_a_revocation_locks_out_its_holder_and_nobody_else(self) -> None:
        self.company()
        self.assertIn("several", self.vlog("access", "revoke", "0x0a1b2c", code=2))
        self.assertIn("decimal", self.vlog("access", "revoke", str(0x0D0E0F), code=2))
        left = ["a", "b", "c"]
        for what in (self.path("certs", "client-a.crt"), "D:0E:0F", self.path("mid.crt")):
            for name in left:
                self.vlog("--as", name, "logs")
            self.vlog("access", "revoke", what)
            self.await_output("was revoked", "--as", left.pop(0), "logs")
        self.vlog("logs")

    def test_an_operator_is_not_locked_out_by_accident(self) -> None:
        self.secure(1)
        own = self.path("certs", "operator-ann.crt")
        self.assertIn("issued the certificate of node 1",
                      self.vlog("access", "revoke", self.path("certs", "ca.crt"), "--force", code=2))
        self.assertIn("--force", self.vlog("access", "revoke", own, code=2))
        self.attempt("access", "revoke", own, "--force")
        self.await_output("--replace", "logs")
        self.assertIn("--replace", self.vlog("cert", "client", "operator/ann"))
        self.vlog("cert", "client", "operator/ann", "--replace")
        self.vlog("logs")

    def test_a_revocation_fails_while_plaintext_is_accepted(self) -> None:
        self.secure(1, "--tls-mode", "both")
        self.vlog("cert", "client", "app")
        said = self.vlog("access", "revoke", self.path("certs", "client-app.crt"), code=1)
        self.assertIn("without a certificate", said)


class Views(Rig):
    def with_guest(self, *flags: str) -> None:
        self.secure(1, *flags)
        self.vlog("cert", "client", "guest")
        self.vlog("--log", "payroll", "append", "x")
        self.vlog("access", "remove", "*", "append,trim,reconfigure", "*")
        self.await_output("has no permission", "--as", "guest", "--log", "payroll", "tail")

    def test_a_partial_view_is_never_a_verdict(self) -> None:
        self.with_guest()
        for command in ("drain 1", "rehome", "remove 1", "undrain 1", "replace-disk 1", "audit",
                        "status --check", "access explain other read payroll"):
            said = self.vlog("--as", "guest", *command.split(), code=1)
            self.assertIn("client/guest may not see", said)
        self.assertIn("partial view", self.vlog("--as", "guest", "status"))
        self.assertTrue(json.loads(self.vlog("--as", "guest", "status", "--format", "json"))["partial"])
        self.assertNotIn("partial view", self.vlog("status", "--check"))

    def test_endpoints_follow_the_acl(self) -> None:
        self.with_guest(*HTTPS)
        for page in ("/status", "/metrics"):
            self.assertIn("payroll", self.https(page, "operator-ann")[1])
            code, body = self.https(page, "client-guest")
            self.assertEqual((code, "payroll" in body), (200, False))
        self.assertEqual(self.https("/status")[0], 403)
        self.nodes[0].await_log("component=audit msg=refuses .*method=/status")
        with self.connection(self.http_port()) as secure:
            secure.sendall(b"GET /livez HTTP/1.0\r\n\r\n")
            while secure.recv(4096):  # raises without close_notify
                pass

    def test_a_short_name_is_a_whole_name(self) -> None:
        self.secure(1)
        for name in ("api", "billing-api", "operator/mary-jo"):
            self.vlog("cert", "client", name)
        for name in ("api", "client/api", "mary-jo"):
            self.vlog("--as", name, "logs")
        self.vlog("--as", "jo", "logs", code=1)

    def test_every_admin_request_is_recorded_with_its_outcome(self) -> None:
        self.with_guest("--logging-level", "error")
        for number in range(15):
            self.vlog("create", "log%d" % number)
            self.vlog("delete", "log%d" % number, "--yes")
        self.vlog("--log", "payroll", "seal", "--reason", "done")
        self.vlog("--log", "payroll", "reconfigure", code=1)
        self.vlog("--as", "guest", "access", "allow", "guest", "read", "*", code=1)
        self.vlog("--log", "shown", "append", "seen")
        self.vlog("access", "allow", "guest", "read", "shown")
        self.await_output("seen", "--as", "guest", "--log", "shown", "read")
        for _ in range(3):
            self.vlog("--as", "guest", "--log", "shown", "reconfigure", "--to", "raft", code=1)
        self.assertEqual(self.nodes[0].stop(), 0)
        lines = re.findall(r'msg=acts name=(\S+) .* what="?(\w+).* outcome="?(\w+)',
                           self.nodes[0].log())
        self.assertEqual(lines.count(("operator/ann", "deletes", "OK")), 15)
        self.assertIn(("operator/ann", "seals", "OK"), lines)
        self.assertIn(("client/guest", "allow", "PERMISSION_DENIED"), lines)
        self.assertEqual(lines.count(("client/guest", "plans", "PERMISSION_DENIED")), 3)


if __name__ == "__main__":
    fixture.main()
