#!/usr/bin/env python3
"""Real vlogd processes on loopback: tests/integration/vlogd_test.py BUILD_DIR [TEST...]"""

import json
import os
import re
import shutil
import signal
import socket
import subprocess
import time

import fixture
from fixture import PATIENCE, Node, environment, free_ports, poll, run


class Cluster(fixture.Cluster):
    def test_three_nodes_begin_a_cluster_serve_their_pages_and_stop(self):
        nodes = self.start(3)
        lists = set()
        for node in nodes:
            self.assertEqual(node.get("/healthz"), (200, "ok\n"))
            status = node.status()
            self.assertEqual(status["cluster"]["id"], self.cluster)
            self.assertEqual((status["node"]["id"], status["node"]["boot"]), (node.number, 1))
            self.assertEqual(status["state"], "serving")
            self.assertEqual(status["node"]["listen"], "127.0.0.1:%d" % node.rpc_port)
            self.assertEqual([p["id"] for p in status["peers"]],
                             [n.number for n in nodes if n is not node])
            lists.add(json.dumps(status["metastore"]["first_acceptors"]))
            self.assertEqual(node.metric("vlog_metastore_votes"), 1)
            self.assertGreater(node.metric("vlog_journal_groups_total"), 0)
            self.assertGreater(node.metric("process_resident_memory_bytes"), 1 << 20)
        # A web page that has given its own name this machine's address.
        self.assertEqual(nodes[0].get("/status", Host="strangers.example")[0], 421)
        self.assertEqual(len(lists), 1)
        self.assertEqual(len(json.loads(lists.pop())), 3)
        self.assertEqual(nodes[0].stop(signal.SIGTERM), 0)
        self.assertEqual(nodes[1].stop(signal.SIGINT), 0)
        self.assertIn("msg=stopped journal=OK", nodes[0].log())
        # Alone, a node of an old cluster still serves what it may.
        self.assertEqual(nodes[2].get("/healthz")[0], 200)

    def test_a_killed_node_comes_back_with_a_higher_boot_number(self):
        nodes = self.start(3)
        self.assertEqual(nodes[1].stop(signal.SIGKILL), -signal.SIGKILL)
        nodes[1].start()
        nodes[1].await_ready()
        self.assertEqual(nodes[1].status()["node"]["boot"], 2)
        self.assertEqual(nodes[1].status()["metastore"], nodes[0].status()["metastore"])

    def test_a_node_goes_on_when_its_log_file_is_rotated_or_its_terminal_closes(self):
        node, = self.start(1)
        node.process.send_signal(signal.SIGHUP)
        self.assertEqual(node.get("/healthz")[0], 200)
        self.assertEqual(node.stop(), 0)

    def test_a_node_that_moved_says_that_the_others_do_not_find_it(self):
        moved = self.start(3)[1]
        self.assertEqual(moved.stop(), 0)
        old = "127.0.0.1:%d" % moved.rpc_port
        moved.rpc_port, = free_ports(1)
        new = "127.0.0.1:%d" % moved.rpc_port
        config = os.path.join(self.folder, "nodes.toml")
        with open(config) as file:
            text = file.read().replace(old, new)
        with open(config, "w") as file:
            file.write(text)
        moved.start()
        moved.await_log("other nodes cannot reach this node")
        words = re.compile(r"^ok, but nodes 1, 3 do not reach it \(%s: .*\): it is at %s now" %
                           (re.escape(old), re.escape(new)))
        poll(lambda: words.search(moved.get("/healthz")[1]), lambda: moved.get("/healthz")[1])
        self.assertEqual(moved.metric("vlog_node_unreached"), 1)

    def test_a_new_cluster_waits_for_all_its_nodes_and_stops_while_it_waits(self):
        first, second = self.make(2)
        first.start()
        code, body = first.get("/healthz")
        self.assertEqual((code, body),
                         (503, "joining: waiting for the first start of node 2\n"))
        self.assertEqual(first.stop(), 0)

    def test_a_node_of_another_cluster_is_refused_in_the_handshake(self):
        first, second = self.make(2)
        shutil.rmtree(second.directory)
        self.assertNotEqual(second.init(), self.cluster)
        first.start()
        second.start()
        poll(lambda: first.metric("vlog_rpc_refused_handshakes_total") > 0,
             lambda: "nobody was refused:\n" + first.log() + second.log())
        self.assertEqual(second.get("/healthz")[0], 503)

    def test_nodes_that_each_began_a_cluster_of_their_own_say_so_and_what_to_do(self):
        nodes = self.make(3)
        for node in nodes[1:]:
            shutil.rmtree(node.directory)
            node.init()
        for node in nodes:
            node.start()
        for node, others in zip(nodes, ("2, 3", "1, 3", "1, 2")):
            node.await_log("level=error .*has not joined .* and nodes %s are not" % others)
            self.assertIn("run 'vlogd --init --cluster-id ID'", node.log())
            self.assertIn("and nodes %s are not" % others, node.get("/healthz")[1])
        # As it says.
        for node in nodes[1:]:
            self.assertEqual(node.stop(), 0)
            shutil.rmtree(node.directory)
            node.init("--cluster-id", self.cluster)
            node.start()
        for node in nodes:
            node.await_ready()


