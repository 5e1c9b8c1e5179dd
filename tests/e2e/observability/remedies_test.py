"""Provokes each problem code, follows the advice of `kvorumctl doctor`, and checks that the problem has gone and that writes work.

A row provokes the problem and yields. The row then does what the advice asks of a person. The printed commands run after that.
Each row runs in two set-ups: with flags alone, and packaged, with a configuration file, TLS and a password.
"""

import base64
import contextlib
import json
import os
import re
import resource
import shlex
import shutil
import socket
import subprocess
import threading
from pathlib import Path

import pytest
from archives import fall_behind_archive
from bucket import Bucket
from calls import metric, secure
from certificates import Authority
from compressible import fill_with_similar_values
from fleet import Fleet, wipe, with_secret
from hash_mismatch import falsify, start_as_kvorum, started_with_a_key
from packaged import packaged
from storage import await_repair, small_disk
from tool import KVORUMCTL

import cluster
from cluster import STABLE_LEADER, text64, wait_until

pytestmark = [pytest.mark.part("recovery"), pytest.mark.etcd("3.7"), pytest.mark.time_limit(600)]

HERE = Path(__file__).resolve().parent
ROWS = {}
QUOTA = "--quota-backend-bytes=8000000"
A_FAILED_VOTER = "low-tolerance member-unreachable member-lagging member-starting"
NO_SERVICE = f"quorum-lost no-leader {A_FAILED_VOTER}"


class Site(contextlib.ExitStack):
    """A cluster, and an operator's shell."""

    def __init__(self, is_packaged=False):
        super().__init__()
        self.is_packaged = is_packaged
        self.cluster, self.launcher, self.flags, self.asked = None, [], [], None

    def make(self, kinds, *flags, proxied=False, peer_tls=True):
        """k: Kvorum; e: etcd; j: Kvorum with --join. The proxies can tell only unencrypted peers apart."""
        create = Fleet if "j" in kinds else cluster.Cluster
        if self.is_packaged:
            create = packaged(create, encrypts_peers=peer_tls and not proxied)
        self.cluster = self.enter_context(create(len(kinds), flags) if "j" in kinds else
                                          create([{"k": "kvorum", "e": "etcd"}[kind] for kind in kinds], flags, proxied))
        self.flags = list(self.cluster.etcdctl_flags)
        return self.cluster.members

    def secure(self):
        if not self.is_packaged:
            secure(self.cluster.members[0])
            self.flags = ["--user=root:root"]

    def start(self, kinds="", *flags, **options):
        if kinds:
            self.make(kinds, *flags, **options)
        return (self.cluster.boot() if isinstance(self.cluster, Fleet) else self.cluster.start()).members

    def restart(self, member, *flags):
        member.kill()
        member.flags += flags
        self.cluster.boot(member, wait=False) if isinstance(self.cluster, Fleet) else member.start(self.cluster.initial_cluster(), "existing")

    def run(self, *words, text=""):
        endpoints = self.cluster.endpoints(self.asked or [member for member in self.cluster.members if member.alive()])
        return subprocess.run([*self.launcher, KVORUMCTL, "--endpoints", endpoints, *self.flags, *words], input=text, capture_output=True, text=True, check=False)

    def do(self, *words, text=""):
        wait_until(lambda: self.run(*words, text=text).returncode == 0, " ".join(words))

    def findings(self):
        said = self.run("doctor", "-w", "json").stdout
        found = json.loads(said)["findings"] if said else None
        print([(one["code"], one["what"]) for one in found or []], flush=True)
        for one in found if found and self.is_packaged else ():
            text = re.sub(r"`kvorum(ctl|utl| --check-config) [^`]*`|--([a-z-]+) \(or `\2` in the configuration file\)", "", one["what"] + one["advice"])
            assert "set them as keys in" in text or not set(re.findall(r"--[a-z-]+", text)) - {"--endpoints"}, f"the members would ignore this flag: {one}"
        return found

    def fill(self, values):
        with contextlib.suppress(cluster.Refused):
            for number in range(values):
                value = base64.b64encode(os.urandom(500_000)).decode()
                self.cluster.members[0].client().call("kv/put", {"key": text64(f"data/{number}"), "value": value}, cluster.PATIENCE)

    def write(self):
        for _ in range(12):
            self.cluster.leader().client().put("k", "v", timeout=cluster.PATIENCE)

    def repeat(self, action):
        """Repeats `action` until the returned event is set."""
        stop = threading.Event()

        def loop():
            while not stop.wait(0.05):
                with contextlib.suppress(cluster.Refused, *cluster.LOST):
                    action()

        threading.Thread(target=loop, daemon=True).start()
        self.callback(stop.set)
        return stop


