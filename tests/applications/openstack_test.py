"""The test suites that ship in OpenStack's tooz and etcd3gw packages, which use the JSON gateway."""

import collections
import os
import subprocess
from pathlib import Path
from xml.etree import ElementTree

import pytest
from python_packages import python_with

pytestmark = [pytest.mark.part("applications"), pytest.mark.time_limit(900)]

PACKAGES = ("tooz[ipc,memcached,redis]==9.2.0", "etcd3gw==2.8.0", "pytest==9.2.0", "oslotest==6.2.0", "ddt==1.7.2")


def run_suite(members, *modules):
    """Counts the tests by outcome. The suites skip their tests if the server is unreachable, so the exit status is not enough."""
    follower = members.followers()[0]
    environment = os.environ | {"TOOZ_TEST_URL": f"etcd3+http://{follower.endpoint}", "TOOZ_TEST_HTTP_URL": f"http://{follower.endpoint}",
                                "TOOZ_TEST_ETCD_PORT": str(follower.client_port)}
    report = Path(members.folder, "report.xml")
    subprocess.run([python_with(*PACKAGES), "-m", "pytest", "-q", "-rfs", f"--junit-xml={report}", "--pyargs", *modules],
                   cwd=members.folder, env=environment, check=True)
    return collections.Counter("passed" if case.find("skipped") is None else "skipped" for case in ElementTree.parse(report).iter("testcase"))


def test_etcd3gw(new_cluster):
    assert run_suite(new_cluster(["kvorum"] * 3).start(), "etcd3gw.tests.test_etcd3gw") == {"passed": 23}


def test_tooz(new_cluster):
    """The skipped tests need features that tooz's driver does not implement."""
    outcomes = run_suite(new_cluster(["kvorum"] * 3).start(), "tooz.tests.test_coordination", "tooz.tests.test_partitioner")
    assert outcomes == {"passed": 80, "skipped": 18}
