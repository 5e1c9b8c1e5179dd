"""Selects, executes and reports the runs of the file sweep and of the archive sweep."""

import collections
import concurrent.futures
import fnmatch
import itertools
import random
import tempfile
import time


def is_named(parts, patterns):
    return any(all(map(fnmatch.fnmatchcase, map(str, parts), pattern.split("/"))) for pattern in patterns)


def run_sweep(options, pairs, plan, execute, prepare=lambda folder: folder):
    """Returns the exit status. `prepare` turns a temporary folder into the first argument of `plan` and `execute`."""
    began, chance, runs, tally = time.monotonic(), random.Random(options.seed), [], collections.Counter()
    with tempfile.TemporaryDirectory(prefix="kvorum-sweep-") as folder, concurrent.futures.ProcessPoolExecutor(options.jobs) as pool:
        context = prepare(folder)
        for planned in pool.map(plan, itertools.repeat(context), *zip(*pairs, strict=True)):
            named = [run for run in planned if is_named(run, options.patterns)]
            tally["planned"] += len(named)
            runs += chance.sample(named, min(options.sample, len(named))) if options.sample else named
        for run, (met, problem) in zip(runs, pool.map(execute, itertools.repeat(context), runs), strict=True):
            tally.update(met=bool(met), failed=bool(problem))
            if problem:
                print(f"FAILED {'/'.join(map(str, run))} ({met}): {problem}", flush=True)
    print(f"{len(runs)} of {tally['planned']} runs in {time.monotonic() - began:.0f} s: {tally['met']} met their fault, {tally['failed']} failed")
    return 0 if tally["met"] and not tally["failed"] else 1
