"""The v2 API has the protection and the limits of v3, and does not appear by itself in a cluster of etcd."""

import contextlib
import http.client
import json
import os
import shutil
import subprocess

import pytest
from calls import basic, call, login, refusal, request, secure

import cluster
from cluster import wait_until

CHEAP = ["--bcrypt-cost=4"]
ROOT = basic("root", "root")


def status(member, method, path, authorization=None, body=None):
    return request(member.client_port, method, path, body, authorization)[0]


def rights(read, write):
    return {"kv": {"read": read, "write": write}}


def etcdctl_v2(*words):
    subprocess.run(["etcdctl", *words], env={**os.environ, "ETCDCTL_API": "2"}, timeout=cluster.PATIENCE, check=True)


def put(member, key, value, query=""):
    with contextlib.closing(member.client().connect(cluster.PATIENCE)) as connection:
        connection.request("PUT", f"/v2/keys/{key}?noValueOnSuccess=true&{query}", f"value={value}" if value else "",
                           {"Content-Type": "application/x-www-form-urlencoded"})
        response = connection.getresponse()
        return response.status, response.read().decode()


def test_v3_authentication_leaves_v2_to_its_users_the_guest_and_root(new_cluster):
    (member,) = new_cluster(["kvorum"], flags=CHEAP).start().members
    secure(member)
    assert status(member, "PUT", "/v2/auth/users/root", None, {"user": "root", "password": "mine"}) == 401
    assert status(member, "PUT", "/v2/auth/roles/db", ROOT, {"role": "db", "permissions": rights(["/db/*"], ["/db/*"])}) == 201
    assert status(member, "PUT", "/v2/auth/users/db", ROOT, {"user": "db", "password": "db", "roles": ["db"]}) == 200
    assert status(member, "PUT", "/v2/auth/roles/guest", ROOT, {"role": "guest", "permissions": rights(["/public/*"], [])}) == 201
    callers = {"nobody": None, "ann": basic("ann", "ann"), "ann's token": login(member, "ann"), "db": basic("db", "db"), "wrong": basic("root", "x"),
               "root": ROOT, "root's token": login(member, "root")}
    for method, path, allowed in (("PUT", "keys/db/a", {"db"}), ("GET", "keys/public/a", {"nobody"}), ("PUT", "keys/public/a", set()), ("GET", "auth/users", set())):
        assert {name for name, shown in callers.items() if status(member, method, "/v2/" + path, shown) != 401} == allowed | {"root", "root's token"}, path
    assert status(member, "GET", "/v2/members") == status(member, "GET", "/v2/machines") == 200, "proxies and clients find the members there"


def test_a_request_whose_body_comes_after_its_user_was_deleted_is_refused(new_cluster):
    (member,) = new_cluster(["kvorum"], flags=CHEAP).start().members
    secure(member)
    call(member, "auth/user/grant", {"user": "ann", "role": "root"}, login(member, "root"))
    body = json.dumps({"user": "back", "password": "door", "roles": ["root"]}).encode()
    with contextlib.closing(member.client().connect(cluster.PATIENCE)) as held:
        held.request("PUT", "/v2/auth/users/back", body[:1],
                     {"Authorization": basic("ann", "ann"), "Content-Type": "application/json", "Content-Length": str(len(body))})
        assert status(member, "GET", "/v2/auth/users", basic("ann", "ann")) == 200
        call(member, "auth/user/delete", {"name": "ann"}, login(member, "root"))
        held.send(body[1:])
        assert held.getresponse().status == 401


def test_the_guest_that_etcd_stored_has_all_keys_only_after_a_new_grant(new_cluster):
    members = new_cluster(["etcd", "kvorum"], flags=["--enable-v2"]).start()
    old, member = members.members
    wait_until(lambda: status(old, "PUT", "/v2/auth/users/root", None, {"user": "root", "password": "root"}) == 201, "etcd adds root")
    assert status(old, "PUT", "/v2/auth/enable") == 200
    wait_until(lambda: status(member, "GET", "/v2/keys/a") == 401, "Kvorum refuses the guest")
    assert status(old, "GET", "/v2/keys/a") == 404
    assert status(old, "PUT", "/v2/auth/roles/guest", ROOT, {"role": "guest", "grant": rights(["/service/*"], ["/service/*"])}) == 200
    wait_until(lambda: status(member, "PUT", "/v2/keys/service/a") == 201, "Kvorum follows the grant")
    assert status(member, "GET", "/v2/keys/a") == status(member, "PUT", "/v2/keys/a") == 401
    assert status(member, "PUT", "/v2/auth/roles/guest", ROOT, {"role": "guest", "grant": rights(["/*"], ["/*"])}) == 200
    assert status(member, "PUT", "/v2/keys/a") == 201
    wait_until(lambda: status(old, "GET", "/v2/keys/a") == 200, "etcd reads the role that Kvorum has stored")


