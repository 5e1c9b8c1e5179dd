"""Source packages of the libraries that a build uses. apt verifies them against the signed lists of this machine's mirrors."""

import fcntl
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

from sysroot import CACHE, run


def cached(name: str, fill: Callable[[Path], None]) -> Path:
    """A folder in the cache. `fill` writes the folder's files on first use."""
    folder = Path(CACHE, name)
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(f"{folder}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not folder.exists():
            new = Path(f"{folder}.new")
            shutil.rmtree(new, ignore_errors=True)
            new.mkdir()
            fill(new)
            new.rename(folder)
    return folder


def source_options(state: Path) -> list[str]:
    """apt's options for a private state in which every binary repository of this machine is a source repository."""
    for name in ("lists/partial", "parts"):
        (state / name).mkdir(parents=True)
    for path in Path("/etc/apt").glob("sources.list*"):
        for file in path.iterdir() if path.is_dir() else [path]:
            if file.suffix in (".list", ".sources"):
                text = re.sub(r"(?m)^(\s*deb)(?=\s)", r"\1-src", file.read_text(encoding="utf-8"))
                (state / "parts" / file.name).write_text(re.sub(r"(?mi)^Types:.*", "Types: deb-src", text), encoding="utf-8")
    return [f"-o{option}" for option in (
        f"Dir::State={state}", f"Dir::Cache={state}", "Dir::Etc::SourceList=/dev/null", f"Dir::Etc::SourceParts={state}/parts",
        "APT::Sandbox::User=root", "Debug::NoLocking=true")]


def download(source: str, version: str) -> Path:
    """A folder with the files of this source package."""

    def fill(folder: Path) -> None:
        with tempfile.TemporaryDirectory() as state:
            apt = ["apt-get", *source_options(Path(state)), "-qq"]
            # Third-party repositories often have no sources, so a failure matters only if the download fails too.
            update = subprocess.run([*apt, "update"], check=False, capture_output=True, text=True)
            try:
                run(*apt, "source", "--download-only", "--only-source", f"{source}={version}", cwd=folder)
            except subprocess.CalledProcessError:
                sys.exit(f"{update.stderr}apt cannot download the source of {source} {version}. Mirrors keep only current versions: "
                         f"upgrade the packages of {source}, or give `docker build` the flag --no-cache. "
                         f"For a cross build, remove {CACHE}/arm64-* and build/arm64.")

    return cached(f"source-{source}-{version.split(':')[-1]}", fill)


def unpack(source: str, version: str, target: Path) -> None:
    """Also applies the distribution's patches."""
    (description,) = download(source, version).glob("*.dsc")
    run("dpkg-source", "--no-check", "--no-copy", "--extract", description, target)  # apt has verified the files
