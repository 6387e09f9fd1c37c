"""curl, Node and Chromium use two gateways during swaps and kills: gateway_faults_test.py BUILD_DIR"""

import collections
import functools
import http.server
import itertools
import json
import pathlib
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import fixture
from gateway_rig import Gateway

sys.path.append(str(fixture.ROOT / "tests/pages"))

import browser  # noqa: E402

FOLLOW = """window.seen = arguments[0].map((url) => {
  const records = [];
  new EventSource(url + "/events").onmessage = (event) => records.push(JSON.parse(event.data));
  return records;
});"""


class History:
    def __init__(self):
        self.lines, self.lock = [], threading.Lock()
        self.ids = itertools.count(1)

    def add(self, **line):
        with self.lock:
            self.lines.append(json.dumps({"t": len(self.lines), **line}))

    def invoke(self, op, **fields):
        """Returns the function that records the completion."""
        number = next(self.ids)
        self.add(type="invoke", op=op, id=number, sess=str(number), **fields)
        return functools.partial(self.add, op=op, id=number)


def curl(url, *flags):
    """The status, or 0 for a broken connection, and the JSON lines."""
    done = subprocess.run(["curl", "-s", "--noproxy", "*", "-w", "%{http_code}", url, *flags],
                          capture_output=True, text=True)
    *lines, status = done.stdout.split("\n")
    return (0, []) if done.returncode else (int(status), [json.loads(line) for line in lines])


def pairs(records):
    return [[record["lsn"], record["text"]] for record in records]


class Faults(fixture.Cluster):
    def node_js(self, mode, stdout=subprocess.PIPE):
        process = subprocess.Popen(["node", pathlib.Path(__file__).with_name("gateway_client.mjs"), mode, *self.urls],
                                   stdin=subprocess.PIPE, stdout=stdout, text=True)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def use_curl(self, own):
        """Appends through one gateway, and reads the records back through the other."""
        for turn in itertools.takewhile(lambda _: self.running, itertools.count()):
            time.sleep(0.05)
            texts = [f"curl {own} {turn} {part}" for part in range(1 + turn % 3)]
            complete = self.history.invoke("append", seq=1, arg=texts)
            status, body = curl(self.urls[own] + "/batch", "--json",
                                json.dumps({"records": [{"text": text} for text in texts]}))
            if status != 200:
                complete(type={0: "info", 504: "info", 503: "fail"}[status])
                continue
            lsn = body[0]["lsn"]
            complete(type="ok", res=lsn)
            self.acknowledged[own] += 1
            complete = self.history.invoke("read", arg=[lsn])
            status, body = curl(f"{self.urls[1 - own]}/records?from={lsn}")
            self.assertIn(status, (0, 200, 503))
            if status == 200:
                complete(type="ok", res=[*pairs(body), {"unwritten": lsn + len(body)}])

    def use_fetch(self, process):
        for turn in itertools.takewhile(lambda _: self.running, itertools.count()):
            complete = self.history.invoke("append", seq=1, arg=f"fetch {turn}")
            print(f"fetch {turn}", file=process.stdin, flush=True)
            complete(type="ok", res=int(process.stdout.readline()))
            self.acknowledged["fetch"] += 1

    def await_progress(self):
        before = self.acknowledged.copy()
        fixture.poll(lambda: len(self.acknowledged - before) == 3,
                     lambda: f"{before}, then {self.acknowledged}: {self.clients}")

    def test_the_history_of_three_clients_is_valid(self):
        self.start(3)
        page = http.server.ThreadingHTTPServer(
            (fixture.HOST, 0), functools.partial(http.server.SimpleHTTPRequestHandler, directory=self.folder))
        threading.Thread(target=page.serve_forever, daemon=True).start()
        self.addCleanup(page.server_close)
        self.addCleanup(page.shutdown)
        origin = f"http://{fixture.HOST}:{page.server_port}"
        gateways = [Gateway(self, "--allow-origin", origin) for _ in range(2)]
        gateways[0].ask("PUT", "/a", status=201)
        self.urls = [gateway.url + "/a" for gateway in gateways]
        self.history, self.acknowledged, self.running = History(), collections.Counter(), True
        reads = [self.history.invoke("read", arg=[0]) for _ in range(3)]
        chromium = browser.Browser()
        self.addCleanup(chromium.close)
        chromium.visit(origin)
        chromium.run(FOLLOW, self.urls)
        followed = pathlib.Path(self.path("followed"))
        with followed.open("w") as file:
            follower = self.node_js("follow", file)
        pool = ThreadPoolExecutor(3)
        self.addCleanup(setattr, self, "running", False)
        self.clients = [pool.submit(self.use_curl, 0), pool.submit(self.use_curl, 1),
                        pool.submit(self.use_fetch, self.node_js("append"))]

        for turn, kind in enumerate(("raft", "ledger", "paxos", "isr", "striped", "sequencer")):
            self.await_progress()
            node, gateway = self.nodes[turn % 3], gateways[turn % 2]
            swap = ("--log", "a", "reconfigure", "--to", kind, "--allow-fewer-copies")
            fixture.poll(lambda: self.attempt(*swap)[0] == 0, lambda: self.attempt(*swap))
            self.await_progress()
            gateway.kill()
            self.restart(node)
            gateway.start()
        self.await_progress()
        self.running = False
        for client in self.clients:
            client.result(fixture.PATIENCE)

        complete = self.history.invoke("append", seq=1, arg="end")
        end = gateways[0].ask("POST", "/a/records", b"end").body["lsn"]
        complete(type="ok", res=end)
        self.assertEqual(follower.wait(fixture.PATIENCE), 0)
        fixture.poll(lambda: chromium.run("return seen.every((all) => all.some((each) => each.text === 'end'))"),
                     chromium.complaints)
        views = [*chromium.run("return seen"), [json.loads(line) for line in followed.read_text().splitlines()]]
        for complete, records in zip(reads, views):
            self.assertEqual([record["lsn"] for record in records[:end + 1]], list(range(end + 1)))
            complete(type="ok", res=pairs(records))
        pathlib.Path(self.path("history")).write_text("\n".join(self.history.lines))
        print(self.vlog("check", "history"))


if __name__ == "__main__":
    fixture.main()
