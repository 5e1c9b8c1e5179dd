"""The results of a test run, and whether the run has passed."""

import collections
import dataclasses
import pathlib
from typing import Literal

SLOWEST = 15

Outcome = Literal["passed", "failed", "skipped", "left out"]


@dataclasses.dataclass(frozen=True)
class Result:
    name: str
    outcome: Outcome
    seconds: float = 0
    note: str = ""  # why the test did not pass
    cases: tuple[tuple[str, float], ...] = ()  # for a shard: each test's name and seconds


class Summary:
    def __init__(self) -> None:
        self.steps: list[tuple[str, float]] = []  # with their seconds
        self.results: list[tuple[str, Result]] = []  # with their parts

    def add(self, part: str, results: list[Result]) -> None:
        for result in results:
            if result.outcome == "skipped":
                result = dataclasses.replace(result, outcome="failed", note=f"no test may be skipped: {result.note}")
            self.results.append((part, result))

    def counts(self) -> collections.Counter[Outcome]:
        return collections.Counter(result.outcome for _, result in self.results)

    def is_good(self) -> bool:
        return self.counts()["passed"] > 0 and self.counts()["failed"] == 0

    def times(self) -> list[tuple[float, str, str]]:
        """Seconds, part and name of each test, the slowest first."""
        return sorted(((seconds, part, name) for part, result in self.results if result.outcome != "left out"
                       for name, seconds in result.cases or [(result.name, result.seconds)]), reverse=True)

    def write_times(self, path: pathlib.Path) -> None:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("".join(f"{seconds:.2f}\t{part}\t{name}\n" for seconds, part, name in self.times()), encoding="utf-8")

    def text(self) -> str:
        lines = ["", "The slowest tests:"]
        lines += [f"{seconds:7.1f} s  {part}: {name}" for seconds, part, name in self.times()[:SLOWEST]]
        lines += ["", "The steps:"]
        lines += [f"{seconds:7.0f} s  {name}" for name, seconds in self.steps]
        lines += [f"{sum(seconds for _, seconds in self.steps):7.0f} s  in all", ""]
        for outcome in ("left out", "failed"):
            lines += [f"{outcome}: {part}: {result.name}: {result.note}" for part, result in self.results
                      if result.outcome == outcome]
        counts = self.counts()
        if not counts["passed"] and not counts["failed"]:
            lines.append("No test has run.")
        lines.append(f"{counts['passed']} passed, {counts['failed']} failed, {counts['left out']} skipped")
        return "\n".join(lines)
