"""The kinds of runs, and the check of their results."""

import json
import os
import re
import subprocess
from typing import NamedTuple

from places import PROGRAMS
from story import COPY, EACH_SECOND, PRUNE, Writer, copies, copy, pieces

import cluster
from cluster import wait_until

HARMS = ("missing", "damaged", "unreadable", "key", "stranger")
LASTING = ("errors", "forbidden", "full")


class Answer(NamedTuple):
    status: int
    text: str
    history: list | None = None  # the values by revision, where a state was asked for


def under_another_key(content):
    head = content[:19] + b"unknown!" + content[27:59]
    crc = 0xFFFFFFFF
    for byte in head:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    return head + b"%08x" % (crc ^ 0xFFFFFFFF) + content[67:]


def names_in(objects):
    """The names of the objects and of their folders."""
    return sorted({name[:end.end()] for name in objects for end in re.finditer("/|$", name)})


class Scene:
    """One run, in a separate folder."""

    def __init__(self, story, folder, place):
        self.story, self.folder, self.place = story, folder, place
        self.temporary = folder / "tmp"
        self.temporary.mkdir()
        self.restores = 0

    def tool(self, command, source, *flags):
        self.place.victim = None
        with subprocess.Popen([*self.place.launcher, PROGRAMS / "kvorumutl", command, source, *flags], stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                              text=True, env=os.environ | self.place.environment() | {"TMPDIR": str(self.temporary)}) as process:
            self.place.victim = process
            out, error = process.communicate(timeout=120)
        assert process.returncode in (0, 1, -9), f"{command} ends with {process.returncode}: {error}"
        wait_until(lambda: not any(self.temporary.iterdir()), f"{command} leaves nothing decrypted behind", 10)
        if command != "export" or process.returncode != 0:
            return Answer(process.returncode, out + error)
        pairs = {int(pair["key"]): pair["value"] for pair in map(json.loads, out.splitlines())}
        return Answer(0, error, [pairs.get(revision) for revision in range(2, len(pairs) + 2)])

    def run_tool(self, command, *flags):
        """The result of a restore is the content of the restored directory."""
        flags = (f"--archive-key-file={self.story.keys}", *flags)
        if command != "restore":
            return self.tool(command, self.place.url, *flags)
        self.restores += 1
        made = self.folder / f"restored{self.restores}"
        answer = self.tool(command, self.place.url, *flags, "--bump-revision=0", f"--data-dir={made}")
        if answer.status == 0:
            return self.tool("export", made)
        if made.exists() and any(made.iterdir()):
            assert answer.status < 0, f"a restore that has failed leaves {list(made.iterdir())}"
            member = cluster.Member("kvorum", "half", str(made))
            member.start()
            try:
                assert member.wait(20) == 1 and self.tool("export", made).status == 1, "half a restore can be used"
            finally:
                member.kill()
        return answer


def expect(answer, history, what):
    assert answer.status != 0 or answer.history == history, (
        f"{what} gives {len(answer.history)} writes that end with {answer.history[-1:]}, not {len(history)} with {history[-1:]}")


def read(scene, command, fault=None, number=0):
    """One request of a reader fails."""
    objects, history = scene.story.stages["whole"]
    scene.place.load(objects)
    sound = scene.run_tool(command) if command in ("list", "verify") else None
    scene.place.arm(fault, number)
    answer = scene.run_tool(command)
    if sound:
        assert sound.status == 0 and (answer.status != 0 or answer == sound), f"{command} says {answer.text}"
    else:
        expect(answer, history, command)
    # The S3 client retries transient failures.
    outlasts = fault is None or (scene.place.url.startswith("s3:") and fault not in ("kill", *LASTING))
    assert answer.status == 0 or not outlasts, f"{command} gives up: {answer.text}"


def overtake(scene, command, first, last, number=0):
    """Before one request of a reader, the archive advances from one state in `Story.film` to a later state."""
    film, history = scene.story.film, scene.story.stages["pruned"][1]
    scene.place.load(film[first])
    before = scene.run_tool("export")
    expect(before, history[:len(before.history or ())], "an archive whose writer was killed")
    assert before.status == 0, f"an archive whose writer was killed is of no use: {before.text}"
    scene.place.arm(number and (lambda: scene.place.load(film[last])), number)
    answer = scene.run_tool(command)
    assert answer.status == 0, f"{command} fails beside the writer: {answer.text}"
    if command == "export":
        expect(answer, history[:max(len(answer.history), len(before.history))], command)


def goals_of(story):
    """Flags, and the history that they select. For a time, the intact archive gives the expected history."""
    objects, history = story.stages["whole"]
    abandoned, forked = story.stages["abandoned"][1], len(story.stages["forked"][1])
    return [((), history), (("--timeline=1",), abandoned), (("--timeline=2", f"--to-revision={forked}"), history[:forked - 1]),
            (("--to-revision=2",), history[:1]), *(((f"--to-time=@{int(name[-16:], 16) // 1000}",), None) for name in pieces(objects)[-3:-1])]


