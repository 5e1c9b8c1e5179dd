"""Every path flag of every program, against the ways in which operators set paths up. Needs root."""

import contextlib
import dataclasses
import fcntl
import json
import os
import re
import secrets
import shlex
import shutil
import struct
import subprocess
from pathlib import Path

import rerun
from calls import metric
from certificates import Authority
from storage import BIN, await_repair, ctl

import cluster
from cluster import wait_until

NOBODY = 65534
# Names that resemble Kvorum's own.
FOREIGN = ("notes.tmp", "other.wal", "backup.snap", "tmpfile", "postgres/table", "damaged/report", "lost+found/#12")

# Each path flag is in one of these lists, which `test_every_path_flag_is_covered` checks.
DIRECTORIES = ("data-dir", "wal-dir", "archive")
OUTPUTS = ("log-outputs", "audit-log-file")
CERTIFICATES = ("cert-file", "client-cert-file", "peer-cert-file", "peer-client-cert-file")
KEYS = ("key-file", "client-key-file", "peer-key-file", "peer-client-key-file")
INPUTS = (*CERTIFICATES, *KEYS, "trusted-ca-file", "peer-trusted-ca-file", "client-crl-file", "peer-crl-file",
          "join-secret-file", "root-password-file", "archive-key-file", "restore-key-file", "config-file")
SOURCES = ("restore-from",)


@dataclasses.dataclass
class Place:
    """A directory, and how the operator writes its path."""

    real: Path
    given: str = ""
    foreign: tuple = ()
    inode: int = 0

    def __post_init__(self):
        self.given = self.given or str(self.real)
        self.real.mkdir(parents=True, exist_ok=True)
        self.inode = self.real.stat().st_ino
        for path in self.foreign:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text("precious", encoding="ascii")

    def check(self):
        assert self.real.stat().st_ino == self.inode, f"{self.real} was replaced"
        for path in self.foreign:
            assert path.read_text(encoding="ascii") == "precious", path


def mount_point(path):
    path.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", path], check=True)
    (path / "lost+found").mkdir()
    return Place(path)


def symlink(path):
    target = path.with_name(f"{path.name}-target")
    path.symlink_to(target.name)
    return Place(target, str(path))


def foreign_files(path):
    beside = path.with_name(f"{path.name}.tmp") / "file"
    return Place(path, foreign=(beside, *(path / name for name in FOREIGN)))


def unusual_spelling(path):
    path = path.with_name(f"{path.name} ä'%s{{}}*")
    return Place(path, f".//{os.path.relpath(path)}/../{path.name}/./")


SETUPS = (mount_point, symlink, foreign_files, unusual_spelling)


def in_own_mounts():
    """Returns False after running the current test in a mount namespace."""
    if os.environ.get("KVORUM_TEST_OWN_MOUNTS"):
        return True
    subprocess.run(["unshare", "--mount", *rerun.current_command()], check=True,
                   env=dict(os.environ, KVORUM_TEST_OWN_MOUNTS="1"))
    return False


@contextlib.contextmanager
def mounting(count, *flags):
    with cluster.Cluster(["kvorum"] * count, [*cluster.STABLE_LEADER, *flags]) as members:
        try:
            yield members
        finally:
            for path in filter(os.path.ismount, Path(members.folder).iterdir()):
                subprocess.run(["umount", "--lazy", path], check=True)


def utl(*arguments, status=0):
    done = subprocess.run([BIN / "kvorumutl", *arguments], capture_output=True, text=True, check=False, timeout=60)
    assert done.returncode == status, (arguments, done.stdout, done.stderr)
    return done.stdout + done.stderr


def shell(words, **pipes):
    """A command line in which each keyword argument becomes a flag with a pipe that holds the given file."""
    piped = (f"--{flag.replace('_', '-')} <(cat {shlex.quote(str(file))})" for flag, file in pipes.items())
    return ["bash", "-c", f"exec {shlex.join(map(str, words))} {' '.join(piped)}"]


def test_every_path_flag_is_covered():
    text = subprocess.run([cluster.KVORUM, "--help"], capture_output=True, text=True, check=True).stdout
    flags = set(re.findall(r"--((?:[a-z-]+-(?:file|dir|outputs|from))|archive) ", text))
    assert flags == {*DIRECTORIES, *OUTPUTS, *INPUTS, *SOURCES}, flags


