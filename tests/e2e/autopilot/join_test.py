"""Clusters with --join stay separate, and reject unknown machines. sim/explorer checks the rules in all states."""

import os
import shutil
import signal
import socket
import ssl
import subprocess
from pathlib import Path

import dnsmasq
from certificates import Authority
from fleet import SECRET, Fleet, logs, plain_status, wipe, with_secret
from tool import alone

import cluster
from cluster import wait_until


def restart_in_turn(fleet):
    for member in fleet.members:
        member.terminate()
        fleet.boot(member)
        member.client().put(member.name, "restarted")


def test_the_secret_keeps_plain_peers_out():
    with Fleet() as fleet:
        with_secret(fleet).boot()
        a, b, c = fleet.members
        assert [plain_status(member) for member in fleet.members] == [401] * 3
        a.client().put("private", "only-for-members")
        wipe(c)
        with socket.create_server(("127.0.0.1", c.listen_port)) as stranger:
            for _ in range(10):
                with stranger.accept()[0] as connection:
                    assert connection.recv(1) in (b"\x16", b""), "a member speaks plainly"
                    connection.sendall(b"HTTP/1.1 400 Bad Request\r\n\r\n")
        a.terminate()
        b.kill()
        for starts in (2, 3):
            fleet.boot(a, wait=False)
            wait_until(lambda starts=starts: a.log().count("now serving peer") == starts, "it runs without a majority")
            assert plain_status(a) == 401
            a.kill()
            Path(a.directory, "member/identity").write_bytes(b"damaged")


def test_the_key_follows_from_the_secret_as_documented():
    def derive(info, size):
        words = ["openssl", "kdf", "-keylen", str(size), "-kdfopt", "digest:SHA256", "-kdfopt", f"key:{SECRET}", "-kdfopt", f"info:{info}", "HKDF"]
        return subprocess.run(words, check=True, capture_output=True, text=True).stdout.strip().replace(":", "").lower()

    with Fleet(1) as fleet:
        (member,) = with_secret(fleet).boot().members

        def ask(key):
            words = ["openssl", "s_client", "-quiet", "-connect", f"127.0.0.1:{member.listen_port}", "-psk", key, "-psk_identity", derive("kvorum psk identity", 8)]
            return subprocess.run(words, input="GET /members HTTP/1.0\r\n\r\n", check=False, capture_output=True, text=True, timeout=cluster.PATIENCE).stdout

        assert member.peer_url in ask(derive("kvorum psk", 32))
        assert not ask(derive("another", 32))


def test_a_member_that_has_never_run_opens_no_door():
    with Fleet(1) as fleet:
        (member,) = with_secret(fleet).members
        member.flags.append("--disable-abilities=autopilot")
        fleet.boot().add("kvorum", learner=True, start=False)
        member.terminate()  # a clean stop saves the member's state
        Path(member.directory, "member/identity").unlink()
        assert plain_status(fleet.boot(member).members[0]) == 401 and "unencrypted peer connections are accepted" not in member.log()


def test_a_proxy_that_ends_tls_still_gets_through():
    with Fleet(1) as fleet:
        (member,) = with_secret(fleet).members
        member.flags += ["--initial-advertise-peer-urls=https://127.0.0.1:1", "--disable-abilities=peer-encryption"]
        fleet.boot()
        assert plain_status(member) == 200


def test_a_certificate_is_no_secret():
    with Fleet(2) as fleet:
        member, other = with_secret(fleet).members
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        authority = Authority(fleet.folder)
        context.load_cert_chain(*authority.make("server", "IP:127.0.0.1"))
        member.environment = {"SSL_CERT_FILE": authority.file}
        with socket.create_server(("127.0.0.1", other.listen_port)) as listener:
            fleet.boot(member, wait=False)
            try:
                context.wrap_socket(listener.accept()[0], server_side=True).close()
            except ssl.SSLError:
                return
    raise AssertionError("the handshake has succeeded")


