"""A shadow beside etcd gives evidence, and changes nothing for etcd's clients."""

import contextlib
import json
import shutil
import signal
from pathlib import Path

import etcd_release
import pytest
from shadows import SHADOW, Production, Shadow, Traffic, falsify, run_kvorumctl
from storage import small_disk
from tool import KVORUMCTL, run

import cluster
from cluster import text64, wait_until

IN_PART = pytest.mark.part("etcd")
KVORUMUTL = Path(KVORUMCTL).with_name("kvorumutl")
RELEASES = [pytest.param(id="mishaps_3.4")] + [pytest.param(id=f"mishaps_{minor}", marks=pytest.mark.etcd(minor)) for minor in ("3.5", "3.6", "3.7")]


def findings(members, *at):
    return json.loads(run_kvorumctl(members, at, "doctor", "-w", "json").stdout)["findings"]


def check_tools_propose_nothing(members, shadow):
    etcd = members.logged_in(members.members[0])
    wait_until(lambda: not etcd.call("lease/leases", {}).get("leases"), "the leases have expired")
    lease = etcd.call("lease/grant", {"TTL": 3600})["ID"]
    index = etcd.status()["raftIndex"]
    for command, expected in [("get key", "right-value"), ("du", "load/"), ("history key", "right-value"), ("user list", "ann"),
                              ("endpoint health", ""), ("alarm list", ""), ("defrag", ""),
                              ("get --user=ann:ann --prefix load/", "value")]:
        done = shadow.run(*command.split())
        assert done.returncode == 0 and expected in done.stdout, (command, done.stdout, done.stderr)
    for command in ("put key other", "del key", "compaction 1", "lease grant 60", f"lease keep-alive --once {int(lease):x}", "user add bob:bob",
                    f"member promote {shadow.id:x}", f"member remove {shadow.id:x}", "auth disable"):
        assert "this member is a shadow" in shadow.run(*command.split()).stderr, command
    for command, refusal in [("get key --user=ann:ann", "permission denied"), ("user list --user=ann:ann", "permission denied"),
                             ("user get root --user=ann:ann", "permission denied"), ("get key --user=root:wrong", "authentication failed")]:
        assert refusal in shadow.run(*command.split()).stderr, command
    console = members.logged_in(shadow.member)
    assert console.call("console/session", {})["administrator"] and console.call("console/level", {})["entries"]
    with pytest.raises(cluster.Refused, match="shadow"):
        console.call("maintenance/alarm", {"action": "ACTIVATE", "alarm": "CORRUPT"})
    with pytest.raises(cluster.Refused, match="user name is empty"):
        shadow.member.client().call("shadow/evidence", {})
    assert etcd.status()["raftIndex"] == index
    assert shadow.run("top", "--keys", "--count=1", "--interval=1").returncode == 0  # also logs in at the etcd members
    etcd.call("auth/user/changepw", {"name": "root", "password": "root"})
    with pytest.raises(cluster.Refused, match="invalid auth token"):
        console.call("console/level", {})


def check_wrong_data_is_reported(shadow):
    before = shadow.report()
    falsify(shadow.member)
    shadow.start()
    report = shadow.await_comparisons()
    assert report["differences"] > 0 and report["comparisons"] > before["comparisons"] and report["since_unix_seconds"] == before["since_unix_seconds"]
    assert report["entries_applied"] >= before["entries_applied"] and report["observed_seconds"] >= before["observed_seconds"]
    assert shadow.metric("kvorum_shadow_differences_total") > 0 and shadow.metric("kvorum_server_differs_from_voter") == 1
    # The command can also list the keys that the traffic is writing.
    assert [line for line in shadow.differing_keys().splitlines() if " load/" not in line] == ["- key: wrong-value", "+ key: right-value"]
    kept = wait_until(lambda: shadow.report()["kept_file"], "the database is kept")
    assert b"wrong-value" in Path(kept).read_bytes()
    return kept


@pytest.mark.etcd("3.7")
def test_evidence_without_harm(new_cluster):
    members = new_cluster(cluster_class=Production).open()
    with Shadow(members) as shadow:
        with Traffic(members) as traffic:
            traffic.wait_for(45)
            report = shadow.await_comparisons()
        assert report["passed"] and report["entries_applied"] > 90, report
        assert [listed.get("clientURLs") for listed in members.members_listed() if listed["name"] == "trial"] == [None]
        assert members.etcdctl("endpoint", "status", "--cluster").count("\n") == 3
        check_tools_propose_nothing(members, shadow)
        for at in (shadow.member, members.members[0]):
            found = str(findings(members, at))
            assert not any(word in found for word in ("promote", "unreachable", "mixed-versions")), found
        assert [one["topic"] for one in report["to_settle"]] == ["release", "quota", "tools"]
        check_wrong_data_is_reported(shadow)
        assert "hash-mismatch" in str(findings(members, shadow.member))
        checks = "".join(member.log() for member in members.members).count("finished peer corruption check")
        wait_until(lambda: "".join(member.log() for member in members.members).count("finished peer corruption check") > checks, "etcd has checked")
        members.check_no_alarm()


