"""The HTTP/2 server under h2spec, which is built from its Go module.

docs/internals/reliability.md, "HTTP/2", gives the reasons for the cases that are left out.
"""

import subprocess
import tempfile
from xml.etree import ElementTree

import pytest
from etcd_release import go_built

from cluster import PATIENCE, free_port
from proxy import Proxy

pytestmark = pytest.mark.part("clients")


def h2spec() -> str:
    # h2spec's module does not pin the versions of dependencies.
    return go_built("h2spec", "github.com/summerwind/h2spec/cmd/h2spec", "v2.2.1+incompatible", "golang.org/x/net@v0.65.0")


def with_tls(plain_port: int, tls_port: int) -> list[str]:
    return [f"--listen-client-urls=http://127.0.0.1:{plain_port},https://127.0.0.1:{tls_port}", "--auto-tls",
            "--max-concurrent-streams=100"]


def check(plain_port: int, tls_port: int, sections: list[str], expected: set[str]) -> None:
    for flags in ([f"--port={plain_port}"], [f"--port={tls_port}", "--tls", "--insecure"]):
        with tempfile.NamedTemporaryFile() as report:
            done = subprocess.run([h2spec(), "--strict", "--timeout=20", "--path=/version", f"--junit-report={report.name}",
                                   *flags, *sections], capture_output=True, text=True, timeout=PATIENCE, check=False)
            cases = list(ElementTree.parse(report.name).iter("testcase"))
        not_passed = {case.attrib["classname"] for case in cases if len(case) > 0}
        assert len(cases) > 50 and not_passed == expected, (flags, not_passed, done.stdout[-3000:])


@pytest.mark.alone
@pytest.mark.time_limit(900)
@pytest.mark.provides("h2spec")
def test_it_can_be_built() -> None:
    h2spec()


@pytest.mark.needs("h2spec")
def test_the_http_proxy_passes(new_cluster) -> None:
    """The proxy has the same HTTP/2 server as a member, and never answers before a request is complete."""
    cluster = new_cluster(["kvorum"])
    proxy, tls_port = Proxy("kvorum", cluster.start()), free_port()
    proxy.flags += with_tls(proxy.client_port, tls_port)
    with proxy:
        check(proxy.client_port, tls_port, [], expected={"Sends invalid connection preface"})


@pytest.mark.needs("h2spec")
def test_a_member_passes_what_does_not_race_with_its_answer(new_cluster) -> None:
    cluster = new_cluster(["kvorum"])
    (member,), tls_port = cluster.members, free_port()
    cluster.start(extra=with_tls(member.client_port, tls_port))
    check(member.client_port, tls_port, ["generic", "hpack", "http2/5.1.1", "http2/6.5", "http2/6.7"], expected=set())
