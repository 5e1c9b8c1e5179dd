"""Installs what is missing, builds, and runs tests. The time of each is kept in build/test/times.tsv.

    scripts/test                  the quick tier: unit tests of the core, the simulator, and real clusters under kill -9
    scripts/test --ci             the rest of what CI runs; stops after the first stage that fails
    scripts/test --ci STAGE...    these stages alone
    scripts/test --all            both of these, and then every part that is listed below
    scripts/test --all PART...    these parts alone; `containers`, `machines` and `tsan` stand for all parts that begin so
    scripts/test src/FOLDER...    the unit tests of these folders, built with clang and without optimisation
    scripts/test tests/FOLDER...  the tests of these folders that CI and the parts `slow` and `features` run
    scripts/test --release-only   the tests of CI and of the parts `slow`, `features` and `clients`, with the release build
    scripts/test --affected REV   runs nothing, and prints the parts that cover the files changed since that commit
"""

import argparse
import os
import pathlib
import signal
import subprocess
import sys
import textwrap
import time

import affected
import ctest
import lists
import prerequisites
import tiers
from results import Result, Summary
from tiers import LABELS, PARTS, QUICK, RELEASE_ONLY, STAGES, Part

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/support"))
import daemons

CORES = len(os.sched_getaffinity(0))
# The ctest options that do not conflict with this script's options.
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

    def __init__(self, ctest_arguments: list[str], *, only_lists: bool) -> None:
        self.ctest_arguments = ctest_arguments
        self.selects_tests = bool({"-R", "-E"} & set(ctest_arguments))
        self.only_lists = only_lists
        self.summary = Summary()
        self.built: set[tuple[str, ...]] = set()

    def install(self, parts: list[Part]) -> None:
        """Checks the prerequisites of all parts, and then installs their packages."""
        if lacks := prerequisites.missing([need for part in parts for need in part.needs]):
            raise Failure("nothing was installed or built, because these tests need:\n" + "".join(f"  - {lack}\n" for lack in lacks)
                          + "The quick tier, scripts/test without arguments, needs none of this.")
        begin = time.monotonic()
        for mode in dict.fromkeys(mode for part in parts for mode in part.installs):
            # Ctrl-C must not end this process before the script, which first lets dpkg finish.
            handler = signal.signal(signal.SIGINT, lambda *_: None)
            status = subprocess.run([ROOT / "scripts/install", mode], check=False).returncode
            signal.signal(signal.SIGINT, handler)
            if status in (130, -signal.SIGINT):
                raise KeyboardInterrupt
            if status != 0:
                raise Failure("the packages for these tests are not installed")
        daemons.add_to_path()
        self.summary.steps.append(("installing", time.monotonic() - begin))

    def step(self, name: str, *command: str | pathlib.Path) -> None:
        print(f"== {name}", flush=True)
        begin = time.monotonic()
        if not sys.stdout.isatty():
            quietly(*command)
        elif subprocess.run(command, check=False).returncode != 0:  # a terminal shows the progress in one line
            raise Failure(f"{name} has failed")
        self.summary.steps.append((name, time.monotonic() - begin))

    def build(self, name: str, preset: str, *targets: str) -> None:
        if (preset, *targets) not in self.built:
            self.step(f"{name}: building {preset}", ROOT / "scripts/build", preset, *targets)
            self.built.add((preset, *targets))

    def test(self, name: str, part: Part) -> None:
        suite = ctest.Suite(ROOT / "build/test" / name, ROOT / "build" / part.preset, part.folders, self.ctest_arguments)
        if strays := [test.name for test in suite.tests if test.part not in LABELS]:
            raise Failure(f"no part runs {', '.join(strays)}")
        if part.needs_pytest() and (log := suite.build / "pytest/failure.log").exists():
            raise Failure(f"pytest could not collect the tests:\n{log.read_text(encoding='utf-8', errors='replace')}")
        if part.slow and not self.selects_tests and (unused := lists.unused(tiers.SLOW_TESTS, [test.name for test in suite.tests])):
            raise Failure(f"tests/suite/slow.txt lists tests that do not exist: {', '.join(unused)}")
        left_out = lists.read(ROOT / "tests/suite" / part.left_out) if part.left_out else {}
        chosen = []
        for test in filter(part.has, suite.tests):
            if reason := lists.reason_for(test.name, left_out):
                self.summary.add(name, [Result(test.name, "left out", note=reason)])
            else:
                chosen.append(test)
        if not chosen and not self.selects_tests:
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
                    os.sync()  # otherwise the tests' syncs wait for the writes of earlier builds and tests
                self.summary.add(name, suite.run(tests, jobs))
                self.summary.steps.append((f"{name}: tests that {kind}", time.monotonic() - begin))

    def part(self, name: str, part: Part) -> None:
        """A part that cannot be built counts as a failed test."""
        try:
            if part.foreign_preset:
                self.build(name, part.foreign_preset, *part.targets)
            self.build(name, part.preset, *part.targets)
            self.test(name, part)
        except Failure as failure:
            print(failure)
            self.summary.add(name, [Result("(the whole part)", "failed", note="it could not be built or listed")])


