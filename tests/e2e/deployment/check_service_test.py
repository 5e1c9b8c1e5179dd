"""`kvorum check-service` on the files of a service, without a running systemd."""

import os
import shlex
import shutil
import subprocess

import stored_files
from adoption import install
from certificates import Authority
from control_group import UNSHARE, need_namespaces

import cluster

# Runs Kvorum beside a process that looks like a member, and that systemctl reports. That process alone sees the folder
# `ssd` at `wal`. Only in the same user namespace can Kvorum inspect the process.
BESIDE_A_SERVICE = f"""#!/bin/bash
cd "${{0%/*}}/.."
unset ETCD_MAX_WALS
coproc {{ ETCD_DATA_DIR=m1 ETCD_WAL_DIR=wal exec unshare --mount bash -c 'mount --bind ssd wal && exec -a kvorum cat'; }}
echo >&"${{COPROC[1]}}" && read -ru "${{COPROC[0]}}"
printf '#!/bin/sh\\necho MainPID=%s\\n' "$COPROC_PID" > "${{0%/*}}/systemctl"
{shlex.quote(cluster.KVORUM)} "$@"
"""


def kvorum_in(root, *words, program=cluster.KVORUM):
    """The exit status and the output of the program, which sees the folders `etc` and `var/lib` of `root`."""
    need_namespaces()
    (root / "var/lib").mkdir(parents=True, exist_ok=True)
    (root / "etc/hosts").write_text("127.0.0.1 localhost\n")
    script = 'mount -t tmpfs none /run && mount --bind "$0/etc" /etc && mount --bind "$0/var/lib" /var/lib && exec "$@"'
    done = subprocess.run([*UNSHARE, "sh", "-c", script, root, program, *words], capture_output=True, text=True, check=False,
                          env={"PATH": f"{root}/bin:{os.environ['PATH']}", "ETCD_MAX_WALS": "not of the service"}, timeout=cluster.PATIENCE)
    return done.returncode, done.stdout + done.stderr


def test_only_what_stops_the_member_is_an_error(tmp_path):
    def check(lines, settings=""):
        install(tmp_path, "3.7.1", f"WorkingDirectory={tmp_path}\n{lines}")
        (tmp_path / "kvorum.yaml").write_text(settings)
        return kvorum_in(tmp_path, "check-service", "etcd.service")

    with_file = "ExecStart=/bin/kvorum --config-file kvorum.yaml"
    certificate, key = Authority(str(tmp_path)).make("peer", "IP:127.0.0.1")
    moved = (f"ExecStart=/bin/kvorum --peer-cert-file {certificate} --peer-key-file {key} --listen-peer-urls https://127.0.0.1:2380 "
             "--initial-advertise-peer-urls https://127.0.0.9:2380 --initial-cluster default=https://127.0.0.9:2380,b=https://127.0.0.2:2380")
    for lines, settings, status, text in [
        (moved, "", 0, "warning: other members would refuse"),
        ("ExecStart=/bin/kvorum", "", 0, "No errors found"),
        (with_file, "snapshot-cuont: 5", 0, 'warning: unknown key "snapshot-cuont"'),
        (with_file, "archive: kvorum.yaml/archive", 0, "warning: archive: cannot write"),
        (with_file, "client-cert-auth: true", 1, "error: "),
        ("Environment=ETCD_CLIENT_CERT_AUTH=true\nExecStart=/bin/kvorum", "", 1, "error: --client-cert-auth"),
        ("ExecStart=/bin/kvorum --unknown", "", 1, "error: flag provided but not defined"),
        ("ExecStart=/bin/wrapper --unknown", "", 0, "was not checked"),
        (f"WorkingDirectory=/{'x' * 300}\nExecStart=/bin/kvorum", "", 1, "error: cannot enter"),
    ]:
        result = check(lines, settings)
        assert result[0] == status and text in result[1], (lines, settings, result)
    assert kvorum_in(tmp_path, "check-service", "missing")[0] == 1


def test_a_service_with_its_own_mounts_is_checked_on_its_own_files(tmp_path):
    with stored_files.unpacked("release-2.0.0") as folder:
        shutil.copytree(f"{folder}/m1", tmp_path / "m1")
    (tmp_path / "m1/member/wal").rename(tmp_path / "ssd")
    (tmp_path / "wal").mkdir()
    beside = tmp_path / "bin/beside"
    beside.parent.mkdir()
    beside.write_text(BESIDE_A_SERVICE)
    beside.chmod(0o755)
    restricted = tmp_path / "bin/restricted"
    restricted.write_text(f'#!/bin/sh\nexec setpriv --bounding-set=-sys_chroot {beside} "$@"\n')
    restricted.chmod(0o755)
    for lines, program, status, text in [
        ("BindPaths=/ssd:/wal", restricted, 0, "was not checked: cannot enter"),
        ("BindPaths=/ssd:/wal", beside, 0, "sees the mounts of the service's last start"),
        ("BindPaths=/ssd:/wal", beside, 0, "No errors found"),
        ("BindReadOnlyPaths=/ssd:/wal", beside, 0, "No errors found"),
        ("RootDirectory=/jail", beside, 0, "No errors found"),
        ("BindReadOnlyPaths=/ssd:/wal\nEnvironment=ETCD_CLIENT_CERT_AUTH=true", beside, 1, "error: --client-cert-auth"),
        ("BindPaths=/ssd:/wal\nBindPaths=", beside, 1, "there is no WAL"),
        ("BindReadOnlyPaths=/ssd:/wal", cluster.KVORUM, 0, "was not checked"),
    ]:
        install(tmp_path, "3.7.1", f"WorkingDirectory={tmp_path}\nExecStart=/bin/kvorum --data-dir m1 --wal-dir wal\n{lines}")
        result = kvorum_in(tmp_path, "check-service", "etcd", program=program)
        assert result[0] == status and text in result[1], (lines, result)
