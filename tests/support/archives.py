"""Clusters that write an archive, and members that are restored from that archive."""

import contextlib
import os
import re
import shutil
import subprocess
import time
from typing import Any

from calls import metric

import cluster
from cluster import wait_until

FOLDER = os.path.dirname(cluster.KVORUM)

# With this interval, archive maintenance runs every second.
QUICK = "--archive-base-interval=100s"


def run(program: str, *arguments: str, status: int = 0, **variables: str) -> str:
    done = subprocess.run([os.path.join(FOLDER, program), *arguments], capture_output=True, text=True, timeout=120,
                          check=False, env=dict(os.environ, **variables))
    assert done.returncode == status, f"{program} {arguments} ends with {done.returncode}: {done.stdout}{done.stderr}"
    return done.stdout + done.stderr


def archived(place: str, revision: int, **variables: str) -> None:
    """Waits until the archive reaches the revision."""
    def reaches() -> bool:
        done = subprocess.run([os.path.join(FOLDER, "kvorumutl"), "list", place], capture_output=True, text=True,
                              check=False, env=dict(os.environ, **variables))
        found = re.search(r"log up to .* revision (\d+)", done.stdout)
        return found is not None and int(found[1]) >= revision

    cluster.wait_until(reaches, f"the archive has revision {revision}")


def hash_at(client: Any, revision: int) -> int:
    return int(client.call("maintenance/hashkv", {"revision": str(revision)}, timeout=60)["hash"])


def restored(source: str, directory: str, *point: str, **variables: str) -> cluster.Member:
    """A running single-member cluster, restored from `source` with its revisions and history."""
    member = cluster.Member("kvorum", "new", directory)
    run("kvorumutl", "restore", source, *point, "--bump-revision=0", "--data-dir", directory, "--name", "new", "--initial-cluster",
        f"new={member.peer_url}", "--initial-advertise-peer-urls", member.peer_url, **variables)
    member.start()
    cluster.wait_until(member.serves, "the restored cluster serves")
    return member


@contextlib.contextmanager
def archiving(count, *flags):
    with cluster.Cluster(["kvorum"] * count) as members:
        place = f"{members.folder}/archive"
        for member in members.members:
            member.flags += [f"--archive={place}", *(flag.format(folder=members.folder) for flag in flags)]
        yield members, place


def fill(member, prefix, count):
    """Returns once the writes are archived."""
    for i in range(count):
        member.client().put(f"{prefix}{i}", prefix)
    applied = int(member.status()["raftAppliedIndex"])
    wait_until(lambda: metric(member, "kvorum_archive_position") >= applied and not failing(member), "it is archived")
    return member.client().revision()


def await_base_backup(member):
    """Returns `member` once the first base backup exists. No earlier point can be restored."""
    fill(member, "", 0)
    return member


def failing(member):
    return metric(member, "kvorum_archive_failing") == 1


def start(member, *flags):
    member.start(extra=flags)
    wait_until(member.serves, "it serves")


def start_empty(member, *flags):
    """Only a start without the archive bootstraps a new cluster beside the old one's archive."""
    member.kill()
    shutil.rmtree(member.directory)
    start(member, "--archive=")
    member.terminate()
    start(member, *flags)


def fall_behind_archive(member: cluster.Member, writes: int = 1) -> int:
    """Makes a single member serve from a copy that lacks archived writes, up to the returned revision."""
    stale = member.directory + ".stale"
    fill(member, "old", 1)
    member.terminate()
    shutil.copytree(member.directory, stale)
    start(member)
    revision = int(fill(member, "lost", writes))
    member.terminate()
    shutil.rmtree(member.directory)
    os.rename(stale, member.directory)
    start(member, "--archive=")
    member.terminate()
    start(member)
    return revision


def passing_second() -> str:
    """A second in which nothing is written."""
    second = int(time.time()) + 1
    wait_until(lambda: time.time() >= second + 1, "it has passed")
    return time.strftime("%F %T UTC", time.gmtime(second))
