"""Compression together with earlier releases and with etcd."""

import subprocess
from pathlib import Path

import etcd_release
import kvorum_release
import pytest
from calls import metric
from compression_test import (
    KVORUMUTL,
    QUICK,
    await_compressed_wal,
    check_content,
    fill,
    restart,
    size,
    wal_growth,
)
from tool import Tool

import cluster

pytestmark = pytest.mark.part("releases")


def files_of(member):
    return {path: path.read_bytes() for path in Path(member.directory).rglob("*") if path.is_file() and path.suffix != ".tmp"}


def check_refusal(members, member, released):
    """`member` is stopped, and has compressed entries in its WAL."""
    before = files_of(member)
    member.program = released
    member.start(members.initial_cluster())
    assert member.wait() == 1 and 'database format \\"kvorum-backend 3' in member.log(), member.log()
    after = files_of(member)
    assert after == before, [path for path in after | before if after.get(path) != before.get(path)]


@pytest.mark.needs("etcd_3.6", "etcd_3.7", "kvorum_release_0.1", "kvorum_release_0.3")
def test_a_compressed_wal_is_converted_for_the_release_and_for_etcd():
    released = kvorum_release.program()
    with cluster.Cluster(["kvorum"], flags=["--cluster-version-limit=3.4", "--backend-batch-interval=1h"]) as members:
        (member,) = members.start().members
        Tool([member], members.folder).run("settings", "set", "compression", "on")
        await_compressed_wal(members, member)
        member.kill()
        check_refusal(members, member, released)
        subprocess.run([KVORUMUTL, "migrate", "--data-dir", member.directory, "--to=kvorum-0.3"], check=True)
        subprocess.run([KVORUMUTL, "defrag", "--data-dir", member.directory, "--compression=false"], check=True)
        restart(members, member, released)
        check_content(member)
        member.terminate()

        restart(members, member)
        Tool([member], members.folder).run("settings", "set", "compression", "on")
        await_compressed_wal(members, member)
        member.terminate()
        subprocess.run([KVORUMUTL, "migrate", "--data-dir", member.directory, "--to=etcd-3.4"], check=True)
        member.kind, member.flags = "etcd", []
        restart(members, member, cluster.ETCD)
        check_content(member)


@pytest.mark.needs("etcd_3.6", "etcd_3.7", "kvorum_release_0.1", "kvorum_release_0.3")
def test_a_database_that_is_rebuilt_from_a_compressed_wal_stops_the_release(new_cluster):
    members = new_cluster(["kvorum"], flags=["--unsafe-no-fsync"])
    (member,) = members.start().members
    await_compressed_wal(members, member)
    member.terminate()
    Path(member.directory, "member/backend/data.mdb").unlink()
    restart(members, member, extra=["--compression=false"])
    check_content(member)
    member.terminate()
    check_refusal(members, member, kvorum_release.program())


@pytest.mark.needs("etcd_3.6", "etcd_3.7", "kvorum_release_0.1", "kvorum_release_0.3")
def test_there_is_a_way_back_to_the_release_and_to_etcd():
    released = kvorum_release.program()
    with cluster.Cluster(["kvorum"], flags=["--cluster-version-limit=3.4"]) as members:
        (member,) = members.members
        restart(members, member, released)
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
        subprocess.run([KVORUMUTL, "defrag", "--data-dir", member.directory], check=True)
        member.program = released
        member.start(members.initial_cluster())
        assert member.wait() == 1 and 'database format \\"kvorum-backend 2' in member.log()
        subprocess.run([KVORUMUTL, "defrag", "--data-dir", member.directory, "--compression=false"], check=True)
        restart(members, member, released)
        check_content(member)
        member.terminate()

        subprocess.run([KVORUMUTL, "defrag", "--data-dir", member.directory, "--compression"], check=True)
        subprocess.run([KVORUMUTL, "migrate", "--data-dir", member.directory, "--target-version=3.4"], check=True)
        member.kind, member.flags = "etcd", []
        restart(members, member, cluster.ETCD)
        check_content(member)


@pytest.mark.needs("etcd_3.6", "etcd_3.7", "kvorum_release_0.1", "kvorum_release_0.3")
def test_an_upgraded_cluster_keeps_its_wal_and_can_go_back_after_the_switch():
    released = kvorum_release.program("0.3")
    with cluster.Cluster(["kvorum"] * 3, flags=["--compression"]) as members:
        for member in members.members:
            member.program = released
        first, second, _ = members.start().members
        for member in members.members:
            fill(first)
            member.terminate()
            restart(members, member)
        assert min(wal_growth(members, first)) > 1
        tool = Tool([first], members.folder)
        cluster.wait_until(lambda: "command" in tool.run("settings", "set", "compression", "on", status=None), "the setting is on")
        await_compressed_wal(members, first)
        for member in members.members:
            member.kill()
            check_refusal(members, member, released)
            subprocess.run([KVORUMUTL, "migrate", "--data-dir", member.directory, "--to=kvorum-0.3"], check=True)
            restart(members, member, released)
            fill(second)
            members.check_same()
        check_content(first)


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


@pytest.mark.needs("etcd_3.6", "etcd_3.7", "kvorum_release_0.1", "kvorum_release_0.3")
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
