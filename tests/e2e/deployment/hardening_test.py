"""The programs have the protections of cmake/Hardening.cmake, and a crash explains itself."""

import fcntl
import os
import re
import resource
import signal
import subprocess
from pathlib import Path

import pytest
from installation import BUILD, packages
from tool import run

import cluster

pytestmark = pytest.mark.no_tsan

PROGRAMS = ("kvorum", "kvorumctl", "kvorumutl")
IN_HEADERS = {
    "position-independent code": r"Type: +DYN",
    "read-only relocations": r"GNU_RELRO",
    "immediate binding": r"BIND_NOW",
    "a stack that is not executable": r"GNU_STACK .* RW ",
}
# A static program's libraries have these too, so only Kvorum's own functions count.
IN_CODE = {
    "stack canaries": r"<__stack_chk_fail",
    "fortified calls": r"<__\w+_chk[@>]",
    "bounds checks": r"__glibcxx_assert_fail",
}
IN_X86_CODE = {
    "stack clash protection": r"or[bq] +\$0x0,\(%rsp\)",
    "control-flow protection": r"endbr64",
}


def missing_protections(program):
    headers = run("readelf", "--wide", "--file-header", "--program-headers", "--dynamic", program)
    unseen = IN_CODE | (IN_X86_CODE if "X86-64" in headers else {})
    with subprocess.Popen(["objdump", "--disassemble", "--no-show-raw-insn", program], stdout=subprocess.PIPE, text=True) as objdump:
        is_own = False
        while unseen and (line := objdump.stdout.readline()):
            if line.endswith(">:\n"):
                is_own = "<_ZN6kvorum" in line
            elif is_own:
                unseen = {name: pattern for name, pattern in unseen.items() if not re.search(pattern, line)}
        objdump.kill()
    return [name for name, pattern in IN_HEADERS.items() if not re.search(pattern, headers)] + list(unseen)


def check_programs(folder, new_cluster):
    assert {name: missing_protections(folder / name) for name in PROGRAMS} == {name: [] for name in PROGRAMS}
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    version = re.search(r"Kvorum Version: (\S+)", run(folder / "kvorum", "--version"))[1]
    for number in (signal.SIGSEGV, signal.SIGABRT):
        members = new_cluster(["kvorum"])
        (member,) = members.members
        member.program = str(folder / "kvorum")
        members.start()
        member.signal(number)
        assert member.wait() == -number
        assert re.search(rf"^kvorum {re.escape(version)} \(\w+\) has crashed: {number.name} in the thread .*\n(  #.*\n)*  #.* kvorum::", member.log(),
                         re.MULTILINE), member.log()


def test_the_installed_programs(tmp_path, new_cluster):
    run("cmake", "--install", BUILD, "--prefix", tmp_path, "--component", "programs")
    check_programs(tmp_path / "bin", new_cluster)


@pytest.mark.part("containers-packages")
@pytest.mark.time_limit(900)
def test_the_package(tmp_path, new_cluster):
    (package,) = Path(packages()).glob("kvorum_*.deb")
    run("dpkg-deb", "--extract", package, tmp_path)
    check_programs(tmp_path / "usr/bin", new_cluster)


@pytest.mark.part("containers-packages")
@pytest.mark.time_limit(900)
def test_the_static_programs(tmp_path, new_cluster):
    (tarball,) = Path(packages()).glob("kvorum-*-linux-*.tar.gz")
    run("tar", "-xzf", tarball, "-C", tmp_path, "--strip-components=1")
    check_programs(tmp_path / "bin", new_cluster)


def make_error(error):
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    return subprocess.run([Path(BUILD, "bin/memory_errors"), error], capture_output=True, text=True, check=False, timeout=cluster.PATIENCE)


def test_each_memory_error_stops_the_program_with_a_stack():
    for error, number, cause, function in [
        ("string_view", signal.SIGABRT, "Assertion '__pos < this->_M_len' failed", "MakeError"),
        ("vector", signal.SIGABRT, "Assertion '__n < this->size()' failed", "MakeError"),
        ("abseil", signal.SIGILL, "", "MakeError"),
        ("check", signal.SIGABRT, "check failed: input.size() > too_far: 16 bytes", "MakeError"),
        ("memcpy", signal.SIGABRT, "buffer overflow detected", "MakeError"),
        ("frame", signal.SIGABRT, "stack smashing detected", "OverwriteFrame"),
        ("recursion", signal.SIGSEGV, "", "OverflowStack"),
    ]:
        done = make_error(error)
        # The report itself faults at an overwritten return address.
        assert -done.returncode in ((number, signal.SIGSEGV) if error == "frame" else (number,)), done
        before, _, stack = done.stderr.partition(f" has crashed: {number.name} in the thread worker\n")
        assert cause in before and function in stack and "secret" not in done.stderr, done


def test_the_first_process_of_a_container_ends_even_if_nobody_reads_the_report():
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    command = ["unshare", "--map-root-user", "--pid", "--kill-child", Path(BUILD, "bin/memory_errors")]
    assert subprocess.run([*command, "check"], check=False, timeout=cluster.PATIENCE).returncode == 128 + signal.SIGABRT
    unread, full = os.pipe()
    with open(unread, "rb"), open(full, "wb", buffering=0) as errors:
        errors.write(bytes(fcntl.fcntl(full, fcntl.F_GETPIPE_SZ)))
        assert subprocess.run([*command, "recursion"], stderr=errors, check=False, timeout=cluster.PATIENCE).returncode == 128 + signal.SIGABRT


def test_a_variable_without_a_value_is_zero():
    assert make_error("uninitialized").returncode == 0
