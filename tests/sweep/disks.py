"""The disks of a run: their faults, which numbered_faults.cc injects, and images of their files."""

import itertools
import mmap
import os
import random
import shutil
import struct
import types
from pathlib import Path

import faults
import power

BLOCK = 4096
RESERVED = bytes(1 << 20)  # this many zeros mark the end of a file's content

# As in numbered_faults.cc and numbered_faults.h.
OFF, COUNT, ONCE, LASTING, FULL, KILL, UNREADABLE = range(7)
LOOKS, READS, CHANGES, NEEDS_ROOM = range(4)

# What each fault does, and at which operations. A kill before a read is the same as one before the next change.
FAULTS = {"error": (ONCE, LOOKS), "errors": (LASTING, LOOKS), "full": (FULL, NEEDS_ROOM), "kill": (KILL, CHANGES),
          "power": (KILL, CHANGES)}
HARMS = ("missing", "empty", "short", "unreadable", "copied", "head", "middle", "end")


def written(path):
    with open(path, "rb") as file:
        pieces = iter(lambda: file.read(len(RESERVED)), b"")
        return b"".join(itertools.takewhile(lambda piece: piece != RESERVED, pieces)).rstrip(b"\0")


class Disks:
    def __init__(self, folder, programs):
        self.folder, self.root, self.programs = folder, folder / "disks", programs
        self.root.mkdir()
        (folder / "trace").touch()
        with open(folder / "control", "w+b") as file:
            file.truncate(BLOCK)
            self.control = mmap.mmap(file.fileno(), BLOCK)
        self.supplies = {}

    def environment(self, name, may_lose_power):
        """The environment of a process on the machine `name` that is subject to the fault."""
        variables = {"LD_PRELOAD": str(self.programs / faults.SHIM), "KVORUM_SWEEP": str(self.folder),
                     "KVORUM_SWEEP_DISKS": f"{self.root}/"}
        if not may_lose_power:
            return variables
        if name not in self.supplies:
            self.supplies[name] = faults.Faults(types.SimpleNamespace(directory=str(self.folder / name)))
        undo = self.supplies[name].environment(self.programs)
        return variables | undo | {"KVORUM_FAULTS_DATA": str(self.root)}

    def arm(self, fault, least_effect=LOOKS, target=0):
        os.truncate(self.folder / "trace", 0)
        struct.pack_into("<5Q", self.control, 8, least_effect, target, 0, 0, 0)
        self.control[0] = fault

    def heal(self):
        self.control[0] = OFF

    def hits(self):
        return struct.unpack_from("<Q", self.control, 32)[0]

    def trace(self):
        """Effect and description of each operation that was counted, or of the one that was hit."""
        return [(int(line[0]), line[2:]) for line in (self.folder / "trace").read_text().splitlines()]

    def cut_power(self, seed):
        """REQUIRES: the processes are dead"""
        for supply in self.supplies.values():
            power.cut(supply.directory, random.Random(seed), torn=seed % 2 == 1)

    def harm(self, path, how):
        """Returns the offset and length of the zeroed range."""
        used = len(written(path))
        if how == "missing":
            path.unlink()
        elif how == "copied":
            Path(shutil.copy(path, self.folder)).rename(path)
        elif how == "unreadable":
            self.arm(UNREADABLE, target=path.stat().st_ino)
        elif how in ("empty", "short"):
            os.truncate(path, 0 if how == "empty" else used // 2)
        else:
            at = {"head": 0, "middle": used // 2, "end": max(used - 1, 0)}[how] // BLOCK * BLOCK
            with open(path, "r+b") as file:
                file.seek(at)
                # A database has two meta pages.
                return at, file.write(bytes(min(BLOCK * (2 if how == "head" else 1), path.stat().st_size - at)))
        return None

    def image(self):
        """Maps each path to None for a directory, to the first name for a hard link, or else to the content and size."""
        image, names = {}, {}
        for path in sorted(self.root.rglob("*")):
            first = names.setdefault(path.stat().st_ino, path)
            image[path] = None if path.is_dir() else first if first != path else (written(path), path.stat().st_size)
        return image

    def put_back(self, image, path):
        what = image[path]
        if what is None:
            path.mkdir(mode=0o700)
        elif isinstance(what, Path):
            path.hardlink_to(what)
        else:
            path.write_bytes(what[0])
            os.truncate(path, what[1])

    def load(self, image):
        self.arm(OFF)
        self.cut_power(0)  # forgets what an earlier run has left unsynced
        shutil.rmtree(self.root)
        self.root.mkdir()
        for path in image:
            self.put_back(image, path)
