"""A member never differs silently from the etcd members of its cluster (docs/guide/migration.md, "When the data differs")."""

import contextlib
import json
import random
import subprocess
import threading
from pathlib import Path

import pytest
from calls import call, login, metric, request
from contested import (
    CONTESTED,
    DENIED,
    EMPTY_GRANT,
    ORDINARY,
    Check,
    MixedCluster,
    check_of,
    data_of,
    nested_put,
    send,
)
from migration import DEBIAN_RELEASE
from tool import KVORUMCTL

import cluster
from cluster import text64, wait_until

RELEASES = (DEBIAN_RELEASE, "3.5", "3.6", "3.7")
in_part_etcd = pytest.mark.part("etcd")


def cell(name, release, seed, part="etcd"):
    marks = [pytest.mark.part(part), *([pytest.mark.etcd(release)] if release != DEBIAN_RELEASE else [])]
    return pytest.param(seed, id=f"{name}_{release}_seed_{seed}", marks=marks)


def status(member):
    # With long timeouts, the command would wait for the leader's hidden client URL.
    command = [KVORUMCTL, "--endpoints", member.endpoint, "--user=root:root", "status"]
    return wait_until(lambda: " ".join(subprocess.run(command, capture_output=True, text=True, check=False).stdout.split()), "the status")


def await_same_data(members):
    def is_same():
        found = [data_of(member) for member in members.members]
        return None not in found and all(data == found[0] for data in found)

    wait_until(is_same, "all members have the same data")


def kept_files(member):
    return list(Path(member.directory).glob("member/snap/damaged/mismatch/*"))


def hashes_taken(members):
    return sum(metric(member, "etcd_mvcc_hash_rev_duration_seconds_count") for member in members.of_kind("etcd"))


@pytest.mark.parametrize("seed", [cell("screening", release, 1) for release in RELEASES])
def test_a_kvorum_member_proposes_no_contested_entry(new_cluster, seed):
    members = new_cluster(["etcd", "etcd", "kvorum"], cluster_class=MixedCluster).bootstrap()
    kvorum, generator = members.members[2], random.Random(seed)
    for alarm in (contextlib.nullcontext(), members.without_space()):
        with alarm:
            members.send_random(generator, ORDINARY + DENIED + CONTESTED, [kvorum], 60)
    await_same_data(members)
    assert "differs from etcd" not in kvorum.log()


@in_part_etcd
def test_load_and_denied_requests_cause_no_report_and_no_hash(new_cluster):
    members = new_cluster(["etcd", "etcd", "kvorum"], cluster_class=MixedCluster).bootstrap()
    etcd, _, kvorum = members.members
    wait_until(lambda: check_of(kvorum) == Check.PASSED, "the first comparison")
    stop = threading.Event()

    def write():
        token = login(etcd, "root")
        while not stop.is_set():
            call(etcd, "kv/put", {"key": text64("load")}, token)

    with contextlib.ExitStack() as writers:
        for thread in [threading.Thread(target=write) for _ in range(4)]:
            thread.start()
            writers.callback(thread.join)
        writers.callback(stop.set)
        members.send_random(random.Random(1), DENIED, members.members, 100)
        for _ in range(5):
            kvorum.terminate()
            kvorum.start(members.initial_cluster(), "existing")
            members.wait_ready()
            wait_until(lambda: check_of(kvorum) == Check.PASSED, "a comparison under load")
    assert "differs from etcd" not in kvorum.log()
    assert hashes_taken(members) == 0


@pytest.mark.parametrize(("leads", "hides_metrics"), [
    pytest.param(False, False, id="outvoted_follower", marks=in_part_etcd),
    pytest.param(False, True, id="outvoted_follower_without_metrics"),
    pytest.param(True, False, id="outvoted_leader"),
    pytest.param(True, True, id="outvoted_leader_without_metrics", marks=in_part_etcd),
])
def test_an_outvoted_member_serves_no_other_data_and_resyncs(new_cluster, leads, hides_metrics):
    members = new_cluster(["etcd", "etcd", "kvorum"], cluster_class=MixedCluster, hides_metrics=hides_metrics).bootstrap()
    etcd, _, kvorum = members.members
    members.move_leader(kvorum if leads else etcd)
    wait_until(lambda: check_of(kvorum) == (Check.UNCONFIRMED if hides_metrics else Check.PASSED), "the first comparison")
    assert ("is unconfirmed" in status(kvorum) and "endpoint hashkv" in status(kvorum)) == hides_metrics
    token = login(kvorum, "root")
    with contextlib.closing(kvorum.client().connect(cluster.PATIENCE)) as connection:
        connection.request("POST", "/v3/watch", json.dumps({"create_request": {"key": text64("idle")}}), {"Authorization": token})
        watch = connection.getresponse()
        assert b"created" in watch.readline()
        assert send(etcd, nested_put("secret/new"))
        assert b"differs from etcd" in watch.readline()
    assert request(kvorum.client_port, "GET", "/livez")[0] == 200
    assert wait_until(lambda: data_of(kvorum), "the member serves again") == data_of(etcd)
    assert [path.name for path in kept_files(kvorum)] == ["db"]
    assert (hashes_taken(members) > 0) == hides_metrics
    kvorum.client().put("afterwards", "v")
    kvorum.kill()
    kvorum.start(members.initial_cluster(), "existing")
    await_same_data(members)


