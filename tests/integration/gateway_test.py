"""The endpoints, guards and limits of 'vlog serve': gateway_test.py BUILD_DIR [TEST...]"""

import base64
import http.client
import itertools
import json
import pathlib
import signal
import socket
import ssl
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import jsonschema

import fixture
from gateway_rig import API, Gateway, validate

sys.path.append(str(fixture.ROOT / "python"))

POST = "POST /v1/logs/a/records HTTP/1.1\r\nHost: localhost\r\n"
TOKEN = "0123456789abcdef0123"


def answer_on(connection):
    response = http.client.HTTPResponse(connection)
    response.begin()
    return response.status, json.loads(response.read())


class Case(fixture.Cluster):
    def serve(self, *flags, **options):
        gateway = Gateway(self, *([] if self.nodes else ["--dir", "data"]), *flags, **options)
        self.assertIn(gateway.ask("PUT", "/a", status=None).status, (200, 201))
        return gateway


class Endpoints(Case):
    def test_the_description_is_valid_openapi(self):
        schema = pathlib.Path("/usr/share/openapi-specification/schemas/v3.0/schema.json")
        jsonschema.validate(API, json.loads(schema.read_text()))

    def use_every_endpoint(self):
        gateway = self.serve()
        ask = gateway.ask
        start = ask("PUT", "/b", status=201).body["position"]
        self.assertEqual(ask("PUT", "/b").body, {"tail": 0, "position": start})
        self.assertEqual(ask("GET", "").body, {"logs": ["a", "b"]})
        ask("GET", "/a/records?from=" + start, status=410)
        events = gateway.follow("/b/events")
        self.assertEqual(ask("POST", "/b/records?at=" + start, b"x=1&y\r\n").body["lsn"], 0)
        self.assertEqual(ask("POST", "/b/records?at=" + start, b"late", 409).body["tail"], 1)
        batch = json.dumps(validate({"records": [{"text": ""}, {"b64": "/w=="}]}, "Batch"))
        self.assertEqual(ask("POST", "/b/batch?at=7", batch, 409).body["tail"], 1)
        end = ask("POST", "/b/batch", batch).body
        self.assertEqual((end["lsn"], end["count"]), (1, 2))
        self.assertEqual(ask("GET", "/b/tail").body, {"tail": 3, "position": end["position"]})
        records = [{"lsn": 0, "text": "x=1&y\r\n"}, {"lsn": 1, "text": ""}, {"lsn": 2, "b64": "/w=="}]
        self.assertEqual(ask("GET", "/b/records?to=99").body, records)
        ids, followed = zip(*itertools.islice(events, 3))
        self.assertEqual(list(followed), records)
        part = ask("GET", "/b/records?from=1&to=2")
        self.assertEqual((part.body, part.headers["Vlog-Position"]), (records[1:2], ids[1]))
        self.assertEqual(next(gateway.follow("/b/events?from=0", Last_Event_ID=ids[1]))[1], records[2])
        newest = gateway.follow("/b/events?from=tail")
        ask("POST", "/b/records", iter([b"in ", b"chunks"]))
        self.assertEqual(next(newest)[1], {"lsn": 3, "text": "in chunks"})

        ask("DELETE", "/b", status=204)
        self.assertEqual([data["status"] for _, data in newest], [404])
        ask("POST", "/b/records", b"x", 404)
        ask("PUT", "/b", status=201)
        ask("POST", "/b/records?at=" + start, b"x", 410)
        ask("GET", "/b/events", status=410, Last_Event_ID=start)
        self.assertEqual(ask("GET", "/b/records").body, [])
        gateway.await_health(200)
        metrics = ask("GET", "/metrics").body
        self.run_program("promtool", "check", "metrics", text=metrics)
        for line in ('responses_total{operation="append",status="409"} 1', "appended_records_total 4", "healthy 1",
                     'response_seconds_count{operation="batch"} 2', "cut_reads_total 0"):
            self.assertIn(f"\nvlog_gateway_{line}\n", metrics)
        self.assertEqual(gateway.operations, {operation["operationId"] for path in API["paths"].values()
                                              for method, operation in path.items() if method != "parameters"})
        gateway.process.terminate()
        self.assertEqual(gateway.process.wait(fixture.PATIENCE), 0)

    def test_on_a_directory(self):
        self.use_every_endpoint()

    def test_on_a_cluster(self):
        self.start(3)
        self.use_every_endpoint()

    def test_it_notices_what_other_clients_do_to_a_log(self):
        self.start(1)
        gateway = self.serve()
        self.vlog("--log", "a", "append", "--lines", "-", text="one\ntwo\nthree\n")
        old = gateway.ask("GET", "/a/records").headers["Vlog-Position"]
        self.vlog("--log", "a", "trim", "2")
        printed = self.run_vlog("--log", "a", "read", "--from", "0", "--format", "json", code=None).stdout
        read = gateway.ask("GET", "/a/records?from=0").body
        self.assertEqual(read, [json.loads(line) for line in printed.splitlines()])
        self.assertEqual(read[0], {"gap": [0, 2], "why": "trimmed"})
        self.vlog("delete", "a", "--yes")
        self.vlog("--log", "a", "append", "--lines", "-", text="1\n2\n3\n4\n")
        self.assertEqual(gateway.ask("POST", "/a/records", b"5").body["lsn"], 4)
        gateway.ask("GET", "/a/records?from=" + old, status=410)
        events = gateway.follow("/a/events?from=tail")
        self.vlog("--log", "a", "seal", "--reason", "test", "--yes")
        gateway.ask("POST", "/a/records", b"6", 423)
        self.assertEqual([data["status"] for _, data in events], [423])
        self.vlog("delete", "a", "--yes")
        gateway.ask("PUT", "/a", status=201)

    def test_a_stream_ends_if_its_log_is_out_of_reach(self):
        node, = self.start(1)
        gateway = self.serve()
        events = gateway.follow("/a/events")
        node.stop()
        self.assertEqual([data["status"] for _, data in events], [503])
        gateway.await_health(503)
        gateway.ask("OPTIONS", "/healthz", status=503)
        node.start()
        gateway.await_health(200)

    def test_a_read_of_a_hidden_record_names_the_repair(self):
        self.start_with_large_pair("a")
        gateway = self.serve("--timeout", "3s")
        for _ in range(40):
            gateway.ask("POST", "/a/records", bytes(500_000))
        self.hide("a", lambda: gateway.ask("POST", "/a/records", b"hidden", 504))
        fixture.poll(lambda: "waits for the repair" in gateway.ask("GET", "/a/records?from=40", status=503).body["detail"],
                     lambda: "the error does not name the repair")
        self.nodes[1].process.send_signal(signal.SIGCONT)
        fixture.poll(lambda: gateway.ask("GET", "/a/records?from=40", status=None).status == 200, lambda: "no repair")
        self.assertEqual(gateway.ask("GET", "/a/records?from=40").body, [{"lsn": 40, "text": "hidden"}])

    def test_the_first_event_has_data_only_on_request(self):
        gateway = self.serve()
        position = gateway.ask("POST", "/a/records", b"x").body["position"]
        for query, fields in (("", ""), ("&start_event=true", f'event: start\ndata: {{"position":"{position}"}}\n')):
            response = gateway.open("GET", "/a/events?from=tail" + query)
            self.assertEqual(response.headers.get_content_charset(), "utf-8")
            expected = f"retry: 1000\n{fields}id: {position}\n\n"
            self.assertEqual(response.read(len(expected)).decode(), expected)
        gateway.ask("GET", "/a/events?start_event=yes", status=400)

    def test_a_gateway_that_is_older_than_its_cluster_gives_the_same_positions(self):
        first, second = self.make(2)
        first.start()
        first.await_log("listens")
        early = Gateway(self)
        early.ask("GET", "/healthz", status=503)
        second.start()
        early.await_health(200)
        self.assertEqual(self.serve().ask("GET", "/a/tail").body, early.ask("GET", "/a/tail").body)

    def test_a_long_record_is_escaped_the_same_wherever_its_parts_end(self):
        gateway = self.serve()
        texts = ["x" * shift + '\0é\u2028<😀\x85"' * 9000 for shift in range(14)]
        binaries = [bytes(range(256)) * 300 + b"x" * more for more in range(3)]
        for record in [text.encode() for text in texts] + binaries:
            gateway.ask("POST", "/a/records", record)
        read = gateway.ask("GET", "/a/records").body
        self.assertTrue([each.get("text") or base64.b64decode(each["b64"]) for each in read] == texts + binaries)
        self.assertNotRegex(gateway.open("GET", "/a/records").read().decode(), "[<\u2028\x85]")

    def test_appends_do_not_need_the_archive(self):
        node, = self.make(1)
        store = pathlib.Path(self.path("cold"))
        store.mkdir()
        with open(self.path("nodes.toml"), "a") as config:
            config.write(f'[stores.cold]\nurl = "{store.as_uri()}"\n')
        node.start()
        node.await_ready()
        self.vlog("--log", "a", "append", "evicted")
        self.vlog("--log", "a", "archive", "on", "cold", "--local-for", "1s", "--every", "1s")
        status = ("--log", "a", "archive", "status")
        fixture.poll(lambda: "from 1; the trim point" in self.vlog(*status), lambda: self.vlog(*status))
        store.rename(self.path("away"))
        self.restart(node)
        self.vlog("--log", "a", "append", "local")
        gateway = self.serve("--timeout", "40s")
        self.assertEqual(gateway.ask("POST", "/a/records", b"x").body["lsn"], 2)
        gateway.ask("DELETE", "/a", status=503)

    def test_a_position_does_not_apply_to_a_restored_cluster(self):
        node, = self.start(1)
        gateway = self.serve()
        self.vlog("backup", "copy")
        old = gateway.ask("POST", "/a/records", b"after the backup").body["position"]
        node.stop()
        node.directory += "-restored"
        node.init("--restore", self.path("copy"))
        node.start()
        node.await_ready()
        self.vlog("--log", "a", "append", "--lines", "-", text="another\nhistory\n")
        self.serve().ask("GET", "/a/events", status=410, Last_Event_ID=old)

    def test_payloads_inject_nothing(self):
        gateway = self.serve()
        text = "\n\nid: 9\r\revent: problem\ndata: <script>&\u2028\0"
        gateway.ask("POST", "/a/batch", json.dumps({"records": [{"text": text}, {"text": '\\":\\'}]}))
        self.assertEqual(next(gateway.follow("/a/events"))[1], {"lsn": 0, "text": text})
        for path in ("/a/records?to=1", "/<script>/tail", "/a/tail?<b>"):
            response = gateway.open("GET", path)
            self.assertEqual(response.headers["X-Content-Type-Options"], "nosniff")
            self.assertNotRegex(response.read().decode().rstrip(), "[<>&\r\n\u2028]")

    def test_an_unknown_append_is_not_repeated_and_a_refused_one_is_not_stored(self):
        node, = self.start(1)
        self.vlog("create", "b")
        gateway = self.serve("--timeout", "3s")
        gateway.ask("POST", "/a/records", b"first")
        gateway.ask("POST", "/a/records", b"second")
        node.process.send_signal(signal.SIGSTOP)
        with ThreadPoolExecutor() as pool:
            refused = pool.submit(gateway.ask, "POST", "/b/records", b"refused", 503)
            gateway.ask("POST", "/a/records", b"unknown", 504)
            refused.result()
        gateway.ask("POST", "/a/records", b"refused", 503)
        node.process.send_signal(signal.SIGCONT)
        fixture.poll(lambda: gateway.ask("POST", "/a/records", b"last", None).status == 200, lambda: "no append")
        self.assertIn([each["text"] for each in gateway.ask("GET", "/a/records?from=2").body if each["text"] != "last"],
                      ([], ["unknown"]))
        self.assertEqual(gateway.ask("GET", "/b/records").body, [])


