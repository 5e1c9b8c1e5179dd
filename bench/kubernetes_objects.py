"""The objects of a made-up Kubernetes cluster, and the requests that write them."""

import base64
import json
import random
import time
import uuid
from collections.abc import Iterator
from typing import Any, NamedTuple

Json = dict[str, Any]

PODS, NODES, NAMESPACES, CUSTOM_RESOURCES, SECRETS = 3000, 100, 40, 400, 400
LEASE_RENEWALS, NODE_REPORTS = 40, 4  # of each node
REPLICAS = (1, 1, 1, 1, 1, 2, 2, 2, 3, 3, 3, 4, 5, 6, 8, 12, 20, 30, 50)
WORDS = """account address admin agent alert api archive audit auth backend batch billing broker bucket buffer cache cart catalog
    channel checkout client cluster config consumer count database debug domain driver email endpoint engine export feature feed
    filter flag format frontend gateway graph group health host image import index ingest interval inventory invoice job kafka
    key ledger level limit listen log login max media memory message metrics min mode model name notify order path payment
    policy pool port postgres prefix price profile proxy query queue rate redis region replica report request retry route sample
    schema search server service session shard size source store stream sync task tenant thread timeout token topic trace upload
    url user version worker zone""".split()  # noqa: SIM905
REGISTRIES = ("docker.io", "ghcr.io", "quay.io", "registry.k8s.io", "europe-docker.pkg.dev", "registry.example.com")
CONDITIONS = ("PodReadyToStartContainers", "Initialized", "Ready", "ContainersReady")
NODE_CONDITIONS = (("MemoryPressure", "KubeletHasSufficientMemory", "kubelet has sufficient memory available"),
                   ("DiskPressure", "KubeletHasNoDiskPressure", "kubelet has no disk pressure"),
                   ("PIDPressure", "KubeletHasSufficientPID", "kubelet has sufficient PID available"),
                   ("Ready", "KubeletReady", "kubelet is posting ready status"))


class Request(NamedTuple):
    method: str
    path: str
    manager: str  # as managedFields names it
    body: Json


class Workload(NamedTuple):
    namespace: str
    name: str
    metadata: Json
    spec: Json


Story = Iterator[Request]  # the writes of one object, in their order


