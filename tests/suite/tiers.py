"""The quick tier, the stages of CI and the parts of --all: what each builds, needs and runs."""

import dataclasses
import pathlib
import zlib

import lists
from ctest import Test
from prerequisites import (
    AMD64,
    APT,
    CONTROL_GROUPS,
    DEBIAN_12,
    GO,
    HISTORY,
    MICROMAMBA,
    NAMESPACES,
    NPM,
    ROOT_USER,
    TAP_DEVICES,
    Prerequisite,
)

SLOW_TESTS = lists.read(pathlib.Path(__file__).with_name("slow.txt"))


@dataclasses.dataclass(frozen=True)
class Part:
    """Tests that are built and run together."""

    purpose: str
    labels: tuple[str, ...]  # the PARTs of the tests (cmake/Tests.cmake); "" selects the tests without a PART
    preset: str = "release"
    folders: tuple[str, ...] = (".",)  # where CMake defines the tests
    quick: bool | None = None  # only the tests of the quick tier, or only the others; None for both
    slow: bool | None = None  # the same for the tests that slow.txt lists
    shard: tuple[int, int] = (0, 1)  # this part's index, and the number of parts that share the tests
    targets: tuple[str, ...] = ()  # what to build; empty for everything
    installs: tuple[str, ...] = ("--ci",)  # arguments of scripts/install
    needs: tuple[Prerequisite, ...] = (DEBIAN_12,)  # what scripts/install cannot provide
    foreign_preset: str = ""  # another build that the tests examine
    left_out: str = ""  # a file beside this one with tests that cannot run here
    waiting_per_core: int = 3  # how many tests that wait may run at once

    def needs_pytest(self) -> bool:
        return not set(self.installs) <= {"--test", "--build"}

    def has(self, test: Test) -> bool:
        index, count = self.shard
        return (test.part in self.labels and self.quick in (None, test.is_quick) and zlib.crc32(test.name.encode()) % count == index
                and self.slow in (None, bool(lists.reason_for(test.name, SLOW_TESTS))))


def labelled(label: str, purpose: str, **options) -> dict[str, Part]:
    """A part that is named after the label of its tests."""
    return {label: Part(purpose, (label,), **options)}


PROCESS_NEEDS = (DEBIAN_12, ROOT_USER, NAMESPACES, GO)
NO_BUILD = ("git_revision",)  # the smallest target
FUNCTIONAL = ("", "unit", "features", "clients")  # the tests that are worth repeating with another build
WITH_CLIENTS = {"installs": ("--clients",), "needs": (*PROCESS_NEEDS, NPM, MICROMAMBA, HISTORY)}
FOR_RELEASE = ("all", "static_programs")
IN_CONTAINERS = {"targets": FOR_RELEASE, "installs": ("--containers",), "needs": (*PROCESS_NEEDS, CONTROL_GROUPS, MICROMAMBA, HISTORY)}
ON_MACHINES = {"targets": NO_BUILD, "installs": ("--machines",), "needs": (APT, ROOT_USER, NAMESPACES, MICROMAMBA, HISTORY)}
UNDER_DOCKER = ON_MACHINES | {"needs": (APT, ROOT_USER, NAMESPACES, CONTROL_GROUPS, TAP_DEVICES, MICROMAMBA)}
LINTING = {"targets": NO_BUILD, "needs": (DEBIAN_12, HISTORY, GO, NPM)}
TSAN_SHARDS = 3

QUICK = Part("unit tests of the core, the simulator, and real clusters under kill -9", ("",), quick=True, targets=("quick_tests",),
             installs=("--test",), needs=())
RELEASE_ONLY = Part("", FUNCTIONAL, **WITH_CLIENTS)
UNIT_TESTS = Part("", ("", "unit"), "quick", installs=("--build",), needs=())

# The cheapest stages come first. .ci/run repeats this order.
STAGES = {
    **labelled("checks", "formatting, layering, links and the scripts", targets=NO_BUILD, needs=(DEBIAN_12, HISTORY, GO)),
    **labelled("lint", "the linter of each language, and mypy, on the files that changed since the last release", **LINTING),
    "unit": Part("the other unit tests, the Raft scenarios, the simulator's scenarios and the explorer", ("", "unit"),
                 folders=("src", "tests/scenarios"), quick=False, slow=False, targets=("src/all", "tests/scenarios/all")),
    "processes": Part("real processes: durability, access control, restores, stored releases, clusters with etcd 3.7", ("",),
                      folders=("tests", "bench"), quick=False, slow=False, needs=PROCESS_NEEDS),
    "sanitized": Part("the unit tests and fuzzer corpora of HTTP and gRPC, with the address and undefined-behaviour sanitizers", ("",), "unit",
                      folders=("src/net/http", "src/net/grpc"), targets=("src/net/http/all", "src/net/grpc/all")),
}

