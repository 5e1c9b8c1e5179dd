"""Files that name tests, each with a reason: a line has a name, in which * stands for anything, and then the reason."""

import fnmatch
import pathlib

Reasons = dict[str, str]


def read(path: pathlib.Path) -> Reasons:
    """Errors: ValueError for a name without a reason."""
    reasons = {}
    for number, line in enumerate(path.read_text(encoding="utf-8-sig").splitlines(), 1):
        words = line.split(None, 1)
        if not words or words[0].startswith("#"):
            continue
        if len(words) < 2:
            raise ValueError(f"{path}:{number}: {words[0]} needs a reason")
        reasons[words[0]] = words[1].strip()
    return reasons


def reason_for(name: str, reasons: Reasons) -> str:
    """Empty for a test that is not listed."""
    return next((reason for pattern, reason in reasons.items() if fnmatch.fnmatchcase(name, pattern)), "")


def unused(reasons: Reasons, names: list[str]) -> list[str]:
    """The patterns that match none of the names."""
    return [pattern for pattern in reasons if not fnmatch.filter(names, pattern)]
