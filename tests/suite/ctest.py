"""Lists a build's tests with ctest, runs a selection, and reads the results."""

import collections
import dataclasses
import json
import pathlib
import subprocess
from xml.etree import ElementTree

from results import Outcome, Result

REPORT_LINES = 80


@dataclasses.dataclass(frozen=True)
class Test:
    name: str
    waits: bool
    part: str  # may be empty
    is_google_test: bool = False
    is_quick: bool = False


class Suite:
    def __init__(self, directory: pathlib.Path, build: pathlib.Path, folders: tuple[str, ...], arguments: list[str]) -> None:
        """The tests of `folders` in this build that ctest's `arguments` choose. `directory` gets ctest's files.

        Errors: ValueError if ctest cannot list the tests, or two tests have the same name."""
        self.directory, self.build, self.arguments = directory, build, arguments
        directory.mkdir(parents=True, exist_ok=True)
        (directory / "CTestTestfile.cmake").write_text("".join(f'subdirs("{build / folder}")\n' for folder in folders), encoding="utf-8")
        self.tests = self.listed()

    def listed(self) -> list[Test]:
        """The tests in the order that -I uses, without the fixtures that ctest adds."""
        done = subprocess.run(["ctest", "--test-dir", self.directory, "--show-only=json-v1", "-FA", ".", *self.arguments],
                              capture_output=True, text=True, check=False)
        # For an invalid pattern, ctest prints an error before the list, and exits with 0.
        if done.returncode != 0 or not done.stdout.startswith("{"):
            raise ValueError(f"ctest cannot list the tests: {done.stderr or done.stdout.partition('{')[0]}")
        tests = []
        for test in json.loads(done.stdout)["tests"]:
            labels: list[str] = next((one["value"] for one in test.get("properties", []) if one["name"] == "LABELS"), [])
            part = next((label.removeprefix("part=") for label in labels if label.startswith("part=")), "")
            is_google_test = any("--gtest_" in word for word in test.get("command", []))
            tests.append(Test(test["name"], "waits" in labels, part, is_google_test, "quick" in labels))
        if twice := [name for name, count in collections.Counter(test.name for test in tests).items() if count > 1]:
            raise ValueError(f"two tests are called {twice[0]}")
        return tests

    def run(self, tests: list[Test], jobs: int) -> list[Result]:
        """Returns a result for each test, even if ctest fails."""
        chosen, junit = self.directory / "chosen.txt", self.directory / "results.xml"
        chosen.write_text("0,0,1," + ",".join(str(self.tests.index(test) + 1) for test in tests) + "\n", encoding="ascii")
        for old in [junit, *self.files("reports/*"), *self.files("shards/*")]:
            old.unlink(missing_ok=True)
        subprocess.run(["ctest", "--test-dir", self.directory, "--output-on-failure", "--output-junit", junit,
                        "--test-output-truncation", "head", "-j", str(jobs), "-I", chosen, *self.arguments], check=False)
        cases = {case.attrib["name"]: case for case in ElementTree.parse(junit).iter("testcase")} if junit.exists() else {}
        return [self.result_of(test, cases.get(test.name)) for test in tests]

    def files(self, pattern: str) -> list[pathlib.Path]:
        return sorted(self.build.glob(pattern))

    def result_of(self, test: Test, case: ElementTree.Element | None) -> Result:
        name = test.name
        if case is None:
            return Result(name, "failed", note="ctest has not run it")
        outcome, note = outcome_of(case)
        inside = [one for path in self.files(f"shards/{name}.xml") for one in ElementTree.parse(path).iter("testcase")]
        if outcome == "passed" and test.is_google_test and "[  PASSED  ]" not in case.findtext("system-out", ""):
            outcome, note = "failed", "it has ended before its last test"
        if outcome == "passed" and (skipped := [one.attrib["name"] for one in inside if one.get("result") != "completed"]):
            outcome, note = "skipped", ", ".join(skipped)
        if reports := self.files(f"reports/{name}.[0-9]*"):
            lines = reports[0].read_text(encoding="utf-8", errors="replace").splitlines()
            print(f"---- {reports[0]}", *lines[:REPORT_LINES], sep="\n", flush=True)
            outcome, note = "failed", next((line for line in lines if line.startswith("SUMMARY")), "a sanitizer has reported")
        cases = tuple((f"{one.attrib['classname']}.{one.attrib['name']}", float(one.attrib["time"])) for one in inside)
        return Result(name, outcome, float(case.attrib["time"]), note, cases)


def outcome_of(case: ElementTree.Element) -> tuple[Outcome, str]:
    """ctest also reports a test as skipped if the program is missing or a fixture has failed."""
    if case.attrib["status"] == "run":
        return "passed", ""
    cause = " ".join(child.get("message", "") for child in case).strip()
    lines = case.findtext("system-out", "").strip().splitlines() or [cause]
    is_skipped = case.attrib["status"] == "disabled" or cause.startswith("SKIP_")
    return "skipped" if is_skipped else "failed", next((line for line in lines if line.endswith(": Failure")), lines[-1])[:200]
