"""MinIO and rclone on loopback, and the programs of others that read Delta tables. All come from conda-forge.

They are installed into the build folder once. VLOG_ARCHIVE_TOOLS names an environment that has them.
"""

import functools
import http.client
import http.server
import ipaddress
import os
import pathlib
import shutil
import socket
import subprocess
import threading
import unittest

from fixture import free_ports, poll

HOST = "127.0.0.1"
KEY, SECRET = "testkey", "testsecret"
PACKAGES = ["minio-server", "rclone", "python=3.12", "deltalake", "pyarrow", "python-duckdb"]


@functools.cache
def _install(build):
    """The folder of the programs, or why there is none."""
    prefix = pathlib.Path(os.environ.get("VLOG_ARCHIVE_TOOLS") or build / "archive-tools")
    if "VLOG_ARCHIVE_TOOLS" in os.environ or all((prefix / name).exists() for name in ("complete", "bin/rclone")):
        return prefix / "bin"
    if not shutil.which("micromamba"):
        return "micromamba is missing, so MinIO and the Delta readers cannot be installed"
    shutil.rmtree(prefix, ignore_errors=True)
    done = subprocess.run(["micromamba", "create", "--yes", "--quiet", "--prefix", prefix,
                           "--override-channels", "--channel", "conda-forge", *PACKAGES],
                          capture_output=True, text=True)
    if done.returncode != 0:
        print(done.stdout[-2000:], done.stderr[-2000:])
        return "micromamba could not install MinIO and the Delta readers"
    (prefix / "complete").touch()
    return prefix / "bin"


def programs(build):
    found = _install(pathlib.Path(build))
    if isinstance(found, str):
        raise unittest.SkipTest(found)
    return found


def clean_environment():
    kept = {name: value for name, value in os.environ.items()
            if not name.upper().startswith(("AWS", "MINIO", "PYTHON", "RCLONE"))
            and not name.lower().endswith("_proxy")}
    return {**kept, "AWS_EC2_METADATA_DISABLED": "true"}


def run_reader(build, code, *arguments):
    """The standard output of a program in the readers' Python. They can abort at exit, after their work."""
    prelude = ("import duckdb\n"
               "duckdb.sql('SET autoinstall_known_extensions = false')\n")
    done = subprocess.run([programs(build) / "python3", "-u", "-c", prelude + code + "\nprint('ended')", *arguments],
                          capture_output=True, text=True, env=clean_environment(), timeout=300)
    assert done.stdout.endswith("ended\n"), done.stdout + done.stderr
    return done.stdout.removesuffix("ended\n")


class Minio:
    """One server with the bucket "logs". With `certificates`, a folder for --certs-dir, it speaks HTTPS."""

    def __init__(self, test, build, folder, certificates=None):
        assert ipaddress.ip_address(HOST).is_loopback
        program = programs(build) / "minio"
        self.port, = free_ports(1)
        self.endpoint = f"{'https' if certificates else 'http'}://{HOST}:{self.port}"
        os.makedirs(os.path.join(folder, "data", "logs"))
        variables = {**clean_environment(), "MINIO_ROOT_USER": KEY, "MINIO_ROOT_PASSWORD": SECRET, "HOME": folder,
                     "MINIO_UPDATE": "off", "MINIO_BROWSER": "off", "MINIO_CALLHOME_ENABLE": "off"}
        log = pathlib.Path(folder, "log")
        with open(log, "w") as output:
            self.process = subprocess.Popen(
                [program, "server", os.path.join(folder, "data"), "--address", f"{HOST}:{self.port}",
                 "--certs-dir", certificates or os.path.join(folder, "no-certificates")],
                env=variables, stdout=output, stderr=output)
        test.addCleanup(self.stop)
        poll(lambda: "Docs:" in log.read_text(), log.read_text)

    def stop(self):
        self.process.kill()
        self.process.wait()


class Rclone:
    """'rclone serve s3' with the bucket "logs"."""

    def __init__(self, test, build, folder):
        assert ipaddress.ip_address(HOST).is_loopback
        self.port, = free_ports(1)
        self.endpoint = f"http://{HOST}:{self.port}"
        os.makedirs(os.path.join(folder, "data", "logs"))
        log = pathlib.Path(folder, "log")
        with open(log, "w") as output:
            process = subprocess.Popen(
                [programs(build) / "rclone", "serve", "s3", os.path.join(folder, "data"), "--config", os.devnull,
                 "--addr", f"{HOST}:{self.port}", "--auth-key", f"{KEY},{SECRET}"],
                env={**clean_environment(), "HOME": folder}, stdout=output, stderr=output)
        test.addCleanup(process.wait)
        test.addCleanup(process.kill)
        poll(lambda: "Starting s3 server" in log.read_text(), log.read_text)


class Proxy(http.server.ThreadingHTTPServer):
    """Passes a request on if `answer(method, path)` returns 0. It may also return an HTTP status, None to hang,
    or one of BREAKS."""

    BREAKS = ("lost request", "lost reply", "half a reply", "half the headers", 400, 500)
    daemon_threads = True

    def __init__(self, test, server):
        super().__init__((HOST, 0), _Relay)
        self.target, self.answer, self.over = server.port, lambda method, path: 0, threading.Event()
        self.endpoint = f"http://{HOST}:{self.server_port}"
        threading.Thread(target=self.serve_forever, daemon=True).start()
        for step in (self.server_close, self.shutdown, self.over.set):
            test.addCleanup(step)


class _Relay(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def relay(self):
        self.connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        status = answer = self.server.answer(self.command, self.path)
        code = {400: b"RequestTimeout", 403: b"AccessDenied"}.get(answer, b"SlowDown")
        if answer == "expired token":
            status, code = 400, b"ExpiredToken"
        data, span = b"<Error><Code>%s</Code></Error>" % code, None
        if answer is None:
            self.server.over.wait()
            return
        if answer in (0, "lost reply", "half a reply"):
            target = http.client.HTTPConnection(HOST, self.server.target)
            target.request(self.command, self.path, body, dict(self.headers))
            reply = target.getresponse()
            status, data, span = reply.status, reply.read(), reply.getheader("content-range")
            target.close()
        self.close_connection = isinstance(answer, str)
        if answer == "half the headers":
            self.wfile.write(b"HTTP/1.1 200 OK\r\nServer: proxy\r\n")
        if answer in ("lost request", "lost reply", "half the headers"):
            return
        self.send_response(status)
        self.send_header("content-length", str(len(data)))
        if span:
            self.send_header("content-range", span)
        self.end_headers()
        self.wfile.write(data[:len(data) // 2] if answer == "half a reply" else data)

    do_GET = do_PUT = do_DELETE = relay

    def log_message(self, *_):
        pass
