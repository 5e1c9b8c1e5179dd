"""A real kube-apiserver does not notice a shadow beside its etcd, and the shadow's keys stay the same as etcd's."""

import concurrent.futures
import contextlib
import signal
import threading
from pathlib import Path

import pytest
from api_server import MAPS, TIMEOUT_SECONDS, Api, renew_lease
from kubernetes import api_server_flags, program
from shadows import Shadow
from tool import Process

import cluster
from cluster import wait_until

pytestmark = [pytest.mark.part("containers-kubeadm"), pytest.mark.time_limit(900), pytest.mark.needs("kubernetes"), pytest.mark.etcd("3.6"),
              pytest.mark.no_tsan]


def test_the_api_server_does_not_notice_a_shadow(new_cluster):
    members = new_cluster(["etcd"], cluster.STABLE_LEADER).start()
    api, stop = Api(cluster.free_port()), threading.Event()
    command = [program("kube-apiserver"), *api_server_flags(Path(members.folder), [members.members[0].endpoint]), "--bind-address=127.0.0.1",
               "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", f"--secure-port={api.port}", "--etcd-compaction-interval=3s"]
    with Shadow(members) as shadow, Process(command, members.folder), concurrent.futures.ThreadPoolExecutor() as threads, \
            contextlib.ExitStack() as cleanup:
        cleanup.callback(stop.set)
        wait_until(lambda: api.serves("/readyz") and api.serves("/api/v1/namespaces/default"), "the API server is ready", TIMEOUT_SECONDS)
        renewals = threads.submit(renew_lease, api, stop)
        wait_until(lambda: shadow.metric("etcd_debugging_mvcc_compact_revision") > 0, "the API server compacts", TIMEOUT_SECONDS)
        for mishap in (signal.SIGSTOP, signal.SIGKILL):
            shadow.member.signal(mishap)
            for number in range(50):
                api.call("POST", MAPS, {"metadata": {"name": f"after-{mishap.value}-{number}"}})
            assert api.serves("/readyz")
        shadow.member.wait()
        shadow.start()
        report = shadow.await_comparisons(5)
        stop.set()
        assert report["passed"] and renewals.result() > 0, report
        assert "/registry/" in shadow.run("du").stdout
