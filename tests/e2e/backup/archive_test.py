"""Archiving the log and restoring to any point, in normal operation and during failures."""

import os
import random
import re
import subprocess
import tempfile
from typing import Any

import pytest
import v2
from archives import archived, hash_at, restored, run
from conda_packages import conda_program

import cluster


def test_a_deleted_prefix_comes_back_both_ways(new_cluster) -> None:
    members = new_cluster(["kvorum"] * 3)
    place = os.path.join(members.folder, "archive")
    for member in members.members:
        member.flags.append(f"--archive={place}")
    members.start()
    client = members.any_client()
    load = cluster.Load(members, writers=2)
    shop = {f"shop/{i}": f"value {i}" for i in range(200)}
    for key, value in shop.items():
        client.put(key, value)
    before = client.revision()
    load.wait_for(50)
    members.etcdctl("del", "--prefix", "shop/")
    load.wait_for(50)

    ctl = ["--endpoints", members.endpoints()]
    told = run("kvorumctl", *ctl, "rollback", "shop/", "--to", str(before))
    assert "200 keys would be rolled back" in told and not client.prefix("shop/"), told
    assert "200 keys were rolled back" in run("kvorumctl", *ctl, "rollback", "shop/", "--to", str(before), "--yes")
    assert client.prefix("shop/") == shop
    assert "deleted" in run("kvorumctl", *ctl, "history", "shop/7")
    load.stop()
    load.check()

    archived(place, client.revision())
    assert "every point in time can be restored" in run("kvorumutl", "verify", place)
    new = restored(place, os.path.join(members.folder, "new"), "--to-revision", str(before))
    try:
        again = new.client()
        assert again.prefix("shop/") == shop
        assert hash_at(again, before) == hash_at(client, before)
        acknowledged = {key for key, revision in load.acknowledged.items() if revision <= before}
        assert acknowledged <= set(again.prefix(load.prefix)), "an acknowledged write is lost"
        assert again.status()["header"]["cluster_id"] != client.status()["header"]["cluster_id"]
    finally:
        new.kill()


def test_any_point_has_the_hash_that_it_had() -> None:
    seed = random.SystemRandom().randrange(1 << 30)
    print("seed", seed)
    dice = random.Random(seed)
    with tempfile.TemporaryDirectory() as folder:
        place = os.path.join(folder, "archive")
        member = cluster.Member("kvorum", "m1", os.path.join(folder, "data"),
                                [f"--archive={place}", "--archive-base-interval=3s"])
        member.start()
        cluster.wait_until(member.serves, "it serves")
        client = member.client()
        hashes = {}
        others = {}
        leases = [int(client.call("lease/grant", {"TTL": "600"})["ID"]) for _ in range(3)]
        for step in range(4000):
            key = f"key {dice.randrange(40)}"
            if dice.random() < 0.01:
                change_beside_the_keys(member, dice, step)
            if dice.random() < 0.2:
                client.call("kv/deleterange", {"key": cluster.text64(key)})
            else:
                client.put(key, f"value {step}", lease=dice.choice([0, 0, *leases]))
            if dice.random() < 0.003:
                revision = client.put("seen", str(step))
                hashes[revision] = hash_at(client, revision)
                others[revision] = beside_the_keys(member)
        end = client.revision()
        archived(place, end)
        member.terminate()
        try:
            for revision in dice.sample(sorted(hashes), min(4, len(hashes))):
                for number, source in enumerate((place, member.directory)):
                    new = restored(source, os.path.join(folder, f"{revision}-{number}"), "--to-revision", str(revision))
                    found = hash_at(new.client(), revision)
                    listed = {int(lease["ID"]) for lease in new.client().call("lease/leases", {})["leases"]}
                    beside = beside_the_keys(new)
                    new.kill()
                    assert found == hashes[revision], f"revision {revision} from {source}"
                    if source == place:
                        assert beside == others[revision], f"revision {revision}: {beside}, not {others[revision]}"
                    assert set(leases) <= listed, f"leases at {revision} from {source}: {listed}"
            assert "cannot be restored" in run("kvorumutl", "restore", place, "--to-revision", str(end + 9), "--data-dir",
                                              os.path.join(folder, "none"), status=1)
        finally:
            member.kill()


def change_beside_the_keys(member: cluster.Member, dice: random.Random, step: int) -> None:
    """Users, roles, and keys of the v2 API."""
    client = member.client()
    if step % 3 == 0:
        client.call("auth/user/add", {"name": f"user {step}", "password": "secret"})
    elif step % 3 == 1:
        client.call("auth/role/add", {"name": f"role {step}"})
    else:
        v2.v2(member).put(f"/shelf/{dice.randrange(5)}", f"value {step}")


