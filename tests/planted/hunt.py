"""Passes if the hunter of a planted bug fails with that bug, and passes without it.

usage: hunt.py FOLDER_OF_PROGRAMS BUG
"""

from __future__ import annotations

import os
import pathlib
import re
import subprocess
import sys

HUNTERS = pathlib.Path(__file__).with_name("hunters.txt")
# From the simulator, the explorer, GoogleTest, KVORUM_CHECK or a sanitizer. Any other end, such as a kill, shows nothing.
FINDING = re.compile(r"^(seed|scenario) \S+: (SAFETY|LIVENESS)|^\[  FAILED  \]|: check failed: |^SUMMARY: \w+Sanitizer", re.MULTILINE)


def hunters() -> dict[str, str]:
    lines = HUNTERS.read_text(encoding="utf-8").splitlines()
    return {bug: command.strip() for bug, _, command in (line.partition(" ") for line in lines) if bug and bug[0] != "#"}


def main(programs: str, bug: str) -> str | None:
    command = hunters().get(bug)
    if not command:
        return f"{HUNTERS} has no line for {bug}: `scripts/mutants --pin {bug}` looks for a seed"
    environment = os.environ | {"PATH": f"{programs}:{os.environ['PATH']}", "RC_PARAMS": "seed=2379"}
    if subprocess.run(command, shell=True, env=environment, check=False).returncode != 0:
        return f"`{command}` fails without the bug"
    planted = subprocess.run(command, shell=True, env=environment | {"KVORUM_PLANTED_BUG": bug}, check=False, text=True,
                             errors="replace", stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    print(planted.stdout[:4000], flush=True)
    if planted.returncode == 0 or not FINDING.search(planted.stdout):
        return f"`{command}` does not find {bug}: `scripts/mutants --pin {bug}` looks for a seed that does"
    return None


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) == 3 else __doc__)
