#!/usr/bin/env python3
"""Nodes inside applications: members_test.py BUILD_DIR [TEST...]"""

import json
import os
import re
import shutil
import signal
import urllib.request

import embedding_rig
import fixture
from embedding_rig import ALL_SWAPS, vl
from fixture import PATIENCE, Node, free_ports, poll

# Proposes unique commands until the file "stop" exists, and prints the state when "end" does.
MEMBER = """
    import hashlib

    class Chain(vl.Machine):
        def __init__(self):
            self.digest, self.count = b"", 0
        def apply(self, entry):
            self.digest = hashlib.md5(self.digest + entry.command).hexdigest().encode()
            self.count += 1
            return b"%d" % self.count
        def save(self):
            return b"%d %s" % (self.count, self.digest)
        def restore(self, saved):
            count, self.digest = saved.split(b" ")
            self.count = int(count)

    number, peers, flags = int(sys.argv[1]), sys.argv[2], dict.fromkeys(sys.argv[3:], True)
    with vl.member(number, peers, f"data{number}", certificates="certs", **flags,
                   settings={"storage.segment_size": "8MiB"}) as store:
        replica = store.replica("chain", Chain())
        print("serving")
        while not os.path.exists("stop"):
            try:
                os.write(1, b"count=%s\\n" % replica.propose(os.urandom(8)))
            except vl.OutcomeUnknown:
                pass
            time.sleep(0.005)
        print("stopped")
        while not os.path.exists("end"):
            time.sleep(0.02)
        print("state", replica.read(Chain.save).decode(), "end")
        store.wait()
"""


