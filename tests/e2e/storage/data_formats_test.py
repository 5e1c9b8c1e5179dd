"""Data directories that earlier releases wrote open with all their data."""

import json
import os
import subprocess
import tempfile
import urllib.request

import cluster

HERE = os.path.dirname(os.path.abspath(__file__))


def test_version_1_opens() -> None:
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["tar", "-xJf", os.path.join(HERE, "..", "testdata", "version-1.tar.xz"), "-C", folder], check=True)
        member = cluster.Member("kvorum", "m1", os.path.join(folder, "data"))
        for _ in range(2):  # the second start opens the files that this release has left
            member.start()
            try:
                cluster.wait_until(member.serves, "it serves")
                client = member.client()
                hashed = client.call("maintenance/hashkv", {})
                assert (hashed["hash"], hashed["compact_revision"], hashed["hash_revision"]) == (3087161323, "30", "68")
                expected = {f"key/{i:02}": f"value {i + 40}" for i in range(20) if i != 3}
                assert client.prefix("key/") == expected, client.prefix("key/")
                assert client.get("late") == "4"
                lease = client.call("lease/timetolive", {"ID": "77", "keys": True})
                assert [cluster.plain(key) for key in lease["keys"]] == ["leased"], lease
                client.close()
                with urllib.request.urlopen(f"http://{member.endpoint}/v2/keys/a?sorted=true", timeout=10) as answer:
                    nodes = json.load(answer)["node"]["nodes"]
                assert [node["value"] for node in nodes] == ["v2 value", "ü"], nodes
            finally:
                member.terminate()


def test_version_2_opens() -> None:
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["tar", "-xJf", os.path.join(HERE, "..", "testdata", "version-2.tar.xz"), "-C", folder], check=True)
        member = cluster.Member("kvorum", "m1", os.path.join(folder, "data"))
        member.start()
        try:
            cluster.wait_until(member.serves, "it serves")
            client = member.client()
            assert client.call("maintenance/hashkv", {})["hash"] == 2054344813
            assert len(client.prefix("pod/")) == 160 and client.get("zeros") == "0" * 100_000
        finally:
            member.terminate()


def test_large_values_keep_their_history_and_leases() -> None:
    """Startup reads only the summaries of large values."""
    with tempfile.TemporaryDirectory() as folder:
        member = cluster.Member("kvorum", "m1", os.path.join(folder, "data"))
        seen = []
        for start in range(2):
            member.start()
            try:
                cluster.wait_until(member.serves, "it serves")
                client = member.client()
                if start == 0:
                    client.call("lease/grant", {"ID": "77", "TTL": "3600"})
                    for letter in "ABC":
                        client.call("kv/put", {"key": "YQ==", "value": letter * 20_000, "lease": "77"})
                    client.call("kv/compaction", {"revision": "3", "physical": True})
                seen.append([client.call("kv/range", {"key": "YQ==", "revision": at})["kvs"] for at in "34"])
                assert client.call("lease/timetolive", {"ID": "77", "keys": True})["keys"] == ["YQ=="]
                if start == 1:
                    client.put("a", "small")
                    (pair,) = client.call("kv/range", {"key": "YQ=="})["kvs"]
                    assert (pair["create_revision"], pair["version"]) == ("2", "4"), pair
                client.close()
            finally:
                member.terminate()
        assert seen[0] == seen[1]
