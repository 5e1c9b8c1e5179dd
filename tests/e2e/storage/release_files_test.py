"""The data directories, archives and snapshot of each release from 0.4 on give the responses that the release gave.

write_release_files.py has written the files and recorded the responses.
"""

import json
import subprocess
from pathlib import Path

import pytest
from calls import call, metric, refusal, request
from fleet import logs
from histories import FORCE, is_forced_out
from shadows import SHADOW
from storage import BIN, ctl, restore
from stored_files import (
    check_epochs_and_parity,
    place_shadow,
    ran_in_own_network,
    revision_ages,
    stored_cluster,
    stored_etcd,
    stored_members,
    unpacked,
)

import cluster

VERSIONS = ("0.4", "1.0.0-rc.1", "1.0.0", "1.1.0", "2.0.0")


def each_release(since=VERSIONS[0]):
    """Runs a test with the files of each release, beginning with the one that first wrote what the test reads."""
    return pytest.mark.parametrize("release", [
        pytest.param(f"release-{version}", marks=pytest.mark.ctest_prefix(f"release_{version.replace('.', '_')}_files"))
        for version in VERSIONS[VERSIONS.index(since):]])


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


@each_release()
def test_the_cluster_restarts_and_continues_its_archive(release):
    if ran_in_own_network():
        return
    with unpacked(release) as folder:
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


@each_release()
def test_a_restored_member_restarts(release):
    if ran_in_own_network():
        return
    with unpacked(release) as folder, stored_cluster(folder / "restored", size=1) as single:
        check_members(single, expected(folder / "restored"))


@each_release()
def test_both_archives_are_restored(release):
    with unpacked(release) as folder:
        for source, keys in ((folder, "none"), (folder / "restored", folder / "restored/archive.keys")):
            with cluster.Cluster(["kvorum"]) as single:
                (member,) = single.members
                member.start(found_by=["--join", member.peer_url, f"--restore-from={source}/archive", f"--restore-key-file={keys}"])
                single.wait_ready()
                check_responses(member, expected(source)["data"])
                check_v2(member)


@each_release()
def test_the_snapshot_is_restored(release):
    with unpacked(release) as folder, cluster.Cluster(["kvorum"]) as single:
        (member,) = single.members
        restore(single, member, folder / "snapshot.db", "--bump-revision=0")
        single.start()
        check_responses(member, expected(folder)["snapshot"])
        if release >= "release-2.0.0":  # earlier snapshots have no v2 keys
            check_v2(member)


@each_release(since="2.0.0")
def test_the_record_totals_give_the_same_size(release):
    if ran_in_own_network():
        return
    with unpacked(release) as folder, stored_members(folder / "totals", size=1) as single:
        (member,) = single.members
        assert b"record_totals" in Path(member.directory, "member/backend/data.mdb").read_bytes()
        single.start()
        # Each start rewrites a few records of its own, whose numbers vary in length.
        assert int(member.status()["dbSizeInUse"]) == pytest.approx(expected(folder / "totals")["in_use"], abs=50)


def test_the_release_candidate_has_epochs_and_parity():
    with unpacked("release-1.0.0-rc.1") as folder:
        check_epochs_and_parity(folder)


def test_the_revision_ages_of_the_release_candidate_continue():
    if ran_in_own_network():
        return
    with unpacked("release-1.0.0-rc.1") as folder:
        revision, stored_age = min(revision_ages(folder / "m1").items())
        with stored_cluster(folder) as three:
            member = three.members[0]
            assert revision < member.client().revision(), "the age could have been measured after the restart"
            cluster.wait_until(lambda: revision_ages(member.directory).get(revision, 0) > stored_age, "the age has grown")


@each_release(since="1.0.0")
def test_forced_starts_are_remembered(release):
    if ran_in_own_network():
        return
    with unpacked(release) as folder:
        with stored_members(folder / "forced-twice") as three:
            forced, yielded, unaware = three.members
            yielded.start()
            assert is_forced_out(yielded), "the member must remember the forced member, which is down"
            forced.start()
            three.wait_ready([forced])
            assert forced.client().get("k") == "forced"
            unaware.start()
            assert is_forced_out(unaware), "the forced member must remember its ancestors"
        with stored_members(folder / "served-beside") as three:
            for member in three.members:
                member.start()
                logs(member, "now serving peer")
            three.wait_ready()
            assert [member.client().get("k") for member in three.members] == ["forced", "old", "old"]


@each_release(since="1.1.0")
def test_a_refused_flag_is_spent(release):
    if ran_in_own_network():
        return
    with unpacked(release) as folder, stored_members(folder / "refused") as three:
        refused, *others = three.members
        refused.start(extra=[FORCE])
        logs(refused, "ignoring force-new-cluster")
        for member in others:
            member.start()
        three.wait_ready()
        assert refused.client().get("k") == "new"


@each_release(since="1.1.0")
def test_the_prefix_quota_holds(release):
    if ran_in_own_network():
        return
    with unpacked(release) as folder, stored_cluster(folder) as three:
        assert "prefix quota exceeded" in refusal(three.leader(), "kv/put", {"key": cluster.text64("full/2")})


@each_release(since="1.1.0")
def test_the_shadow_keeps_its_evidence(release):
    if ran_in_own_network():
        return
    with unpacked(release) as folder, stored_etcd(folder / "shadow") as etcd:
        stored = expected(folder / "shadow")
        (listed,) = (one for one in etcd.start().members_listed() if one.get("isLearner"))
        shadow = etcd.new_member("kvorum", "trial", SHADOW)
        place_shadow(shadow, folder / "shadow")
        shadow.listen_port = shadow.advertised_port = int(listed["peerURLs"][0].rpartition(":")[2])
        shadow.start(etcd.initial_cluster(), "existing")
        report = json.loads(cluster.wait_until(lambda: subprocess.run(
            [BIN / "kvorumctl", "--endpoints", shadow.endpoint, "shadow", "report", "-w", "json"], capture_output=True, check=False).stdout,
            "the shadow reports"))
        assert report["since_unix_seconds"] == stored["since_unix_seconds"] and not report["passed"]
        assert report["comparisons"] >= stored["comparisons"] and report["differences"] >= stored["differences"] > 0
        assert b"wrong-value" in Path(shadow.directory, "shadow/difference.db").read_bytes() and report["kept_file"]
