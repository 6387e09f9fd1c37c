"""The files of tools/release on a bare Debian 13: release_test.py BUILD_DIR [TEST...]"""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tarfile
import tempfile
import unittest
import zipfile
from pathlib import Path

import container_test
import fixture
from python_test import EXAMPLE_OUTPUTS


def released(pattern):
    version = subprocess.check_output([fixture.VLOG, "--version"], text=True).strip()
    file, = fixture.BUILD.glob(f"release/virtuallog-{version}-{pattern}")
    return file


def enter(root, user, volumes):
    """Starts a command as PID 1 on a read-only root. The mounts end with its namespace."""
    mount = ('mount --bind -o ro "$0" "$0"; mount -t proc proc "$0/proc"; '
             'while [ "$1" != -- ]; do mount --bind "$1" "$0$2"; shift 2; done; shift; exec "$@"')
    volumes = {"/dev/null": "/dev/null", "/dev/urandom": "/dev/urandom", **volumes}
    return [*container_test.AS_PID_ONE, "--mount", "sh", "-ec", mount, root,
            *(path for pair in volumes.items() for path in pair), "--", "chroot", "--userspec=" + user, root]


class Bare(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.root, cls.home = folder / "root", folder / "home"
        subprocess.run(["mmdebstrap", "--quiet", "--variant=apt", "--include=python3-venv", "trixie", cls.root], check=True)
        shutil.copytree(fixture.ROOT / "docs/examples/python", cls.home)
        cls.home.chmod(0o777)

    def shell(self, commands):
        done = subprocess.run([*enter(self.root, "nobody:nogroup", {self.home: "/tmp"}), "bash", "-ec", "cd /tmp; " + commands],
                              env={"PATH": "/usr/sbin:/usr/bin"}, capture_output=True, text=True, timeout=600)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def test_the_tarball_runs_the_demo_from_any_folder(self):
        shutil.copy(released("linux-*.tar.gz"), self.home / "files.tar.gz")
        said = self.shell(
            "if command -v cc; then exit 1; fi; tar xf files.tar.gz; mv virtuallog-*/ 'moved here'; ln -s moved*/bin/* .;"
            "./vlog demo; ./vlog-sim --scenario kv --seeds 1; ./vlog-kv --version")
        self.assertIn("they are the text, byte for byte", said)
        bundle = self.home / "moved here"
        subprocess.run(["cc", bundle / "docs/examples/plain_c.c", "-I", bundle / "include", "-L", bundle / "lib", "-lvlog",
                        "-Wl,-rpath,$ORIGIN/moved here/lib", "-o", self.home / "plain_c"], check=True)
        self.shell("./plain_c c-log")

    def test_the_wheel_runs_the_examples_and_its_programs(self):
        shutil.copy(released("*.whl"), self.home)
        self.shell("python3 -m venv venv; venv/bin/pip install --no-index --disable-pip-version-check *.whl")
        for name, output in EXAMPLE_OUTPUTS.items():
            self.assertIn(output, self.shell(f"venv/bin/python {name}.py log-{name}"))
        self.shell("venv/bin/vlog demo workflows.py --swaps 6")
        loaded = self.shell("""venv/bin/python -c 'import ssl, virtuallog; virtuallog.open("beside-ssl").close()
ssl.create_default_context(); print(open("/proc/self/maps").read())'""")
        self.assertEqual(len(set(re.findall(r"/libssl\S+", loaded))), 2)


class Files(unittest.TestCase):
    def test_each_library_has_a_private_name_and_a_license(self):
        with zipfile.ZipFile(released("*.whl")) as wheel:
            files = {Path(name).name: wheel.read(name) for name in wheel.namelist() if re.search("/lib/|/licenses/", name)}
        rows = [line.split() for line in files["NOTICE"].decode().partition("FILES\n")[2].splitlines()]
        listed = {name for row in rows for name in row[2:]}
        self.assertEqual(listed, {name for name in files if ".so" in name} - {"vlog-drivers.so"})
        self.assertTrue(listed and all(re.search(r"-[0-9a-f]{8}\.so", name) for name in listed))
        self.assertTrue(all(files[row[0] + ".copyright"] for row in rows))

    def test_the_checksums_match(self):
        subprocess.run(["sha256sum", "--check", "--quiet", released("*.sha256")], cwd=fixture.BUILD / "release", check=True)


class ImageContainer(container_test.Container):
    def empty_volume(self):
        super().empty_volume()
        shutil.chown(self.directory, *map(int, Image.config["User"].split(":")))

    def command(self):
        data, = Image.config["Volumes"]
        volumes = {self.directory: data}
        if "VLOG_TLS_DIR" in self.settings:  # The files are as the secret's mode and fsGroup leave them.
            pod = container_test.recipe("statefulset.yaml")[1]["spec"]["template"]["spec"]
            secret, certs = self.directory + "-secret", Path(self.folder, "certs")
            subprocess.run(["install", "-D", f"--mode={pod['volumes'][0]['secret']['defaultMode']:o}",
                            f"--group={pod['securityContext']['fsGroup']}", "-t", secret, certs / "ca.crt",
                            *certs.glob("node-*")], check=True)
            volumes[secret] = pod["containers"][0]["volumeMounts"][1]["mountPath"]
            os.makedirs(Image.root + volumes[secret], exist_ok=True)
        defaults = dict(each.split("=", 1) for each in Image.config["Env"])
        return [*enter(Image.root, Image.config["User"], volumes), *Image.config["Cmd"]], {**defaults, **self.settings}

    def stop(self, how=signal.SIGTERM):
        os.kill(container_test.children(self.process.pid)[0], how)
        return self.wait()


class Image(container_test.Nodes):
    node_type = ImageContainer

    @classmethod
    def setUpClass(cls):
        cls.root = cls.enterClassContext(tempfile.TemporaryDirectory())
        with tarfile.open(released("image-*")) as archive:
            manifest, = json.load(archive.extractfile("manifest.json"))
            cls.config = json.load(archive.extractfile(manifest["Config"]))["config"]
            for layer in manifest["Layers"]:
                subprocess.run(["tar", "-x", "--numeric-owner", "-C", cls.root], input=archive.extractfile(layer).read(), check=True)
        os.chmod(cls.root, 0o755)
        for name in ("null", "urandom"):
            Path(cls.root, "dev", name).touch()
        assert container_test.recipe("compose.yaml")[0]["services"]["node1"]["image"] in manifest["RepoTags"]
        assert not cls.config.get("Entrypoint")


if __name__ == "__main__":
    if os.geteuid() != 0:
        print("skipped: it needs root (environment)")
        sys.exit(3)
    fixture.main()
