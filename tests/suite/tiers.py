"""The tiers of scripts/test and the parts of --all: what each builds, needs and runs."""

from __future__ import annotations

import dataclasses

from prerequisites import (
    APT,
    DEBIAN_12,
    GO,
    HISTORY,
    MICROMAMBA,
    NAMESPACES,
    NPM,
    OLD_CONTROL_GROUPS,
    ROOT_USER,
    Prerequisite,
)

CI_NEEDS = (DEBIAN_12, ROOT_USER, NAMESPACES, GO, NPM, MICROMAMBA, HISTORY)


@dataclasses.dataclass(frozen=True)
class Part:
    """Tests that are built and run together."""

    purpose: str
    presets: tuple[str, ...]  # whose tests these are
    label: str = ""  # their PART in cmake/Tests.cmake
    quick: bool | None = None  # only the tests of the quick tier, or only the others; None for both
    targets: tuple[str, ...] = ()  # what to build of the presets; empty for everything
    installs: tuple[str, ...] = ("--ci",)  # arguments of scripts/install
    needs: tuple[Prerequisite, ...] = ()  # what scripts/install cannot provide
    foreign_preset: str = ""  # a build that they look at
    left_out: str = ""  # a file beside this one with tests that cannot run here
    waiting_per_core: int = 3  # how many tests that wait may run at once


QUICK = Part("unit tests of the core, the simulator, and real clusters under kill -9", ("release",), quick=True,
             targets=("quick_tests",), installs=("--test",))
CI = Part("sanitizers, fuzzers, lint, clients and members of etcd, the commands of the manual", ("asan", "release"), quick=False,
          needs=CI_NEEDS)
RELEASE_ONLY = Part("", ("release",), needs=CI_NEEDS)
FOLDER_OF_TESTS = Part("", ("asan", "release"), needs=CI_NEEDS)
UNIT_TESTS = Part("", ("quick",), installs=("--build",))

PARTS = {
    "etcd": Part("clusters with etcd 3.5, 3.6 and 3.8, and with Kvorum 0.2 and 0.3", ("release",), "etcd", needs=(DEBIAN_12, GO, HISTORY)),
    "containers": Part("packages under systemd, the images, kubeadm and the Helm chart", ("release",), "containers",
                       installs=("--containers",), needs=(DEBIAN_12, ROOT_USER, NAMESPACES, OLD_CONTROL_GROUPS, GO, MICROMAMBA, HISTORY)),
    "machines": Part("the README's commands on bare Debian 12 and 13, the newest libraries, the Dockerfile", ("release",), "machines",
                     targets=("git_revision",), installs=("--machines",), needs=(APT, ROOT_USER, NAMESPACES, MICROMAMBA, HISTORY)),
    "seeds": Part("new seeds, for the simulator and for real processes under faults", ("release",), "seeds", installs=("--test",)),
    "sweeps": Part("longer runs of the fuzzers, of fixed seeds and of flipped bits", ("asan", "release"), "sweeps", needs=(DEBIAN_12,)),
    "files": Part("the whole sweep: every file operation fails in turn", ("release",), "files", needs=(DEBIAN_12,)),
    "overload": Part("storms of requests against members that are limited to 512 MiB", ("release",), "overload", targets=("kvorum",),
                     needs=(DEBIAN_12, ROOT_USER, OLD_CONTROL_GROUPS, GO)),
    "tsan": Part("the tests of CI under ThreadSanitizer", ("tsan",), needs=CI_NEEDS, left_out="not_under_tsan.txt", waiting_per_core=2),
    "arm64": Part("the build for arm64, in an emulator", ("release",), "arm64", installs=("--ci", "--arm64"), needs=(DEBIAN_12,),
                  foreign_preset="arm64"),
}
