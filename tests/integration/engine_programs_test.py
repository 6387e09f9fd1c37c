"""The programs on real etcd and ZooKeeper: engine_programs_test.py BUILD_DIR [TEST...]"""

import http.client
import json
import pathlib
import shutil
import signal
import socket
import subprocess
import threading
import time

import embedding_rig
import fixture
import engine_servers
from embedding_rig import vl
from fixture import PATIENCE, free_ports, poll, program


class Counter(threading.Thread):
    """INCR and GET without a pause, on one connection. Any other reply than the count is an error."""

    def __init__(self, port, key):
        super().__init__(daemon=True)
        self.connection = socket.create_connection(("127.0.0.1", port), 2 * PATIENCE)
        self.key, self.count, self.error, self.stopping = key, 0, None, False
        self.start()

    def run(self):
        try:
            with self.connection, self.connection.makefile("rb") as replies:
                while not self.stopping:
                    self.connection.sendall(b"INCR %s\r\nGET %s\r\n" % (self.key, self.key))
                    text = b"%d" % (self.count + 1)
                    for expected in (b":" + text, b"$%d" % len(text), text):
                        reply = replies.readline().strip()
                        assert reply == expected, (reply, expected)
                    self.count += 1
        except (AssertionError, OSError) as error:
            self.error = error


class Rig(embedding_rig.Rig):
    def variables(self):
        variables = {**super().variables(), "VLOG_ENGINE": getattr(self, "url", "")}
        del variables["VLOG_CLUSTER"]
        if not self.nodes:
            del variables["VLOG_CERTS"]
        return variables

    def serve(self, count=3, flags=()):
        self.servers = self.Servers(self, self.path("engine"), count, flags).start()
        self.servers.leader()
        self.url = self.servers.url()

    def config(self, **settings):
        path = pathlib.Path(self.path("engine%d.toml" % len(list(pathlib.Path(self.folder).glob("*.toml")))))
        path.write_text("".join('%s = "%s"\n' % pair for pair in settings.items()))
        return str(path)

    def store(self, **options):
        store = vl.connect(self.url, timeout=2 * PATIENCE, **options)
        self.addCleanup(store.close)
        return store

    def gateway(self, *place):
        """Starts one, and returns a function that gives the status and the body for a path below the log 'a'."""
        port, = free_ports(1)
        token = "0123456789abcdef"
        pathlib.Path(self.path("token")).write_text(token)
        self.spawn(program("vlog"), *place, "serve", "--listen", f"{fixture.HOST}:{port}",
                   "--token-file", self.path("token")).await_text("/v1/logs")

        def get(path):
            connection = http.client.HTTPConnection(fixture.HOST, port, timeout=PATIENCE)
            self.addCleanup(connection.close)
            connection.request("GET", path if path[0] == "/" else "/v1/logs/a/" + path,
                               headers={"Authorization": "Bearer " + token})
            response = connection.getresponse()
            return response.status, json.loads(response.read() or "null")
        poll(lambda: get("/healthz")[0] == 200, lambda: get("/healthz"))
        return get

    def insist(self, *arguments):
        said = []
        poll(lambda: said.append(self.attempt(*arguments)) or said[-1][0] == 0, lambda: said[-1])

    def interrupt(self, *arguments):
        """Kills the command and a node, later each time, until the command has ended by itself."""
        for turn in range(100):
            command = self.spawn(program("vlog"), *arguments)
            time.sleep(0.02 * turn)
            if command.stop() == 0:
                return
            self.restart(self.nodes[turn % 3])
        self.fail(command.said())


