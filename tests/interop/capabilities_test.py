"""Capabilities are in use only while all members have them."""

import pytest
from calls import metric

from cluster import wait_until

pytestmark = pytest.mark.part("releases")

COUNTDOWN = 'kvorum_ability_in_use{name="lease-countdown"}'
FLAGS = ["--bcrypt-cost=4", "--snapshot-count=200", "--snapshot-catchup-entries=10"]


def install(members, member, extra=()):
    member.terminate()
    member.start(members.initial_cluster(), extra=extra)
    members.wait_ready([member])


def wait_for_ability(members, in_use):
    for member in members.members:
        wait_until(lambda member=member: metric(member, COUNTDOWN) == in_use, f"{member.name} says {in_use}")


def test_an_ability_is_switched_off_by_one_member(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=FLAGS)
    members.start()
    wait_for_ability(members, True)
    install(members, members.members[0], extra=["--disable-abilities=lease-countdown"])
    wait_for_ability(members, False)
    install(members, members.members[0])
    wait_for_ability(members, True)
    learner = members.add("kvorum", learner=True, start=False)
    members.members.remove(learner)
    wait_for_ability(members, False)
