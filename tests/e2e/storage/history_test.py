"""After an operator's mistake, two histories of one cluster meet. Neither is harmed, and both report the conflict."""

import json
import os
import re
import shutil
import subprocess
from pathlib import Path

from histories import await_history, history_of
from storage import await_repair, ctl, fill, gauge, restore
from tool import Tool

import cluster
from cluster import wait_until

CONFLICTS = "kvorum_history_conflicts"


def ended_in_conflict(member):
    """Other threads may log a line after the fatal one."""
    return any('"level":"fatal"' in line and "history conflict" in line for line in member.log().splitlines())


def was_repaired(member):
    return bool(list(Path(member.directory).rglob("damaged")))


def test_a_forced_member_and_its_old_cluster_both_report_the_conflict(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=cluster.STABLE_LEADER)
    forced, *others = members.start().members
    original = await_history(members.members)[0]
    forced.terminate()
    members.wait_ready(others)
    others[0].client().put("k", "today")
    forced.start(extra=["--force-new-cluster"])
    assert forced.wait() == 1 and "would cause split brain" in forced.log()
    for member in others:
        member.terminate()
    Path(forced.directory, "member/refused-force").unlink()
    forced.start(extra=["--force-new-cluster"])
    members.wait_ready([forced])
    forced.terminate()
    for member in others:
        member.start()
    members.wait_ready(others)
    forced.start()
    members.wait_ready()
    fill(forced)
    assert history_of(forced)[1] == original
    facts = rf"history {original}, members \[m., m., m.\], revision 2, key count 1, last write 20\d\d-"
    their_facts = rf"\(forced from {original}\), members \[m1\], revision \d{{9}}, key count 61"
    for member, pattern in ((others[0], f"This side has {facts}.*The other side has .*{their_facts}"),
                            (forced, f"This side has .*{their_facts}.*The other side has {facts}")):
        for command in ("status", "doctor"):
            wait_until(lambda member=member, command=command, pattern=pattern: re.search(pattern, " ".join(ctl(member, command).stdout.split())),
                       f"{command} has the facts")
        wait_until(lambda member=member: gauge(member, CONFLICTS) > 0 and "history conflict" in member.log(), "the metric follows")
        assert ctl(member, "doctor").returncode != 0
    assert [member.client().get("k") for member in members.members] == [None, "today", "today"]
    assert not any(was_repaired(member) for member in members.members)

    both = Tool(members.members, members.folder)
    for command in (["endpoint", "health"], ["doctor"]):
        wait_until(lambda command=command: f"{forced.endpoint} has history" in both.run(*command, status=1), f"{command} names both sides")
    wait_until(lambda: both.run("status", status=None).count("Through ") == 2, "status shows both sides")
    assert len(json.loads(both.run("status", "-w", "json", status=1))["other_histories"]) == 1
    Tool(others, members.folder).run("endpoint", "health", *cluster.LONG_TIMEOUTS)
    for member in others:
        member.terminate()
        member.start()
        members.wait_ready(others)

    forced.terminate()
    os.rename(forced.directory, forced.directory + ".given-up")
    forced.start(members.initial_cluster(), state="existing")
    await_repair(forced)
    assert forced.client().get("k") == "today" and history_of(forced)[0] == original
    wait_until(lambda: all(gauge(member, CONFLICTS) == 0 for member in members.members), "the conflict is over")


def test_members_that_ran_without_their_disks_get_their_data_back(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=cluster.STABLE_LEADER)
    keys = fill(members.start().members[0], 10)
    await_history(members.members)
    for member in members.members:
        member.terminate()
        os.rename(member.directory, member.directory + ".unmounted")
    fill(members.start().members[0], 80)
    await_history(members.members)
    for member in members.members:
        member.terminate()
        shutil.rmtree(member.directory)
        os.rename(member.directory + ".unmounted", member.directory)
        member.start()
        if member is members.members[0]:
            wait_until(lambda member=member: "the history IDs differ" in member.log(), "the first one meets the empty cluster")
    members.wait_ready()
    assert all(member.client().prefix("fixed/") == keys and not was_repaired(member) for member in members.members)


