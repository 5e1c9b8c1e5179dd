"""Builds the Go modules of this repository. go.mod and go.sum pin their dependencies, and Go's own cache makes a repeated build quick."""

import os
import subprocess
from pathlib import Path

from etcd_release import go_program


def built(package: Path, output_folder: Path, *, is_test: bool = False) -> Path:
    """Builds the program in the folder `package`, or its tests. Errors: RuntimeError if the build fails."""
    go = go_program()
    if not go:
        raise RuntimeError("Go is not installed")
    program = output_folder / package.name
    command = [go, *(["test", "-c", "-vet=off"] if is_test else ["build"]), "-mod=readonly", "-buildvcs=false", "-o", str(program), "."]
    done = subprocess.run(command, cwd=package, env=os.environ | {"GOWORK": "off"}, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise RuntimeError(f"{' '.join(command)}: {done.stderr.strip()[-2000:]}")
    return program
