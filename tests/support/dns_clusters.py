"""Clusters whose members find each other by DNS SRV records, with and without TLS."""

import json
import os
import shutil
import subprocess

from dnsmasq import Dns, host, srv
from secure import SecureCluster, SecureMember

from cluster import Client, Cluster, Member, free_port, wait_until


class Named(Member):
    """A member that is known to the others by a name that only the DNS server knows."""

    @property
    def peer_url(self):
        return f"http://{self.name}.d.test:{self.advertised_port}"

    def start_by(self, dns, *flags, own_url=None):
        client = f"http://{self.endpoint}"
        argv = [self.program, "--name", self.name, "--data-dir", self.directory, "--listen-client-urls", client,
                "--advertise-client-urls", client, "--listen-peer-urls", f"http://127.0.0.1:{self.listen_port}",
                "--initial-advertise-peer-urls", own_url or self.peer_url, "--discovery-srv", "d.test",
                *self.flags, *flags]
        if self.kind == "kvorum":
            argv += ["--dns-server", dns.address]
        else:  # asks the servers of resolv.conf, at port 53: it gets one of its own
            resolv = self.directory + ".resolv"
            with open(resolv, "w") as file:
                file.write(f"nameserver {dns.host}\n")
            argv = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/resolv.conf && exec "$@"', resolv,
                    *argv, "--logger=zap", "--log-outputs=stderr"]
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def failure(self):
        """Why it did not start: the one line that says so."""
        assert self.wait() == 1, self.log()
        (line,) = [line for line in self.log().splitlines() if '"level":"fatal"' in line]
        return json.loads(line)["error"]

    def refuses(self, dns, *flags, own_url=None):
        """Its failure; it may be started again."""
        self.start_by(dns, *flags, own_url=own_url)
        error = self.failure()
        os.remove(self.log_path)
        shutil.rmtree(self.directory, ignore_errors=True)
        return error


def cluster_of(kinds):
    cluster = Cluster([])
    for number, kind in enumerate(kinds):
        name = f"m{number + 1}"
        cluster.members.append(Named(kind, name, os.path.join(cluster.folder, name), client_host_port=free_port()))
    return cluster


def hosts(cluster):
    return [host(f"{m.name}.d.test") for m in cluster.members]


def services(cluster, service="etcd-server"):
    return [srv(service, "d.test", f"{m.name}.d.test", m.listen_port, number, 7)
            for number, m in enumerate(cluster.members)]


def works(cluster):
    cluster.wait_ready()
    for member in cluster.members:
        member.client().put(f"from {member.name}", member.name)
    cluster.check_same()
    listed = cluster.members_listed()
    assert sorted(m["name"] for m in listed) == sorted(m.name for m in cluster.members), listed
    assert sorted(m["peerURLs"][0] for m in listed) == sorted(m.peer_url for m in cluster.members), listed


def lives_by(kinds, port=None):
    """Bootstrap, then restarts without the service's records, and with none but the names."""
    with cluster_of(kinds) as cluster, Dns(hosts(cluster) + services(cluster), port) as dns:
        for member in cluster.members:
            member.start_by(dns)
        works(cluster)
        leader = cluster.leader()
        leader.kill()
        cluster.leader()
        leader.start_by(dns)
        works(cluster)
        dns.set(hosts(cluster))
        for member in cluster.members:
            member.kill()
        for member in cluster.members:
            member.start_by(dns)
        works(cluster)


class SecureNamed(SecureMember):
    """Known to the others by a name that only the DNS server knows. For clients it has no TLS."""

    client_scheme = "http"
    dns = None

    def client(self):
        return Client(self.client_port)

    @property
    def peer_url(self):
        return f"https://{self.name}.d.test:{self.advertised_port}"

    def find(self, *flags, environment=()):
        """Starts by the domain's records."""
        client = f"http://{self.endpoint}"
        argv = [self.program, "--name", self.name, "--data-dir", self.directory, "--listen-client-urls", client,
                "--advertise-client-urls", client, "--listen-peer-urls", f"https://127.0.0.1:{self.listen_port}",
                "--initial-advertise-peer-urls", self.peer_url, "--discovery-srv", "d.test", *self.flags, *flags]
        if self.kind == "kvorum":
            argv += ["--dns-server", self.dns.address]
        else:  # asks the servers of resolv.conf, at port 53: it gets one of its own
            resolv = self.directory + ".resolv"
            with open(resolv, "w") as file:
                file.write(f"nameserver {self.dns.host}\n")
            argv = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/resolv.conf && exec "$@"', resolv,
                    *argv, "--logger=zap", "--log-outputs=stderr"]
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            env=dict(os.environ, **dict(environment)))


class NamedCluster(SecureCluster):
    member_class = SecureNamed

    def records(self):
        return [host(f"{m.name}.d.test") for m in self.members] + [
            srv("etcd-server-ssl", "d.test", f"{m.name}.d.test", m.listen_port) for m in self.members]

    def works(self):
        self.wait_ready()
        for member in self.members:
            member.client().put(f"from {member.name}", member.name)
        self.check_same()
        listed = self.members_listed()
        assert sorted(m["peerURLs"][0] for m in listed) == sorted(m.peer_url for m in self.members), listed


def finds_by_records(kinds, port=None):
    """Three members by _etcd-server-ssl._tcp records, each with a certificate of its name alone; restarts."""
    peer_tls = ("--peer-client-cert-auth", "--peer-trusted-ca-file={folder}/ca.pem")
    with NamedCluster(kinds, (), peer_tls) as cluster, Dns(cluster.records(), port) as dns:
        for member in cluster.members:
            cert, key = cluster.authority.make(f"of-{member.name}", f"DNS:{member.name}.d.test")
            member.flags += [f"--peer-cert-file={cert}", f"--peer-key-file={key}"]
            member.dns = dns
            member.find()
        cluster.works()
        assert any('"msg":"got bootstrap from DNS for etcd-server","node":"' in m.log() and "=https://" in m.log()
                   for m in cluster.members if m.kind == "kvorum")
        leader = cluster.leader()
        leader.kill()
        cluster.leader()
        leader.find()
        cluster.works()
        # A member with a name that is not its address's is refused.
        member = next(m for m in cluster.members if m.kind == "kvorum")
        url = f"https://127.0.0.1:{member.listen_port}/members"
        cluster.authority.make("elsewhere", "DNS:elsewhere.d.test")
        dns.set(cluster.records() + [host("elsewhere.d.test", "127.0.0.9")])
        assert "peerURLs" not in cluster.curl(url, "-k", certificate="elsewhere")
        wait_until(lambda: 'does not match any of DNSNames [\\"elsewhere.d.test\\"]' in member.log(), "it is refused")
        assert "peerURLs" in cluster.curl(url, "-k", "--interface", "127.0.0.9", certificate="elsewhere")
        # One with a wildcard is known by the name of its address.
        cluster.authority.make("any", "DNS:*.d.test")
        assert "peerURLs" in cluster.curl(url, "-k", "--interface", "127.0.0.9", certificate="any")
        assert "peerURLs" not in cluster.curl(url, "-k", certificate="any")
