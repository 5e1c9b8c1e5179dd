"""`kvorum --check-config` beside a running member of the last release."""

import json
import subprocess
from pathlib import Path

import kvorum_release
import pytest
from calls import call, login, request, secure
from tool import Tool
from v2 import v2

import cluster
from cluster import wait_until

pytestmark = [pytest.mark.part("releases"), pytest.mark.needs("kvorum_release_1.1.0")]

PREFIX = "upgrade from 1.1.0: "
LAST_STEP = "see the table in CHANGELOG.md"


def check(member, *flags):
    done = subprocess.run([cluster.KVORUM, "--check-config", *member.process.args[1:], *flags], capture_output=True, text=True, check=False)
    assert "was not checked" not in done.stderr
    return done


def wait_for_steps(member, *texts, flags=()):
    """The database lags behind the log."""
    def has_exactly_these():
        done = check(member, *flags)
        assert done.returncode == 0, done
        steps = [line for line in done.stderr.splitlines() if line.startswith(PREFIX)]
        print(steps)
        return len(steps) == len(texts) and all(any(text in step for step in steps) for text in texts)

    wait_until(has_exactly_these, f"the steps are {texts}")


def restart(member, program):
    member.terminate()
    starts = member.log().count("ready to serve client requests")
    member.kind, member.program = "kvorum", program
    member.start()
    wait_until(lambda: member.log().count("ready to serve client requests") > starts, "the member serves")


@pytest.fixture
def released(new_cluster):
    def start(*flags):
        members = new_cluster(["kvorum"], ["--bcrypt-cost=4", *flags])
        members.members[0].program = kvorum_release.program()
        return members.start()

    return start


def test_the_check_changes_nothing_and_has_steps_only_before_the_upgrade(released):
    (member,) = released().members
    member.client().put("key", "value")
    wait_for_steps(member, LAST_STEP)
    trace = subprocess.run(["strace", "-f", "-y", "-etrace=%file,%network,flock,ftruncate,fallocate", "-o/dev/stdout", cluster.KVORUM, "--check-config",
                            *member.process.args[1:]], capture_output=True, text=True, check=True).stdout
    assert "data.mdb" in trace and ".wal" in trace
    for word in ("O_WRONLY", "O_RDWR", "O_CREAT", " flock(", "truncate(", "fallocate(", " mkdir", " rename", " unlink", " listen("):
        assert word not in trace
    restart(member, cluster.KVORUM)
    wait_for_steps(member)
    restart(member, kvorum_release.program())
    wait_for_steps(member, LAST_STEP)


@pytest.mark.busy
def test_a_busy_member_is_read_and_not_disturbed(released):
    members = released("--backend-batch-interval=5ms", "--snapshot-count=500")
    (member,) = members.members
    load = cluster.Load(members, writers=4)
    for _ in range(20):
        load.wait_for(100)
        assert LAST_STEP in check(member).stderr
    load.stop().check()
    assert not call(member, "maintenance/alarm").get("alarms")


def test_the_check_fails_if_the_upgraded_member_would_not_start(released):
    (member,) = released("--client-cert-auth").members
    done = check(member)
    assert done.returncode == 1 and "error: --client-cert-auth" in done.stderr and member.serves()
    member.terminate()
    member.program = cluster.KVORUM
    member.start()
    assert member.wait() == 1


def test_a_corrupt_database_does_not_crash_the_check(released):
    (member,) = released().members
    member.terminate()
    database = Path(member.directory, "member/backend/data.mdb")
    database.write_bytes(database.read_bytes()[:8192])
    done = subprocess.run([cluster.KVORUM, "--check-config", *member.process.args[1:]], capture_output=True, text=True, check=False)
    assert done.returncode == 0 and "warning: the data was not checked for upgrade steps" in done.stderr and database.stat().st_size == 8192


def test_steps_for_users_and_secrets(released, tmp_path):
    password = tmp_path / "root.password"
    password.write_text("root")
    (member,) = released(f"--archive={tmp_path}/archive").members
    member.client().put("key", "compressible " * 200)
    member.flags.append(f"--root-password-file={password}")
    restart(member, kvorum_release.program())
    wait_for_steps(member, "unencrypted archive", "keeps 30 days", LAST_STEP)
    call(member, "auth/user/add", {"name": "open", "password": ""}, login(member, "root"))
    call(member, "auth/user/changepw", {"name": "root", "password": "changed"}, login(member, "root"))
    wait_for_steps(member, "unencrypted archive", "keeps 30 days", 'Give these users a password: "open"', "the quota (2GiB)", f"{password} does not have root's", LAST_STEP)


def test_steps_for_settings_and_quotas(released, tmp_path):
    members = released()
    (member,) = members.members
    Tool([member], members.folder).run("quota", "set", "jobs/", "--keys", "5")
    wait_for_steps(member, "quota list", "remove force-new-cluster", LAST_STEP, flags=["--force-new-cluster"])
    (tmp_path / "kvorum.yaml").write_text(json.dumps({"data-dir": member.directory}))
    (tmp_path / "archive.env").write_text("export AWS_ACCESS_KEY_ID=id\n")
    wait_for_steps(member, "quota list", "`export` lines", LAST_STEP, flags=[f"--config-file={tmp_path}/kvorum.yaml"])


def test_steps_for_v2(released):
    (member,) = released("--snapshot-count=10", "--quota-backend-bytes=4000000").members
    for number in range(25):
        assert v2(member).put(f"/{number}", "value").status == 201
    wait_for_steps(member, LAST_STEP)
    for number in range(10):
        assert v2(member).put(f"/large/{number}", "x" * 500_000).status == 201
    wait_for_steps(member, "v2 keys exceed", LAST_STEP)
    assert request(member.client_port, "PUT", "/v2/auth/users/root", {"user": "root", "password": "root"})[0] == 201
    assert request(member.client_port, "PUT", "/v2/auth/enable")[0] == 200
    wait_for_steps(member, "v2 keys exceed", "anonymous v2 clients", "only v2's authentication is on", LAST_STEP)
    wait_for_steps(member, LAST_STEP, flags=["--enable-v2=false"])


def test_steps_for_a_cluster_that_began_on_etcd(new_cluster):
    (member,) = new_cluster(["etcd"], ["--bcrypt-cost=4", "--enable-v2"]).start().members
    assert v2(member).put("/key", "value").status == 201
    secure(member)
    call(member, "auth/role/grant", {"name": "ann", "perm": {"permType": "READWRITE", "key": "", "range_end": "AA=="}}, login(member, "root"))
    call(member, "auth/disable", {}, login(member, "root"))
    member.flags.remove("--enable-v2")
    restart(member, kvorum_release.program())
    wait_for_steps(member, 'in these roles: "ann"', "the v2 API will be off", LAST_STEP)
    wait_for_steps(member, 'in these roles: "ann"', LAST_STEP, flags=["--enable-v2"])
    assert v2(member).get("/key").status == 200
    restart(member, cluster.KVORUM)
    assert v2(member).get("/key").status == 404
