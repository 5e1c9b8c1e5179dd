"""What was revoked stays revoked: passwords, certificates, and their open connections."""

import contextlib
import json
import re
import shutil
import subprocess
from pathlib import Path

import pytest
from calls import call, login, refusal, secure
from certificates import Authority
from secure import LOCAL, SecureClient, SecureCluster
from tool import KVORUMCTL

import cluster
from cluster import LOST, text64, wait_until


def passwords_that_work(member, *passwords):
    def works(password):
        with contextlib.suppress(cluster.Refused):
            return login(member, "root", password)
        assert "authentication failed" in refusal(member, "auth/authenticate", {"name": "root", "password": password})
        return False

    return [password for password in passwords if works(password)]


def test_an_outdated_password_file_brings_no_password_back(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=["--bcrypt-cost=4", *cluster.STABLE_LEADER])
    first, second, _ = members.members

    def start(member, password):
        Path(member.directory + ".password").write_text(password, encoding="ascii")
        member.start(members.initial_cluster(), extra=[f"--root-password-file={member.directory}.password"])

    def wait_for(member, starts):
        wait_until(lambda: member.log().count("ready to serve client requests") > starts, f"{member.name} serves")

    def restart(member, password):
        member.terminate()
        starts = member.log().count("ready to serve client requests")
        start(member, password)
        wait_for(member, starts)
        return passwords_that_work(member, "a", "b", "c", "d")

    for member in members.members:
        start(member, "a")
    for member in members.members:
        wait_for(member, 0)
    for old, new in ("ab", "bc"):
        call(first, "auth/user/changepw", {"name": "root", "password": new}, login(first, "root", old))
    assert restart(first, "a") == restart(first, "b") == restart(first, "c") == ["c"]
    assert "has an earlier password of root" in first.log()
    assert restart(first, "d") == ["d"], "a new password in the file applies"
    second.terminate()
    shutil.rmtree(second.directory)
    second.flags.append("--initial-cluster-state=existing")
    assert restart(second, "c") == ["d"], "a member without data learns the earlier passwords from the cluster"
    assert len(call(first, "auth/role/get", {"role": "root"}, login(first, "root", "d"))["perm"]) == 1
    for member in members.members:
        assert "kvorum-root-password:" in member.log() or member is second
        assert not re.search(r"\$2a\$|JDJhJ", member.log()), "every release logs the permissions, so they have no hash, plain or in base64"


def test_the_history_starts_without_a_new_auth_revision(new_cluster, tmp_path):
    """A new auth revision fails the requests that are in flight."""
    (member,) = new_cluster(["kvorum"], ["--bcrypt-cost=4"]).start().members
    secure(member)
    (tmp_path / "password").write_text("root")

    def restart():
        member.terminate()
        starts = member.log().count("ready to serve client requests")
        member.start(extra=[f"--root-password-file={tmp_path}/password"])
        wait_until(lambda: member.log().count("ready to serve client requests") > starts, "the member serves")

    before = call(member, "auth/status", {}, login(member, "root"))["authRevision"]
    restart()
    assert call(member, "auth/status", {}, login(member, "root"))["authRevision"] == before
    call(member, "auth/user/changepw", {"name": "root", "password": "new"}, login(member, "root"))
    restart()
    assert passwords_that_work(member, "root", "new") == ["new"]


def open_watch(members, certificate):
    connection = SecureClient(members.members[0].client_port, members.context_of(certificate)).connect(cluster.PATIENCE)
    connection.request("POST", "/v3/watch", json.dumps({"create_request": {"key": text64("k")}}))
    response = connection.getresponse()
    assert b'"created":true' in response.readline()
    return response


def test_a_crl_closes_the_connections_that_it_revokes():
    with SecureCluster(["kvorum"], flags=["--client-crl-file={folder}/ca.crl"]) as members:
        members.authority.make("stolen")
        (member,) = members.start().members
        stolen, innocent = open_watch(members, "stolen"), open_watch(members, "client")
        members.authority.revoke("stolen")
        with pytest.raises(LOST) as ended:
            stolen.read()
        assert not isinstance(ended.value, TimeoutError)
        member.client().put("k", "v")
        assert b'"events"' in innocent.readline()


def test_a_crl_cuts_a_connected_peer_off():
    with SecureCluster([], flags=["--peer-crl-file={folder}/ca.crl"]) as members:
        certificate, key = members.authority.make("stolen", LOCAL)
        for flags in ([], [], [f"--peer-cert-file={certificate}", f"--peer-key-file={key}"]):
            members.new_member("kvorum", flags=flags)
        first, _, stolen = members.start().members
        members.authority.revoke("stolen")

        def misses_a_write():
            with contextlib.suppress(cluster.Refused, *LOST):
                first.client().put("k", "v")
                return not stolen.serves()
            return False

        wait_until(misses_a_write, "the revoked member is cut off, and the others work")


def trust_only(path, *authorities):
    Path(path + ".new").write_text("".join(Path(authority.file).read_text() for authority in authorities))
    Path(path + ".new").replace(path)


def test_a_removed_ca_loses_its_connections():
    with SecureCluster(["kvorum"], flags=["--trusted-ca-file={folder}/trusted.pem"]) as members:
        old = Authority(members.folder, "old")
        old.make("stolen")
        trust_only(members.path("trusted.pem"), old, members.authority)
        (member,) = members.start().members
        stolen, innocent = open_watch(members, "stolen"), open_watch(members, "client")
        trust_only(members.path("trusted.pem"), members.authority)
        with pytest.raises(LOST) as ended:
            stolen.read()
        assert not isinstance(ended.value, TimeoutError)
        member.client().put("k", "v")
        assert b'"events"' in innocent.readline()


def test_a_removed_peer_ca_loses_its_connections_unless_that_costs_the_quorum():
    with SecureCluster([], flags=["--peer-trusted-ca-file={folder}/trusted.pem"]) as members:
        old, trusted = Authority(members.folder, "old"), members.path("trusted.pem")
        for name in "abc":
            certificate, key = old.make(name, LOCAL)
            members.new_member("kvorum", flags=[f"--peer-cert-file={certificate}", f"--peer-key-file={key}"])
        trust_only(trusted, old, members.authority)
        first, _, stolen = members.start().members

        def doctor():
            return subprocess.run([KVORUMCTL, "doctor", f"--endpoints={members.endpoints([first])}", *members.ctl_flags()], capture_output=True, text=True, check=False).stdout

        members.authority.make("a", LOCAL)
        trust_only(trusted, members.authority)
        for member in members.members:
            wait_until(lambda member=member: "keeping the peer connections of a removed CA open" in member.log(), "the member refuses the removal")
        wait_until(lambda: "keeps the peer connections of a removed CA open" in doctor(), "doctor reports that")
        first.client().put("k", "v")

        members.authority.make("b", LOCAL)

        def misses_a_write():
            with contextlib.suppress(cluster.Refused, *LOST):
                first.client().put("k", "v")
                return not stolen.serves()
            return False

        wait_until(misses_a_write, "the member with the old certificate is cut off, and the others work")
        wait_until(lambda: "removed CA" not in doctor(), "the report ends")
