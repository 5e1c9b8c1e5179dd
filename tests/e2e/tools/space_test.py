"""`du`, `top --keys` and `doctor` show what fills the database, and only names that the caller may read."""

import collections
import contextlib
import json
import os
import random
import re

import calls
import pytest
from tool import Tool, alone

import cluster
from cluster import text64, wait_until

QUOTA = "--quota-backend-bytes=8000000"
HOT = "/registry/configmaps/team/hot"
ANN = "--user=ann:ann"


def du(tool, *arguments):
    return json.loads(tool.run("du", "-w", "json", *arguments))


def names(report):
    return [child.get("key") or child["prefix"] for child in report["children"]]


def put_all(client, pairs):
    client.call("kv/txn", {"success": [{"request_put": {"key": text64(key), "value": text64(value)}} for key, value in pairs]}, cluster.PATIENCE)


def child_of(key, prefix, depth):
    ends = [match.end() for match in re.finditer("/", key) if match.start() >= max(len(prefix), 1)]
    return key[:ends[depth - 1]] if 0 < depth <= len(ends) else key


def test_du_agrees_with_a_model():
    """The history takes several pages, and pages end within a prefix and within the history of a key."""
    chance = random.Random(1)
    often = [f"/registry/leases/node{number}" for number in range(100)]
    rarely = ["/", "/registry", "/registry/", "flat", "a//b", *(f"/registry/pods/n{number % 150}/p{number}" for number in range(3000))]
    live, history = {}, collections.defaultdict(list)
    with alone("kvorum", "--unsafe-no-fsync") as tool:
        client = tool.members[0].client()
        for keys in [rarely[:5]] + [often + chance.sample(rarely, 20) for _ in range(600)]:
            pairs = [(key, "v" * chance.randrange(100)) for key in keys]
            put_all(client, pairs)
            for key, value in pairs:
                history[key] += [live[key]] if key in live else []
                live[key] = len(key) + len(value)
        tool.run("del", "--prefix", "/registry/pods/n7/")
        for key in [key for key in live if key.startswith("/registry/pods/n7/")]:
            history[key] += [live.pop(key), len(key)]

        def check(usage, keys):
            assert usage["keys"] == sum(key in live for key in keys)
            for field, sizes in (("live_bytes", [live[key] for key in keys if key in live]),
                                 ("history_bytes", [size for key in keys for size in history[key]])):
                assert sum(sizes) + 2 * len(sizes) <= usage[field] <= sum(sizes) + 15 * len(sizes), (usage, field)

        for prefix, depth in (("", 1), ("", 2), ("", 3), ("", 0), ("/registry/", 1), ("/registry/leases/", 1), ("/registry/po", 2), ("none", 1)):
            children = collections.defaultdict(list)
            for key in history:
                if key.startswith(prefix):
                    children[child_of(key, prefix, depth)].append(key)
            report = du(tool, prefix, f"--depth={depth}")
            listed = names(report)
            assert len(set(listed)) == len(listed) == min(len(children), 100)
            sizes = [child["live_bytes"] + child["history_bytes"] for child in report["children"]]
            assert sizes == sorted(sizes, reverse=True)
            check(report["total"], [key for keys in children.values() for key in keys])
            for name, child in zip(listed, report["children"], strict=True):
                check(child, children.pop(name))
            check(report["others"], [key for keys in children.values() for key in keys])
        assert set(names(du(tool, "--depth=0"))) == set(often)

        tool.run("compaction", str(client.put("flat", "v")), "--physical", *cluster.LONG_TIMEOUTS)
        assert du(tool)["total"]["history_bytes"] == 0
        # A request without a depth gets the answer of 1.0.0.
        old = client.call("console/usage", {})
        assert [cluster.plain(one["name"]) for one in old["prefixes"]] == ["/", "a/"]


def test_du_shows_text_and_only_what_the_caller_may_read():
    with alone() as tool:
        client = tool.members[0].client()
        for key in ("secret/a", "secret/a", "secret/gone", "ann/\x1b[2J", "ann/old/k", "ann/old/k", "ann/old/k"):
            client.put(key, cluster.noise(10_000))
        tool.run("del", "secret/gone")
        lines = tool.run("du", "--depth=2").splitlines()
        assert lines[0].split() == ["KEYS", "LIVE", "HISTORY", "STORED", "NAME"]
        assert re.fullmatch(r" +1 +10 kB +20 kB +\d+ kB  ann/old/", lines[1]), lines
        assert re.fullmatch(r" +0 +0 B +10 kB +\d+ kB  secret/gone", lines[3]), lines
        assert re.fullmatch(r" +3 +30 kB +40 kB +\d+ kB  \(total\)", lines[-1]) and "\x1b" not in "".join(lines), lines
        assert "must not be negative" in tool.run("du", "--depth=-1", status=None)
        for request in ({"order": 7}, {"depth": -1}):
            with pytest.raises(cluster.Refused):
                client.call("console/usage", request)
        assert client.call("console/usage", {"depth": 1, "from_revision": -1, "order": "STORED_BYTES"})["keys"] == "3"

        readable = du(tool, "ann/")["total"]
        calls.secure(tool.members[0])
        report = du(tool, ANN)
        assert names(report) == ["ann/"] and report["total"]["history_bytes"] == readable["history_bytes"]
        assert names(du(tool, ANN, "secret/")) == []
        assert "secret" not in tool.run("top", "--keys", "--count=1", "--interval=1", ANN, status=None)
        assert "user name is empty" in tool.run("du", status=1)


