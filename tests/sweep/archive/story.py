"""The initial state of every run: an encrypted archive with two timelines, written by a real member, and the expected contents."""

import secrets
import shutil
import subprocess
import time
from pathlib import Path

from calls import metric
from places import InBucket

import cluster
from cluster import wait_until

QUICK = ["--heartbeat-interval=20", "--election-timeout=200", "--unsafe-no-fsync"]
EACH_SECOND = "--archive-base-interval=100s"  # archive maintenance then runs every second
COPY, PRUNE = "--archive-base-interval=2s", "--archive-keep-bytes=1"


def copy(source, to):
    subprocess.run(["cp", "-a", "--sparse=always", source, to], check=True)


def copies(objects):
    """The base backups of the newest timeline."""
    return sorted(name for name in objects if name.endswith("/info") and "/timeline-" in name)


def pieces(objects):
    return sorted(name for name in objects if "/log/" in name and "/timeline-" in name and not name.endswith(".part"))


class Writer:
    """A member whose n-th revision adds the key n."""

    def __init__(self, directory, place, keys, history):
        self.member = cluster.Member("kvorum", "m", str(directory), [*QUICK, f"--archive={place.url}", f"--archive-key-file={keys}"])
        self.member.advertised_port = 1  # never dialled, and the same in every run
        self.member.environment = place.environment()
        self.place, self.history = place, list(history)

    def launch(self, *flags):
        self.place.victim = None
        self.member.start(extra=flags)
        self.place.victim = self.member.process

    def start(self, *flags):
        self.launch(*flags)
        wait_until(self.member.serves, "it serves")

    def put(self, value):
        self.history.append(value)
        return self.member.client().put(str(len(self.history) + 1), value)

    def is_failing(self):
        return metric(self.member, "kvorum_archive_failing") == 1

    def has_archived(self):
        return metric(self.member, "kvorum_archive_position") >= int(self.member.status()["raftAppliedIndex"]) and not self.is_failing()

    def write(self, value, count):
        """Writes until there are `count` more pieces. Each second has several writes, so pieces end in the middle of a second."""
        wait_until(self.has_archived, "the archive works")
        wanted = sum("/log/" in name for name in self.place.objects()) + count
        wait_until(lambda: self.put(value) and sum("/log/" in name for name in self.place.objects()) >= wanted, "it is archived")


class Story:
    """`stages` has the objects and the history after each part, and `film` the objects after each request from "forked" on."""

    def __init__(self, folder):
        self.folder, self.keys = folder, folder / "keys"
        self.keys.write_text(secrets.token_hex(32))
        self.stages, self.film = {"empty": ({}, [])}, []
        place = InBucket(folder)
        writer = Writer(folder / "m", place, self.keys, [])
        try:
            self.write_stages(writer, place)
        finally:
            writer.member.kill()
            place.close()

    def write_stages(self, writer, place):
        def stop(stage):
            wait_until(writer.has_archived, "the archive has everything")
            writer.member.terminate()
            self.stages[stage] = (place.objects(), list(writer.history))
            copy(writer.member.directory, self.folder / stage)

        def film(_):
            if place.objects() not in self.film[-1:]:
                self.film.append(place.objects())

        for stage in ("both", "abandoned"):
            writer.start()
            writer.write(stage, 1)
            stop(stage)
        abandoned = time.time()
        shutil.rmtree(writer.member.directory)
        copy(self.folder / "both", writer.member.directory)
        writer.history = list(self.stages["both"][1])
        writer.start()
        writer.write("forked", 3)
        stop("forked")
        place.bucket.before = film
        writer.start(COPY)
        wait_until(lambda: writer.put("copied") and len(copies(place.objects())) > 1, "there is a second copy")
        stop("copied")
        writer.start()
        writer.write("more", 2)
        stop("whole")
        wait_until(lambda: time.time() > abandoned + 10, "the first timeline counts as one without a writer")
        writer.start(PRUNE, EACH_SECOND)
        wait_until(lambda: len(copies(place.objects())) == 1 and all("/timeline-" in name for name in place.objects()), "all that is old is removed")
        stop("pruned")
        film(None)

    def directory_of(self, stage):
        return Path(self.folder, stage)