def live_through_a_repair(members, member, places):
    """A first start, a repair that sets the files aside, and one that removes those files again."""
    members.start().any_client().put("k", "v")
    for count in (1, 2):
        members.wait_ready()
        member.terminate()
        Path(member.directory, "member/backend/data.mdb").write_bytes(b"corrupt")
        member.start()
        await_repair(member, count)
        assert member.client().get("k") == "v"
    for place in places:
        place.check()


def test_a_member_touches_only_its_own_files():
    if not in_own_mounts():
        return
    for setup in SETUPS:
        with mounting(3, "--snapshot-count=2", "--max-snapshots=1", "--audit-log=all") as members:
            member = members.members[0]
            data, wal, archive, logs = (setup(Path(members.folder, name)) for name in (*DIRECTORIES, "logs"))
            inner = [foreign_files(data.real / "member" / name) for name in ("snap", "backend") if data.foreign]
            member.directory = data.given
            member.flags += [f"--wal-dir={wal.given}", f"--log-outputs=stderr,{logs.given}/log", f"--audit-log-file={logs.given}/audit"]
            for one in members.members:
                one.flags += [f"--archive={archive.given}", "--archive-base-interval=1s", "--archive-keep-bytes=1"]
            live_through_a_repair(members, member, [data, wal, archive, logs, *inner])
            wait_until(lambda member=member: metric(member, "kvorum_archive_failing") == 0, "an archive")
            assert all((logs.real / name).stat().st_size > 0 for name in ("log", "audit"))
            archive.check()


def test_nested_and_equal_directories_work():
    for data, wal, archive in (("a", "a", "a"), ("a/data", "a", "a/data/archive"), ("a", "a/member/log", "a/member/log/archive")):
        with cluster.Cluster(["kvorum"] * 3, cluster.STABLE_LEADER) as members:
            member = members.members[0]
            member.directory = f"{members.folder}/{data}"
            member.flags.append(f"--wal-dir={members.folder}/{wal}")
            for one in members.members:
                one.flags.append(f"--archive={members.folder}/{archive}")
            live_through_a_repair(members, member, [])
            wait_until(lambda member=member: metric(member, "kvorum_archive_failing") == 0, "an archive")
            assert not any("is missing" in one.log() and "archive that" in one.log() for one in members.members)
            verify = [cluster.KVORUM + "utl", "verify", f"file://{members.folder}/{archive}"]
            wait_until(lambda verify=verify: b"can be restored" in subprocess.run(verify, capture_output=True, check=False).stdout, "a usable archive")


def test_tools_touch_only_their_own_files():
    if not in_own_mounts():
        return
    with mounting(1) as members:
        member = members.start().members[0]
        member.client().put("k", "v")
        identity = ["--name", member.name, "--initial-cluster", members.initial_cluster(), "--initial-advertise-peer-urls", member.peer_url]
        for number, setup in enumerate(SETUPS):
            backups, data, wal, started, started_wal = (setup(Path(members.folder, f"{name}{number}")) for name in "bdwst")
            snapshot = f"{backups.given}/snapshot"
            utl("snapshot", "save", snapshot, "--endpoints", member.endpoint)
            member.terminate()
            restore = ["restore", snapshot, *identity, "--data-dir", data.given, "--wal-dir", wal.given]
            utl(*restore, "--to-revision=9999999999999999", status=1)
            if data.foreign:
                assert "not empty" in utl(*restore, status=1)
            else:
                utl(*restore)
                utl("defrag", "--data-dir", data.given)
                member.directory = data.given
                assert members.start(extra=["--wal-dir", wal.given]).any_client().get("k") == "v"
                member.terminate()
                utl("migrate", "--to=etcd-3.7", "--data-dir", data.given, "--wal-dir", wal.given)
            member.directory = started.given
            member.start(found_by=["--join", member.peer_url, "--restore-from", snapshot, "--wal-dir", started_wal.given])
            members.wait_ready()
            assert member.client().get("k") == "v"
            for place in (backups, data, wal, started, started_wal):
                place.check()


