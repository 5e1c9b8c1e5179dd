"""The installed client library: a new user's programs are built against the library outside the checkout, and run."""

import os
import re
import subprocess
import tempfile

import pytest
from tool import alone, run

import cluster

pytestmark = [pytest.mark.part("clients"), pytest.mark.busy, pytest.mark.time_limit(900), pytest.mark.no_tsan]

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..")
BUILD = os.path.dirname(os.path.dirname(cluster.KVORUM))

EXPECTED_OUTPUT = {
    "hello": r"hello world\n",
    "service_registry": r"instance at 10\.0\.0\.1:8080\n",
    "leader_election": r"process \d+ leads\n",
    "fenced_lock": r"written\ntoken given\n",
    "counter": r"visitor 1\n",
    "careful_write": r"ordered\n",
    "bulk_loader": r"10000 keys written\n",
    "key_sizes": r"1\d{4} keys, \d+ bytes\n",
    "coroutine": r"renamed\n",
}


def precompile_headers(folder: str, prefix: str) -> str:
    """A CMake file that halves the time to build many programs, by parsing the library's headers only once."""
    header, options = os.path.join(folder, "library.h"), os.path.join(folder, "options.cmake")
    with open(header, "w", encoding="utf-8") as file:
        file.write('#include "kvorum/lock.h"\n')
    run("c++", "-std=gnu++20", f"-I{prefix}/include", "-x", "c++-header", header, "-o", header + ".gch")
    with open(options, "w", encoding="utf-8") as file:
        file.write(f"add_compile_options(-include {header} -Winvalid-pch -Werror -Wno-cpp)\nadd_link_options(-fuse-ld=lld)\n")
    return options


def test_programs_are_built_and_run() -> None:
    with tempfile.TemporaryDirectory() as folder:
        prefix, build = os.path.join(folder, "usr"), os.path.join(folder, "build")
        run("cmake", "--install", BUILD, "--prefix", prefix)
        run("cmake", "-S", os.path.join(ROOT, "examples"), "-B", build, "-G", "Ninja", f"-DCMAKE_PREFIX_PATH={prefix}",
            "-DCMAKE_PROJECT_INCLUDE=" + precompile_headers(folder, prefix))
        run("cmake", "--build", build)
        member = cluster.Member("kvorum", "m1", os.path.join(folder, "data"))
        member.start()
        try:
            cluster.wait_until(member.serves, "it serves")
            for name, text in EXPECTED_OUTPUT.items():
                said = run(os.path.join(build, name), member.endpoint)
                assert re.fullmatch(text, said), f"{name} says {said}"
            watches(member, os.path.join(build, "config_watcher"), os.path.join(prefix, "bin", "kvorumctl"))
        finally:
            member.kill()


def watches(member: cluster.Member, watcher: str, kvorumctl: str) -> None:
    run(kvorumctl, "--endpoints", member.endpoint, "put", "config/color", "blue")
    with subprocess.Popen([watcher, member.endpoint], stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None and process.stdout.readline() == "1 keys\n"
        for key in ("color", "stop"):
            run(kvorumctl, "--endpoints", member.endpoint, "put", f"config/{key}", "red")
        assert process.stdout.read() == "config/color = red\nconfig/stop = red\n"
        assert process.wait(60) == 0


def test_pkg_config_knows_it() -> None:
    with tempfile.TemporaryDirectory() as folder:
        run("cmake", "--install", BUILD, "--prefix", folder, "--component", "library")
        (found,) = [root for root, _, files in os.walk(folder) if "kvorum-client.pc" in files]
        flags = run("pkg-config", "--cflags", "--libs", "kvorum-client", PKG_CONFIG_PATH=found).split()
        program = os.path.join(folder, "hello")
        run("c++", "-std=c++20", os.path.join(ROOT, "examples", "hello.cc"), "-o", program, *flags)
        assert subprocess.run([program, "127.0.0.1"], capture_output=True, timeout=60, check=False).returncode == 1


OWN_MESSAGES = """
#include "kvorum/client.h"
#include "proto/rpc.pb.h"
int main(int, char** argv) {
  etcdserverpb::PutRequest own;
  own.set_key("key");
  const auto client = kvorum::Client::Connect({.endpoints = {argv[1]}});
  return client.ok() && (*client)->Put(own.key(), own.DebugString()).Wait().ok() ? 0 : 1;
}
"""


def test_other_programs_link_it() -> None:
    """Links a program with a separate copy of etcd's messages, and the programs that were written for release 0.1."""
    with alone() as tool:
        folder = tool.folder
        run("cmake", "--install", BUILD, "--prefix", folder, "--component", "library")
        (found,) = [root for root, _, files in os.walk(folder) if "kvorum-client.pc" in files]
        flags = run("pkg-config", "--cflags", "--libs", "kvorum-client", PKG_CONFIG_PATH=found).split()
        messages = [f"-I{BUILD}/gen", "-Wl,--whole-archive", f"{BUILD}/proto/libkvorum_proto.a", "-Wl,--no-whole-archive"]
        sources = [(OWN_MESSAGES, messages)]
        # The others are the same as today's.
        for path in run("git", "-C", ROOT, "diff", "--name-only", "--diff-filter=MD", "eb7a725", "examples/*.cc").split():
            sources.append((run("git", "-C", ROOT, "show", f"eb7a725:{path}"), []))
        for source, more in sources:
            with open(f"{folder}/program.cc", "w", encoding="utf-8") as file:
                file.write(source)
            run("c++", "-std=c++20", f"{folder}/program.cc", "-o", f"{folder}/program", *more, *flags)
            if source is OWN_MESSAGES:  # some examples wait for other programs
                run(f"{folder}/program", tool.endpoints)
        assert 'key: "key"' in tool.run("get", "key")


FETCHING = """
cmake_minimum_required(VERSION 4.4)
project(app LANGUAGES CXX)
include(FetchContent)
FetchContent_Declare(kvorum GIT_REPOSITORY "file://{repository}" GIT_TAG {commit})
FetchContent_MakeAvailable(kvorum)
add_executable(app {source})
target_link_libraries(app PRIVATE Kvorum::client)
"""


def test_it_is_fetched_from_git_without_the_server() -> None:
    """Only compiles the program. Other tests link the library."""
    with tempfile.TemporaryDirectory() as folder:
        commit = run("git", "-C", ROOT, "rev-parse", "HEAD").strip()
        with open(os.path.join(folder, "CMakeLists.txt"), "w", encoding="utf-8") as file:
            file.write(FETCHING.format(repository=os.path.abspath(ROOT), commit=commit,
                                       source=os.path.abspath(os.path.join(ROOT, "examples", "hello.cc"))))
        build = os.path.join(folder, "build")
        run("cmake", "-S", folder, "-B", build, "-G", "Ninja")
        inputs = run("ninja", "-C", build, "-t", "inputs", "app").split()
        assert any("src/api/client" in name for name in inputs) and not any("src/consensus/raft" in name for name in inputs), inputs
        run("ninja", "-C", build, *(name for name in inputs if name.startswith("CMakeFiles/app.dir/")))
