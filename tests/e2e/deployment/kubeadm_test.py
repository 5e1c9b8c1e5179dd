"""The image kvorum-etcd in the place of etcd's: with the manifests of kubeadm, and the settings of Talos and RKE2."""

import json
import os
import re
import shutil
import signal
import subprocess
import time
from pathlib import Path

import etcd_release
import pytest
from containers import HOST, Container, Image, Network, isolated, run
from installation import packages
from kubernetes import VERSION, program, with_nodes
from node import Node as RealNode
from node import image_of
from tool import Process

import cluster
from cluster import wait_until

pytestmark = [
    pytest.mark.part("containers-kubeadm"),
    pytest.mark.busy,
    pytest.mark.time_limit(900),
    pytest.mark.needs("bare_system", "kubernetes"),
    pytest.mark.no_tsan,
]

TIMEOUT_SECONDS = 3 * cluster.PATIENCE
KVORUMUTL = Path(cluster.KVORUM).with_name("kvorumutl")
MANUAL = Path(__file__).resolve().parents[3] / "docs/guide/kubernetes.md"


def images(folder):
    """Kvorum's image, and an image with the etcd that this kubeadm installs."""
    cluster.skip_unless(etcd_release.go_program(), "etcd 3.6 needs Go")
    return Image.load(next(Path(packages()).glob("kvorum-etcd-*.image.tar")), folder), Image.around(etcd_release.program("3.6"))


class Node:
    """A machine of the control plane."""

    def __init__(self, folder, name):
        self.name, self.folder, self.network = name, folder, Network()
        self.paths = {path: folder / name / path[1:] for path in ("/etc/kubernetes", "/var/lib/etcd")}
        for inside, outside in self.paths.items():
            os.makedirs(inside, exist_ok=True)
            outside.mkdir(parents=True, mode=0o700)
        self.config = self.paths["/etc/kubernetes"]
        self.containers = {}

    def kubeadm(self, *words):
        mounts = "".join(f"mount --bind {outside} {inside}; " for inside, outside in self.paths.items())
        return [*self.network.enter, "unshare", "--uts", "sh", "-ec", f'hostname {self.name}; {mounts} exec "$@"', "-",
                program("kubeadm"), *words]

    def init(self, *phase, patches=None, **cluster_settings):
        settings = self.folder / "kubeadm.yaml"
        parts = [{"kind": "InitConfiguration", "localAPIEndpoint": {"advertiseAddress": self.network.address}, "patches": patches},
                 {"kind": "ClusterConfiguration", "kubernetesVersion": f"v{VERSION}", "encryptionAlgorithm": "ECDSA-P256",
                  "controlPlaneEndpoint": f"{self.network.address}:6443", **cluster_settings}]
        settings.write_text("\n---\n".join(json.dumps({"apiVersion": "kubeadm.k8s.io/v1beta4"} | one) for one in parts), encoding="ascii")
        run(*self.kubeadm("init", "phase", *phase, "--config", settings))

    def manifest(self, name):
        return json.loads(run(program("kubectl"), "patch", "--local", "--patch={}", "-o", "json", "-f", self.config / f"manifests/{name}.yaml"))

    def outside(self, path):
        return next((f"{outside}{path.removeprefix(inside)}" for inside, outside in self.paths.items() if path.startswith(inside)), None)

    def start(self, name, image):
        """Starts the static pod, and waits until all probes pass."""
        pod = self.manifest(name)["spec"]
        (spec,) = pod["containers"]
        volumes = {one["name"]: self.outside(one["hostPath"]["path"]) for one in pod["volumes"]}
        mounts = {one["mountPath"]: (volumes[one["name"]], one.get("readOnly")) for one in spec["volumeMounts"] if volumes[one["name"]]}
        variables = {one["name"]: one["value"] for one in spec.get("env", [])}
        container = self.containers[name] = Container(image, spec, self.network, mounts, self.folder / f"{self.name}-{name}.log", variables)
        for probe in ("startupProbe", "livenessProbe", "readinessProbe"):
            wait_until(lambda probe=probe: not container.is_running() or self.network.passes(spec[probe], spec),
                       f"{name} passes its {probe}", TIMEOUT_SECONDS)
        return container

    def replace(self, image):
        assert self.containers["etcd"].is_running()
        self.containers["etcd"].stop()
        assert self.start("etcd", image).is_running()

    def etcdctl(self, *words):
        folder = "/etc/kubernetes/pki/etcd"
        return self.containers["etcd"].run("etcdctl", f"--cacert={folder}/ca.crt", f"--cert={folder}/server.crt",
                                           f"--key={folder}/server.key", *words)


