"""Prefix quotas: what they refuse, who may see them, and what etcd does with them."""

import base64
import json
import os
import re

import pytest
from calls import call, login, metric, refusal, request, secure
from tool import KVORUMCTL, Tool, alone, run

import cluster
from cluster import STABLE_LEADER, text64, wait_until

EXCEEDED = "prefix quota exceeded"


def quotas(tool, *flags):
    return {one["pattern"]: one for one in json.loads(tool.run("quota", "list", "-w", "json", *flags))["quotas"]}


def problems(tool, *flags):
    return {one["code"]: one["what"] for one in json.loads(tool.run("status", "-w", "json", *flags, status=None))["problems"]}


def put(key, value="v"):
    return {"key": text64(key), "value": text64(value)}


def if_revision(key, revision, then, otherwise=()):
    return {"compare": [{"key": text64(key), "target": "MOD", "mod_revision": revision}],
            "success": [{"request_put": put(one)} for one in then], "failure": [{"request_put": put(one)} for one in otherwise]}


def await_rules(members, count):
    wait_until(lambda: all(metric(member, "kvorum_prefix_quota_rules") == count for member in members), f"all enforce {count} rules")


def restart(members, member, program=cluster.KVORUM, kind="kvorum"):
    member.terminate()
    member.kind, member.program = kind, program
    member.start(members.initial_cluster(), "existing")
    members.wait_ready()


def test_a_full_prefix_refuses_only_new_keys(new_cluster):
    members = new_cluster(["kvorum"] * 3, STABLE_LEADER).start()
    tool, member = Tool(members.members, members.folder), members.followers()[0]
    tool.run("quota", "set", "/registry/*/", "--keys", "2")
    tool.run("quota", "set", "/registry/leases/", "--keys=unlimited")
    await_rules(members.members, 2)
    lease = call(member, "lease/grant", {"TTL": 600})["ID"]
    member.client().put("/registry/pods/leased", "v", lease=lease)
    revision = member.client().put("/registry/pods/a", "v")
    for one in members.members:
        wait_until(lambda one=one: one.client().get("/registry/pods/a", serializable=True), "the member has the key")
        with pytest.raises(cluster.Refused, match=f'{EXCEEDED}: "/registry/pods/" has no room') as refused:
            one.client().put("/registry/pods/b", "v")
        assert refused.value.code == 8  # ResourceExhausted
    assert "ResourceExhausted" in members.etcdctl("put", "/registry/pods/b", "v", check=False).stderr
    assert EXCEEDED in refusal(member, "kv/txn", if_revision("/registry/pods/b", 0, ["/registry/nodes/a", "/registry/pods/b"]))
    assert member.client().get("/registry/nodes/a") is None
    assert EXCEEDED in refusal(member, "lock/lock", {"name": text64("/registry/pods/lock"), "lease": lease})
    ranged = {"compare": [{"key": text64("/"), "range_end": text64("0"), "target": "VERSION", "result": "GREATER"}]}
    assert EXCEEDED in refusal(member, "kv/txn", ranged | {"success": [{"request_put": put("/registry/pods/b")}]})
    assert call(member, "kv/txn", ranged | {"failure": [{"request_put": put("/registry/pods/b")}]})["succeeded"]

    assert call(member, "kv/txn", if_revision("/registry/pods/a", revision, ["/registry/pods/a"], ["/registry/pods/b"]))["succeeded"]
    assert "succeeded" not in call(member, "kv/txn", if_revision("/registry/pods/deleted", revision, ["/registry/pods/deleted"]))
    for key in ("/registry/pods/a", "/registry/nodes/a", "/registry/leases/a", "/registry/leases/b", "/registry/leases/c", "/other"):
        member.client().put(key, "w")
    call(member, "lease/keepalive", {"ID": lease})
    assert tool.run("alarm", "list") == ""
    wait_until(lambda: "100%" in problems(tool).get("prefix-full", ""), "the full prefix is a problem")

    call(member, "lease/revoke", {"ID": lease})
    members.leader().client().put("/registry/pods/b", "v")
    assert [(one["prefix"], one["keys"]) for one in quotas(tool)["/registry/*/"]["fullest"]] == [("/registry/pods/", 2), ("/registry/nodes/", 1)]
    tool.run("quota", "delete", "/registry/*/")
    member.client().put("/registry/pods/c", "v")
    wait_until(lambda: "prefix-full" not in problems(tool), "the problem has gone")
    members.check_same()


def test_bytes_are_uncompressed_live_data_after_a_restart_a_snapshot_and_a_restore(new_cluster):
    members = new_cluster(["kvorum"] * 3, [*STABLE_LEADER, "--snapshot-count=20", "--snapshot-catchup-entries=5"]).start()
    leader, (restarted, lagging) = members.leader(), members.followers()
    tool, value = Tool([leader], members.folder), "compressible " * 10_000
    leader.client().put("/t/a/before", value)
    tool.run("quota", "set", "/t/*/", "--bytes", "0.5 mb")
    await_rules(members.members, 1)
    lagging.terminate()
    for _ in range(60):
        leader.client().put("/t/a/rewritten", value)
    leader.client().put("/t/a/third", value)
    lagging.start(members.initial_cluster(), "existing")
    members.wait_ready()
    assert metric(lagging, f'etcd_network_snapshot_receive_success{{From="{leader.id():x}"}}') == 1
    restart(members, restarted)
    usage = call(leader, "console/usage", {"prefix": text64("/t/")})

    def check(member):
        (fullest,) = quotas(Tool([member], members.folder))["/t/*/"]["fullest"]
        assert fullest["bytes"] == int(usage["bytes"]) and 3 * len(value) < fullest["bytes"] < 3 * len(value) + 200
        assert "--bytes 500000" in refusal(member, "kv/put", put("/t/a/fourth", value))
        assert "no room for larger values" in refusal(member, "kv/put", put("/t/a/third", 2 * value))

    for member in members.members:
        wait_until(lambda member=member: metric(member, "kvorum_prefix_quota_max_used_percent") == 78, "the member measures by itself")
        check(member)
    tool.run("snapshot", "save", "backup.db")
    restored = new_cluster(["kvorum"])
    (member,) = restored.members
    run(os.path.join(os.path.dirname(KVORUMCTL), "kvorumutl"), "snapshot", "restore", os.path.join(members.folder, "backup.db"), "--name", member.name,
        "--data-dir", member.directory, "--initial-cluster", restored.initial_cluster(), "--initial-advertise-peer-urls", member.peer_url)
    restored.start()
    check(member)


