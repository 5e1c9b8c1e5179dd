"""`kvorum adopt` without a running systemd: what the drop-in contains, and when the command refuses to restart a member."""

import os
import shlex
import shutil
import subprocess
from pathlib import Path

import pytest
from adoption import adopt, install
from control_group import UNSHARE, need_namespaces
from secure import SecureCluster

import cluster
from cluster import skip_unless, wait_until


@pytest.mark.parametrize(("version", "settings"), [
    ("3.4.41", ["OLDER_CLIENTS"]), ("3.4.42", ["JSON_ERROR_FIELD"]), ("3.5.27", ["OLDER_CLIENTS"]), ("3.5.28", ["JSON_ERROR_FIELD"]),
    ("3.6.0-rc.1", ["OLDER_CLIENTS"]), ("3.6.9", []), ("3.7.0", [])], ids=lambda value: f"etcd_{value}" if isinstance(value, str) else "settings")
def test_a_closed_member_list_stays_closed(tmp_path: Path, version: str, settings: list[str]) -> None:
    install(tmp_path, version, "ExecStart=/bin/etcd --data-dir /data")
    plan = adopt(tmp_path)
    assert [name for name in ("OLDER_CLIENTS", "JSON_ERROR_FIELD") if f"KVORUM_DEFAULT_{name}=true" in plan] == settings


def test_only_an_existing_system_call_filter_is_extended(tmp_path: Path) -> None:
    for lines, is_filtered in {"": False, "SystemCallFilter=@system-service": True, "SystemCallFilter=~@aio\nSystemCallFilter=": False}.items():
        install(tmp_path, "3.7.1", f"{lines}\nExecStart=/bin/etcd --data-dir /data")
        assert ("SystemCallFilter=@aio" in adopt(tmp_path)) == is_filtered, lines


def test_the_data_of_a_dynamic_user_is_converted_back(tmp_path: Path, new_cluster: type[cluster.Cluster]) -> None:
    skip_unless(os.geteuid() == 0, "only root can give files away")
    install(tmp_path, "3.7.1", "DynamicUser=yes\nStateDirectory=etcd\nExecStart=/bin/etcd --data-dir ${STATE_DIRECTORY}")
    (member,) = new_cluster(["kvorum"], ["--enable-v2=false"]).start().members
    member.terminate()
    private = tmp_path / "var/lib/private"
    private.mkdir(mode=0o700, parents=True)
    shutil.copytree(member.directory, private / "etcd")
    (tmp_path / "var/lib/etcd").symlink_to("private/etcd")
    subprocess.run(["chown", "-R", "61234:61234", private / "etcd"], check=True)
    assert "a dynamic user" in adopt(tmp_path, "--yes")
    adopt(tmp_path, "--back")
    assert (private / "etcd/member/snap/db").exists() and {path.stat().st_uid for path in private.rglob("*")} == {61234}


def test_a_member_that_the_quorum_needs_is_not_restarted(tmp_path: Path) -> None:
    need_namespaces()
    commands = tmp_path / "bin/commands"

    def attempt(*flags: str) -> tuple[bool, str]:
        """Whether the service was stopped or restarted, and the error."""
        commands.write_text("")
        script = 'mount -t tmpfs none /run && mkdir -p /run/systemd/system && mount --bind "$0/etc" /etc && exec "$@"'
        done = subprocess.run([*UNSHARE, "sh", "-c", script, tmp_path, cluster.KVORUM, "adopt", *flags], capture_output=True, text=True, check=False,
                              env={"PATH": f"{tmp_path}/bin:{os.environ['PATH']}"}, timeout=cluster.PATIENCE)
        return bool({"stop", "restart"} & set(commands.read_text().split())), done.stderr

    with SecureCluster(["etcd", "etcd", "kvorum"]) as members:
        own, other, _ = members.start().members
        install(tmp_path, "3.4.23", f"ExecStart={tmp_path}/bin/etcd {shlex.join(own.process.args[1:])}")
        other.kill()
        restarted, error = attempt("--yes")
        assert not restarted and all(text in error for text in ("needs 2 of its 3 voters", "m2 is unreachable", "--force")), error
        assert not list(tmp_path.rglob("zz-kvorum.conf"))
        assert attempt("--yes", "--force") == (True, "")
        assert not attempt("--back")[0]
        other.start(members.initial_cluster())
        wait_until(lambda: attempt("--back") == (True, ""), "the healthy cluster tolerates the restart")
        own.kill()
        restarted, error = attempt("--yes")
        assert not restarted and "cannot tell whether" in error, error