class Objects:
    """The same seed gives the same requests. The API server adds uids and times of its own."""

    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.now = 1_760_000_000.0
        # Beside common words, those that only one firm uses.
        self.own_words = ["".join(self.random.choice("bcdfghklmnprstvz") + self.random.choice("aeiou") for _ in range(self.some(2, 4)))
                          for _ in range(2000)]
        self.namespaces = [f"{self.words(2)}-{i}" for i in range(NAMESPACES)]
        self.nodes = {f"ip-{address.replace('.', '-')}.eu-west-1.compute.internal": address
                      for address in (self.address() for _ in range(NODES))}
        self.digests: dict[str, str] = {}  # by image
        self.sidecars = [self.container(self.words(2), []) for _ in range(6)]

    def some(self, least: int, most: int) -> int:
        return self.random.randint(least, most)

    def chance(self, share: float) -> bool:
        return self.random.random() < share

    def words(self, count: int, between: str = "-") -> str:
        return between.join(self.random.choice(WORDS if self.chance(0.7) else self.own_words) for _ in range(count))

    def digits(self, count: int) -> str:
        return self.random.randbytes(count // 2).hex()

    def suffix(self, count: int) -> str:
        return "".join(self.random.choices("bcdfghjklmnpqrstvwxz2456789", k=count))

    def uid(self) -> str:
        return str(uuid.UUID(bytes=self.random.randbytes(16), version=4))

    def address(self) -> str:
        return f"10.{self.some(0, 255)}.{self.some(0, 255)}.{self.some(1, 254)}"

    def time(self, fraction: str = "") -> str:
        self.now += self.random.random() / 10
        return time.strftime(f"%Y-%m-%dT%H:%M:%S{fraction}Z", time.gmtime(self.now))

    def setting(self) -> str:
        host = f"{self.words(2)}.{self.random.choice(self.namespaces)}.svc.cluster.local:{self.some(1024, 9999)}"
        return self.random.choice(("true", "false", str(self.some(1, 30000)), self.words(1), self.words(3), host, self.uid(),
                                   f"https://{host}/{self.words(2, '/')}", f"/etc/{self.words(3, '/')}.yaml"))

    def settings(self, count: int) -> Json:
        return {self.words(2, "_"): self.setting() for _ in range(count)}

    def variable(self, name: str) -> Json:
        if self.chance(0.8):
            return {"name": name, "value": self.setting()}
        source = self.random.choice(("secretKeyRef", "configMapKeyRef"))
        return {"name": name, "valueFrom": {source: {"name": self.words(2), "key": self.words(2)}}}

    def volume(self, name: str) -> Json:
        sources: Json = {"emptyDir": {}, "configMap": {"name": self.words(3)}, "secret": {"secretName": self.words(3)},
                         "persistentVolumeClaim": {"claimName": self.words(3)}}
        source = self.random.choice(list(sources))
        return {"name": name, source: sources[source]}

    def container(self, name: str, volumes: list[Json]) -> Json:
        image = f"{self.random.choice(REGISTRIES)}/{self.words(1)}/{name}:v{self.some(0, 9)}.{self.some(0, 40)}.{self.some(0, 20)}"
        self.digests[image] = f"{image.split(':')[0]}@sha256:{self.digits(64)}"
        port, memory = self.some(1024, 9999), f"{64 * self.some(1, 64)}Mi"
        variables = dict.fromkeys(self.words(self.some(2, 4), "_").upper() for _ in range(int(self.random.lognormvariate(2.4, 0.7))))
        container = {
            "name": name, "image": image, "args": [f"--{self.words(2)}={self.setting()}" for _ in range(self.some(0, 6))],
            "env": [self.variable(variable) for variable in variables], "ports": [{"name": "http", "containerPort": port}],
            "resources": {"requests": {"cpu": f"{10 * self.some(1, 200)}m", "memory": memory}, "limits": {"memory": memory}},
            "volumeMounts": [{"name": volume["name"], "mountPath": f"/var/{self.words(1)}/{volume['name']}",
                              "readOnly": self.chance(0.5)} for volume in volumes if self.chance(0.8)]}
        for probe in ("livenessProbe", "readinessProbe", "startupProbe"):
            if self.chance(0.55):
                container[probe] = {"httpGet": {"path": "/" + self.words(2, "/"), "port": port}, "periodSeconds": self.some(2, 30)}
        if self.chance(0.5):
            container["securityContext"] = {"runAsUser": self.some(1000, 65535), "capabilities": {"drop": ["ALL"]},
                                            "allowPrivilegeEscalation": False}
        return container

    def workload(self) -> Workload:
        name, template = self.words(2), self.suffix(10)
        volumes = [self.volume(f"{self.words(1)}-{i}") for i in range(self.some(0, 5))]
        spec: Json = {"volumes": volumes, "containers": [self.container(name, volumes)]}
        spec["containers"] += self.random.sample(self.sidecars, self.random.choice((0, 0, 1, 1, 2)))
        if self.chance(0.25):
            spec["initContainers"] = [{field: value for field, value in self.container(f"init-{name}", volumes).items()
                                       if not field.endswith("Probe")}]
        if self.chance(0.4):
            spec["nodeSelector"] = {"example.com/pool": self.words(1)}
            spec["tolerations"] = [{"key": self.words(2), "operator": "Exists", "effect": "NoSchedule"}]
        annotations = {f"{self.words(1)}.example.com/{self.words(2)}": self.setting() for _ in range(self.some(0, 6))}
        if self.chance(0.5):
            annotations["checksum/config"] = self.digits(64)
        if self.chance(0.25):
            annotations[f"{self.words(1)}.example.com/config"] = json.dumps(self.settings(self.some(3, 30)))
        labels = {"app.kubernetes.io/name": name, "app.kubernetes.io/instance": self.words(2), "pod-template-hash": template}
        labels |= {self.words(2): self.words(1) for _ in range(self.some(0, 5))}
        owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": f"{name}-{template}", "uid": self.uid(), "controller": True,
                 "blockOwnerDeletion": True}
        metadata = {"generateName": f"{name}-{template}-", "labels": labels, "annotations": annotations, "ownerReferences": [owner]}
        return Workload(self.random.choice(self.namespaces), f"{name}-{template}", metadata, spec)

    def container_status(self, container: Json) -> Json:
        mounts = [{"name": mount["name"], "mountPath": mount["mountPath"]} for mount in container["volumeMounts"]]
        return {"name": container["name"], "image": container["image"], "imageID": "", "ready": False, "started": False,
                "restartCount": 0, "state": {"waiting": {"reason": "ContainerCreating"}}, "volumeMounts": mounts}

    def pod(self, workload: Workload) -> Story:
        name, node = f"{workload.name}-{self.suffix(5)}", self.random.choice(list(self.nodes))
        pods = f"/api/v1/namespaces/{workload.namespace}/pods"
        yield Request("POST", pods, "kube-controller-manager", {"metadata": {"name": name, **workload.metadata}, "spec": workload.spec})
        yield Request("POST", f"{pods}/{name}/binding", "kube-scheduler", {"metadata": {"name": name}, "target": {"name": node}})
        began, address = self.time(), self.address()
        conditions = [{"type": kind, "status": str(kind == "Initialized"), "lastTransitionTime": began} for kind in CONDITIONS]
        containers = [self.container_status(container) for container in workload.spec["containers"]]
        status = {"conditions": conditions, "containerStatuses": containers, "startTime": began, "hostIP": self.nodes[node],
                  "hostIPs": [{"ip": self.nodes[node]}]}
        report = Request("PATCH", f"{pods}/{name}/status", "kubelet", {"status": status})
        yield report
        status |= {"phase": "Running", "podIP": address, "podIPs": [{"ip": address}]}
        conditions[0] |= {"status": "True", "lastTransitionTime": self.time()}
        for container, spec in zip(containers, workload.spec["containers"], strict=True):
            container |= {"containerID": f"containerd://{self.digits(64)}", "imageID": self.digests[container["image"]], "started": True,
                          "state": {"running": {"startedAt": self.time()}}, "resources": spec["resources"]}
        yield report
        yield self.event(workload.namespace, name, node, containers[0]["image"])
        for container in containers:
            container["ready"] = True
        for condition in conditions[2:]:
            condition |= {"status": "True", "lastTransitionTime": self.time()}
        yield report

    def event(self, namespace: str, pod: str, node: str, image: str) -> Request:
        reason, message = self.random.choice((
            ("Scheduled", f"Successfully assigned {namespace}/{pod} to {node}"), ("Pulling", f'Pulling image "{image}"'),
            ("Pulled", f'Successfully pulled image "{image}" in {self.some(100, 9999)}ms. Image size: {self.some(10**6, 10**9)} bytes.')))
        about = {"apiVersion": "v1", "kind": "Pod", "namespace": namespace, "name": pod, "uid": self.uid()}
        return Request("POST", f"/api/v1/namespaces/{namespace}/events", "kubelet", {
            "metadata": {"name": f"{pod}.{self.digits(16)}"}, "involvedObject": about, "reason": reason, "message": message, "count": 1,
            "type": "Normal", "source": {"component": "kubelet", "host": node}, "firstTimestamp": self.time(),
            "lastTimestamp": self.time()})

    def node(self, name: str) -> Story:
        zone = "eu-west-1" + self.random.choice("abc")
        labels = {"kubernetes.io/hostname": name, "kubernetes.io/os": "linux", "kubernetes.io/arch": "amd64",
                  "topology.kubernetes.io/zone": zone, "example.com/pool": self.words(1)}
        room = {"cpu": str(2 ** self.some(2, 6)), "memory": f"{self.some(10**7, 10**8)}Ki", "pods": "110"}
        about = {"machineID": self.digits(32), "systemUUID": self.uid(), "bootID": self.uid(), "kubeletVersion": "v1.34.3",
                 "kernelVersion": "6.12.40", "containerRuntimeVersion": "containerd://2.1.4", "osImage": "Debian GNU/Linux 13"}
        images = [{"names": [self.digests[image], image], "sizeBytes": self.some(10**6, 10**9)}
                  for image in self.random.sample(list(self.digests), self.some(15, 50))]
        addresses = [{"type": "InternalIP", "address": self.nodes[name]}, {"type": "Hostname", "address": name}]
        yield Request("POST", "/api/v1/nodes", "kubelet", {
            "metadata": {"name": name, "labels": labels}, "spec": {"providerID": f"aws:///{zone}/i-0{self.digits(16)}"},
            "status": {"capacity": room, "allocatable": room, "nodeInfo": about, "images": images, "addresses": addresses}})
        leases, began = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases", self.time()
        owner = {"apiVersion": "v1", "kind": "Node", "name": name, "uid": self.uid()}
        yield Request("POST", leases, "kubelet", {"metadata": {"name": name, "ownerReferences": [owner]},
                                                  "spec": {"holderIdentity": name, "leaseDurationSeconds": 40}})
        for renewal in range(LEASE_RENEWALS):
            yield Request("PATCH", f"{leases}/{name}", "kubelet", {"spec": {"renewTime": self.time(f".{self.some(0, 999999):06}")}})
            if renewal % (LEASE_RENEWALS // NODE_REPORTS) == 0:
                conditions = [{"type": kind, "status": str(kind == "Ready"), "reason": reason, "message": message,
                               "lastHeartbeatTime": self.time(), "lastTransitionTime": began} for kind, reason, message in NODE_CONDITIONS]
                yield Request("PATCH", f"/api/v1/nodes/{name}/status", "kubelet", {"status": {"conditions": conditions}})

    def custom_resource(self) -> Story:
        name, path = f"{self.words(2)}-{self.suffix(5)}", f"/apis/example.com/v1/namespaces/{self.random.choice(self.namespaces)}/releases"
        values = {self.words(1): self.settings(self.some(1, 10)) for _ in range(self.some(1, 10))}
        yield Request("POST", path, "helm", {"apiVersion": "example.com/v1", "kind": "Release", "metadata": {"name": name},
                                             "spec": {"chart": self.words(2), "values": values}})
        for phase in ("Progressing", "Ready"):
            yield Request("PATCH", f"{path}/{name}/status", "operator",
                          {"status": {"phase": phase, "revision": self.digits(40), "updatedAt": self.time()}})

    def secret(self) -> Story:
        data = {self.words(2): base64.b64encode(self.random.randbytes(self.random.choice((32, 64, 1200, 1700, 4000)))).decode()
                for _ in range(self.some(1, 4))}
        yield Request("POST", f"/api/v1/namespaces/{self.random.choice(self.namespaces)}/secrets", "helm",
                      {"metadata": {"name": f"{self.words(2)}-{self.suffix(5)}"}, "data": data})

    def foundation(self) -> Story:
        """What has to exist before `history`."""
        schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
        version = {"name": "v1", "served": True, "storage": True, "schema": schema, "subresources": {"status": {}}}
        yield Request("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", "helm", {
            "metadata": {"name": "releases.example.com"},
            "spec": {"group": "example.com", "scope": "Namespaced", "names": {"plural": "releases", "kind": "Release"},
                     "versions": [version]}})
        for namespace in self.namespaces:
            yield Request("POST", "/api/v1/namespaces", "helm", {"metadata": {"name": namespace}})
            yield Request("POST", f"/api/v1/namespaces/{namespace}/serviceaccounts", "helm", {"metadata": {"name": "default"}})

    def history(self) -> Story:
        """All stories, interleaved. A request is valid until the next is taken."""
        turns: list[tuple[float, Story]] = []  # a time from 0 to 1, and whose next write is then due

        def plan(story: Story, begin: float, length: float, writes: int) -> None:
            turns.extend((begin + length * self.random.random(), story) for _ in range(writes))

        pods = 0
        while pods < PODS:
            workload, rollout = self.workload(), self.random.random()
            for _ in range(min(self.random.choice(REPLICAS), PODS - pods)):
                # Half of the pods come with their workload's rollout, the others at any time.
                plan(self.pod(workload), rollout if self.chance(0.5) else self.random.random(), 0.05, 6)
                pods += 1
        for name in self.nodes:
            plan(self.node(name), 0, 1.05, 2 + LEASE_RENEWALS + NODE_REPORTS)
        for _ in range(CUSTOM_RESOURCES):
            plan(self.custom_resource(), self.random.random(), 0.05, 3)
        for _ in range(SECRETS):
            plan(self.secret(), 0, 1.05, 1)
        for _, story in sorted(turns, key=lambda turn: turn[0]):
            yield next(story)
