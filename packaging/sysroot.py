"""Unpacks this distribution's arm64 libraries into a sysroot, and prints the path. usage: sysroot.py PACKAGE...

The sysroot of each list of packages is cached under $XDG_CACHE_HOME/kvorum (or ~/.cache/kvorum). Remove the sysroot to get
Debian's updates. No arm64 code runs, so neither root nor an emulator is needed.
"""

import fcntl
import hashlib
import os
import shutil
import subprocess
import sys
from pathlib import Path

CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "kvorum")


def run(*words: str | Path, cwd: Path | None = None) -> str:
    return subprocess.run(words, cwd=cwd, check=True, stdout=subprocess.PIPE, text=True).stdout


def download(packages: list[str], state: Path) -> list[Path]:
    """Downloads the packages and their dependencies from this machine's mirrors."""
    for name in ("lists/partial", "archives/partial"):
        (state / name).mkdir(parents=True)
    (state / "status").touch()
    options = [f"-o{option}" for option in (
        f"Dir::State={state}", f"Dir::State::status={state}/status", f"Dir::Cache={state}", "APT::Architecture=arm64",
        "APT::Architectures=arm64", "APT::Sandbox::User=root", "Debug::NoLocking=true")]
    run("apt-get", *options, "-qq", "update", "--error-on=any")
    run("apt-get", *options, "-qq", "install", "--download-only", "--no-install-recommends", *packages)
    return sorted((state / "archives").glob("*.deb"))


def unpack(package: Path, root: Path) -> None:
    """Also writes the records that dpkg-query and dpkg-shlibdeps read."""
    info = root / "var/lib/dpkg/info"
    control = run("dpkg-deb", "--field", package)
    name = run("dpkg-deb", "--field", package, "Package").strip()
    names = run("dpkg-deb", "--vextract", package, root).splitlines()
    info.mkdir(parents=True, exist_ok=True)
    (info / f"{name}.list").write_text("".join((path[1:].rstrip("/") or "/.") + "\n" for path in names), encoding="utf-8")
    with open(info.parent / "status", "a", encoding="utf-8") as status:
        status.write("Status: install ok installed\n" + control.replace("Multi-Arch: same\n", "") + "\n")
    run("dpkg-deb", "--control", package, root / "control")
    (root / "DEBIAN").mkdir(exist_ok=True)
    for kind in ("shlibs", "symbols"):
        if (root / "control" / kind).exists():
            with open(root / "DEBIAN" / kind, "ab") as whole:
                whole.write((root / "control" / kind).read_bytes())
    shutil.rmtree(root / "control")


def keep_links_inside(root: Path) -> None:
    for path in root.rglob("*"):
        if path.is_symlink() and (target := path.readlink()).is_absolute():
            path.unlink()
            path.symlink_to(os.path.relpath(root / target.relative_to("/"), path.parent))


def sysroot(packages: list[str]) -> Path:
    root = CACHE / ("arm64-" + hashlib.sha256(" ".join(sorted(packages)).encode()).hexdigest()[:12])
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(f"{root}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not root.exists():
            new = Path(f"{root}.new")
            shutil.rmtree(new, ignore_errors=True)
            for package in download(packages, new / "apt"):
                unpack(package, new)
            shutil.rmtree(new / "apt")
            keep_links_inside(new)
            new.rename(root)
    return root


if __name__ == "__main__":
    print(sysroot(sys.argv[1:]))
