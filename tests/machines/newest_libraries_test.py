"""The plain CMake commands with the newest compiler and libraries of conda-forge. The build is kept in build/newest."""

import os
import subprocess
import tempfile
from pathlib import Path

import pytest

import cluster

pytestmark = [pytest.mark.part("machines-libraries"), pytest.mark.busy, pytest.mark.time_limit(5400)]

ROOT = Path(__file__).resolve().parents[2]
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "kvorum")
PREFIX = CACHE / "newest-libraries"
BUILD = ROOT / "build/newest"
PACKAGES = ("gxx", "cmake", "python", "make", "pkg-config", "esbuild", "c-ares", "expat", "fmt", "isa-l", "jemalloc", "libabseil",
            "libboost-devel", "libcurl", "libnghttp2", "libprotobuf", "libxcrypt", "lmdb<1", "openssl", "yaml", "zlib", "zstd")


def run(*words, cwd=None):
    subprocess.run([str(word) for word in words], cwd=cwd, check=True)


def install_libraries():
    command = ["update" if PREFIX.exists() else "create", *PACKAGES]
    run("micromamba", *command, "--quiet", "--yes", "--prefix", PREFIX, "--override-channels", "--channel", "conda-forge")
    if (PREFIX / "lib/libwslay.so").exists():
        return
    # conda-forge has no wslay, so Debian's is used.
    with tempfile.TemporaryDirectory() as folder:
        run("sh", "-ec", """apt-get download -qq -o APT::Sandbox::User=root libwslay1 libwslay-dev
                            for package in ./*.deb; do dpkg-deb --extract "$package" .; done
                            cp -r usr/include/wslay "$0/include/"
                            cp -P usr/lib/*/libwslay.so* "$0/lib/"
                            """, PREFIX, cwd=folder)


def test_the_server_builds_and_serves_a_put():
    install_libraries()
    cmake = ("micromamba", "run", "--prefix", PREFIX, "cmake")
    run(*cmake, "-S", ROOT, "-B", BUILD, "-DKVORUM_TESTS=OFF", f"-DCMAKE_PREFIX_PATH={PREFIX}")
    assert "CMAKE_BUILD_TYPE:STRING=RelWithDebInfo" in (BUILD / "CMakeCache.txt").read_text(encoding="utf-8")
    run(*cmake, "--build", BUILD, "--parallel", len(os.sched_getaffinity(0)), "--target", "kvorum", "kvorum_client_archive")
    server = BUILD / "bin/kvorum"
    libraries = subprocess.run(["ldd", server], capture_output=True, text=True, check=True).stdout
    assert f"{PREFIX}/lib/libprotobuf" in libraries, libraries
    with cluster.Cluster(["kvorum"]) as single:
        single.members[0].program = str(server)
        client = single.start().members[0].client()
        client.put("greeting", "hello")
        assert client.get("greeting") == "hello"
