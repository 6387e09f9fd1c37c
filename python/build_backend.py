"""Builds the wheel for pip (PEP 517), with the stripped library and programs. It needs no package index.

It compiles them with tools/build, unless $VLOG_BUILD names a build directory that already has them.
Such a wheel uses this system's libraries; tools/release makes one that brings its own.
"""

import base64
import hashlib
import io
import os
import re
import subprocess
import sysconfig
import tarfile
import tempfile
import zipfile
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
VERSION = re.findall(r"project\(VirtualLog VERSION ([\d.]+)", (ROOT / "CMakeLists.txt").read_text())[0]
NAME = f"virtuallog-{VERSION}"
METADATA = f"""\
Metadata-Version: 2.1
Name: virtuallog
Version: {VERSION}
Summary: A replicated, totally ordered log with consumers and state machines
License: Apache-2.0
Requires-Python: >=3.10
Classifier: Typing :: Typed
""".encode()
BINARIES = ("lib/libvlog.so.0", "lib/vlog-drivers.so", "bin/vlog", "bin/vlogd")
# The programs stay inside the package, because pip decides how far its scripts are from the libraries.
LAUNCHER = """\
#!python
import importlib.util, os, signal, sys
# 'pip install --target' puts the package beside the folder of the scripts.
target = os.path.dirname(os.path.dirname(os.path.realpath(__file__)))
if os.path.exists(os.path.join(target, "virtuallog", {0!r})):
    sys.path.insert(0, target)
for ignored_by_python in (signal.SIGPIPE, signal.SIGXFSZ):
    signal.signal(ignored_by_python, signal.SIG_DFL)
os.execv(os.path.join(os.path.dirname(importlib.util.find_spec("virtuallog").origin), {0!r}), sys.argv)
"""
SOURCES = [*sorted(ROOT.glob("python/virtuallog/*.py")), ROOT / "python/virtuallog/py.typed"]


def stripped_binaries() -> dict[str, bytes]:
    build = os.environ.get("VLOG_BUILD")
    if not build and subprocess.run(["bash", ROOT / "tools/build", "vlog_c", "vlog", "vlogd"]).returncode != 0:
        raise SystemExit("virtuallog: the build failed; tools/setup in a checkout installs the packages that it needs")
    files = {}
    with tempfile.TemporaryDirectory() as folder:
        for name in BINARIES:
            built, stripped = Path(build or ROOT / "build", name), Path(folder, "stripped")
            if not built.exists():
                raise SystemExit(f"virtuallog: {built} is missing; run 'tools/build vlog_c vlog vlogd', and give "
                                 "VLOG_BUILD as an absolute path")
            subprocess.run(["strip", "--strip-unneeded", "-o", stripped, built], check=True)
            files[name] = stripped.read_bytes()
    return files


def write_wheel(wheel_directory: str, bundle: dict[str, bytes], platform: str) -> str:
    """`bundle` has the files below bin/, lib/ and licenses/."""
    info, tag = f"{NAME}.dist-info", "py3-none-" + platform
    files = {f"virtuallog/{source.name}": source.read_bytes() for source in SOURCES}
    for name, data in bundle.items():
        folder = info if name.startswith("licenses/") else "virtuallog"
        files[f"{folder}/{name.replace('lib/libvlog.', 'libvlog.')}"] = data
        if name.startswith("bin/"):
            files[f"{NAME}.data/scripts/{Path(name).name}"] = LAUNCHER.format(name).encode()
    files |= {f"{info}/METADATA": METADATA, f"{info}/LICENSE": (ROOT / "LICENSE").read_bytes(),
              f"{info}/WHEEL": f"Wheel-Version: 1.0\nGenerator: virtuallog\nRoot-Is-Purelib: false\nTag: {tag}\n".encode()}
    record = ""
    for name, data in files.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(data).digest()).rstrip(b"=").decode()
        record += f"{name},sha256={digest},{len(data)}\n"
    files[f"{info}/RECORD"] = f"{record}{info}/RECORD,,\n".encode()
    path = Path(wheel_directory, f"{NAME}-{tag}.whl")
    with zipfile.ZipFile(path, "w") as wheel:
        for name, data in files.items():
            entry = zipfile.ZipInfo(name)
            entry.external_attr = (0o100755 if data.startswith((b"\x7fELF", b"#!")) else 0o100644) << 16
            wheel.writestr(entry, data, zipfile.ZIP_DEFLATED)
    return path.name


def build_wheel(wheel_directory: str, config_settings: object = None,
                metadata_directory: object = None) -> str:
    return write_wheel(wheel_directory, stripped_binaries(), re.sub(r"\W", "_", sysconfig.get_platform()))


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    path = Path(sdist_directory, f"{NAME}.tar.gz")
    tracked = subprocess.run(["git", "-C", ROOT, "ls-files", "-z"], stdout=subprocess.PIPE, text=True, check=True)
    with tarfile.open(path, "w:gz") as archive:
        for name in tracked.stdout.split("\0")[:-1]:
            archive.add(ROOT / name, f"{NAME}/{name}")
        metadata = tarfile.TarInfo(f"{NAME}/PKG-INFO")
        metadata.size = len(METADATA)
        archive.addfile(metadata, io.BytesIO(METADATA))
    return path.name
