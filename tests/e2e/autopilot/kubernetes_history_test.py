"""With auto-maintenance, the leader leaves compaction to Kubernetes only while there is room."""

import contextlib

import pytest
from calls import metric
from tool import Tool, alone

import cluster
from cluster import wait_until

QUOTA = 8 << 20
FLAG = f"--quota-backend-bytes={QUOTA}"
HOT = "/registry/configmaps/team/hot"
AHEAD = "compacted ahead of Kubernetes"


def in_use(member):
    return int(member.status()["dbSizeInUse"])


def test_the_leader_compacts_before_history_fills_the_quota(new_cluster):
    members = new_cluster(["kvorum"] * 3, [FLAG, "--auto-maintenance", "--unsafe-no-fsync", *cluster.STABLE_LEADER]).start()
    leader, client, tool = members.leader(), members.followers()[0].client(), Tool(members.members, members.folder)
    first = client.put("compact_rev_key", "0")
    for _ in range(QUOTA * 3 // 4 // 100_000):
        client.put(HOT, cluster.noise(100_000))
    wait_until(lambda: in_use(leader) > 0.7 * QUOTA and metric(leader, "kvorum_live_data_bytes"), "the leader has measured the history")
    assert "Kubernetes" not in tool.run("status")
    tool.run("get", "compact_rev_key", f"--rev={first}")

    for _ in range(3 * QUOTA // 100_000):
        revision = client.put(HOT, cluster.noise(100_000))
    wait_until(lambda: AHEAD in tool.run("status") and in_use(leader) < QUOTA, "status reports the compaction")
    assert any("compacting ahead of Kubernetes" in cluster.tail(member.log_path, 10_000) for member in members.members)
    assert not tool.run("alarm", "list")
    tool.run("get", HOT, f"--rev={revision - 10}")
    # The API servers compare the key's version to decide which of them compacts.
    assert tool.run("get", "compact_rev_key", "-w", "fields").count('"Version" : 1\n') == 1

    tool.run("compaction", str(client.put("compact_rev_key", str(revision))))
    wait_until(lambda: "Kubernetes" not in tool.run("status"), "Kubernetes is in charge again")


def test_large_old_revisions_are_compacted_only_as_far_as_needed():
    with alone("kvorum", FLAG, "--unsafe-no-fsync") as tool:
        (member,) = tool.members
        client = member.client()
        client.put("compact_rev_key", "0")
        large = [client.put(HOT, cluster.noise(100_000)) for _ in range(QUOTA * 86 // 100 // 100_000)]
        for number in range(1000):
            client.put("/registry/leases/node", str(number))
        tool.run("settings", "set", "auto-maintenance", "on")
        wait_until(lambda: AHEAD in tool.run("status") and in_use(member) < 0.85 * QUOTA, "the leader has compacted")
        tool.run("get", HOT, f"--rev={large[len(large) // 2]}")


@pytest.mark.parametrize("flags", [[], ["--leave-for-etcd"], ["--auto-compaction-retention=8"]],
                         ids=["a_full_cluster_recovers", "a_full_cluster_of_kubeadm_recovers", "a_full_cluster_with_a_retention_recovers"])
def test_turning_the_setting_on(flags):
    with alone("kvorum", FLAG, *flags) as tool:
        client = tool.members[0].client()
        client.put("compact_rev_key", "0")
        with contextlib.suppress(cluster.Refused):
            while client.put(HOT, cluster.noise(100_000)) < 200:
                pass
        wait_until(lambda: "NOSPACE" in tool.run("alarm", "list"), "there is an alarm")
        tool.run("settings", "set", "auto-maintenance", "on")
        wait_until(lambda: tool.run("put", "compact_rev_key", "1", status=None) == "OK\n", "writes work again")
