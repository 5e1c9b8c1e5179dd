"""Kubernetes' own programs, from conda-forge, and a cluster of them. As a script, installs the programs."""

import json
import os
import shutil
import ssl
import subprocess
import threading
import urllib.error
import urllib.request
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import cgroups
import containers
import etcd_release
from containers import HOST, run
from node import PARENT_GROUP_VARIABLE, Node

import cluster

VERSION = "1.34.3"
PACKAGES = [f"kubernetes-{part}={VERSION}" for part in ("server", "node", "client")] + ["kubernetes-helm=4.2.0", "coredns=1.8.4"]
FOLDER = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "kvorum", f"kubernetes-{VERSION}")
SERVICES = "10.96.0.0/16"


def program(name: str) -> str:
    cluster.skip_unless((FOLDER / "bin/coredns").exists(), "Kubernetes' programs are missing: micromamba installs them")
    return str(FOLDER / "bin" / name)


def with_nodes(test: Callable[[Path], None]) -> None:
    """As `containers.isolated`, for a test that starts a `Node`."""
    if "KVORUM_TEST_FOLDER" in os.environ:
        containers.isolated(test)
        return
    with cgroups.temporary("nodes") as group:
        os.environ[PARENT_GROUP_VARIABLE] = group.name
        containers.isolated(test)


def api_server_flags(folder: Path, store_endpoints: Sequence[str]) -> list[str]:
    """What every API server needs. Writes the files into `folder`. An administrator's bearer token is "token"."""
    key, tokens = folder / "key.pem", folder / "tokens.csv"
    run("openssl", "genrsa", "-out", key)
    tokens.write_text("token,admin,admin,system:masters\n", encoding="ascii")
    return ["--etcd-servers=" + ",".join(f"http://{endpoint}" for endpoint in store_endpoints), f"--cert-dir={folder}/certificates",
            f"--token-auth-file={tokens}", f"--service-account-key-file={key}", f"--service-account-signing-key-file={key}",
            "--service-account-issuer=test", f"--service-cluster-ip-range={SERVICES}"]