class Guards(Case):
    def test_hosts_and_origins(self):
        gateway = self.serve("--host", "logs.example", "--host", "proxy.example:8443",
                             "--allow-origin", "https://App.example:443/")
        gateway.ask("GET", "", Host="logs.example")
        gateway.ask("GET", "", Host="proxy.example:8443")
        gateway.ask("GET", "", status=421, Host="rebound.example")
        for origin in ("https://other.example", "null", "http://app.example"):
            refused = gateway.ask("POST", "/a/records", b"x", 403, Origin=origin)
            self.assertNotIn("Access-Control-Allow-Origin", refused.headers)
        gateway.ask("GET", "/a/records", status=403, Sec_Fetch_Site="cross-site", Sec_Fetch_Dest="script")
        for method, path, status in (("OPTIONS", "/a/batch", 204), ("GET", "/b/tail", 404), ("GET", "/a/tail", 200)):
            allowed = gateway.ask(method, path, status=status, Origin="https://app.example")
            self.assertEqual(allowed.headers["Access-Control-Allow-Origin"], "https://app.example")
        self.assertEqual(allowed.body["tail"], 0)

    def test_another_address_needs_a_token_and_tls(self):
        pathlib.Path(self.path("token")).write_text(TOKEN)
        for flags in ([], ["--token-file", "token"]):
            self.assertIn("not a loopback address",
                          self.vlog("--dir", "data", "serve", "--listen", "0.0.0.0:0", *flags, code=2))

    def test_a_certificate_needs_a_token_and_limits_the_gateway(self):
        self.start(1, tls=True)
        for log in "ab":
            self.vlog("create", log, VLOG_CERTS=self.certs)
        self.vlog("access", "allow", "web", "append", "a", VLOG_CERTS=self.certs)
        self.vlog("access", "remove", "*", "append,trim,reconfigure", "*", VLOG_CERTS=self.certs)
        self.vlog("cert", "client", "web", VLOG_CERTS=self.certs)
        web = {"VLOG_CERTS": self.certs, "VLOG_AS": "web"}
        self.assertIn("--token-file", self.vlog("serve", "--listen", "127.0.0.1:0", code=2, **web))
        pathlib.Path(self.path("token")).write_text("\ufeff" + TOKEN + "\r\n")
        self.run_program("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", "key", "-out", "crt",
                         "-subj", "/CN=logs", "-addext", "subjectAltName=IP:" + fixture.HOST)
        gateway = Gateway(self, "--token-file", "token", "--tls-cert", "crt", "--tls-key", "key",
                          tls=ssl.create_default_context(cafile=self.path("crt")), **web)
        gateway.ask("GET", "/a/events?access_token=" + TOKEN, status=401)
        gateway.ask("GET", "/metrics", status=401)
        gateway.await_health(200)
        for wrong in (TOKEN, "Bearer ", "Bearer " + TOKEN[:-1], "Bearer " + TOKEN[::-1]):
            gateway.ask("POST", "/a/records", b"x", 401, Authorization=wrong)
        self.assertEqual(answer_on(gateway.send(f"{POST}Authorization: Bearer {TOKEN}\r\n\r\n"))[0], 400)
        gateway.headers["Authorization"] = "Bearer " + TOKEN
        gateway.ask("POST", "/a/records", b"y" * 500000)
        self.assertEqual(next(gateway.follow("/a/events"))[1], {"lsn": 0, "text": "y" * 500000})
        for method, path in (("POST", "/b/records"), ("GET", "/b/records"), ("DELETE", "/a"), ("PUT", "/c")):
            gateway.ask(method, path, status=403)

    def test_a_read_only_gateway_follows_the_writer_of_its_directory(self):
        writer = self.serve()
        reader = Gateway(self, "--dir", "data", "--read-only")
        events = reader.follow("/a/events")
        for method, path in (("PUT", "/b"), ("DELETE", "/a"), ("POST", "/a/records"), ("POST", "/a/batch")):
            reader.ask(method, path, status=403)
        for lsn in range(10):
            position = writer.ask("POST", "/a/records", b"new").body["position"]
            self.assertEqual(reader.ask("GET", "/a/records?from=" + position).body, [])
            self.assertEqual(next(events)[1], {"lsn": lsn, "text": "new"})
        pathlib.Path(self.path("data")).rename(self.path("old"))
        self.assertNotEqual(reader.process.wait(fixture.PATIENCE), 0)

    def test_logs_that_hold_state_are_only_read(self):
        import virtuallog as vl
        self.start(1)
        gateway = self.serve()
        gateway.ask("POST", "/a/records", b"x")
        with vl.connect(self.addresses()) as store:
            with store.lease("boss"):
                store.workflows("shop").start("order", id="1")
        self.vlog("--log", "a", "consume", "mail", "--until-tail", "--", "cat")
        logs = set(gateway.ask("GET", "").body["logs"]) - {"a"}
        self.assertEqual(len(logs), 3)
        for log in logs:
            records = gateway.ask("GET", f"/{log}/records").body
            gateway.ask("POST", f"/{log}/records", b"x", 403)
            gateway.ask("DELETE", f"/{log}", status=403)
            copy = {key: value for key, value in records[0].items() if key in ("text", "b64")}
            gateway.ask("POST", "/a/batch", json.dumps({"records": [copy]}), 403)


