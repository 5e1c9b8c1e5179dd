"""Checks the configuration files and expected results of the tests in src/base/config against etcd itself.

A row has a file, maybe in another encoding, and the result: the settings that are not the defaults, or a refusal.
Where Kvorum differs on purpose, "etcd" says what etcd does, and "why" the reason.
"""

import hashlib
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
from typing import Any

import etcd_release
import pytest

pytestmark = [pytest.mark.time_limit(300), pytest.mark.needs("etcd_3.7")]

ROWS = pathlib.Path(__file__).resolve().parents[2] / "src/base/config/testdata/rows.json"
SOURCE = pathlib.Path(__file__).parent / "etcd_config" / "main.go"


def reader() -> str:
    """The program that parses files as etcd's newest release does, cached by the hash of the source."""
    release = pathlib.Path(etcd_release.program(etcd_release.NEWEST)).parent
    folder = release / f"config-{hashlib.sha256(SOURCE.read_bytes()).hexdigest()[:12]}"
    program = folder / "reader"
    if not program.exists():
        folder.mkdir(exist_ok=True)
        for file in (SOURCE, release / "go.mod", release / "go.sum"):
            shutil.copy(file, folder)
        go = etcd_release.go_program()
        if not go:
            raise RuntimeError("no Go to build the reader of configuration files with")
        part = f"reader.{os.getpid()}"
        subprocess.run([go, "build", "-mod=mod", "-buildvcs=false", "-o", part, "."], cwd=folder, check=True)
        (folder / part).rename(program)
    return str(program)


def read_files(program: str, files: list[bytes]) -> list[dict[str, Any]]:
    """etcd's result for each file."""
    answers: list[dict[str, Any]] = []
    with tempfile.TemporaryDirectory() as folder:
        paths = [os.path.join(folder, f"{i:04}") for i in range(len(files))]
        for path, content in zip(paths, files, strict=True):
            pathlib.Path(path).write_bytes(content)
        # Some errors end the process. A new process continues with the next file.
        while len(answers) < len(paths):
            done = subprocess.run([program, *paths[len(answers) :]], cwd=folder, capture_output=True, check=False)
            lines = [line for line in done.stdout.decode().split("\n") if line.startswith('"')]
            assert lines, done.stderr.decode()
            for line in lines:
                answer = line.partition("\t")[2]
                answers.append(json.loads(answer) if answer else {"error": done.stderr.decode(errors="replace")[-500:]})
    return answers


def encoded(row: dict[str, Any]) -> bytes:
    text: str = row["file"]
    return text.encode(row.get("encoding", "utf-8"))


@pytest.mark.busy
def test_files_are_read_alike() -> None:
    rows = json.loads(ROWS.read_text(encoding="utf-8"))
    wrong = 0
    for row, answer in zip(rows, read_files(reader(), [encoded(row) for row in rows]), strict=True):
        wanted = row.get("etcd", row)
        agrees = "error" in answer if "refused" in wanted else answer.get("settings") == wanted["sets"]
        if agrees and "etcd" in row and not row.get("why"):
            agrees = False
        if not agrees:
            wrong += 1
            print(f"{row['file']!r}: expected {wanted}, etcd says {answer}")
    assert not wrong, f"{len(rows)} files, {wrong} of which etcd reads otherwise"
