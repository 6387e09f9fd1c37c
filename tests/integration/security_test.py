#!/usr/bin/env python3
"""Certificates on real nodes and clients:
tests/integration/security_test.py BUILD_DIR [TEST...]"""

import concurrent.futures
import http.client
import json
import os
import pathlib
import re
import signal
import socket
import ssl

import fixture
from fixture import PATIENCE, poll


class Security(fixture.Cluster):
    def setUp(self) -> None:
        super().setUp()
        self.appended = 0

    def variables(self) -> dict[str, str]:
        return {**super().variables(), "VLOG_CERTS": self.certs}

    def append(self, **variables: str) -> None:
        self.vlog("append", str(self.appended), **variables)
        self.appended += 1

    def check_all(self) -> None:
        self.assertEqual(self.run_vlog("read")[0].split(), [str(i) for i in range(self.appended)])

    def knock(self, data: bytes) -> bytes:
        """What a node answers to whoever sends this."""
        with socket.create_connection(("127.0.0.1", self.nodes[0].rpc_port), PATIENCE) as peer:
            peer.sendall(data)
            answer = b""
            while part := peer.recv(4096):
                answer += part
            return answer

    def test_a_new_cluster_is_secure_and_tells_who_comes_without_a_certificate(self) -> None:
        self.start(3, tls=True)
        self.append()
        self.append()
        self.check_all()
        _, said = self.run_vlog("append", "x", code=1, VLOG_CERTS="")
        self.assertIn("TLS is needed here: set VLOG_CERTS", said)
        http = self.nodes[0].await_log(r'msg="serves pages" http=(\S+)').group(1)
        answer = self.knock(b"GET /status HTTP/1.1\r\nHost: localhost\r\n\r\n").decode()
        self.assertTrue(answer.startswith("HTTP/1.1 400 "), answer)
        self.assertIn("The HTTP endpoints of this node: http://127.0.0.1", answer)
        self.assertTrue(http)
        status = self.nodes[0].status()
        self.assertEqual(status["tls"]["mode"], "required")
        self.assertEqual([each["name"] for each in status["tls"]["certificates"]],
                         ["node/1", "ca"])
        shown, _ = self.run_vlog("cert", "show", "127.0.0.1:%d" % self.nodes[0].rpc_port)
        self.assertRegex(shown, r"^vlog://[0-9a-f]{16}/node/1  serial [0-9a-f]+  expires on 20")
        # Several certificates: one has to be chosen.
        self.vlog("cert", "client", "billing")
        self.assertIn("client-billing, operator-", self.run_vlog("tail", code=2)[1])
        self.assertIn("no permission", self.run_vlog("--as", "billing", "tail", code=1)[1])

    def test_certificates_of_others_are_refused_with_the_reason(self) -> None:
        self.start(1, tls=True)
        ours = self.certs
        self.certs = os.path.join(self.folder, "others")
        self.vlog("cert", "make", self.certs)
        self.assertIn("no CA in ca.crt signed it", self.run_vlog("tail", code=1)[1])
        with open(os.path.join(ours, "ca.crt")) as known:
            with open(os.path.join(self.certs, "ca.crt"), "a") as file:
                file.write(known.read())
        self.assertRegex(self.run_vlog("tail", code=1)[1], "is for cluster|no CA in ca.crt")

    def test_a_new_pair_is_used_without_a_restart(self) -> None:
        self.start(1, tls=True)
        node = self.nodes[0]
        address = "127.0.0.1:%d" % node.rpc_port
        before, _ = self.run_vlog("cert", "show", address)
        os.remove(os.path.join(self.certs, "node-1.crt"))
        os.remove(os.path.join(self.certs, "node-1.key"))
        node.process.send_signal(signal.SIGHUP)
        node.await_log("the new certificate is not used")
        self.append()
        self.vlog("cert", "make", self.certs, "--nodes", "1")
        node.process.send_signal(signal.SIGHUP)
        node.await_log('msg="uses a new certificate" name=node/1')
        after, _ = self.run_vlog("cert", "show", address)
        self.assertNotEqual(before, after)
        self.check_all()

    def test_a_running_cluster_gets_certificates_while_it_is_used(self) -> None:
        self.start(3)
        self.append(VLOG_CERTS="")
        self.vlog("cert", "make", self.certs, "--nodes", "3", "--cluster-id", self.cluster)
        self.configure("both")
        for node in self.nodes:
            self.assertEqual(node.stop(), 0)
            node.start()
            node.await_log("msg=ready ")
            self.append(VLOG_CERTS="")
        self.append()
        status, _ = self.run_vlog("status", VLOG_CERTS="")
        self.assertIn('tls.mode is "both": peers without a certificate have full access', status)
        self.assertIn("accepts connections without a certificate, from ", status)
        self.configure("required")
        for node in self.nodes:
            node.process.send_signal(signal.SIGHUP)
            node.await_log('msg="tls.mode has changed" was=both is=required')
            self.append()
        self.assertIn("TLS is needed here", self.run_vlog("tail", code=1, VLOG_CERTS="")[1])
        self.check_all()

    def test_a_node_that_began_without_certificates_follows_the_rules(self) -> None:
        (node,) = self.make(1)
        self.vlog("cert", "make", self.certs, "--nodes", "1", "--cluster-id", self.cluster)
        self.configure("off")
        node.start()
        node.await_log("msg=ready ")
        self.configure("required")
        node.process.send_signal(signal.SIGHUP)
        node.await_log("was=off is=required")
        self.vlog("access", "remove", "*", "append,trim,reconfigure", "*")
        self.vlog("access", "allow", "billing", "append,reconfigure", "orders")
        self.vlog("access", "limit", "billing", "--append", "50MB/s")
        self.assertIn('"append":50000000', self.run_vlog("access", "--format", "json")[0])
        self.vlog("cert", "client", "billing")
        self.vlog("--as", "billing", "--log", "orders", "append", "1")
        self.assertIn("vlog access allow", self.run_vlog("--as", "billing", "append", "1", code=1)[1])

    def test_a_client_with_a_certificate_is_told_by_a_plain_node(self) -> None:
        self.start(1)
        self.vlog("cert", "make", self.certs, "--cluster-id", self.cluster)
        self.assertIn("does not use TLS", self.run_vlog("tail", code=1)[1])

    def test_a_thousand_clients_with_a_bad_certificate_hold_up_nobody(self) -> None:
        self.start(3, tls=True)
        self.append()
        others = os.path.join(self.folder, "others")
        self.vlog("cert", "make", others)
        (pair,) = [name[:-4] for name in os.listdir(others) if re.match("operator-.*key", name)]
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
        context.set_alpn_protocols(["vlog/1"])
        context.load_cert_chain(os.path.join(others, pair + ".crt"),
                                os.path.join(others, pair + ".key"))

        def come(number: int) -> bytes:
            port = self.nodes[number % 3].rpc_port
            with socket.create_connection(("127.0.0.1", port), PATIENCE) as peer:
                with context.wrap_socket(peer) as secure:
                    return secure.recv(4096)

        with concurrent.futures.ThreadPoolExecutor(100) as pool:
            answers = pool.map(come, range(1000))
            for _ in range(5):
                self.append()
            for answer in answers:
                self.assertIn(b"no CA in ca.crt signed it", answer)
        self.check_all()
        chain = self.run_vlog("chain", "--format", "json")[0]
        self.assertEqual(len(json.loads(chain)["segments"]), 1, "no sequencer was replaced")

    def test_pages_beyond_this_machine_need_https(self) -> None:
        self.start(1, "--network-http", "0.0.0.0:0", "--network-http-open", "/metrics", tls=True)
        port = int(self.nodes[0].await_log(r'msg="serves pages" http=\S+:(\d+)').group(1))
        (pair,) = [name[:-4] for name in os.listdir(self.certs)
                   if re.match("operator-.*key", name)]

        def get(page: str, known: bool) -> int:
            context = ssl.create_default_context(cafile=os.path.join(self.certs, "ca.crt"))
            if known:
                context.load_cert_chain(os.path.join(self.certs, pair + ".crt"),
                                        os.path.join(self.certs, pair + ".key"))
            raw = socket.create_connection(("127.0.0.1", port), PATIENCE)
            client = http.client.HTTPConnection("node-1")
            client.sock = context.wrap_socket(raw, server_hostname="node-1")
            client.request("GET", page)
            answer = client.getresponse()
            answer.read()
            client.close()
            return answer.status

        self.assertEqual([get(page, False) for page in ("/livez", "/readyz", "/metrics", "/status")],
                         [200, 200, 200, 403])
        self.assertEqual(get("/status", True), 200)
        self.vlog("cert", "client", "operator/bob")
        self.vlog("--as", "bob", "access", "revoke", os.path.join(self.certs, pair + ".crt"))
        poll(lambda: get("/status", True) == 403, lambda: "who is revoked reads on")
        plain = http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE)
        plain.request("GET", "/livez")
        answer = plain.getresponse()
        self.assertEqual((answer.status, answer.read()), (400, b"this endpoint requires HTTPS\n"))

    def test_a_read_without_a_majority_has_no_unknown_outcome(self) -> None:
        nodes = self.start(3, tls=True)
        self.append()
        for node in nodes[1:]:
            node.process.send_signal(signal.SIGSTOP)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for said in pool.map(lambda command: self.vlog(command, code=1), ("logs", "consumers")):
                self.assertNotIn("outcome unknown", said)

    def test_rules_say_who_may_do_what(self) -> None:
        self.start(1, tls=True)
        self.append()
        self.vlog("cert", "client", "billing")
        (mine,) = [name[:-4] for name in os.listdir(self.certs) if re.match("operator-.*key", name)]

        def access(*words: str, code: int = 0) -> str:
            return self.run_vlog("--as", mine, "access", *words, code=code)[0]

        for command, needs in (("drain 1", "operate"), ("trim 0", "read,trim default"), ("append 1", "append default")):
            said = self.run_vlog("--as", "billing", *command.split(), code=1)[1]
            self.assertIn(f"grant it with: vlog access allow billing {needs}\n", said)
        access("allow", "*", "append", "*")
        self.vlog("--as", "billing", "append", "1")
        access("remove", "*", "append", "*")
        access("remove", "*", "append", "*")
        access("allow", "billing", "read", "default")
        poll(lambda: "no ACL entry grants it" in access("explain", "billing", "append", "default", code=1),
             lambda: "it may still append")
        self.assertIn("may not own", access("explain", "billing", "own", "default", code=1))
        self.assertEqual(self.run_vlog("--as", "billing", "read")[0], "0\n1\n")
        _, said = self.run_vlog("--as", "billing", "append", "2", code=1)
        self.assertIn("vlog access allow", said)
        self.assertIn("remove client/*", self.run_vlog("--as", mine, "audit")[0])
        access("revoke", os.path.join(self.certs, "client-billing.crt"))
        self.assertIn("was revoked", self.run_vlog("--as", "billing", "read", code=1)[1])

    def test_the_audit_trail_has_the_fields_and_the_result_of_a_request(self) -> None:
        (node,) = self.start(1, tls=True)
        self.append()
        self.vlog("consume", "mail", "--until-tail", "--", "true")
        self.append()
        self.vlog("trim", "2", code=None)
        node.await_log("lsn=2.*trim_point=1")
        self.vlog("trim", "2", "--force")
        node.await_log("lsn=2 force=true.*trim_point=2")
        self.vlog("retention", "--keep-for", "1h")
        node.await_log("keep_for=3600000ms")

    def test_certificates_are_made_once_and_for_names_that_can_be_one(self) -> None:
        first, said = self.run_vlog("cert", "make", self.certs, "--nodes", "2")
        self.assertEqual(len(first.splitlines()), 3)
        self.assertIn("keep that file secret, because it can issue certificates", said)
        self.assertNotIn("is new", self.run_vlog("cert", "make", self.certs)[0])
        self.assertIn("node-3.crt is new", self.run_vlog("cert", "make", self.certs, "--nodes", "3")[0])
        self.assertIn("is not a valid name", self.run_vlog("cert", "client", "a b", code=2)[1])
        self.assertIn("no certificate directory was given",
                      self.run_vlog("cert", "client", "a", code=2, VLOG_CERTS="")[1])
        self.assertIn("holds the CA of cluster",
                      self.run_vlog("cert", "make", self.certs, "--cluster-id", "0" * 15 + "1",
                                    code=1)[1])
        # The key stays where the request was made.
        far = os.path.join(self.folder, "far")
        os.mkdir(far)
        with open(os.path.join(self.certs, "ca.crt")) as known:
            with open(os.path.join(far, "ca.crt"), "w") as file:
                file.write(known.read())
        request = self.run_vlog("--certs", far, "cert", "request", "billing")[0].strip()
        self.assertEqual(request, os.path.join(far, "client-billing.csr"))
        self.vlog("cert", "sign", request)
        self.assertIn("/client/billing", self.run_vlog("cert", "show", request[:-3] + "crt")[0])
        # It stays as it is when another certificate is asked for.
        key = pathlib.Path(far, "client-billing.key")
        before = key.read_text()
        self.vlog("--certs", far, "cert", "request", "billing")
        self.assertEqual(key.read_text(), before)
        # Nobody becomes an operator by the name of a file.
        os.rename(self.run_vlog("--certs", far, "cert", "request", "operator/eve")[0].strip(), request)
        self.assertIn("requests the identity operator/eve", self.run_vlog("cert", "sign", request, code=2)[1])


if __name__ == "__main__":
    fixture.main()
