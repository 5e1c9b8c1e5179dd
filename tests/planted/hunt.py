"""Passes if the detecting test of an injected bug fails with the bug, and passes without the bug.

A test that takes a seed is searched over a range of seeds, because almost any change to the code alters what a seed does.

usage: hunt.py FOLDER_OF_PROGRAMS BUG
"""

import os
import pathlib
import re
import subprocess
import sys

HUNTERS = pathlib.Path(__file__).with_name("hunters.txt")
SEEDS = range(1, 201)
# From the simulator, the explorer, GoogleTest, KVORUM_CHECK, a bounds check or a sanitizer. Any other end, such as a kill, shows nothing.
FINDING = re.compile(r"^(seed|scenario) \S+: (SAFETY|LIVENESS)|^\[  FAILED  \]|: check failed: |: Assertion '.*' failed|^SUMMARY: \w+Sanitizer",
                     re.MULTILINE)


def hunters() -> dict[str, str]:
    lines = HUNTERS.read_text(encoding="utf-8").splitlines()
    return {bug: command.strip() for bug, _, command in (line.partition(" ") for line in lines) if bug and bug[0] != "#"}


def main(programs: str, bug: str) -> str | None:
    def run(command: str, **variables: str) -> subprocess.CompletedProcess[str]:
        environment = os.environ | {"PATH": f"{programs}:{os.environ['PATH']}", "RC_PARAMS": "seed=2379"} | variables
        return subprocess.run(command, shell=True, env=environment, cwd=HUNTERS.parents[2], check=False, text=True, errors="replace",
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    template = hunters().get(bug)
    if not template:
        return f"{HUNTERS} has no line for {bug}: `scripts/mutants --pin {bug}` adds one if the simulator finds the bug"
    for command in dict.fromkeys(template.format(seed=seed) for seed in SEEDS):
        injected = run(command, KVORUM_PLANTED_BUG=bug)
        if injected.returncode == 0:
            continue
        print(f"{command}\n{injected.stdout[:4000]}", flush=True)
        if not FINDING.search(injected.stdout):
            return f"`{command}` fails without a finding"
        clean = run(command)
        return None if clean.returncode == 0 else f"{clean.stdout[:4000]}\n`{command}` fails without the bug"
    return f"`{template}` does not find {bug}, which needs a scenario or a unit test"


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) == 3 else __doc__)
