"""Nodes with the settings of the compose file and the StatefulSet, and the programs as PID 1.

usage: container_test.py BUILD_DIR [TEST...]
release_test.py runs the same nodes from the image's file system.
"""

import functools
import json
import os
import re
import shutil
import signal
import subprocess
from pathlib import Path

import fixture
from fixture import HOST, PATIENCE, ROOT, free_ports, poll

RECIPES = ROOT / "packaging/container"
CLUSTER_ID = "00c0ffee00c0ffee"
AS_PID_ONE = ["unshare", *(["--map-root-user"] if os.geteuid() else []), "--pid", "--fork", "--kill-child"]


@functools.cache
def recipe(name):
    """Debian installs PyYAML for its own Python only."""
    convert = "import json, sys, yaml; print(json.dumps(list(yaml.safe_load_all(open(sys.argv[1])))))"
    return json.loads(subprocess.check_output(["/usr/bin/python3", "-c", convert, RECIPES / name]))


def compose_settings(number):
    return {**recipe("compose.yaml")[0]["services"][f"node{number}"]["environment"], "VLOG_CLUSTER_ID": CLUSTER_ID}


def pod_settings(number):
    fields = {"metadata.name": f"vlog-{number - 1}", "metadata.namespace": "test"}
    settings = {}
    for each in recipe("statefulset.yaml")[1]["spec"]["template"]["spec"]["containers"][0]["env"]:
        value = each.get("value") or fields[each["valueFrom"]["fieldRef"]["fieldPath"]]
        settings[each["name"]] = re.sub(r"\$\((\w+)\)", lambda name: settings[name[1]], value)
    return settings


def children(pid):
    found = []
    for process in Path("/proc").glob("[0-9]*"):
        try:
            if int((process / "stat").read_bytes().rpartition(b")")[2].split()[1]) == pid:
                found.append(int(process.name))
        except OSError:
            pass
    return found


class Container(fixture.Node):
    """Its command and settings are the same at every start."""

    def __init__(self, folder, number, port):
        super().__init__(folder, number, port)
        self.settings = {}
        self.empty_volume()

    def empty_volume(self):
        shutil.rmtree(self.directory, ignore_errors=True)
        os.makedirs(os.path.join(self.directory, "lost+found"))

    def command(self):
        words = json.loads(re.findall(r"^CMD (.*)", (RECIPES / "Containerfile").read_text(), re.M)[0])
        mounts = {"VLOG_NODE_DATA_DIR": self.directory}
        if "VLOG_TLS_DIR" in self.settings:
            mounts["VLOG_TLS_DIR"] = os.path.join(self.folder, "certs")
        return [fixture.program(words[0]), *words[1:]], {**self.settings, **mounts}

    def start(self):
        self.begin = 0
        words, variables = self.command()
        with open(self.log_name, "wb") as log:
            self.process = subprocess.Popen(words, env=variables, stdout=log, stderr=log)


