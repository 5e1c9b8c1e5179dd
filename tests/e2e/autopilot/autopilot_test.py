"""Clusters that are started with --join: bootstrap, replacements, moves, replicas and disk space."""

import contextlib
import json
import re
import shutil
import signal
from pathlib import Path

import dnsmasq
import pytest
from calls import metric, request
from certificates import Authority
from fleet import Fleet, logs, wipe, writing
from tool import Process, alone

import cluster
from cluster import wait_until

pytestmark = pytest.mark.part("features")


def move(member):
    member.listen_port = member.advertised_port = cluster.free_port()


@pytest.mark.part("ci")
def test_every_machine_is_emptied_in_turn():
    with Fleet() as fleet:
        fleet.boot()
        written = []
        for victim in [fleet.leader(), *fleet.followers()]:
            old = victim.id()
            first, second = [member for member in fleet.members if member is not victim]
            with writing(first, written), writing(second, written):
                enough = len(written) + 50
                wait_until(lambda enough=enough: len(written) > enough, "there is load")
                wipe(victim)
                fleet.boot(victim).settles()
            assert victim.id() != old
        assert all(set(written) <= set(member.client().prefix("k/")) for member in fleet.members)
        fleet.says("tolerates 1 failure; autopilot is on and has nothing to do")
        assert not [member.name for member in fleet.members if "kvorumctl member update" in member.log()]


def test_founding_needs_all_and_no_sign_of_a_cluster():
    with Fleet() as fleet:
        a, b, c = fleet.members
        fleet.boot(a, b, wait=False)
        logs(a, f"waiting for {c.peer_url} before joining or bootstrapping a cluster")
        assert c.peer_url in fleet.tool(a).run("status", status=1)
        assert request(a.client_port, "GET", "/livez")[0] == 200
        fleet.boot(c).wait_ready()
        c.client().put("k", "v")

        wipe(a)
        wipe(b)
        fleet.boot(a, b, wait=False)
        logs(a, "has data of that cluster, so no new cluster is bootstrapped")
        logs(b, "has data of that cluster, so no new cluster is bootstrapped")
        assert "lost quorum" in fleet.tool(c).run("status", status=1)
        c.kill()
        c.start(found_by=["--join", fleet.join, "--force-new-cluster"])
        fleet.settles()
        assert a.client().get("k") == "v"

        wipe(a)
        wipe(b)
        fleet.boot(a, wait=False)
        logs(a, "has data of that cluster")
        wipe(c)
        fleet.boot(b, c, wait=False)
        logs(a, "which this machine has been in contact with")
        logs(c, f"which {a.peer_url} has been in contact with")


def test_members_that_are_not_named_call_the_named_one():
    with Fleet(1) as fleet:
        (seed,) = fleet.boot().members
        fleet.grow()
        fleet.grow()
        fleet.settles()
        seed.client().put("k", "v")
        wipe(seed)
        fleet.boot(seed).settles()
        assert seed.client().get("k") == "v"


def test_what_would_split_or_stop_the_cluster_is_refused():
    with Fleet() as fleet:
        fleet.boot().says("autopilot is on")
        refusal = fleet.tool().run("member", "add", "x", "--peer-urls=http://127.0.0.1:1", status=1)
        assert "autopilot manages this cluster's members" in refusal and "may have been made" not in refusal
        follower = fleet.followers()[0]
        follower.terminate()
        follower.start(found_by=["--join", fleet.join, "--force-new-cluster"])
        assert follower.wait() == 1 and "would cause split brain" in follower.log()

        lonely = fleet.new_member("kvorum")
        lonely.start(found_by=["--join", lonely.peer_url, "--initial-cluster-state=existing"])
        logs(lonely, r'--initial-cluster-state is \"existing\"')
        lonely.kill()
        lonely.start(found_by=["--join", lonely.peer_url])
        fleet.wait_ready([lonely])
        follower.start(found_by=["--join", fleet.join, "--join", lonely.peer_url])
        logs(follower, "lists a member of another cluster")


@pytest.mark.part("ci")
def test_an_archive_is_a_sign_of_a_cluster():
    with Fleet(1) as fleet:
        (member,) = fleet.members
        member.flags += ["--archive", f"{fleet.folder}/archive"]
        fleet.boot()
        member.client().put("k", "v")
        wait_until(lambda: any(Path(fleet.folder).glob("archive/cluster-*/base/*/info")), "there is a copy")
        wipe(member)
        fleet.boot(wait=False)
        logs(member, "whose data is in the archive")


