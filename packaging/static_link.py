"""Links the static programs for cmake/Static.cmake.

usage: static_link.py prepare BUILD         builds the missing archives, and touches BUILD/static/libraries.stamp if a library has changed
       static_link.py link BUILD COMMAND... runs a link command with archives in place of the shared libraries

Beside each program, PROGRAM.packages.json records the packages whose code was linked.
"""

import json
import re
import sys
from pathlib import Path

import static_libraries
from contents import Build
from sysroot import run


def archives(build: Build) -> list[Path]:
    return [static_libraries.archive(build, library) for library in static_libraries.RECIPES]


def prepare(build: Build, stamp: Path) -> None:
    """Installed files keep the times of their packages, so ninja would miss a security update."""
    state = "".join(f"{path}\n" for path in archives(build))
    if not stamp.exists() or stamp.read_text(encoding="utf-8") != state or any(
            package != build.package(package.name) for package in build.linked_packages()):
        stamp.parent.mkdir(exist_ok=True)
        stamp.write_text(state, encoding="utf-8")


def thread_functions(build: Build) -> list[str]:
    """A libstdc++ that was built for glibc before 2.34 has only weak references to these, which take nothing from an archive."""
    symbols = run("nm", "--quiet", "--undefined-only", build.runtime / "libstdc++.a", build.runtime / "libgcc_eh.a")
    return sorted(set(re.findall(r"(?m) w (\w*pthread_\w+|sched_yield)$", symbols)))


def link(build: Build, command: list[str]) -> None:
    built = archives(build)
    # A cross compiler would prefer its own copy of the C library, which gets no security updates.
    system = build.root / "usr/lib" / build.triplet
    folders = [f"-B{system}", *(f"-L{folder}" for folder in (*(path.parent for path in built), system))]
    arguments = [re.sub(r"^/.*/(lib[^/]*?)\.so[.\d]*$", r"-l:\1.a", word) for word in command[1:] if word != "-pie"]
    arguments += [f"-Wl,--undefined={name}" for name in thread_functions(build)]
    trace = run(command[0], "-static-pie", "-Wl,--trace", *folders, "-Wl,--start-group", *arguments, "-Wl,--end-group")
    used = {Path(path).resolve() for path in re.findall(r"(?m)^/.*?\.a(?=\(|$)", trace)}
    own = {path.resolve(): build.find(f"{path.stem}.so") for path in built}
    packages = sorted({build.owner(own.get(path, path)) for path in used})
    Path(command[command.index("-o") + 1] + ".packages.json").write_text(json.dumps(packages), encoding="utf-8")


def main() -> None:
    match sys.argv[1:]:
        case ["prepare", folder]:
            prepare(Build(Path(folder)), Path(folder, "static/libraries.stamp"))
        case ["link", folder, *command]:
            link(Build(Path(folder)), command)
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
