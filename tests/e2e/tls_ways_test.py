"""Ways to a cluster with TLS: by DNS records, through proxies. usage: tls_ways_test.py TEST"""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "support"))
from cluster import *  # pylint: disable=wildcard-import,unused-wildcard-import,wrong-import-position
from dns_clusters import NamedCluster, finds_by_records
from dnsmasq import Dns
from grpc_proxy import GrpcProxy  # pylint: disable=wrong-import-position
from proxy import Proxy  # pylint: disable=wrong-import-position
from secure import SecureCluster

KVORUM3 = ("kvorum", "kvorum", "kvorum")


def members_find_each_other_by_secure_records():
    finds_by_records(KVORUM3)


def without_an_authority_the_domain_is_what_counts():
    """Members that the system's authorities vouch for have the domain in their certificates."""
    with NamedCluster(KVORUM3, (), ("--peer-client-cert-auth", "--peer-cert-allowed-hostname=d.test")) as cluster, Dns(cluster.records()) as dns:
        trust = {"SSL_CERT_FILE": cluster.authority.file}
        for member in cluster.members:
            names = f"DNS:{member.name}.d.test"
            cert, key = cluster.authority.make(f"of-{member.name}", names)
            member.flags += [f"--peer-cert-file={cert}", f"--peer-key-file={key}"]
            member.dns = dns
            member.find(environment=trust)
        member = cluster.members[0]
        wait_until(lambda: re.search(r"certificate is valid for m\d\.d\.test, not d\.test", member.log()),
                   "a certificate without the domain is refused")
        for member in cluster.members:
            cluster.authority.make(f"of-{member.name}", f"DNS:d.test,DNS:{member.name}.d.test")
        cluster.works()  # without a restart
        for member in cluster.members:
            member.kill()
        for member in cluster.members:
            member.find(environment=trust)
        cluster.works()


def made_certificates_do_for_records():
    with NamedCluster(KVORUM3, (), ("--peer-auto-tls",)) as cluster, Dns(cluster.records()) as dns:
        for member in cluster.members:
            member.dns = dns
            member.find()
        cluster.works()


def the_grpc_proxy_stands_before_a_secure_cluster():
    with SecureCluster(KVORUM3) as cluster:
        cluster.start()
        cluster.authority.make("nobody", cn="")
        towards = [f"--cacert={cluster.authority.file}", f"--cert={cluster.path('nobody.pem')}",
                   f"--key={cluster.path('nobody.key')}"]
        with GrpcProxy("kvorum", ",".join(m.endpoint for m in cluster.members), towards) as proxy:
            proxy.etcdctl("put", "a", "b")
            assert cluster.etcdctl("get", "a") == "a\nb\n"
        listening = [f"--cert-file={cluster.path('server.pem')}", f"--key-file={cluster.path('server.key')}"]
        with GrpcProxy("kvorum", ",".join(m.endpoint for m in cluster.members), towards + listening, tls=True) as proxy:
            result = subprocess.run(["etcdctl", f"--cacert={cluster.authority.file}", "--endpoints",
                                     f"https://{proxy.endpoint}", "get", "a"], env=dict(os.environ, ETCDCTL_API="3"),
                                    capture_output=True, text=True, check=False)
            assert result.stdout == "a\nb\n", result


def proxy_mode_stands_before_a_secure_cluster():
    with SecureCluster(KVORUM3) as cluster:
        cluster.start()
        tls = list(cluster.flags)
        towards_members = [flag for flag in tls if flag != "--client-cert-auth"]
        with Proxy("kvorum", cluster, towards_members) as proxy:  # its own clients come without TLS
            wait_until(lambda: len(proxy.endpoints() or []) == 3, "the proxy knows the members")
            url = f"http://{proxy.endpoint}"
            assert '"value":"1"' in cluster.curl(url + "/v2/keys/a", "-XPUT", "-dvalue=1")
            assert '"value":"1"' in cluster.curl(url + "/v2/keys/a", "-L")
            result = subprocess.run(["etcdctl", "--endpoints", proxy.endpoint, "put", "k", "v"], text=True,
                                    env=dict(os.environ, ETCDCTL_API="3"), capture_output=True, check=False)
            assert result.stdout == "OK\n", result
            assert cluster.etcdctl("get", "k") == "k\nv\n"
        # A certificate of its own towards the members, and TLS towards its clients.
        cluster.authority.make("proxy")
        secure = tls + [f"--client-cert-file={cluster.path('proxy.pem')}", f"--client-key-file={cluster.path('proxy.key')}"]
        proxy = Proxy("kvorum", cluster, secure)
        command = [word.replace("http://", "https://") if word == f"http://{proxy.endpoint}" else word
                   for word in proxy.command()]
        proxy.command = lambda: command
        url = f"https://{proxy.endpoint}/v2"
        proxy.endpoints = lambda: "https://" in cluster.curl(url + "/config/local/proxy")
        with proxy:
            assert '"value":"1"' in cluster.curl(url + "/keys/a")
            assert "failed" in cluster.curl(url + "/keys/a", certificate=None)


def the_gateway_is_transparent():
    with SecureCluster(KVORUM3) as cluster:
        cluster.start()
        port = free_port()
        log = open(os.path.join(cluster.folder, "gateway.log"), "ab")
        gateway = subprocess.Popen([KVORUM, "gateway", "start", f"--listen-addr=127.0.0.1:{port}",
                                    f"--endpoints={','.join(m.endpoint for m in cluster.members)}"], stdout=log, stderr=log)
        try:
            wait_until(lambda: "etcdserver" in cluster.curl(f"https://127.0.0.1:{port}/version"), "it passes on")
        finally:
            gateway.kill()
            gateway.wait()
            log.close()


TESTS = [
    members_find_each_other_by_secure_records, without_an_authority_the_domain_is_what_counts,
    made_certificates_do_for_records, the_grpc_proxy_stands_before_a_secure_cluster,
    proxy_mode_stands_before_a_secure_cluster, the_gateway_is_transparent
]

if __name__ == "__main__":
    run_tests(TESTS)