class Members(embedding_rig.Rig):
    def setUp(self):
        super().setUp()
        # Only the addresses are used.
        self.nodes = [Node(self.folder, i + 1, port) for i, port in enumerate(free_ports(3))]
        self.peers = ",".join("%d=127.0.0.1:%d" % (node.number, node.rpc_port) for node in self.nodes)

    def example(self, number, *flags):
        return self.spawn(fixture.BUILD / "bin/example-member", number, self.peers, *flags)

    def refusal(self, number, *flags):
        program = self.example(number, *flags)
        self.assertEqual(program.wait(), 1)
        return program.said()

    def test_three_members_keep_one_state_under_kills_swaps_and_a_lost_disk(self):
        self.vlog("cert", "make", self.certs, "--nodes", "3")
        members = [self.python(MEMBER, number, self.peers, "init") for number in (1, 2, 3)]
        for member in members:
            member.await_text("count=")
        log = self.connect().log("chain")
        for step, kind in enumerate(ALL_SWAPS):
            self.swap(log, kind)
            victim = step % 3
            members[victim].stop()
            flags = []
            if step == 4:
                shutil.rmtree(self.path("data%d" % (victim + 1)))
                flags = ["replace_disk"]
            members[victim] = self.python(MEMBER, victim + 1, self.peers, *flags)
            members[victim].await_text("count=")
        for name, answer in (("stop", "stopped"), ("end", " end")):
            open(self.path(name), "w").close()
            for member in members:
                member.await_text(answer)
        states = {re.search(r"state (\d+) (\w+)", member.said()).groups() for member in members}
        self.assertEqual(len(states), 1, states)
        counts = [int(count) for each in self.programs for count in re.findall(r"count=(\d+)\n", each.said())]
        self.assertEqual(len(counts), len(set(counts)))
        self.assertLessEqual(max(counts), int(states.pop()[0]))
        poll(lambda: self.attempt("status", "--check")[0] == 0, lambda: self.attempt("status", "--check"))
        for member in members:
            self.assertEqual(member.stop(signal.SIGINT), -signal.SIGINT)

    def test_an_empty_directory_is_never_formatted_silently(self):
        self.assertRegex(self.refusal(1), "is empty.*init.*replace_disk")
        self.assertFalse(os.path.exists(self.path("data1")))
        copies = [self.example(1, "--init"), self.example(2, "--init")]
        copies[0].await_text("waiting for the first start of node 3")
        copies.append(self.example(3, "--init"))
        for copy in copies:
            copy.await_text("start number")
        self.assertEqual(sorted(re.search(r"number (\d)", copy.said())[1] for copy in copies), list("123"))
        copies[2].stop()
        self.assertIn("formatted already", self.refusal(3, "--init"))
        shutil.rmtree(self.path("data3"))
        self.assertIn("a different disk for node 3", self.refusal(3, "--init"))
        self.assertFalse(os.path.exists(self.path("data3")))

        # With the others down it cannot know, and fails once they are back.
        for copy in copies[:2]:
            copy.stop()
        wiped = self.example(3, "--init")
        wiped.await_text("waiting for")
        copies = [self.example(1), self.example(2)]
        self.assertEqual(wiped.wait(), 1)
        self.assertIn("a different disk for node 3", wiped.said())
        self.assertIn("a different disk for node 3", self.refusal(3))
        for copy in copies:
            copy.await_text("start number")
        self.example(3, "--replace-disk").await_text("start number 6")

        # Its vote and its replicas count again.
        copies[0].stop()
        shutil.rmtree(self.path("data1"))
        self.example(1, "--replace-disk").await_text("start number 7")

    def test_a_member_and_daemons_form_one_cluster_with_tls_and_http(self):
        self.prepare(3)
        shutil.rmtree(self.nodes[2].directory)
        for node in self.nodes[:2]:
            node.start()
        peers = ",".join("%d=127.0.0.1:%d" % (node.number, node.rpc_port) for node in self.nodes)
        http = "127.0.0.1:%d" % free_ports(1)[0]
        with vl.member(3, peers, self.path("data3"), init=True, certificates=self.certs, http=http) as store:
            store.log("a").append(b"from the member")
            self.assertEqual(self.vlog("--log", "a", "read"), "from the member\n")
            with urllib.request.urlopen("http://%s/status" % http, timeout=PATIENCE) as page:
                self.assertEqual(json.load(page)["tls"]["mode"], "required")
            with self.assertRaises(vl.PermissionDenied):
                vl.connect("127.0.0.1:%d" % self.nodes[2].rpc_port, certificates="")

    def test_the_first_start_grants_the_client_its_permissions_once(self):
        self.prepare(1)
        node, = self.nodes
        shutil.rmtree(node.directory)
        for name in "shop", "guest":
            self.vlog("cert", "client", name)

        def member(**options):
            return vl.member(1, "1=127.0.0.1:%d" % node.rpc_port, self.path("data"), certificates=self.certs,
                             client_name="shop", **options)

        with member(init=True) as store:
            store.log("a").append(b"granted")
            self.assertIn("vlog access allow guest", self.vlog("--as", "guest", "--log", "a", "read", code=1))
            self.vlog("access", "remove", "shop", "append,trim,reconfigure", "*")
        with member() as store, self.assertRaises(vl.PermissionDenied):
            store.log("a").append(b"removed")

    def test_wrong_options_create_nothing(self):
        good = {"id": 1, "peers": self.peers, "directory": self.path("data"), "init": True}
        for wrong, text in (({"id": 4}, "not among them"), ({"peers": "127.0.0.1:1"}, "a node ID"),
                            ({"peers": "1=127.0.0.1:1,1=127.0.0.1:2"}, "twice"),
                            ({"replace_disk": True}, "set one"), ({"directory": ""}, "not be empty"),
                            ({"settings": {"limit.record": 1}}, "no setting 'limit.record'"),
                            ({"settings": {"limits.record": "big"}}, "limits.record"),
                            ({"peers": "1=192.0.2.1:7400", "certificates": ""}, "not a loopback address"),
                            ({"certificates": self.folder}, "vlog cert make"),
                            ({"init": False, "replace_disk": True, "timeout": 0.5},
                             "waiting for another node")):
            with self.subTest(wrong), self.assertRaisesRegex(vl.NotDone, text):
                vl.member(**{**good, **wrong})
        self.assertFalse(os.path.exists(self.path("data")))

    def test_the_python_example_counts_in_three_copies(self):
        example = embedding_rig.ROOT / "docs/examples/python/counter.py"
        copies = [self.spawn("python3", example, number, self.peers, "--init") for number in (1, 2, 3)]
        for copy in copies:
            copy.await_text("start number")


if __name__ == "__main__":
    fixture.main()