class FirstNode(Node):
    def __init__(self, folder, image):
        super().__init__(folder, "node1")
        for phase in ("certs all", "kubeconfig super-admin", "etcd local", "control-plane apiserver"):
            self.init(*phase.split())
        (self.config / "admin.conf").write_bytes((self.config / "super-admin.conf").read_bytes())
        self.kubectl = [program("kubectl"), f"--kubeconfig={self.config}/admin.conf", f"--cache-dir={folder}/cache"]
        self.start("etcd", image)
        self.start_api_server()
        self.made = []

    def start_api_server(self):
        assert self.start("kube-apiserver", Image.around(program("kube-apiserver"))).is_running()

    def write(self):
        name = f"object{len(self.made)}"
        manifest = json.dumps({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}})
        wait_until(lambda: run(*self.kubectl, "apply", "-f", "-", text=manifest, check=False), f"{name} is made", TIMEOUT_SECONDS)
        self.made.append(f"configmap/{name}")
        return self.made[-1]

    def has_all_objects(self):
        return run(*self.kubectl, "get", "configmaps", "-o", "name").split() == sorted(self.made)

    def publish(self, node, name="etcd"):
        """Publishes a static pod, as a kubelet does."""
        pod = node.manifest(name)
        pod["metadata"]["name"] = f"{name}-{node.name}"
        pod["metadata"].setdefault("annotations", {})["kubernetes.io/config.mirror"] = "1"
        pod["spec"]["nodeName"] = node.name
        run(*self.kubectl, "create", "-f", "-", text=json.dumps(pod))

    def join(self, name, image):
        """kubeadm adds a learner, and promotes the learner once ready."""
        node = Node(self.folder, name)
        run("sh", "-ec", f"cd {self.config}; cp --parents admin.conf pki/*ca.* pki/sa.* pki/etcd/ca.* {node.config}")
        flags = ["--control-plane", f"--apiserver-advertise-address={node.network.address}"]
        found_by = ["--discovery-file=/etc/kubernetes/admin.conf"]
        run(*node.kubeadm("join", "phase", "control-plane-prepare", "certs", *flags, *found_by))
        with Process(node.kubeadm("join", "phase", "etcd-join", *flags), self.folder) as kubeadm:
            kubeadm.wait_for("Creating static Pod manifest")
            wait_until((node.config / "manifests/etcd.yaml").exists, "kubeadm writes the manifest")
            node.start("etcd", image)
            assert kubeadm.process.wait(TIMEOUT_SECONDS) == 0, kubeadm.output()
        self.publish(node)
        return node


def test_one_member_changes_its_image_and_back():
    def test(folder):
        ours, etcd = images(folder)
        node = FirstNode(folder, etcd)
        for image in (ours, ours, etcd, ours):
            node.write()
            node.replace(image)
        node.etcdctl(*re.search(r"`etcdctl (settings set .*?)`", MANUAL.read_text(encoding="utf-8"))[1].split())
        node.write()

        # A user who has not read the manual switches back to etcd after a crash.
        node.containers["kube-apiserver"].stop(signal.SIGKILL)
        node.containers["etcd"].stop(signal.SIGKILL)
        assert not node.start("etcd", etcd).is_running()
        node.start("etcd", ours)
        node.etcdctl("snapshot", "save", "/var/lib/etcd/backup.db")
        status = node.containers["etcd"].run("etcdutl", "snapshot", "status", "/var/lib/etcd/backup.db", "-w", "json")
        assert node.etcdctl("--endpoints", "127.0.0.1:2379", "-w", "json", "snapshot", "status", "/var/lib/etcd/backup.db") == status
        node.etcdctl("snapshot", "restore", "/var/lib/etcd/backup.db", "--data-dir", "/var/lib/etcd/of-a-job")
        assert (node.paths["/var/lib/etcd"] / "of-a-job/member/wal").exists()
        node.replace(etcd)

        node.containers["etcd"].stop()
        data = node.paths["/var/lib/etcd"]
        url = f"https://{node.network.address}:2380"
        run(etcd_release.program("3.7", "etcdutl"), "snapshot", "restore", data / "backup.db", f"--data-dir={data}/restored",
            "--name=node1", f"--initial-cluster=node1={url}", f"--initial-advertise-peer-urls={url}")
        run("sh", "-ec", f"cd {data}; rm -r member; mv restored/member .")
        node.start("etcd", ours)
        node.start_api_server()
        assert node.has_all_objects()

    isolated(test)


