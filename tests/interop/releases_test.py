"""Members of the last release and of this one in one cluster, through an upgrade and back."""


import kvorum_release
import pytest
from calls import call, login, metric, refusal, secure

import cluster
from cluster import text64, wait_until

pytestmark = [pytest.mark.part("releases"), pytest.mark.needs("kvorum_release_0.1")]

COUNTDOWN = 'kvorum_ability_in_use{name="lease-countdown"}'
FLAGS = ["--bcrypt-cost=4", "--snapshot-count=200", "--snapshot-catchup-entries=10"]


def install(members, member, program, extra=()):
    member.terminate()
    member.program = program
    member.start(members.initial_cluster(), extra=extra)
    members.wait_ready([member])


def wait_for_ability(members, in_use):
    for member in members.members:
        if member.program == cluster.KVORUM:
            wait_until(lambda member=member: metric(member, COUNTDOWN) == in_use, f"{member.name} says {in_use}")


def time_left(members):
    return int(call(members.leader(), "lease/timetolive", {"ID": 7})["TTL"])


@pytest.mark.busy
def test_a_cluster_is_upgraded_and_put_back_under_load():
    released = kvorum_release.program()
    with cluster.Cluster(["kvorum"] * 3, flags=FLAGS) as members:
        for member in members.members:
            member.program = released
        members.start()
        call(members.leader(), "lease/grant", {"ID": 7, "TTL": 200})
        load = cluster.Load(members, writers=2)
        for program in (cluster.KVORUM, released, cluster.KVORUM):
            for member in members.members:
                install(members, member, program)
                wait_for_ability(members, all(each.program == cluster.KVORUM for each in members.members))
                load.wait_for(100)
                members.move_leader(member)
                for through in members.members:
                    assert call(through, "lease/keepalive", {"ID": 7})["TTL"] == "200"
        load.stop().check()
        members.check_same()


def test_a_countdown_from_before_the_way_back_shortens_no_lease(new_cluster):
    members = new_cluster(["kvorum"], flags=FLAGS)
    member = members.start().members[0]
    wait_for_ability(members, True)
    call(member, "lease/grant", {"ID": 7, "TTL": 200})
    wait_until(lambda: time_left(members) <= 194, "the lease runs down")
    install(members, member, kvorum_release.program())
    call(member, "lease/keepalive", {"ID": 7})
    install(members, member, cluster.KVORUM)
    assert time_left(members) > 195
    wait_for_ability(members, True)
    install(members, member, cluster.KVORUM)
    assert time_left(members) > 195


def test_an_ability_is_switched_off_by_one_member(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=FLAGS)
    members.start()
    wait_for_ability(members, True)
    install(members, members.members[0], cluster.KVORUM, extra=["--disable-abilities=lease-countdown"])
    wait_for_ability(members, False)
    install(members, members.members[0], cluster.KVORUM)
    wait_for_ability(members, True)
    learner = members.add("kvorum", learner=True, start=False)
    members.members.remove(learner)
    wait_for_ability(members, False)


def test_what_is_mended_at_the_door_holds_on_released_members(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=FLAGS)
    new, old, _ = members.members
    old.program = kvorum_release.program()
    members.start()
    secure(new)
    root = login(new, "root")
    for kind, end in (("READ", ""), ("READWRITE", "apq"), ("READ", "apq")):
        call(new, "auth/role/grant",
             {"name": "ann", "perm": {"permType": kind, "key": text64("app"), "range_end": text64(end)}}, root)
    assert "permission denied" in refusal(old, "kv/put", {"key": text64("app/config")}, login(old, "ann"))
    call(new, "auth/user/changepw", {"name": "ann"}, root)
    assert "authentication failed" in refusal(old, "auth/authenticate", {"name": "ann"})


def test_a_released_member_outlives_a_wrong_address(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=FLAGS)
    old, new, gone = members.members
    old.program = kvorum_release.program()
    members.start()
    members.move_leader(old)
    number = gone.id()
    gone.kill()
    call(old, "cluster/member/update", {"ID": str(number), "peerURLs": [f"http://localhost:{new.listen_port}"]})
    failures = f'etcd_network_peer_sent_failures_total{{To="{number:x}"}}'
    before = metric(old, failures) or 0
    wait_until(lambda: metric(old, failures) > before + 30, "it has been refused there")
    members.wait_ready([old, new])