def test_a_restore_never_removes_its_source(new_cluster):
    members = new_cluster(["kvorum"] * 2)
    new = members.members.pop()
    source = Path(new.directory, "member/snap/db")
    source.parent.mkdir(parents=True)
    utl("snapshot", "save", source, "--endpoints", members.start().endpoints())
    new.start(found_by=["--join", new.peer_url, f"--restore-from={source}"])
    assert new.wait() == 1 and "out of the new member's data directory" in new.log() and source.exists()


def test_tools_run_as_root_leave_files_to_the_owner(new_cluster):
    members = new_cluster(["kvorum"])
    member = members.start().members[0]
    member.client().put("k", "v")
    member.terminate()
    # The folder stays closed to the owner, as /root is.
    subprocess.run(["chown", "-R", f"{NOBODY}:{NOBODY}", member.directory], check=True)
    for command, *flags in (("restore", member.directory), ("salvage", member.directory), ("defrag",), ("migrate", "--to=etcd-3.7")):
        directory = Path(members.folder, command) if member.directory in flags else Path(member.directory)
        directory.mkdir(exist_ok=True)
        os.chown(directory, NOBODY, NOBODY)
        utl(command, *flags, "--data-dir", directory)
        assert {(path.stat().st_uid, path.stat().st_gid) for path in directory.rglob("*")} == {(NOBODY, NOBODY)}, command
    wal, data = Path(members.folder, "wal"), Path(members.folder, "data")
    for directory in (wal, data):
        directory.mkdir(mode=0o755)
    os.chown(data, NOBODY, NOBODY)
    assert "cannot write to this directory" in utl("restore", member.directory, "--data-dir", data, "--wal-dir", wal)


def test_a_short_unmount_leaves_no_gap_in_the_archive():
    if not in_own_mounts():
        return
    with mounting(1) as members:
        member = members.members[0]
        volume, point = (Place(Path(members.folder, name)).real for name in ("volume", "mnt"))
        subprocess.run(["mount", "--bind", volume, point], check=True)
        client = members.start(extra=[f"--archive={point}/kvorum"]).any_client()
        wait_until(lambda: '"archive","value":"on"' in ctl(member, "settings", "-w", "json").stdout, "an archive")
        subprocess.run(["umount", "--lazy", point], check=True)
        client.put("k", "meanwhile")
        wait_until(lambda: metric(member, "kvorum_archive_failing") == 1, "an error")
        subprocess.run(["mount", "--bind", volume, point], check=True)
        revision = client.put("k", "after")
        wait_until(lambda: f"revision {revision} " in utl("list", volume / "kvorum"), "the archive continues")
        assert utl("get", volume / "kvorum", "k", f"--to-revision={revision - 1}").startswith("meanwhile")
        assert "every point in time can be restored" in utl("verify", volume / "kvorum")


def test_every_input_may_be_a_pipe(new_cluster):
    members = new_cluster(["kvorum"])
    member = members.members[0]
    authority = Authority(members.folder)
    certificate, key = authority.make("member", "IP:127.0.0.1")
    secret = Path(members.folder, "secret")
    secret.write_text(secrets.token_hex(32), encoding="ascii")
    kinds = {"crl": authority.crl, "ca-": authority.file}
    files = {flag: certificate if flag in CERTIFICATES else key if flag in KEYS else
             next((file for part, file in kinds.items() if part in flag), secret) for flag in INPUTS}
    del files["config-file"], files["restore-key-file"]
    client, peer, archive = f"https://{member.endpoint}", member.peer_url.replace("http", "https"), f"{members.folder}/archive"
    settings = {"join": peer, "listen-peer-urls": peer, "initial-advertise-peer-urls": peer,
                "listen-client-urls": client, "advertise-client-urls": client}
    tls = {"cacert": authority.file, "cert": certificate, "key": key}

    def start(words, **pipes):
        with open(member.log_path, "ab") as log:
            member.process = subprocess.Popen(shell([cluster.KVORUM, *words], **pipes), stderr=log)

    def ask(*words):
        assert member.alive(), member.log()
        user = f"--user=root:{secret.read_text(encoding='ascii')}"
        return subprocess.run(shell([BIN / "kvorumctl", "--endpoints", client, user, *words], **tls),
                              capture_output=True, text=True, check=False).stdout

    flags = [f"--{name}={value}" for name, value in settings.items()]
    start([*flags, f"--data-dir={member.directory}", f"--archive={archive}"], **files)
    wait_until(lambda: ask("put", "k", "v") == "OK\n", "the member serves")
    read = shell([BIN / "kvorumutl", "get", archive, "k"], archive_key_file=secret)
    wait_until(lambda: subprocess.run(read, capture_output=True, check=False).stdout == b"v", "the key is archived")
    ask("snapshot", "save", f"{members.folder}/snapshot")
    member.terminate()

    configuration = Path(members.folder, "kvorum.yaml")
    security = {name: {"cert-file": certificate, "key-file": key, "trusted-ca-file": authority.file}
                for name in ("client-transport-security", "peer-transport-security")}
    configuration.write_text(json.dumps(settings | security | {"data-dir": f"{members.folder}/new"}), encoding="ascii")
    start([f"--restore-from={archive}"], config_file=configuration, restore_key_file=secret)
    wait_until(lambda: ask("get", "k") == "k\nv\n", "the restored member serves")

    # A snapshot needs random access.
    for command in ("snapshot status", f"snapshot restore --data-dir={members.folder}/none", "export"):
        done = subprocess.run(["bash", "-c", f"{BIN}/kvorumutl {command} <(cat {members.folder}/snapshot)"],
                              capture_output=True, text=True, check=False)
        assert done.returncode == 1 and "is a pipe" in done.stderr, done


