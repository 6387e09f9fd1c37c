"""A headless Chromium for tests of pages, driven by the W3C WebDriver protocol of its chromedriver."""

import base64
import http.client
import json
import os
import re
import shutil
import subprocess
import tempfile
import time
from typing import Any

PATIENCE = 120  # seconds; far more than any step takes
KEYS = {"Tab": "\ue004", "Enter": "\ue007", "Right": "\ue014", "End": "\ue010", "Escape": "\ue00c", "+": "+"}


def missing() -> list[str]:
    """The programs that are not installed."""
    return [name for name in ("chromium", "chromedriver") if shutil.which(name) is None]


def flags(profile: str) -> list[str]:
    quiet = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync",
             "--disable-background-networking", "--disable-component-update"]
    # As root Chromium starts only without its sandbox.
    return quiet + [f"--user-data-dir={profile}"] + (["--no-sandbox"] if os.geteuid() == 0 else [])


class Browser:
    """One window. REQUIRES: nothing is missing()."""

    connection: http.client.HTTPConnection
    session = ""

    def __init__(self) -> None:
        self.folder = tempfile.mkdtemp(prefix="vlog-browser-")
        self.driver = subprocess.Popen(["chromedriver", "--port=0"], stdout=subprocess.PIPE,
                                       stderr=subprocess.DEVNULL, text=True)
        assert self.driver.stdout is not None
        port = None
        while port is None:
            line = self.driver.stdout.readline()
            if not line:
                raise RuntimeError("chromedriver ended before it served")
            port = re.search(r"started successfully on port (\d+)", line)
        self.connection = http.client.HTTPConnection("127.0.0.1", int(port[1]), timeout=PATIENCE)
        options = {"binary": shutil.which("chromium"), "args": flags(self.folder)}
        wanted = {"browserName": "chrome", "goog:chromeOptions": options,
                  "goog:loggingPrefs": {"browser": "ALL"}}
        answer = self.ask("POST", "", {"capabilities": {"alwaysMatch": wanted}})
        self.session = "/" + answer["sessionId"]

    def close(self) -> None:
        try:
            if self.session:
                self.ask("DELETE", "")
        finally:
            self.connection.close()
            self.driver.terminate()
            self.driver.communicate(timeout=PATIENCE)
            shutil.rmtree(self.folder, ignore_errors=True)

    def ask(self, method: str, path: str, body: dict[str, Any] | None = None) -> Any:
        text = None if body is None else json.dumps(body)
        self.connection.request(method, "/session" + self.session + path, text,
                                {"Content-Type": "application/json"})
        answer = json.loads(self.connection.getresponse().read())["value"]
        if isinstance(answer, dict) and "error" in answer:
            raise RuntimeError(f"{path}: {answer['error']}: {answer['message']}")
        return answer

    def tell(self, command: str, **parameters: Any) -> Any:
        """A command of the DevTools protocol."""
        return self.ask("POST", "/goog/cdp/execute", {"cmd": command, "params": parameters})

    def look(self, width: int = 1280, height: int = 900, dark: bool = False) -> None:
        """What the next page finds."""
        self.tell("Emulation.setDeviceMetricsOverride", width=width, height=height,
                  deviceScaleFactor=1, mobile=width < 600)
        scheme = {"name": "prefers-color-scheme", "value": "dark" if dark else "light"}
        self.tell("Emulation.setEmulatedMedia", features=[scheme])

    def visit(self, url: str) -> None:
        self.ask("POST", "/url", {"url": url})

    def open(self, path: str) -> None:
        self.visit("file://" + path)

    def run(self, script: str, *arguments: Any) -> Any:
        """What the body of a function returns in the page."""
        return self.ask("POST", "/execute/sync", {"script": script, "args": list(arguments)})

    def press(self, *keys: str) -> None:
        actions = [{"type": kind, "value": KEYS[key]} for key in keys for kind in ("keyDown", "keyUp")]
        self.ask("POST", "/actions", {"actions": [{"type": "key", "id": "keys", "actions": actions}]})

    def double_click(self, selector: str, pause_ms: int) -> None:
        """Two clicks of the mouse at the place where the element is now."""
        x, y = self.run("""const node = document.querySelector(arguments[0]); node.scrollIntoView({block: 'center'});
                           const box = node.getBoundingClientRect(); return [box.x + box.width / 2, box.y + box.height / 2]""", selector)
        for count in (1, 2):
            for kind in ("mousePressed", "mouseReleased"):
                self.tell("Input.dispatchMouseEvent", type=kind, x=x, y=y, button="left", clickCount=count)
            time.sleep(pause_ms / 1000)

    def complaints(self) -> list[str]:
        """Errors and warnings since the last call."""
        return [entry["message"] for entry in self.ask("POST", "/se/log", {"type": "browser"})]

    def picture(self, path: str) -> None:
        """The whole page as a PNG file."""
        shot = self.tell("Page.captureScreenshot", captureBeyondViewport=True)
        with open(path, "wb") as file:
            file.write(base64.b64decode(shot["data"]))