def test_du_says_that_etcd_cannot_measure():
    with alone("etcd") as tool:
        assert "needs a Kvorum member" in tool.run("du", status=1)


def test_commands_that_etcd_lacks_find_the_kvorum_member(new_cluster):
    members = new_cluster(["etcd", "etcd", "kvorum"]).start()
    members.any_client().put("key", "value")
    mixed, only_etcd = Tool(members.members, members.folder), Tool(members.members[:2], members.folder)
    for command, expected in (("settings", "quota-backend-bytes"), ("du", "key"), ("quota list", "")):
        for _ in range(8):  # the first endpoint is random
            assert expected in mixed.run(*command.split())
        assert "needs a Kvorum member" in only_etcd.run(*command.split(), status=1)
    assert "needs a Kvorum member" in only_etcd.run("pause", status=1)


@pytest.mark.parametrize("kind", ["kvorum", "etcd"], ids=["top_names_the_keys_of_kvorum", "top_names_the_keys_of_etcd"])
def test_top_names_keys_and_deep_prefixes(kind):
    with alone(kind) as tool, tool.running("top", "--keys", "--prefixes", "--interval=1", "-w", "json") as top:
        client = tool.members[0].client()

        def has_listed_all():
            put_all(client, [(HOT, "v"), *((f"/registry/pods/{os.urandom(8).hex()}/pod", "v") for _ in range(30))])
            client.put(HOT, "v")
            lines = [json.loads(line) for line in top.output().split("\n")[:-1] if "changes_per_second" in line]
            keys = [line["key"] for line in lines if "key" in line]
            return HOT in keys[::10] and {"/registry/pods/", "/registry/configmaps/team/"} <= {line.get("prefix") for line in lines}

        wait_until(has_listed_all, "top names the key first, and both prefixes")
        if kind == "kvorum":
            # With fewer prefixes than this, only the filter can hide the first command's watch.
            every_prefix = ("top", "--count=1", "--interval=1", "--heaviest=1000", "-w", "json")
            wait_until(lambda: client.put(HOT, "v") and "\\u0000" in tool.run(*every_prefix), "a watch of all keys is listed")
            assert "\\u0000" not in tool.run(*every_prefix, "--keys")


def fill(client, key_of, values=1000):
    with contextlib.suppress(cluster.Refused):
        for number in range(values):
            client.put(key_of(number), cluster.noise(50_000))


def causes(tool, *flags):
    findings = json.loads(tool.run("doctor", "-w", "json", *flags, status=None))["findings"]
    return [one["what"] for one in findings if re.match("(history|live data) (takes|fills)", one["what"]) and one["code"] == "database-full"]


def test_doctor_names_what_fills_the_database():
    with alone("kvorum", QUOTA) as tool:
        client = tool.members[0].client()
        fill(client, lambda number: f"/registry/example.com/widgets/namespace{number}/w", 40)
        fill(client, lambda _: HOT, 65)
        assert causes(tool) == [], "a healthy database is not measured"
        fill(client, lambda _: HOT, 30)
        warning, history, live = wait_until(lambda: causes(tool), "doctor names the causes before the database is full")
        assert warning.startswith("history fills the quota")
        assert re.fullmatch(rf"history takes most of the database \(.*\); largest: the key {HOT} \(4.\d MB\)", history)
        assert re.fullmatch(r"live data takes the rest .*; largest: the prefix /registry/example.com/widgets/ \(2.\d MB\)", live)

        tool.run("compaction", str(client.revision()), "--physical")
        fill(client, lambda number: f"{'ann/jobs' if number % 3 else 'secret'}/{number}")
        (live,) = wait_until(lambda: "NOSPACE" in tool.run("alarm", "list") and causes(tool), "the database is full")
        assert re.match(r"live data takes most .*; largest: the prefix ann/ .* the prefix secret/", live), live


@pytest.mark.parametrize("every", [4, 40], ids=["doctor_names_only_what_the_caller_may_read", "doctor_blames_no_small_share"])
def test_doctor_for_a_restricted_caller(every):
    with alone("kvorum", QUOTA) as tool:
        fill(tool.members[0].client(), lambda number: f"{'secret' if number % every else 'ann'}/{number}", 135)
        calls.secure(tool.members[0])
        report = wait_until(lambda: "of its quota" in (text := tool.run("doctor", ANN, status=None)) and text, "the database is nearly full")
        assert "the keys that you may read" in report and ("ann/" in report) == (every == 4), report
        assert "secret" not in report and "history fills" not in report, report