class Cases:
    def test_vlog_kv_moves_to_nodes_and_outlives_the_engine(self):
        self.serve()
        self.vlog("engine", "init")
        self.prepare(3)
        ports = free_ports(2)
        servers = [self.spawn(program("vlog-kv"), "--port", port) for port in ports]
        for server in servers:
            server.await_text("ready on")
        counters = [Counter(port, b"count%d" % port) for port in ports]
        self.vlog("--log", "orders", "append", "first")
        consumer = self.spawn(program("vlog"), "--log", "orders", "consume", "mail", "--", "cat")
        consumer.await_text("first")

        def advance():
            for counter in counters:
                wanted = counter.count + 20
                poll(lambda: counter.error or counter.count >= wanted, lambda: [each.said() for each in servers])
                self.assertIsNone(counter.error)

        advance()
        self.launch("--engine-url", self.url)
        self.insist("engine", "attach", "127.0.0.1:%d" % self.nodes[0].rpc_port)
        name = self.servers.name
        self.assertRegex(self.vlog("--log", "kv", "reconfigure", "--to", "zk", code=2),
                         "available types: .*sequencer")
        for kind in ("raft", name, "paxos", name, "sequencer"):
            self.insist("--log", "kv", "reconfigure", "--to", kind)
            advance()
        self.insist("status", "--check")  # a replica that was behind at a swap is repaired first
        self.assertIn("the chains are stored in an engine", self.vlog("status"))
        self.assertIn("segments on the engine: kv, orders\n", self.vlog("engine", "detach", code=1))
        self.vlog("--log", "orders", "reconfigure", "--to", "raft")
        self.vlog("--log", "orders", "trim", "1")

        def snapshot_and_detach():
            subprocess.run(["redis-cli", "-h", "127.0.0.1", "-p", str(ports[0]), "bgsave"], capture_output=True)
            return self.attempt("engine", "detach")[0] == 0

        poll(snapshot_and_detach, lambda: self.attempt("engine", "detach"))
        self.servers.kill()
        advance()
        nodes = ("--cluster", self.addresses())
        for node in self.nodes:
            self.restart(node)
            advance()
        self.vlog(*nodes, "--log", "orders", "append", "second")
        consumer.await_text("second")
        self.assertEqual(consumer.said().count("first"), 1)
        self.insist(*nodes, "status", "--check")
        for counter in counters:
            counter.stopping = True
            counter.join()
            self.assertIsNone(counter.error)
        self.assertEqual([each.stop(signal.SIGTERM) for each in (*servers, consumer)], [0, 0, 0])

    def test_mistakes_limits_and_outages(self):
        self.serve()
        self.assertIn("not initialized", self.vlog("append", "x", code=1))
        self.vlog("engine", "init")
        self.assertIn("initialized already", self.vlog("engine", "init", code=1))
        self.assertIn("not initialized", self.vlog("--engine", self.url + "2", "append", "x", code=1))
        self.assertIn("no nodes are attached", self.vlog("drain", "1", code=1))
        self.assertIn("is not a setting", self.vlog("--engine-config", self.config(usr="a"), "logs", code=2))

        log = self.store(engine_config=self.config(max_segment_bytes="2MiB")).log("default")
        large = bytes(range(256)) * 3500
        self.assertEqual([log.append(large), log.append(large)], [0, 1])
        with self.assertRaisesRegex(vl.Error, "trim the log"):
            log.append(large)
        self.vlog("trim", "1")
        self.assertEqual(log.append(large), 2)
        self.assertEqual([record.data for record in log.read()], [large, large])
        self.vlog("backup", self.path("backup"))
        self.assertEqual(self.vlog("--dir", self.path("backup"), "tail"), "3\n")
        self.vlog("--log", "orders", "append", "first")
        self.vlog("--log", "orders", "consume", "mail", "--until-tail", "--", "cat")
        self.assertRegex(self.vlog("backup", self.path("second")), "^log orders.consumer.mail:")

        # It is paused while its segment is dropped, and until its session of 6 s has expired.
        sleeper = self.python("""
            store = vl.connect(os.environ["VLOG_ENGINE"])
            log = store.log("default")
            print("at", log.append(b"before"))
            os.kill(os.getpid(), signal.SIGSTOP)
            import time
            time.sleep(2)  # a request on a session that is just expiring has an unknown outcome
            while True:
                try:
                    store.logs()
                    break
                except vl.NotDone:
                    time.sleep(0.1)
            print("at", log.append(b"after"))""")
        sleeper.await_text("at 3")
        self.servers.kill(self.servers.leader())
        self.vlog("reconfigure")  # during the election
        self.vlog("trim", "4")
        leader = self.servers.start().leader()
        self.servers.kill(*(number for number in range(3) if number != leader))
        self.assertRegex(self.vlog("append", "x", code=1), "quorum|no leader")
        self.assertFalse(json.loads(self.vlog("engine", "status", "--format", "json", code=1).split("\n")[0])["ok"])
        self.servers.start().leader()
        time.sleep(8 if self.servers.name == "zookeeper" else 0)
        sleeper.process.send_signal(signal.SIGCONT)
        sleeper.await_text("at 4")
        self.assertEqual(self.vlog("read"), "after\n")

    def test_a_running_client_notices_a_restore(self):
        self.serve(1)
        self.vlog("engine", "init")
        log = self.store().log("default")
        log.append(b"saved")
        data, copy = self.servers.folder / "0", self.path("copy")
        self.servers.kill()
        shutil.copytree(data, copy)
        self.servers.start().leader()
        log.append(b"lost")
        self.servers.kill()
        shutil.rmtree(data)
        shutil.copytree(copy, data)
        self.servers.start().leader()
        with self.assertRaisesRegex(vl.Error, "has lost writes"):
            log.append(b"never stored")
        self.assertEqual(self.vlog("read"), "saved\n")

    def test_the_bench_swaps_between_the_engine_and_the_sequencer(self):
        name = self.Servers.name
        self.vlog("bench", "--engine", name, "--time", "3s", "--rate", "200", "--json", self.path("run.json"),
                  "--report", self.path("run.html"))
        run = json.loads(pathlib.Path(self.path("run.json")).read_text())
        self.assertEqual([segment["kind"] for segment in run["segments"]], [name, "sequencer", name])


