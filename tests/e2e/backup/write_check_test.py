"""A follower finds out that it could not write the archive, before it leads. A new archive is not failing."""

import contextlib
import os
import re
import threading

from archives import QUICK, archiving, await_base_backup, failing
from bucket import Bucket, error
from calls import metric
from tool import Tool

from cluster import STABLE_LEADER, wait_until


def test_a_follower_without_the_right_to_write_is_named(new_cluster):
    with contextlib.closing(Bucket()) as bucket:
        members = new_cluster(["kvorum"] * 3, [*STABLE_LEADER, "--archive=s3://b/archive"])
        for member in members.members:
            member.environment = bucket.variables(AWS_ACCESS_KEY_ID=member.name)
        leader = await_base_backup(members.start().leader())
        denied, allowed = members.followers()
        bucket.before = lambda request: request.kind == "PUT" and f"={denied.name}/" in request.headers["Authorization"] and error(403, "AccessDenied")
        denied.kill()
        denied.start(members.initial_cluster(), "existing")
        tool = Tool([leader], members.folder)
        complaint = f"WARNING: the archive of {denied.name} is failing: this member could not write the archive as the leader"
        wait_until(lambda: complaint in tool.run("doctor", status=None), "doctor names the follower")
        wait_until(lambda: any(one.kind == "DELETE" and f"{allowed.id():016x}" in one.key for one in bucket.requests), "the other follower has checked")
        assert not failing(leader) and not failing(allowed)
        bucket.before = lambda _request: None
        wait_until(lambda: not failing(denied), "the repair shows")
        assert not [key for key in bucket.objects if "write-check" in key]


def test_the_check_creates_nothing_on_an_unmounted_volume():
    with archiving(2, QUICK, *STABLE_LEADER) as (members, place):
        await_base_backup(members.start().leader())
        (follower,) = members.followers()
        await_base_backup(follower)
        tool = Tool(members.members, members.folder)
        wait_until(lambda: re.search(r"archive\W+on\b", tool.run("settings")), "the cluster remembers the archive")
        os.rename(place, f"{place}.unmounted")
        wait_until(lambda: metric(follower, "kvorum_archive_failures_total") >= 2, "the follower has tried twice")
        assert not os.path.exists(place)


def test_a_new_archive_is_a_note(new_cluster):
    with contextlib.closing(Bucket()) as bucket:
        released = threading.Event()
        bucket.before = lambda request: request.kind == "PUT" and not released.wait(60)
        members = new_cluster(["kvorum"], ["--archive=s3://b/archive"])
        (member,) = members.members
        member.environment = bucket.variables()
        tool = Tool(members.start().members, members.folder)
        said = wait_until(lambda: "note: the archive has no base backup yet" in (text := tool.run("doctor", status=None)) and text, "doctor has a note")
        assert "archive-failing" not in said and metric(member, "kvorum_archive_awaits_base_backup") == 1
        released.set()
        wait_until(lambda: "archive-range" in (text := tool.run("doctor", status=None)) and "no-backup" not in text, "the archive is complete")
        assert metric(member, "kvorum_archive_awaits_base_backup") == 0
