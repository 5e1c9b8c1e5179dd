"""The Debian package's systemd unit and scripts match what the server does."""

import pathlib
import re
import socket
import subprocess
import tempfile

import pytest
from adoption import adopt, install
from control_group import UNSHARE, limited, need_namespaces
from secure import SecureCluster
from storage import NO_SCRUB, bytes_read, database, drop_from_memory

from cluster import (
    KVORUM,
    PATIENCE,
    Cluster,
    Member,
    noise,
    skip_unless,
    text64,
    wait_until,
)

pytestmark = pytest.mark.part("features")

ROOT = pathlib.Path(__file__).resolve().parents[3]
UNIT = ROOT / "packaging/debian/kvorum.service"
# `kvorum adopt`, `kvorum check-service` and the code of `kvorumutl defrag` make these calls. An administrator runs them, not the service.
ADMIN_CALLS = {"chroot", "setgid", "setgroups", "setuid", "lchown", "capget", "capset"}
# C library functions that only share their names with system calls of other architectures.
NO_CALLS = {"gethostname", "syscall"}
VALUES = {f"/large/{i:03}": noise(60_000) for i in range(200)}


def output(*command: str) -> str:
    return subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=True).stdout


def settings(name: str) -> list[str]:
    return re.findall(rf"^{name}=(.*)$", UNIT.read_text(), re.MULTILINE)


def calls_of(names: list[str]) -> set[str]:
    """Expands names of system calls and of systemd's groups into system calls."""
    calls = {name for name in names if not name.startswith("@")}
    for group in set(names) - calls:
        calls |= calls_of(re.findall(r"^ +([@\w-]+)$", output("systemd-analyze", "syscall-filter", group), re.MULTILINE))
    return calls


def allowed_calls() -> set[str]:
    allowed: set[str] = set()
    for line in settings("SystemCallFilter"):
        calls = calls_of(line.removeprefix("~").split())
        allowed = allowed - calls if line.startswith("~") else allowed | calls
    return allowed


def calls_of_adoption() -> set[str]:
    """What `kvorum adopt` adds to the filter of etcd's unit."""
    with tempfile.TemporaryDirectory() as root:
        install(pathlib.Path(root), "3.7.1", "SystemCallFilter=read\nExecStart=/bin/etcd --data-dir /data")
        return calls_of(re.findall(r"^SystemCallFilter=(.*)$", adopt(pathlib.Path(root)), re.MULTILINE)[0].split())


def test_the_unit_allows_every_call_that_the_program_names() -> None:
    """Includes code paths that no test reaches."""
    imported = set(re.findall(r" U (\w+)", output("nm", "--dynamic", KVORUM))) & calls_of(["@known"])
    by_number = {name for file in (ROOT / "src").rglob("*.cc") if not file.name.endswith("_test.cc")
                 for name in re.findall(r"\bSYS_(\w+)", file.read_text())}
    assert "fdatasync" in imported and "futex" in by_number, (imported, by_number)
    forbidden = (imported | by_number) - ADMIN_CALLS - NO_CALLS - (allowed_calls() & calls_of_adoption())
    assert not forbidden, forbidden


def start_traced(cluster: SecureCluster, traces: pathlib.Path, notify: socket.socket) -> None:
    """Three members with most features on, and less memory than data. Each thread writes its calls into `traces`."""
    program = limited(cluster.folder, ["strace", "-D", "-ff", "-qq", "-s0", f"-o{traces}/calls", KVORUM], memory_bytes=8 << 20)
    for member in cluster.members:
        member.program = program
        member.environment = {"NOTIFY_SOCKET": notify.getsockname(), "WATCHDOG_USEC": "30000000"}
        member.flags += [f"--archive={cluster.folder}/archive", "--snapshot-count=50", "--snapshot-catchup-entries=10",
                         f"--listen-metrics-urls=unix://{member.directory}.socket", "--enable-log-rotation",
                         f"--log-outputs=stderr,{member.directory}.rotated", "--auto-compaction-retention=1h",
                         "--heartbeat-interval=500", "--election-timeout=5000"]
    cluster.members[2].flags.append("--memory-mlock")
    cluster.start()


def catch_up_by_snapshot(cluster: SecureCluster, member: Member) -> None:
    member.terminate()
    client = cluster.leader().client()
    for key, value in VALUES.items():
        client.put(key, value, timeout=PATIENCE)
    member.start()
    cluster.wait_ready()
    wait_until(lambda: "applied snapshot" in member.log(), "a snapshot arrives")


def read_from_the_disk(cluster: SecureCluster, member: Member) -> None:
    member.terminate()
    drop_from_memory(member)
    before = bytes_read("self")
    database(member).read_bytes()
    skip_unless(bytes_read("self") > before, "the temporary directory is not on a disk")
    member.flags.append(NO_SCRUB)
    member.start()
    cluster.wait_ready()
    drop_from_memory(member)
    for key in list(VALUES)[::20]:
        assert member.client().get(key) == VALUES[key]
    assert member.client().prefix("/large/") == VALUES


