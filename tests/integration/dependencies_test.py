"""How CMake finds the dependencies, and what it passes on to other projects: dependencies_test.py BUILD_DIR"""

import json
import re
import shutil
from pathlib import Path

import fixture
from fixture import ROOT

# The header and the libraries of each dependency, and a source that uses it.
PRIVATE = {"isa-l/crc.h": ("isal", "base/crc32c.cc"), "toml++/toml.h": ("", "config/file.cc"),
           "CLI/CLI.hpp": ("", "runner/sim_main.cc"), "zstd.h": ("zstd", "archive/parquet.cc"),
           "curl/curl.h": ("curl", "real/s3_store.cc"), "thrift/Thrift.h": ("thrift", "archive/parquet.cc"),
           "liburing.h": ("uring", "uring/uring.cc"), "grpcpp/grpcpp.h": ("grpc++ grpc gpr", "etcd/grpc_client.cc"),
           "zookeeper/zookeeper.h": ("zookeeper_mt", "zookeeper/session.cc"), "lua5.1/lua.hpp": ("lua5.1-c++", "script/script.cc"),
           "rocksdb/utilities/write_batch_with_index.h": ("rocksdb", "smr/rocks.cc")}
ALL = "VirtualLog::member VirtualLog::sim VirtualLog::sim_all VirtualLog::engines VirtualLog::smr_rocks"
SUBPROJECT = f'add_subdirectory("{ROOT}" vlog)'


