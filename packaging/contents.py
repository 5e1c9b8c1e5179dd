"""Lists the dependencies of a build's programs.

usage: contents.py libraries BUILD         the shared libraries that they need, one path a line
       contents.py copyrights BUILD        for each of those, Debian's package and the path of its copyright file
       contents.py bill BUILD [--bundled]  the bill of materials, in CycloneDX; --bundled: the libraries are included
"""

import json
import platform
import re
import subprocess
import sys
from pathlib import Path
from urllib.parse import quote

PROGRAMS = ("kvorum", "kvorumctl", "kvorumutl")
LOADED_LATER = "libcurl.so.4"  # when a bucket is used
TRIPLETS = {"amd64": "x86_64-linux-gnu", "arm64": "aarch64-linux-gnu"}


def run(*words: str | Path) -> str:
    return subprocess.run(words, check=True, stdout=subprocess.PIPE, text=True).stdout


def query(root: Path, *words: str) -> str:
    return run("dpkg-query", f"--admindir={root}/var/lib/dpkg", *words)


def component(root: Path, package: str, *, is_shipped: bool) -> dict[str, object]:
    facts = query(root, "--show", "--showformat=${Version} ${Architecture} ${source:Package}\n", package)
    version, architecture, source = facts.split()[:3]
    system = platform.freedesktop_os_release()
    distribution = f"{system['ID']}-{system.get('VERSION_ID') or system['VERSION_CODENAME']}"
    purl = f"pkg:deb/{system['ID']}/{quote(package)}@{quote(version)}?arch={architecture}&distro={distribution}&upstream={quote(source)}"
    return {"type": "library", "name": package, "version": version, "purl": purl,
            "properties": [{"name": "kvorum:shipped", "value": json.dumps(is_shipped)}]}


class Build:
    """A folder below build/, and the system that provides the build's libraries."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        facts = json.loads((folder / "package/facts.json").read_text(encoding="utf-8"))
        self.version: str = facts["version"]
        self.architecture = "arm64" if facts["processor"] == "aarch64" else "amd64"
        self.root = Path(facts["sysroot"] or "/")
        self.boost_package = f"libboost{facts['boost']}-dev"  # Boost's headers are compiled in

    def find(self, library: str) -> Path:
        for folder in ("usr/lib", "lib"):
            if (path := self.root / folder / TRIPLETS[self.architecture] / library).exists():
                return path
        sys.exit(f"contents.py: {library} is missing")

    def libraries(self) -> list[Path]:
        found = {self.find(LOADED_LATER)}
        unread = [*found, *(self.folder / "bin" / name for name in PROGRAMS)]
        while unread:
            needed = re.findall(r"\(NEEDED\).*\[(.*)\]", run("readelf", "--dynamic", unread.pop()))
            new = {self.find(name) for name in needed} - found
            found |= new
            unread += new
        return sorted(found)

    def packages(self) -> list[str]:
        """The packages that provide the libraries."""
        owners = query(self.root, "--search", *(f"*/{path.parent.name}/{path.name}" for path in self.libraries()))
        return sorted({line.split(":")[0] for line in owners.splitlines()})

    def bill(self, *, is_bundled: bool) -> dict[str, object]:
        components = [component(self.root, name, is_shipped=is_bundled) for name in self.packages()]
        components.append(component(self.root, self.boost_package, is_shipped=True))
        if is_bundled:
            components.append(component(Path("/"), "ca-certificates", is_shipped=True))
        own = {"type": "application", "name": "kvorum", "version": self.version,
               "licenses": [{"license": {"id": "Apache-2.0"}}]}
        return {"bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1, "metadata": {"component": own},
                "components": components}


def main() -> None:
    match sys.argv[1:]:
        case ["libraries", folder]:
            print(*Build(Path(folder)).libraries(), sep="\n")
        case ["copyrights", folder]:
            build = Build(Path(folder))
            for package in build.packages():
                print(package, build.root / "usr/share/doc" / package / "copyright")
        case ["bill", folder, *flags] if flags in ([], ["--bundled"]):
            print(json.dumps(Build(Path(folder)).bill(is_bundled=bool(flags)), indent=1))
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
