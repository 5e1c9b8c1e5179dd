"""Builds the static libraries that Debian lacks, once for each version, from the source packages of the installed libraries."""

import hashlib
import os
import subprocess
import sys
import tempfile
from pathlib import Path

import debian_sources
from contents import GCC_RUNTIME, Build

JOBS = str(len(os.sched_getaffinity(0)))
# The flags of cmake/Hardening.cmake that every architecture has. The compiler makes position-independent code by default.
FLAGS = ["-O2", "-DNDEBUG", "-fstack-protector-strong", "-fstack-clash-protection", "-ftrivial-auto-var-init=zero",
         "-D_FORTIFY_SOURCE=3", "-D_GLIBCXX_ASSERTIONS"]


def quietly(*words: str | Path, cwd: Path) -> None:
    done = subprocess.run(words, cwd=cwd, check=False, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if done.returncode != 0:
        sys.exit(f"{done.stdout[-4000:]}\n{words[0]} has failed")


def tool(build: Build, name: str) -> str:
    """The command for "gcc", "g++" or "ar". In a native build, the name with the triplet would be Debian's older compiler."""
    return name if build.root == Path("/") else f"{build.triplet}-{name}"


def compile_all(build: Build, source: Path, compiler: str, *arguments: str | Path) -> Path:
    quietly(tool(build, compiler), f"--sysroot={build.root}", "-c", *FLAGS, *arguments, cwd=source)
    quietly(tool(build, "ar"), "rcs", "archive.a", *sorted(source.glob("*.o")), cwd=source)
    return source / "archive.a"


def fmt(build: Build, source: Path) -> Path:
    return compile_all(build, source, "g++", "-std=c++20", "-Iinclude", "src/format.cc", "src/os.cc")


def wslay(build: Build, source: Path) -> Path:
    return compile_all(build, source, "gcc", "-DHAVE_ARPA_INET_H", "-DHAVE_NETINET_IN_H", *sorted(source.glob("lib/*.c")))


def isal(build: Build, source: Path) -> Path:
    quietly("make", "-f", "Makefile.unx", "-j", JOBS, "lib", "units=crc igzip", f"host_cpu={build.triplet.split('-')[0]}", "DEBUG=",
            "DEBUG_nasm=", f"CC={tool(build, 'gcc')} --sysroot={build.root} {' '.join(FLAGS)}", f"AR={tool(build, 'ar')}",
            *(["arch=aarch64"] if build.architecture == "arm64" else []), cwd=source)
    return source / "bin/isa-l.a"


def curl(build: Build, source: Path) -> Path:
    """Only HTTP/1.1 with OpenSSL. Debian's libcurl.a needs Kerberos, which has no static library."""
    off = ["BUILD_CURL_EXE", "BUILD_SHARED_LIBS", "BUILD_TESTING", "BUILD_LIBCURL_DOCS", "ENABLE_MANUAL", "PICKY_COMPILER",
           "CURL_USE_LIBPSL", "CURL_USE_LIBSSH2", "CURL_ZLIB", "CURL_BROTLI", "CURL_ZSTD", "USE_LIBIDN2", "USE_NGHTTP2"]
    on = ["HTTP_ONLY", "CURL_USE_OPENSSL", *(f"CURL_DISABLE_{name}" for name in ("ALTSVC", "COOKIES", "DOH", "HSTS", "NETRC", "NTLM"))]
    cross = [] if build.root == Path("/") else [
        "-DCMAKE_SYSTEM_NAME=Linux", f"-DCMAKE_SYSROOT={build.root}", f"-DCMAKE_LIBRARY_ARCHITECTURE={build.triplet}",
        "-DHAVE_POLL_FINE=1"]  # a cross build cannot run curl's check, and would use select(), which fails from descriptor 1024
    quietly("env", f"PKG_CONFIG_SYSROOT_DIR={build.root}", f"PKG_CONFIG_LIBDIR={build.root / 'usr/lib' / build.triplet}/pkgconfig",
            "cmake", "-B", "out", "-G", "Ninja", f"-DCMAKE_C_COMPILER={tool(build, 'gcc')}", f"-DCMAKE_C_FLAGS={' '.join(FLAGS)}",
            "-DCURL_CA_BUNDLE=/etc/ssl/certs/ca-certificates.crt", "-DCURL_CA_PATH=/etc/ssl/certs", *cross,
            *(f"-D{name}=OFF" for name in off), *(f"-D{name}=ON" for name in on), cwd=source)
    quietly("ninja", "-C", "out", "-j", JOBS, cwd=source)
    return source / "out/lib/libcurl.a"


RECIPES = {"libfmt": fmt, "libwslay": wslay, "libisal": isal, "libcurl": curl}


def archive(build: Build, library: str) -> Path:
    """The path of a library's archive, such as that of "libfmt"."""
    package = build.owner(build.find(f"{library}.so"))

    def fill(folder: Path) -> None:
        print(f"building {library}.a from {package.source} {package.source_version}", flush=True)
        with tempfile.TemporaryDirectory(dir=folder) as work:
            debian_sources.unpack(package.source, package.source_version, Path(work, "source"))
            RECIPES[library](build, Path(work, "source")).rename(folder / f"{library}.a")

    versions = f"{package.source_version} {build.package(GCC_RUNTIME).version}"
    key = hashlib.sha256(Path(__file__).read_bytes() + versions.encode()).hexdigest()[:12]
    return debian_sources.cached(f"static-{library}-{build.architecture}-{key}", fill) / f"{library}.a"