class Etcd(Cases, Rig):
    Servers = engine_servers.Etcd

    def compact(self):
        status = json.loads(self.servers.ctl("endpoint", "status", "-w", "json"))[self.servers.leader()]
        self.servers.ctl("compact", "--physical", str(status["Status"]["header"]["revision"]))

    def test_attach_and_detach_go_on_after_kills(self):
        self.serve()
        self.vlog("engine", "init")
        self.prepare(3)
        with open(self.path("nodes.toml"), "a") as file:
            file.write('[engine]\nurl = "%s"\n' % self.url)
        self.launch()
        store = self.store(certificates=self.certs, client_name="ann")
        logs = [store.log("log%d" % number) for number in range(20)]
        self.interrupt("engine", "attach", self.addresses())
        for log in logs:
            self.swap(log, "raft")
            log.append(log.name.encode())
        self.interrupt("engine", "detach")
        self.vlog("engine", "detach")
        self.servers.kill()
        for log in logs:
            self.swap(log, "sequencer")
            self.assertEqual([record.data for record in log.read()], [log.name.encode()])

    def test_the_positions_of_a_gateway_name_the_store(self):
        self.serve(1)
        self.prepare(1)
        other = ("--engine", self.url + "-other")
        for place in ((), other):
            self.vlog(*place, "engine", "init")
            self.vlog(*place, "--log", "a", "append", "first")
        get = self.gateway()
        position = get("tail")[1]["position"]
        released = "c1d04330-" + position.split("-", 1)[1]  # as 0.1.6 wrote it
        self.assertEqual(self.gateway(*other)("records?from=" + position)[0], 410)
        self.launch("--engine-url", self.url)
        self.insist("engine", "attach", self.addresses())
        self.insist("--log", "a", "reconfigure", "--to", "raft")
        self.vlog("--log", "a", "trim", "1")
        self.vlog("--log", "a", "append", "second")
        self.insist("engine", "detach")
        on_nodes = self.gateway("--cluster", self.addresses())
        poll(lambda: get("tail") == on_nodes("tail"), lambda: "new positions do not name the cluster")
        status, problem = on_nodes("records?from=" + position)
        self.assertEqual(status, 410)
        self.assertIn("use the LSN 1 ", problem["detail"])
        restarted = self.gateway()
        self.assertEqual([restarted("records?from=" + start)[0] for start in (position, released)], [410, 200])
        for route, start in ((get, position), (get, released), (on_nodes, "1")):
            self.assertEqual(route("records?from=" + start), (200, {"lsn": 1, "text": "second"}))

    def test_budget_quota_and_compaction(self):
        self.serve(3, ["--quota-backend-bytes", str(6 << 20)])
        self.vlog("engine", "init")
        self.vlog("append", "first")
        follower = self.spawn(program("vlog"), "--log", "default", "read", "--follow")
        follower.await_text("first")
        log = self.store().log("large")
        stored = 0
        with self.assertRaisesRegex(vl.Error, "exceeded its quota"):
            while stored < 100:
                stored = log.append(b"x" * 400_000) + 1
        self.assertIn("etcdctl alarm disarm", self.vlog("append", "refused", code=1))
        self.assertIn("etcdctl alarm disarm", self.vlog("engine", "status", code=1))
        self.assertEqual(self.vlog("read"), "first\n")

        self.servers.kill()
        self.servers.flags.clear()
        self.servers.start().leader()
        self.servers.ctl("alarm", "disarm")
        budget = ("--engine-config", self.config(max_db_bytes="2MiB"))
        self.assertIn("max_db_bytes", self.vlog(*budget, "append", "refused", code=1))
        self.vlog(*budget, "--log", "large", "reconfigure")
        self.assertIn(int(self.vlog(*budget, "--log", "large", "trim", "1000").split()[-1]), (stored, stored + 1))
        self.compact()
        self.insist(*budget, "append", "second")
        follower.await_text("first\nsecond\n")

    def test_a_refused_request_fails_with_the_text_of_etcd(self):
        self.serve(1, ["--max-request-bytes", "100000"])
        self.vlog("engine", "init")
        self.assertIn("request is too large", self.vlog("append", "--lines", "-", text="x" * 200_000, code=1))
        self.vlog("append", "small")
        self.assertEqual(self.vlog("read"), "small\n")

    def test_tls_and_login(self):
        def certify(name, *signer):
            subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                            "-nodes", "-subj", "/CN=" + name, "-addext", "subjectAltName=IP:127.0.0.1",
                            "-keyout", name + ".key", "-out", name + ".crt", *signer],
                           cwd=self.folder, check=True, capture_output=True)
        certify("ca")
        certify("other")
        for name in ("server", "client"):
            certify(name, "-CA", "ca.crt", "-CAkey", "ca.key")
        self.servers = self.Servers(self, self.path("engine"), 3, ["--bcrypt-cost", "4"])
        self.servers.secure(self.path("ca.crt"), self.path("server")).start().leader()
        self.url = self.servers.url()
        for command in ("user add root:r00t", "user grant-role root root", "user add app:s3cret", "role add logs",
                        "role grant-permission logs --prefix readwrite /vlog/", "user grant-role app logs",
                        "user add guest:guest", "role add look", "role grant-permission look --prefix read /vlog/",
                        "user grant-role guest look", "auth enable"):
            self.servers.ctl(*command.split())
        tls = {"ca": "ca.crt", "certificate": "client.crt", "key": "client.key"}
        good = self.config(**tls, user="app", password="s3cret")
        self.vlog("--engine-config", good, "engine", "init")
        log = self.store(engine_config=good).log("default")
        log.append(b"first")
        for settings, complaint in (({**tls, "ca": "other.crt"}, "certificate verify failed"),
                                    ({"ca": "ca.crt"}, "certificate and key"), (tls, "user and password"),
                                    ({**tls, "user": "app", "password": "wrong"}, "user and password"),
                                    ({**tls, "user": "guest", "password": "guest"}, "permission denied")):
            self.assertIn(complaint, self.vlog("--engine-config", self.config(**settings), "append", "x", code=1))
        self.assertIn("etcds://", self.vlog("--engine", self.url.replace("etcds", "etcd"), "logs", code=1))
        self.servers.kill()  # which ends the tokens
        self.servers.start().leader()
        self.assertEqual(log.append(b"second"), 1)
        # Many calls at once meet the new token, also where there was none before.
        store = self.store(engine_config=good)
        logs = [store.log("log%d" % number) for number in range(8)]
        for words in (("--user", "root:r00t", "auth", "disable"), ("auth", "enable")):
            self.servers.ctl(*words)
            for call in [each.append_async(b"x") for each in logs] + [each.tail_async() for each in logs]:
                call.result()
        wrong_key = self.config(**{**tls, "key": "other.key"})
        self.assertIn("private key", self.vlog("--engine-config", wrong_key, "logs", code=2))
        # A running client reads its renewed certificate when etcd no longer accepts the old one.
        self.servers.kill()
        certify("ca")
        for name in ("server", "client"):
            certify(name, "-CA", "ca.crt", "-CAkey", "ca.key")
        self.servers.secure(self.path("ca.crt"), self.path("server")).start().leader()
        self.assertEqual(log.append(b"third"), 2)


class ZooKeeper(Cases, Rig):
    Servers = engine_servers.ZooKeeper

    def test_a_hard_quota_fails_the_append(self):
        self.serve(1, ["-Dzookeeper.enforceQuota=true"])
        self.vlog("engine", "init")
        self.vlog("append", "first")
        self.servers.ctl("setquota", "-B", "100000", "/vlog")
        self.assertIn("Quota has exceeded", self.vlog("append", "--lines", "-", text="x" * 200_000, code=1))
        self.assertEqual(self.vlog("read"), "first\n")

    def test_login(self):
        self.serve()
        good = ("--engine-config", self.config(user="app", password="s3cret"))
        self.vlog(*good, "engine", "init")
        self.vlog(*good, "append", "first")
        self.assertIn("user and password", self.vlog("read", code=1))
        wrong = self.config(user="app", password="wrong")
        self.assertIn("user and password", self.vlog("--engine-config", wrong, "append", "x", code=1))
        self.assertEqual(self.vlog(*good, "read"), "first\n")
        self.assertIn("no TLS", self.vlog("--engine", self.url.replace("zk:", "zks:"), "logs", code=2))


if __name__ == "__main__":
    fixture.main()
