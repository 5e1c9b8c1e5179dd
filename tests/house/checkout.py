"""The files that belong to the project."""

import fnmatch
import os
import pathlib
import subprocess


def files(root: pathlib.Path) -> list[pathlib.Path]:
    """The files that git tracks. In a source archive, all files that the top .gitignore does not name."""
    if (root / ".git").exists():
        listed = subprocess.run(["git", "ls-files", "-z"], cwd=root, stdout=subprocess.PIPE, text=True, check=True).stdout
        return sorted(root / name for name in listed.split("\0") if (root / name).is_file())
    patterns = (root / ".gitignore").read_text(encoding="utf-8").split() if (root / ".gitignore").exists() else []

    def is_ignored(path: pathlib.Path) -> bool:
        return any(fnmatch.fnmatch(f"/{path.relative_to(root)}" if pattern[0] == "/" else path.name, pattern.rstrip("/")) for pattern in patterns)

    found = []
    for folder, below, names in os.walk(root):
        below[:] = [name for name in below if not is_ignored(pathlib.Path(folder, name))]
        found += [pathlib.Path(folder, name) for name in names]
    return sorted(path for path in found if not is_ignored(path))
