"""Three members with TLS, authentication, an archive and 512 MiB each serve the Kubernetes load through kills and replacements.

load.go checks that no write or event is lost. The first member is never restarted, so that a leak accumulates there.
"""

import contextlib
import json
import os
import random
import re
import shutil
import statistics
import subprocess
import sys
import time
from pathlib import Path

import go_client
import pytest
from rerun import ROOT
from resource_limits import Limits, enforced
from secure import SecureCluster
from tool import KVORUMCTL, Process

from cluster import KVORUM, LONG_TIMEOUTS, wait_until

SECONDS = int(os.environ.get("KVORUM_SOAK_SECONDS", "3600"))
MAX_GROWTH = 1.25  # of the mean, from the second third of the run to the last; a leak could hide below the rare peaks
ARCHIVE_MEBIBYTES = 100

pytestmark = [pytest.mark.part("soak"), pytest.mark.alone, pytest.mark.time_limit(SECONDS + 1800)]


def corpus():
    subprocess.run([sys.executable, "-B", ROOT / "tests/support/kubernetes.py"], check=True)
    environment = os.environ | {"PYTHONPATH": str(ROOT / "tests/support")}
    return subprocess.check_output([sys.executable, "-B", ROOT / "bench/kubernetes_corpus.py"], env=environment, text=True).strip()


def disk_mebibytes(folder):
    total = 0
    for parent, _, names in os.walk(folder):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                total += Path(parent, name).stat().st_blocks * 512
    return total >> 20


class SoakCluster(SecureCluster):
    def __init__(self):
        super().__init__(["kvorum"] * 3, flags=["--archive={folder}/archive", f"--archive-keep-bytes={ARCHIVE_MEBIBYTES << 20}"])

    def ctl(self, member, *arguments):
        """Repeats the command until it succeeds. With authentication, the JSON gateway does not accept client certificates."""
        def attempt():
            assert member.alive(), f"{member.name} has exited with status {member.process.returncode}"
            done = subprocess.run([KVORUMCTL, *self.ctl_flags("root"), *LONG_TIMEOUTS, f"--endpoints=https://{member.endpoint}", *arguments],
                                  capture_output=True, text=True, check=False)
            return done.returncode == 0 and done

        return wait_until(attempt, f"{member.name}: {' '.join(arguments)}").stdout

    def enable_authentication(self):
        for user in ("root", "apiserver"):
            self.authority.make(user)
            self.ctl(self.members[0], "user", "add", user, "--no-password")
            self.ctl(self.members[0], "user", "grant-role", user, "root")  # a compaction needs this role
        self.ctl(self.members[0], "auth", "enable")

    def id_of(self, member):
        """Waits until the member serves linearizable reads."""
        return f"{json.loads(self.ctl(member, 'get', 'key', '-w', 'json'))['header']['member_id']:x}"

    def crash(self, victim, *, loses_disk):
        old_id = self.id_of(victim)
        victim.kill()
        if loses_disk:
            shutil.rmtree(victim.directory)
            self.ctl(self.members[0], "member", "remove", old_id)
            self.ctl(self.members[0], "member", "add", victim.name, f"--peer-urls={victim.peer_url}")
        victim.start(self.initial_cluster(), state="existing")
        assert (self.id_of(victim) != old_id) == loses_disk

    def usage(self):
        assert all(member.alive() for member in self.members)
        processes = [Path("/proc", str(member.process.pid)) for member in self.members]
        return {"memory MiB": max(int(re.search(r"RssAnon:\s+(\d+)", (path / "status").read_text())[1]) >> 10 for path in processes),
                "descriptors": max(len(os.listdir(path / "fd")) for path in processes),
                "data MiB": max(disk_mebibytes(member.directory) for member in self.members),
                "archive MiB": disk_mebibytes(self.path("archive"))}


def disrupt(members, load):
    """Returns samples of the resource usage."""
    chance, samples, end = random.Random(1), [], time.monotonic() + SECONDS
    while time.monotonic() < end:
        leader = chance.choice(members.members)
        members.ctl(leader, f"--endpoints={members.endpoints()}", "move-leader", members.id_of(leader))
        members.crash(chance.choice(members.members[1:]), loses_disk=chance.random() < 0.3)
        for _ in range(3):
            load.wait_for("checked", load.output().count("checked") + 1)
            samples.append(members.usage())
        print(load.output().splitlines()[-1], samples[-1], flush=True)
    return samples


def test_nothing_is_lost_and_usage_levels_off():
    command = [go_client.built(str(Path(__file__).with_name("load.go"))), corpus()]
    # The members must exit before their control groups are removed.
    with contextlib.ExitStack() as groups, SoakCluster() as members:
        for member in members.members:
            member.preexec = groups.enter_context(enforced(Limits(), member.name))
        members.start().enable_authentication()
        with Process([*command, members.folder, *members.endpoints().split(",")], members.folder) as load:
            samples = disrupt(members, load)
            assert load.process.poll() is None, load.output()[-2000:]
        revision = re.findall(r"checked revision (\d+)", load.output())[-1]
        hashes = [json.loads(members.ctl(member, "endpoint", "hashkv", f"--rev={revision}", "-w", "json")) for member in members.members]
        assert len({response["HashKV"]["hash"] for (response,) in hashes}) == 1, hashes
        for member in members.members:
            member.terminate()
        subprocess.run([f"{KVORUM}utl", "verify", members.path("archive")], check=True)

    assert max(sample["archive MiB"] for sample in samples) <= 1.25 * ARCHIVE_MEBIBYTES  # with room for a new base backup
    third = len(samples) // 3
    for name in samples[0]:
        before, after = (statistics.mean(sample[name] for sample in part) for part in (samples[third:-third], samples[-third:]))
        print(f"{name}: {before:.0f} in the second third, {after:.0f} in the last")
        assert after <= MAX_GROWTH * before, f"{name} keeps growing"
