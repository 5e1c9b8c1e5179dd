"""Fixtures and hooks for all tests that pytest runs. pytest.ini lists the markers."""

import os
import re
from pathlib import Path

import etcd_release
import pytest
import registration

import cluster

SKIPPED_STATUS = 77  # of `cluster.skip_unless`, and for ctest
FAILURE = pytest.StashKey[BaseException]()
HAS_SKIPPED = pytest.StashKey[bool]()


@pytest.fixture
def new_cluster(request):
    """Creates a `cluster.Cluster` that is removed after the test. If the test fails, the members' logs are printed."""
    def create(*arguments, cluster_class=cluster.Cluster, **options):
        members = cluster_class(*arguments, **options)
        request.addfinalizer(lambda: members.__exit__(None, request.node.stash.get(FAILURE, None), None))
        return members

    return create


@pytest.fixture(autouse=True)
def process_state(request, monkeypatch):
    """Applies the marker `etcd`. After the test, restores the environment, releases the ports and prints the CPU time."""
    environment, begin = dict(os.environ), os.times()
    if marker := request.node.get_closest_marker("etcd"):
        monkeypatch.setattr(cluster, "ETCD_RELEASE", marker.args[0])
        monkeypatch.setattr(cluster, "ETCD", etcd_release.program(marker.args[0]))
    yield
    os.environ.clear()
    os.environ.update(environment)
    cluster.release_ports()
    *cpu, elapsed = (after - before for before, after in zip(begin, os.times(), strict=True))
    print(f"\n{request.node.name}: {elapsed:.1f} s, {sum(cpu):.1f} s of CPU time")


def pytest_addoption(parser):
    parser.addoption("--write-cmake", type=Path, metavar="FILE", help="write the CMake code that registers the collected tests")


def pytest_ignore_collect(collection_path):
    """A file without top-level test functions is a script that ctest runs directly, and may not be safe to import."""
    is_script = collection_path.match("*_test.py") and not re.search(rb"^def test_", collection_path.read_bytes(), re.MULTILINE)
    return is_script or None


def pytest_itemcollected(item):
    """Lets `-m part_features` select a part."""
    name = "part_" + registration.part_of(item).replace("-", "_")
    if (line := f"{name}: the tests of this part") not in item.config.getini("markers"):
        item.config.addinivalue_line("markers", line)
    item.add_marker(name)


def pytest_collection_finish(session):
    if path := session.config.getoption("--write-cmake"):
        path.write_text(registration.cmake_code(session.items), encoding="utf-8")


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    report = (yield).get_result()
    error = call.excinfo.value if call.excinfo else None
    if isinstance(error, SystemExit) and error.code == SKIPPED_STATUS:
        report.outcome = "skipped"
        report.longrepr = (str(item.path), item.location[1] + 1, report.capstdout.strip() or "the test has printed the reason")
    if report.skipped:
        item.session.stash[HAS_SKIPPED] = True
    elif report.failed:
        item.stash[FAILURE] = error


def pytest_sessionfinish(session):
    """A skipped test must not look like a pass, either to ctest or to a test that has started pytest in a namespace."""
    if session.exitstatus == pytest.ExitCode.OK and HAS_SKIPPED in session.stash:
        session.exitstatus = SKIPPED_STATUS