def fill_the_disk(shadow, traffic):
    filler = Path(shadow.member.directory, "filler")
    with contextlib.suppress(OSError), filler.open("wb", buffering=0) as file:
        while True:
            file.write(bytes(1 << 16))
    with traffic.pause:
        for number in range(5):
            traffic.client.put(f"large/{number}", cluster.noise(500_000))
    shadow.member.wait()
    traffic.wait_for()
    run("mount", "-o", "remount,size=1g", shadow.member.directory)
    shadow.start()


def promote(members, shadow, traffic):
    # With authentication, a promotion through a follower of etcd 3.4 times out.
    wait_until(lambda: members.etcdctl("member", "promote", f"{shadow.id:x}", members=[members.leading_member()], check=False).returncode == 0,
               "etcd promotes the shadow")
    assert wait_until(lambda: shadow.report()["promoted"], "the shadow knows of its promotion")
    assert "shadow-promoted" in str(findings(members, shadow.member))
    with traffic.pause:  # etcd drops the requests that arrive during a transfer
        members.transfer_leadership(shadow.id)
        wait_until(lambda: members.leader_id() not in (0, shadow.id), "the shadow has passed the leadership on")
    traffic.restart_etcd()  # with one member down, each write needs the shadow


@IN_PART
@pytest.mark.time_limit(900)
@pytest.mark.parametrize((), RELEASES)
def test_mishaps(new_cluster):
    members = new_cluster(cluster_class=Production).open()
    version = members.members[0].cluster_version()
    with contextlib.ExitStack() as stack:
        traffic = stack.enter_context(Traffic(members))
        shadow = stack.enter_context(Shadow(members, [*SHADOW, "--quota-backend-bytes=10000", "--cluster-version-limit=3.4"],
                                            before_start=lambda member: stack.enter_context(small_disk(member, 150))))
        traffic.restart_etcd()
        shadow.member.signal(signal.SIGSTOP)
        traffic.wait_for(100)
        shadow.member.signal(signal.SIGCONT)
        shadow.member.kill()
        traffic.wait_for()
        shadow.start()
        fill_the_disk(shadow, traffic)
        report = shadow.await_comparisons(5)
        assert report["passed"], report
        assert version.removesuffix("0") in report["to_settle"][0]["text"]
        # Of the tested releases, only Debian's 3.4.23 has an open member list and unchecked transactions.
        for advice in ("older-clients: true", "latest patch release"):
            assert (advice in str(report["to_settle"])) == any(one["release"] == "etcd 3.4.23" for one in report["members"]), report
        check_wrong_data_is_reported(shadow)
        traffic.restart_etcd()
        promote(members, shadow, traffic)
        shadow.member.kill()
        traffic.wait_for()
        wait_until(lambda: members.etcdctl("member", "remove", f"{shadow.id:x}", check=False).returncode == 0, "the shadow is removed")
        with Shadow(members, before_start=lambda member: setattr(member, "directory", member.directory + "-second")) as second:
            second.member.kill()  # for good
            traffic.restart_etcd()
    members.check_no_alarm()
    assert [member.cluster_version() for member in members.members] == [version] * 3


def plain_etcd(new_cluster, count=1, flags=()):
    members = new_cluster(["etcd"] * count, [*cluster.STABLE_LEADER, *flags]).start()
    members.any_client().put("key", "right-value")
    return members


@IN_PART
@pytest.mark.parametrize("role", ["replica", "member"], ids=["a_wrong_replica", "a_wrong_learner"])
def test_any_learner_reports_a_difference(new_cluster, role):
    members = plain_etcd(new_cluster)
    learner = members.add("kvorum", learner=True, flags=[f"--role={role}"])
    wait_until(learner.status, "the learner serves")
    assert ("member promote" in str(findings(members, *members.members))) == (role == "member")
    falsify(learner)
    learner.start()
    for at in (members.members, members.members[:1]):
        wait_until(lambda at=at: "hash-mismatch" in str(findings(members, *at)), "doctor reports the difference")
        assert "member promote" not in str(findings(members, *at))
    assert not Path(learner.directory, "shadow").exists()


