"""Runs each event on etcd and on Kvorum, in each set-up. Kvorum must not end worse than etcd, and its remedy must work."""

import dataclasses

import events
import pytest
from deployment import Deployment

import cluster

pytestmark = [
    pytest.mark.part("recovery"),
    pytest.mark.etcd("3.7"),
    pytest.mark.time_limit(600),
    pytest.mark.needs("etcdutl_3.7"),
    pytest.mark.ctest_prefix("recovery"),
]

SETUPS = ("static", "grown", "join")
TOOLS = ("etcdutl", "kvorumutl")


@dataclasses.dataclass
class Row:
    event: object
    arguments: tuple = ()
    runs: int = 1  # of Kvorum; more for an event whose result depends on timing
    has_quorum: bool = True  # a quorum of the members has the data, so Kvorum must serve whatever etcd does


TABLE = {
    "first_directory_lost": Row(events.lost_directory, (0,), runs=3),
    "last_directory_lost": Row(events.lost_directory, (2,)),
    "wal_lost": Row(events.lost_files, ("wal",)),
    "snap_lost": Row(events.lost_files, ("snap",)),
    "data_dir_flag_missing": Row(events.missing_data_dir_flag),
    "force_flag_left_at_a_restart": Row(events.leftover_force_flag, (1,)),
    "force_flag_left_at_a_power_loss": Row(events.leftover_force_flag, (3,), runs=2),
    "force_flag_beside_a_quorum_then_a_reboot": Row(events.force_flag_beside_a_quorum),
    "peer_port_blocked": Row(events.blocked_peer_port),
    "forced_then_both_return": Row(events.machines_return_after_a_forced_start, ("12",)),
    "forced_and_restarted_then_both_return": Row(events.machines_return_after_a_forced_start, ("r21",)),
    "forced_then_both_return_before_a_restart": Row(events.machines_return_after_a_forced_start, ("12.r",)),
    "forced_then_one_returns_on_each_side_of_a_restart": Row(events.machines_return_after_a_forced_start, ("2.r1",)),
    "forced_beside_a_running_member": Row(events.machines_return_after_a_forced_start, ("", 1)),
    "forced_beside_a_running_member_then_the_last_returns": Row(events.machines_return_after_a_forced_start, ("2", 1)),
    **{f"{tool}_beside_the_cluster": Row(events.restore_beside_the_cluster, (tool,)) for tool in TOOLS},
    **{f"{tool}_into_old_directories": Row(events.restore_into_old_directories, (tool,)) for tool in TOOLS},
    **{f"{tool}_on_{count}_of_3": Row(events.restore_after_total_loss, (tool, count), has_quorum=count > 1)
       for tool in TOOLS for count in (1, 2, 3)},
}


def deployment(kind, setup, row):
    return Deployment(kind, setup, proxied=row.event is events.blocked_peer_port)


@pytest.mark.parametrize(("setup", "row"), [pytest.param(setup, row, id=f"{setup}_{name}") for setup in SETUPS for name, row in TABLE.items()])
def test_kvorum_ends_no_worse_than_etcd(setup, row):
    with deployment("etcd", "static" if setup == "join" else setup, row) as site:
        site.deploy()
        next(row.event(site, *row.arguments))
        reference = site.settle()
        print("etcd:", reference, flush=True)
    for _ in range(row.runs):
        check_kvorum(setup, row, must_serve=row.has_quorum or reference.is_good())


def check_kvorum(setup, row, must_serve):
    with deployment("kvorum", setup, row) as site:
        site.deploy()
        steps = row.event(site, *row.arguments)
        next(steps)
        outcome = site.settle()
        print("Kvorum:", outcome, flush=True)
        assert not outcome.is_split, outcome
        if must_serve:
            assert outcome.is_good(), outcome
            lost = site.lost_writes(outcome.serving[0])
            assert not lost, f"{len(lost)} acknowledged writes are lost"
        if row.event is events.machines_return_after_a_forced_start:
            hanging = [member.name for member in site.members if member.name not in outcome.serving and member.status()]
            assert not hanging, f"{hanging} take requests, but cannot serve them"
        if len(outcome.serving) < 3:
            next(steps, None)
        cluster.wait_until(lambda: (seen := site.observe()).is_good() and len(seen.serving) == 3, "all members serve the data after the remedy")


def test_old_members_do_not_stop_a_restored_member():
    with Deployment("kvorum", "grown") as site:
        site.deploy()
        events.old_members_return_after_a_restore(site, "etcdutl")
        assert site.members[0].name in site.settle().serving
