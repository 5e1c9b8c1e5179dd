"""The audit log of changes has every change, with its revision, and no read."""

import contextlib
import json
from pathlib import Path

from calls import call, fields, grpc
from methods import ENDLESS, METHODS
from tool import Tool

import cluster
from cluster import text64, wait_until

# With the requests of METHODS, these methods change something, try to, or log in. Every other request only reads or renews.
CHANGES = """Put DeleteRange Compact LeaseGrant LeaseRevoke MemberAdd MemberRemove MemberUpdate MemberPromote Alarm Defragment MoveLeader
    Authenticate AuthEnable AuthDisable UserAdd UserDelete UserChangePassword UserGrantRole UserRevokeRole RoleAdd RoleDelete
    RoleGrantPermission RoleRevokePermission Lock Unlock Campaign Proclaim Resign Pause Logout"""


class AuditedMember:
    def __init__(self, new_cluster):
        members = new_cluster(["kvorum"], flags=["--audit-log=changes", "--bcrypt-cost=4"]).start()
        (self.member,) = members.members
        self.tool = Tool(members.members, members.folder)
        self.taken = 0

    def new_lines(self):
        """The lines since the last call. A marker's line shows that all earlier lines have been written."""
        marker = f"marker-{self.taken}-"
        self.member.client().put(marker, "")
        path = Path(self.member.directory, "audit.log")
        wait_until(lambda: marker in (text := path.read_text(encoding="utf-8")) and text.endswith("\n"), "the marker is logged")
        lines = path.read_text(encoding="utf-8").splitlines()[self.taken:]
        self.taken += len(lines)
        return [json.loads(line) for line in lines[:-1]]


def test_exactly_the_changes_are_logged(new_cluster):
    audited = AuditedMember(new_cluster)
    logged = set()
    for method, (_, _, _, message) in METHODS.items():
        with contextlib.suppress(cluster.Refused):
            call(audited.member, "lease/grant", {"ID": 7, "TTL": 3600})
        call(audited.member, "election/campaign", {"name": text64("secret"), "lease": 7})
        audited.new_lines()
        grpc(audited.member.client_port, "/" + method, message, endless=method.endswith(ENDLESS))
        if lines := audited.new_lines():
            assert "/" + method in [line["method"] for line in lines]
            logged.add(method.partition("/")[2])
    assert logged == set(CHANGES.split())


def test_commands_that_read_log_nothing(new_cluster):
    audited = AuditedMember(new_cluster)
    audited.tool.run("put", "k", "v")
    audited.new_lines()
    for command in ("get k", "status", "history k", "settings", "doctor", "alarm list", "endpoint health", "export k"):
        audited.tool.run(*command.split(), status=None if command == "doctor" else 0)
        assert audited.new_lines() == [], command


def test_a_change_has_its_revision(new_cluster):
    audited = AuditedMember(new_cluster)
    member, key = audited.member, text64("k")
    large = {"key": key, "value": text64("secret" * 100_000), "prev_kv": True}
    for path, body in (("kv/put", large), ("kv/put", large), ("kv/txn", {"success": [{"request_delete_range": {"key": key}}]}),
                       ("lease/grant", {"ID": 7, "TTL": 3600}), ("lock/lock", {"name": key, "lease": 7})):
        revision = int(member.client().call(path, body)["header"]["revision"])
        line = audited.new_lines()[-1]
        assert (line["msg"], line["revision"]) == ("done", revision), path
        assert "secret" not in line["request"]

    revision = member.client().revision()
    call(member, "maintenance/defragment")  # the response has no revision
    grpc(member.client_port, "/etcdserverpb.KV/Put", fields(""))
    assert [(line["msg"], line["revision"]) for line in audited.new_lines()] == [("done", revision), ("failed", 0)]


def test_denied_locks_and_elections_are_logged_as_refused(new_cluster):
    members = new_cluster(["kvorum"], flags=["--audit-log=changes", "--bcrypt-cost=4"]).start()
    (member,) = members.members
    for command in ("user add root:root", "user grant-role root root", "auth enable"):
        Tool(members.members, members.folder).run(*command.split())
    methods = {"/v3lockpb.Lock/Lock", "/v3electionpb.Election/Leader"}
    for method in methods:
        grpc(member.client_port, method, fields("name"))

    def refused():
        lines = Path(member.directory, "audit.log").read_text(encoding="utf-8").split("\n")[:-1]
        return {line["method"] for line in map(json.loads, lines) if line["msg"] == "refused"}

    wait_until(lambda: refused() >= methods, "both calls are logged as refused")


def test_a_setting_is_logged_with_its_value(new_cluster):
    audited = AuditedMember(new_cluster)
    audited.tool.run("settings", "set", "quota", "3GiB")
    assert [line["request"] for line in audited.new_lines()] == ['name: "quota" value: "3GiB"']
    audited.tool.run("settings", "set", "quota", "s3://key:secret@bucket", status=None)
    assert [line["request"] for line in audited.new_lines()] == ['name: "quota"']