def test_a_secret_is_added_changed_and_taken_away_by_rolling_restarts():
    with Fleet() as fleet:
        fleet.boot()
        for lines in ([SECRET], [SECRET, SECRET[::-1]], [SECRET[::-1], SECRET], [SECRET[::-1]]):
            restart_in_turn(with_secret(fleet, *lines))
            wait_until(lambda: all(plain_status(member) == 401 for member in fleet.members), "all refuse plain peers")
        first = fleet.members[0]
        first.terminate()
        first.flags.append("--disable-abilities=peer-encryption")
        fleet.boot(first)
        wait_until(lambda: all(plain_status(member) == 200 for member in fleet.members), "all take plain peers")
        for member in fleet.members:
            at = member.flags.index("--join-secret-file")
            del member.flags[at:at + 2]
        restart_in_turn(fleet)


def test_certificates_take_the_place_of_the_secret():
    with Fleet() as fleet:
        first = with_secret(fleet).boot().members[0]
        first.terminate()
        first.flags.append("--disable-abilities=peer-encryption")
        fleet.boot(first)
        wait_until(lambda: all(plain_status(member) == 200 for member in fleet.members), "all take plain peers")
        authority = Authority(fleet.folder)
        certificate, key = authority.make("peer", "IP:127.0.0.1")
        for member in fleet.members:
            member.flags += [f"--peer-cert-file={certificate}", f"--peer-key-file={key}", f"--peer-trusted-ca-file={authority.file}",
                             f"--listen-peer-urls={member.peer_url},{member.peer_url.replace('http', 'https')}", "--disable-abilities=peer-encryption"]
        restart_in_turn(fleet)
        fleet.join = fleet.join.replace("http", "https")
        for member in fleet.members:
            member.peer_scheme = "https"
            fleet.tool().run("member", "update", f"{member.id():x}", f"--peer-urls={member.peer_url}")
            del member.flags[-2:]
        restart_in_turn(fleet)
        # Autopilot follows the URL that a member advertises. Autopilot may have undone the updates before the restarts, and then
        # repeats the last one only after that member has begun to serve.
        wait_until(lambda: fleet.tool().run("member", "list").count("https://") == 3, "all peer URLs are https")


def test_a_removed_member_stays_out():
    with Fleet() as fleet:
        a, b, c = fleet.boot().members
        wait_until(lambda: "removed" in fleet.tool(a).run("member", "remove", c.name, status=None), "it is removed")
        assert c.wait() == 0
        a.kill()
        b.kill()
        fleet.boot(c, wait=False)
        logs(c, "whether this removed member may rejoin")
        c.kill()
        c.start()  # without --join
        assert c.wait() == 0 and "permanently removed" in cluster.tail(c.log_path, 2)

        # The identity file does not apply to another member in the same directory.
        other = fleet.new_member("kvorum")
        other.start()
        fleet.wait_ready([other])
        other.terminate()
        shutil.copy(Path(c.directory, "member/identity"), Path(other.directory, "member"))
        other.start()
        fleet.wait_ready([other])


def test_of_two_forced_members_a_person_chooses_one():
    with Fleet() as fleet:
        a, b, _ = fleet.boot().members
        for member in fleet.members:
            member.kill()
        for member in (a, b):
            member.start(found_by=["--join", fleet.join, "--force-new-cluster"])
            fleet.wait_ready([member])
            member.client().put("k", member.name)
            member.kill()
        fleet.boot(a).boot(b)
        for member in (a, b):
            logs(member, "the history IDs differ")
            assert member.client().get("k") == member.name
        wipe(a)
        assert fleet.boot(a).members[0].client().get("k") == b.name


def test_members_that_were_added_by_hand_learn_of_a_forcing():
    with Fleet(1) as fleet:
        (a,) = fleet.start().members
        a.terminate()
        a.start(extra=["--force-new-cluster"])
        fleet.wait_ready()
        b, c = fleet.add("kvorum"), fleet.add("kvorum")
        fleet.join = ",".join(member.peer_url for member in fleet.members)
        for member in (b, c, a):
            member.terminate()
            fleet.boot(member)
        fleet.says("autopilot is on")
        a.kill()
        d = fleet.grow()
        for member in (b, c, d):
            member.kill()
        fleet.boot(a, wait=False)
        wait_until(lambda: a.log().count("now serving peer") == 4, "it runs")
        fleet.boot(d, wait=False)
        wait_until(lambda: d.log().count("now serving peer") == 2 or not d.alive(), "it has decided")
        fleet.boot(b, c).wait_ready()