def row(code, *arguments, name="", also="", stays=False):
    """`also`: the other warnings that the cause explains. `stays`: a note that needs no action."""
    def add(steps):
        ROWS[f"{code} {name}".strip().replace("-", "_").replace(" ", "_")] = (code, steps, arguments, also, stays)
        return steps

    return add


def check(is_packaged, code, steps, arguments, also, stays):
    with Site(is_packaged) as site:
        running = steps(site, *arguments)
        next(running)

        def others_in(found):
            # The test machine's disk may really be slow.
            return {one["code"] for one in found if one["severity"] != "note"} - {"disk-slow", "slow-requests", code}

        def reported():
            found = site.findings() or []
            return others_in(found) <= set(also.split()) and next((one for one in found if one["code"] == code), None)

        def has_gone():
            found = site.findings()
            return found is not None and not others_in(found) and (stays or (code, problem["severity"]) not in {(one["code"], one["severity"]) for one in found})

        problem = wait_until(reported, f"doctor reports {code}, and nothing that contradicts it", 3 * cluster.PATIENCE)
        next(running, None)
        for command in problem.get("commands", []):
            assert f"`{command}`" in problem["advice"]
            done = site.run(*shlex.split(command)[1:])
            assert done.returncode == 0, f"{command}: {done.stderr}"
        wait_until(has_gone, "the problem has gone", 2 * cluster.PATIENCE)
        for _ in range(2):
            done = site.run("put", "after", text=cluster.noise(500_000))
            assert done.returncode == 0, done.stderr


@row("nospace-alarm", "k", name="alone", also="database-full")
@row("nospace-alarm", "kkk", "busy", name="busy", also="database-full")
@row("nospace-alarm", "kke", name="with etcd", also="database-full flag-differs")
@row("nospace-alarm", "jjjj", name="with autopilot", also="database-full")
@row("nospace-alarm", "j", "--auto-compaction-retention=24h", name="with a retention", also="database-full")
@row("nospace-alarm", "j", "kubernetes", name="with Kubernetes", also="database-full")
@row("database-full", "k", "nearly")
def full_database(site, kinds, variant=""):
    first = site.start(kinds, QUOTA, *([variant] if variant.startswith("--") else []))[0]
    if variant == "kubernetes":
        site.do("compaction", str(first.client().put("compact_rev_key", "1")))
    if variant == "busy":
        site.repeat(lambda: first.client().put("busy", "v"))
    filling = None if variant == "nearly" else site.repeat(lambda: first.client().put("more", "v"))
    site.fill(14 if variant == "nearly" else 100)
    yield
    if filling:
        filling.set()
    site.do("del", "--prefix", "data/")


@row("prefix-full", "del", "/tenants/a/0")
@row("prefix-full", "quota", "set", "/tenants/*/", "--keys=6", name="with a higher limit")
def a_nearly_full_prefix(site, *remedy):
    site.start("k")
    site.do("quota", "set", "/tenants/*/", "--keys=5")
    for number in range(4):
        site.do("put", f"/tenants/a/{number}", "v")
    yield
    assert "/tenants/a/" in site.run("quota", "list").stdout
    site.do(*remedy)