def test_only_administrators_see_names():
    with alone("kvorum", "--bcrypt-cost=4") as tool:
        (member,) = tool.members
        for key in ("secret/a", "ann/x/a"):
            member.client().put(key, "v")
        for pattern in ("secret/", "ann/*/"):
            tool.run("quota", "set", pattern, "--keys=1")
        secure(member)
        token = login(member, "ann")
        for words in (["list"], ["set", "ann/*/", "--keys=9"], ["delete", "ann/*/"]):
            assert "permission denied" in tool.run("quota", *words, "--user=ann:ann", status=1)
        assert EXCEEDED in refusal(member, "kv/put", put("ann/x/b"), token)
        assert "permission denied" in refusal(member, "kv/put", put("secret/b"), token)
        assert "permission denied" in refusal(member, "kv/txn", if_revision("secret/b", 0, ["ann/x/b"]), token)
        assert "user name is empty" in refusal(member, "kv/put", put("secret/b"))
        wait_until(lambda: "prefix-full" in problems(tool, "--user=ann:ann"), "the problem is reported")
        wait_until(lambda: "secret/ (100%)" in tool.run("doctor", "--user=root:root", status=None), "doctor names the prefix")
        said = tool.run("doctor", "--user=ann:ann", status=None)
        assert "ann/x/ (100%)" in said and "secret" not in said, said
        assert "user name is empty" in refusal(member, "console/usage", {"only_full_prefixes": True})
        view = call(member, "console/members", token=token)
        encoded = [base64.b64decode(one["settings"]).decode("latin-1") for one in (view, *view["members"])]
        public = [request(member.client_port, "GET", path)[1] for path in ("/metrics", "/health")]
        assert not [text for text in (json.dumps(view), *encoded, *public) if "secret/" in str(text)]
        assert "secret/" in quotas(tool, "--user=root:root")


def test_bad_input_is_explained():
    with alone("kvorum") as tool:
        for words, cause in (("set /a/", "needs --bytes"), ("set /a/ /b/ --keys=1", "in quotes"), ("set /a/* --keys=1", "ends with *"),
                             ("set /a*/ --keys=1", "whole segment"), ("set /a/ --bytes=1XB", "such as 8GiB"), ("set /a/ --bytes=0", "such as 8GiB"),
                             ("set /a/ --bytes= --keys=1", "such as 8GiB"), ("set /a/ --keys=1GiB", "such as 200000"), ("delete /a/", "no quota has")):
            said = tool.run("quota", *words.split(), status=None)
            assert cause in said, (words, said)
        for body, cause in (({"max_keys": "1"}, "empty"), ({"pattern": "/a/"}, "needs a limit"), ({"pattern": "/a/", "max_bytes": "x"}, "8GiB"),
                            ({"pattern": "/a/", "max_keys": "1", "remove": True}, "no limits")):
            assert cause in refusal(tool.members[0], "console/quotas", body)
        assert quotas(tool) == {}
        tool.run("quota", "set", "/a/", "--bytes", "1gib", "--keys", "200,000")
        assert re.search(r"/a/\W+1GiB\W+300000\W", tool.run("quota", "set", "/a/", "--keys", "300K"))


@pytest.mark.part("features")
def test_the_most_rules_leave_the_members_reports_readable(new_cluster):
    members = new_cluster(["kvorum"] * 3, STABLE_LEADER).start()
    leader, tool = members.leader(), Tool(members.members, members.folder)
    rule = {"max_bytes": "unlimited", "max_keys": "unlimited"}
    for number in range(128):
        call(leader, "console/quotas", rule | {"pattern": f"{number:0128}"})
    assert "at most 128" in refusal(leader, "console/quotas", rule | {"pattern": "/more/"})
    # Deleted rules must not add up.
    for number in range(128):
        call(leader, "console/quotas", {"pattern": f"{number:0128}", "remove": True})
        call(leader, "console/quotas", rule | {"pattern": f"{number:x<128}"})
    wait_until(lambda: not set(problems(tool)) - {"disk-slow", "slow-requests"}, "all members report")
    assert not [one for one in call(leader, "console/members")["members"] if "error" in one]


@pytest.mark.etcd("3.7")
def test_an_etcd_member_ignores_the_quotas(new_cluster):
    members = new_cluster(["kvorum"] * 2, STABLE_LEADER).start()
    first = members.members[0]
    tool = Tool([first], members.folder)
    tool.run("quota", "set", "/t/", "--keys=1")
    first.client().put("/t/1", "v")
    etcd = members.add("etcd")
    members.wait_ready()
    etcd.client().put("/t/2", "v")
    assert first.client().get("/t/2") == "v"
    assert EXCEEDED in refusal(first, "kv/put", put("/t/3"))
    wait_until(lambda: "upgrade all members" in tool.run("quota", "set", "/new/", "--keys=1", status=1), "a new rule is refused")
    tool.run("quota", "delete", "/t/")
    first.client().put("/t/3", "v")
    members.check_same()
