"""Members whose disks hang, whose files are damaged or lost, and whose quota is used up.

KVORUM_TEST_FLIPS=1000 flips more bits, and KVORUM_TEST_SEED other ones."""

import contextlib
import json
import os
import random
import resource
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "support"))
from calls import call, fields, grpc, metric, refusal, request

import cluster
from cluster import LOST, Refused, text64, wait_until

QUICK = ["--heartbeat-interval=50", "--election-timeout=500"]
SCRUB = ["--scrub-interval=100ms"]
REPAIRS = "kvorum_server_repairs_total"
BIN = Path(cluster.KVORUM).parent


def ctl(member, *arguments):
    return subprocess.run([BIN / "kvorumctl", "--endpoints", member.endpoint, *arguments], text=True, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def page(member, path):
    return request(member.client_port, "GET", path)


def gauge(member, name):
    """None while the member does not answer."""
    assert member.alive(), f"{member.name} ended with {member.process.returncode}"
    try:
        return metric(member, name)
    except LOST:
        return None


def await_repair(member, count=1):
    wait_until(lambda: (gauge(member, REPAIRS) or 0) >= count and member.serves(), f"{member.name} is repaired")
    wait_until(lambda: member.log().count("this member is repaired") >= count, f"{member.name} says so")


def can_hang(members):
    for member in members.members:
        member.environment = {"LD_PRELOAD": cluster.SLOW_DISK, "KVORUM_HANG_FILE": member.directory + ".hang"}
    return members


@contextlib.contextmanager
def hanging(member):
    Path(member.directory + ".hang").touch()
    yield
    Path(member.directory + ".hang").unlink()


def file_of(member, pattern):
    return max(Path(member.directory, "member").glob(pattern))


def flip(path, offset, bit=0):
    with open(path, "r+b", buffering=0) as file:
        file.seek(offset)
        byte = file.read(1)
        file.seek(offset)
        file.write(bytes([byte[0] ^ 1 << bit]) if byte else b"")


def damage(member, pattern, text):
    """Flips a bit in each copy of `text`, as soon as the file has one."""
    content = wait_until(lambda: text in (found := file_of(member, pattern).read_bytes()) and found, "it is written")
    at = -1
    while (at := content.find(text, at + 1)) >= 0:
        flip(file_of(member, pattern), at + len(text) - 1)


def fill(member, count=60):
    keys = {f"fixed/{i:03}": f"value{i:03}" + "v" * (5000 if i % 10 == 0 else 40) for i in range(count)}
    client = member.client()
    for key, value in keys.items():
        client.put(key, value)
    return keys


def a_leader_whose_disk_hangs_hands_over_and_says_why():
    with can_hang(cluster.Cluster(["kvorum"] * 3, flags=QUICK)) as members:
        members.start()
        sick, other = members.leader(), members.followers()[0]
        call(other, "lease/grant", {"ID": 7, "TTL": 2})
        why = "a disk write is stuck"

        def renewed_until(condition, what):
            wait_until(lambda: int(call(other, "lease/keepalive", {"ID": 7})["TTL"]) > 0 and condition(), what)

        with hanging(sick):
            other.client().put("k", "v")
            renewed_until(lambda: members.leader() is not sick, "another member leads")
            renewed_until(lambda: page(sick, "/livez")[0] == 503, "/livez fails")
            for path in ("/health", "/readyz", "/livez"):
                status, text = page(sick, path)
                assert status == 503 and why in text, (path, text)
            assert "\x08\x02" in grpc(sick.client_port, "/grpc.health.v1.Health/Check", fields()), "NOT_SERVING"
            for command in (["endpoint", "health"], ["doctor"]):
                result = ctl(sick, *command)
                assert result.returncode != 0 and why in result.stdout, result.stdout
            assert members.etcdctl("endpoint", "health", members=[sick], check=False).returncode != 0
            console = call(other, "console/members")
            assert why in json.dumps(console) and console.get("failure_tolerance", 0) == 0, console
            assert metric(sick, "kvorum_server_stalled") == 1 and page(other, "/health")[0] == 200
        wait_until(lambda: page(sick, "/health")[0] == 200, "it is well again")
        members.check_same()


def a_member_whose_disk_hangs_can_be_stopped():
    with can_hang(cluster.Cluster(["kvorum"] * 3, flags=QUICK)) as members:
        sick, other = members.start().followers()
        with hanging(sick):
            other.client().put("k", "v")
            wait_until(lambda: metric(sick, "kvorum_server_stalled") == 1, "it knows")
            assert sick.terminate() == -signal.SIGTERM
        sick.start()
        members.wait_ready()
        members.check_same()


def a_follower_whose_disk_hangs_renews_leases_and_answers():
    with can_hang(cluster.Cluster(["kvorum"] * 3, flags=QUICK)) as members:
        members.start()
        sick = members.followers()[0]
        fill(sick)
        call(sick, "lease/grant", {"ID": 7, "TTL": 60})
        term = sick.status()["raftTerm"]
        with hanging(sick):
            members.leader().client().put("k", "v")
            wait_until(lambda: page(sick, "/health")[0] == 503, "/health fails")
            assert call(sick, "lease/keepalive", {"ID": 7})["TTL"] == "60"
            assert sick.client().get("k") == "v" and sick.status()["raftTerm"] == term


def the_watchdog_hears_why_a_member_hangs():
    with can_hang(cluster.Cluster(["kvorum"], flags=QUICK)) as members, \
            socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        member = members.members[0]
        manager.bind(members.folder + "/notify")
        manager.settimeout(cluster.PATIENCE)
        member.environment |= {"NOTIFY_SOCKET": members.folder + "/notify", "WATCHDOG_USEC": "300000"}
        members.start()
        # With a learner, the log has a thread of its own.
        members.add("kvorum", learner=True, start=False)
        with hanging(member):
            with contextlib.suppress(Refused, *LOST):
                member.client().put("k", "v", timeout=0.1)
            wait_until(lambda: manager.recv(99) == b"STATUS=a disk write is stuck", "the manager is told")
        assert [manager.recv(99), manager.recv(99)] == [b"STATUS=", b"WATCHDOG=1"]


def damage_in_any_file_is_found_and_repaired_in_the_same_process():
    with cluster.Cluster(["kvorum"] * 3, flags=[*QUICK, *SCRUB, "--snapshot-count=20"]) as members:
        members.start()
        sick = members.leader()
        keys = fill(sick)
        for count, pattern in enumerate(("backend/data.mdb", "wal/*.wal", "snap/*.snap"), 1):
            text = f"damage{count}"
            for _ in range(25):
                sick.client().put("changing", text)
            damage(sick, pattern, b"members" if pattern.endswith("snap") else text.encode())
            await_repair(sick, count)
            assert sick.client().prefix("fixed/", serializable=True) == keys
            assert pattern.split("/")[0] + "/" in json.dumps(call(sick, "console/members")), "the reason is shown"
        kept = [path.suffix for path in Path(sick.directory, "member").glob("*/damaged/*")]
        assert kept.count(".mdb") == kept.count(".wal") == 1 and ".snap" in kept, kept
        assert Path(f"/proc/{sick.process.pid}/comm").read_text() == "kvorum\n"
        assert "has repaired" in ctl(sick, "doctor").stdout
        members.check_same()


def a_database_that_is_cut_off_under_a_member_is_repaired():
    with cluster.Cluster(["kvorum"] * 3, flags=[*QUICK, *SCRUB]) as members:
        members.start()
        sick = members.followers()[0]
        keys = fill(sick)
        os.truncate(file_of(sick, "backend/data.mdb"), 8192)
        await_repair(sick)
        assert sick.client().prefix("fixed/") == keys


def a_directory_of_an_earlier_release_is_repaired_without_flags_that_name_the_others():
    with cluster.Cluster(["kvorum"] * 3, flags=[*QUICK, *SCRUB]) as members:
        sick = members.start().members[0]
        keys = fill(sick)
        for count, pattern in enumerate(("backend/data.mdb", "wal/*.wal"), 1):
            sick.client().put("changing", f"damage{count}")
            sick.terminate()
            Path(sick.directory, "member/identity").unlink()
            damage(sick, pattern, b"members_removed" if count == 1 else b"damage2")
            sick.start()
            wait_until(lambda count=count: sick.log().count("this member is repaired") == count, "it is repaired")
            await_repair(sick)
            assert sick.client().prefix("fixed/") == keys


def a_repair_does_not_force_a_new_cluster_again():
    with cluster.Cluster(["kvorum"], flags=[*QUICK, *SCRUB, "--strict-reconfig-check=false"]) as members:
        first = members.start().members[0]
        keys = fill(first)
        first.terminate()
        first.start(extra=["--force-new-cluster"])
        for _ in range(2):
            members.wait_ready()
            members.add("kvorum")
        members.wait_ready()
        damage(first, "backend/data.mdb", b"value007")
        await_repair(first)
        assert len(first.client().members()) == 3 and first.client().prefix("fixed/") == keys


def a_single_member_that_is_damaged_stops_and_names_the_restore():
    with cluster.Cluster(["kvorum"], flags=SCRUB) as members:
        member = members.start().members[0]
        fill(member)
        damage(member, "backend/data.mdb", b"value007")
        assert member.wait() == 1
        last = member.log().splitlines()[-1]
        assert "checksum mismatch" in last and "kvorumutl snapshot restore" in last, last
        assert not list(Path(member.directory, "member").glob("*/damaged"))


def a_member_that_has_forgotten_waits_for_the_one_with_the_write():
    for how in ("empty", "old"):
        with cluster.Cluster(["kvorum"] * 3, flags=QUICK) as members, tempfile.TemporaryDirectory() as image:
            members.start()
            leader, (forgetful, behind) = members.leader(), members.followers()
            forgetful.terminate()
            shutil.copytree(forgetful.directory, image, dirs_exist_ok=True)
            fill(leader, 10)
            forgetful.start()
            members.wait_ready()
            behind.terminate()
            behind.start()  # a start asks the others how far they are
            members.wait_ready()
            call(behind, "console/members")
            behind.terminate()
            leader.client().put("k", "acknowledged")
            for member in (leader, forgetful):
                member.kill()
            shutil.rmtree(forgetful.directory)
            if how == "old":
                shutil.copytree(image, forgetful.directory)
            behind.start()

            def answers(member=behind):
                with contextlib.suppress(*LOST):
                    return request(member.listen_port, "GET", "/members", timeout=1)[0] == 200

            wait_until(answers, "the third member runs")
            forgetful.start(members.initial_cluster(), state="existing")
            wait_until(lambda member=forgetful: "waiting for other members before the repair" in member.log(), how)
            wait_until(lambda member=forgetful: "no answer from" in page(member, "/health")[1], "/health says why")
            assert page(forgetful, "/livez")[0] == 200
            leader.start()
            await_repair(forgetful)
            assert [member.client().get("k") for member in members.members] == ["acknowledged"] * 3
            leader.kill()
            wait_until(forgetful.serves, "it votes again")


def an_empty_member_that_is_started_as_new_says_what_to_do():
    with cluster.Cluster(["kvorum"] * 3, flags=QUICK) as members:
        members.start()
        member = members.followers()[0]
        keys = fill(member)
        member.kill()
        shutil.rmtree(member.directory)
        member.start(members.initial_cluster())
        assert member.wait() == 1 and "start it with --initial-cluster-state=existing" in member.log()
        member.start(members.initial_cluster(), state="existing")
        await_repair(member)
        assert member.client().prefix("fixed/") == keys


def an_old_image_of_the_only_voter_names_the_other_leader():
    with cluster.Cluster(["kvorum"], flags=QUICK) as members:
        (first,) = members.start().members
        first.terminate()
        shutil.copytree(first.directory, members.folder + "/image")
        first.start()
        members.wait_ready()
        others = []
        for _ in range(2):
            others.append(members.add("kvorum"))
            members.wait_ready()
        first.client().put("k", "true")
        first.terminate()
        members.wait_ready(others)
        for member in others:
            member.signal(signal.SIGSTOP)
        shutil.rmtree(first.directory)
        shutil.copytree(members.folder + "/image", first.directory)
        first.start()
        members.wait_ready([first])
        fill(first)
        for member in others:
            member.signal(signal.SIGCONT)
        wait_until(lambda: "ignoring another leader" in first.log(), "it is named")
        first.terminate()
        shutil.rmtree(first.directory)
        first.start(members.initial_cluster(), state="existing")
        members.wait_ready()
        assert first.client().get("k") == "true"


def an_old_image_of_the_only_voter_is_not_followed_by_its_learner():
    with cluster.Cluster(["kvorum"], flags=[*QUICK, "--snapshot-count=10", "--snapshot-catchup-entries=5"]) as members:
        (first,) = members.start().members
        second = members.add("kvorum", learner=True)
        promote = ("member", "promote", f"{second.id():x}")
        first.terminate()
        shutil.copytree(first.directory, members.folder + "/image")
        first.start()
        wait_until(lambda: members.etcdctl(*promote, members=[first], check=False).returncode == 0, "it is promoted")
        members.wait_ready()
        second.client().put("k", "true")
        first.terminate()
        second.signal(signal.SIGSTOP)
        shutil.rmtree(first.directory)
        shutil.copytree(members.folder + "/image", first.directory)
        first.start()
        members.wait_ready([first])
        fill(first)
        first.terminate()
        first.start()
        second.signal(signal.SIGCONT)
        wait_until(lambda: "ignoring a leader that has an old copy" in second.log(), "it is named")
        first.terminate()
        shutil.rmtree(first.directory)
        first.start(members.initial_cluster(), state="existing")
        members.wait_ready()
        assert first.client().get("k") == "true"


def a_member_among_etcds_ends_and_says_what_to_do():
    with cluster.Cluster(["etcd", "etcd", "kvorum"]) as members:
        member = members.start().members[2]
        member.kill()
        shutil.rmtree(member.directory)
        member.start(members.initial_cluster(), state="existing")
        assert member.wait() == 1 and "kvorumctl member remove" in member.log().splitlines()[-1]


def a_member_with_a_damaged_log_serves_until_it_can_be_repaired():
    with cluster.Cluster(["kvorum"] * 3, flags=[*QUICK, *SCRUB]) as members:
        sick, _, down = members.members
        # The log is behind a link, named with a slash at its end.
        fast_disk = Path(members.folder, "fast")
        members.start()
        sick.terminate()
        Path(sick.directory, "member/wal").rename(fast_disk)
        Path(sick.directory, "member/wal").symlink_to(fast_disk)
        sick.start(extra=[f"--wal-dir={sick.directory}/member/wal/"])
        members.wait_ready()
        keys = fill(sick)
        down.kill()
        damage(sick, "wal/*.wal", b"value007")
        wait_until(lambda: "the repair has to wait" in sick.log(), "the damage is found")
        wait_until(sick.serves, "it goes on serving")
        assert metric(sick, "kvorum_server_awaits_repair") == 1
        down.start()
        await_repair(sick)
        assert sick.client().prefix("fixed/") == keys and list(fast_disk.glob("*.wal"))


def a_missing_snapshot_file_loses_no_v2_key():
    with cluster.Cluster(["kvorum"] * 3, flags=[*QUICK, "--enable-v2", "--snapshot-count=10"]) as members:
        sick = members.start().members[0]
        wait_until(lambda: request(sick.client_port, "PUT", "/v2/keys/k?value=v")[0] < 300, "a v2 key is written")
        fill(sick)
        sick.terminate()
        for path in Path(sick.directory, "member/snap").glob("*.snap"):
            path.unlink()
        sick.start()
        await_repair(sick)
        assert page(sick, "/v2/keys/k")[0] == 200


def a_single_member_needs_its_snapshot_file_only_for_v2_keys():
    with cluster.Cluster(["kvorum"], flags=["--enable-v2", "--snapshot-count=10"]) as members:
        member = members.start().members[0]
        for has_v2_key in (False, True):
            assert not has_v2_key or request(member.client_port, "PUT", "/v2/keys/k?value=v")[0] == 201
            keys = fill(member)
            wait_until(lambda: list(Path(member.directory).glob("member/snap/*.snap")), "there is a snapshot")
            member.terminate()
            members.start()
            # Without the snapshot, the log would be replayed on other keys than it was written for.
            assert not has_v2_key or request(member.client_port, "DELETE", "/v2/keys/k?prevValue=v")[0] == 200
            member.terminate()
            shutil.rmtree(Path(member.directory, "member/snap"))
            if has_v2_key:
                member.start()
                assert member.wait() == 1 and "--force-new-cluster" in member.log().splitlines()[-1]
            assert members.start(extra=["--force-new-cluster"] * has_v2_key).any_client().prefix("fixed/") == keys


def restore(members, member, source):
    subprocess.run([BIN / "kvorumutl", "snapshot", "restore", source, "--name", member.name, "--data-dir",
                    member.directory, "--initial-cluster", members.initial_cluster(),
                    "--initial-advertise-peer-urls", member.peer_url], check=True, capture_output=True)


def a_single_member_with_a_damaged_log_is_restored_from_its_database():
    with cluster.Cluster(["kvorum"], flags=SCRUB) as members:
        member = members.start().members[0]
        keys = fill(member)
        damage(member, "wal/*.wal", b"value007")
        wait_until(lambda: page(member, "/health")[0] == 503, "it says so")
        member.terminate()
        member.start()
        assert member.wait() == 1 and "member/backend/data.mdb" in member.log().splitlines()[-1]
        old = Path(member.directory).rename(member.directory + ".old")
        restore(members, member, old / "member/backend/data.mdb")
        assert members.start().any_client().prefix("fixed/") == keys


def remove_beneath(member):
    """Removes the files of a member that runs. It is held meanwhile, or it could make a file in a folder that is being emptied."""
    member.signal(signal.SIGSTOP)
    os.waitid(os.P_PID, member.process.pid, os.WSTOPPED)
    shutil.rmtree(member.directory)
    member.signal(signal.SIGCONT)


def a_single_member_whose_files_vanish_says_so_while_it_can_be_saved():
    with cluster.Cluster(["kvorum"]) as members:
        member = members.start().members[0]
        keys = fill(member)
        remove_beneath(member)
        wait_until(lambda: "save a snapshot now" in page(member, "/health")[1], "it says so")
        assert [page(member, path)[0] for path in ("/readyz", "/livez", "/health?serializable=true")] == [503, 200, 200]
        for command in (["endpoint", "health"], ["doctor"]):
            result = ctl(member, *command)
            assert result.returncode != 0 and "save a snapshot now" in result.stdout, result.stdout
        assert "corrupt" in refusal(member, "kv/put", {"key": text64("k")})
        assert ctl(member, "snapshot", "save", members.folder + "/db").returncode == 0
        member.terminate()
        restore(members, member, members.folder + "/db")
        assert members.start().any_client().prefix("fixed/") == keys


def a_single_voter_without_its_files_takes_no_write_through_a_learner():
    with cluster.Cluster(["kvorum"], flags=QUICK) as members:
        voter = members.start().members[0]
        replica = members.add("kvorum", learner=True)
        wait_until(replica.status, "it has joined")
        remove_beneath(voter)
        wait_until(lambda: "save a snapshot now" in page(voter, "/health")[1], "it says so")
        with contextlib.suppress(*LOST):
            assert request(replica.client_port, "PUT", "/v2/keys/k?value=v", timeout=2)[0] >= 500
        assert request(voter.client_port, "GET", "/v2/keys/k")[0] == 404


def a_single_member_outlives_its_snapshot_files():
    with cluster.Cluster(["kvorum"], flags=["--enable-v2", "--snapshot-count=10", "--scrub-interval=0"]) as members:
        member = members.start().members[0]
        assert request(member.client_port, "PUT", "/v2/keys/k?value=v")[0] == 201
        shutil.rmtree(Path(member.directory, "member/snap"))
        keys = fill(member)
        member.terminate()
        assert members.start().any_client().prefix("fixed/") == keys
        assert request(member.client_port, "GET", "/v2/keys/k")[0] == 200

        member.terminate()
        file_of(member, "backend/data.mdb").rename(members.folder + "/db")
        member.start()
        assert member.wait() == 1
        file_of(member, "backend/data.mdb").rename(members.folder + "/empty")
        shutil.rmtree(member.directory)
        try:
            restore(members, member, members.folder + "/empty")
        except subprocess.CalledProcessError as error:
            assert b"is an empty database" in error.stderr
        else:
            raise AssertionError("what the failed start has left passes for a backup")


def a_damaged_note_of_a_repair_costs_no_files():
    with cluster.Cluster(["kvorum"] * 3, flags=QUICK) as members:
        member = members.start().members[0]
        keys = fill(member)
        member.terminate()
        Path(member.directory, "member/repair").write_bytes(b"damaged")
        member.start(extra=["--force-new-cluster"])
        assert member.wait() == 1 and "remove that file" in member.log().splitlines()[-1]
        member.start()
        await_repair(member)
        assert member.client().prefix("fixed/") == keys
        assert b"value010" in file_of(member, "backend/damaged/data.mdb").read_bytes()


def members_that_started_without_their_logs_go_on_when_these_are_back():
    with cluster.Cluster(["kvorum"] * 3, flags=QUICK) as members:
        keys = fill(members.start().members[0])
        for member in members.members:
            member.kill()
        for member in members.members:
            Path(member.directory, "member/wal").rename(member.directory + ".unmounted")
            member.start()
            wait_until(lambda member=member: "waiting for other members" in member.log(), "it waits")
        for member in members.members:
            Path(member.directory + ".unmounted").rename(Path(member.directory, "member/wal"))
        members.wait_ready()
        assert all(member.client().prefix("fixed/") == keys for member in members.members)


def a_start_without_enough_address_space_says_so():
    with cluster.Cluster(["kvorum"]) as members:
        member = members.members[0]
        member.preexec = lambda: resource.setrlimit(resource.RLIMIT_AS, (32 << 30, 32 << 30))
        member.start()
        assert member.wait() == 1 and "64 GiB of address space" in member.log().splitlines()[-1]


@contextlib.contextmanager
def small_disk(member, megabytes):
    os.mkdir(member.directory)
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={megabytes}m,mode=700", "disk", member.directory], check=True)
    try:
        yield
    finally:
        subprocess.run(["umount", "--lazy", member.directory], check=True)


def without_room_for_both_a_member_erases_only_after_a_proof():
    flags = [*QUICK, "--scrub-interval=0"]
    with cluster.Cluster(["kvorum"] * 3, flags=flags) as members, small_disk(members.members[1], 150):
        leader, small, down = members.start().members
        members.move_leader(leader)
        keys = fill(down)
        down.terminate()
        damage(leader, "backend/data.mdb", b"value010")
        damage(small, "backend/data.mdb", b"value020")
        with contextlib.suppress(Refused, *LOST):
            small.client().get("fixed/020")
        wait_until(lambda: "no member has proved" in small.log(), "it waits")
        assert b"value010" in file_of(small, "backend/data.mdb").read_bytes()
        down.start()
        for member in (leader, small):
            await_repair(member)
            assert member.client().prefix("fixed/") == keys
        assert not list(Path(small.directory).rglob("damaged/*"))


def loses_all_files(flags, harm_database):
    with cluster.Cluster(["kvorum"] * 3, flags=flags) as members:
        sick = members.start().members[0]
        keys = fill(sick)
        sick.terminate()
        sick.start()  # without the others in its flags
        members.wait_ready()
        sick.signal(signal.SIGSTOP)
        with open(Path(sick.directory, "member/identity"), "r+b") as file:
            file.write(b"damaged")
        for file in Path(sick.directory, "member/wal").glob("*.wal"):
            flip(file, 20, 0)
        harm_database(sick)
        sick.signal(signal.SIGCONT)
        members.wait_ready(members.members[1:])
        members.members[1].client().put("a commit", "meets the damage")
        await_repair(sick)
        assert sick.client().prefix("fixed/") == keys


def a_member_whose_files_are_all_damaged_still_finds_the_others():
    loses_all_files([*QUICK, *SCRUB], lambda sick: damage(sick, "backend/data.mdb", b"peerURLs"))
    loses_all_files(QUICK, lambda sick: os.truncate(file_of(sick, "backend/data.mdb"), 8192))


def a_member_that_was_left_out_of_a_restore_is_ignored():
    with cluster.Cluster(["kvorum"] * 3, flags=QUICK) as members:
        *restored, old = members.start().members
        old.client().put("k", "saved")
        assert ctl(old, "snapshot", "save", members.folder + "/db").returncode == 0
        fill(old)
        old.terminate()
        old.start()  # a start asks the others how far they are
        members.wait_ready()
        for member in (old, *restored):
            member.terminate()
        for member in restored:
            shutil.rmtree(member.directory)
            restore(members, member, members.folder + "/db")
            member.start()
        members.wait_ready(restored)
        restored[0].client().put("k", "after the restore")
        old.start()
        wait_until(lambda: any("before this cluster was restored" in member.log() for member in restored), "it is named")
        members.wait_ready(restored)
        assert restored[1].client().get("k") == "after the restore"
        assert not any("damaged or lost" in member.log() for member in restored)


class LoadOnDamage(cluster.Load):
    def _is_of_etcd(self, error):
        return error.code == 15  # a read that meets the damage fails with DataLoss


def flip_somewhere(member, chance):
    """In the used part of a file; in the database often in the heads of pages, which have no checksum. Gives its name."""
    files = [path for path in Path(member.directory).rglob("*") if "damaged" not in path.parts]
    path = chance.choice(files + [file for file in files if file.name == "data.mdb"] * 5)
    try:
        with open(path, "rb") as file:
            used = len(file.read(32 << 20).rstrip(b"\0"))
        offset = chance.randrange(used)
        if path.name == "data.mdb" and chance.random() < 0.6:
            offset = offset // 4096 * 4096 + chance.randrange(chance.choice((16, 40, 160)))
        flip(path, offset, chance.randrange(8))
    except (OSError, ValueError):  # a directory, empty, or gone meanwhile
        return None
    return path.name


def start_unaided(member, members, harmed):
    """With flags that name no other member. Only if every file that names them is `harmed` may it ask for that."""
    member.start()
    if not ("identity" in harmed and "data.mdb" in harmed and any(name.endswith((".wal", ".snap")) for name in harmed)):
        return

    def serves_or_has_ended():
        with contextlib.suppress(AssertionError):  # it has just ended
            return not member.alive() or member.serves()

    wait_until(serves_or_has_ended, f"{member.name} serves or has ended")
    if not member.alive():
        assert "it no longer knows its members" in cluster.tail(member.log_path, 3), member.log()
        member.start(members.initial_cluster())


def a_member_that_was_stopped_with_all_files_damaged_asks_for_the_others():
    with cluster.Cluster(["kvorum"] * 3, flags=QUICK) as members:
        sick = members.start().members[0]
        keys = fill(sick)
        sick.terminate()
        for pattern in ("identity", "wal/*.wal"):
            flip(file_of(sick, pattern), 20)
        os.truncate(file_of(sick, "backend/data.mdb"), 8192)
        start_unaided(sick, members, ["identity", "data.mdb", ".wal"])
        await_repair(sick)
        assert "it no longer knows its members" in sick.log() and sick.client().prefix("fixed/") == keys


def flipped_bits_give_no_wrong_answer_and_lose_nothing():
    chance = random.Random(os.environ.get("KVORUM_TEST_SEED", "1"))
    flags = [*QUICK, *SCRUB, "--snapshot-count=200", "--snapshot-catchup-entries=50"]
    with cluster.Cluster(["kvorum"] * 3, flags=flags) as members:
        sick = members.start().members[0]
        keys = fill(sick, 200)
        left = int(os.environ.get("KVORUM_TEST_FLIPS", "30"))
        while left > 0:
            load = LoadOnDamage(members, writers=1, readers=1, prefix=f"load{left}/")
            load.wait_for(30)
            at_rest = chance.random() < 0.4
            if at_rest:
                sick.kill()
            harmed = [name for _ in range(chance.randint(1, 5)) if (name := flip_somewhere(sick, chance))]
            left -= len(harmed)
            if at_rest:
                start_unaided(sick, members, harmed)
            load.wait_for(30)
            load.stop()

            def is_right():
                try:
                    assert sick.client().prefix("fixed/") == keys
                except (Refused, *LOST):
                    return False
                return True

            # A whole round of the scrub that began after the flips, in one run of the member.
            first = {}

            def is_scrubbed(first=first):
                repairs, rounds = gauge(sick, REPAIRS), gauge(sick, "kvorum_server_scrubs_total")
                if None in (repairs, rounds) or not is_right():
                    return False
                return rounds >= first.setdefault(repairs, rounds + (2 if rounds else 1))

            wait_until(is_scrubbed, "the member is sound")
            load.check()
            prefix = {"key": text64(load.prefix), "range_end": text64(load.prefix[:-1] + "0")}
            call(sick, "kv/compaction", {"revision": call(sick, "kv/deleterange", prefix)["header"]["revision"]})
        print(f"repairs: {metric(sick, REPAIRS):.0f}")
        assert metric(sick, REPAIRS) > 0 and not any(metric(member, REPAIRS) for member in members.members[1:])
        members.check_same()


def use_up_quota(member):
    def is_refused():
        try:
            member.client().put("big", cluster.noise(500_000))
        except Refused as error:
            return "space exceeded" in error.message
        return False

    wait_until(is_refused, "the quota is used up")
    wait_until(lambda: alarms(member), "the alarm is raised")


def alarms(member):
    return call(member, "maintenance/alarm").get("alarms", [])


def an_alarm_goes_with_its_member():
    with cluster.Cluster(["kvorum"] * 3, flags=[*QUICK, "--strict-reconfig-check=false"]) as members:
        small = members.members[2]
        small.flags.append("--quota-backend-bytes=2000000")
        members.start()
        use_up_quota(small)
        members.remove(small)
        members.wait_ready()
        wait_until(lambda: not alarms(members.leader()), "the alarm is gone")
        members.leader().client().put("k", "v")


def an_alarm_stays_over_a_restart_but_not_over_a_restore():
    with cluster.Cluster(["kvorum"], flags=["--quota-backend-bytes=2000000"]) as members:
        member = members.start().members[0]
        use_up_quota(member)
        assert ctl(member, "snapshot", "save", members.folder + "/db").returncode == 0
        member.terminate()
        members.start()
        assert alarms(member)
        member.terminate()
        shutil.rmtree(member.directory)
        restore(members, member, members.folder + "/db")
        members.start(extra=["--quota-backend-bytes=9000000"])
        assert not alarms(member)
        member.client().put("k", "v")


def room_that_a_compaction_freed_is_used_and_the_quota_still_holds():
    with cluster.Cluster(["kvorum"], flags=["--quota-backend-bytes=8000000"]) as members:
        member = members.start().members[0]
        for _ in range(3):
            use_up_quota(member)
            assert "space exceeded" in refusal(member, "kv/put", {"key": text64("k")})
            call(member, "kv/compaction", {"revision": member.client().revision(), "physical": True})
            assert ctl(member, "alarm", "disarm").returncode == 0
            member.client().put("big", cluster.noise(500_000))
        assert int(member.status()["dbSize"]) < 10_600_000


def a_member_that_has_moved_says_how_to_tell_the_cluster():
    with cluster.Cluster(["kvorum"]) as members:
        member = members.start().members[0]
        member.terminate()
        assert "member update" not in member.log()
        member.listen_port = member.advertised_port = cluster.free_port()
        members.start()
        wait_until(lambda: "member update" in member.log(), "it warns")
        command = json.loads(next(line for line in member.log().splitlines() if "member update" in line))
        assert ctl(member, *command["if-it-has-moved"].split()[1:]).returncode == 0
        assert member.client().members()[0]["peerURLs"] == [member.peer_url]


if __name__ == "__main__":
    cluster.run_tests([
        a_leader_whose_disk_hangs_hands_over_and_says_why,
        a_member_whose_disk_hangs_can_be_stopped,
        a_follower_whose_disk_hangs_renews_leases_and_answers,
        the_watchdog_hears_why_a_member_hangs,
        damage_in_any_file_is_found_and_repaired_in_the_same_process,
        a_database_that_is_cut_off_under_a_member_is_repaired,
        a_directory_of_an_earlier_release_is_repaired_without_flags_that_name_the_others,
        a_repair_does_not_force_a_new_cluster_again,
        a_single_member_that_is_damaged_stops_and_names_the_restore,
        a_member_that_has_forgotten_waits_for_the_one_with_the_write,
        an_empty_member_that_is_started_as_new_says_what_to_do,
        an_old_image_of_the_only_voter_names_the_other_leader,
        an_old_image_of_the_only_voter_is_not_followed_by_its_learner,
        a_member_among_etcds_ends_and_says_what_to_do,
        a_member_with_a_damaged_log_serves_until_it_can_be_repaired,
        a_missing_snapshot_file_loses_no_v2_key,
        a_single_member_needs_its_snapshot_file_only_for_v2_keys,
        a_single_member_with_a_damaged_log_is_restored_from_its_database,
        a_single_member_whose_files_vanish_says_so_while_it_can_be_saved,
        a_single_voter_without_its_files_takes_no_write_through_a_learner,
        a_single_member_outlives_its_snapshot_files,
        a_damaged_note_of_a_repair_costs_no_files,
        members_that_started_without_their_logs_go_on_when_these_are_back,
        a_start_without_enough_address_space_says_so,
        without_room_for_both_a_member_erases_only_after_a_proof,
        a_member_whose_files_are_all_damaged_still_finds_the_others,
        a_member_that_was_left_out_of_a_restore_is_ignored,
        a_member_that_was_stopped_with_all_files_damaged_asks_for_the_others,
        flipped_bits_give_no_wrong_answer_and_lose_nothing,
        an_alarm_goes_with_its_member,
        an_alarm_stays_over_a_restart_but_not_over_a_restore,
        room_that_a_compaction_freed_is_used_and_the_quota_still_holds,
        a_member_that_has_moved_says_how_to_tell_the_cluster,
    ])