def test_the_manuals_archive_is_restored_under_an_api_server():
    def test(folder):
        ours, _ = images(folder)
        manual = MANUAL.read_text(encoding="utf-8")
        node = FirstNode(folder, ours)
        archive = node.paths["/var/lib/archive"] = folder / "archive"
        for path in (archive, Path("/var/lib/archive"), folder / "patches"):
            path.mkdir()

        def regenerate(name):
            patch = re.search(r"```yaml\n(spec:\n  containers.*?)```", manual, re.DOTALL)[1]
            (folder / "patches/etcd-archive.yaml").write_text(patch.replace("/srv/", "/var/lib/").replace("first", name))
            node.init("etcd", "local", patches={"directory": f"{folder}/patches"})

        def write_and_archive(name):
            key = f"/registry/configmaps/default/{node.write().partition('/')[2]}"
            wait_until(lambda: run(KVORUMUTL, "export", archive / name, key, check=False), "the object is archived", TIMEOUT_SECONDS)

        regenerate("first")
        node.replace(ours)
        write_and_archive("first")
        moment = int(time.time()) + 1
        wait_until(lambda: time.time() > moment + 1, "the moment has passed")
        write_and_archive("first")
        node.made.pop()

        node.containers["etcd"].stop()
        words = re.search(r"^kvorumutl (restore .*?) \\$", manual, re.MULTILINE)[1]
        words = words.replace("/srv/archive", str(archive)).replace("10:30", time.strftime("%FT%TZ", time.gmtime(moment)))
        run(KVORUMUTL, *words.replace("restored", f"{folder}/restored").split(), f"--initial-cluster=node1=https://{node.network.address}:2380")
        data = node.paths["/var/lib/etcd"]
        run("sh", "-ec", f"mv {data}/member {folder}/old; cp -r {folder}/restored/node1/member {data}")
        regenerate("second")
        assert node.start("etcd", ours).is_running()
        wait_until(lambda: run(*node.kubectl, "get", "--raw=/readyz", check=False) and node.has_all_objects(), "the later object is gone", TIMEOUT_SECONDS)
        write_and_archive("second")

    isolated(test)


def test_three_members_are_replaced_under_an_api_server():
    def test(folder):
        ours, etcd = images(folder)
        first = FirstNode(folder, etcd)
        first.init("upload-config", "kubeadm")
        first.init("upload-config", "kubelet")
        first.publish(first)
        nodes = [first, first.join("node2", ours), first.join("node3", ours)]
        assert [one.get("isLearner") for one in json.loads(nodes[1].etcdctl("member", "list", "-w", "json"))["members"]] == [None] * 3
        with Process([*first.kubectl, "get", "configmaps", "--watch", "-o", "name"], folder) as watch:
            watch.wait_for(first.write())
            for node, image in [(first, ours), *((node, etcd) for node in nodes), (nodes[1], ours), (first, ours)]:
                node.replace(image)
                watch.wait_for(first.write())
            assert watch.output().split() == first.made
        assert first.has_all_objects()

    isolated(test)


