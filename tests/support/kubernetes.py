"""Kubernetes' own programs, from conda-forge, and a kubelet of ours for them. Run by itself, it installs the programs."""

import base64
import json
import os
import shutil
import signal
import ssl
import subprocess
import threading
import time
import urllib.error
import urllib.request
from pathlib import Path

import etcd_release
from containers import HOST, Container, Network, run

import cluster

VERSION = "1.34.3"
PACKAGES = [f"kubernetes-{part}={VERSION}" for part in ("server", "node", "client")] + ["kubernetes-helm=4.2.0"]
FOLDER = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "kvorum", f"kubernetes-{VERSION}")
NODES = 7


def program(name):
    cluster.skip_unless((FOLDER / "bin/helm").exists(), "Kubernetes' programs are missing: micromamba installs them")
    return str(FOLDER / "bin" / name)


class ControlPlane:
    """An API server on Kvorum, with the scheduler and the controllers that a StatefulSet needs."""

    def __init__(self, folder):
        self.folder = folder
        self.store = cluster.Member("kvorum", "store", str(folder / "store"), ["--unsafe-no-fsync"])
        self.store.start()
        key, tokens, config = folder / "key.pem", folder / "tokens.csv", folder / "kubeconfig"
        run("openssl", "genrsa", "-out", key)
        tokens.write_text("token,admin,admin,system:masters\n", encoding="ascii")
        config.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": "https://127.0.0.1:6443", "insecure-skip-tls-verify": True}}],
            "users": [{"name": "test", "user": {"token": "token"}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}), encoding="ascii")
        os.environ.update(KUBECONFIG=str(config), KUBECACHEDIR=str(folder / "cache"), HELM_CACHE_HOME=str(folder / "cache"))
        self.tls = ssl.create_default_context()
        self.tls.check_hostname, self.tls.verify_mode = False, ssl.CERT_NONE
        self.start("kube-apiserver", f"--etcd-servers=http://{self.store.endpoint}", f"--cert-dir={folder}/certificates",
                   f"--token-auth-file={tokens}", f"--service-account-key-file={key}", f"--service-account-signing-key-file={key}",
                   "--service-account-issuer=test", "--service-cluster-ip-range=10.96.0.0/16", f"--advertise-address={HOST}",
                   "--disable-admission-plugins=TaintNodesByCondition")
        cluster.wait_until(self.is_ready, "the API server is ready", 3 * cluster.PATIENCE)
        common = [f"--kubeconfig={config}", "--leader-elect=false", "--secure-port=0"]
        self.start("kube-scheduler", *common)
        self.start("kube-controller-manager", *common,
                   "--controllers=statefulset,disruption,persistentvolume-binder,pvc-protection,garbagecollector,endpointslice")

    def start(self, name, *flags):
        with open(self.folder / f"{name}.log", "wb") as log:
            subprocess.Popen([program(name), *flags], stdout=log, stderr=log)

    def is_ready(self):
        try:
            return self.call("GET", "/api/v1/namespaces/default")
        except OSError:
            return False

    def call(self, method, path, body=None):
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


class Pod:
    """Runs a pod's container at a new address, restarts it, probes it and reports it, until the pod is deleted."""

    def __init__(self, kubelet, pod):
        self.kubelet, self.api, self.spec, self.uid = kubelet, kubelet.api, pod["spec"], pod["metadata"]["uid"]
        self.name, self.namespace = pod["metadata"]["name"], f"/api/v1/namespaces/{pod['metadata']['namespace']}"
        self.network = Network()
        self.is_deleted = False
        self.container = self.start()
        threading.Thread(target=self.look_after, daemon=True).start()

    def secret(self, name):
        data = self.api.call("GET", f"{self.namespace}/secrets/{name}")["data"]
        return {key: base64.b64decode(value).decode() for key, value in data.items()}

    def volume(self, volume):
        if "hostPath" in volume:
            return volume["hostPath"]["path"]
        if claim := volume.get("persistentVolumeClaim"):
            path = self.kubelet.folder / self.api.call("GET", f"{self.namespace}/persistentvolumeclaims/{claim['claimName']}")["spec"]["volumeName"]
            path.mkdir(exist_ok=True)
            os.chown(path, 0, self.spec["securityContext"]["fsGroup"])
            path.chmod(0o2770)
            return path
        path = self.kubelet.folder / f"{self.uid}-{volume['name']}"
        path.mkdir(exist_ok=True)
        for key, value in self.secret(volume["secret"]["secretName"]).items():
            (path / key).write_text(value, encoding="utf-8")
        return path

    def value(self, variable):
        if "value" in variable:
            return variable["value"]
        if secret := variable["valueFrom"].get("secretKeyRef"):
            return self.secret(secret["name"])[secret["key"]]
        return {"metadata.name": self.name}[variable["valueFrom"]["fieldRef"]["fieldPath"]]

    def start(self):
        (spec,) = self.spec["containers"]
        assert any(tag.endswith("/" + spec["image"]) for tag in self.kubelet.image.tags), spec["image"]
        volumes = {one["name"]: self.volume(one) for one in self.spec["volumes"]}
        mounts = {one["mountPath"]: (volumes[one["name"]], one.get("readOnly")) for one in spec["volumeMounts"]}
        mounts["/etc/resolv.conf"] = (self.kubelet.folder / "resolv.conf", True)
        return Container(self.kubelet.image, spec, self.network, mounts, self.kubelet.folder / f"{self.name}.log",
                         {one["name"]: self.value(one) for one in spec["env"]}, self.spec["securityContext"]["runAsUser"])

    def look_after(self):
        (spec,) = self.spec["containers"]
        path, reported = f"{self.namespace}/pods/{self.name}", None
        while not self.is_deleted:
            if not self.container.is_running():
                self.kubelet.restarts.append(self.name)
                self.container = self.start()
            if (is_ready := self.network.passes(spec["readinessProbe"], spec)) != reported:
                reported = is_ready
                condition = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": time.strftime("%FT%TZ", time.gmtime())}
                self.api.call("PATCH", path + "/status", {"status": {"phase": "Running", "podIP": self.network.address,
                                                                     "conditions": [condition]}})
            self.kubelet.stopped.wait(0.5)
        self.container.stop()
        self.network.close()
        self.api.call("DELETE", path, {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})


