"""Installs what is missing, builds, and runs tests.

    scripts/test                  checks every promise at least once
    scripts/test FOLDER           the tests of one folder; for one below src/, built without optimisation
    scripts/test --all            the same as without arguments, and then every part that is listed below
    scripts/test --all PART...    these parts alone
    scripts/test --release-only   the tests of the first line that need no other build, all with the release build

Further arguments are ctest's, such as -R '^Config'. The time of each test is kept in build/test/times.tsv.
"""

from __future__ import annotations

import dataclasses
import os
import pathlib
import subprocess
import sys
import time
from collections.abc import Sequence

import ctest
import lists
from results import Result, Summary

ROOT = pathlib.Path(__file__).resolve().parents[2]
CORES = len(os.sched_getaffinity(0))


@dataclasses.dataclass(frozen=True)
class Part:
    """Tests that are built and run together."""

    purpose: str
    presets: tuple[str, ...]  # whose tests these are
    label: str = ""  # their PART in cmake/Tests.cmake
    foreign_preset: str = ""  # a build that they look at
    left_out: str = ""  # a file beside this one with tests that cannot run here
    waiting_per_core: int = 3  # how many tests that wait may run at once


USUAL = Part("", ("asan", "release"))
PARTS = {
    "etcd": Part("clusters with etcd 3.5, 3.6 and 3.8", ("release",), "etcd"),
    "containers": Part("packages under systemd, the images, kubeadm and the Helm chart; as root", ("release",), "containers"),
    "seeds": Part("new seeds, for the simulator and for real processes under faults", ("release",), "seeds"),
    "sweeps": Part("longer runs of the fuzzers and of flipped bits", ("asan", "release"), "sweeps"),
    "tsan": Part("the usual tests under ThreadSanitizer", ("tsan",), left_out="not_under_tsan.txt", waiting_per_core=2),
    "arm64": Part("the build for arm64, in an emulator", ("release",), "arm64", foreign_preset="arm64"),
}
USAGE = f"{__doc__}\nparts:\n" + "".join(f"    {name:12}{part.purpose}\n" for name, part in PARTS.items())


class Failure(Exception):
    """Tests cannot be run."""


def quietly(*command: str | pathlib.Path) -> None:
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace", check=False)
    if done.returncode != 0:
        raise Failure("\n".join(done.stdout.splitlines()[-60:]))


class Run:
    """One call of the script."""

    def __init__(self, ctest_arguments: list[str]) -> None:
        self.ctest_arguments = ctest_arguments
        self.summary = Summary(lists.read(ROOT / "tests/suite/may_skip.txt"))
        self.built: set[tuple[str, ...]] = set()
        self.shares_tests = True  # between the two usual builds: see cmake/Tests.cmake

    def step(self, name: str, *command: str | pathlib.Path) -> None:
        print(f"== {name}", flush=True)
        begin = time.monotonic()
        quietly(*command)
        self.summary.steps.append((name, time.monotonic() - begin))

    def build(self, preset: str, *targets: str) -> None:
        # In the environment, because some tests call scripts that build.
        os.environ["KVORUM_UNIT_TESTS"] = "OFF" if preset == "release" and self.shares_tests else "ON"
        if (preset, *targets) not in self.built:
            self.step(f"building {preset}", ROOT / "scripts/build", preset, *targets)
            self.built.add((preset, *targets))

    def test(self, name: str, part: Part, folder: str = "") -> None:
        builds = [ROOT / "build" / preset for preset in part.presets]
        suite = ctest.Suite(ROOT / "build/test" / name, builds, folder, self.ctest_arguments)
        labels = {part.label for part in PARTS.values()} | {""}
        if strays := [test.name for test in suite.tests if test.part not in labels]:
            raise Failure(f"no part runs {', '.join(strays)}")
        left_out = lists.read(ROOT / "tests/suite" / part.left_out) if part.left_out else {}
        chosen = []
        for test in suite.tests:
            if test.part != part.label:
                continue
            if reason := lists.reason_for(test.name, left_out):
                self.summary.add(name, [Result(test.name, "left out", note=reason)])
            else:
                chosen.append(test)
        if not chosen and not self.ctest_arguments:
            raise Failure(f"{name} has no tests")
        # A test that waits for an election fails when others take the processor from its members.
        for kind, waits, jobs in (("compute", False, CORES), ("wait", True, CORES * part.waiting_per_core)):
            if tests := [test for test in chosen if test.waits == waits]:
                print(f"== {name}: {len(tests)} tests that {kind}", flush=True)
                begin = time.monotonic()
                self.summary.add(name, suite.run(tests, jobs))
                self.summary.steps.append((f"{name}: tests that {kind}", time.monotonic() - begin))

    def part(self, name: str, part: Part, folder: str = "") -> None:
        """One that cannot be built fails, and the others still run."""
        try:
            if part.foreign_preset:
                self.step(f"installing for {part.foreign_preset}", ROOT / "scripts/install", f"--{part.foreign_preset}")
                self.build(part.foreign_preset)
            for preset in part.presets:
                self.build(preset)
            self.test(name, part, folder)
        except Failure as failure:
            print(failure)
            self.summary.add(name, [Result("(the whole part)", "failed", note="it could not be built or listed")])

    def folder(self, name: str) -> None:
        found = [path for path in (pathlib.Path(name).resolve(), ROOT / name, ROOT / "src" / name)
                 if ROOT in path.parents and (path / "CMakeLists.txt").exists()]
        if not found:
            raise Failure(f"{name} is no folder with a CMakeLists.txt")
        folder = found[0].resolve().relative_to(ROOT)
        if folder.parts[0] != "src":
            self.part(str(folder), USUAL, str(folder))
            return
        self.build("quick", f"{folder}/all")
        self.test(str(folder), Part("", ("quick",)), str(folder))


def main(arguments: Sequence[str]) -> int:
    if {"-h", "--help"} & set(arguments):
        print(USAGE, end="")
        return 0
    mode = arguments[0] if arguments and arguments[0] in ("--all", "--release-only") else ""
    rest = list(arguments[1:] if mode else arguments)
    names = []
    while rest and not rest[0].startswith("-"):
        names.append(rest.pop(0))
    if mode == "--all" and (unknown := [name for name in names if name not in PARTS]):
        raise Failure(f"there is no part {unknown[0]}, only {', '.join(PARTS)}")
    if {"--all", "--release-only"} & set(rest) or (names and mode == "--release-only"):
        raise Failure("give a folder, --all or --release-only, and that first (see --help)")

    for name in [name for name in os.environ if name.startswith("GTEST_") or name == "KVORUM_PLANTED_BUG"]:
        del os.environ[name]  # a filter would make tests pass that have not run
    os.environ.setdefault("ASAN_OPTIONS", "abort_on_error=1")
    os.environ.setdefault("UBSAN_OPTIONS", "print_stacktrace=1")
    run = Run(rest)
    run.step("installing", ROOT / "scripts/install")
    if mode == "--release-only":
        run.shares_tests = False
        run.part("release", Part("", ("release",)))
    elif not names:
        run.part("usual", USUAL)
    if mode == "--all":
        for name in names or PARTS:
            run.part(name, PARTS[name])
    else:
        for name in names:
            run.folder(name)
    run.summary.write_times(ROOT / "build/test/times.tsv")
    print(run.summary.text())
    return 0 if run.summary.is_good() else 1


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except (Failure, ValueError) as error:
        sys.exit(f"scripts/test: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