@row("live-data-large", "del", "--prefix", "logs/")
@row("live-data-large", "settings", "set", "quota-backend-bytes", "64MiB", name="with a higher quota")
def compressible_data(site, *remedy):
    (member,) = site.start("k", QUOTA)
    for number in range(24):
        member.client().put(f"logs/{number}", "connection refused\n" * 26_000, cluster.PATIENCE)
        wait_until(lambda: int(member.status()["dbSizeInUse"]) < 2_000_000, "the values are compressed")
    yield
    site.do(*remedy)


@row("database-fragmented")
def deleted_data(site):
    site.start("k")
    site.fill(220)
    site.do("del", "--prefix", "data/")
    site.do("compaction", "current", "--physical")
    site.write()
    yield


@row("quorum-lost", "kkk", 2, also=NO_SERVICE)
@row("low-tolerance", "jjj", 1, also=A_FAILED_VOTER)
@row("member-unreachable", "kkk", 1, also=A_FAILED_VOTER)
@row("member-unreachable", "eee", 1, name="of etcd", also=A_FAILED_VOTER)
def stopped_members(site, kinds, count):
    stopped = site.start(kinds)[:count]
    for member in stopped:
        member.kill()
    yield
    for member in stopped:
        site.restart(member)


@row("no-leader", also=f"{NO_SERVICE} members-apart")
def blocked_peer_ports(site):
    for member in site.start("kkk", proxied=True):
        site.cluster.proxies.close_port(member)
    yield
    site.cluster.proxies.heal()


@row("member-starting", also=NO_SERVICE)
def a_bootstrap_that_waits(site):
    first, *others = site.make("jjj")
    site.restart(first)
    yield
    for member in others:
        site.restart(member)


@row("member-lagging", "kkk", also=f"{A_FAILED_VOTER} members-apart")
@row("member-error", "eee", also=A_FAILED_VOTER)
def a_partition(site, kinds):
    site.start(kinds, proxied=True)
    site.asked = [site.cluster.leader()]
    if site.is_packaged and "e" in kinds:  # etcd shows its status only after a login, and a password needs a quorum
        site.flags = [site.flags[0], *(f"--{flag}={site.cluster.authority.path(name)}" for flag, name in (("cert", "root.pem"), ("key", "root.key")))]
    site.cluster.proxies.cut_off(site.cluster.followers()[0])
    yield
    site.cluster.proxies.heal()


@row("members-apart", also="low-tolerance")
def a_broken_link(site):
    site.start("kkk", *STABLE_LEADER, proxied=True)
    proxies, apart = site.cluster.proxies, site.cluster.followers()
    forward = proxies._serve

    def filter_by_process(connection, target):
        """Health requests do not name their sender."""
        owner = subprocess.check_output(["ss", "-Htnp", f"sport = :{connection.getpeername()[1]}"], text=True)
        is_blocked = target in apart and any(f"pid={one.process.pid}," in owner for one in apart)
        connection.close() if is_blocked else forward(connection, target)

    proxies._serve = filter_by_process
    site.restart(apart[0])
    yield
    proxies._serve = forward


@row("few-voters", name="with standbys")
def five_machines(site):
    site.start("jjjjj")
    wait_until(lambda: "only 3 of 5" in site.run("doctor").stdout, "all have joined")
    yield


@row("few-voters", name="after a removal")
def a_missing_voter(site):
    gone = site.start("jjj")[2]
    wait_until(lambda: "tolerates 1 failure" in site.run("status").stdout, "all three vote")
    gone.kill()
    site.do("member", "remove", gone.name)
    wait_until(lambda: "WARNING: the cluster wants 3 voters" in site.run("doctor").stdout, "the problem is no mere note")
    yield
    site.cluster.grow()