def test_etcdctl_adds_the_guest_under_v3_authentication(new_cluster):
    (member,) = new_cluster(["kvorum"], flags=CHEAP).start().members
    secure(member)
    for words in (["add", "guest"], ["grant", "guest", "--path", "/service/*", "--rw"]):
        etcdctl_v2(f"--endpoints=http://{member.endpoint}", "-u", "root:root", "role", *words)
    assert [status(member, "PUT", "/v2/keys/" + key) for key in ("service/a", "a")] == [201, 401]


def test_a_watch_ends_with_its_permission(new_cluster):
    (member,) = new_cluster(["kvorum"], flags=CHEAP).start().members

    def watch(authorization=None):
        connection = http.client.HTTPConnection("127.0.0.1", member.client_port, timeout=cluster.PATIENCE)
        connection.request("GET", "/v2/keys/k?wait=true&stream=true", headers={"Authorization": authorization} if authorization else {})
        response = connection.getresponse()
        assert response.status == 200
        return response

    def receive(watches, authorization):
        assert status(member, "PUT", "/v2/keys/k", authorization) in (200, 201)
        return [b'"action"' in response.readline() for response in watches]

    anonymous = watch()
    secure(member)
    assert status(member, "PUT", "/v2/auth/users/db", ROOT, {"user": "db", "password": "db", "roles": ["root"]}) == 200
    user, root = watch(basic("db", "db")), watch(ROOT)
    assert receive([anonymous, user, root], ROOT) == [False, True, True]
    call(member, "auth/user/changepw", {"name": "root", "password": "new"}, login(member, "root"))
    assert receive([user, root], basic("root", "new")) == [True, False]
    assert status(member, "PUT", "/v2/auth/users/db", basic("root", "new"), {"user": "db", "password": "new"}) == 200
    assert receive([user], basic("root", "new")) == [False]


def test_a_discovery_token_is_its_own_credential(new_cluster):
    (service,) = new_cluster(["kvorum"], flags=[*CHEAP, "--serve-discovery"]).start().members
    secure(service)
    assert status(service, "GET", "/new") == 401
    url = request(service.client_port, "GET", "/new?size=1", None, ROOT)[1]
    members = new_cluster(["kvorum"])
    members.members[0].start(found_by=[f"--discovery={url}"])
    members.wait_ready()
    for method, path in (("GET", ""), ("GET", "/"), ("PUT", f"/{'0' * 32}/_config/size")):
        assert status(service, method, "/v2/keys/_etcd/registry" + path) == 401


@pytest.mark.parametrize(("flag", "limit_mib"), [("quota-backend-bytes=4MiB", 4), ("memory-budget-bytes=32MiB", 8)], ids=["v2_quota", "v2_budget"])
def test_full_v2_keys_refuse_only_growth(new_cluster, flag, limit_mib):
    members = new_cluster(["kvorum"], flags=["--" + flag, "--snapshot-count=10"]).start()
    (member,) = members.members
    assert put(member, "leader", "node-1", "ttl=600")[0] == 201
    stored = 0
    for size in (1 << 19, 1 << 14, 1 << 9, 1):
        while (answer := put(member, f"big/{stored}", "x" * size))[0] == 201:
            stored += size
    assert 0.9 * limit_mib < stored / 2**20 <= limit_mib
    assert "no space" in answer[1] and flag.split("=")[0] in json.loads(answer[1])["cause"]
    member.terminate()
    members.start()
    assert put(member, "leader", "x" * 1000)[0] == 500
    for value, query in (("node-22", "prevValue=node-1&ttl=600"), ("", "refresh=true&ttl=600"), ("node-3", "")):
        assert put(member, "leader", value, query)[0] == 200, query
    assert status(member, "DELETE", "/v2/keys/big?recursive=true") == 200
    assert put(member, "big", "x" * ((limit_mib - 1) << 20))[0] == 201


def test_v2_keys_count_with_their_escapes(new_cluster):
    (member,) = new_cluster(["kvorum"], flags=["--quota-backend-bytes=4MiB"]).start().members
    for escaped in ("%01", "%3C", "%FF"):
        assert [put(member, f"dir/{i}", escaped * 200_000)[0] for i in range(4)] == [201, 201, 201, 500], escaped
        assert status(member, "DELETE", "/v2/keys/dir?recursive=true") == 200


def test_large_values_shorten_the_event_history(new_cluster):
    (member,) = new_cluster(["kvorum"]).start().members
    first = json.loads(request(member.client_port, "PUT", "/v2/keys/k")[1])["node"]["modifiedIndex"]
    for _ in range(20):
        assert put(member, "k", "x" * (1 << 20))[0] == 200
    assert [status(member, "GET", f"/v2/keys/k?wait=true&waitIndex={first + index}") for index in (0, 10)] == [400, 200]


