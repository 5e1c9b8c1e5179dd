"""Installs what is missing, builds, and runs tests. The time of each is kept in build/test/times.tsv.

    scripts/test                  checks every promise at least once
    scripts/test src/FOLDER...    the unit tests of these folders, built without optimisation; no fuzzers
    scripts/test tests/FOLDER...  those of the usual tests that are there; it needs the usual builds
    scripts/test --all            the same as without arguments, and then every part that is listed below
    scripts/test --all PART...    these parts alone
    scripts/test --release-only   all that the release build can run of the usual tests, with that build
"""

from __future__ import annotations

import argparse
import dataclasses
import os
import pathlib
import subprocess
import sys
import time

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
    "etcd": Part("clusters with etcd 3.5, 3.6 and 3.8, and with Kvorum 0.2", ("release",), "etcd"),
    "containers": Part("packages under systemd, the images, kubeadm and the Helm chart; as root", ("release",), "containers"),
    "seeds": Part("new seeds, for the simulator and for real processes under faults", ("release",), "seeds"),
    "sweeps": Part("longer runs of the fuzzers, of fixed seeds and of flipped bits", ("asan", "release"), "sweeps"),
    "files": Part("the whole sweep: every file operation fails in turn", ("release",), "files"),
    "tsan": Part("the usual tests under ThreadSanitizer", ("tsan",), left_out="not_under_tsan.txt", waiting_per_core=2),
    "arm64": Part("the build for arm64, in an emulator", ("release",), "arm64", foreign_preset="arm64"),
}
# Those of ctest's options that do not get in the way of this script's.
CTEST_OPTIONS = {"-R": "only the tests whose names match", "-E": "not the tests whose names match", "-j": "so many at once",
                 "--repeat": "such as until-fail:50"}


class Failure(Exception):
    """Tests cannot be run."""


def quietly(*command: str | pathlib.Path) -> None:
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace", check=False)
    if done.returncode != 0:
        raise Failure("\n".join(done.stdout.splitlines()[-60:]))


class Run:
    """One call of the script."""

    def __init__(self, ctest_arguments: list[str], *, only_lists: bool, shares_tests: bool) -> None:
        self.ctest_arguments = ctest_arguments
        self.only_lists = only_lists
        self.shares_tests = shares_tests  # between the two usual builds: see cmake/Tests.cmake
        self.summary = Summary(lists.read(ROOT / "tests/suite/may_skip.txt"))
        self.built: set[tuple[str, ...]] = set()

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
        if not chosen and not {"-R", "-E"} & set(self.ctest_arguments):
            raise Failure(f"{name} has no tests")
        if self.only_lists:
            print(*(test.name for test in chosen), sep="\n")
            return
        # A test that waits for an election fails when others take the processor from its members.
        for kind, waits, jobs in (("compute", False, CORES), ("wait", True, CORES * part.waiting_per_core)):
            if tests := [test for test in chosen if test.waits == waits]:
                print(f"== {name}: tests that {kind}: {len(tests)}", flush=True)
                begin = time.monotonic()
                if waits:
                    os.sync()  # or their syncs wait behind what was built and tested before
                self.summary.add(name, suite.run(tests, jobs))
                self.summary.steps.append((f"{name}: tests that {kind}", time.monotonic() - begin))

    def part(self, name: str, part: Part, folder: str = "", *targets: str) -> None:
        """One that cannot be built fails, and the others still run."""
        try:
            if part.foreign_preset:
                self.step(f"installing for {part.foreign_preset}", ROOT / "scripts/install", f"--{part.foreign_preset}")
                self.build(part.foreign_preset)
            for preset in part.presets:
                self.build(preset, *targets)
            self.test(name, part, folder)
        except Failure as failure:
            print(failure)
            self.summary.add(name, [Result("(the whole part)", "failed", note="it could not be built or listed")])

    def folder(self, folder: pathlib.Path) -> None:
        if folder.parts[0] == "src":
            self.part(str(folder), Part("", ("quick",)), str(folder), f"{folder}/all")
        else:
            self.part(str(folder), USUAL, str(folder))


def folder_named(name: str) -> pathlib.Path:
    """Relative to the root. One without tests of its own, such as src/http/tls, stands for the folder that has them."""
    for path in (pathlib.Path(name), ROOT / name, ROOT / "src" / name):
        for folder in (path.resolve(), path.resolve().parent) if path.is_dir() else ():
            if ROOT in folder.parents and (folder / "CMakeLists.txt").exists():
                return folder.relative_to(ROOT)
    raise Failure(f"{name} is no folder with tests")


def main() -> int:
    parts = "parts:\n" + "".join(f"  {name:12}{part.purpose}\n" for name, part in PARTS.items())
    parser = argparse.ArgumentParser("scripts/test", description=__doc__, epilog=parts, allow_abbrev=False,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="FOLDER|PART", help=argparse.SUPPRESS)
    for mode in ("--all", "--release-only"):
        parser.add_argument(mode, action="store_true", help=argparse.SUPPRESS)
    for option, purpose in CTEST_OPTIONS.items():
        parser.add_argument(option, dest=option, metavar="VALUE", help=purpose)
    parser.add_argument("-V", action="store_true", help="print what the tests print")
    parser.add_argument("-N", action="store_true", help="name the tests, and run none")
    given = parser.parse_intermixed_args()
    if given.release_only and (given.all or given.names):
        parser.error("--release-only goes with no folder or part")
    if given.all and (unknown := [name for name in given.names if name not in PARTS]):
        parser.error(f"there is no part {unknown[0]}, only {', '.join(PARTS)}")
    folders = [] if given.all else [folder_named(name) for name in given.names]
    options = [word for option in CTEST_OPTIONS if (value := getattr(given, option)) is not None for word in (option, value)]

    for name in [name for name in os.environ if name.startswith("GTEST_") or name == "KVORUM_PLANTED_BUG"]:
        del os.environ[name]  # a filter would make tests pass that have not run
    os.environ.setdefault("ASAN_OPTIONS", "abort_on_error=1")
    os.environ.setdefault("UBSAN_OPTIONS", "print_stacktrace=1")
    run = Run(options + ["-V"] * given.V, only_lists=given.N, shares_tests=not given.release_only)
    run.step("installing", ROOT / "scripts/install")
    if given.release_only:
        run.part("release", Part("", ("release",)))
    elif not given.names:
        run.part("usual", USUAL)
    for name in (given.names or PARTS) if given.all else ():
        run.part(name, PARTS[name])
    for folder in folders:
        run.folder(folder)
    if given.N:
        return 1 if run.summary.counts()["failed"] else 0
    run.summary.write_times(ROOT / "build/test/times.tsv")
    print(run.summary.text())
    return 0 if run.summary.is_good() else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (Failure, ValueError) as error:
        sys.exit(f"scripts/test: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