@in_part_etcd
def test_a_member_with_more_revisions_than_etcd_resyncs(new_cluster):
    members = new_cluster(["etcd", "etcd"], cluster_class=MixedCluster, hides_metrics=True).bootstrap()
    etcd = members.members[0]
    assert send(etcd, EMPTY_GRANT)
    kvorum = members.add("kvorum")
    members.wait_ready()
    wait_until(lambda: check_of(kvorum) == Check.SUSPECT, "the member doubts its auth revision")
    assert "may differ from etcd's" in status(kvorum)
    # etcd drops this write.
    assert send(kvorum, ORDINARY[0]("dropped"))
    wait_until(lambda: send(etcd, ORDINARY[0]("kept")) and kept_files(kvorum), "the member notices the difference")
    await_same_data(members)
    assert send(kvorum, ORDINARY[0]("afterwards"))
    await_same_data(members)


@in_part_etcd
def test_without_a_majority_of_etcd_a_person_chooses(new_cluster):
    members = new_cluster(["etcd", "kvorum", "kvorum"], cluster_class=MixedCluster).bootstrap()
    etcd, kvorum, _ = members.members
    assert send(etcd, nested_put("secret/new"))
    wait_until(lambda: check_of(kvorum) == Check.DISPUTED, "the difference is reported")
    assert "differs from etcd's: on the etcd member m1, the revision is 1 higher than here" in status(kvorum)
    assert send(kvorum, ORDINARY[0]("served"))
    members.remove(etcd).kill()
    wait_until(lambda: check_of(kvorum) == Check.NONE, "the report ends")
    members.add("kvorum")
    await_same_data(members)
    assert not kept_files(kvorum)


@in_part_etcd
def test_a_differing_etcd_member_that_is_converted_anyway_resyncs(new_cluster):
    members = new_cluster(["etcd", "kvorum", "kvorum"], cluster_class=MixedCluster).bootstrap()
    etcd, kvorum, _ = members.members
    assert send(etcd, nested_put("secret/new"))
    wait_until(lambda: check_of(kvorum) == Check.DISPUTED, "the difference is reported")
    members.convert(etcd)
    await_same_data(members)
    assert "differs from the majority's" in etcd.log()


@in_part_etcd
def test_a_new_member_does_not_replay_what_etcd_has_applied(new_cluster):
    members = new_cluster(["etcd", "etcd"], cluster_class=MixedCluster).bootstrap()
    assert send(members.members[0], nested_put("secret/new"))
    for member in members.members:
        members.convert(member)
        members.wait_ready()
    members.add("kvorum")
    await_same_data(members)


@in_part_etcd
def test_a_shadow_records_another_auth_revision(new_cluster):
    members = new_cluster(["etcd", "etcd"], cluster_class=MixedCluster).bootstrap()
    assert send(members.members[0], EMPTY_GRANT)
    shadow = members.add("kvorum", learner=True, flags=["--role=shadow"])
    wait_until(lambda: "published local member" in shadow.log() and shadow.serves(), "the shadow serves")
    wait_until(lambda: metric(shadow, "kvorum_shadow_differences_total") > 0, "the shadow records the difference")
    command = [KVORUMCTL, "--endpoints", shadow.endpoint, "--user=root:root", *cluster.LONG_TIMEOUTS, "shadow", "report"]
    report = subprocess.run(command, capture_output=True, text=True, check=False)
    assert report.returncode != 0 and "auth revision is 1 higher" in " ".join(report.stdout.split()), report
    assert not kept_files(shadow)


def settle(members):
    """Waits until every difference is repaired or reported, and none is reported falsely. Returns the members' data."""
    def verdicts():
        # An etcd member's write reveals its auth revision, and makes a member with another one differ in its keys.
        for member in members.of_kind("etcd"):
            send(member, ORDINARY[1]("probe"))
        data = {member: data_of(member) for member in members.members}
        if None in data.values():
            return None
        for member in members.of_kind("kvorum"):
            differs = any(data[other] != data[member] for other in members.of_kind("etcd"))
            check = check_of(member)
            if differs != (check == Check.DISPUTED) and not (differs and members.hides_metrics and check == Check.SUSPECT):
                return None
        return data

    return wait_until(verdicts, "every difference is repaired or reported", 2 * cluster.PATIENCE)


def keep_one_side(members, generator):
    """Does what the manual asks of a person: keeps the data of one Kvorum member, and replaces the members with other data."""
    data = settle(members)
    chosen = generator.choice(members.of_kind("kvorum"))
    others = [member for member in members.members if data[member] != data[chosen]]
    print("members with other data:", [member.name for member in others])
    for member in others:
        members.remove(member).kill()
    if others:
        members.move_leader(chosen)
    for _ in others:
        members.add("kvorum")
        members.wait_ready()
    await_same_data(members)


@pytest.mark.time_limit(600)
@pytest.mark.parametrize("seed", [cell("migration", release, seed, part="ci" if (release, seed) == (DEBIAN_RELEASE, 1) else "etcd")
                                  for release in RELEASES[:3] for seed in range(1, 5)])
def test_a_migration_with_random_requests_can_be_finished(new_cluster, seed):
    generator = random.Random(seed)
    members = new_cluster(["etcd", "etcd", "kvorum"], cluster_class=MixedCluster, hides_metrics=seed % 2 == 0).bootstrap()
    while members.of_kind("etcd"):
        for _ in range(2):
            members.send_random(generator, ORDINARY + DENIED, members.members, 10)
            with members.without_space() if generator.random() < 0.3 else contextlib.nullcontext():
                members.send_random(generator, DENIED + CONTESTED, members.members, 3)
            keep_one_side(members, generator)
        for etcd in members.of_kind("etcd")[:1]:
            if generator.random() < 0.5:
                members.convert(etcd)
            else:
                members.add("kvorum")
                keep_one_side(members, generator)
                if etcd in members.members:
                    members.remove(etcd).kill()
            keep_one_side(members, generator)
    members.add("kvorum")
    await_same_data(members)
    assert all(send(member, ORDINARY[0](member.name)) for member in members.members)
    members.check_same()