def beside_the_keys(member: cluster.Member) -> tuple[Any, ...]:
    client = member.client()
    shelf = v2.v2(member).get("/shelf", recursive="true", sorted="true")
    nodes = [(node["key"], node["value"]) for node in shelf.node.get("nodes", [])] if shelf.code != 100 else []
    return client.call("auth/user/list", {}).get("users"), client.call("auth/role/list", {}).get("roles"), nodes


def test_what_etcd_left_goes_back_too() -> None:
    """Restores a data directory and a snapshot from etcd to an earlier revision."""
    with tempfile.TemporaryDirectory() as folder:
        member = cluster.Member("etcd", "m1", os.path.join(folder, "etcd"))
        member.start()
        cluster.wait_until(member.serves, "etcd serves")
        client = member.client()
        for i in range(300):
            client.put(f"key {i % 20}", str(i))
            if i % 7 == 0:
                client.call("kv/deleterange", {"key": cluster.text64(f"key {i % 20}")})
        revision = client.revision() - 100
        wanted = {key: client.call("kv/range", {"key": cluster.text64(key), "revision": str(revision)}).get("kvs")
                  for key in (f"key {i}" for i in range(20))}
        snapshot = os.path.join(folder, "snapshot.db")
        run("kvorumutl", "snapshot", "save", snapshot, "--endpoints", member.endpoint)
        member.terminate()
        for number, source in enumerate((member.directory, snapshot)):
            new = restored(source, os.path.join(folder, f"new {number}"), "--to-revision", str(revision))
            try:
                assert new.client().revision() == revision
                for key, records in wanted.items():
                    assert new.client().call("kv/range", {"key": cluster.text64(key)}).get("kvs") == records, (source, key)
            finally:
                new.kill()
        assert "use --to-revision" in run("kvorumutl", "restore", snapshot, "--to-time", "15m", "--data-dir",
                                 os.path.join(folder, "none"), status=1)


def test_only_what_a_newer_base_covers_is_removed() -> None:
    with tempfile.TemporaryDirectory() as folder:
        place = os.path.join(folder, "archive")
        member = cluster.Member("kvorum", "m1", os.path.join(folder, "data"),
                                [f"--archive={place}", "--archive-base-interval=1s", "--archive-keep=3s"])
        member.start()
        try:
            cluster.wait_until(member.serves, "it serves")
            client = member.client()
            cluster.wait_until(lambda: client.put("key", "value") and "removed the oldest part" in member.log(),
                               "the oldest part goes")
            member.terminate()
            assert "every point in time can be restored" in run("kvorumutl", "verify", place)
            oldest = re.search(r"base backup  (\S+ \S+)  revision (\d+)", run("kvorumutl", "list", place))
            assert oldest and int(oldest[2]) > 1
            new = restored(place, os.path.join(folder, "new"), "--to-revision", oldest[2])
            new.kill()
            another = os.path.join(folder, "another")
            assert "before the start of the archive" in run("kvorumutl", "restore", place, "--to-revision", "1", "--data-dir", another, status=1)
            # The same command reaches the time that the list shows.
            new = restored(place, another, "--to-time", oldest[1])
            new.kill()
        finally:
            member.kill()


@pytest.mark.busy
def test_kills_leave_no_gap() -> None:
    with tempfile.TemporaryDirectory() as folder:
        place = os.path.join(folder, "archive")
        # Snapshots and WAL segments are purged as early as possible.
        member = cluster.Member("kvorum", "m1", os.path.join(folder, "data"),
                                [f"--archive={place}", "--snapshot-count=100", "--max-wals=1"])
        try:
            written = 0
            for _ in range(int(os.environ.get("KVORUM_KILLS", "40"))):
                member.start()
                cluster.wait_until(member.serves, "it serves")
                client = member.client()
                for _ in range(random.randrange(1, 600)):
                    written = client.put("key", "value" * 50)
                member.kill()
            member.start()
            cluster.wait_until(member.serves, "it serves")
            archived(place, written)
            assert "every point in time can be restored" in run("kvorumutl", "verify", place)
        finally:
            member.kill()