class Strangers(fixture.Cluster):
    def test_malformed_input_closes_its_connection_only_and_is_counted(self):
        nodes = self.start(2)
        before = nodes[0].metric("vlog_rpc_connections")
        resident = nodes[0].metric("process_resident_memory_bytes")
        # Noise, another protocol, and a hello that announces 4 GiB.
        huge = b"RVL1" + b"\x01\0\0\0" + b"\0" * 8 + b"\xff" * 8 + b"\0" * 8
        inputs = [b"\xde\xad\xbe\xef" * 64, b"GET / HTTP/1.1\r\nHost: a\r\n\r\n" * 2, huge]
        for count, data in enumerate(inputs, 1):
            with socket.create_connection(("127.0.0.1", nodes[0].rpc_port), PATIENCE) as stranger:
                stranger.sendall(data)
                while stranger.recv(4096):
                    pass  # it is told why, and closed
            self.assertEqual(nodes[0].metric("vlog_rpc_malformed_total"), count)
        poll(lambda: nodes[0].metric("vlog_rpc_connections") == before,
             lambda: "the other connections were %d" % before)
        self.assertLess(nodes[0].metric("process_resident_memory_bytes") - resident, 64 << 20)
        self.assertEqual(nodes[0].get("/healthz")[0], 200)

    def test_a_node_without_descriptors_recovers(self):
        (node,) = self.make(1)
        node.start(files=40)
        node.await_ready()
        crowd = []
        try:
            for _ in range(60):
                crowd.append(socket.create_connection(("127.0.0.1", node.rpc_port), PATIENCE))
            folder = "/proc/%d/fd" % node.process.pid
            for _ in range(3):  # the second look finds it trying to accept another one
                poll(lambda: len(os.listdir(folder)) >= 40, lambda: "it has descriptors left")
                time.sleep(0.02)
        finally:
            for one in crowd:
                one.close()
        self.assertEqual(node.get("/healthz")[0], 200)
        self.assertGreater(node.metric("vlog_rpc_accept_failures_total"), 0)
        self.assertEqual(node.stop(), 0)


