"""The data directories and the archive of a cluster of release 0.3 open with all their data.

The directories have the merged identity file and a WAL with sync marks. The members were killed right after their last write.
"""

import os
from pathlib import Path

from stored_files import ran_in_own_network, stored_cluster, unpacked

import cluster

KEYS = {f"key/{i % 20}": f"value {i}" for i in range(50)}
MEMBER_IDS = {"m1": 0x42ECF0D7AF521341, "m2": 0xC70A3B8A969F6633, "m3": 0x6421C0A90BF81FED}


def test_the_cluster_restarts():
    if ran_in_own_network():
        return
    with unpacked("release-0.3") as folder, stored_cluster(folder) as three:
        for member in three.members:
            assert member.id() == MEMBER_IDS[member.name]
            client = member.client()
            assert (client.prefix("key/"), client.get("last")) == (KEYS, "1")
            hashed = client.call("maintenance/hashkv", {"revision": "54"})
            assert (hashed["hash"], hashed["compact_revision"]) == (1909607307, "20"), hashed
            assert not list(Path(member.directory).rglob("damaged")), f"{member.name} has resynced"


def test_the_archive_is_restored():
    with unpacked("release-0.3") as folder, cluster.Cluster(["kvorum"]) as single:
        (member,) = single.members
        member.start(found_by=["--join", member.peer_url, "--restore-from", os.path.join(folder, "archive")])
        single.wait_ready()
        assert (member.client().prefix("key/"), member.client().get("late")) == (KEYS, "1")
