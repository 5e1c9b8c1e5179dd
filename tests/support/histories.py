"""History IDs, and the starts with --force-new-cluster that begin a new history."""

import re
import subprocess
from pathlib import Path

from calls import call

import cluster
from cluster import wait_until

FORCE = "--force-new-cluster"


def history_of(member):
    """The member's ID, parent and source."""
    report = next(one for one in call(member, "console/members")["members"] if int(one["id"]) == member.id())
    return report["history"].split("/", 2)


def await_history(members):
    wait_until(lambda: all(history_of(member)[0] != "0" for member in members), "all members have a history ID")
    assert all(history_of(member) == history_of(members[0]) for member in members)
    return history_of(members[0])


def await_identity_files(members):
    """The history ID and the peers are saved in the background."""
    value = await_history(members)[0]
    for member in members:
        wanted = [value, *(other.peer_url for other in members)]
        path = Path(member.directory, "member/identity")
        wait_until(lambda path=path, wanted=wanted: all(text.encode() in path.read_bytes() for text in wanted), f"{path} is saved")


def force_after_outage(members, survivor, found_by=None):
    await_identity_files(members.members)
    for member in members.members:
        member.kill()
    survivor.start(extra=[FORCE], found_by=found_by)
    members.wait_ready([survivor])
    assert "recent writes may be missing" in survivor.log()
    survivor.client().put("k", "forced")


def is_forced_out(member):
    """The status is 0, so that a supervisor does not restart the member."""
    return member.wait() == 0 and "which has removed this member" in cluster.tail(member.log_path, 3)


def refusal_of(member, found_by=None):
    member.start(extra=[FORCE], found_by=found_by)
    assert member.wait() == 1
    return cluster.tail(member.log_path, 1)


def decoded_identity(member):
    """The fields of proto/record.proto, by number."""
    with Path(member.directory, "member/identity").open("rb") as file:
        return subprocess.check_output(["protoc", "--decode_raw"], stdin=file, text=True)


def has_ancestors(member):
    return bool(re.search(r"^  26\b", decoded_identity(member), re.MULTILINE))


def recover_twice(members, survivor):
    force_after_outage(members, survivor)
    members.members = [survivor]
    members.add("kvorum")
    members.wait_ready()
    survivor.client().put("k", "rebuilt")
    # A forced start reads from the database whether the new member has ever started, and a clean stop commits the database.
    survivor.terminate()
    survivor.start()
    members.wait_ready()
    force_after_outage(members, survivor)
    assert has_ancestors(survivor)