class Directories(fixture.Cluster):
    def test_a_second_process_on_a_directory_is_refused_and_told_by_whom(self):
        (node,) = self.start(1)
        code, _, err = run(*node.flags())
        self.assertEqual(code, 1)
        self.assertIn("is locked by process %d" % node.process.pid, err)
        code, _, err = run(*node.flags(), "--init")
        self.assertEqual(code, 1)
        self.assertIn("is formatted already", err)
        self.assertEqual(node.get("/healthz")[0], 200)
        self.assertEqual(node.status()["node"]["boot"], 1)

    def test_a_port_in_use_is_named(self):
        first, second = self.make(2)
        first.start()
        first.await_log("msg=listens ")
        second.rpc_port = first.rpc_port
        os.remove(os.path.join(self.folder, "nodes.toml"))
        open(os.path.join(self.folder, "nodes.toml"), "w").close()
        second.start()
        self.assertEqual(second.wait(), 1)
        self.assertIn("network.listen = 127.0.0.1:%d" % first.rpc_port, second.log())

    def test_empty_wiped_and_foreign_directories_are_refused_with_advice(self):
        (node,) = self.make(1)
        # Another node, another cluster.
        code, _, err = run(*node.flags(), "--config", "/dev/null", "--node-id", "7")
        self.assertEqual((code, "node.id is 7" in err), (1, True), err)
        code, _, err = run(*node.flags(), "--cluster-id", "00000000deadbeef")
        self.assertEqual((code, "cluster.id is 00000000deadbeef" in err), (1, True), err)
        # Never formatted, and no such folder.
        shutil.rmtree(node.directory)
        for _ in range(2):
            code, _, err = run(*node.flags())
            self.assertEqual((code, "vlogd --init" in err), (1, True), err)
            os.makedirs(node.directory, exist_ok=True)
        # Somebody else's.
        with open(os.path.join(node.directory, "letter.txt"), "w") as file:
            file.write("dear")
        for more in ([], ["--init"]):
            code, _, err = run(*node.flags(), *more)
            self.assertEqual((code, "letter.txt" in err), (1, True), err)
        self.assertEqual(os.listdir(node.directory), ["letter.txt"])

    def test_a_journal_that_is_gone_or_another_nodes_ends_the_node(self):
        nodes = self.start(2)
        for node in nodes:
            self.assertEqual(node.stop(), 0)
        first, second = nodes
        shutil.rmtree(os.path.join(first.directory, "journal"))
        first.start()
        self.assertEqual(first.wait(), 1)
        self.assertIn("journal is missing", first.log())
        shutil.copytree(os.path.join(second.directory, "journal"),
                        os.path.join(first.directory, "journal"))
        first.start()
        self.assertEqual(first.wait(), 1)
        self.assertIn("files of two directories were mixed", first.log())


    def test_an_old_copy_of_a_directory_is_refused_by_those_who_know_better(self):
        first, second = self.start(2)
        self.assertEqual(second.stop(), 0)
        copy = second.directory + ".copy"
        shutil.copytree(second.directory, copy)
        second.start()
        second.await_ready()
        poll(lambda: first.status()["peers"][0]["boot"] == 2, lambda: "it was not seen")
        self.assertEqual(second.stop(), 0)
        self.assertEqual(first.stop(), 0)
        first.start()  # it remembers
        shutil.rmtree(second.directory)
        os.rename(copy, second.directory)
        second.start()
        self.assertEqual(second.wait(), 1)
        self.assertIn("the node has failed", second.log())
        self.assertIn("an old copy", second.log())
        self.assertIn("'vlog replace-disk 2'", second.log())
        self.assertGreater(first.metric("vlog_rpc_refused_handshakes_total"), 0)
        # As a service manager does it; and where nobody is left who knows better.
        for who_knows in (first, None):
            if who_knows is None:
                first.stop()
            second.start()
            self.assertEqual(second.wait(), 1)
            self.assertIn("refused as stale in an earlier run", second.log())

    def test_a_copy_beside_the_original_ends_and_the_original_goes_on(self):
        first, second, third = self.start(3)
        third.process.send_signal(signal.SIGSTOP)
        copy = Node(self.folder, 3, free_ports(1)[0])
        copy.directory, copy.log_name = third.directory + ".copy", third.log_name + ".copy"
        shutil.copytree(third.directory, copy.directory)
        third.process.send_signal(signal.SIGCONT)
        self.nodes.append(copy)
        copy.start("--network-advertise", "127.0.0.1:%d" % third.rpc_port)
        self.assertEqual(copy.wait(), 1)
        self.assertIn("another process runs on this disk or on a copy of it", copy.log())
        self.assertEqual(third.get("/healthz")[0], 200)
        self.assertEqual(third.stop(signal.SIGKILL), -signal.SIGKILL)
        third.start()
        third.await_ready()