@pytest.mark.part("ci")
def test_a_new_cluster_begins_with_a_backup_and_a_password():
    with Fleet() as fleet, alone() as old:
        old.run("put", "k", "v")
        revision = old.members[0].client().put("k", "later")
        old.run("snapshot", "save", "backup.db")
        Path(fleet.folder, "password").write_bytes(b"\xef\xbb\xbfopen sesame\r\n")

        def boot(to):
            for member in fleet.members:
                member.start(found_by=["--join", fleet.join, "--restore-from", f"{old.folder}/backup.db", "--restore-to", str(to),
                                       "--root-password-file", f"{fleet.folder}/password", "--bcrypt-cost=4", "--join-trust-network"])

        def as_root(password, *words):
            return fleet.tool().run("--user", f"root:{password}", *words, status=None)

        boot(revision + 5)
        founder = wait_until(lambda: next((one for one in fleet.members if not one.alive()), None), "the founder fails")
        assert founder.wait() == 1 and "--restore-from" in founder.log()
        for member in fleet.members:
            member.kill()
        founder.start(found_by=["--join", fleet.join])
        assert founder.wait() == 1 and "the restore has not completed" in founder.log()
        boot(revision - 1)
        wait_until(lambda: "tolerates 1 failure" in as_root("open sesame", "status"), "all have joined")
        assert as_root("open sesame", "get", "k") == "k\nv\n" and "user name is empty" in fleet.tool().run("get", "k", status=1)
        assert json.loads(as_root("open sesame", "put", "k", "new", "-w", "json"))["header"]["revision"] > 10**12

        Path(fleet.folder, "password").write_text("another", encoding="ascii")
        for member in fleet.members:
            member.kill()
        boot(revision)
        wait_until(lambda: as_root("another", "get", "k") == "k\nnew\n", "the password is changed, and nothing is restored")


def test_a_dns_name_needs_an_init():
    with Fleet() as fleet:
        records = [dnsmasq.srv("etcd-server", "kv.test", "m.test", member.listen_port) for member in fleet.members]
        with dnsmasq.Dns([dnsmasq.host("m.test"), *records[:1]]) as dns:
            fleet.join = "kv.test"
            for member in fleet.members:
                member.flags += ["--dns-server", dns.address]
            first = fleet.members[0]
            fleet.boot(first, wait=False)
            logs(first, "kvorumctl init")
            fleet.boot(*fleet.members[1:], wait=False)
            assert fleet.tool(first).run("init") == "The cluster is running\n"
            fleet.settles()
            assert fleet.tool(fleet.members[2]).run("init") == "The cluster already exists\n"


def test_a_dead_voter_is_swapped_when_a_standby_is_ready():
    with Fleet(flags=["--replace-after=1s"]) as fleet:
        fleet.boot()
        dead = fleet.followers()[0]
        dead.kill()
        fleet.says(f"tolerates 0 failures (the next voter failure can stop writes); "
                   f"waiting for another machine: {dead.name} has been unreachable")
        assert "must not be stopped" in fleet.tool().run("status", fleet.leader().name, status=1)
        fleet.tool().run("pause")
        spare = fleet.new_member("kvorum")
        fleet.boot(spare, wait=False)
        logs(spare, "autopilot is paused")
        fleet.says("paused")
        fleet.tool().run("resume")
        fleet.says("tolerates 1 failure")
        said = "".join(member.log() for member in fleet.members)
        assert f"demoting {dead.name}: it has been unreachable" in said and "promoting m4" in said
        assert "may be stopped now" in fleet.tool().run("status", "m4")

        wait_until(lambda: len(fleet.roles()) == 3, "the dead one is forgotten")
        fleet.boot(dead)
        assert "replaced this member while it was unavailable" in dead.log()
        fleet.settles(**{dead.name: "standby"})
        dead.client().put("a standby", "serves")

        fleet.tool(spare).run("member", "remove", dead.name)
        assert dead.wait() == 0
        fleet.boot(dead, wait=False)
        assert dead.wait() == 0 and len(fleet.roles()) == 3


def test_all_addresses_change_at_once():
    with Fleet() as fleet:
        fleet.boot()
        fleet.members[0].client().put("k", "v")
        ids = [member.id() for member in fleet.members]
        for member in fleet.members:
            member.terminate()
            move(member)
        fleet.join = ",".join(member.peer_url for member in fleet.members)
        fleet.boot()
        assert [member.id() for member in fleet.members] == ids and fleet.members[2].client().get("k") == "v"
        urls = sorted(member.peer_url for member in fleet.members)
        wait_until(lambda: sorted(one["peerURLs"][0] for one in fleet.members[0].client().members()) == urls, "all are told")


