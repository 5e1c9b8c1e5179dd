"""Failures and operators' mistakes. Each event is a generator: the steps before `yield` run on etcd and on Kvorum, and the steps after
`yield` are the remedy that Kvorum's messages give."""

import re
import shutil
from pathlib import Path

from deployment import put

from cluster import wait_until

FORCE = "--force-new-cluster"


def resync(site, *members):
    site.erase(*members)
    for member in members:
        site.configure(member, "existing")
    site.enable(*members)


def lost_directory(site, index):
    member = site.members[index]
    site.erase(member)
    site.enable(member)
    yield
    resync(site, member)


def lost_files(site, directory):
    member = site.members[0]
    site.disable(member)
    shutil.rmtree(Path(member.directory, "member", directory))
    site.enable(member)
    yield
    resync(site, member)


def missing_data_dir_flag(site):
    member = site.members[0]
    site.disable(member)
    original, member.directory = member.directory, member.directory + ".default"
    site.enable(member)
    yield
    site.disable(member)
    member.directory = original
    site.enable(member)


def restore_beside_the_cluster(site, tool):
    """With the member's usual --initial-cluster."""
    member = site.members[0]
    site.erase(member)
    site.restore(member, tool, members=[member] if site.setup == "grown" else None)
    site.enable(member)
    yield
    resync(site, member)


def old_members_return_after_a_restore(site, tool):
    """The first machine was restored as a cluster of one, and has served for a while."""
    member, *old = site.members
    site.disable(*old)
    site.erase(member)
    site.restore(member, tool, members=[member])
    site.enable(member)
    site.settle()
    site.enable(*old)


def restore_after_total_loss(site, tool, count):
    """The other members start empty."""
    site.erase(*site.members)
    site.accept_data_loss()
    for member in site.members[:count]:
        site.restore(member, tool)
    site.enable(*site.members)
    yield
    empty = site.members[count:]
    if (outcome := site.observe()).is_good():
        for printed in re.findall(r"`kvorumctl (member remove \w+)`", site.members[-1].log())[-1:]:
            site.etcdctl(*printed.split(), members=site.members[:1])
        resync(site, *(member for member in empty if member.name not in outcome.serving))
        return
    site.erase(*empty)
    for member in empty:
        site.restore(member, tool)
    site.enable(*empty)


def restore_into_old_directories(site, tool):
    """Only the subdirectories that the tool has written are replaced."""
    site.disable(*site.members)
    site.accept_data_loss()
    for member in site.members:
        site.restore(member, tool, member.directory + ".new")
        if member is site.members[-1]:  # a new machine
            shutil.rmtree(member.directory)
        for new in filter(Path.is_dir, list(Path(member.directory + ".new/member").iterdir())):
            old = Path(member.directory, "member", new.name)
            shutil.rmtree(old, ignore_errors=True)
            shutil.copytree(new, old)
    site.enable(*site.members)
    yield


def leftover_force_flag(site, restarted):
    """The cluster has recovered from a quorum loss, and the survivor's configuration still has the flag."""
    survivor, *lost = site.members
    site.erase(*lost)
    site.disable(survivor)
    site.accept_data_loss()
    site.members = [survivor]
    site.configured[survivor].append(FORCE)
    site.enable(survivor)
    site.await_all()
    for member in lost:
        site.members.append(member)
        site.add_again(member)
        site.await_all()
    site.settle()
    site.disable(*site.members[:restarted])
    site.enable(*site.members)
    yield
    site.configured[survivor].remove(FORCE)


def force_flag_beside_a_quorum(site):
    """The supervisor repeats a forced start while the client writes. Then another machine reboots."""
    member, rebooted, _ = site.members
    site.disable(member)
    site.configured[member].append(FORCE)
    site.enable(member)
    site.settle()
    site.disable(rebooted)
    site.settle()
    site.enable(rebooted)
    yield
    site.configured[member].remove(FORCE)


def blocked_peer_port(site):
    member = site.members[0]
    site.disable(member)
    site.proxies.close_port(member)
    site.enable(member)
    yield
    site.proxies.heal()


def force_the_first(site, lost):
    """Returns once the survivor serves. Its configuration does not keep the flag."""
    survivor = site.members[0]
    site.disable(*lost, survivor)
    site.accept_data_loss()
    site.configured[survivor].append(FORCE)
    site.enable(survivor)
    wait_until(lambda: put(survivor, "/forced"), "the survivor serves")
    site.configured[survivor].remove(FORCE)
    return survivor


def restart(site, member):
    site.disable(member)
    site.enable(member)
    wait_until(lambda: put(member, "/restarted"), f"{member.name} serves")


def machines_return_after_a_forced_start(site, steps, left_running=None):
    """A digit in `steps` is a machine that returns, "r" restarts the forced member, and "." lets the cluster settle."""
    old = site.members[1:]
    survivor = force_the_first(site, [member for index, member in enumerate(site.members) if index not in (0, left_running)])
    for step in steps:
        if step == "r":
            restart(site, survivor)
        elif step == ".":
            site.settle()
        else:
            site.enable(site.members[int(step)])
    yield
    if site.setup == "join":
        site.enable(*old)
        return
    site.erase(*old)
    site.members = [survivor]
    for member in old:
        site.members.append(member)
        site.add_again(member)
        site.await_all()