@IN_PART
@pytest.mark.parametrize(("value", "sign"), [("right-value", "+"), ("wrong-value", "-")], ids=["lost_writes", "extra_writes"])
def test_shifted_revisions_are_a_difference(new_cluster, value, sign):
    members = plain_etcd(new_cluster)
    etcd = members.any_client()
    with Shadow(members) as shadow:
        assert shadow.await_comparisons()["passed"]
        falsify(shadow.member)
        for _ in range(3):  # succeeds only on etcd, or only on the shadow
            etcd.call("kv/txn", {"compare": [{"key": text64("key"), "target": "VALUE", "value": text64(value)}],
                                 "success": [{"request_put": {"key": text64("shifted"), "value": text64("v")}}]})
        shadow.start()
        wait_until(lambda: shadow.report()["differences"] > 0, "the shadow reports a difference")
        assert f"{sign} shifted: v\n" in shadow.differing_keys()


@IN_PART
@pytest.mark.etcd("3.7")
def test_a_slow_compaction_without_live_keys_is_no_difference(new_cluster):
    members = plain_etcd(new_cluster, flags=["--compaction-batch-limit=10", "--compaction-sleep-interval=100ms"])
    etcd = members.any_client()
    with Shadow(members) as shadow:
        shadow.await_comparisons()
        for _ in range(8):
            etcd.call("kv/txn", {"success": [{"request_put": {"key": text64(f"k{number}"), "value": text64("v")}} for number in range(100)]})
        revision = etcd.call("kv/deleterange", {"key": text64("k"), "range_end": text64("l")})["header"]["revision"]
        etcd.call("kv/compaction", {"revision": revision, "physical": True}, cluster.PATIENCE)
        report = shadow.await_comparisons()
        assert report["passed"] and report["comparisons_skipped"] > 0, report


@IN_PART
def test_doctor_at_etcd_recognizes_a_promoted_shadow(new_cluster):
    members = plain_etcd(new_cluster)
    with Shadow(members) as shadow:
        wait_until(lambda: members.etcdctl("member", "promote", f"{shadow.id:x}", check=False).returncode == 0, "etcd promotes the shadow")
        found = findings(members, *members.members)
        assert [one["code"] for one in found if one["severity"] == "critical"] == ["shadow-promoted"], found


@IN_PART
def test_doctor_takes_no_unstarted_member_for_a_shadow(new_cluster):
    members = new_cluster(["etcd"] * 3, cluster.STABLE_LEADER)
    running = members.members[:2]
    for member in running:
        member.start(members.initial_cluster())
    members.wait_ready(running)
    codes = [one["code"] for one in findings(members, *running)]
    assert "member-unreachable" in codes and "shadow-promoted" not in codes


@IN_PART
@pytest.mark.etcd("3.7")
def test_a_resync_keeps_the_record(new_cluster):
    members = plain_etcd(new_cluster, flags=["--snapshot-count=5", "--snapshot-catchup-entries=5", "--log-level=debug"])
    with Shadow(members) as shadow:
        assert shadow.await_comparisons()["passed"]
        kept = check_wrong_data_is_reported(shadow)
        shadow.member.terminate()
        (etcd,) = members.members
        # For 30 s after sending a snapshot, etcd does not compact its log.
        wanted = etcd.log().count("compacted Raft logs") + 3
        wait_until(lambda: etcd.client().put("more", "value") and etcd.log().count("compacted Raft logs") >= wanted, "etcd compacts its log")
        shadow.start()
        assert shadow.member.client().get("key") == "right-value"
        differences = shadow.await_comparisons(2)["differences"]  # the first comparison may have begun before the resync
        report = shadow.await_comparisons()
        assert (report["passed"], report["differences"], report["kept_file"]) == (False, differences, kept) and report["snapshots_received"] > 0
        assert "FAILED" in shadow.run("shadow", "report").stdout
        shadow.member.terminate()
        members.etcdctl("member", "remove", f"{shadow.id:x}")
    shutil.rmtree(Path(shadow.member.directory, "member"))
    with Shadow(members) as shadow:
        assert shadow.await_comparisons()["differences"] == differences
        run(str(KVORUMUTL), "snapshot", "restore", kept, "--skip-hash-check", f"--data-dir={members.folder}/restored")
        shadow.member.terminate()
        record = Path(shadow.member.directory, "shadow/record")
        record.write_bytes(record.read_bytes()[:-1])
        shadow.member.start(shadow.initial_cluster, "existing")
        assert shadow.member.wait() == 1 and f"{record} is unreadable" in shadow.member.log()


@IN_PART
@pytest.mark.etcd("3.7")
def test_a_snapshot_that_does_not_fit_is_not_sent_for_ever(new_cluster):
    members = plain_etcd(new_cluster, flags=["--snapshot-count=5", "--snapshot-catchup-entries=5"])
    for number in range(40):
        members.any_client().put(f"large/{number}", cluster.noise(1_000_000), cluster.PATIENCE)
    shadow = members.add("kvorum", learner=True, flags=SHADOW, start=False)
    with small_disk(shadow, 95):
        shadow.start(members.initial_cluster(), "existing")
        assert shadow.wait() == 1 and "the disk has no space for the leader's snapshot" in shadow.log()