class Nodes(fixture.Cluster):
    node_type = Container

    def compose(self, settings_of):
        """The host names become loopback ports, on which the nodes listen instead of on all addresses."""
        self.nodes = [self.node_type(self.folder, number, port) for number, port in enumerate(free_ports(3), 1)]
        for node in self.nodes:
            text = json.dumps(settings_of(node.number))
            for number, address in re.findall(r"(\d)=([^,]+)", json.loads(text)["VLOG_PEERS"]):
                text = text.replace(address, self.addresses(int(number)))
            self.assertNotIn(":7400", text)
            node.settings = {**json.loads(text), "VLOG_NETWORK_LISTEN": self.addresses(node.number),
                             "VLOG_NETWORK_HTTP": HOST + ":0"}
        return self.nodes

    def up(self, *nodes):
        for node in nodes:
            node.start()
        for node in nodes:
            node.await_ready()

    def test_the_pods_of_the_stateful_set_start_and_restart_with_one_command(self):
        self.vlog("cert", "make", self.certs, "--nodes", "3")
        nodes = self.compose(pod_settings)
        for record in ("first", "second"):
            self.up(*nodes)
            self.vlog("append", record, VLOG_CERTS=self.certs)
            self.assertEqual(self.run_vlog("read", VLOG_CERTS=self.certs).stdout.split()[0], "first")
            for node in nodes:
                self.assertEqual("formatted" in node.log(), record == "first")
                self.assertIn(f"msg=ready node={node.number} ", node.log())
                fixture.poll(lambda: node.get("/readyz/strict")[0] == 200, lambda: node.get("/readyz/strict"))
            self.assertEqual([node.stop() for node in nodes], [0, 0, 0])

    def test_an_emptied_volume_is_not_the_old_replica(self):
        one, two, three = self.compose(compose_settings)
        self.up(one, two, three)
        self.vlog("append", "on three nodes")
        three.stop()
        self.vlog("append", "on two nodes")
        one.stop(signal.SIGKILL)
        two.stop(signal.SIGKILL)
        one.empty_volume()
        self.up(one, three)
        # These two would be a majority that has never seen the second record.
        one.await_log("has a new disk")
        self.assertIn("ok, but this node has a new disk", one.get("/readyz")[1])
        self.assertEqual(one.get("/readyz/strict")[0], 503)
        self.assertIn("node 1: has a new disk", self.attempt("status")[1])
        self.assertIn("quorum is 2", self.vlog("tail", code=1))
        with subprocess.Popen([fixture.VLOG, "append", "over the second record"], env=self.variables(), text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as writer:
            said = writer.stdout.readline()
            writer.kill()
        self.assertIn("has not answered", said)
        self.up(two)
        self.vlog("replace-disk", "1")
        self.vlog("rehome")
        two.stop()
        self.assertEqual(self.run_vlog("read").stdout, "on three nodes\non two nodes\n")

    def test_a_volume_with_other_contents_is_left_alone(self):
        node = self.compose(compose_settings)[0]
        node.start()
        node.await_log(f"cannot reach a peer.*peer=2 address={self.addresses(2)} .*refused")
        node.stop()
        identity, settings = Path(node.directory, "identity"), node.settings

        def refused(text, **changed):
            def contents():
                return {file: file.read_bytes() for file in Path(node.directory).rglob("*") if file.is_file()}
            before, node.settings = contents(), {**settings, **changed}
            node.start()
            self.assertEqual(node.wait(), 1, node.log())
            self.assertIn(text, node.log())
            self.assertTrue(contents() == before)

        refused("check cluster.id", VLOG_CLUSTER_ID="1" * 16)
        refused("check node.id", VLOG_NODE_ID="4", VLOG_PEERS="4=" + self.addresses(1))
        identity.write_bytes(b"")
        refused("unsafe to use")
        identity.unlink()
        refused("no identity")


class Settings(fixture.Cluster):
    PEERS = f"1={HOST}:1, 2={HOST}:2,\n3={HOST}:3\n"

    def effective(self, *flags, **variables):
        return self.run_program(fixture.VLOGD, "--check-config", *flags, VLOG_PEERS=self.PEERS, **variables).stdout

    def test_the_peers_supply_the_address_or_the_id(self):
        self.assertRegex(self.effective(VLOG_NODE_ID="2", VLOG_NETWORK_LISTEN="0.0.0.0:7400", VLOG_TLS_MODE="off"),
                         f'advertise = "{HOST}:2" +# derived')
        self.assertRegex(self.effective(VLOG_NETWORK_ADVERTISE=HOST + ":3"), r"\[node]\nid = 3 +# derived")

    def test_the_flag_replaces_the_variable_and_the_variable_the_file(self):
        Path(self.path("node.toml")).write_text(f'[node]\nid = 9\n[[peers]]\nid = 7\naddress = "{HOST}:7"\n')
        for flags, peers in (([], ["1", "2", "3"]), (["--peers", f"5={HOST}:5"], ["5"])):
            self.assertEqual(re.findall(r"peers]]\nid = (\d)", self.effective("--config", "node.toml", *flags)), peers)

    def test_mistakes_format_nothing(self):
        good = {"VLOG_PEERS": self.PEERS, "VLOG_NETWORK_ADVERTISE": HOST + ":1", "VLOG_CLUSTER_ID": CLUSTER_ID,
                "VLOG_NODE_DATA_DIR": self.path("data"), "VLOG_NETWORK_LISTEN": HOST + ":0", "VLOG_NETWORK_HTTP": ""}
        for name, value, text in (("CLUSTER_ID", "", "VLOG_CLUSTER_ID"), ("PEERS", "", "is empty"),
                                  ("PEERS", f"0={HOST}:1", "node ID from 1"), ("PEERS", f"1={HOST}", "of node 1"),
                                  ("PEERS", f"1={HOST}:1,1={HOST}:2", "twice"), ("PEERS", f"1={HOST}:1", "no peer to ask"),
                                  ("PEERS", f"1={HOST}:1,2={HOST}:1", "the address of this node"),
                                  ("NETWORK_ADVERTISE", HOST + ":4", "no peer has")):
            said = self.run_program(fixture.VLOGD, "--init-if-empty", code=2, **{**good, "VLOG_" + name: value})
            self.assertIn(text, said.stderr)
        self.assertFalse(os.path.exists(self.path("data")))

    def test_the_recipes_name_this_version(self):
        for file in RECIPES.glob("*.yaml"):
            self.assertIn("virtuallog:" + self.vlog("--version").strip(), file.read_text())


class PidOne(fixture.Cluster):
    def launch(self, *words):
        """Returns the process, and the PID that its namespace's first process has outside."""
        if subprocess.run([*AS_PID_ONE, "true"], capture_output=True).returncode != 0:
            self.skipTest("PID namespaces are not available (environment)")
        process = subprocess.Popen([*AS_PID_ONE, *words], cwd=self.folder, env=fixture.environment(),
                                   stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process, poll(lambda: children(process.pid), lambda: "it did not start")[0]

    def test_a_consumer_reaps_the_orphans_of_its_handlers(self):
        log = ("--dir", self.path("log"))
        self.vlog(*log, "append", "--lines", "-", text="hang\nleave\n" * 3, VLOG_CLUSTER="")
        handler = 'echo >>tries; if grep -q hang; then sleep 600; true; else (setsid true &); fi'
        process, first = self.launch(fixture.VLOG, *log, "consume", "c", "--tries", "1", "--timeout", "1s", "--",
                                     "sh", "-c", handler)
        tries = Path(self.path("tries"))
        poll(lambda: tries.exists() and tries.stat().st_size >= 5, lambda: "too few handlers ran")
        poll(lambda: len(children(first)) == 1, lambda: f"PID 1 has the children {children(first)}")
        os.kill(first, signal.SIGTERM)
        self.assertEqual(process.wait(PATIENCE), 0)

    def test_sigterm_ends_the_simulator(self):
        process, first = self.launch(fixture.program("vlog-sim"), "--seeds", "100000", "--jobs", "2")
        poll(lambda: children(first), lambda: "it did not start")
        os.kill(first, signal.SIGTERM)
        self.assertEqual(process.wait(PATIENCE), 128 + signal.SIGTERM)


if __name__ == "__main__":
    fixture.main()
