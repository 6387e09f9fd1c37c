"""A 'vlog serve' process whose responses are all checked against the OpenAPI file."""

import http.client
import json
import re
import socket
import subprocess
from typing import Any, NamedTuple

import jsonschema
import yaml

import fixture

API = yaml.safe_load((fixture.ROOT / "docs/reference/openapi.yaml").read_text())


def validate(value, schema):
    if isinstance(schema, str):
        schema = {"$ref": "#/components/schemas/" + schema}
    jsonschema.Draft4Validator({**schema, "components": API["components"]}).validate(value)
    return value


def full(path):
    return path if path in ("/healthz", "/metrics") else "/v1/logs" + path


class Answer(NamedTuple):
    status: int
    body: Any
    headers: Any


class Gateway:
    def __init__(self, test, *arguments, tls=None, **variables):
        self.test, self.tls = test, tls
        self.port, = fixture.free_ports(1)
        self.url = f"{'https' if tls else 'http'}://{fixture.HOST}:{self.port}/v1/logs"
        self.command = [fixture.VLOG, "serve", "--listen", f"{fixture.HOST}:{self.port}", *arguments]
        self.variables = {**(test.variables() if test.nodes else fixture.environment()), **variables}
        self.operations = set()
        self.headers = {}
        test.addCleanup(self.kill)
        self.start()

    def start(self):
        self.process = subprocess.Popen(self.command, stdout=subprocess.PIPE, text=True, env=self.variables,
                                        cwd=self.test.folder)
        self.test.assertEqual(self.process.stdout.readline().strip(), self.url)

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.process.stdout.close()

    def peak_mib(self):
        with open(f"/proc/{self.process.pid}/status") as status:
            return int(re.search(r"VmHWM:\s*(\d+)", status.read())[1]) / 1024

    def open(self, method, path, body=None, **headers):
        """The response, with its body unread."""
        address = {"host": fixture.HOST, "port": self.port, "timeout": 2 * fixture.PATIENCE}
        connection = (http.client.HTTPSConnection(**address, context=self.tls) if self.tls
                      else http.client.HTTPConnection(**address))
        self.test.addCleanup(connection.close)
        connection.request(method, full(path), body,
                           {**self.headers, **{name.replace("_", "-"): text for name, text in headers.items()}})
        return connection.getresponse()

    def described(self, method, path, response):
        """The schema of the response's body."""
        template = re.sub("(?<=^/v1/logs/)[^/]+", "{name}", full(path).split("?")[0])
        operation = API["paths"].get(template, {}).get(method.lower())
        if operation is None:
            return "Problem"
        self.operations.add(operation["operationId"])
        listed = response.status < 400 or response.status in (409, 504)
        found = operation["responses"][str(response.status) if listed else "default"]
        if "$ref" in found:
            found = API["components"]["responses"][found["$ref"].split("/")[-1]]
        for name, header in found.get("headers", {}).items():
            validate(response.headers[name], header["schema"])
        return None if response.status == 204 else found["content"][response.headers.get_content_type()]["schema"]

    def ask(self, method, path, body=None, status=200, **headers):
        """Expects `status`, or any for None."""
        response = self.open(method, path, body, Connection="close", **headers)
        text = response.read().decode()
        self.test.assertEqual(response.status, status or response.status, (method, path, text[:500]))
        schema = self.described(method, path, response)
        if response.headers["Content-Type"] == "application/x-ndjson":
            value = [validate(json.loads(line), "Item") for line in text.split("\n")[:-1]]
        elif response.status != 204 and response.headers.get_content_type() == "text/plain":
            value = validate(text, schema)
        else:
            value = None if response.status == 204 else validate(json.loads(text), schema)
        return Answer(response.status, value, response.headers)

    def await_health(self, status):
        fixture.poll(lambda: self.ask("GET", "/healthz", status=None).status == status, lambda: f"no status {status}")

    def follow(self, path, **headers):
        """Yields the ID and the data of each event, from the moment of this call."""
        response = self.open("GET", path, **headers)
        self.test.assertEqual(response.status, 200)
        self.described("GET", path, response)

        def events():
            fields = {}
            for line in response:
                name, _, value = line.decode().rstrip("\n").partition(": ")
                fields[name] = value
                if line == b"\n" and "data" in fields:
                    schema = "Problem" if fields.pop("event", "") else "Item"
                    yield fields.get("id"), validate(json.loads(fields.pop("data")), schema)
        return events()

    def send(self, text):
        """A socket on which these bytes were sent."""
        connection = socket.create_connection((fixture.HOST, self.port), 2 * fixture.PATIENCE)
        self.test.addCleanup(connection.close)
        connection.sendall(text.encode())
        return connection
