"""A restore equals the original: random use of every API, base backups at random moments, restores to random points.

KVORUM_TEST_SEED runs another seed.
"""

import contextlib
import os
import random
from pathlib import Path

import v2
from archives import hash_at, restored, run
from calls import metric

import cluster
from cluster import Refused, text64, wait_until

# The archive gets a base backup at a restart with the first flag, and none with the second.
BASE_NOW = "--archive-base-interval=1s"
NO_BASE = "--archive-base-interval=24h"


class Workload:
    """Random requests. Many are refused or fail their conditions, which a restore must repeat too."""

    def __init__(self, member, dice):
        self.member = member
        self.dice = dice
        self.leases = [0]
        self.count = 0

    def key(self):
        return text64(f"k/{self.dice.randrange(12)}")

    def put(self):
        self.count += 1
        value = text64(f"{self.count} " * self.dice.choice([1, 1, 2000]))
        return {"key": self.key(), "value": value, "lease": str(self.dice.choice(self.leases))}

    def call(self, path, body):
        with contextlib.closing(self.member.client()) as client, contextlib.suppress(Refused):
            return client.call(path, body)
        return {}

    def keys(self):
        dice = self.dice
        compare = {"key": self.key(), "target": "VERSION", "result": "GREATER", "version": str(dice.randrange(3))}
        self.call(*dice.choice([
            ("kv/put", self.put()),
            ("kv/put", self.put()),
            ("kv/put", {"key": self.key(), "ignore_value": True}),
            ("kv/deleterange", {"key": self.key(), "range_end": dice.choice(["", self.key()])}),
            ("kv/txn", {"compare": [compare], "success": [{"request_put": self.put()}],
                        "failure": [{"request_delete_range": {"key": self.key()}}]}),
        ]))

    def history(self):
        self.call("kv/compaction", {"revision": str(self.member.client().revision() - self.dice.randrange(9)), "physical": True})

    def leases_and_locks(self):
        if self.dice.random() < 0.3:
            self.call("lease/revoke", {"ID": str(self.dice.choice(self.leases))})
            return
        lease = self.call("lease/grant", {"TTL": str(self.dice.randrange(600, 900))})["ID"]
        self.leases.append(lease)
        self.call(self.dice.choice(["lock/lock", "election/campaign"]), {"name": text64(f"lock{lease}"), "lease": lease})

    def users(self):
        user, role = (f"{kind}{self.dice.randrange(2)}" for kind in ("user", "role"))
        self.call(*self.dice.choice(2 * [
            ("auth/user/add", {"name": user, "options": {"no_password": True}}),
            ("auth/role/add", {"name": role}),
            ("auth/user/grant", {"user": user, "role": role}),
            ("auth/role/grant", {"name": role, "perm": {"permType": "READ", "key": self.key()}}),
        ] + [("auth/user/delete", {"name": user}), ("auth/role/delete", {"role": role})]))

    def members(self):
        """The second learner exceeds --max-learners."""
        for _ in range(2):
            self.call("cluster/member/add", {"peerURLs": [f"http://127.0.0.1:{cluster.free_port()}"], "isLearner": True})
        for one in self.member.client().members():
            if one.get("isLearner"):
                self.call("cluster/member/remove", {"ID": one["ID"]})

    def v2_keys(self):
        with contextlib.closing(v2.v2(self.member)) as client:
            key = f"/tree/{self.dice.randrange(3)}"
            self.count += 1
            seen = client.get(key).node.get("modifiedIndex") or client.put(key, "new", ttl=self.dice.choice(["", 900])).node["modifiedIndex"]
            index = seen - self.dice.choice([0, 0, 0, 1])
            if self.dice.random() < 0.8:
                client.put(key, str(self.count), prevIndex=index)
            else:
                client.delete(key, prevIndex=index)
            job = client.post("/queue", str(self.count)).node["key"]
            if self.dice.random() < 0.5:
                client.delete(job)

    def empty_v2_tree(self):
        for key in ("/tree", "/queue"):
            v2.v2(self.member).delete(key, recursive=True)

    def run(self, steps):
        kinds = [self.keys, self.history, self.leases_and_locks, self.users, self.members, self.v2_keys]
        for step in self.dice.choices(kinds, [20, 1, 4, 8, 1, 6], k=steps):
            step()


def without_countdown(node):
    node.pop("ttl", None)
    for child in node.get("nodes", []):
        without_countdown(child)
    return node


def state_of(member):
    """All that clients can read, except for what a restore replaces: members, alarms and settings."""
    client = member.client()
    everything = client.call("kv/range", {"key": text64("\0"), "range_end": text64("\0")})
    revision = int(everything["header"]["revision"])

    def each(listed, field, path, name, ask):
        answers = {str(one): client.call(path, ask(one)) for one in client.call(listed, {}).get(field, [])}
        return {one: [sorted(answer.get(part, []), key=str) if part == "keys" else answer.get(part) for part in name]
                for one, answer in answers.items()}

    return {
        "revision": revision,
        "keys": everything.get("kvs"),
        "history": hash_at(client, 0),
        "leases": each("lease/leases", "leases", "lease/timetolive", ("grantedTTL", "keys"), lambda one: one | {"keys": True}),
        "users": each("auth/user/list", "users", "auth/user/get", ("roles",), lambda one: {"name": one}),
        "roles": each("auth/role/list", "roles", "auth/role/get", ("perm",), lambda one: {"role": one}),
        "auth revision": client.call("auth/status", {}).get("authRevision"),
        "v2": without_countdown(v2.v2(member).get("/", recursive=True, sorted=True).node),
    }


def applied(member):
    return int(member.status()["raftAppliedIndex"])


def test_a_restore_to_any_point_equals_the_original():
    seed = int(os.environ.get("KVORUM_TEST_SEED", "1"))
    dice = random.Random(seed)
    with cluster.Cluster(["kvorum"], ["--snapshot-count=40"]) as members:
        place = Path(members.folder, "archive")
        member = members.members[0]
        member.flags.append(f"--archive={place}")
        workload = Workload(member, dice)
        points = {}

        def restart(flag):
            member.terminate()
            members.start(extra=[flag])

        def bases():
            return set(place.glob("*/base/*/info"))

        members.start(extra=[NO_BASE])
        for _ in range(3):
            workload.run(dice.randrange(40))
            if dice.random() < 0.7:
                workload.empty_v2_tree()
            before = bases()
            restart(BASE_NOW)
            wait_until(lambda before=before: bases() - before, "a new base backup")
            restart(NO_BASE)
            for _ in range(2):
                workload.run(dice.randrange(20, 80))
                points[applied(member)] = state_of(member), v2.v2(member).get("/").index
        last = applied(member)
        wait_until(lambda: metric(member, "kvorum_archive_position") >= last, "all is archived")
        member.terminate()
        assert "every point in time can be restored" in run("kvorumutl", "verify", str(place))
        restores = [(str(place), [f"--to-index={index}"], index) for index in points] + [(member.directory, [], max(points))]
        for number, (source, flags, index) in enumerate(restores):
            new = restored(source, f"{members.folder}/restored{number}", *flags)
            try:
                state, v2_index = points[index]
                found = state_of(new)
                for part, expected in state.items():
                    assert found[part] == expected, f"seed {seed}, {source} at {index}: {part}\n{found[part]}\n{expected}"
                assert v2.v2(new).get("/").index >= v2_index, "v2 indexes would be used twice"
            finally:
                new.kill()