@row("zone-at-risk")
def two_zones(site):
    for member, zone in zip(site.make("jjj"), "aab", strict=True):
        member.flags.append(f"--zone={zone}")
    first = site.start()[0]
    yield
    site.restart(first, "--zone=c")


@row("paused")
def a_pause(site):
    site.start("j")
    site.do("pause")
    yield


@row("mixed-versions", also="flag-differs")
def an_unfinished_upgrade(site):
    last = site.start("kke")[2]
    yield
    start_as_kvorum(last)


@row("import-kept")
def an_import(site):
    (member,) = site.start("e")
    start_as_kvorum(member)
    yield
    os.truncate(Path(member.directory, "member/snap/db.etcd-imported"), 0)


@row("history-conflict", also=f"{A_FAILED_VOTER} members-apart")
def a_forced_start_beside_the_cluster(site):
    forced, *site.asked = site.start("kkk")
    for member in site.cluster.members:
        member.kill()
    forced.start(extra=["--force-new-cluster"])
    site.cluster.wait_ready([forced])
    forced.kill()
    for member in site.asked:
        site.restart(member)
    site.cluster.wait_ready(site.asked)
    site.restart(forced)
    yield
    wipe(forced)
    site.restart(forced)


@row("corrupt-alarm", "--corrupt-check-time=1s", also="hash-mismatch")
@row("hash-mismatch", "--scrub-interval=1s")
def two_members_that_differ(site, flag):
    site.make("ee", *STABLE_LEADER)
    right, wrong = started_with_a_key(site.cluster)
    falsify(wrong)
    for member in (right, wrong):
        start_as_kvorum(member, flag)
    yield
    site.cluster.move_leader(right)
    wipe(wrong)
    site.restart(wrong)
    wait_until(lambda: "the repair of this member is complete" in wrong.log(), "the member has resynced")
    wait_until(lambda: (found := site.findings()) is not None and "hash-mismatch" not in str(found), "the members agree again")


@row("differs-from-etcd", also="mixed-versions")
def an_etcd_member_with_another_auth_revision(site):
    etcd, *others = site.make("ekk")
    etcd.program = "etcd"  # Debian's release accepts a permission for an empty range
    site.start()
    site.do("role", "add", "empty")
    site.cluster.etcdctl("role", "grant-permission", "empty", "read", "b", "a", members=[etcd])
    yield
    site.cluster.remove(etcd).kill()
    site.cluster.add("kvorum")
    site.cluster.wait_ready(others)


@row("unconfirmed", also="not-checked")
def etcd_without_metrics(site):
    etcd = site.make("ekk")[0]
    etcd.flags.append(f"--advertise-client-urls={etcd.client_scheme}://127.0.0.1:{cluster.free_port()}")
    site.asked = site.start()[1:]
    yield
    site.asked = None
    site.do("endpoint", "hashkv")
    site.restart(etcd, f"--advertise-client-urls={etcd.client_scheme}://{etcd.endpoint}")


@row("files-kept")
@row("member-repaired", also="files-kept", stays=True)
def an_outvoted_member(site):
    site.make("eee", *STABLE_LEADER)
    wrong = started_with_a_key(site.cluster)[2]
    falsify(wrong)
    for member in site.cluster.members:
        start_as_kvorum(member, "--scrub-interval=1s")
    await_repair(wrong)
    yield
    for directory in list(Path(wrong.directory).glob("member/*/damaged/mismatch")):
        shutil.rmtree(directory)


@row("member-corrupt")
def the_only_wal_is_deleted(site):
    (member,) = site.start("k", "--scrub-interval=1s")
    member.client().put("key", "kept")
    shutil.rmtree(Path(member.directory, "member/wal"))
    yield
    site.do("snapshot", "save", f"{site.cluster.folder}/backup.db")
    wipe(member)
    subprocess.run([cluster.KVORUM + "utl", "snapshot", "restore", f"{site.cluster.folder}/backup.db", "--data-dir", member.directory, "--name", member.name,
                    "--initial-cluster", site.cluster.initial_cluster(), "--initial-advertise-peer-urls", member.peer_url], check=True)
    member.start()
    site.cluster.wait_ready()
    assert member.client().get("key") == "kept"