@pytest.mark.parametrize("running", ["3.7.1-0", "3.7.99-kvorum.1.0.0-rc.1", "3.7.99-kvorum.1.2.0.rc.1"])
def test_kubeadm_upgrade_does_not_skip_the_tag_of_the_manual(running):
    def test(folder):
        ours, etcd = images(folder)
        node = FirstNode(folder, etcd)
        node.write()
        node.init("etcd", "local", etcd={"local": {"imageTag": running}})
        for phase in ("kubeconfig kubelet", "control-plane controller-manager", "control-plane scheduler", "upload-config kubelet"):
            node.init(*phase.split())
        tag = re.search(r"imageTag: (\S+)", MANUAL.read_text(encoding="utf-8"))[1].replace("VERSION", "1.2.0")
        node.init("upload-config", "kubeadm", etcd={"local": {"imageTag": tag}})
        metadata = {"name": node.name, "annotations": {"kubeadm.alpha.kubernetes.io/cri-socket": f"unix://{folder}/unused.sock"}}
        run(*node.kubectl, "create", "-f", "-", text=json.dumps({"apiVersion": "v1", "kind": "Node", "metadata": metadata}))
        for name in ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"):
            node.publish(node, name)
        with Process(node.kubeadm("upgrade", "node", "phase", "control-plane", "--certificate-renewal=false"), folder) as kubeadm:
            kubeadm.wait_for("Waiting for the kubelet to restart the component")
            assert node.manifest("etcd")["spec"]["containers"][0]["image"].endswith(tag), kubeadm.output()
        node.replace(ours)
        node.write()
        assert node.has_all_objects()

    isolated(test)


def test_kubeadm_goes_back_to_an_old_etcd_after_a_kill():
    """Runs the manual's commands under a real kubelet."""
    def test(folder):
        old = shutil.which("etcd")
        manual = MANUAL.read_text(encoding="utf-8")
        release = re.search(r"Version: (3\.\d+)", run(old, "--version"))[1]
        Path("/etc/kubernetes/manifests").mkdir(parents=True)
        node = RealNode(folder, 0, [program("kubelet")], [next(Path(packages()).glob("kvorum-etcd-*.image.tar")),
                                                          image_of(folder / "old.tar", f"localhost/etcd:{release}.0-0", {"/usr/bin/etcd": old})],
                        staticPodPath="/etc/kubernetes/manifests")
        ours = next(name for name in node.ctr("images", "list", "--quiet").split() if "/kvorum-etcd:" in name and "@" not in name)
        node.ctr("images", "tag", ours, "localhost/etcd:3.7.99-kvorum.VERSION.release")
        patch = re.search(r"```yaml\n(spec:\n  initContainers.*?)```", manual, re.DOTALL)[1]
        (folder / "patches").mkdir()
        (folder / "patches/etcd.yaml").write_text(patch.replace("REGISTRY", "localhost").replace("3.5", release))

        def kubeadm(tag, *words, **settings):
            parts = [{"kind": "InitConfiguration", "localAPIEndpoint": {"advertiseAddress": HOST},
                      "nodeRegistration": {"name": node.name, "criSocket": f"unix://{node.socket}"}, **settings},
                     {"kind": "ClusterConfiguration", "kubernetesVersion": f"v{VERSION}", "encryptionAlgorithm": "ECDSA-P256",
                      "etcd": {"local": {"imageRepository": "localhost", "imageTag": tag, "dataDir": str(folder / "data"),
                                         "extraArgs": [{"name": "snapshot-count", "value": "5"}]}}}]
            (folder / "kubeadm.yaml").write_text("\n---\n".join(json.dumps({"apiVersion": "kubeadm.k8s.io/v1beta4"} | one) for one in parts))
            run(program("kubeadm"), "init", "phase", *words, "--config", folder / "kubeadm.yaml")

        def etcdctl(*words):
            files = "/etc/kubernetes/pki/etcd"
            return run("etcdctl", f"--endpoints=https://{HOST}:2379", f"--cacert={files}/ca.crt", f"--cert={files}/peer.crt",
                       f"--key={files}/peer.key", *words, check=False) or ""

        written = []

        def serves(version, times=20):
            wait_until(lambda: f'"version":"{version}' in etcdctl("endpoint", "status", "-w", "json"), f"{version} serves", TIMEOUT_SECONDS)
            assert etcdctl("get", "k", "--prefix", "--keys-only").split() == written
            for _ in range(times):
                written.append(f"k{len(written):03}")
                assert etcdctl("put", written[-1], "v") == "OK\n"

        def server():
            return int(run("pgrep", "-x", "etcd"))

        kubeadm(f"{release}.0-0", "certs", "all")
        kubeadm(f"{release}.0-0", "etcd", "local")
        serves(release)
        kubeadm("3.7.99-kvorum.VERSION.release", "etcd", "local")
        serves("3.7")
        os.kill(server(), signal.SIGTERM)
        wait_until(lambda: "has no newer data" in node.logs("etcd-node0"), "a restart imports nothing", TIMEOUT_SECONDS)
        serves("3.7")

        os.kill(server(), signal.SIGSTOP)  # so that the kubelet has to kill the server
        kubeadm(f"{release}.0-0", "etcd", "local", patches={"directory": f"{folder}/patches"})
        serves(release)
        assert "updated storage version" in node.logs("etcd-node0")
        manifest = Path("/etc/kubernetes/manifests/etcd.yaml")
        manifest.write_text(manifest.read_text().replace("failureThreshold: 8", "failureThreshold: 9"))
        wait_until(lambda: "nothing to convert" in node.logs("etcd-node0"), "the patch may stay", TIMEOUT_SECONDS)
        serves(release)

    with_nodes(test)


