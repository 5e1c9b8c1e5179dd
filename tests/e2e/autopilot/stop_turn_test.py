"""Members that are to stop together take turns (/kvorum/stop-turn), as the Helm chart's preStop hook has them do."""

import concurrent.futures

import pytest
from calls import request
from fleet import Fleet

from cluster import wait_until

pytestmark = pytest.mark.part("features")


def gets_turn(member):
    status, text = request(member.listen_port, "POST", "/kvorum/stop-turn")
    assert status in (200, 409), text
    return status == 200


def test_only_spare_members_get_the_turn_to_stop():
    for size in (3, 5):
        with Fleet(size, [f"--voters={size}"]) as fleet, concurrent.futures.ThreadPoolExecutor(size) as pool:
            fleet.boot().settles()
            granted = set()

            def all_request_turn(fleet=fleet, granted=granted, pool=pool, spare=size // 2):
                granted.update(member for member, answer in zip(fleet.members, pool.map(gets_turn, fleet.members)) if answer)
                granted.update(member for member in fleet.members if gets_turn(member))
                assert len(granted) <= spare, "the other members would have no quorum"
                return len(granted) == spare

            wait_until(all_request_turn, "all spare members have the turn")
            needed = [member for member in fleet.members if member not in granted]
            assert {member for member in fleet.members if request(member.listen_port, "GET", "/kvorum/stopping")[1] == "true"} == granted
            for member in granted:
                member.terminate()
            assert not any(gets_turn(member) for member in needed)
            fleet.boot(granted.pop())
            wait_until(lambda needed=needed: gets_turn(needed[0]), "the next member has the turn")
            assert not gets_turn(needed[1])


def test_a_single_member_gets_the_turn_to_stop():
    with Fleet(1) as fleet:
        assert gets_turn(fleet.boot().members[0])