@IN_PART
@pytest.mark.etcd("3.5")
def test_the_report_compares_with_etcd_and_names_what_to_settle(new_cluster):
    members = plain_etcd(new_cluster, flags=["--quota-backend-bytes=5000000000"])
    members.etcdctl("compaction", str(members.any_client().put("idle", "and compacted at the newest revision")))
    with Shadow(members) as shadow:
        assert shadow.await_comparisons()["passed"]
        wait_until(lambda: shadow.metric("kvorum_shadow_etcd_quota_bytes") == 5e9, "the shadow has read etcd's metrics")
        report = shadow.report()
        assert [(one["is_shadow"], one["database_bytes"] > 0, one["resident_memory_bytes"] > 0) for one in report["members"]] == [
            (False, True, True), (True, True, True)]
        to_settle = {one["topic"]: one["text"] for one in report["to_settle"]}
        assert '`cluster-version-limit: "3.5"`' in to_settle["release"] and "`quota-backend-bytes: 5000000000`" in to_settle["quota"]
        assert "older-clients" in to_settle and [one["topic"] for one in report["not_shown"]] == ["elections", "client-requests", "users-and-leases"]
        for name in ("kvorum_shadow_etcd_database_bytes", "kvorum_shadow_etcd_resident_memory_bytes", "kvorum_shadow_entries_applied_total",
                     "kvorum_shadow_observed_seconds_total"):
            assert shadow.metric(name) > 0, name
        assert "is not a shadow" in run_kvorumctl(members, members.members, "shadow", "report").stderr
        members.members[0].kill()
        wait_until(lambda: shadow.metric("kvorum_shadow_comparisons_skipped_total") > 0, "the shadow skips a comparison")
        assert "NOT FOLLOWING" in shadow.run("shadow", "report", "--command-timeout=3s").stdout
        members.members[0].start()
        assert shadow.await_comparisons()["passed"]


@IN_PART
@pytest.mark.etcd("3.5")
@pytest.mark.needs("etcd_3.6")
def test_etcd_is_upgraded_downgraded_and_joined_as_without_a_shadow(new_cluster):
    members = plain_etcd(new_cluster)
    (etcd,) = members.members

    def restart_as(minor):
        etcd.terminate()
        etcd.program = etcd_release.program(minor)
        etcd.start()
        members.wait_ready()

    with Shadow(members) as shadow:
        restart_as("3.6")
        wait_until(lambda: etcd.cluster_version() == "3.6.0", "the cluster version has risen")
        assert shadow.await_comparisons()["passed"]
        etcd.client().call("maintenance/downgrade", {"action": "ENABLE", "version": "3.5"})
        wait_until(lambda: "The server is ready to downgrade" in etcd.log(), "etcd has converted its data")
        restart_as("3.5")
        wait_until(lambda: "the cluster has been downgraded" in etcd.log(), "the downgrade has ended")
        joined = members.add("etcd", start=False)
        # As etcdctl prints it: a downgrade drops the name of a member without client URLs.
        joined.start(f"{members.initial_cluster()},={shadow.member.peer_url}", "existing")
        members.wait_ready([joined])
        assert shadow.await_comparisons(3)["passed"] and etcd.cluster_version() == "3.5.0"


@IN_PART
def test_a_shadow_archives_etcd(new_cluster):
    members = new_cluster(cluster_class=Production).open()
    archive = Path(members.folder, "archive")
    archive.mkdir()
    with Shadow(members, [*SHADOW, f"--archive={archive}"]) as shadow:
        wait_until(lambda: members.logged_in(shadow.member).call("console/session", {}).get("archive_to_revision"), "the base backup is written")
        revision = members.logged_in(members.members[0]).put("late", "archived")
        wait_until(lambda: int(members.logged_in(shadow.member).call("console/session", {}).get("archive_to_revision", 0)) >= revision,
                   "the archive has the write")
    assert "every revision can be restored, but some have no time" in run(str(KVORUMUTL), "verify", str(archive))
    restored = members.new_member("kvorum", "restored")
    run(str(KVORUMUTL), "restore", str(archive), "--data-dir", restored.directory, "--name", restored.name,
        f"--initial-advertise-peer-urls={restored.peer_url}", f"--initial-cluster={restored.name}={restored.peer_url}")
    restored.start()
    assert members.etcdctl("get", "late", "--print-value-only", members=[restored]) == "archived\n"