def harm(scene, how, name):
    """Corrupts an object or a folder at rest."""
    objects, place = scene.story.stages["whole"][0], scene.place
    place.load(objects)
    goals = [(flags, history or scene.run_tool("export", *flags).history) for flags, history in goals_of(scene.story)]
    assert all(history for _, history in goals), "the sound archive cannot be restored"
    hit = {one: content for one, content in objects.items() if one.startswith(name)}
    stem = name.rstrip("/")
    changes = {"damaged": {one: content[:-1] + bytes([content[-1] ^ 1]) for one, content in hit.items()},
               "key": {one: under_another_key(content) for one, content in hit.items()},
               "stranger": dict.fromkeys((f"{stem}.bak", f"{stem} (1)/info", f"{os.path.dirname(stem)}/.DS_Store".lstrip("/")), b"x")}
    place.load({one: content for one, content in objects.items() if how != "missing" or one not in hit} | changes.get(how, {}))
    if how == "unreadable":
        place.make_unreadable(name)
    if how == "missing" and re.search(r"timeline-[^/]+/$", name):
        goals = goals[1:]  # the missing timeline leaves no trace (docs/internals/formats.md, "What cannot be detected")
    verdict = scene.run_tool("verify")
    assert how != "stranger" or verdict.status == 0, f"verify minds a stranger's file: {verdict.text}"
    for flags, history in goals:
        answer = scene.run_tool("export", *flags)
        expect(answer, history, f"export {flags}")
        if answer.status == 0 or verdict.status != 0:
            continue
        # If the oldest objects are missing, they may have been pruned.
        assert how == "missing" and flags, f"verify finds nothing, but export {flags} fails: {answer.text}"
        for timeline, first in re.findall(r"in    timeline (\S+?)[;\s].*?from .*? revision (\d+)", verdict.text, re.DOTALL):
            told = scene.run_tool("export", f"--timeline={timeline}", f"--to-revision={first}")
            assert told.status == 0, f"verify says that revision {first} can be restored: {told.text}"


class Duty(NamedTuple):
    stage: str
    flag: str
    is_done: object  # a predicate on the earlier and the current names
    loses: str = ""  # objects of the newest timeline that are missing at the beginning, or stay unreadable


def has_new_copy(before, now):
    return {name for name in now if name.endswith("/info")} - set(before)


def is_joined(piece, now):
    return any(name > piece and name.startswith(piece[:-50]) for name in pieces(now))


DUTIES = {"begin": Duty("empty", EACH_SECOND, has_new_copy),
          "fork": Duty("both", EACH_SECOND, has_new_copy),
          "copy": Duty("forked", COPY, lambda before, now: has_new_copy(before, now) and is_joined(pieces(before)[0], now)),
          "prune": Duty("whole", PRUNE, lambda before, now: copies(before)[0] not in now and pieces(before)[0] not in now),
          "mend": Duty("forked", EACH_SECOND, has_new_copy, "/part-"),
          "replace": Duty("forked", EACH_SECOND, has_new_copy, "/info")}


def write(scene, name, fault=None, number=0):
    """One request of a member fails. The member must still finish the task, and the reported revisions must be restorable."""
    duty, story, place = DUTIES[name], scene.story, scene.place
    objects = story.stages["abandoned" if name == "fork" else duty.stage][0]
    lost = [one for one in objects if duty.loses and duty.loses in one and "/timeline-" in one]
    place.load({one: content for one, content in objects.items() if name != "mend" or one not in lost})
    if name == "replace":
        place.make_unreadable(lost[0])
    if duty.stage != "empty":
        copy(story.directory_of(duty.stage), scene.folder / "m")
    writer = Writer(scene.folder / "m", place, story.keys, story.stages[duty.stage][1])
    member = writer.member

    def unless_dead(condition):
        try:
            return not member.alive() or condition()
        except (*cluster.LOST, TypeError):  # no status
            return False

    def is_done():
        return duty.is_done(objects, place.objects()) and writer.has_archived()

    try:
        place.arm(fault, number)
        writer.launch(EACH_SECOND, duty.flag)
        wait_until(lambda: unless_dead(lambda: place.hit() or is_done()), "it meets the fault")
        if fault == "kill" and place.hit():
            member.wait()
        elif fault in LASTING and place.hit():
            wait_until(member.serves, "it serves without its archive")
            wait_until(lambda: writer.put("meanwhile") and writer.is_failing(), "it says that the archive fails")
        counts = {one: place.count(one) for one in place.FAULTS}
        place.heal()
        if not member.alive():
            assert fault == "kill", f"it ends with {member.process.poll()}"
            writer.launch(EACH_SECOND, duty.flag)
        wait_until(member.serves, "it serves")
        writer.put("after")
        wait_until(is_done, "it does its duty")
        told = member.client().call("console/session", {})
        writer.put("last")
        assert member.terminate() in (0, -15)
    finally:
        member.kill()
    first = int(told["archive_from_revision"])
    # A later base backup may have replaced the first one meanwhile.
    for flags, history in ((), writer.history), *([((f"--to-revision={first}",), writer.history[:first - 1])] * (name != "prune")):
        answer = scene.run_tool("export", *flags)
        assert answer.status == 0, f"export {flags} fails: {answer.text}"
        expect(answer, history, f"export {flags}")
    verdict = scene.run_tool("verify")
    assert duty.loses or verdict.status == 0, f"verify says {verdict.text}"
    return counts