def test_a_target_that_fails_gets_everything_later() -> None:
    with tempfile.TemporaryDirectory() as folder:
        place = os.path.join(folder, "archive")
        member = cluster.Member("kvorum", "m1", os.path.join(folder, "data"), [f"--archive={place}"])
        member.start()
        try:
            cluster.wait_until(member.serves, "it serves")
            client = member.client()
            archived(place, 1)  # so that the next write is in a piece of its own, not in the base backup
            archived(place, client.put("a", "1"))
            os.rename(place, place + ".away")
            with open(place, "w", encoding="utf-8"):
                pass  # nothing can be written below a file
            client.put("a", "2")
            cluster.wait_until(lambda: "cannot write to the archive" in member.log(), "it says so")
            for i in range(200):
                client.put("a", str(i))
            os.remove(place)
            os.rename(place + ".away", place)
            archived(place, client.revision())
            assert "every point in time can be restored" in run("kvorumutl", "verify", place)
            os.remove(min(os.path.join(path, name) for path, _, names in os.walk(place) for name in names
                          if path.endswith("/log")))
            assert "gap" in run("kvorumutl", "verify", place, status=1)
            assert "gap" in run("kvorumutl", "restore", place, "--data-dir", os.path.join(folder, "new"), status=1)
        finally:
            member.kill()


def test_what_version_1_stored_is_restored() -> None:
    with tempfile.TemporaryDirectory() as folder:
        stored = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "testdata", "archive-1.tar.xz")
        subprocess.run(["tar", "-xJf", stored, "-C", folder], check=True)
        run("kvorumutl", "verify", os.path.join(folder, "archive"))
        for source in ("archive", "data"):
            member = restored(os.path.join(folder, source), os.path.join(folder, f"from-{source}"))
            try:
                client = member.client()
                assert hash_at(client, 22) == 525741328
                assert client.prefix("key/") == {f"key/{i}": f"second {i}" for i in range(10)}
                lease = client.call("lease/timetolive", {"ID": "77", "keys": True})
                assert [cluster.plain(key) for key in lease["keys"]] == ["leased"], lease
            finally:
                member.terminate()


@pytest.mark.part("clients")
def test_a_bucket_is_an_archive() -> None:
    """Uses a real S3 server."""
    weed = conda_program("seaweedfs", "weed")
    with tempfile.TemporaryDirectory() as folder:
        ports = {name: cluster.free_port() for name in ("master", "volume", "filer", "s3")}
        keys = os.path.join(folder, "s3.json")
        with open(keys, "w", encoding="utf-8") as file:
            file.write('{"identities":[{"name":"kvorum","credentials":[{"accessKey":"akey","secretKey":"secret"}],'
                       '"actions":["Admin","Read","Write","List"]}]}')
        flags = [f"-{name}.port={port}" for name, port in ports.items()]
        grpc = [f"-{name}.port.grpc={cluster.free_port()}" for name in ports]
        with open(os.path.join(folder, "weed.log"), "wb") as log, subprocess.Popen(
                [weed, "server", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", f"-dir={folder}", "-s3", f"-s3.config={keys}",
                 "-volume.max=50", "-master.volumeSizeLimitMB=16", f"-s3.port.iceberg={cluster.free_port()}", *flags, *grpc], stdout=log, stderr=log) as server:
            variables = {"AWS_ACCESS_KEY_ID": "akey", "AWS_SECRET_ACCESS_KEY": "secret",
                         "AWS_ENDPOINT_URL": f"http://127.0.0.1:{ports['s3']}"}
            try:
                make_bucket = ["curl", "-s", "-w", "%{http_code}", "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", "akey:secret", "-X", "PUT",
                               variables["AWS_ENDPOINT_URL"] + "/backups"]
                cluster.wait_until(lambda: subprocess.run(make_bucket, capture_output=True, text=True,
                                                          check=False).stdout.endswith(("200", "409")),
                                   "there is a bucket")
                member = cluster.Member("kvorum", "m1", os.path.join(folder, "data"), ["--archive=s3://backups/of us/one"])
                member.environment = variables
                member.start()
                cluster.wait_until(member.serves, "it serves")
                client = member.client()
                for i in range(300):
                    client.put(f"key {i % 7}", str(i))
                revision = client.revision()
                archived("s3://backups/of us/one", revision, **variables)
                member.terminate()
                assert "every point in time" in run("kvorumutl", "verify", "s3://backups/of us/one", **variables)
                new = restored("s3://backups/of us/one", os.path.join(folder, "new"), "--to-revision", str(revision - 5),
                               **variables)
                assert new.client().revision() == revision - 5
                new.kill()
                assert "signature" in run("kvorumutl", "list", "s3://backups/of us/one", status=1,
                                       **dict(variables, AWS_SECRET_ACCESS_KEY="wrong"))
            finally:
                server.kill()
