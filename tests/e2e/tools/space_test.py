"""`du`, `top --keys` and `doctor` show what fills the database, and only names that the caller may read."""

import json
import os

import pytest
from tool import alone

import cluster
from cluster import text64, wait_until

HOT = "/registry/configmaps/team/hot"


def put_all(client, pairs):
    client.call("kv/txn", {"success": [{"request_put": {"key": text64(key), "value": text64(value)}} for key, value in pairs]}, cluster.PATIENCE)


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