LARGE_RECORDS = ("--limits-record", "16MiB", "--limits-frame", "32MiB", "--storage-segment-size", "128MiB")


class Limits(Case):
    def test_bad_requests_are_refused_and_append_nothing(self):
        gateway = self.serve()
        slow = [gateway.send(POST), gateway.send(POST + "Content-Length: 9\r\n\r\nhalf")]
        half = {"text": "x" * 600000}
        for path, body, status in (
                ("records?At=0", "", 400), ("records?at=", "", 400), ("records?at=-1", "", 400),
                ("records?at=0&at=0", "", 400), ("records", "x" * (2**20 + 1), 413),
                ("records", iter([b"x" * 600000] * 2), 413), ("batch", json.dumps({"records": [half] * 2}), 413),
                ("batch", '{"records":[]}', 400), ("batch", '{"records":[{"text":"a"},{"b64":"?"}]}', 400),
                ("batch", '{"records":[{"text":"a"}],"records":[{"text":"b"}]}', 400),
                ("batch", "[" * 100000, 400), ("tail", "", 405), ("record", "", 404)):
            gateway.ask("POST", "/a/" + path, body, status)
        gateway.ask("POST", "/a/records", b"x", 400, Idempotency_Key="1")
        gateway.ask("POST", "/a/records", b"x", 415, Content_Encoding="gzip")
        gateway.ask("GET", "/a/events?from=1", status=416)
        for text, status in (("nonsense\r\n\r\n", 400), (POST + "X: " + "x" * 40000, 431),
                             (POST + "X:\r\n" * 200 + "\r\n", 431),
                             (POST + "Content-Length: 99999999999\r\n\r\n", 413),
                             (POST + "Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", 400)):
            self.assertEqual(validate(answer_on(gateway.send(text))[1], "Problem")["status"], status)
        gateway.send(POST + "Content-Length: 9\r\n\r\nhalf").close()
        self.assertEqual([answer_on(each)[0] for each in slow], [408, 408])
        self.assertEqual(gateway.ask("POST", "/a/records", b"x" * 2**20).body["lsn"], 0)

    def test_followers_that_do_not_read_hold_no_queue(self):
        self.start(1)
        gateway = self.serve()
        for _ in range(200):
            gateway.send("GET /v1/logs/a/events HTTP/1.1\r\nHost: localhost\r\n\r\n")
        events = gateway.follow("/a/events")
        for lsn in range(200):
            gateway.ask("POST", "/a/records", b"%04d" % lsn * 250000)
            self.assertEqual(next(events)[1]["lsn"], lsn)
        self.assertLess(gateway.peak_mib(), 190)
        self.assertTrue(next(gateway.follow("/a/events?from=1"))[1]["text"] == "0001" * 250000)

    def test_reads_that_exceed_the_cache_are_not_repeated_for_each_piece(self):
        node, = self.start(1, *LARGE_RECORDS)
        gateway = self.serve()
        for _ in range(12):
            gateway.ask("POST", "/a/records", b"x" * 6 * 2**20)
        with ThreadPoolExecutor(12) as pool:
            for read in pool.map(lambda lsn: gateway.ask("GET", f"/a/records?from={lsn}&to={lsn + 1}"), range(12)):
                self.assertEqual(len(read.body[0]["text"]), 6 * 2**20)
        self.assertIn(node.metric("vlog_pushed_bytes_total") // (6 * 2**20), range(1, 200))

    def test_a_short_read_fetches_about_what_it_asks_for(self):
        self.start(1)
        gateway = self.serve()
        for _ in range(200):
            gateway.ask("POST", "/a/records", b"x" * 1000)
        self.assertEqual(len(gateway.ask("GET", "/a/records?from=10&to=12").body), 2)
        cached = gateway.ask("GET", "/metrics").body.split("\nvlog_gateway_record_bytes ")[1].split()[0]
        self.assertIn(float(cached) // 1000, range(2, 10))

    def test_escaping_takes_no_memory(self):
        self.start(1, *LARGE_RECORDS)
        self.serve().ask("POST", "/a/records", bytes(2**24))
        gateway = Gateway(self)
        self.assertTrue(gateway.ask("GET", "/a/records").body == [{"lsn": 0, "text": "\0" * 2**24}])
        self.assertLess(gateway.peak_mib(), 6 * 16 + 16)

    def test_requests_may_arrive_byte_by_byte(self):
        gateway = self.serve()
        chunked = POST + "Transfer-Encoding: chunked\r\n\r\n"
        statuses = {chunked + "0\r\n\r\n": 200, chunked + "00\r\n\r\n": 200, chunked + "0;a=b\r\nX: y\r\n\r\n": 200,
                    chunked + "1\r\na\r\n2;x\r\nbc\r\n0\r\n\r\n": 200, POST + "Content-Length: 2\r\n\r\nde": 200,
                    chunked + "0\r\n": 400, chunked + "0\r\n\r": 400, chunked + "0\r\nX": 400, chunked + "z\r\n": 400,
                    chunked + "1": 408}

        def trickle(text):
            connection = gateway.send("")
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for character in text:
                connection.sendall(character.encode())
                time.sleep(0.02)
            if statuses[text] != 408:
                connection.shutdown(socket.SHUT_WR)
            return answer_on(connection)[0]
        with ThreadPoolExecutor(len(statuses)) as pool:
            self.assertEqual(list(pool.map(trickle, statuses)), list(statuses.values()))
        self.assertCountEqual([each["text"] for each in gateway.ask("GET", "/a/records").body], ["", "", "", "abc", "de"])

    def test_a_read_over_http_1_0_is_complete_or_an_error(self):
        self.vlog("--dir", "data", "--log", "a", "append", "--lines", "-", text=("x" * 10000 + "\n") * 2000)
        for how in (None, signal.SIGTERM, signal.SIGKILL):
            gateway = self.serve()
            response = http.client.HTTPResponse(gateway.send("GET /v1/logs/a/records HTTP/1.0\r\n\r\n"))
            response.begin()
            if how:
                gateway.process.send_signal(how)
                gateway.process.wait(fixture.PATIENCE)
                self.assertRaises(ConnectionResetError, response.read)
            else:
                self.assertEqual(response.read().count(b"\n"), 2000)
            gateway.kill()

    def test_followers_leave_room_for_appends(self):
        gateway = self.serve("--max-connections", "8")
        followers = [gateway.follow("/a/events") for _ in range(6)]
        gateway.ask("GET", "/a/events", status=503)
        self.assertEqual([data["status"] for _, data in gateway.follow("/a/events", Accept="text/event-stream")], [503])
        gateway.ask("POST", "/a/records", b"x")
        self.assertEqual([next(each)[1]["text"] for each in followers], ["x"] * 6)

    def test_sigterm_finishes_the_appends_in_flight(self):
        node, = self.start(1)
        gateway = self.serve("--timeout", "60s")
        events = gateway.follow("/a/events")
        appends = [gateway.send(POST + "Expect: 100-continue\r\nContent-Length: 1\r\n\r\n") for _ in range(5)]
        for each in appends:
            self.assertIn(b" 100 ", each.recv(100))
        node.process.send_signal(signal.SIGSTOP)
        for each in appends:
            each.sendall(b"x")
        gateway.process.terminate()
        self.assertEqual([data["status"] for _, data in events], [503])
        node.process.send_signal(signal.SIGCONT)
        self.assertEqual(sorted(answer_on(each)[1]["lsn"] for each in appends), list(range(5)))
        self.assertEqual(gateway.process.wait(fixture.PATIENCE), 0)


if __name__ == "__main__":
    fixture.main()