class Kubernetes:
    """A control plane on Kvorum, a name server, a proxy for services, nodes in three zones, and volumes for all claims."""

    def __init__(self, folder: Path, nodes: int, images: Sequence[Path]) -> None:
        self.folder = folder
        self.tls = ssl.create_default_context()
        self.tls.check_hostname, self.tls.verify_mode = False, ssl.CERT_NONE
        config = self.start_api_server()
        common = [f"--kubeconfig={config}", "--leader-elect=false", "--secure-port=0"]
        self.start("kube-scheduler", *common)
        self.start("kube-controller-manager", *common, f"--root-ca-file={folder}/certificates/apiserver.crt",
                   f"--flex-volume-plugin-dir={folder}/plugins")
        # By default, kube-proxy would raise machine-wide limits.
        self.start("kube-proxy", common[0], "--proxy-mode=nftables", "--conntrack-max-per-core=0", "--oom-score-adj=0",
                   "--hostname-override=node0")
        (folder / "Corefile").write_text(f".:53 {{\nbind {HOST}\nkubernetes cluster.local {{\nkubeconfig {config} test\n}}\n}}\n")
        self.start("coredns", "-conf", str(folder / "Corefile"))
        run("ip", "route", "add", SERVICES, "dev", "bridge0")
        Path("/etc/resolv.conf").unlink()
        Path("/etc/resolv.conf").write_text(f"nameserver {HOST}\nsearch cluster.local\noptions ndots:3\n")
        self.nodes = [Node(folder, number, [program("kubelet"), common[0], f"--node-labels=topology.kubernetes.io/zone={'abc'[number % 3]}"],
                           images, volumePluginDir=f"{folder}/plugins") for number in range(nodes)]
        self.call("POST", "/apis/storage.k8s.io/v1/storageclasses", {
            "metadata": {"name": "disks", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
            "provisioner": "example.com/disks", "allowVolumeExpansion": True})
        self.stopped = threading.Event()
        threading.Thread(target=self.provide_volumes, daemon=True).start()
        cluster.wait_until(lambda: [node["spec"].get("taints") for node in self.items("nodes")] == [None] * nodes,
                           "the nodes are ready", 3 * cluster.PATIENCE)

    def start_api_server(self) -> Path:
        folder = self.folder
        store = cluster.Member("kvorum", "store", str(folder / "store"), ["--unsafe-no-fsync"])
        store.start()
        config = folder / "kubeconfig"
        config.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": "https://127.0.0.1:6443", "insecure-skip-tls-verify": True}}],
            "users": [{"name": "test", "user": {"token": "token"}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}), encoding="ascii")
        os.environ.update(KUBECONFIG=str(config), KUBECACHEDIR=str(folder / "cache"), HELM_CACHE_HOME=str(folder / "cache"))
        self.start("kube-apiserver", *api_server_flags(folder, [store.endpoint]), f"--advertise-address={HOST}",
                   "--authorization-mode=RBAC", "--kubelet-preferred-address-types=InternalIP")
        cluster.wait_until(self.is_ready, "the API server is ready", 3 * cluster.PATIENCE)
        return config

    def start(self, name: str, *flags: str) -> None:
        with open(self.folder / f"{name}.log", "wb") as log:
            subprocess.Popen([program(name), *flags], stdout=log, stderr=log)

    def is_ready(self) -> bool:
        """The API server answers before it is ready, but the controller manager exits after waiting ten seconds for readiness."""
        request = urllib.request.Request("https://127.0.0.1:6443/readyz", headers={"Authorization": "Bearer token"})
        try:
            urllib.request.urlopen(request, context=self.tls, timeout=cluster.PATIENCE).close()
            return bool(self.call("GET", "/api/v1/namespaces/default"))
        except OSError:
            return False

    def call(self, method: str, path: str, body: Any = None) -> Any:
        """None if the object is gone, or has changed meanwhile."""
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        request = urllib.request.Request("https://127.0.0.1:6443" + path, body and json.dumps(body).encode(), method=method,
                                         headers={"Authorization": "Bearer token", "Content-Type": kind})
        try:
            with urllib.request.urlopen(request, context=self.tls, timeout=cluster.PATIENCE) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            if error.code in (404, 409):
                return None
            raise

    def items(self, kind: str) -> list[Any]:
        return list(self.call("GET", f"/api/v1/{kind}")["items"])

    def provide_volumes(self) -> None:
        """Like network disks, the volumes can be used on any node, except a node that has a label with the volume's name."""
        while not self.stopped.wait(0.5):
            for claim in self.items("persistentvolumeclaims"):
                about = {key: claim["metadata"][key] for key in ("name", "namespace", "uid")}
                path = self.folder / f"volume-{about['uid']}"
                if not path.exists():
                    path.mkdir()
                    anywhere = {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": path.name, "operator": "DoesNotExist"}]}]}}
                    self.call("POST", "/api/v1/persistentvolumes", {"metadata": {"name": path.name}, "spec": {
                        "capacity": claim["spec"]["resources"]["requests"], "accessModes": claim["spec"]["accessModes"],
                        "storageClassName": "disks", "local": {"path": str(path)}, "nodeAffinity": anywhere, "claimRef": about}})

    def logs(self, pod: str) -> str:
        return "".join(node.logs(pod) for node in self.nodes)


if __name__ == "__main__":
    if not (FOLDER / "bin/coredns").exists() and shutil.which("micromamba"):
        shutil.rmtree(FOLDER, ignore_errors=True)
        subprocess.run(["micromamba", "create", "-q", "-y", "-p", FOLDER, "-c", "conda-forge", *PACKAGES], check=False)
    print(program("helm"))
    if etcd_release.go_program():
        print(etcd_release.program("3.6"), etcd_release.program("3.7", "etcdutl"))
