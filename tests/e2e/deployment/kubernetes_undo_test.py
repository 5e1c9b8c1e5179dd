"""Under a real kube-apiserver and controller manager, one command undoes the deletion of a namespace, also after a compaction."""

import contextlib
import json
import re
import shlex
import time
from pathlib import Path

import pytest
from api_server import TIMEOUT_SECONDS, WIDGET_DEFINITION, api_server
from console_clients import repeating
from kubernetes import program
from tool import Process, Tool

import cluster
from cluster import wait_until

pytestmark = [pytest.mark.part("containers-kubeadm"), pytest.mark.alone, pytest.mark.time_limit(900), pytest.mark.needs("kubernetes"),
              pytest.mark.no_tsan]

# The resource `widgets` must not be mistaken for the namespace of that name.
DELETED, OTHERS = "widgets", ("widgets-staging", "other")
RESOURCES = {"deployments": "/apis/apps/v1", "replicasets": "/apis/apps/v1", "widgets": "/apis/example.com/v1", "services": "/api/v1",
             "secrets": "/api/v1", "configmaps": "/api/v1", "serviceaccounts": "/api/v1"}
LABELS = {"app": "web"}


def path(namespace, resource):
    return f"{RESOURCES.get(resource, '/api/v1')}/namespaces/{namespace}/{resource}"


def metadata(api, namespace, field, resources=RESOURCES):
    return {(resource, item["metadata"]["name"]): item["metadata"][field]
            for resource in resources for item in api.call("GET", path(namespace, resource))["items"]}


def create_service(api, namespace, name, node_port=0, **spec):
    return api.call("POST", path(namespace, "services"),
                    {"metadata": {"name": name}, "spec": {"type": "NodePort", "selector": LABELS, "ports": [{"port": 80, "nodePort": node_port}], **spec}})


def has_settled(api, namespace):
    """Whether the controllers have created both Pods, and have nothing left to write."""
    status = api.call("GET", path(namespace, "deployments") + "/web")["status"]
    return status.get("updatedReplicas") == 2 and len(api.call("GET", path(namespace, "pods"))["items"]) == 2


def fill(api, namespace):
    api.call("POST", "/api/v1/namespaces", {"metadata": {"name": namespace}})
    wait_until(lambda: all(api.serves(path(namespace, name)) for name in ("serviceaccounts/default", "configmaps/kube-root-ca.crt")),
               "the controllers have prepared the namespace", TIMEOUT_SECONDS)
    # This Secret is older than its owner, and the garbage collector deletes an object whose owner is missing.
    adopted = api.call("POST", path(namespace, "secrets"), {"metadata": {"name": "adopted"}, "stringData": {"password": "apple"}})
    for number in range(80):
        api.call("POST", path(namespace, "secrets"), {"metadata": {"name": f"s{number}"}})
    widget = api.call("POST", path(namespace, "widgets"), {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "w"}})
    adopted["metadata"]["ownerReferences"] = [{"apiVersion": "example.com/v1", "kind": "Widget", "name": "w", "uid": widget["metadata"]["uid"]}]
    api.call("PUT", path(namespace, "secrets") + "/adopted", adopted)
    api.call("POST", path(namespace, "deployments"), {"metadata": {"name": "web"}, "spec": {
        "replicas": 2, "selector": {"matchLabels": LABELS},
        "template": {"metadata": {"labels": LABELS}, "spec": {"containers": [{"name": "web", "image": "web"}]}}}})
    create_service(api, namespace, "web")
    wait_until(lambda: has_settled(api, namespace), "the Deployment has its Pods", TIMEOUT_SECONDS)


@contextlib.contextmanager
def controller_manager(api, folder, elects=False):
    config = Path(folder, "kubeconfig")
    config.write_text(json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "test",
        "clusters": [{"name": "test", "cluster": {"server": f"https://127.0.0.1:{api.port}", "insecure-skip-tls-verify": True}}],
        "users": [{"name": "test", "user": {"token": "token"}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}), encoding="ascii")
    with Process([program("kube-controller-manager"), f"--kubeconfig={config}", f"--leader-elect={elects}", "--secure-port=0", "--kube-api-qps=500",
                  f"--root-ca-file={folder}/certificates/apiserver.crt", f"--flex-volume-plugin-dir={folder}/plugins"], folder) as process:
        yield process


