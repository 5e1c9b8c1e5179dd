"""Compression together with etcd."""

import subprocess

import etcd_release
import pytest
from calls import metric
from compressible import (
    KVORUMUTL,
    QUICK,
    await_compressed_wal,
    check_content,
    fill,
    restart,
    size,
)
from tool import Tool

import cluster

pytestmark = pytest.mark.part("etcd")


def test_a_compressed_wal_is_converted_for_etcd():
    with cluster.Cluster(["kvorum"], flags=["--cluster-version-limit=3.4", "--backend-batch-interval=1h"]) as members:
        (member,) = members.start().members
        Tool([member], members.folder).run("settings", "set", "compression", "on")
        await_compressed_wal(members, member)
        member.terminate()
        subprocess.run([KVORUMUTL, "migrate", "--data-dir", member.directory, "--to=etcd-3.4"], check=True)
        member.kind, member.flags = "etcd", []
        restart(members, member, cluster.ETCD)
        check_content(member)


def test_defragmentation_compresses_and_there_is_a_way_back_to_etcd():
    with cluster.Cluster(["kvorum"], flags=["--cluster-version-limit=3.4"]) as members:
        (member,) = members.members
        restart(members, member, extra=["--compression=false"])
        written = fill(member)
        member.terminate()
        restart(members, member, extra=["--compression"])
        assert size(member) > written
        Tool([member], members.folder).run("defrag")
        assert size(member) < written / 3
        member.terminate()

        restart(members, member)
        Tool([member], members.folder).run("defrag")
        assert size(member) < written / 3 and metric(member, "kvorum_database_compresses") == 1
        member.terminate()
        assert subprocess.run([KVORUMUTL, "defrag", "--data-dir", member.directory, "--compression", "false"], check=False).returncode == 1
        subprocess.run([KVORUMUTL, "defrag", "--data-dir", member.directory, "--compression"], check=True)
        subprocess.run([KVORUMUTL, "migrate", "--data-dir", member.directory, "--target-version=3.4"], check=True)
        member.kind, member.flags = "etcd", []
        restart(members, member, cluster.ETCD)
        check_content(member)


@pytest.mark.part("ci")
@pytest.mark.needs("etcd_3.7")
def test_etcd_joins_a_compressing_cluster_and_takes_over_a_member():
    etcd = etcd_release.program(etcd_release.NEWEST)
    with cluster.Cluster(["kvorum"] * 3, flags=QUICK) as members:
        first, second, _ = members.start().members
        await_compressed_wal(members, first)
        joiner = members.add("etcd", start=False)
        joiner.program, joiner.flags = etcd, []
        joiner.start(members.initial_cluster(), state="existing")
        members.wait_ready()
        fill(first)
        second.terminate()
        subprocess.run([KVORUMUTL, "migrate", "--data-dir", second.directory, f"--to=etcd-{etcd_release.NEWEST}"], check=True)
        second.kind, second.flags = "etcd", []
        restart(members, second, etcd)
        members.move_leader(joiner)
        fill(first)
        members.check_same()
        check_content(second)


@pytest.mark.needs("etcd_3.6", "etcd_3.7")
def test_etcd_stops_at_a_compressed_entry_and_loses_nothing():
    for version in ("3.4", "3.6", "3.7"):
        etcd = cluster.ETCD if version == "3.4" else etcd_release.program(version)
        with cluster.Cluster(["kvorum"], flags=[f"--cluster-version-limit={version}"] * (version != "3.7")) as members:
            (member,) = members.start().members
            Tool([member], members.folder).run("settings", "set", "compression", "on")
            await_compressed_wal(members, member)
            member.terminate()
            member.kind, member.program, member.flags = "etcd", etcd, []
            for _ in range(3):
                member.start()
                assert member.wait() != 0
            assert "not implemented" in member.log()
            member.kind = "kvorum"
            restart(members, member)
            check_content(member)