@pytest.mark.etcd("3.7")
def test_a_cluster_that_began_on_etcd_needs_the_setting(new_cluster):
    members = new_cluster(["etcd"]).start()
    (old,) = members.members
    first = members.add("kvorum")
    members.wait_ready()
    assert status(first, "GET", "/v2/keys") == 404
    members.move_leader(first)
    members.remove(old)
    later = members.add("kvorum")
    members.wait_ready()
    assert status(later, "GET", "/v2/keys") == 404, "no member runs etcd any more"
    later.terminate()
    later.start(members.initial_cluster(), "existing", ["--enable-v2"])
    members.wait_ready()
    assert status(later, "GET", "/v2/keys") == 200


def test_the_data_directory_of_etcd_needs_the_setting(new_cluster):
    members = new_cluster(["etcd"]).start()
    (member,) = members.members
    member.terminate()
    member.kind, member.program = "kvorum", cluster.KVORUM
    members.start()
    assert status(member, "GET", "/v2/keys") == 404


def test_v2_keys_that_are_not_served_cause_a_warning(new_cluster):
    members = new_cluster([])
    member = members.new_member("etcd")
    member.start(members.initial_cluster(), extra=["--enable-v2"])
    members.wait_ready()
    assert put(member, "a", "1")[0] == 201
    member.terminate()
    member.kind, member.program = "kvorum", cluster.KVORUM
    members.start()
    wait_until(lambda: any('"warn"' in line and "has v2 keys, but the v2 API is off" in line for line in member.log().splitlines()), "a warning")


def test_a_restored_v2_backup_is_served(new_cluster, tmp_path):
    members = new_cluster(["kvorum"]).start()
    (member,) = members.members
    assert put(member, "a", "1")[0] == 201
    member.terminate()
    etcdctl_v2("backup", "--data-dir", member.directory, "--backup-dir", tmp_path / "copy")
    shutil.rmtree(member.directory)
    shutil.move(tmp_path / "copy", member.directory)
    member.start(extra=["--force-new-cluster"])
    members.wait_ready()
    assert status(member, "GET", "/v2/keys/a") == 200


def test_a_cluster_of_kvorum_keeps_v2_when_etcd_joins(new_cluster):
    members = new_cluster([])
    member = members.new_member("kvorum", flags=["--cluster-version-limit=3.4"])
    members.start().add("etcd")
    members.wait_ready()
    member.terminate()
    member.start(members.initial_cluster())
    members.wait_ready()
    assert status(member, "GET", "/v2/keys") == 200


@pytest.mark.parametrize("version, is_dropped", [("3.5.21", False), ("3.6.4", True)])
def test_adopt_keeps_enable_v2_only_if_etcd_obeyed_it(tmp_path, version, is_dropped):
    files = {
        "opt/etcd": f"#!/bin/sh\necho 'etcd Version: {version}'\n",
        "etc/etcd.yaml": "enable-v2: true\n",
        "etc/systemd/system/variable.service": "[Service]\nEnvironment=ETCD_ENABLE_V2=true\nExecStart=/opt/etcd\n",
        "etc/systemd/system/file.service": "[Service]\nExecStart=/opt/etcd --config-file /etc/etcd.yaml\n",
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text, encoding="ascii")
    (tmp_path / "opt/etcd").chmod(0o755)
    by_variable, by_file = (subprocess.run([cluster.KVORUM, "adopt", "--root", tmp_path, "--service", service], capture_output=True, text=True,
                                           check=False) for service in ("variable", "file"))
    assert "ExecStart=/usr/bin/kvorum" in by_variable.stdout, by_variable
    assert ("UnsetEnvironment=ETCD_ENABLE_V2" in by_variable.stdout) == is_dropped
    assert ("ignores enable-v2" in by_file.stdout + by_file.stderr) == is_dropped, by_file


def test_v3_authentication_needs_the_approval_of_v2s_root(new_cluster):
    (member,) = new_cluster(["kvorum"], flags=CHEAP).start().members
    for name in ("root", "early"):
        call(member, "auth/user/add", {"name": name, "password": "stranger"})
        call(member, "auth/user/grant", {"user": name, "role": "root"})
    assert status(member, "PUT", "/v2/auth/users/root", None, {"user": "root", "password": "owner"}) == 201
    assert status(member, "PUT", "/v2/auth/enable") == 200
    for path, body in (("enable", {}), ("user/changepw", {"name": "root", "password": "stranger"}), ("user/changepw", {"name": "root", "hashedPassword": ""})):
        assert "must get the password of v2's root" in refusal(member, "auth/" + path, body), path
    call(member, "auth/user/changepw", {"name": "root", "password": "owner"})
    assert "the user early cannot have the role root" in refusal(member, "auth/enable")
    call(member, "auth/user/revoke", {"name": "early", "role": "root"})
    assert "cannot have the role root" in refusal(member, "auth/user/grant", {"user": "early", "role": "root"})
    call(member, "auth/enable")
    token = login(member, "root", "owner")
    call(member, "auth/user/changepw", {"name": "root", "password": "other"}, token)
    assert [status(member, "GET", "/v2/auth/users", basic("root", password)) for password in ("owner", "other", "stranger")] == [200, 200, 401]
