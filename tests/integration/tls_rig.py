"""Real nodes with certificates, for tests that vary their settings and files."""

import contextlib
import http.client
import json
import os
import signal
import socket
import ssl
import subprocess
import tempfile
import time
from collections.abc import Iterator

import fixture
from fixture import PATIENCE, Node

# Loopback in its IPv6 spelling, on which a node with certificates serves HTTPS.
HTTPS = ("--network-http", "[::ffff:127.0.0.1]:0")


class Rig(fixture.Cluster):
    def variables(self) -> dict[str, str]:
        return {**super().variables(), "USER": "ann", "VLOG_CERTS": self.certs, "VLOG_AS": "ann"}

    def prepare(self, count: int, *flags: str) -> None:
        self.make(count, *flags, tls=True)

    def launch(self, *flags: str) -> None:
        for node in self.nodes:
            node.start(*flags)
        fixture.poll(lambda: self.attempt("logs")[0] == 0, self.nodes[0].log)

    def secure(self, count: int, *flags: str) -> Node:
        """Runs a cluster and returns its first node."""
        self.prepare(count, *flags)
        self.launch(*flags)
        return self.nodes[0]

    def reload(self) -> None:
        for node in self.nodes:
            node.process.send_signal(signal.SIGHUP)

    def await_output(self, text: str, *arguments: str) -> None:
        fixture.poll(lambda: text in self.attempt(*arguments)[1],
                        lambda: "no '%s' in %s" % (text, self.attempt(*arguments)[1]))

    def segment(self, log: str = "default") -> dict[str, object]:
        return dict(json.loads(self.vlog("--log", log, "chain", "--format", "json"))["segments"][-1])

    def issue(self, out: str, name: str, ends_in: int = 86400 * 100, extension: str = "",
              ca: str = "", digest: str = "sha256", serial: str = "") -> None:
        """Writes OUT.crt and OUT.key with openssl, as a company's CA would."""
        work = tempfile.mkdtemp(dir=self.folder)
        ca = ca or self.path("certs", "ca")
        for file_name, text in {
            "index": "", "serial": (serial or "7" + os.urandom(8).hex() + "f") + "\n",
            "conf": "[ca]\ndefault_ca=c\n[c]\ndatabase=index\nserial=serial\nnew_certs_dir=.\n"
                    "default_md=%s\npolicy=p\n[p]\nCN=supplied\n[e]\n"
                    "subjectAltName=URI:vlog://%s/%s\n%s\n" % (digest, self.cluster, name, extension),
        }.items():
            with open(os.path.join(work, file_name), "w") as file:
                file.write(text)

        def date(seconds: int) -> str:
            return time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + seconds))

        for command in (
            ["req", "-new", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
             "-subj", "/CN=" + name.replace("/", "-"), "-keyout", "key", "-out", "csr"],
            ["ca", "-batch", "-notext", "-config", "conf", "-extensions", "e", "-cert", ca + ".crt",
             "-keyfile", ca + ".key", "-in", "csr", "-out", "crt",
             "-startdate", date(-86400 * 365), "-enddate", date(ends_in)],
        ):
            subprocess.run(["openssl", *command], cwd=work, capture_output=True, check=True)
        os.replace(os.path.join(work, "key"), out + ".key")
        os.replace(os.path.join(work, "crt"), out + ".crt")

    def http_port(self) -> int:
        return int(self.nodes[0].await_log(r'msg="serves pages" http=\S+:(\d+)').group(1))

    @contextlib.contextmanager
    def connection(self, port: int, pair: str = "") -> Iterator[ssl.SSLSocket]:
        context = ssl.create_default_context(cafile=self.path("certs", "ca.crt"))
        if pair:
            context.load_cert_chain(self.path("certs", pair + ".crt"),
                                    self.path("certs", pair + ".key"))
        with context.wrap_socket(socket.create_connection(("127.0.0.1", port), PATIENCE),
                                 server_hostname="node-1", suppress_ragged_eofs=False) as secure:
            yield secure

    def https(self, page: str, pair: str = "") -> tuple[int, str]:
        with self.connection(self.http_port(), pair) as secure:
            client = http.client.HTTPConnection("node-1")
            client.sock = secure
            client.request("GET", page)
            answer = client.getresponse()
            return answer.status, answer.read().decode()