@contextlib.contextmanager
def locked(path):
    """Locks the path, as a running program does."""
    with open(path, "ab") as file:
        fcntl.fcntl(file, fcntl.F_OFD_SETLK, struct.pack("hhqqi", fcntl.F_WRLCK, 0, 0, 0, 0))
        yield


def test_a_second_run_leaves_the_first_alone(new_cluster):
    members = new_cluster(["kvorum"] * 2)
    second = members.members.pop()
    wal = f"--wal-dir={members.folder}/wal"
    first = members.start(extra=[wal]).members[0]
    for directory in (second.directory, first.directory):
        second.directory = directory
        second.start(extra=[wal])
        assert second.wait() == 1
    for command in (["defrag", "--timeout=1ms"], ["migrate", "--to=etcd-3.7", "--timeout=1ms", wal]):
        assert "in use" in utl(*command, "--data-dir", first.directory, status=1)

    snapshot = Path(members.folder, "snapshot")
    save = ("snapshot", "save", snapshot, "--endpoints", first.endpoint)
    Path(f"{snapshot}.part").write_text("half", encoding="ascii")
    with locked(f"{snapshot}.part"):
        assert "another process is saving" in utl(*save, status=5)
    assert Path(f"{snapshot}.part").read_text(encoding="ascii") == "half"
    utl(*save)
    claimed = Path(members.folder, "claimed")
    claimed.mkdir()
    with locked(claimed / "restoring"):
        for flags in ([f"--data-dir={claimed}"], [f"--data-dir={members.folder}/new", f"--wal-dir={claimed}"]):
            assert "already locked" in utl("restore", snapshot, *flags, status=1)
            assert [path.name for path in claimed.iterdir()] == ["restoring"]
    first.client().put("k", "v")
    first.kill()
    assert members.start(extra=[wal]).any_client().get("k") == "v"


def test_optional_work_does_not_prevent_a_start():
    if not in_own_mounts():
        return
    with mounting(1) as members:
        member = members.members[0]
        disk = mount_point(Path(member.directory)).real
        subprocess.run(["mount", "-o", "remount,size=150m", disk], check=True)
        client = members.start().any_client()
        for i in range(12):
            revision = client.put(f"k{i % 8}", cluster.noise(1_000_000))
        client.call("kv/compaction", {"revision": str(revision), "physical": True})
        member.terminate()
        # A torn write, of which the member would keep a copy.
        segment = max(disk.glob("member/wal/*.wal"))
        with open(segment, "r+b") as file:
            file.seek((len(file.read().rstrip(b"\0")) + 4095) // 4096 * 4096)
            file.write(b"torn")
        (disk / "other").write_bytes(bytes(shutil.disk_usage(disk).free - 6_000_000))
        members.start(extra=["--bootstrap-defrag-threshold-megabytes=1"])
        assert len(member.client().prefix("k")) == 8
        assert "starting without the defragmentation" in member.log() and "cannot keep a copy of the torn" in member.log()
