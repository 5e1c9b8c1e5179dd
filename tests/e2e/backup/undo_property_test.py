"""Among other clients' writes, leases and compactions, the offered undo brings back the keys of a mistake, and changes no other key."""

import random
import re
import shlex

import pytest
from archives import archived
from console_clients import delete, put_many
from tool import Tool

pytestmark = pytest.mark.part("features")


class Others:
    """Clients that update, create and delete keys, work through a queue, and let leases end."""

    def __init__(self, client, randomness, prefix):
        self.client, self.random, self.prefix = client, randomness, prefix
        self.count = 0

    def act(self, times):
        for _ in range(times):
            self.count += 1
            self.random.choice([self.update, self.update, self.remove, self.consume, self.expire, self.compact])()

    def update(self):
        self.client.put(f"{self.prefix}config/{self.random.randrange(8)}", str(self.count))

    def remove(self):
        delete(self.client, f"{self.prefix}config/{self.random.randrange(8)}")

    def consume(self):
        self.client.put(f"{self.prefix}queue/{self.count}", "job")
        delete(self.client, f"{self.prefix}queue/{self.count}")

    def expire(self):
        lease = self.client.call("lease/grant", {"TTL": 600})["ID"]
        for number in range(12):
            self.client.put(f"{self.prefix}workers/{number}", "alive", lease=lease)
        self.client.call("lease/revoke", {"ID": lease})

    def compact(self):
        if self.random.random() < 0.3:
            self.client.call("kv/compaction", {"revision": self.client.put("compacted", "here"), "physical": True})


def test_the_offer_undoes_exactly_the_mistake(new_cluster):
    members = new_cluster(["kvorum"], ["--unsafe-no-fsync"])
    place = f"{members.folder}/archive"
    tool, client = Tool(members.start(extra=[f"--archive={place}"]).members, members.folder), members.any_client()
    archived(place, 1)
    for seed in range(20):
        randomness, prefix = random.Random(seed), f"shop{seed}/"
        others = Others(client, randomness, prefix)
        folders = randomness.choice([[""], ["a/", "b/", "c/"]])
        lost = {f"{prefix}orders/{folder}{number}": str(randomness.random()) for folder in folders for number in range(randomness.randrange(10, 40))}
        start = client.put(f"{prefix}start", "")
        put_many(client, lost.items())
        others.act(10)
        if randomness.random() < 0.5:
            delete(client, f"{prefix}orders/", prefix=True)
        else:
            for key in lost:
                delete(client, key)
                others.act(randomness.randrange(2))
        others.act(10)
        client.put(randomness.choice(sorted(lost)), "written since")

        found = tool.run("changes", prefix, "--since", str(start), "--deleted")
        offers = [shlex.split(command) for command in re.findall(r"(?m)^  kvorumctl (rollback .*)", found)]
        assert not [offer for offer in offers if "workers" in offer[1]], seed
        before = client.prefix(prefix)
        revision = client.put("before", "the undo")
        tool.run(*offers[0], "--yes")
        assert client.prefix(prefix) == lost | before, (seed, offers)
        assert client.put("after", "the undo") == revision + 2, seed