def restore_with_etcdctl(members, member, source):
    subprocess.run(["etcdctl", "snapshot", "restore", source, "--name", member.name, "--data-dir", member.directory, "--initial-cluster",
                    members.initial_cluster(), "--initial-advertise-peer-urls", member.peer_url], check=True, capture_output=True,
                   env=os.environ | {"ETCDCTL_API": "3"})


def restore_in_turn(restore_one, source_name):
    with cluster.Cluster(["kvorum"] * 3, flags=cluster.STABLE_LEADER) as members:
        first, second, late = members.start().members
        original = await_history(members.members)[0]
        first.client().put("k", "saved")
        assert ctl(first, "snapshot", "save", members.folder + "/db").returncode == 0
        first.client().put("k", "later")
        for member, serving in ((first, [second, late]), (second, [first, second]), (late, members.members)):
            member.terminate()
            shutil.rmtree(member.directory)
            restore_one(members, member, members.folder + "/db")
            member.start()
            members.wait_ready(serving)
            if member is first:
                wait_until(lambda: f"a new history (restored from {source_name}" in first.log(), "the restored member is kept apart")
            else:
                await_history(serving)
            assert serving[0].client().get("k") == ("later" if member is first else "saved")
        _, parent, source = history_of(late)
        assert parent == original and source.startswith(source_name)
        assert not any(was_repaired(member) for member in members.members)

        # The same snapshot again matches the running cluster, which must not undo that restore.
        late.client().put("k", "after the restore")
        late.terminate()
        shutil.rmtree(late.directory)
        restore_one(members, late, members.folder + "/db")
        late.start()
        assert late.wait() == 1 and ended_in_conflict(late) and not was_repaired(late)
        assert first.client().get("k") == "after the restore"


def test_a_snapshot_is_restored_on_one_member_after_another():
    restore_in_turn(restore, "revision 2")


def test_a_snapshot_is_restored_by_etcdctl_on_one_member_after_another():
    restore_in_turn(restore_with_etcdctl, "revision 2")


def test_a_copied_directory_does_not_start_beside_its_original(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=cluster.STABLE_LEADER)
    _, original, emptied = members.start().members
    await_history(members.members)
    for member in (emptied, original):
        member.terminate()
    shutil.rmtree(emptied.directory)
    shutil.copytree(original.directory, emptied.directory)
    emptied.start()
    assert emptied.wait() == 1 and f"belongs to member {original.name}" in emptied.log()

    spare = members.new_member("kvorum")
    shutil.copytree(original.directory, spare.directory)
    original.start()
    members.wait_ready([original])
    spare.start()
    assert spare.wait() == 1 and f"is already running at {original.peer_url}" in spare.log()


def test_the_directory_that_a_moved_member_left_behind_is_not_resynced(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=cluster.STABLE_LEADER)
    first, _, old = members.start().members
    await_history(members.members)
    own = old.id()
    old.terminate()
    moved = members.new_member("kvorum")
    shutil.copytree(old.directory, moved.directory)
    wait_until(lambda: ctl(first, "member", "update", f"{own:x}", "--peer-urls", moved.peer_url).returncode == 0, "the URL is updated")
    moved.start()
    members.wait_ready([moved])
    fill(moved)
    old.start()
    assert old.wait() == 1 and f"is already running at {moved.peer_url}" in cluster.tail(old.log_path, 1) and not was_repaired(old)
    assert moved.id() == own


def test_the_conflict_ends_when_a_peer_url_no_longer_leads_to_another_history(new_cluster):
    """Like a host name, the proxy redirects only new connections."""
    members = new_cluster(["kvorum"] * 3, flags=cluster.STABLE_LEADER, proxied=True).start()
    await_history(members.members)
    leader, moved = members.leader(), members.followers()[0]
    moved.terminate()
    copy = new_cluster(["kvorum"]).members[0]
    copy.name = moved.name
    shutil.copytree(moved.directory, copy.directory)
    copy.start(extra=["--force-new-cluster"])
    wait_until(copy.serves, "the copy serves")
    own_port, moved.listen_port = moved.listen_port, copy.listen_port
    wait_until(lambda: gauge(leader, CONFLICTS) > 0, "the leader meets the copy")
    moved.listen_port = own_port
    moved.start()
    wait_until(lambda: gauge(leader, CONFLICTS) == 0, "the conflict is over")