def choose(given: argparse.Namespace) -> dict[str, Part]:
    if given.release_only:
        return {"release": RELEASE_ONLY}
    if given.ci:
        return tiers.named(STAGES, given.names)
    if given.all:
        return tiers.named(PARTS, given.names) if given.names else {"quick": QUICK} | STAGES | PARTS
    return {str(folder): tiers.of_folder(str(folder)) for folder in map(folder_named, given.names)} or {"quick": QUICK}


def not_run(names: list[str]) -> str:
    """Names what was left out; empty if everything ran."""
    lines = [] if "quick" in names else [f"  {'scripts/test':20}{QUICK.purpose}"]
    for command, kind, table in (("scripts/test --ci", "stages", STAGES), ("scripts/test --all", "parts", PARTS)):
        if rest := [name for name in table if name not in names]:
            lines.append(textwrap.fill(f"  {command:20}the {kind} {', '.join(rest)}", 120, subsequent_indent=" " * 22, break_on_hyphens=False))
    return "\n".join(["", "Not run:", *lines]) if lines else ""


def folder_named(name: str) -> pathlib.Path:
    """Relative to the root. A folder without tests, such as src/net/http/tls, stands for the parent folder that defines the tests."""
    for path in (pathlib.Path(name), ROOT / name, ROOT / "src" / name, *(group / name for group in sorted((ROOT / "src").glob("*/")))):
        for folder in (path.resolve(), path.resolve().parent) if path.is_dir() else ():
            if ROOT in folder.parents and (folder / "CMakeLists.txt").exists():
                return folder.relative_to(ROOT)
    raise Failure(f"{name} is no folder with tests; a stage needs --ci, and a part needs --all (see --help)")


def main() -> int:
    parts = "\n".join(f"{title}:\n" + "".join(f"  {name:23}{part.purpose}\n" for name, part in table.items())
                      for title, table in (("stages", STAGES), ("parts", PARTS)))
    parser = argparse.ArgumentParser("scripts/test", description=__doc__, epilog=parts, allow_abbrev=False,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="FOLDER|STAGE|PART", help=argparse.SUPPRESS)
    for mode in ("--ci", "--all", "--release-only"):
        parser.add_argument(mode, action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("--affected", metavar="REV", help=argparse.SUPPRESS)
    for option, purpose in CTEST_OPTIONS.items():
        parser.add_argument(option, dest=option, metavar="VALUE", help=purpose)
    parser.add_argument("-V", action="store_true", help="print what the tests print")
    parser.add_argument("-N", action="store_true", help="name the tests, and run none")
    parser.add_argument("--prepare", action="store_true", help="only check the prerequisites and install the packages")
    parser.add_argument("--raft-scenarios", metavar="FOLDER", type=pathlib.Path, help="also run these Raft scenarios with the unit tests")
    given = parser.parse_intermixed_args()
    if given.affected is not None:
        if given.release_only or given.ci or given.all or given.names:
            parser.error("--affected only prints parts: pass those to --all")
        print(end="".join(f"{part}\n" for part in affected.parts_covering(ROOT, affected.changed_files(ROOT, given.affected))))
        return 0
    if given.raft_scenarios and not any(given.raft_scenarios.rglob("*.txt")):
        parser.error(f"{given.raft_scenarios} has no scenarios")
    os.environ["KVORUM_RAFT_SCENARIOS"] = str(given.raft_scenarios.resolve()) if given.raft_scenarios else ""  # for scripts/build
    if given.release_only + given.ci + given.all > 1 or (given.release_only and given.names):
        parser.error("give only one of --ci, --all and --release-only, and no name with --release-only")
    chosen = choose(given)
    options = [word for option in CTEST_OPTIONS if (value := getattr(given, option)) is not None for word in (option, value)]

    for name in [name for name in os.environ if name.startswith("GTEST_") or name == "KVORUM_PLANTED_BUG"]:
        del os.environ[name]  # a filter would make tests pass that have not run
    os.environ.setdefault("ASAN_OPTIONS", "abort_on_error=1:detect_stack_use_after_return=1")
    os.environ.setdefault("UBSAN_OPTIONS", "print_stacktrace=1")
    run = Run(options + ["-V"] * given.V, only_lists=given.N)
    run.install(list(chosen.values()))
    if given.prepare:
        return 0
    started = []
    for name, part in chosen.items():
        started.append(name)
        run.part(name, part)
        if given.ci and run.summary.counts()["failed"]:
            break
    if given.N:
        return 1 if run.summary.counts()["failed"] else 0
    run.summary.write_times(ROOT / "build/test/times.tsv")
    print(run.summary.text())
    print(not_run(started))
    return 0 if run.summary.is_good() else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (Failure, ValueError) as error:
        sys.exit(f"scripts/test: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
