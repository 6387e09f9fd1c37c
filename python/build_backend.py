"""Packs python/virtuallog for pip (PEP 517), so that an installation needs no package index."""

import base64
import hashlib
import io
import re
import tarfile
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
WHEEL = b"Wheel-Version: 1.0\nGenerator: virtuallog\nRoot-Is-Purelib: true\nTag: py3-none-any\n"
SOURCES = [*sorted(ROOT.glob("python/virtuallog/*.py")), ROOT / "python/virtuallog/py.typed"]


def build_wheel(wheel_directory: str, config_settings: object = None,
                metadata_directory: object = None) -> str:
    info = f"{NAME}.dist-info"
    files = {f"virtuallog/{source.name}": source.read_bytes() for source in SOURCES}
    files |= {f"{info}/METADATA": METADATA, f"{info}/WHEEL": WHEEL,
              f"{info}/LICENSE": (ROOT / "LICENSE").read_bytes()}
    record = ""
    for name, data in files.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(data).digest()).rstrip(b"=").decode()
        record += f"{name},sha256={digest},{len(data)}\n"
    files[f"{info}/RECORD"] = f"{record}{info}/RECORD,,\n".encode()
    path = Path(wheel_directory, f"{NAME}-py3-none-any.whl")
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as wheel:
        for name, data in files.items():
            wheel.writestr(name, data)
    return path.name


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    path = Path(sdist_directory, f"{NAME}.tar.gz")
    others = ("CMakeLists.txt", "LICENSE", "pyproject.toml", "python/build_backend.py")
    with tarfile.open(path, "w:gz") as archive:
        for source in [*SOURCES, *(ROOT / name for name in others)]:
            archive.add(source, f"{NAME}/{source.relative_to(ROOT)}")
        metadata = tarfile.TarInfo(f"{NAME}/PKG-INFO")
        metadata.size = len(METADATA)
        archive.addfile(metadata, io.BytesIO(METADATA))
    return path.name
