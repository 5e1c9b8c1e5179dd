"""The data directories, archives and snapshot of release 0.4 give the responses that the release gave.

write_release_files.py has written the files and recorded the responses.
"""

import json
import subprocess
from pathlib import Path

from calls import call, metric, request
from storage_helpers import BIN, ctl, restore
from stored_files import ran_in_own_network, stored_cluster, unpacked

import cluster

RELEASE = "release-0.4"


def expected(folder):
    return json.loads((folder / "expected.json").read_text(encoding="utf-8"))


def check_responses(member, recorded):
    for path, body, response in recorded:
        actual = call(member, path, body)
        for field, value in response.items():
            assert actual.get(field) == value, f"{member.name}: {field} of {path} {body} is {str(actual.get(field))[:300]}"
    assert "8GiB" in ctl(member, "settings").stdout


def check_v2(member):
    assert json.loads(request(member.client_port, "GET", "/v2/keys/old")[1])["node"]["value"] == "api"


def check_members(members, recorded):
    for member in members.members:
        check_responses(member, recorded["data"] + recorded["history"])
        check_v2(member)
        assert member.id() == recorded["ids"][member.name]
        assert not list(Path(member.directory).rglob("damaged")), f"{member.name} has resynced"


def test_the_cluster_restarts_and_continues_its_archive():
    if ran_in_own_network():
        return
    with unpacked(RELEASE) as folder:
        archive = folder / "archive"
        timelines = sorted(archive.iterdir())
        for start in ("first", "second"):  # the second start opens what this release has left
            with stored_cluster(folder, f"--archive={archive}") as three:
                check_members(three, expected(folder))
                leader = three.leader()
                assert ctl(leader, "defrag", "--command-timeout=60s").returncode == 0
                leader.client().put("new", start)
                index = int(leader.status()["raftAppliedIndex"])
                cluster.wait_until(lambda index=index: metric(three.leader(), "kvorum_archive_position") >= index, "the write is archived")
        assert sorted(archive.iterdir()) == timelines
        subprocess.run([BIN / "kvorumutl", "verify", archive], check=True)
        assert subprocess.check_output([BIN / "kvorumutl", "get", archive, "new"]).strip() == b"second"


def test_a_restored_member_restarts():
    if ran_in_own_network():
        return
    with unpacked(RELEASE) as folder, stored_cluster(folder / "restored", size=1) as single:
        check_members(single, expected(folder / "restored"))


def test_both_archives_are_restored():
    with unpacked(RELEASE) as folder:
        for source, keys in ((folder, "none"), (folder / "restored", folder / "restored/archive.keys")):
            with cluster.Cluster(["kvorum"]) as single:
                (member,) = single.members
                member.start(found_by=["--join", member.peer_url, f"--restore-from={source}/archive", f"--restore-key-file={keys}"])
                single.wait_ready()
                check_responses(member, expected(source)["data"])
                check_v2(member)


def test_the_snapshot_is_restored():
    with unpacked(RELEASE) as folder, cluster.Cluster(["kvorum"]) as single:
        (member,) = single.members
        restore(single, member, folder / "snapshot.db")
        single.start()
        check_responses(member, expected(folder)["snapshot"])