def test_a_clone_is_refused():
    with Fleet() as fleet:
        fleet.boot()
        original = fleet.followers()[0]
        old = original.id()
        original.terminate()
        clone = fleet.new_member("kvorum")
        shutil.copytree(original.directory, clone.directory)
        fleet.boot(original).boot(clone, wait=False)
        assert clone.wait() == 1 and f"member {old:x} is already running at {original.peer_url}" in clone.log()
        original.kill()
        fleet.boot(clone)
        assert clone.id() == old
        # Until the move is recorded, the original starts too, and either process stops when the two meet.
        wait_until(lambda: all([clone.peer_url] in [entry["peerURLs"] for entry in member.client().members()]
                               for member in fleet.members if member.alive()), "the member has moved")
        fleet.boot(original, wait=False)
        assert original.wait() == 1 and f"member {old:x} is already running at {clone.peer_url}" in original.log()


@pytest.mark.part("ci")
def test_only_those_with_the_secret_join():
    with Fleet(1) as fleet:
        secret = Path(fleet.folder, "secret")
        secret.write_bytes(b"\xef\xbb\xbf0123456789abcdef\r\n")
        Path(fleet.folder, "wrong").write_text("fedcba9876543210", encoding="ascii")
        fleet.members[0].flags += ["--join-secret-file", str(secret)]
        fleet.boot()
        for flags in ([], ["--join-secret-file", f"{fleet.folder}/wrong"]):
            stranger = fleet.new_member("kvorum", flags=flags)
            fleet.boot(stranger, wait=False)
            wait_until(lambda stranger=stranger: re.search("the join secrets differ|has a different join secret", stranger.log()),
                       f"{stranger.name} logs that the secrets differ")
            stranger.kill()
        secret.write_text("0123456789abcdef", encoding="ascii")
        fleet.grow("--join-secret-file", str(secret))
        assert fleet.roles() == [("m1", "voter"), ("m4", "standby")]
        fleet.says("waiting for another machine: the cluster has 1 of 3 voters")


@pytest.mark.part("ci")
def test_only_those_with_a_certificate_join():
    with Fleet(0) as fleet:
        def machine(authority):
            cert, key = authority.make(f"peer{fleet.made}", "IP:127.0.0.1")
            member = fleet.new_member("kvorum", flags=["--peer-cert-file", cert, "--peer-key-file", key,
                                                       "--peer-trusted-ca-file", ours.file])
            member.peer_scheme = "https"
            return member

        ours = Authority(fleet.folder)
        first, second, stranger = machine(ours), machine(ours), machine(Authority(fleet.folder, "other"))
        fleet.join = first.peer_url
        fleet.boot(first).boot(stranger, wait=False).boot(second)
        logs(first, "rejected connection")
        stranger.kill()
        assert fleet.roles() == [("m1", "voter"), ("m2", "standby")]


def test_the_same_command_finds_its_own_address():
    with Fleet(0) as fleet:
        port = cluster.free_port()
        words = [cluster.KVORUM, "--join", f"127.0.0.1:{port}", "--listen-client-urls", f"http://127.0.0.1:{cluster.free_port()}"]
        with Process(words, fleet.folder) as process:
            process.wait_for("ready to serve")
            assert f'"name":"127.0.0.1:{port}"' in process.output() and Path(fleet.folder, "default.etcd/member").exists()


def test_a_cluster_of_etcd_is_switched():
    with Fleet(0) as fleet:
        for _ in range(3):
            fleet.new_member("etcd").flags = []
        fleet.start()
        fleet.join = ",".join(member.peer_url for member in fleet.members)
        fleet.members[0].client().put("k", "v")
        for member in fleet.members:
            member.terminate()
            member.kind, member.program, member.flags = "kvorum", cluster.KVORUM, ["--promote-after=500ms"]
            fleet.boot(member)
            if member is fleet.members[0]:
                fleet.move_leader(member)
                wait_until(lambda member=member: "waiting for m2, m3 to run Kvorum with --join" in fleet.tool(member).run(
                    "status", status=None).replace("m3, m2", "m2, m3"), "it waits")
        fleet.says("autopilot is on")
        wipe(fleet.members[0])
        fleet.boot(fleet.members[0]).settles()
        assert fleet.members[0].client().get("k") == "v"