@row("flag-differs")
def a_forgotten_flag(site):
    odd = site.start("kkk", QUOTA)[2]
    site.restart(odd, "--quota-backend-bytes=0")
    yield
    site.restart(odd, QUOTA)


@row("plaintext-peers")
def encryption_turned_off(site):
    site.make("jjj", peer_tls=False)
    with_secret(site.cluster).boot()
    site.do("settings", "set", "peer-encryption", "off")
    yield


@row("member-not-voting")
def a_learner(site):
    site.asked = list(site.start("kk"))
    site.cluster.add("kvorum", learner=True)
    yield


@row("shadow-promoted")
def a_promoted_shadow(site):
    voters = list(site.start("eee"))
    shadow = site.cluster.add("kvorum", learner=True, flags=["--role=shadow"])
    site.asked = voters
    number = f"{shadow.id():x}"
    site.do("member", "promote", number)
    site.asked = [shadow]
    yield
    site.asked = voters
    site.do("member", "remove", number)


@row("member-stalled", *STABLE_LEADER, also=A_FAILED_VOTER)
@row("member-hung", also=A_FAILED_VOTER)
def a_hanging_disk(site, *flags):
    """A stall counts as a hang after seven election timeouts, and `doctor` must run before that."""
    first, _, last = site.make("kkk", *flags)
    hang = Path(site.cluster.folder, "hang")
    last.sync_milliseconds, last.environment = 1, {"KVORUM_HANG_FILE": str(hang)}
    site.start()
    site.cluster.move_leader(first)
    site.asked = [first]
    hang.touch()
    site.write()
    yield
    hang.unlink()


@row("disk-slow")
def a_slow_disk(site):
    (member,) = site.make("k")
    member.sync_milliseconds = 200
    site.start()
    site.write()
    yield
    member.sync_milliseconds = 0
    site.restart(member)
    site.write()


@row("slow-requests")
def writes_that_wait_for_a_disk(site):
    (member,) = site.make("k")
    member.sync_milliseconds = 400
    site.start()
    writes = site.repeat(lambda: member.client().put("k", "v"))
    yield
    writes.set()
    member.sync_milliseconds = 0
    site.restart(member)


@row("unstable", stays=True)
def a_restless_leader(site):
    members = site.start("kkk")
    for _ in range(6):
        site.do("move-leader", next(member.name for member in members if member is not site.cluster.leader()))
    yield


@row("not-checked")
def an_idle_cluster(site):
    site.restart(site.start("k")[0])
    yield
    site.write()


@row("disk-full")
def a_small_disk(site):
    (member,) = site.make("k")
    site.enter_context(small_disk(member, 200))
    site.start()
    yield
    subprocess.run(["mount", "-o", "remount,size=2g", member.directory], check=True)


@row("open-files", also="overloaded")
@row("overloaded", also="open-files")
def leaked_connections(site):
    (member,) = site.make("k")
    member.preexec = lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (2000, 2000))
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    site.start()
    context = member.context() if site.is_packaged else None
    with contextlib.ExitStack() as leaked:
        for number in range(1900):
            source = (f"127.1.{number // 250}.{number % 250 + 1}", 0)
            connection = leaked.enter_context(socket.create_connection(("127.0.0.1", member.client_port), cluster.PATIENCE, source))
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            with contextlib.suppress(OSError):  # the member refuses the last connections
                if context:
                    connection = leaked.enter_context(context.wrap_socket(connection, server_hostname="127.0.0.1"))
                connection.send(b"GET /version HTTP/1.1\r\nHost: a\r\n\r\n")
        yield