class Kubelet:
    """For seven nodes in three zones. It also makes the volumes that are claimed, and serves the names of headless services."""

    def __init__(self, api, image):
        self.api, self.image, self.folder = api, image, api.folder
        self.pods = {}
        self.restarts = []
        self.stopped = threading.Event()
        for i in range(NODES):
            room = {"cpu": "8", "memory": "16Gi", "pods": "100"}
            labels = {"kubernetes.io/hostname": f"node{i}", "topology.kubernetes.io/zone": "abc"[i % 3]}
            api.call("POST", "/api/v1/nodes", {"metadata": {"name": f"node{i}", "labels": labels},
                                               "status": {"capacity": room, "allocatable": room}})
        (self.folder / "resolv.conf").write_text(
            f"nameserver {HOST}\nsearch default.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n", encoding="ascii")
        self.names = self.folder / "names"
        self.names.touch()
        self.dns = subprocess.Popen(["/usr/sbin/dnsmasq", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--keep-in-foreground",
                                     "--bind-interfaces", f"--listen-address={HOST}", "--local=/#/", "--pid-file", "--user=root",
                                     "--log-facility=/dev/null", f"--addn-hosts={self.names}"])
        threading.Thread(target=self.follow, daemon=True).start()

    def follow(self):
        while not self.stopped.wait(0.2):
            for claim in self.api.call("GET", "/api/v1/persistentvolumeclaims")["items"]:
                if "volumeName" not in claim["spec"]:
                    self.provide(claim)
            for pod in self.api.call("GET", "/api/v1/pods")["items"]:
                uid = pod["metadata"]["uid"]
                if "nodeName" in pod["spec"] and uid not in self.pods:
                    self.pods[uid] = Pod(self, pod)
                if "deletionTimestamp" in pod["metadata"] and uid in self.pods:
                    self.pods[uid].is_deleted = True
            self.publish_names()

    def provide(self, claim):
        about = {key: claim["metadata"][key] for key in ("name", "namespace", "uid")}
        self.api.call("POST", "/api/v1/persistentvolumes", {"metadata": {"name": "volume-" + about["uid"]}, "spec": {
            "capacity": claim["spec"]["resources"]["requests"], "accessModes": claim["spec"]["accessModes"],
            "hostPath": {"path": "/unused"}, "claimRef": about}})

    def publish_names(self):
        names = ""
        for one in self.api.call("GET", "/apis/discovery.k8s.io/v1/endpointslices")["items"]:
            domain = f"{one['metadata']['labels']['kubernetes.io/service-name']}.{one['metadata']['namespace']}.svc.cluster.local"
            for end in one["endpoints"] or []:
                if end["conditions"]["ready"]:
                    own = f"{end['hostname']}.{domain}" if "hostname" in end else ""
                    names += f"{end['addresses'][0]} {own} {domain}\n"
        if names != self.names.read_text(encoding="ascii"):
            self.names.write_text(names, encoding="ascii")
            self.dns.send_signal(signal.SIGHUP)

    def pod(self, name):
        return next((pod for pod in list(self.pods.values()) if pod.name == name and not pod.is_deleted), None)


if __name__ == "__main__":
    if not (FOLDER / "bin/helm").exists() and shutil.which("micromamba"):
        subprocess.run(["micromamba", "create", "-q", "-y", "-p", FOLDER, "-c", "conda-forge", *PACKAGES], check=False)
    print(program("helm"))
    if etcd_release.go_program():
        print(etcd_release.program("3.6"), etcd_release.program("3.7", "etcdutl"))