def await_garbage_collection(api):
    """Returns once the garbage collector has seen all earlier Secrets."""
    owner = {"apiVersion": "v1", "kind": "Secret", "name": "missing", "uid": "00000000-0000-0000-0000-000000000000"}
    api.call("POST", path(DELETED, "secrets"), {"metadata": {"name": "orphan", "ownerReferences": [owner]}})
    wait_until(lambda: not api.serves(path(DELETED, "secrets/orphan")), "the garbage collector has run", TIMEOUT_SECONDS)


def test_a_deleted_namespace_returns_after_a_compaction(new_cluster):
    members = new_cluster(["kvorum"] * 3, ["--unsafe-no-fsync", *cluster.STABLE_LEADER])
    tool = Tool(members.start(extra=[f"--archive={members.folder}/archive"]).members, members.folder)
    with api_server(members, "3s") as api:
        api.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", WIDGET_DEFINITION)
        wait_until(lambda: api.serves(path("default", "widgets")), "the custom resource is served", TIMEOUT_SECONDS)
        with controller_manager(api, members.folder) as controllers:
            for namespace in (DELETED, *OTHERS):
                fill(api, namespace)
            port = create_service(api, DELETED, "port-taken")["spec"]["ports"][0]["nodePort"]
            address = create_service(api, DELETED, "address-taken")["spec"]["clusterIP"]
            uids = metadata(api, DELETED, "uid")
            namespace = api.call("GET", f"/api/v1/namespaces/{DELETED}")["metadata"]
            by_flag = ["rollback", f"--kubernetes-namespace={DELETED}", "--yes", "--to"]
            assert "still exists" in tool.run(*by_flag, namespace["resourceVersion"], status=1)

            terminating = api.call("DELETE", f"/api/v1/namespaces/{DELETED}")["metadata"]["resourceVersion"]
            wait_until(lambda: not api.serves(f"/api/v1/namespaces/{DELETED}"), "the namespace is gone", TIMEOUT_SECONDS)
            create_service(api, "other", "new-port", port)
            last = create_service(api, "other", "new-address", clusterIP=address)["metadata"]["resourceVersion"]
            wait_until(lambda: "compacted" in tool.run("get", "k", "--rev", last, status=None), "the API server compacts", TIMEOUT_SECONDS)
            others = [metadata(api, other, "resourceVersion") for other in OTHERS]

            found = tool.run("changes", "/registry/", "--since=1h", "--deleted")
            assert re.search(rf"PREFIX\n +81 +0 +0  /registry/secrets/{DELETED}/\n", found), found
            undo = shlex.split(re.search(r"(?m)^  kvorumctl (rollback .*)", found)[1])
            assert undo == ["rollback", "--kubernetes-namespace", DELETED, "--to", str(int(terminating) - 1)]
            assert "already being deleted" in tool.run(*by_flag, terminating, status=1)
            preview = tool.run(*undo)
            assert f"its node port {port} now belongs to /registry/services/specs/other/new-port" in preview
            assert f"its address {address} now belongs to /registry/services/specs/other/new-address" in preview
            assert preview.count(f"~ /registry/pods/{DELETED}/") == 2
            del uids["services", "port-taken"], uids["services", "address-taken"]
            assert f"{len(uids) + 1} restored, 0 changed, 0 deleted" in preview, preview

            tool.run(*undo, "--yes")
            wait_until(lambda: has_settled(api, DELETED), "the Deployment has new Pods", TIMEOUT_SECONDS)
            await_garbage_collection(api)
            assert metadata(api, DELETED, "uid") == uids
            assert api.call("GET", f"/api/v1/namespaces/{DELETED}")["metadata"]["uid"] == namespace["uid"]
            assert [metadata(api, other, "resourceVersion") for other in OTHERS] == others

            # As if the first run had been interrupted.
            pods = metadata(api, DELETED, "uid", ["pods"])
            tool.run("del", "--prefix", f"/registry/secrets/{DELETED}/s7")
            assert "11 keys were rolled back" in tool.run(*undo, "--yes")
            assert metadata(api, DELETED, "uid", [*RESOURCES, "pods"]) == uids | pods
            assert controllers.process.poll() is None