def administer(cluster: SecureCluster) -> None:
    member = cluster.members[0]
    client = member.client()
    client.put("leased", "v", lease=int(client.call("lease/grant", {"TTL": 600})["ID"]))
    client.call("lock/lock", {"name": text64("lock")})
    for path in ("metrics", "health", "debug/vars", "console/", "v2/keys", "v2/stats/self"):
        assert not cluster.curl(f"https://{member.endpoint}/{path}").startswith("failed"), path
    cluster.authority.make("server", "IP:127.0.0.1")
    for command in (["compact", "--physical", str(client.revision())], ["defrag"], ["endpoint", "hashkv"],
                    ["snapshot", "save", f"{cluster.folder}/saved"], ["user", "add", "root:secret"],
                    ["user", "grant-role", "root", "root"], ["auth", "enable"], ["--user=root:secret", "get", "leased"]):
        cluster.etcdctl(f"--command-timeout={PATIENCE}s", "--dial-timeout=30s", *command, members=[member])
    wait_until(lambda: "log up to" in subprocess.run([KVORUM + "utl", "list", f"{cluster.folder}/archive"], text=True,
                                                     capture_output=True, check=False).stdout, "the archive has a log")


def test_the_unit_allows_every_call_that_members_make() -> None:
    """Includes the system calls of libraries."""
    with SecureCluster(["kvorum"] * 3) as cluster, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notify:
        traces = pathlib.Path(cluster.folder, "traces")
        traces.mkdir()
        notify.bind(f"{cluster.folder}/notify")
        notify.shutdown(socket.SHUT_RD)  # so that no sender blocks on a full buffer
        start_traced(cluster, traces, notify)
        catch_up_by_snapshot(cluster, cluster.members[1])
        read_from_the_disk(cluster, cluster.members[0])
        administer(cluster)
        for member in cluster.members:
            member.terminate()
        trace = "".join(file.read_text() for file in traces.iterdir())
    made = set(re.findall(r"^(\w+)\(", trace, re.MULTILINE))
    assert made >= {"mincore", "io_submit", "io_getevents", "fdatasync", "mlock"}, sorted(made)
    assert made <= allowed_calls(), made - allowed_calls()
    assert made <= calls_of_adoption() and not calls_of_adoption() & calls_of(["@privileged"]), made - calls_of_adoption()
    families = set(re.findall(r"^socket\((\w+)", trace, re.MULTILINE))
    assert families <= set(settings("RestrictAddressFamilies")[0].split()), families
    assert "PROT_WRITE|PROT_EXEC" not in trace, "MemoryDenyWriteExecute forbids this"


def test_a_member_that_was_removed_while_down_is_not_restarted() -> None:
    """systemd restarts a service of Type=notify that exits before it has reported that it is ready."""
    with Cluster(["kvorum"] * 3) as cluster, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notify:
        member = cluster.start().members[2]
        member.terminate()
        cluster.remove(member)
        notify.bind(f"{cluster.folder}/notify")
        notify.settimeout(PATIENCE)
        member.environment = {"NOTIFY_SOCKET": notify.getsockname()}
        for _ in range(2):  # the member hears of its removal, and then remembers the removal
            member.start()
            wait_until(lambda: notify.recv(4096) == b"READY=1", "the member reports that it is ready")
            assert member.wait() == 0


def files_after_purge(steps: str) -> list[str]:
    """Runs the package's script on a copy of the system's folders, which `steps` fills."""
    need_namespaces()
    with tempfile.TemporaryDirectory() as folder:
        script = (ROOT / "packaging/debian/kvorum.postrm").read_text()
        for path, name in (("/var/lib/kvorum", "/data"), ("/etc/", "/etc/"), ("~root", "/root")):
            script = script.replace(path, folder + name)
        prelude = 'new() { for file; do mkdir -p "$(dirname "$file")"; echo member > "$file"; done; }'
        return output(*UNSHARE, "sh", "-ec", f'cd {folder}; {prelude}; {steps}; sh -c "$0" postrm purge >&2; find * -type f | sort', script).split()


def test_a_purge_deletes_only_the_data_of_the_member() -> None:
    own = "data/member/wal/0.wal data/member/.hidden data/fixtures/key data/audit.log"
    assert files_after_purge(f"mkdir data; mount -t tmpfs none data; new {own}") == []
    assert files_after_purge(f"new {own} data/archive/head data/backup.db") == ["data/archive/head", "data/backup.db"]
    for mounted in ("data/archive", "data/member", "data/member/volume"):
        assert files_after_purge(f"new volume/kept; mkdir -p {mounted}; mount --bind volume {mounted}") == [f"{mounted}/kept", "volume/kept"]


def test_a_purge_removes_what_setup_has_installed() -> None:
    contexts = "root/.config/kvorum/contexts"
    kept = ["etc/kvorum/archive.keys", "etc/kvorum/own.pem", f"{contexts}/other.yaml"]
    installed = [*(f"etc/kvorum/{name}" for name in ("archive.env", "ca.pem", "join.secret", "root.password", "server.key", "server.pem")),
                 "etc/systemd/system/kvorum.service.d/archive.conf", f"{contexts}/current", f"{contexts}/member.yaml"]
    assert files_after_purge(f"new etc/kvorum/setup.id etc/kvorum/kvorum.yaml {' '.join(kept + installed)}") == kept
    assert sorted(files_after_purge(f"new {' '.join(installed)}")) == sorted(installed), "without setup, these are the administrator's files"