@row("certificate-expires")
def an_old_certificate(site):
    (member,) = site.make("k", peer_tls=False)
    authority = Authority(site.cluster.folder, "own-ca")
    certificate, key = authority.make("peer", "IP:127.0.0.1", days=6, age_days=360)
    member.peer_scheme = "https"
    member.flags += [f"--peer-cert-file={certificate}", f"--peer-key-file={key}"]
    site.start()
    yield
    authority.make("peer", "IP:127.0.0.1", days=6)


@row("tls-files-rejected")
def a_broken_certificate_file(site):
    (member,) = site.make("k", peer_tls=False)
    authority = Authority(site.cluster.folder, "own-ca")
    certificate, key = authority.make("peer", "IP:127.0.0.1")
    member.peer_scheme = "https"
    member.flags += [f"--peer-cert-file={certificate}", f"--peer-key-file={key}"]
    site.start()
    Path(certificate).write_text("not PEM")
    yield
    authority.make("peer", "IP:127.0.0.1")


@row("setting-ignored")
def a_misspelled_setting(site):
    (member,) = site.make("k")
    member.flags += ["--snapshot-cuont=5"] * site.is_packaged
    member.environment = {"ETCD_SNAPSHOT_CUONT": "5"}
    site.start()
    yield
    member.flags, member.environment = [flag for flag in member.flags if "cuont" not in flag], {}
    site.restart(member)


@row("snapshot-incomplete")
def a_snapshot_without_a_leader(site):
    survivor, *others = site.start("kkk")
    client = survivor.client()
    client.put("k", "v")  # a login needs a leader
    for member in others:
        member.kill()

    def sends_snapshot():
        with contextlib.closing(client.connect(cluster.PATIENCE)) as connection:
            connection.request("POST", "/v3/maintenance/snapshot", "{}", client.headers())
            return b"may be stale" in connection.getresponse().read()

    wait_until(sends_snapshot, "the survivor sends a snapshot")
    for member in others:
        site.restart(member)
    yield
    site.do("snapshot", "save", f"{site.cluster.folder}/current.db")


@row("no-backup")
def no_archive(site):
    (member,) = site.start("k")
    yield
    site.restart(member, f"--archive={site.cluster.folder}/archive")


def archiving(site):
    bucket = site.enter_context(contextlib.closing(Bucket()))
    site.make("k", "--archive=s3://b/archive", f"--memory-budget-bytes={32 << 20}")[0].environment = bucket.variables()
    site.start()
    site.write()
    wait_until(lambda: "archive-range" in site.run("doctor").stdout, "the archive has a base backup")
    return bucket


@row("archive-range", stays=True)
def a_working_archive(site):
    archiving(site)
    yield


@row("archive-failing", 0)
@row("archive-behind", 6)
def a_bad_bucket(site, delay_seconds):
    bucket, fixed = archiving(site), threading.Event()
    answer = bucket.answer
    bucket.answer = lambda request: answer(request) if fixed.wait(delay_seconds) or delay_seconds else (403, b"")
    site.fill(80 if delay_seconds else 1)  # many uploads, with this budget
    yield
    fixed.set()


@row("archive-failing", name="without deletions", also="archive-cut-short", stays=True)
def a_bucket_that_forbids_deletions(site):
    bucket = site.enter_context(contextlib.closing(Bucket()))
    (member,) = site.make("k", "--archive=s3://b/archive", "--archive-keep-bytes=3000000")
    member.environment = bucket.variables()
    answer = bucket.answer
    bucket.answer = lambda request: (403, b"") if request.kind == "DELETE" else answer(request)
    site.start()
    writing = site.repeat(lambda: site.fill(1))
    wait_until(lambda: "cannot delete from the archive" in site.run("doctor").stdout, "doctor names the cause")
    writing.set()
    assert site.is_packaged or metric(member, "kvorum_archive_cannot_delete") == 1
    yield


