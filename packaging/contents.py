"""Lists the dependencies of a build's programs.

usage: contents.py bill BUILD [--static]   the bill of materials, in CycloneDX; --static: that of the static programs
       contents.py licenses BUILD FOLDER   copies the licenses of what the static programs contain
       contents.py sources BUILD FOLDER    copies the source packages of the static programs' LGPL libraries
"""

import json
import platform
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple
from urllib.parse import quote

import debian_sources
from sysroot import run

PROGRAMS = ("kvorum", "kvorumctl", "kvorumutl")
LOADED_LATER = "libcurl.so.4"  # when a bucket is used
TRIPLETS = {"amd64": "x86_64-linux-gnu", "arm64": "aarch64-linux-gnu"}
LGPL_SOURCES = ("glibc", "libxcrypt")
GCC_RUNTIME = "gcc-runtime"  # libstdc++ and libgcc, which come with the compiler and not from Debian


class Package(NamedTuple):
    name: str
    version: str
    architecture: str
    source: str
    source_version: str


def query(root: Path, *words: str) -> str:
    return subprocess.check_output(["dpkg-query", f"--admindir={root}/var/lib/dpkg", *words], text=True)


def installed(root: Path, name: str) -> Package:
    fields = "${Package} ${Version} ${Architecture} ${source:Package} ${source:Version}\n"
    return Package(*query(root, "--show", f"--showformat={fields}", name).split()[:5])


def component(package: Package, *, is_shipped: bool) -> dict[str, object]:
    system = platform.freedesktop_os_release()
    distribution = f"{system['ID']}-{system.get('VERSION_ID') or system['VERSION_CODENAME']}"
    purl = (f"pkg:deb/{system['ID']}/{quote(package.name)}@{quote(package.version)}"
            f"?arch={package.architecture}&distro={distribution}&upstream={quote(package.source)}")
    if package.name == GCC_RUNTIME:
        purl = f"pkg:generic/gcc@{package.version}?arch={package.architecture}"
    return {"type": "library", "name": package.name, "version": package.version, "purl": purl,
            "properties": [{"name": "kvorum:shipped", "value": json.dumps(is_shipped)}]}


class Build:
    """A folder below build/, and the system that provides the build's libraries."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        facts = json.loads((folder / "package/facts.json").read_text(encoding="utf-8"))
        self.version: str = facts["version"]
        self.architecture = "arm64" if facts["processor"] == "aarch64" else "amd64"
        self.triplet = TRIPLETS[self.architecture]
        self.root = Path(facts["sysroot"] or "/")
        self.boost_package = f"libboost{facts['boost']}-dev"  # Boost's headers are compiled in
        self.compiler: str = facts["compiler"]
        self.runtime = Path(run(self.compiler, "-print-libgcc-file-name").strip()).resolve().parent

    def find(self, library: str) -> Path:
        for folder in ("usr/lib", "lib"):
            if (path := self.root / folder / self.triplet / library).exists():
                return path
        sys.exit(f"contents.py: {library} is missing")

    def package(self, name: str) -> Package:
        if name == GCC_RUNTIME:
            version = run(self.compiler, "-dumpfullversion").strip()
            return Package(name, version, self.architecture, "gcc", version)
        return installed(self.root, name)

    def owner(self, library: Path) -> Package:
        if library.is_relative_to(self.runtime):
            return self.package(GCC_RUNTIME)
        return self.package(query(self.root, "--search", "/".join(["*", *library.parts[-3:]])).split(":")[0])

    def libraries(self) -> list[Path]:
        found = {self.find(LOADED_LATER)}
        unread = [*found, *(self.folder / "bin" / name for name in PROGRAMS)]
        while unread:
            needed = re.findall(r"\(NEEDED\).*\[(.*)\]", run("readelf", "--dynamic", unread.pop()))
            new = {self.find(name) for name in needed} - found
            found |= new
            unread += new
        return sorted(found)

    def loaded_packages(self) -> list[Package]:
        """The packages that provide the shared libraries."""
        owners = query(self.root, "--search", *(f"*/{path.parent.name}/{path.name}" for path in self.libraries()))
        return [self.package(name) for name in sorted({line.split(":")[0] for line in owners.splitlines()})]

    def linked_packages(self) -> list[Package]:
        """The packages in the static programs, as static_link.py has recorded them."""
        records = self.folder.glob("static/*.packages.json")
        return sorted({Package(*fields) for path in records for fields in json.loads(path.read_text(encoding="utf-8"))})

    def bill(self, *, is_static: bool) -> dict[str, object]:
        components = [component(one, is_shipped=is_static) for one in (self.linked_packages() if is_static else self.loaded_packages())]
        components.append(component(self.package(self.boost_package), is_shipped=True))
        if is_static:
            components.append(component(installed(Path("/"), "ca-certificates"), is_shipped=True))
        else:
            components.append(component(self.package(GCC_RUNTIME), is_shipped=True))
        own = {"type": "application", "name": "kvorum", "version": self.version,
               "licenses": [{"license": {"id": "Apache-2.0"}}]}
        return {"bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1, "metadata": {"component": own},
                "components": components}

    def copy_licenses(self, target: Path) -> None:
        # Debian's copyright files refer to these texts instead of quoting them.
        shutil.copytree("/usr/share/common-licenses", target / "common-licenses")
        shutil.copyfile("/usr/share/doc/ca-certificates/copyright", target / "ca-certificates.copyright")
        for name in (self.boost_package, *(package.name for package in self.linked_packages())):
            notice = Path(__file__).with_name(f"{name}.copyright") if name == GCC_RUNTIME else self.root / "usr/share/doc" / name / "copyright"
            shutil.copyfile(notice, target / f"{name}.copyright")

    def copy_sources(self, target: Path) -> None:
        for package in self.linked_packages():
            if package.source in LGPL_SOURCES:
                shutil.copytree(debian_sources.download(package.source, package.source_version), target, dirs_exist_ok=True)


def main() -> None:
    match sys.argv[1:]:
        case ["bill", folder, *flags] if flags in ([], ["--static"]):
            print(json.dumps(Build(Path(folder)).bill(is_static=bool(flags)), indent=1))
        case ["licenses", folder, target]:
            Build(Path(folder)).copy_licenses(Path(target))
        case ["sources", folder, target]:
            Build(Path(folder)).copy_sources(Path(target))
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