def test_it_has_etcds_layout_and_takes_the_settings_of_talos_and_rke2():
    def test(folder):
        ours, _ = images(folder)
        assert not ours.config.get("Entrypoint") and [one.split("=")[0] for one in ours.config["Env"]] == ["PATH"]
        assert (ours.root / "usr/share/doc/kvorum/sbom.cdx.json").exists()
        node = Node(folder, "node1")
        node.init("certs", "all")
        pki, peer = "/etc/kubernetes/pki/etcd", f"https://{node.network.address}:2380"
        files = {"cert-file": f"{pki}/peer.crt", "key-file": f"{pki}/peer.key", "trusted-ca-file": f"{pki}/ca.crt", "client-cert-auth": True}
        common = {"name": "node1", "data-dir": "/var/lib/etcd", "initial-advertise-peer-urls": peer, "initial-cluster": f"node1={peer}",
                  "initial-cluster-state": "new", "advertise-client-urls": f"https://{node.network.address}:2379",
                  "experimental-initial-corrupt-check": True}
        talos = common | files | {f"peer-{name}": value for name, value in files.items()} | {
            "auto-tls": False, "peer-auto-tls": False, "listen-peer-urls": "https://0.0.0.0:2380", "listen-client-urls": "https://0.0.0.0:2379",
            "experimental-watch-progress-notify-interval": "5s", "experimental-compact-hash-check-enabled": True}
        rke2 = common | {
            "client-transport-security": files, "peer-transport-security": files, "election-timeout": 5000, "heartbeat-interval": 500,
            "listen-client-urls": "https://127.0.0.1:2379", "listen-client-http-urls": "https://127.0.0.1:2382", "listen-peer-urls": peer,
            "listen-metrics-urls": "http://127.0.0.1:2381", "log-outputs": ["stderr"], "logger": "zap", "snapshot-count": 10000,
            "experimental-watch-progress-notify-interval": 5_000_000_000, "socket-options": {"reuse-address": True, "reuse-port": True}}
        (node.config / "config").write_text(json.dumps(rke2), encoding="ascii")
        run("chown", "-R", "60:60", folder / "node1")
        mounts = {inside: (outside, False) for inside, outside in node.paths.items()}
        for spec in ({"command": ["/usr/local/bin/etcd", *(f"--{name}={value}" for name, value in talos.items())]},
                     {"command": ["etcd"], "args": ["--config-file=/etc/kubernetes/config"]}):
            log = folder / f"{len(spec)}.log"
            container = node.containers["etcd"] = Container(ours, spec, node.network, mounts, log, user=60)
            wait_until(lambda log=log: "ready to serve" in log.read_text(), "it serves")
            node.etcdctl("put", f"k{len(spec)}", "v")
            assert node.etcdctl("get", "k1") == "k1\nv\n" and container.stop() == 0

        container = Container(ours, {}, node.network, {"/var/lib/etcd": (node.paths["/var/lib/etcd"], False)}, folder / "plain.log", user=60)
        wait_until(lambda: "ready to serve" in (folder / "plain.log").read_text(), "its own command serves")
        for name in ("etcdctl", "etcdutl"):
            assert container.run(name, "version").startswith(f"{name} version: 3.7")
        for path, status in (("/health", "200"), ("/v2/keys", "404"), ("/console", "404")):
            assert subprocess.getoutput(f"{' '.join(node.network.enter)} curl -so /dev/null -w %{{http_code}} 127.0.0.1:2379{path}") == status

    isolated(test)