PARTS = {
    **labelled("linters", "the linters on all files that are newer than the first release", **LINTING),
    "slow": Part("the slowest tests of CI's subjects, which slow.txt lists", ("",), quick=False, slow=True, needs=PROCESS_NEEDS),
    **labelled("features", "the process tests of the other features", needs=PROCESS_NEEDS),
    **labelled("clients", "other people's programs: client libraries, a browser, shells, S3, Prometheus", **WITH_CLIENTS),
    **labelled("etcd", "clusters with etcd 3.4, 3.5, 3.6 and 3.8", needs=(DEBIAN_12, GO)),
    **labelled("releases", "clusters with the last release, which is built from git", needs=(DEBIAN_12, GO, HISTORY)),
    **labelled("recovery", "failures and operators' mistakes, on etcd and on Kvorum", needs=PROCESS_NEEDS),
    **labelled("applications", "Patroni, Vault, jetcd, tooz and etcd3gw", targets=("kvorum",), installs=("--applications",),
               needs=(DEBIAN_12, ROOT_USER, NAMESPACES, MICROMAMBA)),
    **labelled("judges-etcd", "new seeds for the comparison of every response with etcd's", targets=("kvorum",), needs=(DEBIAN_12, GO)),
    **labelled("judges-kubernetes", "Kubernetes' storage tests", targets=("kvorum",), needs=(DEBIAN_12, GO)),
    **labelled("judges-porcupine", "histories under faults, checked by Porcupine", targets=("kvorum", "kvorum_fault_shim"),
               needs=(DEBIAN_12, GO)),
    **labelled("judges-kernel", "the package in virtual machines that lose power or run short of memory", targets=("installed",),
               installs=("--guests",), needs=(DEBIAN_12, AMD64, ROOT_USER, NAMESPACES, TAP_DEVICES)),
    **labelled("soak", "an hour of the Kubernetes load, with kills and replacements",
               needs=(DEBIAN_12, ROOT_USER, CONTROL_GROUPS, GO, MICROMAMBA)),
    **labelled("planted", "each injected bug is detected", preset="planted", folders=("tests/planted",), targets=("hunters",)),
    "sanitizers": Part("real processes, the simulator and the unit tests, optimised and with sanitizers", (*FUNCTIONAL, "sanitizers"), "asan",
                       needs=PROCESS_NEEDS),
    **labelled("fuzzers", "each fuzzer, from a new seed", preset="asan"),
    **labelled("seeds", "new seeds, for the simulator and for real processes under faults", installs=("--test",), needs=()),
    **labelled("sweeps", "more fixed seeds, more flipped bits and a deeper explorer search", needs=(DEBIAN_12, GO)),
    **labelled("files", "a large, new sample of the sweeps, in which file operations fail"),
    **labelled("overload", "storms of requests against members that are limited to 512 MiB", targets=("kvorum", "watch_growth_test"),
               needs=(DEBIAN_12, ROOT_USER, CONTROL_GROUPS, GO)),
    **labelled("containers-packages", "the packages under systemd, the images, the static programs, and machines that lose power", **IN_CONTAINERS),
    **labelled("containers-kubeadm", "Kvorum in place of kubeadm's etcd", **IN_CONTAINERS),
    **labelled("containers-helm", "the Helm chart: values, installation and secrets", **IN_CONTAINERS),
    **labelled("containers-operations", "the Helm chart under an operator's actions", **IN_CONTAINERS),
    **labelled("containers-upgrades", "the Helm chart, upgraded from the last release", **IN_CONTAINERS),
    **labelled("machines-debian-12", "the README's commands on a bare Debian 12", **ON_MACHINES),
    **labelled("machines-debian-13", "the README's commands on a bare Debian 13", **ON_MACHINES),
    **labelled("machines-libraries", "the newest compiler and libraries", **ON_MACHINES),
    **labelled("machines-docker", "the Dockerfile and compose.yaml under a Docker engine, and the workflows", **UNDER_DOCKER),
    **{f"tsan-{index + 1}": Part("a share of the unit and process tests under ThreadSanitizer", FUNCTIONAL, "tsan", shard=(index, TSAN_SHARDS),
                                 left_out="not_under_tsan.txt", waiting_per_core=2, **WITH_CLIENTS) for index in range(TSAN_SHARDS)},
    **labelled("arm64", "the build for arm64, in an emulator", targets=FOR_RELEASE, installs=("--containers", "--arm64"),
               foreign_preset="arm64"),
}
LABELS = {label for part in (STAGES | PARTS).values() for label in part.labels}


def named(parts: dict[str, Part], names: list[str]) -> dict[str, Part]:
    """All parts if there are no names. A name such as `tsan` stands for every `tsan-…`. Errors: ValueError for an unknown name."""
    chosen = {}
    for name in names:
        group = {key: part for key, part in parts.items() if f"{key}-".startswith(f"{name}-")}
        if not group:
            raise ValueError(f"there is no {name}, only {', '.join(parts)} (see --help)")
        chosen |= group
    return chosen or parts


def of_folder(folder: str) -> Part:
    """`folder` is relative to the root of the checkout."""
    if folder.partition("/")[0] == "src" or folder == "tests/scenarios":
        return dataclasses.replace(UNIT_TESTS, folders=(folder,), targets=(f"{folder}/all",))
    if folder in ("tests/house", "tests/suite"):
        return dataclasses.replace(STAGES["lint"], labels=("checks", "lint"), folders=(folder,))
    if folder in ("tests/planted", "tests/arm64"):
        return PARTS[folder.removeprefix("tests/")]
    if folder == "tests/machines":
        raise ValueError("scripts/test --all machines runs these tests")
    return Part("", ("", "checks", "features"), folders=(folder,), needs=PROCESS_NEEDS)
