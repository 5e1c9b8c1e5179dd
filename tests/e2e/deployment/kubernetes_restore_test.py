"""A real kube-apiserver follows two recoveries in a row without a restart."""

from pathlib import Path

import pytest
from api_server import MAPS, TIMEOUT_SECONDS, Api
from kubernetes import api_server_flags, program
from storage import ctl, restore_all
from tool import Process

import cluster
from cluster import wait_until

pytestmark = [pytest.mark.part("containers-kubeadm"), pytest.mark.time_limit(900), pytest.mark.needs("kubernetes"), pytest.mark.no_tsan]


def test_the_watch_cache_follows_two_recoveries(new_cluster):
    members = new_cluster(["kvorum"] * 3, cluster.STABLE_LEADER).start()
    api, snapshot = Api(cluster.free_port()), f"{members.folder}/backup.db"
    command = [program("kube-apiserver"), *api_server_flags(Path(members.folder), [member.endpoint for member in members.members]),
               "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", f"--secure-port={api.port}"]

    def cached_names():
        path = f"{MAPS}?resourceVersion=0"
        return api.serves(path) and {item["metadata"]["name"] for item in api.call("GET", path)["items"]}

    with Process(command, members.folder):
        wait_until(lambda: api.serves("/readyz") and api.serves("/api/v1/namespaces/default"), "the API server is ready", TIMEOUT_SECONDS)
        for name in ("kept", "deleted-after-the-restore"):
            api.call("POST", MAPS, {"metadata": {"name": name}})
        assert ctl(members.leader(), "snapshot", "save", snapshot, *cluster.LONG_TIMEOUTS).returncode == 0
        for number in range(100):
            api.call("POST", MAPS, {"metadata": {"name": f"lost-{number}"}})
        wait_until(lambda: "lost-99" in cached_names(), "the cache has the last write")

        for name in ("first", "second"):
            restore_all(members, snapshot)
            wait_until(lambda: api.serves("/readyz") and api.serves(f"{MAPS}/kept"), "the API server has reconnected", TIMEOUT_SECONDS)
            api.call("DELETE", f"{MAPS}/deleted-after-the-restore")
            api.call("POST", MAPS, {"metadata": {"name": name}})
            wait_until(lambda name=name: cached_names() == {"kept", name}, "the cache has the restored objects and their changes", TIMEOUT_SECONDS)
