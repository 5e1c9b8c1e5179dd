"""Fails each request to an archive in turn, and corrupts each object at rest. See README.md.

A run is named SUBJECT/PLACE/FAULT/NUMBER, such as restore/bucket/403/7.
"""

import argparse
import collections
import contextlib
import os
import sys
import tempfile
from pathlib import Path

sys.path[1:1] = [str(Path(__file__).resolve().parents[2] / folder) for folder in ("sweep", "support", "robustness")]
import runs
from places import PLACES
from runner import is_named, run_sweep
from story import Story

READERS = ("restore", "export", "verify", "list")
OVERTAKEN = {"export-overtaken": "export", "verify-overtaken": "verify"}
SUBJECTS = [(subject, place) for subject in (*READERS, *runs.DUTIES, "rest") for place in PLACES if (subject, place) != ("replace", "directory")]
SUBJECTS += [(subject, "bucket") for subject in OVERTAKEN]
Run = collections.namedtuple("Run", "subject place fault number")


@contextlib.contextmanager
def scene_of(story, place):
    with tempfile.TemporaryDirectory(dir=story.folder) as folder, contextlib.closing(PLACES[place](Path(folder))) as made:
        yield runs.Scene(story, Path(folder), made)


def plan(story, subject, place):
    """Counts the requests of a run without a fault."""
    with scene_of(story, place) as scene:
        if subject == "rest":
            counts = dict.fromkeys(runs.HARMS, len(runs.names_in(story.stages["whole"][0])))
        elif subject in OVERTAKEN:
            counts, last = {}, len(story.film) - 1
            for first in range(last):
                runs.overtake(scene, OVERTAKEN[subject], first, first)
                counts |= {f"{first}-{min(first + step, last)}": scene.place.count(None) for step in (1, 4, last)}
        elif subject in READERS:
            runs.read(scene, subject)
            counts = {fault: scene.place.count(fault) for fault in scene.place.FAULTS}
        else:
            counts = runs.write(scene, subject)
    assert any(count > 1 for count in counts.values()), f"{subject} makes no request"
    return [Run(subject, place, fault, number) for fault, count in counts.items() for number in range(1, count + 1)]


def execute(story, run):
    """Returns the target that the fault has hit, and the failure. Either may be empty."""
    met = problem = ""
    with scene_of(story, run.place) as scene:
        try:
            if run.subject == "rest":
                met = runs.names_in(story.stages["whole"][0])[run.number - 1]
                runs.harm(scene, run.fault, met)
            elif run.subject in OVERTAKEN:
                runs.overtake(scene, OVERTAKEN[run.subject], *map(int, run.fault.split("-")), run.number)
            else:
                (runs.read if run.subject in READERS else runs.write)(scene, run.subject, run.fault, run.number)
        except AssertionError as error:
            log = scene.folder / "m.log"
            grave = [line for line in log.read_text().splitlines() if '"level":"info"' not in line] if log.exists() else []
            problem = "\n    ".join([str(error).strip(), *grave[-3:]])
        return met or scene.place.hit(), problem


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("patterns", nargs="*", default=["*"], help="beginnings of names, such as 'rest/*/missing'")
    parser.add_argument("--sample", type=int, help="so many runs of each subject and place")
    parser.add_argument("--seed", type=int, help="of the sample; by default, each run draws a new sample")
    parser.add_argument("--jobs", type=int, default=8 * len(os.sched_getaffinity(0)))
    given = parser.parse_args()
    pairs = [pair for pair in SUBJECTS if is_named(pair, given.patterns)]
    if not pairs:
        parser.error(f"nothing has such a name; there are {', '.join(dict(SUBJECTS))}")
    return run_sweep(given, pairs, plan, execute, lambda folder: Story(Path(folder)))


if __name__ == "__main__":
    sys.exit(main())
