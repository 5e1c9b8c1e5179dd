"""A cluster of etcd with authentication and TLS, whose members are replaced with Kvorum and back as docs/guide/migration.md describes."""

import contextlib
import os
import re
from collections.abc import Iterator
from pathlib import Path

import etcd_release
from packaged import PASSWORD, LoggingInClient
from secure import SecureCluster, SecureMember
from tool import run

import cluster
from cluster import text64

DEBIAN_RELEASE = "3.4"
FIRST_WITHOUT_OLDER_CLIENTS = (3, 6, 9)
# Starts the cluster of the guide's section "Member by member".
THREE_OF_ETCD = """
for i in 1 2 3; do
  etcd --name "e$i" --data-dir "/var/lib/e$i" --initial-cluster-token old \\
    --initial-cluster e1=http://10.0.0.1:2380,e2=http://10.0.0.2:2380,e3=http://10.0.0.3:2380 \\
    --listen-peer-urls "http://10.0.0.$i:2380" --initial-advertise-peer-urls "http://10.0.0.$i:2380" \\
    --listen-client-urls "http://10.0.0.$i:2379" --advertise-client-urls "http://10.0.0.$i:2379" 2> "/var/lib/e$i.log" &
done
first() { etcdctl --endpoints 10.0.0.1:2379 "$@"; }
until first put greeting hello; do sleep 0.1; done
first user add root:secret
first user grant-role root root
first auth enable
"""


def use_etcdctl_of(release: str) -> None:
    """Puts that release's etcdctl first in the PATH."""
    if release != DEBIAN_RELEASE:
        os.environ["PATH"] = f"{Path(etcd_release.program(release, 'etcdctl')).parent}{os.pathsep}{os.environ['PATH']}"
    assert f"etcdctl version: {release}." in run("etcdctl", "version")


class MigratingMember(SecureMember):
    def client(self) -> LoggingInClient:
        return LoggingInClient(self.client_port, self.context)


class Migration(SecureCluster):
    """Three members of `cluster.ETCD`. The users are root, and ann with the password ann, who may use the keys below ann/.

    Clients have no certificates, because a certificate would count as a login."""

    member_class = MigratingMember

    def __init__(self, *flags: str) -> None:
        version = tuple(int(number) for number in re.findall(r"\d+", run(cluster.ETCD, "--version"))[:3])
        self.release = f"{version[0]}.{version[1]}"
        self.kvorum_flags = ["--enable-v2=false", *(["--older-clients"] if version < FIRST_WITHOUT_OLDER_CLIENTS else [])]
        if self.release != etcd_release.NEWEST:
            self.kvorum_flags.append(f"--cluster-version-limit={self.release}")
        super().__init__(["etcd"] * 3, client_tls=self.CLIENT_TLS[:2], flags=["--bcrypt-cost=4", "--quota-backend-bytes=1000000000", *flags])
        self.trust(certificate=None)

    def bootstrap(self) -> Migration:
        self.start()
        with contextlib.closing(self.any_client()) as client:
            for name, password in (("root", PASSWORD), ("ann", "ann")):
                client.call("auth/user/add", {"name": name, "password": password})
                client.call("auth/role/add", {"name": name})
                client.call("auth/user/grant", {"user": name, "role": name})
            client.call("auth/role/grant", {"name": "ann", "perm": {"permType": "READWRITE", "key": text64("ann/"), "range_end": text64("ann0")}})
            client.call("auth/enable", {})
        self.etcdctl_flags = [*self.etcdctl_flags, f"--user=root:{PASSWORD}"]
        return self

    def flags_of(self, kind: str) -> list[str]:
        return self.kvorum_flags if kind == "kvorum" else []

    def in_place(self, kind: str) -> Iterator[None]:
        """Restarts each member as `kind` on the same data directory, and yields after each."""
        for member in self.members:
            member.terminate()
            if kind == "etcd":
                run(cluster.KVORUM + "utl", "migrate", "--data-dir", member.directory, "--to", f"etcd-{self.release}")
            member.kind, member.program = kind, cluster.KVORUM if kind == "kvorum" else cluster.ETCD
            member.start(self.initial_cluster(), "existing", self.flags_of(kind))
            self.wait_ready()
            yield

    def member_by_member(self, kind: str) -> Iterator[None]:
        """Adds a member of `kind` and removes an old member, and yields after each replacement."""
        for old in list(self.members):
            self.add(kind, flags=self.flags_of(kind))
            self.wait_ready()
            self.remove(old).kill()
            self.wait_ready()
            yield
