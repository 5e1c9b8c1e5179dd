"""Clusters that find their first members by DNS SRV. usage: dns_test.py TEST"""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "support"))
from cluster import *  # pylint: disable=wildcard-import,unused-wildcard-import,wrong-import-position
from dns_clusters import cluster_of, hosts, lives_by, services, works
from dnsmasq import Dns, srv

KVORUM3 = ("kvorum", "kvorum", "kvorum")


def three_members_find_each_other():
    lives_by(KVORUM3)


def the_suffix_selects_the_service():
    with cluster_of(KVORUM3) as cluster:
        with Dns(hosts(cluster) + services(cluster, "etcd-server-blue")) as dns:
            assert "lookup _etcd-server._tcp.d.test" in cluster.members[0].refuses(dns)
            for member in cluster.members:
                member.start_by(dns, "--discovery-srv-name=blue")
            works(cluster)


def records_of_both_services_are_joined():
    """Of its own two records a member takes the one of its scheme."""
    with cluster_of(["kvorum"]) as cluster:
        records = hosts(cluster) + services(cluster) + services(cluster, "etcd-server-ssl")
        with Dns(records) as dns:
            cluster.members[0].start_by(dns)
            works(cluster)
            log = cluster.members[0].log()
            assert '"msg":"got bootstrap from DNS for etcd-server","node":"m1=' in log, log


def wrong_records_are_refused():
    with cluster_of(KVORUM3) as cluster, Dns() as dns:
        first, second, _ = cluster.members
        missing = "error querying DNS SRV records for _{0} lookup _{0}._tcp.d.test on " + dns.address + ": no such host"
        prefix = "error setting up initial cluster: "
        names = hosts(cluster)

        dns.set(names)
        assert first.refuses(dns) == prefix + missing.format("etcd-server-ssl") + "; " + missing.format("etcd-server")

        dns.set(names + services(cluster)[1:])
        assert first.refuses(dns) == prefix + 'cannot find local etcd member "m1" in SRV records'

        dns.set(names + services(cluster) + [srv("etcd-server", "d.test", "m2.d.test", second.listen_port, 9)])
        error = first.refuses(dns)
        assert error.startswith("initial cluster ") and error.endswith(" has duplicate url"), error

        dns.set(names + services(cluster) + [srv("etcd-server", "d.test", "m1.d.test", first.listen_port, 9)])
        error = first.refuses(dns)
        assert error.startswith(f"failed to resolve {first.peer_url} to match --initial-cluster=m1={first.peer_url}"), \
            error

        dns.set(names + services(cluster, "etcd-server-ssl")[:1])
        assert first.refuses(dns) == (
            prefix + f"error querying DNS SRV records for _etcd-server-ssl bootstrap at https://m1.d.test:"
            f"{first.listen_port} from DNS for etcd-server-ssl has scheme mismatch with expected peer "
            f"{first.peer_url}; " + missing.format("etcd-server"))

        dns.set(services(cluster))
        assert first.refuses(dns) == prefix + f"lookup m1.d.test on {dns.address}: no such host"
        assert first.refuses(dns, own_url=f"http://127.0.0.1:{first.listen_port}").endswith(
            f"error querying DNS SRV records for _etcd-server lookup m1.d.test. on {dns.address}: no such host")

        dns.stop()
        assert first.refuses(dns).endswith(f"lookup m1.d.test on {dns.address}: connection refused")


def wrong_flags_are_refused():
    with tempfile.TemporaryDirectory() as folder:
        def says(text, *flags):
            result = subprocess.run([KVORUM, "--data-dir", os.path.join(folder, "d"), *flags], capture_output=True,
                                    text=True, timeout=PATIENCE, check=False)
            assert result.returncode == 1 and text in result.stderr, result.stderr
        says('--dns-server: \\"nowhere\\" is not the address of a DNS server', "--dns-server=nowhere")
        says("multiple discovery or bootstrap flags are set", "--discovery-srv=d.test",
             "--initial-cluster=default=http://localhost:2380")


TESTS = [
    three_members_find_each_other, the_suffix_selects_the_service, records_of_both_services_are_joined,
    wrong_records_are_refused, wrong_flags_are_refused
]

if __name__ == "__main__":
    run_tests(TESTS)