@row("archive-cut-short")
def a_small_archive(site):
    (member,) = site.make("k", "--archive-keep=720h", "--archive-keep-bytes=3000000")
    member.flags.append(f"--archive={site.cluster.folder}/archive")
    site.start()
    writing = site.repeat(lambda: site.fill(1))
    yield
    writing.set()
    site.restart(member, "--archive-keep-bytes=10000000000")


@row("archive-ahead")
def a_stale_directory(site):
    (member,) = site.make("k")
    member.flags.append(f"--archive={site.cluster.folder}/archive")
    site.start()
    revision = fall_behind_archive(member)
    yield
    site.restart(member, f"--abandon-revision={revision}")


@row("archive-stopped", True)
@row("archive-stopped", False, name="for good")
def a_forgotten_archive(site, is_wanted):
    (member,) = site.make("k")
    flag = f"--archive={site.cluster.folder}/archive"
    member.flags.append(flag)
    site.start()
    wait_until(lambda: re.search(r"archive\W+on\b", site.run("settings").stdout), "the cluster remembers the archive")
    member.flags.remove(flag)
    site.restart(member)
    yield
    site.restart(member, flag) if is_wanted else site.do("settings", "reset", "archive")


@row("dictionaries-kept", also="database-full")
def similar_values_and_a_restricted_user(site):
    (member,) = site.start("k", QUOTA, "--bcrypt-cost=4", "--unsafe-no-fsync")
    fill_with_similar_values(member)
    site.secure()
    if site.is_packaged:
        site.do("user", "add", "restricted", "--no-password")
        site.restart(member)  # the measurement ran before the values were written
    yield
    site.do("settings", "set", "quota", "64MiB")


@row("older-clients")
def a_setting_that_nobody_needs(site):
    (member,) = site.start("k", "--older-clients")
    yield
    site.restart(member, "--older-clients=false")


@row("flag-differs", name="older clients")
def older_clients_on_one_member(site):
    first, *others = site.make("kkk")
    first.flags.append("--older-clients")
    site.start()
    yield
    for member in others:
        site.restart(member, "--older-clients")
        site.cluster.wait_ready()


@row("empty-password")
def a_user_without_a_password(site):
    (member,) = site.start("e", "--bcrypt-cost=4")
    member.client().call("auth/user/add", {"name": "open", "password": ""})
    site.secure()
    yield
    site.do("user", "passwd", "open", "--interactive=false", text="secret\n")


@row("clock-skew")
def a_wrong_clock(site):
    site.start("k")
    site.launcher = ["faketime", "--exclude-monotonic", "-f", "+1h"]
    yield
    site.launcher = []


def test_the_nospace_remedy_works_twice_while_a_member_is_down():
    with Site() as site:
        site.start("kkk", QUOTA)[2].kill()
        site.do("put", "k", "v")
        site.fill(100)
        commands = wait_until(lambda: next((one["commands"] for one in site.findings() or [] if one["code"] == "nospace-alarm"), None), "the alarm")
        site.do("del", "--prefix", "data/")
        for command in commands * 2:
            done = site.run(*shlex.split(command)[1:])
            assert done.stdout.count("Finished") == 2 if "defrag" in command else done.returncode == 0, done
        assert site.run("put", "after", text=cluster.noise(500_000)).returncode == 0


@pytest.mark.part("ci")
def test_every_code_has_a_row():
    names = re.findall(r'X\(k\w+, "(.*?)"', (HERE.parents[2] / "src/node/health/problem.h").read_text())
    assert set(names) == {code for code, *_ in ROWS.values()}


@pytest.mark.parametrize("name", ROWS)
def test_the_problem_is_reported_and_the_remedy_works(name):
    check(False, *ROWS[name])


@pytest.mark.parametrize("name", ROWS, ids="packaged_{}".format)
def test_the_remedy_works_in_the_packaged_set_up(name):
    check(True, *ROWS[name])