def create_chain(api, namespace):
    """Three Widgets, each the owner of the next."""
    owners = []
    for name in ("top", "middle", "leaf"):
        widget = api.call("POST", path(namespace, "widgets"),
                          {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": name, "ownerReferences": owners}})
        owners = [{"apiVersion": "example.com/v1", "kind": "Widget", "name": name, "uid": widget["metadata"]["uid"]}]


def test_chains_a_definition_and_a_claim_return_and_stay(new_cluster):
    members = new_cluster(["kvorum"], ["--unsafe-no-fsync"])
    tool = Tool(members.start(extra=[f"--archive={members.folder}/archive"]).members, members.folder)
    definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
    gadgets = json.loads(json.dumps(WIDGET_DEFINITION).replace("widget", "gadget").replace("Widget", "Gadget"))
    gadget, claim = "/apis/example.com/v1/namespaces/default/gadgets/g", path("default", "persistentvolumeclaims") + "/data"

    def offers(prefix):
        found = tool.run("changes", prefix, "--since=1h", "--deleted")
        return [shlex.split(command) for command in re.findall(r"(?m)^  kvorumctl (rollback .*)", found)]

    def churn(number):
        api.call("POST", path("default", "configmaps"), {"metadata": {"name": f"c{number}"}})
        api.call("DELETE", path("default", "configmaps") + f"/c{number}")

    def leader():
        lease = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-controller-manager"
        return api.serves(lease) and api.call("GET", lease)["spec"].get("holderIdentity")

    with api_server(members, "10s") as api, repeating(churn, per_second=2):
        for definition in (WIDGET_DEFINITION, gadgets):
            api.call("POST", definitions, definition)
        wait_until(lambda: api.serves(path("default", "widgets")) and api.serves(gadget[:-2]), "the resources are served", TIMEOUT_SECONDS)
        with controller_manager(api, members.folder, elects=True):
            fill(api, DELETED)
            create_chain(api, DELETED)
            api.call("POST", gadget[:-2], {"apiVersion": "example.com/v1", "kind": "Gadget", "metadata": {"name": "g"}})
            api.call("POST", claim[:-5], {"metadata": {"name": "data"},
                                          "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}})
            objects = [f"{path(DELETED, 'widgets')}/{name}" for name in ("top", "middle", "leaf")] + [gadget, claim]
            uids = {one: api.call("GET", one)["metadata"]["uid"] for one in objects}
            for one in (f"/api/v1/namespaces/{DELETED}", f"{definitions}/gadgets.example.com", claim):
                api.call("DELETE", one)
                wait_until(lambda one=one: not api.serves(one), f"{one} is gone", TIMEOUT_SECONDS)

            namespace = offers("/registry/")[0]
            assert "restart the controller manager first" in tool.run(*namespace, "--yes", status=1)
            assert not api.serves(f"/api/v1/namespaces/{DELETED}")
            earlier = leader()
        with controller_manager(api, members.folder, elects=True):
            wait_until(lambda: leader() not in {earlier, "", None}, "another controller manager leads", TIMEOUT_SECONDS)
            tool.run(*namespace, "--yes")
            (undo_gadget,) = offers("/registry/example.com/gadgets/")
            assert "its definition gadgets.example.com is gone" in tool.run(*undo_gadget, "--yes", status=1)
            for prefix in ("/registry/apiextensions.k8s.io/", "/registry/example.com/gadgets/", "/registry/persistentvolumeclaims/"):
                tool.run(*offers(prefix)[0], "--yes")
            wait_until(lambda: api.serves(gadget), "the definition is served again", TIMEOUT_SECONDS)
            end = time.monotonic() + 60
            while time.monotonic() < end:
                await_garbage_collection(api)
                found = {one: api.call("GET", one)["metadata"] for one in objects}
                assert {one: fields["uid"] for one, fields in found.items() if "deletionTimestamp" not in fields} == uids
