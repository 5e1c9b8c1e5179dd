"""The data directories and the archive of a cluster of release 0.3 open with all their data.

The directories have the merged identity file and a WAL with sync marks. The members were killed right after their last write.
"""

import contextlib
import os
import subprocess
import sys
import tempfile
from pathlib import Path

E2E = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(E2E.parent / "support"))
import cluster

KEYS = {f"key/{i % 20}": f"value {i}" for i in range(50)}
MEMBER_IDS = {"m1": 0x42ECF0D7AF521341, "m2": 0xC70A3B8A969F6633, "m3": 0x6421C0A90BF81FED}


@contextlib.contextmanager
def unpacked(name="release-0.3"):
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["tar", "-xJf", E2E / f"testdata/{name}.tar.xz", "-C", folder], check=True)
        yield folder


def the_cluster_restarts():
    """The members know each other's ports, so the test runs in a network namespace of its own."""
    if "KVORUM_TEST_OWN_NETWORK" not in os.environ:
        subprocess.run(["unshare", "--map-root-user", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh", sys.executable, "-B",
                        __file__, "the_cluster_restarts"], env=os.environ | {"KVORUM_TEST_OWN_NETWORK": "1"}, check=True)
        return
    with unpacked() as folder, cluster.Cluster(["kvorum"] * 3) as three:
        for number, member in enumerate(three.members, 1):
            member.directory = os.path.join(folder, member.name)
            member.listen_port = member.advertised_port = 41380 + number
        for member in three.members:
            member.start(found_by=["--join", ",".join(one.peer_url for one in three.members)])
        three.wait_ready()
        for member in three.members:
            assert member.id() == MEMBER_IDS[member.name]
            client = member.client()
            assert (client.prefix("key/"), client.get("last")) == (KEYS, "1")
            hashed = client.call("maintenance/hashkv", {"revision": "54"})
            assert (hashed["hash"], hashed["compact_revision"]) == (1909607307, "20"), hashed
            assert not list(Path(member.directory).rglob("damaged")), f"{member.name} has resynced"


def the_archive_is_restored():
    with unpacked() as folder, cluster.Cluster(["kvorum"]) as single:
        (member,) = single.members
        member.start(found_by=["--join", member.peer_url, "--restore-from", os.path.join(folder, "archive")])
        single.wait_ready()
        assert (member.client().prefix("key/"), member.client().get("late")) == (KEYS, "1")


if __name__ == "__main__":
    cluster.run_tests([the_cluster_restarts, the_archive_is_restored])