def without(*names):
    return [f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=ON" for name in names]


class Dependencies(fixture.Cluster):
    def write(self, name, text=""):
        Path(self.path(name)).parent.mkdir(parents=True, exist_ok=True)
        Path(self.path(name)).write_text(text)

    def configure_project(self, source, *flags, **options):
        shutil.rmtree(self.path("out"), ignore_errors=True)
        done = self.run_program("cmake", "-G", "Ninja", "-S", source, "-B", "out", "-DCMAKE_EXPORT_COMPILE_COMMANDS=ON",
                                *flags, **options)
        return done.stdout + " ".join(done.stderr.split())

    def application(self, lines, targets, *flags, **options):
        self.write("app/main.cc")
        self.write("app/CMakeLists.txt", f"cmake_minimum_required(VERSION 3.22)\nproject(App CXX)\n{lines}\n"
                                         f"add_executable(app main.cc)\ntarget_link_libraries(app {targets})\n")
        return self.configure_project("app", *flags, **options)

    def command_for(self, source):
        return next(each["command"] for each in json.loads(Path(self.path("out/compile_commands.json")).read_text())
                    if each["file"].endswith(source))

    def check_private_prefixes(self, lines, *flags):
        """Each dependency gets a prefix of its own."""
        libraries = []
        for number, (header, (names, _)) in enumerate(PRIVATE.items()):
            self.write(f"{number}/include/{header}")
            libraries += [self.path(f"{number}/lib/lib{name}.so") for name in names.split()]
        for library in libraries:
            self.write(library)
        prefixes = ";".join(self.path(str(each)) for each in (*range(len(PRIVATE)), "installed"))
        self.application(lines, ALL, "-DCMAKE_PREFIX_PATH=" + prefixes, "-DTHRIFT_LIBRARY=its-own", *flags)
        link = self.run_program("ninja", "-C", "out", "-t", "commands", "app").stdout.splitlines()[-1]
        for library in libraries:
            self.assertIn(str(Path(library).parent), link)
        # Boost's own package sets this one, which concerns only MSVC's linker.
        self.assertEqual(set(re.findall(r" -[DfW]\S+", self.command_for("app/main.cc"))) - {" -DBOOST_ALL_NO_LIB"}, set())

    def test_a_subproject_uses_each_prefix_and_exports_no_definition(self):
        self.check_private_prefixes(SUBPROJECT, "-DVIRTUALLOG_UNITY=OFF")
        for number, (_, source) in enumerate(PRIVATE.values()):
            self.assertIn(self.path(f"{number}/include"), self.command_for(source))

    def test_so_does_the_installed_package(self):
        self.run_program("cmake", "--install", fixture.BUILD, "--prefix", "installed", "--component", "development")
        self.check_private_prefixes("set(Boost_LIBRARIES mine)\nfind_package(VirtualLog REQUIRED)\nfind_package(VirtualLog)\n"
                                    'if(NOT Boost_LIBRARIES STREQUAL mine)\nmessage(FATAL_ERROR "changed")\nendif()')
        self.assertNotIn(" -D", "".join(file.read_text() for file in Path(self.path("installed")).rglob("*.pc")))
        said = self.application("find_package(VirtualLog REQUIRED)", "VirtualLog::embedded", *without("Thrift", "Protobuf"),
                                "-DCMAKE_PREFIX_PATH=" + self.path("installed"))
        self.assertRegex(said, "libthrift-dev.*leaves out VirtualLog::archive")
        self.assertNotIn("two versions of Asio", said)
        self.write("new/boost/version.hpp", '#define BOOST_LIB_VERSION "1_999"\n')
        own = f"add_library(Boost::headers INTERFACE IMPORTED)\ntarget_include_directories(Boost::headers INTERFACE {self.path('new')})\n"
        said = self.application(own + "find_package(VirtualLog REQUIRED)", "VirtualLog::embedded",
                                "-DCMAKE_PREFIX_PATH=" + self.path("installed"))
        self.assertRegex(said, "Warning.*this project uses 1.999 .*two versions of Asio")

    def test_it_says_what_is_left_out_and_why(self):
        said = self.application(SUBPROJECT, "VirtualLog::embedded", *without("tomlplusplus", "CLI11", "Lua51", "gRPC"))
        for package, target in (("libtomlplusplus-dev", "member"), ("libcli11-dev", "sim"), ("libgrpc", "etcd")):
            self.assertRegex(said, rf"{package}.*leaves out.*VirtualLog::{target}\b")
        said = self.configure_project(ROOT, *without("Catch2", "Lua51", "gRPC", "ZooKeeper", "Uring", "mimalloc"))
        self.assertRegex(said, "Lua.*leaves out.*vlog-kv")
        self.assertRegex(said, "Catch2.*leaves out the tests")

    def test_it_names_all_required_dependencies_at_once(self):
        said = self.configure_project(ROOT, *without("absl", "ISAL", "Protobuf", "CLI11", "Thrift"), code=1)
        self.assertRegex(said, "libabsl-dev.*libisal-dev.*libprotobuf-dev.*libcli11-dev.*libthrift-dev")

    def test_it_refuses_to_mix_with_an_older_boost(self):
        self.write("old/boost/version.hpp", '#define BOOST_LIB_VERSION "1_74"\n')
        own = f"add_library(Boost::headers INTERFACE IMPORTED)\ntarget_include_directories(Boost::headers INTERFACE {self.path('old')})\n"
        self.assertIn("has chosen 1.74", self.application(own + SUBPROJECT, "VirtualLog::embedded", code=1))

    def built_boost(self, parts, version="1_999"):
        """The targets that Boost's own CMake files define."""
        self.write("boost/config/boost/version.hpp", f'#define BOOST_LIB_VERSION "{version}"\n')
        return (f"foreach(part headers config {parts})\nadd_library(boost_${{part}} INTERFACE)\n"
                "add_library(Boost::${part} ALIAS boost_${part})\n"
                f"target_include_directories(boost_${{part}} INTERFACE $<BUILD_INTERFACE:{self.path('boost')}/${{part}}>)\n"
                "endforeach()\n")

    def test_a_boost_that_the_parent_builds_is_the_only_one(self):
        parts = "asio beast intrusive json property_tree smart_ptr"
        self.application(self.built_boost(parts) + SUBPROJECT, "VirtualLog::embedded", "-DVIRTUALLOG_UNITY=OFF")
        for source in ("async/task_group.cc", "vlog_headers.cc", "app/main.cc"):
            self.assertIn(self.path("boost/asio"), self.command_for(source))
        for lines, error in ((self.built_boost("asio json") + SUBPROJECT, "Boost::beast .*BOOST_INCLUDE_LIBRARIES.*smart_ptr"),
                             (SUBPROJECT + "\n" + self.built_boost(parts), "add or find Boost before VirtualLog")):
            self.assertRegex(self.application(lines, "VirtualLog::embedded", code=1), error)
        self.assertIn("has chosen 1.80", self.application(self.built_boost(parts, "1_80") + SUBPROJECT, "VirtualLog::embedded", code=1))

    def test_a_parent_keeps_its_job_pools_and_generators_wait_for_no_library(self):
        for pools in ("set(CMAKE_JOB_POOLS theirs=3)", "cmake_language(DEFER CALL set_property GLOBAL PROPERTY JOB_POOLS theirs=3)"):
            self.application(f"{SUBPROJECT}\n{pools}", "VirtualLog::member")
            rules = Path(self.path("out/CMakeFiles/rules.ninja")).read_text()
            self.assertEqual(re.findall(r"^pool (\w+)", rules, re.M), ["theirs", "vlog_compile"])
        self.assertIn("pool = vlog_compile", Path(self.path("out/build.ninja")).read_text())
        generated = re.findall(r"^(\S+[.]pb[.]h):", self.run_program("ninja", "-C", "out", "-t", "targets", "all").stdout, re.M)
        self.assertTrue(generated)
        self.assertNotRegex(self.run_program("ninja", "-C", "out", "-t", "commands", *generated).stdout, r"[.]o\b")

    def test_later_settings_of_the_parent_are_noticed(self):
        self.write("app/other/CMakeLists.txt", "set(Boost_VERSION_STRING 1.999.0)")
        said = self.application(f"{SUBPROJECT}\nadd_subdirectory(other)\nset_property(GLOBAL PROPERTY RULE_LAUNCH_COMPILE ccache)",
                                "VirtualLog::embedded", "-DCMAKE_CXX_COMPILER_LAUNCHER=ccache")
        self.assertRegex(said, "Warning.*other finds Boost 1.999")
        self.assertNotRegex(self.run_program("ninja", "-C", "out", "-t", "commands", "vlog_base").stdout, "cmake_pch|SLOPPINESS")

    def test_a_compiler_cache_that_cannot_write_is_not_used(self):
        self.configure_project(ROOT, "-DBUILD_TESTING=OFF", CCACHE_DIR="/dev/null/cache")
        self.assertNotIn("ccache", self.run_program("ninja", "-C", "out", "-t", "commands", "vlog_base").stdout)

    def test_every_protobuf_name_has_the_prefix(self):
        library = (fixture.BUILD / "lib/libvlog.so.0").read_bytes()
        registered = [file for file in (ROOT / "src").rglob("*.proto") if "LITE_RUNTIME" not in file.read_text()]
        self.assertTrue(registered)
        for file in registered:
            name = b"vlog/" + bytes(file.relative_to(ROOT / "src"))
            # A serialized descriptor begins with the name of its file and its package.
            self.assertTrue(re.search(re.escape(bytes([10, len(name)]) + name) + rb"\x12.vlog\.", library, re.S), name)


if __name__ == "__main__":
    fixture.main()
