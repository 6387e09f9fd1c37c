"""The shipped configurations of nginx and HAProxy, with two gateways that are killed: gateway_proxies_test.py BUILD_DIR"""

import copy
import http.client
import ipaddress
import itertools
import os
import pathlib
import re
import shutil
import signal
import socket
import ssl
import subprocess
from concurrent.futures import ThreadPoolExecutor

import fixture
from gateway_rig import Gateway

TOKEN = "0123456789abcdef0123"
BROKEN = (http.client.HTTPException, OSError)


class Rig(fixture.Cluster):
    def setUp(self):
        super().setUp()
        self.assertTrue(ipaddress.ip_address(fixture.HOST).is_loopback)
        self.start(1)
        self.port, = fixture.free_ports(1)
        self.vlog("create", "a")

    def write(self, name, text):
        pathlib.Path(self.path(name)).write_text(text)
        return self.path(name)

    def shipped(self, name):
        """Starts two gateways, and returns that configuration for them."""
        self.run_program("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", "proxy.pem",
                         "-out", "gateway-ca.pem", "-subj", "/CN=gateway.example",
                         "-addext", "subjectAltName=DNS:gateway.example,IP:" + fixture.HOST)
        with open(self.path("proxy.pem"), "a") as both:
            both.write(pathlib.Path(self.path("gateway-ca.pem")).read_text())
        tls = ssl.create_default_context(cafile=self.path("gateway-ca.pem"))
        self.gateways = [Gateway(self, "--token-file", self.write("token", TOKEN), "--tls-cert", "gateway-ca.pem",
                                 "--tls-key", "proxy.pem", "--host", "logs.example", tls=tls) for _ in range(2)]
        text = (fixture.ROOT / "docs/examples/http" / name).read_text().replace("/etc/vlog", self.folder)
        text = re.sub(r"(listen|bind) :?443", rf"\1 {fixture.HOST}:{self.port}", text)
        for number, gateway in enumerate(self.gateways, 1):
            gateway.headers["Authorization"] = "Bearer " + TOKEN
            gateway.await_health(200)
            text = text.replace(f"192.0.2.{number}:7490", f"{fixture.HOST}:{gateway.port}")
        for line in re.findall(r"^ +(?:listen|bind|server) .*", text, re.M):
            self.assertIn(f" {fixture.HOST}:", line)
        return text

    def launch(self, name, *arguments):
        program = shutil.which(name, path=f"{fixture.ROOT}/build/unpacked/usr/sbin:{os.environ['PATH']}:/usr/sbin")
        self.assertTrue(program, f"{name} is missing; run 'tools/setup gateway'")
        process = subprocess.Popen([program, *arguments])
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        self.proxy = copy.copy(self.gateways[0])
        self.proxy.port = self.port
        self.await_proxy()

    def launch_nginx(self, text):
        folders = "".join(f"{name}_temp_path {name};" for name in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        whole = f"daemon off; master_process off; pid pid; events {{}} http {{ access_log off; {folders}\n{text} }}"
        self.launch("nginx", "-p", self.folder, "-e", "errors", "-c", self.write("nginx.conf", whole))

    def status_of(self, *request):
        try:
            with self.proxy.open(*request, Connection="close") as response:
                response.read()
                return response.status
        except BROKEN:
            return None

    def await_proxy(self):
        fixture.poll(lambda: self.status_of("GET", "/healthz") == 200, lambda: "the proxy does not serve")

    def cut_reads(self):
        self.vlog("--log", "a", "append", "--lines", "-", text=("\1" * 10000 + "\n") * 1500)
        self.assertEqual(self.proxy.open("GET", "/a/records").read().count(b"\n"), 1500)
        for how in (signal.SIGTERM, signal.SIGKILL):
            response = self.proxy.open("GET", "/a/records")
            self.assertEqual(response.status, 200)
            for gateway in self.gateways:
                gateway.process.send_signal(how)
                gateway.process.wait(fixture.PATIENCE)
                gateway.kill()
                gateway.start()
            self.assertRaises(BROKEN, response.read)
            self.await_proxy()


class Shipped:
    def test_requests_of_a_page_pass(self):
        page = {"Host": "logs.example:8443", "Origin": "https://logs.example:8443"}
        events = self.proxy.follow("/a/events", **page)
        for text in ("café", "x" * 2**20):
            self.proxy.ask("POST", "/a/records", text.encode(), **page)
            self.assertTrue(next(events)[1]["text"] == text)
        self.proxy.ask("GET", "", status=421, Host="other.example")
        self.proxy.ask("GET", "", status=401, Authorization="Bearer wrong")

    def test_a_cut_read_is_an_error(self):
        self.cut_reads()
        with self.proxy.tls.wrap_socket(socket.create_connection((fixture.HOST, self.port)),
                                        server_hostname=fixture.HOST) as old:
            old.sendall(b"GET /v1/logs/a/records?from=0 HTTP/1.0\r\n\r\n")
            self.assertIn(b" 505 ", old.recv(100))

    def test_curl_sees_a_cut_with_the_protocol_that_it_prefers(self):
        self.vlog("--log", "a", "append", "--lines", "-", text=("\1" * 10000 + "\n") * 1500)
        with subprocess.Popen(["curl", "-s", "--noproxy", "*", "--cacert", self.path("gateway-ca.pem"),
                               "--oauth2-bearer", TOKEN, f"https://{fixture.HOST}:{self.port}/v1/logs/a/records"],
                              stdout=subprocess.PIPE) as curl:
            self.assertEqual(curl.stdout.read(8), b'{"lsn":0')
            for gateway in self.gateways:
                gateway.kill()
            curl.stdout.read()
        self.assertNotEqual(curl.returncode, 0)

    def append(self, writer):
        for turn in itertools.takewhile(lambda _: self.running, itertools.count()):
            if self.status_of("POST", "/a/records", f"{writer} {turn}") == 200:
                self.acknowledged.append(f"{writer} {turn}")

    def follow(self):
        seen, resume = [], {}
        while self.following:
            try:
                for position, data in self.proxy.follow("/a/events", **resume):
                    if "text" in data:
                        seen.append(data["text"])
                        resume = {"Last_Event_ID": position}
                    if data.get("text") == "end":
                        return seen
            except (*BROKEN, AssertionError):  # The proxy may answer with an error status.
                continue

    def test_kills_lose_and_repeat_nothing(self):
        self.acknowledged, self.running, self.following = [], True, True
        self.addCleanup(vars(self).update, running=False, following=False)
        pool = ThreadPoolExecutor(4)
        follower, writers = pool.submit(self.follow), [pool.submit(self.append, number) for number in range(3)]
        for gateway, other in (self.gateways, self.gateways[::-1]) * 2:
            fixture.poll(lambda: "appended_records_total 0\n" not in gateway.ask("GET", "/metrics").body,
                         lambda: "the proxy does not use this gateway")
            other.kill()
            wanted = len(self.acknowledged) + 20
            fixture.poll(lambda: len(self.acknowledged) >= wanted, lambda: "one gateway does not suffice")
            other.start()
        self.running = False
        for writer in writers:
            writer.result(fixture.PATIENCE)
        self.vlog("--log", "a", "append", "end")
        stored = self.run_vlog("--log", "a", "read").stdout.splitlines()
        self.assertEqual(len(stored), len(set(stored)))
        self.assertLessEqual(set(self.acknowledged), set(stored))
        self.assertEqual(follower.result(fixture.PATIENCE), stored)


class Nginx(Shipped, Rig):
    def setUp(self):
        super().setUp()
        self.launch_nginx(self.shipped("nginx.conf"))


class Haproxy(Shipped, Rig):
    def setUp(self):
        super().setUp()
        self.launch("haproxy", "-q", "-db", "-n", "200", "-f", self.write("haproxy.cfg", self.shipped("haproxy.cfg")))


class DefaultNginx(Rig):
    def test_a_cut_read_is_an_error_although_nginx_speaks_http_1_0(self):
        self.gateways = [Gateway(self)]
        # Without a temporary file, nginx cannot fetch the whole response before the kill.
        self.launch_nginx(f"server {{ listen {fixture.HOST}:{self.port}; proxy_max_temp_file_size 0;"
                          f" location / {{ proxy_pass http://{fixture.HOST}:{self.gateways[0].port}; }} }}")
        self.cut_reads()

    def test_the_same_holds_for_a_gateway_with_tls(self):
        self.launch_nginx(self.shipped("nginx.conf").replace("proxy_http_version 1.1;", ""))
        self.cut_reads()


if __name__ == "__main__":
    fixture.main()