class Configuration(fixture.Cluster):
    def write(self, text):
        name = os.path.join(self.folder, "node.toml")
        with open(name, "w") as file:
            file.write(text)
        return name

    def test_check_config_tells_each_value_and_its_origin_and_changes_nothing(self):
        name = self.write('[node]\nid = 1\ndata_dir = "nowhere"\nname = "file"\n'
                          '[network]\nlisten = "127.0.0.1:1"\n[logging]\nlevel = "debug"\n')
        code, out, err = run("--config", name, "--check-config", "--node-name", "flag",
                             VLOG_NODE_NAME="environment", VLOG_LOGGING_LEVEL="error")
        self.assertEqual(code, 0, err)
        for line in ('id = 1 +# .*node.toml:2:', 'name = "flag" +# --node-name',
                     'level = "error" +# VLOG_LOGGING_LEVEL', 'listen = "127.0.0.1:1" +# .*:6:',
                     'segment_size = "64MiB" +# default'):
            self.assertRegex(out, line)
        self.assertEqual(os.listdir(self.folder), ["node.toml"])

    def test_an_empty_value_turns_a_setting_off(self):
        for flag in (["--network-http", ""], ["--network-http="]):
            code, out, err = run("--node-id", "1", "--check-config", *flag)
            self.assertEqual(code, 0, err)
            self.assertRegex(out, 'http = "" +# --network-http')

    def test_mistakes_end_with_2_and_a_place(self):
        name = self.write('[node]\nid = 1\n[network]\n  lisen = "127.0.0.1:1"\n')
        for more in ([], ["--check-config"], ["--init"]):
            code, _, err = run("--config", name, *more)
            self.assertEqual(code, 2)
            self.assertIn("node.toml:4:3", err)
            self.assertIn("listen", err)
        for flags in (["--node-id", "0"], ["--nose-id", "1"], ["--node-id"], ["extra"], [],
                      ["--node-id", "1", "--init", "--check-config"],
                      ["--config", os.path.join(self.folder, "none.toml")]):
            code, out, err = run(*flags)
            self.assertEqual((code, out), (2, ""), flags)
            self.assertIn("vlogd", err)
        self.assertIn("VLOG_NODE_ID", run(VLOG_NODE_ID="x")[2])

    def test_help_teaches_a_set_up_that_works(self):
        code, out, _ = run("--help")
        self.assertEqual(code, 0)
        self.assertIn("--network-listen", out)
        lines = out[out.index("  vlog cert make"):out.index("Exit codes:")].splitlines()
        ports = free_ports(6)
        script = "vlogd() { %s \"$@\"; }\nvlog() { %s \"$@\"; }\n" % (
            fixture.VLOGD, os.path.join(os.path.dirname(fixture.VLOGD), "vlog"))
        script += "\n".join(line for line in lines if line.startswith("  "))
        script = script.replace("#", "\n#").replace("curl", "wait # curl")
        for i in range(3):
            script = script.replace("127.0.0.1:740%d", "127.0.0.1:%d").replace(
                "1 1 2 2 3 3", "1 %d 2 %d 3 %d" % tuple(ports[:3]))
        script = script.replace("127.0.0.1:740$n", "127.0.0.1:$(echo %d %d %d | cut -d' ' -f$n)" %
                                tuple(ports[:3]))
        script = script.replace("127.0.0.1:748$n", "127.0.0.1:0")
        shell = subprocess.Popen(["bash", "-c", script], cwd=self.folder, text=True,
                                 stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                                 start_new_session=True, env=environment())
        try:
            seen = []
            while sum("msg=ready" in line for line in seen) < 3:
                line = shell.stderr.readline()
                self.assertTrue(line, "".join(seen))
                seen.append(line)
        finally:
            os.killpg(shell.pid, signal.SIGKILL)
            shell.wait()
            shell.stderr.close()


if __name__ == "__main__":
    fixture.main()