def test_voters_are_spread_and_led_by_priority():
    with Fleet() as fleet:
        for member, zone in zip(fleet.members, "aab", strict=True):
            member.flags.append(f"--zone={zone}")
        fleet.members[1].flags.append("--leader-priority=5")
        fleet.boot().grow("--zone=c", "--leader-priority=0")
        fleet.settles(m1="standby", m4="arbiter")
        wait_until(lambda: fleet.leader().name == "m2", "the preferred member leads")
        fleet.tool(fleet.members[1]).run("move-leader", "m4")
        logs(fleet.members[3], "transferring leadership to")
        wait_until(lambda: fleet.leader().name == "m2", "it leads again")


def test_a_replica_serves_until_it_is_cut_off():
    with Fleet(1) as fleet:
        (voter,) = fleet.boot().members
        replica = fleet.grow("--role=replica")
        fleet.grow("--role=replica")
        fleet.settles(m2="replica", m3="replica")
        tool = fleet.tool(replica)
        lease = tool.run("lease", "grant", "60").split()[1]
        for command in (f"put k v --lease {lease}", f"lease keep-alive --once {lease}", "snapshot save db", "lock l true"):
            tool.run(*command.split())
        tool.run("member", "promote", "m2", status=1)
        assert request(replica.client_port, "GET", "/readyz")[0] == 200
        for i in range(100):
            voter.client().put("k", str(i))
            assert replica.client().get("k") == str(i)

        # Writes do not wait for the replica.
        replica.signal(signal.SIGSTOP)
        voter.client().put("k", "alone")
        replica.signal(signal.SIGCONT)

        watch = cluster.Client(replica.client_port).connect(cluster.PATIENCE)
        watch.request("POST", "/v3/watch", json.dumps({"create_request": {"key": cluster.text64("k")}}))
        events = watch.getresponse()
        assert b"created" in events.readline()
        voter.signal(signal.SIGSTOP)
        assert b"no leader" in events.read()
        assert request(replica.client_port, "GET", "/health")[0] == 503
        voter.signal(signal.SIGCONT)
        fleet.wait_ready([replica])


QUOTA = 8 << 20


@pytest.mark.busy
def test_history_never_fills_the_quota():
    with Fleet(flags=[f"--quota-backend-bytes={QUOTA}", "--unsafe-no-fsync"]) as fleet:
        fleet.boot()
        client, tool = fleet.followers()[0].client(), fleet.tool()
        for i in range(1500):
            revision = client.put(f"k{i % 30}", cluster.noise(50_000))
        wait_until(lambda: all(int(member.status()["dbSize"]) < QUOTA for member in fleet.members), "the files are small")
        tool.run("get", "k0", f"--rev={revision - 5}")

        def is_full():
            try:
                client.put(f"live/{len(live)}", cluster.noise(50_000))
                live.append(1)
            except cluster.Refused as error:
                assert "space exceeded" in error.message
                return True
            return False

        live = []
        wait_until(is_full, "live data fills it")
        assert (len(live) + 30) * 50_100 > QUOTA * 0.99
        fleet.says("live data takes")
        wait_until(lambda: metric(fleet.leader(), "kvorum_live_data_bytes") >= QUOTA, "the metric shows the last measurement")
        fleet.says("writes are refused")
        # An alarm whose member is dead is cleared, too.
        dead = fleet.followers()[0]
        dead.kill()
        client = fleet.leader().client()
        tool.run("del", "--prefix", "live/")
        wait_until(lambda: not tool.run("alarm", "list") and not is_full(), "the alarm is cleared")
        fleet.boot(dead)
        wait_until(lambda: all(int(member.status()["dbSize"]) < QUOTA for member in fleet.members), "the files shrink")


def test_a_retention_decides_how_much_history_there_is():
    why = "--auto-compaction-retention controls how much history"
    with alone("kvorum", "--auto-maintenance", f"--quota-backend-bytes={QUOTA}", "--auto-compaction-retention=1h") as tool:
        client = tool.members[0].client()
        first = client.put("k", "1")
        wait_until(lambda: why in tool.run("status") or
                   not client.put("k", cluster.noise(100_000)), "it warns")
        with contextlib.suppress(cluster.Refused):
            while client.put("k", cluster.noise(100_000)) < 200:
                pass
        wait_until(lambda: "NOSPACE" in tool.run("alarm", "list"), "there is an alarm")
        tool.run("get", "k", f"--rev={first}")
        tool.run("compaction", str(client.revision()))
        wait_until(lambda: not tool.run("alarm", "list"), "the alarm is cleared")
        client.put("k", "v")