def test_a_copy_without_its_record_still_looks_for_the_original():
    with Fleet(1) as fleet:
        (original,) = fleet.boot().members
        original.terminate()
        copy = fleet.new_member("kvorum")
        shutil.copytree(original.directory, copy.directory, ignore=shutil.ignore_patterns("identity"))
        fleet.boot(original)
        copy.start(found_by=["--join", copy.peer_url])
        assert copy.wait() == 1 and f"is already running at {original.peer_url}" in copy.log()


def restore(fleet, member):
    wipe(member)
    subprocess.run([Path(cluster.KVORUM).with_name("kvorumutl"), "snapshot", "restore", f"{fleet.folder}/saved.db", "--name", member.name,
                    "--data-dir", member.directory, "--initial-cluster", fleet.initial_cluster(),
                    "--initial-advertise-peer-urls", member.peer_url], check=True, capture_output=True)


def start_without_campaigning(fleet, member):
    member.start(found_by=["--join", fleet.join], extra=["--election-timeout=50000", "--initial-election-tick-advance=false"])


def leave_one_member_of_a_first_restore(fleet):
    a, b, c = fleet.start().members
    fleet.tool(a).run("snapshot", "save", "saved.db")
    for member in fleet.members:
        restore(fleet, member)
    fleet.boot().members[2].client().put("k", "first attempt")
    a.kill()
    b.kill()
    c.terminate()
    Path(c.directory, "member/identity").unlink()  # with this file, c would report the others' data directories as stale
    start_without_campaigning(fleet, c)
    wait_until(lambda: c.log().count("now serving peer") == 2, "it runs, and does not campaign")
    return a, b, c


def test_the_log_of_a_first_restore_is_not_held_against_the_second():
    with Fleet() as fleet:
        a, b, c = leave_one_member_of_a_first_restore(fleet)
        restore(fleet, a)
        fleet.boot(a, wait=False)
        wait_until(lambda: a.log().count("MsgPreVoteResp message with lower term") >= 2, "a has polled c for an election timeout")
        for member in (c, b):
            restore(fleet, member)
        start_without_campaigning(fleet, b)
        fleet.wait_ready([a, b])
        fleet.boot(c)
        assert [member.client().get("k") for member in fleet.members] == [None] * 3


def test_a_commit_that_no_voter_has_is_not_waited_for():
    with Fleet() as fleet:
        a, _, _ = leave_one_member_of_a_first_restore(fleet)
        for member in fleet.members:
            restore(fleet, member)
            fleet.boot(member, wait=False)
            logs(member, "now serving peer")
            # With a leader, a and b would note how far the old log of c reaches, and later refuse its restored log.
            if member is a:
                a.signal(signal.SIGSTOP)
        a.signal(signal.SIGCONT)
        fleet.wait_ready()
        assert [member.client().get("k") for member in fleet.members] == [None] * 3


def test_a_restored_cluster_does_not_wait_for_the_commits_of_the_old_one():
    with Fleet() as fleet:
        a, b, c = fleet.start().members
        fleet.tool(a).run("snapshot", "save", "saved.db")
        c.client().put("k", "later")
        c.terminate()
        restore(fleet, a)
        restore(fleet, b)
        fleet.boot(c, wait=False)
        wait_until(lambda: c.log().count("now serving peer") == 2, "the old member runs")
        fleet.boot(a, b, wait=False)
        logs(a, "now serving peer")
        logs(b, "now serving peer")
        c.kill()
        fleet.wait_ready([a, b])


def test_an_old_image_of_the_only_voter_does_not_lead():
    with Fleet(1) as fleet:
        (voter,) = fleet.boot().members
        voter.terminate()
        shutil.copytree(voter.directory, f"{fleet.folder}/image")
        replica = fleet.boot().grow("--role=replica")
        voter.client().put("k", "new")
        assert replica.client().get("k") == "new"
        wipe(voter)
        shutil.copytree(f"{fleet.folder}/image", voter.directory)
        fleet.boot(voter, wait=False)
        logs(voter, "start a learner with --force-new-cluster")
        assert not voter.serves() and "ready to serve" not in voter.log()


