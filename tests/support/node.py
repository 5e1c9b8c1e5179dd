"""Nodes of Kubernetes with a real kubelet, containerd and runc, for a test that `containers.isolated` runs.

Each node has its own processes, mounts and control groups. The kernel's settings are read-only for the node.
"""

import hashlib
import io
import json
import os
import pathlib
import shlex
import subprocess
import tarfile
from collections.abc import Sequence
from typing import Any

import cgroups
from containers import HOST, run

import cluster

PLUGINS = "/usr/lib/cni"
PAUSE = "localhost/pause:1"
# A kubelet would set these values for the whole machine, so the node shows them as already set.
KERNEL_SETTINGS = {"vm/overcommit_memory": 1, "vm/panic_on_oom": 0, "kernel/panic": 10, "kernel/panic_on_oops": 1,
                   "kernel/keys/root_maxkeys": 1000000, "kernel/keys/root_maxbytes": 25000000}
OWN_FOLDERS = ("/var/lib/kubelet", "/var/lib/containerd", "/var/lib/cni", "/var/log", "/etc/cni/net.d")
PARENT_GROUP_VARIABLE = "KVORUM_TEST_CONTROL_GROUP"  # set by `kubernetes.with_nodes`


def make_image(path: pathlib.Path, name: str, files: dict[str, str], entry_point: Sequence[str] = ()) -> pathlib.Path:
    """A file for `ctr images import`. `files` maps image paths to host paths."""
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w", dereference=True) as archive:
        for inside, outside in files.items():
            archive.add(outside, inside.lstrip("/"))
    config = {"architecture": "amd64", "os": "linux", "config": {"Env": ["PATH=/usr/local/bin:/usr/bin"], "Entrypoint": entry_point},
              "rootfs": {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(layer.getvalue()).hexdigest()]}}
    manifest = [{"Config": "config.json", "RepoTags": [name], "Layers": ["layer.tar"]}]
    with tarfile.open(path, "w") as archive:
        for member, content in (("layer.tar", layer.getvalue()), ("config.json", json.dumps(config).encode()),
                                ("manifest.json", json.dumps(manifest).encode())):
            info = tarfile.TarInfo(member)
            info.size = len(content)
            archive.addfile(info, io.BytesIO(content))
    return path


def image_of(path: pathlib.Path, name: str, programs: dict[str, str]) -> pathlib.Path:
    """An image with programs of this machine, and the libraries that they need. `programs` maps image paths to host paths."""
    libraries = [word for program in programs.values() for word in (run("ldd", program, check=False) or "").split() if word.startswith("/")]
    files = {library if library.startswith("/lib64") else "/lib/" + os.path.basename(library): library for library in libraries}
    return make_image(path, name, files | programs)


def pause_image(folder: pathlib.Path) -> pathlib.Path:
    """The process that holds a pod's namespaces."""
    if not (folder / "pause.tar").exists():
        source = "#include <signal.h>\n#include <unistd.h>\nint main(void) { signal(SIGTERM, _exit); pause(); }"
        run("cc", "-static", "-xc", "-", "-o", folder / "pause", text=source)
        make_image(folder / "pause.tar", PAUSE, {"/pause": str(folder / "pause")}, ["/pause"])
    return folder / "pause.tar"


class Node:
    """All nodes share the test's network, and their pods have the addresses 10.245.NUMBER.*."""

    def __init__(self, folder: pathlib.Path, number: int, kubelet: Sequence[str], images: Sequence[pathlib.Path], **settings: Any) -> None:
        """`kubelet`: the kubelet's command. `settings`: entries of the kubelet's configuration."""
        self.name = f"node{number}"
        self.folder = folder / self.name
        for inside in OWN_FOLDERS:
            (self.folder / inside[1:]).mkdir(parents=True)
        self.socket = f"/run/{self.name}/containerd.sock"
        self.group = cgroups.Group(f"{os.environ[PARENT_GROUP_VARIABLE]}/{self.name}")
        self.kubelet = [*kubelet, f"--config={self.folder}/kubelet.json", f"--node-ip={HOST}"]
        self.configure(number, settings)
        self.start()
        for image in (pause_image(folder), *images):
            self.ctr("images", "import", image)

    def configure(self, number: int, settings: dict[str, Any]) -> None:
        network = {"type": "ptp", "ipam": {"type": "host-local", "subnet": f"10.245.{number}.0/24", "routes": [{"dst": "0.0.0.0/0"}]}}
        (self.folder / "etc/cni/net.d/pods.conflist").write_text(json.dumps({"cniVersion": "1.0.0", "name": "pods", "plugins": [network]}))
        (self.folder / "containerd.toml").write_text(f"""version = 2
            state = "/run/{self.name}"
            grpc.address = "{self.socket}"
            disabled_plugins = ["io.containerd.internal.v1.opt"]
            [plugins."io.containerd.grpc.v1.cri"]
            sandbox_image = "{PAUSE}"
            restrict_oom_score_adj = true
            disable_apparmor = true
            cni.bin_dir = "{PLUGINS}"
            """)
        (self.folder / "kubelet.json").write_text(json.dumps({
            "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
            "containerRuntimeEndpoint": f"unix://{self.socket}", "port": 10300 + number, "healthzPort": 0,
            "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}}, "authorization": {"mode": "AlwaysAllow"},
            "clusterDNS": [HOST], "clusterDomain": "cluster.local", "resolvConf": "", "protectKernelDefaults": True,
            "failSwapOn": False, "failCgroupV1": False, "oomScoreAdj": 0, "makeIPTablesUtilChains": False,
            "imageGCHighThresholdPercent": 100, "evictionHard": {"memory.available": "1Mi"},
            "featureGates": {"KubeletCrashLoopBackOffMax": True}, "crashLoopBackOff": {"maxContainerRestartPeriod": "5s"},
            "syncFrequency": "10s", "fileCheckFrequency": "2s"} | settings))

    def start(self) -> None:
        script = [f"hostname {self.name}"]
        for inside in OWN_FOLDERS:
            script += [f"mkdir -p {inside}", f"mount --bind {self.folder}{inside} {inside}"]
        for inside in ("/run/containerd", "/run/netns"):
            script += [f"mkdir -p {inside}", f"mount -t tmpfs tmpfs {inside}"]
        script += [f"mount --bind -o ro /proc/sys/{part} /proc/sys/{part}" for part in ("vm", "kernel", "fs")]
        for name, value in KERNEL_SETTINGS.items():
            file = self.folder / name.replace("/", ".")
            script += [f"echo {value} > {file}", f"mount --bind {file} /proc/sys/{name}"]
        script += ["mount --make-rshared /", f"containerd --config {self.folder}/containerd.toml &",
                   f"until ctr --address {self.socket} version; do :; done", shlex.join(self.kubelet)]
        with open(self.folder.with_suffix(".log"), "ab") as log:
            subprocess.Popen([*self.group.container_launcher(), "sh", "-ec", "\n".join(script)], stdout=log, stderr=log)
        cluster.wait_until(lambda: run("ctr", "--address", self.socket, "version", check=False), f"containerd runs on {self.name}")

    def ctr(self, *words: str | pathlib.Path) -> str:
        return str(run("ctr", "--address", self.socket, "--namespace", "k8s.io", *words))

    def logs(self, pod: str) -> str:
        """The logs of the current and recent containers of the pods with that name."""
        files = sorted(self.folder.glob(f"var/log/pods/*_{pod}_*/*/*.log"))
        return "".join(file.read_text(errors="replace") for file in files)
