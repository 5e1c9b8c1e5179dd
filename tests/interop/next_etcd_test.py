"""With the first preview of etcd 3.8, and with what its changelog announces."""

from pathlib import Path

import pytest
from calls import call, fields, start_grpc, varint
from tool import Tool

import cluster
from cluster import wait_until

pytestmark = [pytest.mark.part("etcd"), pytest.mark.etcd("3.8"), pytest.mark.ctest_prefix("etcd_3.8_next")]


def test_both_work_in_one_cluster(new_cluster):
    members = new_cluster(["kvorum", "kvorum", "etcd"])
    members.members[0].flags.append("--feature-gates=NonBlockingDefrag=true")
    members.start()
    for leader in reversed(members.members):
        members.move_leader(leader)
        for member in members.members:
            member.client().put("k", leader.name + member.name)
            assert members.members[0].client().get("k") == members.members[2].client().get("k") == leader.name + member.name
    follower = members.members[1]
    for method, message in (("KV/Put", fields("k")), ("KV/Range", fields("k")), ("Maintenance/Defragment", b"")):
        with start_grpc(follower.client_port, f"/etcdserverpb.{method}", message) as process:
            assert bytes([5 << 3]) + varint(members.members[0].id()) in process.stdout.read(), f"{method} has leader_id"
    assert "leader_id" not in call(follower, "kv/range", {"key": "aw=="})["header"]


def test_its_directory_is_taken_over_after_a_downgrade(new_cluster):
    members = new_cluster(["etcd"], ["--snapshot-count=10"])
    (member,) = members.start().members
    for i in range(30):
        member.client().put(f"k{i}", "v")

    def switch(kind, name):
        member.terminate()
        for file in Path(member.directory).glob("member/snap/*.snap"):
            file.unlink()  # 3.8 will write none
        member.kind, member.program = kind, name
        member.start()

    wait_until(lambda: member.status().get("storageVersion") == "3.8.0", "it has its own storage version")
    switch("kvorum", cluster.KVORUM)
    assert member.wait() == 1 and "downgrade enable 3.7" in member.log()
    switch("etcd", cluster.ETCD)
    members.wait_ready()
    Tool([member], members.folder).run("downgrade", "enable", "3.7")
    wait_until(lambda: member.status().get("storageVersion") == "3.7.0", "it is downgraded")
    switch("kvorum", cluster.KVORUM)
    members.wait_ready()
    assert len(member.client().prefix("k")) == 30
