"""Under a real kube-apiserver, neither rewritten nor growing objects nor a flooded resource stop the cluster."""

import concurrent.futures
import contextlib
import json
import random
import re
import threading

import pytest
from api_server import MAPS, TIMEOUT_SECONDS, WIDGET_DEFINITION, api_server, renew_lease
from tool import Tool

import cluster
from cluster import wait_until

pytestmark = [pytest.mark.part("containers-kubeadm"), pytest.mark.alone, pytest.mark.time_limit(900), pytest.mark.needs("kubernetes"),
              pytest.mark.no_tsan]

QUOTA = 16 << 20
PREFIX_QUOTA = QUOTA // 4
OBJECT_BYTES = 400_000
WIDGET_BYTES = 50_000
ACCOUNTS = "/api/v1/namespaces/default/serviceaccounts"
WIDGETS = "/apis/example.com/v1/namespaces/default/widgets"


def flood(api):
    """Tries to create twice as much as the database can hold. Returns the number of objects that were created."""
    created = 0
    for number in range(2 * QUOTA // WIDGET_BYTES):
        widget = {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": f"w{number}"}, "spec": cluster.noise(WIDGET_BYTES)}
        with api.request("POST", WIDGETS, widget) as response:
            body = response.read()
            assert response.status == 201 or (response.status == 500 and b"prefix quota exceeded" in body), body[:500]
            created += response.status == 201
    return created


def follow_counter(api, stop):
    """As an informer does, until the object is deleted: lists, watches, and lists again once the watch has expired."""
    while not stop.is_set():
        listed = api.call("GET", f"{MAPS}?fieldSelector=metadata.name=hot")
        if not listed["items"]:
            return
        count, version = int(listed["items"][0]["data"]["count"]), listed["metadata"]["resourceVersion"]
        while version and not stop.is_set():
            with api.request("GET", f"{MAPS}?fieldSelector=metadata.name=hot&watch=1&timeoutSeconds=10&resourceVersion={version}") as events:
                for event in map(json.loads, events):
                    if event["type"] == "ERROR":
                        assert event["object"]["code"] == 410, event
                        version = None
                        break
                    if event["type"] == "DELETED":
                        assert int(event["object"]["data"]["count"]) == count, "the watch has missed the last changes"
                        return
                    count, version = count + 1, event["object"]["metadata"]["resourceVersion"]
                    assert int(event["object"]["data"]["count"]) == count, "the watch has missed a change"


def grow(api):
    """Creates small objects, and then tries to fill them with twice as much as the database can hold. Returns the number of refusals."""
    names = [f"s{number}" for number in range(2 * QUOTA // OBJECT_BYTES)]
    for name in names:
        api.call("POST", ACCOUNTS, {"metadata": {"name": name, "finalizers": ["example.com/keep"]}})
    refusals = 0
    for size in (OBJECT_BYTES // 2, OBJECT_BYTES // 100):
        for name in names:
            account = api.call("GET", f"{ACCOUNTS}/{name}")
            account["metadata"].setdefault("annotations", {})[f"report{size}"] = cluster.noise(size)
            with api.request("PUT", f"{ACCOUNTS}/{name}", account) as response:
                body = response.read()
                assert response.status == 200 or b"no room for larger values" in body, body[:500]
                refusals += response.status != 200
    for name in names:
        assert api.call("DELETE", f"{ACCOUNTS}/{name}")["metadata"]["deletionTimestamp"]
    for name in names:
        account = api.call("GET", f"{ACCOUNTS}/{name}")
        api.call("PUT", f"{ACCOUNTS}/{name}", account | {"metadata": account["metadata"] | {"finalizers": []}})
    return refusals


def test_an_ordinary_load_loses_no_history(new_cluster):
    """Random updates leave the pages half empty, while the records take little more than half of the quota."""
    quota, chance = QUOTA // 4, random.Random(1)
    members = new_cluster(["kvorum"], [f"--quota-backend-bytes={quota}", "--auto-maintenance", "--unsafe-no-fsync", "--compression=false"]).start()
    tool, (member,) = Tool(members.members, members.folder), members.members
    with api_server(members, "1s") as api:
        wait_until(lambda: tool.run("get", "compact_rev_key"), "the API server compacts", TIMEOUT_SECONDS)
        names = [f"m{number}" for number in range(quota // 2 // 1200)]
        for name in names:
            api.call("POST", MAPS, {"metadata": {"name": name}, "data": {"v": cluster.noise(850)}})
        for name in chance.choices(names, k=2 * len(names)):
            api.call("PUT", f"{MAPS}/{name}", {"metadata": {"name": name}, "data": {"v": cluster.noise(850)}})
    assert int(member.status()["dbSizeInUse"]) > quota // 2
    assert "ahead of Kubernetes" not in cluster.tail(member.log_path, 100_000) and not tool.run("alarm", "list")


def test_one_object_is_rewritten_for_ten_times_the_quota_beside_a_flood(new_cluster):
    members = new_cluster(["kvorum"] * 3, [f"--quota-backend-bytes={QUOTA}", "--auto-compaction-retention=8", "--unsafe-no-fsync",
                                           *cluster.STABLE_LEADER]).start()
    tool, stop = Tool(members.members, members.folder), threading.Event()
    tool.run("settings", "set", "auto-maintenance", "on")
    tool.run("quota", "set", "/registry/*/", f"--bytes={PREFIX_QUOTA}", "--keys=200000")
    tool.run("quota", "set", "/registry/leases/", "--keys=unlimited")
    with api_server(members, "20s") as api, concurrent.futures.ThreadPoolExecutor() as threads, contextlib.ExitStack() as cleanup:
        cleanup.callback(stop.set)
        api.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", WIDGET_DEFINITION)
        wait_until(lambda: api.serves(WIDGETS), "the custom resource is served", TIMEOUT_SECONDS)
        count = 0
        api.call("POST", MAPS, {"metadata": {"name": "hot"}, "data": {"count": "0"}})
        wait_until(lambda: tool.run("get", "compact_rev_key"), "the API server compacts", TIMEOUT_SECONDS)
        renewals, watch = threads.submit(renew_lease, api, stop), threads.submit(follow_counter, api, stop)
        widgets, growth = threads.submit(flood, api), threads.submit(grow, api)

        def rewrite(total_bytes):
            nonlocal count
            for _ in range(total_bytes // OBJECT_BYTES + 1):
                count += 1
                api.call("PUT", f"{MAPS}/hot", {"metadata": {"name": "hot"}, "data": {"count": str(count), "noise": cluster.noise(OBJECT_BYTES)}})

        def is_explained():
            rewrite(QUOTA // 10)  # Kubernetes' own compaction may just have removed the history
            report = tool.run("doctor", status=None)
            return ("compacted ahead of Kubernetes" in tool.run("status") and "prefix-full" in tool.run("doctor", "-w", "json", status=None) and
                    re.search(r"history takes most .* the key /registry/configmaps/default/hot ", report) and
                    re.search(r"live data takes .* the prefix /registry/example.com/widgets/", report))

        rewrite(10 * QUOTA)
        assert PREFIX_QUOTA // 2 < widgets.result(TIMEOUT_SECONDS) * WIDGET_BYTES <= PREFIX_QUOTA
        assert growth.result(TIMEOUT_SECONDS) > 0
        wait_until(is_explained, "status and doctor name the causes", TIMEOUT_SECONDS)
        api.call("DELETE", f"{MAPS}/hot")
        watch.result(TIMEOUT_SECONDS)
        wait_until(lambda: "Kubernetes" not in tool.run("status") and json.loads(tool.run("du", "-w", "json"))["total"]["history_bytes"] < OBJECT_BYTES,
                   "the API server compacts again", TIMEOUT_SECONDS)
        stop.set()
        assert renewals.result() > 0
        assert len(api.call("GET", WIDGETS)["items"]) == widgets.result()
        api.call("DELETE", f"{WIDGETS}/w0")
    assert not tool.run("alarm", "list")