def old_image_comes_back(is_deposed_first):
    with Fleet(1) as fleet:
        (first,) = fleet.boot().members
        first.terminate()
        shutil.copytree(first.directory, f"{fleet.folder}/image")
        others = [fleet.boot().grow(), fleet.grow()]
        fleet.settles()
        first.client().put("k", "true")
        for member in others:
            member.signal(signal.SIGSTOP)
        wipe(first)
        shutil.copytree(f"{fleet.folder}/image", first.directory)
        fleet.boot(first)
        for _ in range(50):
            first.client().put("k", "apart")
        if is_deposed_first:
            first.signal(signal.SIGSTOP)
        for member in others:
            member.signal(signal.SIGCONT)
        if is_deposed_first:
            # By then, the member's own join handshakes have timed out.
            wait_until(lambda: any("prober detected unhealthy status" in member.log() for member in others), "the others miss it")
            first.signal(signal.SIGCONT)
        logs(first, "history conflict")
        fleet.wait_ready(others)
        assert others[0].client().get("k") == "true" and not list(Path(first.directory).rglob("damaged"))
        wipe(first)
        fleet.boot(first)
        assert first.client().get("k") == "true"


def test_an_old_image_that_has_led_alone_is_reported():
    old_image_comes_back(is_deposed_first=False)


def test_an_old_image_that_has_led_alone_is_reported_after_the_others_have_elected():
    old_image_comes_back(is_deposed_first=True)


def test_machines_that_disagree_say_how():
    with Fleet(2) as fleet, alone() as old:
        a, b = fleet.members
        old.run("put", "k", "saved")
        old.run("snapshot", "save", "a.db")
        shutil.copy(f"{old.folder}/a.db", f"{old.folder}/b.db")

        def boot(of_a, of_b):
            for member, flags in ((a, of_a), (b, of_b)):
                member.kill()
                member.start(found_by=["--join", fleet.join, *flags])

        boot(["--initial-cluster-token=a"], [])
        logs(a, f"{b.peer_url} has a different --initial-cluster-token")
        logs(b, f"{a.peer_url} has a different --initial-cluster-token")
        boot(["--leader-priority=2"], [f"--restore-from={old.folder}/b.db"])
        logs(a, "differ in --restore-from")
        logs(b, "differ in --restore-from")
        boot([f"--restore-from={old.folder}/a.db"], [f"--restore-from={old.folder}/late.db"])
        wait_until(lambda: "differ in" in fleet.tool(b).run("status", status=None), "it waits")
        os.rename(f"{old.folder}/b.db", f"{old.folder}/late.db")
        fleet.wait_ready()
        assert b.client().get("k") == "saved"


def test_a_token_keeps_a_machine_out_of_another_cluster():
    with Fleet(1) as fleet:
        (member,) = fleet.members
        member.start(found_by=["--join", fleet.join, "--initial-cluster-token=staging"])
        fleet.wait_ready()
        member.terminate()
        fleet.boot()  # the token is stored
        other = fleet.new_member("kvorum", flags=["--initial-cluster-token=production"])
        fleet.boot(other, wait=False)
        logs(other, "has a different --initial-cluster-token")
        fleet.grow("--initial-cluster-token=staging")
        assert [name for name, _ in fleet.roles()] == ["m1", "m3"]


def test_a_name_of_several_machines_needs_an_init():
    with Fleet(1) as fleet, dnsmasq.Dns([f"host-record=kv.test,127.0.0.{n}" for n in (1, 2)]) as dns:
        (member,) = fleet.members
        member.start(found_by=["--join", f"http://kv.test:{member.listen_port}", "--dns-server", dns.address])
        logs(member, "kvorumctl init")
        dns.set([dnsmasq.host("kv.test")])
        fleet.wait_ready()


def test_both_sides_name_the_address_that_cannot_be_reached():
    with Fleet(1) as fleet:
        (leader,) = fleet.boot().members
        hidden = fleet.new_member("kvorum")
        hidden.advertised_port = cluster.free_port()
        fleet.boot(hidden, wait=False)
        logs(hidden, f"the leader cannot reach {hidden.peer_url}")
        logs(leader, hidden.peer_url)
