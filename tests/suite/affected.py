"""Finds the parts that cover changed files, by the table "Parts" of tests/README.md."""

import pathlib
import re
import subprocess

Coverage = dict[str, list[str]]


def expand(pattern: str) -> list[str]:
    """Turns `src/{a,b}` into `src/a` and `src/b`."""
    match = re.fullmatch(r"(.*)\{(.*)\}(.*)", pattern)
    return [match[1] + word + match[3] for word in match[2].split(",")] if match else [pattern]


def read_coverage(root: pathlib.Path) -> Coverage:
    """The files and folders that each part covers."""
    section = (root / "tests/README.md").read_text(encoding="utf-8").partition("\n## Parts\n")[2].partition("\n## ")[0]
    return {part: [path for pattern in re.findall(r"`(.*?)`", covered) for path in expand(pattern)]
            for parts, covered in re.findall(r"^\| (`.*?) \|.*\|(.*)\|$", section, re.MULTILINE) for part in re.findall(r"`(.*?)`", parts)}


def changed_files(root: pathlib.Path, commit: str) -> list[str]:
    """Includes uncommitted changes, untracked files, and both names of a moved file. Errors: ValueError if git fails."""
    def git(*arguments: str) -> list[str]:
        done = subprocess.run(["git", *arguments], cwd=root, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise ValueError(f"cannot list the files that have changed since {commit}: {done.stderr.strip()}")
        return done.stdout.split("\0")[:-1]

    return (git("diff", "-z", "--name-only", "--no-renames", "--end-of-options", commit, "--")
            + git("ls-files", "-z", "--others", "--exclude-standard"))


def parts_covering(root: pathlib.Path, files: list[str]) -> list[str]:
    """In the order of the table. A part also covers each file that marks a test with that part's name. No part covers a README."""
    paths = [pathlib.Path(file) for file in files if not file.endswith("README.md")]
    marked = {part for path in paths if path.name.endswith("_test.py") and (root / path).is_file()
              for part in re.findall(r'mark\.part\("(.*?)"\)', (root / path).read_text(encoding="utf-8"))}
    return [part for part, covered in read_coverage(root).items()
            if part in marked or any(path.is_relative_to(folder) for path in paths for folder in covered)]
